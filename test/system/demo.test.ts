/**
 * What `npm start` and `lockstep pair` tell a newcomer to try works as they print it.
 *
 * @module-tag slow
 */
import { spawn } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { projectDirectory } from '../../src/profile/index.ts';
import { NpmProject, waitUntilUp } from '../support/processes/npm-project.ts';
import { ServerUnderTest } from '../support/processes/pair.ts';

test('the printed commands carry messages through a kill -9, and others need no --on', async () => {
  const folder = await NpmProject.create();
  const env = { ...folder.environment, LOCKSTEP_HOME: folder.path };
  const shell = (line: string): ServerUnderTest => {
    // Bash replaces itself with a single command, which then gets the signals.
    const child = spawn('bash', ['-c', line], { cwd: projectDirectory, env });
    const started = new ServerUnderTest('primary', child);
    onTestFinished(async () => {
      started.kill('SIGTERM');
      await started.ended;
    });
    return started;
  };
  const lockstep = async (words: string): Promise<string> => {
    const command = shell(`bin/lockstep ${words} --profile ${folder.profile}`);
    return `${await command.ended} ${command.lines.join('\n')}`;
  };
  expect(await lockstep('status')).toMatch(/^6 .*not responding/s);
  expect(await lockstep('queue list')).toMatch(/^6 /);

  const pair = shell(`bin/lockstep pair --profile ${folder.profile}`);
  await waitUntilUp(pair);
  const printed = async (label: string): Promise<ServerUnderTest> =>
    shell((await pair.line(new RegExp(` {3}${label} {2}`))).replace(new RegExp(`.*? {3}${label} +`), ''));
  expect(await (await printed('status')).ended).toBe(0);
  const sub = await printed('receive');
  await sub.line(/^Subscribed/);
  const pub = await printed('send');
  await sub.line(/hello 1$/);
  await printed('kill a server');
  await Promise.all([sub, pub].map((client) => client.line(/^Connected to/)));
  const numbers = (): number[] =>
    sub.lines.flatMap((line) => /^try\/it hello (\d+)$/.exec(line)?.[1] ?? []).map(Number);
  await sub.line(new RegExp(`hello ${Math.max(...numbers()) + 2}$`));
  expect([...new Set(numbers())]).toEqual(Array.from({ length: Math.max(...numbers()) }, (_, n) => n + 1));

  expect(await lockstep('status')).toMatch(/^10 .*running alone/s);
  expect(await lockstep('queue list')).toMatch(/^0 /);
  expect(await lockstep('clients list')).toMatch(/^0 .*lockstep-sub-/s);
  expect(await lockstep('web')).toMatch(/^0 http:/);
  expect(await lockstep('stop')).toMatch(/^2 which server\?/);
  pub.kill('SIGINT');
  expect(await pub.ended).toBe(0);
  expect(pub.lines.at(-1)).toMatch(/^(\d+) of \1 messages were acknowledged/);
});
