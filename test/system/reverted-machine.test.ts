/**
 * A machine that was reverted to a snapshot loses nothing silently. Source: PROTOCOL.md §2 Tail.
 *
 * @module-tag integration
 */
import { execFileSync } from 'node:child_process';
import { readFile, rename, rm, writeFile } from 'node:fs/promises';
import type { MqttClient } from 'mqtt';
import { expect, onTestFinished, test } from 'vitest';
import { otherServer, SERVERS, type ServerName } from '../../src/base/index.ts';
import { findSetAside } from '../../src/rescue/index.ts';
import { connect, connected } from '../support/clients/mqtt-js.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { LAST_RELEASE, releasedProgram } from '../support/processes/releases.ts';
import { freshPair } from '../support/processes/traffic.ts';

const SOON = { timeout: 30_000 };
const TRIGGER = ['triggers.missing.on=salvage', 'triggers.missing.message.topic=t/alert'];

async function client(pair: PairUnderTest, clientId: string, got: string[] = []): Promise<MqttClient> {
  const one = connect(pair, { clientId, clean: false });
  one.on('message', (_, payload) => void got.push(payload.toString()));
  onTestFinished(() => one.endAsync(true).then(() => undefined));
  await connected(one);
  return one;
}

async function kill(pair: PairUnderTest, names: readonly ServerName[]): Promise<void> {
  for (const name of names) pair.server(name).kill('SIGSTOP');
  for (const name of names) pair.server(name).kill('SIGKILL');
  for (const name of names) await pair.server(name).ended;
}

/** Both servers fail after `work`, which the mark misses. One is reverted and becomes active. `program`: that of the primary. */
async function revertedPair(
  role: 'active' | 'passive',
  work: (client: MqttClient, n: string) => Promise<unknown>,
  program?: string,
) {
  const pair = await freshPair([
    ...(program === undefined ? TRIGGER : []),
    'timing.peerTimeout=5000',
    'timing.ackTimeout=6000',
  ]);
  if (program !== undefined) pair.hosts.primary = { ...pair.hosts.primary, main: program };
  const { [role]: reverted } = await pair.startBoth();
  const meter = await client(pair, 'meter');
  const [mark, store] = [await readFile(pair.lockFile), pair.storePath(reverted)];
  pair.server(reverted).kill('SIGSTOP');
  execFileSync('cp', ['-a', '--sparse=always', store, `${store}.snapshot`]);
  pair.server(reverted).kill('SIGCONT');
  for (const n of ['1', '2', '3']) await work(meter, n);
  await kill(pair, SERVERS);
  await meter.endAsync(true);
  await rm(store, { recursive: true });
  await rename(`${store}.snapshot`, store);
  await writeFile(pair.lockFile, mark);
  pair.start(reverted);
  await pair.waitForState(reverted, 'STANDALONE');
  const got: string[] = [];
  await (await client(pair, 'reader', got)).subscribeAsync('t/#', { qos: 2 });
  const intact = otherServer(reverted);
  pair.start(intact);
  await pair.waitUntilProtected();
  return { pair, reverted, intact, got };
}

const publish = (one: MqttClient, n: string) => one.publishAsync('t/n', n, { qos: 1 });
const reportsOf = (pair: PairUnderTest, name: ServerName) =>
  expect.poll(async () => (await pair.client(name).status()).salvage ?? [], SOON);

test('the messages are reported through restarts and a takeover, until the printed command has sent them', async () => {
  const { pair, reverted, intact, got } = await revertedPair('active', publish);
  expect(pair.server(intact).lines.join()).not.toContain('never acknowledged');
  await expect.poll(() => got[0], SOON).toMatch(/missing 3 .*lockstep salvage send/);
  await kill(pair, SERVERS);
  const { active } = await pair.startBoth();
  expect((await pair.run('switchover', active)).code).toBe(0);
  for (const name of SERVERS) await reportsOf(pair, name).toMatchObject([{ server: intact, messages: 3 }]);
  await expect
    .poll(() => pair.client(reverted).get('/pair'), SOON)
    .toMatchObject({ [reverted]: { salvage: [{ messages: 3 }] } });
  expect((await pair.run('status', reverted)).output).toContain('lockstep salvage send');
  expect((await pair.run('status', reverted, ['--nagios'])).code).toBe(1);

  const { output } = await pair.run('status', reverted, ['--short']);
  const [, id = ''] = new RegExp(`lockstep salvage send ${intact} (\\w+)`).exec(output) ?? [];
  expect(await pair.run('salvage send', intact, [id, '--yes'])).toMatchObject({ code: 0 });
  for (const name of SERVERS) await reportsOf(pair, name).toEqual([]);
  await expect.poll(() => got.at(-1), SOON).toContain('over: ');
  expect(got.filter((text) => text.length === 1)).toEqual(['1', '2', '3']);
  expect((await pair.run('log --on', reverted)).output.match(/pair is missing/g)).toHaveLength(1);
});

test(
  'the report outlives the server that has the messages, and can be dismissed without it',
  { tags: ['long'] },
  async () => {
    const { pair, reverted, intact } = await revertedPair('passive', publish);
    await reportsOf(pair, reverted).toHaveLength(1);
    await kill(pair, [intact]);
    await pair.waitForState(reverted, 'STANDALONE');
    const id = (await pair.status(reverted))?.salvage?.[0]?.id ?? '';
    expect((await pair.run('salvage dismiss', reverted, ['m0'])).output).toContain('LS_SALVAGE_UNKNOWN');
    expect(await pair.run('salvage dismiss', reverted, [id])).toMatchObject({ code: 0 });
    pair.start(intact);
    await pair.waitUntilProtected();
    await decided(pair, intact);
    for (const name of SERVERS) await reportsOf(pair, name).toEqual([]);
    expect((await pair.run('salvage list', intact)).output).toMatch(/^1 {2}3 messages/);
  },
);

test(
  'the standby reports and sends the messages if the last release is active',
  { tags: ['long'] },
  async ({ skip }) => {
    const { pair, intact, got } = await revertedPair(
      'active',
      publish,
      (await releasedProgram(LAST_RELEASE)) ?? skip(),
    );
    expect(intact).toBe('secondary');
    await reportsOf(pair, intact).toHaveLength(1);
    expect(await pair.run('salvage send', intact, ['1', '--yes'])).toMatchObject({ code: 0 });
    await reportsOf(pair, intact).toEqual([]);
    await expect.poll(() => got, SOON).toEqual(['1', '2', '3']);
  },
);

test('a tail without messages is not reported', { tags: ['long'] }, async () => {
  const { pair, intact } = await revertedPair('active', (one, n) => one.subscribeAsync(n, { qos: 1 }));
  await decided(pair, intact);
  for (const name of SERVERS) await reportsOf(pair, name).toEqual([]);
});

const decided = (pair: PairUnderTest, name: ServerName): Promise<void> =>
  expect
    .poll(() => findSetAside(pair.storePath(name)), SOON)
    .toMatchObject([{ note: { evidence: 'acknowledged' }, awaitsDecision: false }]);
