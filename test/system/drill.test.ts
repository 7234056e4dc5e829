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

test("a drill reports the wait of a client that can't reach the other server", async () => {
  const { pair, active, passive } = await protectedPair();
  const { output } = await pair.run('drill --on', active, ['--set', `peer.clientPort=${await freePort()}`]);
  const [, waited] = /is active\. The test client waited (\d+) ms/.exec(output) ?? [];
  // The drill publishes for a second before it reports.
  expect(Number(waited), output).toBeGreaterThan(900);
  expect(output.match(/.*has not reached.*/g)).toEqual([expect.stringContaining(`the ${passive}`)]);
});
