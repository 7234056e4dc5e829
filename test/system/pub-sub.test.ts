/**
 * `lockstep pub` and `lockstep sub` with real servers. Source: docs/clients/mqtt.md.
 *
 * @module-tag slow
 */
import { spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { ServerUnderTest, type PairUnderTest } from '../support/processes/pair.ts';
import { freshPair, protectedPair } from '../support/processes/traffic.ts';

function start(pair: PairUnderTest, command: string, ...words: readonly string[]): ServerUnderTest {
  const child = spawn(process.execPath, pair.arguments(`${command} --on`, 'primary', words), {
    env: pair.environment,
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  return new ServerUnderTest('primary', child);
}

const numbersIn = ({ lines }: ServerUnderTest): number[] =>
  lines.flatMap((line) => /^n (\d+)$/.exec(line)?.[1] ?? []).map(Number);

test('with QoS 2, each line arrives once and in order through a switchover, a freeze and a kill -9', async () => {
  const { pair, active, passive } = await protectedPair();
  const sub = start(pair, 'sub', 'n', '-q', '2');
  await sub.line(/^Subscribed/);
  const pub = start(pair, 'pub', 'n', '-q', '2');
  let sent = 0;
  /** The fault happens while messages are in flight. */
  const sendsThrough = async (fault: () => unknown): Promise<void> => {
    pub.process.stdin?.write(Array.from({ length: 1_000 }, () => `${(sent += 1)}\n`).join(''));
    await sub.line(new RegExp(`^n ${sent - 999}$`));
    await fault();
    pub.process.stdin?.write(`${(sent += 1)}\n`);
    await sub.line(new RegExp(`^n ${sent}$`));
  };
  await sendsThrough(() => pair.client(active).post('/switchover', { why: 'a test' }));
  await pair.waitUntilProtected();
  await sendsThrough(() => pair.server(passive).kill('SIGSTOP'));
  pair.server(passive).kill('SIGCONT');
  await pair.waitUntilProtected();
  await sendsThrough(() => pair.server(active).kill('SIGKILL'));
  pub.process.stdin?.end();
  expect(await pub.ended).toBe(0);
  expect(pub.lines.at(-1)).toBe(`${sent} of ${sent} messages were acknowledged.`);
  expect(numbersIn(sub)).toEqual(Array.from({ length: sent }, (_, n) => n + 1));
});

test('sessions, retained messages, users and refusals', { tags: ['integration'] }, async () => {
  const pair = await freshPair(['mqtt.packetSizeMax=2048']);
  const run = async (command: string, words: string, input = ''): Promise<string> => {
    const { code, output } = await pair.run(`${command} --on`, 'primary', words.split(' '), input);
    return `${code} ${output}`;
  };
  expect(await run('pub', 'a b --timeout 200ms')).toMatch(/^6 .*port is closed.*LS_CLI_MQTT_TIMEOUT/s);
  const early = start(pair, 'sub', 'a', '-i', 'reader');
  await early.line(/^Waiting for an active server/);
  pair.start('primary', ['--new-pair']);
  await early.line(/^Subscribed/);
  early.kill('SIGINT');
  expect(await early.ended).toBe(0);

  // A publisher with the reader's ID leaves its session and messages alone.
  expect(await run('pub', '-t a', '\ufeffone\r\n\r\ntwo')).toBe('0 2 of 2 messages were acknowledged.');
  expect(await run('pub', '-i reader -r b kept')).toBe('0 ');
  expect(await run('sub', 'a -i reader -C 1')).toContain('a one');
  expect(await run('sub', 'a -i reader -C 1')).toMatch(/^0 (?!.*a one).*a two/s);
  expect(await run('sub', '-t b -C 1 --json')).toContain(
    '{"topic":"b","payload":"kept","qos":1,"retained":true}',
  );
  const cut = start(pair, 'pub', 'c', 'x', '-r', '--count', '9', '--every', '1h');
  await run('sub', 'c -C 1');
  cut.kill('SIGTERM');
  expect(await cut.ended).toBe(8);
  expect(await run('pub', 'nobody x')).toBe('0 No subscriber or queue got the message.');
  const { clients } = await pair.client('primary').get('/clients');
  expect(clients.map(({ clientId }) => clientId)).toEqual(['reader']);

  expect(await run('pub', 'a', `${'short\n'.repeat(50)}${'x'.repeat(3_000)}\nlast\n`)).toMatch(
    /^5 50 of 52 .*mqtt.packetSizeMax is 2048.*LS_CLI_MQTT_REFUSED/s,
  );
  const file = join(pair.home, 'password');
  await pair.run('user add', 'primary', ['ann', '--password-stdin'], 'a password of ann\n');
  await pair.run('rule add', 'primary', ['allow', 'ann', 'both', 'a']);
  await writeFile(file, 'a wrong password\n');
  expect(await run('pub', `a x -u ann --password-file ${file}`)).toMatch(/^5 .*bad user name or password/s);
  await writeFile(file, 'a password of ann\r\n');
  expect(await run('pub', `a x -u ann --password-file ${file}`)).toMatch(/^0 /);
  expect(await run('pub', `b x -u ann --password-file ${file}`)).toMatch(
    /^5 .*message to b: not authorized/s,
  );
});
