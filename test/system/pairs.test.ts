/**
 * Several pairs on two machines and one share. Loopback addresses represent the machines. The tests with the package
 * are in test/long/pairs-manual.test.ts. Source: docs/setup/several-pairs.md.
 *
 * @module-tag integration
 */
import { existsSync } from 'node:fs';
import { appendFile, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import { UserEnvironment } from '../support/processes/user-environment.ts';

// The first pair has the default ports, so no other program may use these addresses.
const NETWORK = `127.${100 + (process.pid % 100)}.3`;
let root: string, a: UserEnvironment, b: UserEnvironment;

const inPair = (login: UserEnvironment, name: string, file: string): string =>
  join(login.directory, 'pairs', name, file);
type Row = Readonly<{ name: string; status: string; clientPorts: number[] }>;
const pairsOf = async (login: UserEnvironment): Promise<Row[]> =>
  (JSON.parse(await login.lockstep('pairs', '--json')) as { pairs: Row[] }).pairs;

beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), 'lockstep-pairs-'));
  [a, b] = [new UserEnvironment(join(root, 'a')), new UserEnvironment(join(root, 'b'))];
  await mkdir(join(root, 'share'));
  await a.init(
    ...['--name', 'plant-a', '--primary', `${NETWORK}.1`, '--secondary', `${NETWORK}.2`, '--on', 'primary'],
    ...['--share', join(root, 'share'), '--gateway', '127.0.0.1:9', '--tls', 'no'],
  );
  await b.init('--from', join(a.directory, 'for-secondary.yaml'));
  return () => rm(root, { recursive: true, maxRetries: 5 });
});

test('pairs that are added at the same time get different ports', async () => {
  const names = ['line-2', 'line-3', 'line-4'];
  const [said] = await Promise.all(names.map((name) => a.init('--name', name)));
  expect(said).toContain('lockstep --pair line-2 serve');
  const rows = await pairsOf(a);
  expect(rows.map(({ name }) => name)).toEqual(['plant-a', ...names]);
  expect(new Set(rows.flatMap(({ clientPorts }) => clientPorts)).size).toBe(4);
});

test.each([
  [[], /^5 .*files of the pair plant-a.*LS_SETUP_THERE/],
  [['--name', 'Line-2'], /^5 .*files of the pair line-2.*LS_SETUP_THERE/],
  [['--name', '../new'], /^2 [^]*--name: expected up to 40 letters/],
  [['--name', 'new', '--port-offset', '0'], /^5 [^]*1883 belongs to the pair plant-a[^]*--port-offset \d+0,/],
])('init %j writes nothing', async (words, error) => {
  expect(await a.runFailing('init', '--directory', a.directory, ...words)).toMatch(error);
  expect(['new', '../new'].filter((name) => existsSync(inPair(a, name, '')))).toEqual([]);
});

test('two pairs use one share, and commands, consoles and alerts stay with their pair', async () => {
  await b.init('--from', inPair(a, 'line-2', 'for-secondary.yaml'));
  const [script, alert] = [join(root, 'alert.sh'), join(root, 'alert')];
  await writeFile(script, `#!/bin/sh\necho "$LOCKSTEP_INSTANCE: $LOCKSTEP_WHY" >${alert}\n`, { mode: 0o755 });
  for (const [login, server] of [
    [a, 'primary'],
    [b, 'secondary'],
  ] as const)
    await appendFile(
      inPair(login, 'line-2', `${server}/peer.yaml`),
      `triggers: { orders: { on: order, atMostEvery: 0, when: { order: switchover }, script: [${script}] } }\n`,
    );
  const [, , ...further] = [[], ['--pair', 'line-2']].flatMap((words) => [
    a.serve('primary', ...words),
    b.serve('secondary', ...words),
  ]);
  await Promise.all([
    a.lockstep('wait', 'protected', '--for', '5m'),
    b.lockstep('--pair', 'line-2', 'wait', 'protected', '--for', '5m'),
  ]);

  await a.lockstep('user', 'add', 'ann', '--generate');
  expect(await b.lockstep('user', 'list')).toContain('ann');
  expect(await b.runFailing('user', 'add', 'ann', '--generate', '--pair=line-2')).toMatch(/^0 /);
  expect(await b.runFailing('user', 'add', 'ann', '--generate', '--pair=line-2')).toContain(
    'use lockstep --pair line-2 user passwd',
  );

  await a.script('switchover', '--pair', 'line-2');
  await b.lockstep('wait', 'protected', '--pair', 'line-2', '--for', '5m');
  await a.lockstep('switchover', '--pair', 'line-2', '--why', 'see lockstep log');
  const hint = 'see lockstep --pair line-2 log';
  await Promise.any(further.map((server) => server.line(new RegExp(hint))));
  await expect.poll(() => readFile(alert, 'utf8').catch(() => '')).toBe(`line-2: ${hint}\n`);
  expect(await a.lockstep('log', '--orders')).not.toContain('switchover');
});

test('doctor finds a client port that two pairs use', async () => {
  const file = inPair(a, 'line-3', 'primary/peer.yaml');
  await writeFile(file, (await readFile(file, 'utf8')).replace(/(?<=^ +port: )[12]\d{3}\b/m, '1883'));
  expect((await a.runFailing('doctor', '--quick')).replaceAll(/\s+/g, ' ')).toMatch(
    /^13 NOT READY plant-a .*The pair line-3 on this machine also uses 1883 \(listeners.mqtt.port\)/,
  );
});
