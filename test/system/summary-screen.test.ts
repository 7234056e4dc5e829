/**
 * `lockstep` without a command, with real servers in any condition: there is always an answer. Source:
 * docs/operate/status.md (Pair status).
 *
 * @module-tag integration
 */
import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { protectedPair } from '../support/processes/traffic.ts';

test('the first look answers while a server is frozen, and says what to do', { tags: ['long'] }, async () => {
  const { pair, active, passive } = await protectedPair();
  const look = () => pair.run('status', active, ['--short']);
  const well = await look();
  expect(well.output).toMatch(/^PROTECTED {3}haprofile1 [^]*\nDo now: nothing\.$/);
  expect(well.code).toBe(0);

  pair.server(passive).kill('SIGSTOP');
  await pair.waitForState(active, 'STANDALONE');
  const frozen = await look();
  expect(frozen.output).toMatch(/^ALONE [^]*\nDo now: This is not urgent\./);
  expect(frozen.code).toBe(10);
  expect(await pair.run('status', passive, ['--nagios'])).toEqual({
    code: 1,
    output: expect.stringMatching(/^LOCKSTEP WARNING - ALONE: [^\n]+ \| clients=0 waiting=0$/) as string,
  });

  pair.server(active).kill('SIGKILL');
  await pair.server(active).ended;
  expect((await pair.run('status', active, ['--short'])).output).toMatch(/^NO ANSWER /);
  expect((await pair.run('status', active, ['--nagios'])).code).toBe(2);
  const unread = await pair.run('status', active, ['--nagios', '--profile', './nowhere']);
  expect(unread.code).toBe(3);
  expect(unread.output).toMatch(/^LOCKSTEP UNKNOWN - .*no such file/);
});

test.each(['options', 'registry sql postgres'])(
  'the reader of the output of lockstep %s may go before its end',
  (command) => {
    // The reader closes the pipe before there is any output.
    const script = `exec 3> >(exit); "$0" "$@" >&3`;
    const words = [process.execPath, 'dist/cli/main.js', ...command.split(' ')];
    const { status, stderr } = spawnSync('bash', ['-c', script, ...words], { encoding: 'utf8' });
    expect([status, stderr]).toEqual([0, '']);
  },
);
