/**
 * Events, repositories, backups and commands share a line of 2 Mbit/s with the messages. They finish, and the pair
 * stays as it is. A queue of 6 s is Linux's default of 1,000 packets at this speed.
 *
 * @module-tag long
 */
import { randomBytes } from 'node:crypto';
import { cp, mkdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { SERVERS } from '../../src/base/index.ts';
import { pairLogPath } from '../../src/io/events/pair-log-file.ts';
import { generationFileOf, projectDirectory } from '../../src/profile/index.ts';
import { contents, directoryOf, save } from '../support/processes/repository-pair.ts';
import { Backlog, isRoot, MIB, slowPair, watchStates } from '../support/processes/slow-pair.ts';

const SLOWLY = { timeout: 120_000, interval: 500 };

describe.runIf(isRoot).for([
  ['default', 6_000],
  ['short', 200],
] as const)('with %s timeouts and a queue of %i ms', ([timeouts, queueMs]) => {
  const settings = { mbits: 2, timeouts, queueMs };
  const report = ({ small }: Backlog, since: number): void =>
    console.log(
      `${Math.round(performance.now() - since)} ms. Longest gap: ${Math.round(small.longestGap(since))} ms.`,
    );

  test('a machine that replaces another gets 7 MB of events', async () => {
    const { pair } = await slowPair(settings);
    const events = Array.from({ length: 20_000 }, (_, n) => {
      const fields = { about: 'disk', gravity: 'think', text: randomBytes(110).toString('hex'), todo: 'OLD' };
      return `${JSON.stringify({ type: 'doctor', at: Date.now() - n * 60_000, server: SERVERS[n % 2], fields })}\n`;
    });
    await mkdir(pair.storePath('primary'), { recursive: true, mode: 0o700 });
    await writeFile(pairLogPath(pair.storePath('primary')), events.join(''));
    const backlog = await Backlog.start(pair, 'delta');
    await pair.server('secondary').ended;
    await rm(pair.storePath('secondary'), { recursive: true });
    await backlog.add(16, MIB / 16);
    expect(await pair.client('primary').post('/replace', { why: 'test' })).toMatchObject({ generation: 1 });
    const profiles = join(pair.home, 'profiles');
    await cp(join(projectDirectory, 'profiles', 'haprofile1'), profiles, { recursive: true });
    await writeFile(generationFileOf(join(profiles, 'secondary', 'peer.yaml')), '1');
    const since = performance.now();
    await pair.start('secondary', ['--profile', profiles]).line(/Secondary Server switched to PASSIVE /);
    await pair.waitUntilProtected();
    await backlog.add(1, 0);
    const expectSteady = watchStates(pair);
    const copied = async (): Promise<number> =>
      (await readFile(pairLogPath(pair.storePath('secondary')), 'utf8')).split('"OLD"').length - 1;
    await expect.poll(copied, SLOWLY).toBe(events.length);
    report(backlog, since);
    expectSteady();
    expect(pair.server('secondary').states()).toEqual(['WAITING', 'PASSIVE_SYNC', 'PASSIVE']);
  });

  test('a repository is copied, and commands work meanwhile', async () => {
    const { pair, line } = await slowPair(settings);
    for (const name of SERVERS)
      pair.serverSettings[name].push(`repositories={ scripts: { path: "${directoryOf(pair, name)}" } }`);
    await save(pair, 'primary', 'first', 'first');
    const backlog = await Backlog.start(pair);
    const [expectSteady, since] = [watchStates(pair), performance.now()];
    const text = randomBytes(6 * MIB).toString('base64');
    await save(pair, 'primary', 'large', text);
    await expect.poll(async () => (await line.set({})).primary, SLOWLY).toBeGreaterThan(4 * MIB);
    const status = await line.run('status --on', 'secondary');
    const user = await line.run('user add ann --generate --on', 'secondary');
    await expect
      .poll(async () => (await contents(directoryOf(pair, 'secondary')))['large'] === text, SLOWLY)
      .toBe(true);
    report(backlog, since);
    expectSteady();
    expect(status.output).toMatch(/^state +ACTIVE +PASSIVE/m);
    expect(user.code, user.output).toBe(0);
    expect(await line.run('switchover --on', 'primary')).toMatchObject({ code: 0 });
  });

  test("a backup is taken on the active server's machine", async () => {
    const { pair, line } = await slowPair({ ...settings, mbits: 100 });
    const backlog = await Backlog.start(pair);
    for (let n = 0; n < 8; n += 1) await backlog.add(16, MIB / 16);
    await line.set(settings);
    const [expectSteady, since, file] = [watchStates(pair), performance.now(), join(pair.home, 'backup')];
    const { output } = await line.run('backup --on', 'primary', ['--output', file]);
    report(backlog, since);
    expectSteady();
    expect(output).toContain('from the secondary');
    expect((await stat(file)).size).toBeGreaterThan(8 * MIB);
  });
});
