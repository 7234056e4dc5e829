/**
 * Drills with servers that run as in production: in the background, with automatic restart. Also the report
 * for an auditor.
 *
 * @module-tag integration
 */
import { spawn } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { ServerName } from '../../src/base/index.ts';
import { projectDirectory } from '../../src/profile/index.ts';
import { freePort } from '../support/free-ports.ts';
import { ServerUnderTest } from '../support/processes/pair.ts';
import { freshPair, protectedPair } from '../support/processes/traffic.ts';
import { TestAuthority } from '../support/test-authority.ts';

const BOTH = ['primary', 'secondary'] as const satisfies readonly ServerName[];

test(
  'a drill by switchover, by a kill and by a frozen server loses nothing, ends where it began, leaves no user, and stands in the log and the report',
  { tags: ['long'] },
  async () => {
    const pair = await freshPair(['access.anonymous=deny', 'listeners.amqp.enabled=false']);
    const pidOf = async (name: ServerName): Promise<number> =>
      Number(await readFile(join(pair.home, `haprofile1-${name}-peer.pid`), 'utf8').catch(() => '0'));
    onTestFinished(async () => {
      for (const pid of [await pidOf('primary'), await pidOf('secondary')])
        if (pid > 0) process.kill(pid, 'SIGKILL');
    });
    for (const name of BOTH) {
      const sets = pair.settings(name).flatMap((set) => ['--set', set]);
      const child = spawn(join(projectDirectory, 'scripts/server.sh'), [name, '--daemon', ...sets], {
        env: pair.environment,
      });
      expect(await new ServerUnderTest(name, child).ended).toBe(0);
    }
    const before = await pair.waitUntilProtected();

    const plain = await pair.run('drill --on', before.passive);
    expect(plain, plain.output).toMatchObject({ code: 0 });
    const counted = /(\d+) messages were acknowledged, and (\d+) of them were delivered/.exec(plain.output);
    expect(Number(counted?.[1])).toBeGreaterThan(100);
    expect(counted?.[2]).toBe(counted?.[1]);
    expect(await pair.waitUntilProtected()).toEqual(before);

    const former = await pidOf(before.active);
    const rough = await pair.run('drill --on', before.active, ['--kill', '--freeze']);
    expect(rough, rough.output).toMatchObject({ code: 0 });
    expect(rough.output).toMatch(/Killed: [^]*Frozen: [^]*PASSED/);
    expect(await pidOf(before.active)).not.toBe(former);
    expect(await pair.waitUntilProtected()).toEqual(before);
    expect((await pair.run('user list', before.active)).output).toBe('there are no users');

    const log = await pair.run('log --on', before.passive);
    expect(log.output).toMatch(/recorded a drill \(kill, freeze\) by .*: passed/);
    const file = join(pair.home, 'report.md');
    expect((await pair.run('report --on', before.active, ['--output', file])).code).toBe(0);
    const report = await readFile(file, 'utf8');
    expect(report).toMatch(/\| drills \| 2 \| 2 passed \|/);
    expect(report).toMatch(/\| takeovers \| 6 \|/);
    const json = await pair.run('report --on', before.active, ['--json']);
    expect(JSON.parse(json.output)).toMatchObject({ drills: [{ fields: { outcome: 'passed' } }, {}] });
  },
);

test('no server is killed that nothing would start again, and no drill begins on a pair that is not protected', async () => {
  const { pair, active, passive } = await protectedPair();
  const refused = await pair.run('drill --on', active, ['--kill']);
  expect(refused).toMatchObject({ code: 5 });
  expect(refused.output).toMatch(/started by hand.*LS_CLI_DRILL/);
  pair.server(passive).kill('SIGKILL');
  await pair.waitForState(active, 'STANDALONE');
  expect((await pair.run('drill --on', active)).output).toMatch(/not protected.*LS_CLI_DRILL/);
  expect(await pair.state(active)).toBe('STANDALONE');
});

test("a drill fails and switches back if its client can't reach the other server", async () => {
  const { pair, active, passive } = await protectedPair();
  const flags = ['--for', '8s', '--set', `peer.clientPort=${await freePort()}`];
  const { code, output } = await pair.run('drill --on', active, flags);
  expect(output).toMatch(new RegExp(`FAILED: .*could not use the ${passive} .*LS_CLI_DRILL_UNREACHED`));
  expect(code).toBe(5);
  expect(await pair.waitUntilProtected()).toEqual({ active, passive });
  expect((await pair.run('log --on', active)).output).toMatch(/recorded a drill .*: failed/);
});

test('a drill verifies the certificate of each server', { tags: ['long'] }, async () => {
  const authority = TestAuthority.create();
  const { certificateFile, keyFile } = authority.issue('server', { names: ['IP:127.0.0.1'] });
  const tls = [`tls.certificateFile=${certificateFile}`, `tls.keyFile=${keyFile}`];
  const pair = await freshPair(['listeners.mqtt.enabled=false', 'listeners.mqtts.enabled=true', ...tls]);
  const before = await pair.startBoth();
  const drill = (...flags: string[]) => pair.run('drill --on', before.active, flags);
  expect(await drill()).toMatchObject({
    code: 5,
    output: expect.stringMatching(/can't connect.*certificate/),
  });
  expect(
    await drill('--cafile', authority.certificateFile, '--set', 'peer.clientHost=localhost'),
  ).toMatchObject({
    code: 5,
    output: expect.stringMatching(`could not use the ${before.passive} .*certificate`),
  });
  expect(await pair.waitUntilProtected()).toEqual(before);
  expect(await drill('--ca-file', authority.certificateFile)).toMatchObject({
    code: 0,
    output: expect.stringContaining('PASSED'),
  });
});
