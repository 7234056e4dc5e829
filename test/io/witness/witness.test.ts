/**
 * The witness's port, directory and disk, and a keeper whose connection breaks. Source: PROTOCOL.md §2 Keeper.
 *
 * @module-tag slow
 */
import { once } from 'node:events';
import { chown, mkdir, readdir, readFile, rename, rm, stat, symlink } from 'node:fs/promises';
import { connect, createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { expect, onTestFinished, test } from 'vitest';
import { epoch, seq, version } from '../../../src/core/pair/index.ts';
import { keyedClient, derivePsk } from '../../../src/io/tls-port/index.ts';
import { sharedKeyOf, WitnessConnection, type WitnessAccess } from '../../../src/io/witness-client/index.ts';
import { PAIR_CONNECTIONS_MAX } from '../../../src/io/witness/pair-connections.ts';
import { HANDSHAKES_MAX } from '../../../src/io/witness/witness-listener.ts';
import {
  addHostedPair,
  requestWitnessInfo,
  listHostedPairs,
  machineId,
  PAIRS_MAX,
  removeHostedPair,
  startWitness,
  witnessKey,
} from '../../../src/io/witness/index.ts';
import { scaledTimeout } from '../../support/timeout-scale.ts';
import { held, lockAndWrite, request } from '../arbitration/arbiter-contract.ts';
import { PAIR, WitnessFixture } from './witness-fixture.ts';

const OTHER = { name: 'plant/b ü', key: witnessKey('the-secret-of-plant-b') };
const ASKING = { timeoutMs: scaledTimeout(10_000), measures: false };
const HELLO = { type: 'hello', pair: PAIR.name, server: 'secondary', run: 'a-run', knows: 1 };

async function setUp(): Promise<WitnessFixture> {
  const fixture = await WitnessFixture.create();
  onTestFinished(() => fixture.close());
  return fixture;
}

const asOther = (fixture: WitnessFixture): WitnessAccess => ({
  ...fixture.access,
  pair: OTHER.name,
  key: OTHER.key,
});

/** A connection with the pair's key, on which a test can write anything. */
async function keyed({ host, port, pair, key }: WitnessAccess): Promise<TLSSocket> {
  const socket = connectTls({ host, port, ...keyedClient(sharedKeyOf(pair, { key })) });
  onTestFinished(() => void socket.destroy());
  await once(socket, 'secureConnect');
  return socket.on('error', () => undefined);
}

const closed = (socket: NodeJS.ReadableStream): Promise<unknown> =>
  new Promise((resolve) => socket.resume().once('close', resolve));

const start = (directory: string, port = 0): ReturnType<typeof startWitness> =>
  startWitness({ directory, host: '127.0.0.1', port, release: '1', log: { write: () => undefined } });

test('the key of a witness is not the secret, and gives neither the key of the backchannel nor of the admin port', () => {
  const secret = 'a-secret-0123456789';
  expect(witnessKey(secret)).toMatch(/^[0-9a-f]{64}$/);
  for (const use of ['backchannel', 'admin'] as const) {
    const real = derivePsk({ use, name: 'a', secret });
    expect(real.toString('hex')).not.toBe(witnessKey(secret));
    expect(real).not.toEqual(derivePsk({ use, name: 'a', secret: witnessKey(secret) }));
  }
});

test('a witness reports itself and the pair, and the question disturbs no hold', async () => {
  const fixture = await setUp();
  const { keeper } = await fixture.keeper('primary');
  await lockAndWrite(keeper);

  const about = await requestWitnessInfo(fixture.access, { ...ASKING, measures: true });
  expect(about).toMatchObject({
    kind: 'answered',
    release: '1.2.3',
    machine: machineId(),
    storeMs: expect.any(Number),
    freeBytes: expect.any(Number),
    pair: {
      name: PAIR.name,
      holder: 'primary',
      reading: { record: { epoch: 4 } },
      askedAt: expect.any(Number),
    },
  });
  await fixture.restart();
  const { id } = about as { id: string };
  expect(await requestWitnessInfo(fixture.access, ASKING)).toMatchObject({ id, storeMs: null });
  expect(await requestWitnessInfo((await setUp()).access, ASKING)).not.toMatchObject({ id });
  expect(keeper.lost).toEqual([]);
});

test('a wrong key and an unknown pair get the same sentence, and the witness logs which it was', async () => {
  const fixture = await setUp();

  const wrong = await requestWitnessInfo({ ...fixture.access, key: OTHER.key }, ASKING);
  const unknown = await requestWitnessInfo(asOther(fixture), ASKING);

  for (const refusal of [wrong, unknown])
    expect(refusal).toMatchObject({ kind: 'refused', why: expect.stringContaining('lockstep witness add') });
  await expect.poll(() => fixture.codes).toEqual(['LS_WITNESS_WRONG_KEY', 'LS_WITNESS_UNKNOWN_PAIR']);
  expect(JSON.stringify([wrong, unknown, fixture.lines])).not.toMatch(/[0-9a-f]{64}/);
});

test('a stopped witness, a silent one and another program each have their own sentence', async () => {
  const fixture = await setUp();
  const at = async (greeting: string): Promise<WitnessAccess> => {
    const server = createServer((socket) =>
      socket
        .on('error', () => undefined)
        .resume()
        .write(greeting),
    );
    onTestFinished(() => void server.close());
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return { ...fixture.access, port: (server.address() as AddressInfo).port };
  };
  await fixture.stop();

  expect(await requestWitnessInfo(fixture.access, ASKING)).toMatchObject({ code: 'LS_WITNESS_UNREACHABLE' });
  expect(await requestWitnessInfo(await at(''), { ...ASKING, timeoutMs: 50 })).toMatchObject({
    code: 'LS_WITNESS_SILENT',
  });
  expect(await requestWitnessInfo(await at('220 mail\r\n'), ASKING)).toMatchObject({
    code: 'LS_WITNESS_STRANGE',
  });
});

test('a running witness takes an added pair, a new key and a removal at once, and keeps its pairs apart', async () => {
  const fixture = await setUp();
  const { directory } = fixture;
  await lockAndWrite((await fixture.keeper('primary')).keeper);

  expect(await addHostedPair(directory, OTHER)).toBe('added');
  expect(await requestWitnessInfo(asOther(fixture), ASKING)).toMatchObject({
    pair: { reading: { kind: 'none' } },
  });
  expect(await addHostedPair(directory, PAIR)).toBe('known');
  expect(await listHostedPairs(directory)).toMatchObject({
    isRunning: true,
    pairs: [
      { name: PAIR.name, holder: 'primary', reading: { kind: 'record' } },
      { name: OTHER.name, holder: null, askedAt: null },
    ],
  });

  const rekeyed = { name: PAIR.name, key: witnessKey('a-new-secret') };
  await expect(addHostedPair(directory, rekeyed)).rejects.toMatchObject({ code: 'LS_WITNESS_PAIR_TAKEN' });
  const old = closed(await keyed(fixture.access));
  expect(await addHostedPair(directory, rekeyed, { replacesKey: true })).toBe('rekeyed');
  await old;
  expect(await requestWitnessInfo(fixture.access, ASKING)).toMatchObject({ kind: 'refused' });
  expect(await requestWitnessInfo({ ...fixture.access, key: rekeyed.key }, ASKING)).toMatchObject({
    pair: { reading: { kind: 'record' } },
  });

  expect([
    await removeHostedPair(directory, OTHER.name),
    await removeHostedPair(directory, OTHER.name),
  ]).toEqual([true, false]);
  expect(await requestWitnessInfo(asOther(fixture), ASKING)).toMatchObject({ kind: 'refused' });
  await fixture.stop();
  expect(await listHostedPairs(directory)).toMatchObject({
    isRunning: false,
    pairs: [{ holder: null, reading: { kind: 'record' }, askedAt: expect.any(Number) }],
  });
});

test('a pair is refused if its key has the wrong form, or if the witness is full', async () => {
  const { directory } = await setUp();
  await expect(addHostedPair(directory, { ...OTHER, key: 'secret' })).rejects.toMatchObject({
    code: 'LS_WITNESS_PAIR_FORM',
  });
  for (let count = 1; count < PAIRS_MAX; count += 1) await mkdir(join(directory, 'pairs', `pair-${count}`));
  await expect(addHostedPair(directory, OTHER)).rejects.toMatchObject({ code: 'LS_WITNESS_PAIRS' });
});

test.runIf(process.getuid?.() === 0)(
  'what root adds belongs to the owner of the directory, and to nobody else',
  { tags: ['integration'] },
  async () => {
    const directory = join((await setUp()).home, 'owned');
    await mkdir(directory);
    await chown(directory, 4711, 4711);
    await addHostedPair(directory, PAIR);

    const names = await readdir(directory, { recursive: true });
    expect(names).toHaveLength(6);
    for (const name of names) {
      const { uid, mode } = await stat(join(directory, name));
      expect([name, uid, mode & 0o077]).toEqual([name, 4711, 0]);
    }
  },
);

test('only one witness uses a directory, however long its path is and however many start together', async () => {
  const fixture = await setUp();
  await expect(start(fixture.directory)).rejects.toMatchObject({ code: 'LS_WITNESS_RUNS' });
  expect(await listHostedPairs(fixture.directory)).toMatchObject({ isRunning: true });

  const long = join(fixture.home, 'x'.repeat(150));
  await expect(start(long, fixture.port)).rejects.toMatchObject({ code: 'LS_WITNESS_PORT' });
  const started = await Promise.allSettled([start(long), start(long), start(long)]);
  const running = started.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  await Promise.all(running.map((one) => one.close()));
  expect(running.length).toBeLessThanOrEqual(1);
  await (await start(long)).close();
  expect((await readdir(long)).sort()).toEqual(['id', 'pairs']);
});

test.for([
  ['text', 'GET / HTTP/1.1\n'],
  ['a line that is too long', `{"type":"about","padding":"${'x'.repeat(17_000)}"}\n`],
  ['a line without an end', 'x'.repeat(17_000)],
  ['a question before hello', '{"type":"read"}\n'],
  ['a hello for another pair', `${JSON.stringify({ ...HELLO, pair: OTHER.name })}\n`],
  ['a hold without a time', `${JSON.stringify(HELLO)}\n{"type":"hold","forMs":-1}\n`],
] as const)('%s ends the connection, and nothing else', async ([, bytes]) => {
  const fixture = await setUp();
  const socket = await keyed(fixture.access);
  socket.write(bytes);
  await closed(socket);

  expect(fixture.codes).toEqual(['LS_WITNESS_BAD_LINE']);
  await held((await fixture.keeper('primary')).keeper);
});

test('a question of a later release is answered in a sentence, and the connection goes on', async () => {
  const connection = new WitnessConnection((await setUp()).access);
  onTestFinished(() => connection.close());
  const ask = (question: object): Promise<unknown> => connection.request(question, (value) => value);

  expect(await ask({ ...HELLO, knows: 9, mood: 'good' })).toEqual({ type: 'welcome', knows: 1 });
  expect(await ask({ type: 'dance' })).toEqual({
    type: 'failed',
    why: expect.stringMatching(/1\.2\.3.*"dance"/),
  });
  expect(await ask({ type: 'read' })).toMatchObject({ type: 'read' });
});

test("one pair's flood holds up no other pair", async () => {
  const fixture = await setUp();
  await addHostedPair(fixture.directory, OTHER);
  // This client shares the event loop with the witness, so the result depends on turns and not on speed.
  const other = new WitnessConnection(fixture.access);
  onTestFinished(() => other.close());
  const ask = (question: object): Promise<unknown> => other.request(question, (value) => value);
  await ask(HELLO);
  const flood = await keyed(asOther(fixture));
  const questions = 200_000;
  let answers = 0;
  flood.on('data', (bytes: Buffer) => (answers += bytes.filter((byte) => byte === 10).length));
  flood.write(
    `${JSON.stringify({ ...HELLO, pair: OTHER.name })}\n${'{"type":"release","hold":1}\n'.repeat(questions)}`,
  );
  await once(flood, 'data');

  await ask({ type: 'read' });
  expect(answers).toBeLessThan(questions / 2);
  expect(await lockAndWrite((await fixture.keeper('primary')).keeper)).toMatchObject({ kind: 'written' });
});

test('idle connections make way, with or without a key, but never that of the holder', async () => {
  const fixture = await setUp();
  const holder = new WitnessConnection(fixture.access);
  onTestFinished(() => holder.close());
  const ask = (question: object): Promise<unknown> => holder.request(question, (value) => value);
  await ask(HELLO);
  await ask({ type: 'hold', forMs: 600_000 });

  const oldestKeyed = closed(await keyed(fixture.access));
  for (let count = 0; count < PAIR_CONNECTIONS_MAX; count += 1) await keyed(fixture.access);
  await oldestKeyed;
  expect(await ask({ type: 'read' })).toMatchObject({ holder: 'secondary' });

  const other = await setUp();
  const bare = Array.from({ length: HANDSHAKES_MAX + 1 }, () =>
    connect(other.port, '127.0.0.1').on('error', () => undefined),
  );
  onTestFinished(() => bare.forEach((socket) => socket.destroy()));
  await expect.poll(() => other.codes).toEqual(['LS_WITNESS_CROWDED']);
  expect(await requestWitnessInfo(other.access, ASKING)).toMatchObject({ kind: 'answered' });
});

test('a probe of the gateway leaves no line, and a connection that says nothing is closed', async () => {
  const fixture = await setUp();
  const probe = connect(fixture.port, '127.0.0.1');
  await once(probe, 'connect');
  probe.destroy();

  await closed(connect(fixture.port, '127.0.0.1'));
  expect(fixture.lines).toEqual([]);
});

test('a full disk gives no hold and no record, says so to the servers, and heals by itself', async () => {
  const fixture = await setUp();
  const primary = (await fixture.keeper('primary')).keeper;
  const secondary = (await fixture.keeper('secondary')).keeper;
  await lockAndWrite(primary);
  const { hold } = await held(primary);
  await rename(fixture.copyFile(2), join(fixture.home, 'copy'));
  await symlink('/dev/full', fixture.copyFile(2));

  const full = expect.stringMatching(/can't write to .*ENOSPC/);
  expect(await primary.write(request(hold, version(1)))).toEqual({ kind: 'unresolved', why: full });
  expect(await secondary.lock(scaledTimeout(5_000))).toEqual({ kind: 'unreachable', why: full });
  expect(await secondary.read()).toMatchObject({ reading: { record: { version: 1 } }, unwritable: full });
  expect(fixture.codes).toEqual(['LS_WITNESS_DISK']);

  await rename(join(fixture.home, 'copy'), fixture.copyFile(2));
  await expect.poll(() => secondary.read()).not.toHaveProperty('unwritable');
  // The attempt had reached one copy. It must not come back after a new hold.
  await held(secondary, scaledTimeout(10_000));
  await fixture.restart();
  expect(await secondary.read()).toMatchObject({ reading: { record: { version: 1 } } });
});

test('a damaged or missing copy is reported and written again, and damage to both outlasts a restart', async () => {
  const fixture = await setUp();
  const { keeper } = await fixture.keeper('primary');
  await lockAndWrite(keeper);
  await keeper.release();
  const same = async (): Promise<boolean> =>
    (await readFile(fixture.copyFile(1))).equals(
      await readFile(fixture.copyFile(2)).catch(() => Buffer.of()),
    );

  await fixture.corrupt([1]);
  await expect.poll(same).toBe(true);
  await fixture.restart(() => rm(fixture.copyFile(2)));
  await expect.poll(same).toBe(true);
  expect(await keeper.read()).toMatchObject({ reading: { record: { version: 1 } } });
  await fixture.corrupt([1, 2]);
  await held(keeper);
  await fixture.restart();

  expect(await keeper.read()).toMatchObject({ reading: { kind: 'damaged' } });
  expect(fixture.codes).toEqual([
    'LS_WITNESS_COPY',
    'LS_WITNESS_COPY',
    'LS_WITNESS_DAMAGED',
    'LS_WITNESS_DAMAGED',
  ]);
  expect(await readFile(`${fixture.copyFile(2)}.damaged`, 'utf8')).toContain('not a copy of anything');
});

test('the mark follows commits without waiting for a heartbeat', async () => {
  const { keeper } = await (await setUp()).keeper('primary', 60_000, 50_000);
  await held(keeper);
  for (const number of [8, 9]) keeper.committed({ epoch: epoch(4), seq: seq(number) });
  await expect.poll(() => keeper.read()).toMatchObject({ reading: { mark: { stamp: { seq: 9 } } } });
});

test('a reset connection and a restarted witness cost no lock, and the mark outlasts the restart', async () => {
  const fixture = await setUp();
  const { keeper, cable } = await fixture.keeper('primary');
  const other = (await fixture.keeper('secondary')).keeper;
  const { hold } = await held(keeper);
  const stamp = { epoch: epoch(4), seq: seq(9) };

  cable.reset();
  keeper.committed(stamp);
  await expect.poll(() => other.read()).toMatchObject({ reading: { mark: { stamp } } });
  expect(await other.lock(0)).toEqual({ kind: 'refused', holder: 'primary' });

  cable.stall();
  await fixture.restart();
  expect(await other.lock(0)).toEqual({ kind: 'refused', holder: 'primary' });
  expect(await other.read()).toMatchObject({ reading: { mark: { stamp } } });
  cable.resume();
  await expect
    .poll(() => listHostedPairs(fixture.directory))
    .toMatchObject({ pairs: [{ holder: 'primary' }] });

  expect(await keeper.write(request(hold, version(0)))).toMatchObject({ kind: 'written' });
  expect(keeper.lost).toEqual([]);
});

test('a killed keeper loses its hold at once, but a second machine with the same name does not get a live one', async () => {
  const fixture = await setUp();
  const { keeper } = await fixture.keeper('primary', 600_000);
  const clone = (await fixture.keeper('primary')).keeper;
  await held(keeper);

  expect(await clone.lock(100)).toEqual({ kind: 'refused', holder: 'primary' });
  expect(keeper.lost).toEqual([]);
  keeper.kill();
  await held((await fixture.keeper('secondary')).keeper, scaledTimeout(5_000));
});

test('a witness that stood still does not count that time against a hold', async () => {
  const fixture = await setUp();
  const ask = async (connection: WitnessConnection, ...questions: object[]): Promise<unknown> =>
    (await Promise.all(questions.map((question) => connection.request(question, (value) => value)))).at(-1);
  const [holder, other] = [new WitnessConnection(fixture.access), new WitnessConnection(fixture.access)];
  onTestFinished(() => [holder, other].forEach((one) => one.close()));
  await ask(other, { ...HELLO, server: 'primary' });
  await ask(holder, HELLO, { type: 'hold', forMs: 1_000 });

  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_200);

  expect(await ask(other, { type: 'hold', forMs: 1_000 })).toEqual({ type: 'refused', holder: 'secondary' });
});
