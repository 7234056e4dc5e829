/**
 * Users and rules from a file: one connection, and one event in the log.
 *
 * @module-tag slow
 */
import { readFile, writeFile } from 'node:fs/promises';
import { connect, createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { AdminClient, AdminError, openAdmin, type ChangeBatch } from '../../../src/admin/index.ts';
import type { AccessChange } from '../../../src/cli/access/active-server.ts';
import { createProgram } from '../../../src/cli/commands.ts';
import { parseEvents, historyOf, type EventPayload, type PairEvent } from '../../../src/core/events/index.ts';
import { readEventFile, openEventFile } from '../../../src/io/events/index.ts';
import { AccessBatches } from '../../../src/server/operators/access-batches.ts';
import type { Endpoints } from '../../../src/server/api/endpoints.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';
import { adminOptions, SECRET, type Acts } from '../../support/admin-options.ts';
import { passive } from '../../support/samples/server-status.ts';
import { scratchDirectory } from '../../support/scratch-directory.ts';

/** On this machine, as far as the command knows. */
const PROCESSORS = 6;
const hashes = vi.hoisted(() => ({ running: 0, most: 0, all: 0 }));
vi.mock('node:os', async (original) => ({
  ...(await original<typeof import('node:os')>()),
  availableParallelism: () => PROCESSORS,
}));
vi.mock('../../../src/io/side-process/index.ts', async (original) => ({
  ...(await original<typeof import('../../../src/io/side-process/index.ts')>()),
  useSideProcess: () => ({ end: () => undefined }),
  scrypt: async () => Buffer.alloc(32),
  pbkdf2: async () => {
    hashes.all += 1;
    hashes.running += 1;
    hashes.most = Math.max(hashes.most, hashes.running);
    await new Promise(setImmediate);
    hashes.running -= 1;
    return Buffer.alloc(32);
  },
}));

const ID = '0123456789abcdef';
const user = (name: string): AccessChange => ({
  type: 'addUser',
  name,
  credential: { password: null, scram: null },
});

/** A server that accepts every change, behind a relay that counts connections. */
async function counted(more: Acts = {}) {
  const batches: (ChangeBatch | null)[] = [];
  const acts: Acts = {
    'GET /status': () => ({ ...passive, state: 'ACTIVE' }),
    'GET /access': () => ({ isServing: true, users: [], rules: [] }),
    'POST /access': (_, { batch }) => {
      batches.push(batch);
      return { kind: 'done', rules: 0 };
    },
    'POST /access-preview': () => ({ kind: 'done', effects: [], warnings: [] }),
    ...more,
  };
  const admin = await openAdmin(adminOptions(acts));
  onTestFinished(() => admin.close());
  const seen = { connections: 0 };
  const way = createServer((socket) => {
    seen.connections += 1;
    const on = connect(admin.port, '127.0.0.1');
    socket.pipe(on).pipe(socket);
    for (const [one, other] of [
      [socket, on],
      [on, socket],
    ] as const)
      one.on('error', () => other.destroy()).on('close', () => other.destroy());
  });
  await new Promise<void>((settle) => way.listen(0, '127.0.0.1', settle));
  onTestFinished(() => void way.close());
  const { port } = way.address() as AddressInfo; // It listens on a port.
  return { port, batches, seen };
}

test('two hundred changes of a file go by one connection, and others by one each', async () => {
  const { port, batches, seen } = await counted();
  const client = new AdminClient<Endpoints>({ host: '127.0.0.1', port, secret: SECRET });
  for (let n = 1; n <= 200; n += 1)
    await client.post('/access', user(`u${n}`), { batch: { id: ID, isLast: n === 200 } });
  expect(seen.connections).toBe(1);
  expect(batches.at(0)).toEqual({ id: ID, isLast: false });
  expect(batches.at(-1)).toEqual({ id: ID, isLast: true });
  await client.post('/access', user('one more'));
  expect([seen.connections, batches.at(-1)]).toEqual([2, null]);
});

test('access add hashes as many passwords at a time as there are processors, by one connection, and says how far it is', async () => {
  const { port, batches, seen } = await counted();
  const directory = await scratchDirectory('access');
  const file = join(directory, 'access.yaml');
  const users = Array.from({ length: 30 }, (_, n) => `  u${n}: password ${n}\n`).join('');
  await writeFile(file, `users:\n${users}rules:\n  - allow u1 both a\n`);
  // The time advances by a second with each reading.
  let seconds = 0;
  const now = vi.spyOn(performance, 'now').mockImplementation(() => 1_000 * (seconds += 1));
  const told = { error: [] as unknown[], log: [] as unknown[] };
  const error = vi.spyOn(console, 'error').mockImplementation((line) => void told.error.push(line));
  const log = vi.spyOn(console, 'log').mockImplementation((line) => void told.log.push(line));
  onTestFinished(() => [now, error, log].forEach((spy) => spy.mockRestore()));
  const sets = [`pair.secret=${SECRET}`, `admin.port=${port}`].flatMap((set) => ['--set', set]);
  await (await createProgram()).parseAsync(['access', 'add', 'primary', file, ...sets], { from: 'user' });
  expect(told.log).toEqual(['Added: 30 users and 1 rule.']);
  expect(told.error.slice(0, 2)).toEqual(['5 of 31 done', '10 of 31 done']);
  // The preview has a connection of its own.
  expect([batches.length, seen.connections]).toEqual([31, 2]);
  expect(hashes).toEqual({ running: 0, most: PROCESSORS, all: 30 });
});

/** Returns what the command prints. */
async function addRules(port: number, rules: readonly string[]): Promise<string> {
  const file = join(await scratchDirectory('access'), 'access.yaml');
  await writeFile(file, `rules:\n${rules.map((rule) => `  - ${rule}\n`).join('')}`);
  const told: unknown[] = [];
  const spies = (['error', 'log'] as const).map((name) =>
    vi.spyOn(console, name).mockImplementation((line) => void told.push(line)),
  );
  onTestFinished(() => spies.forEach((spy) => spy.mockRestore()));
  const sets = [`pair.secret=${SECRET}`, `admin.port=${port}`].flatMap((set) => ['--set', set]);
  await (await createProgram()).parseAsync(['access', 'add', 'primary', file, ...sets], { from: 'user' });
  return told.join('\n');
}

test('the last release gets the first rules one by one, after a warning', async () => {
  const { port, batches } = await counted({
    'POST /access-rules': () => Promise.reject(new AdminError('LS_ADMIN_PATH', 'there is nothing')),
  });
  expect(await addRules(port, ['allow * both a', 'allow * both b'])).toMatch(
    /^Warning: .* one by one.*\nAdded: 0 users and 2 rules\.$/,
  );
  expect(batches.map((batch) => batch?.isLast)).toEqual([false, true]);
});

test('a file that is too large for a preview says so', async () => {
  const { port } = await counted({ 'POST /access-rules': () => ({ kind: 'done', warnings: [] }) });
  const rules = Array.from({ length: 9_000 }, (_, n) => `allow * both ${n}/${'x'.repeat(450)}`);
  expect(await addRules(port, rules)).toMatch(
    /^Warning: .*\[LS_PREVIEW_FAILED\]\nAdded: 0 users and 9000 rules\.$/,
  );
});

test('however many users and rules a file has, the log has one event of it, also if it breaks off', async () => {
  const told: EventPayload[] = [];
  const clock = new SimClock();
  const batches = new AccessBatches({ clock, emit: (event) => void told.push(event) });
  const done = { kind: 'done', rules: 0 } as const;
  const there = { kind: 'refused', code: 'LS_ACCESS_USER_THERE', why: '' } as const;
  for (let n = 1; n <= 10_000; n += 1)
    batches.recordChange({ id: ID, isLast: n === 10_000 }, 'ann', user(`u${n}`), n === 10_000 ? there : done);
  const fields = { order: 'access', by: 'ann', why: '9999 users and 0 rules from a file', outcome: 'done' };
  expect(told.splice(0)).toEqual([{ type: 'order', fields }]);
  batches.recordChange({ id: ID, isLast: false }, 'ann', user('u'), done);
  await clock.run(59_000);
  expect(told).toEqual([]);
  await clock.run(2_000);
  expect(told.splice(0).map((event) => event.fields)).toMatchObject([{ outcome: 'broken off' }]);
  batches.recordChange({ id: ID, isLast: false }, 'ann', user('u'), done);
  batches.close();
  expect(told.map((event) => event.fields)).toMatchObject([{ outcome: 'broken off' }]);
});

test('however many orders come, the log still knows who serves', async () => {
  const directory = await scratchDirectory('events');
  const file = openEventFile(directory, { write: () => undefined });
  const tell = async (at: number, event: EventPayload): Promise<void> => {
    file.add({ at, server: 'primary', ...event });
    // It sends no more at a time than a disk can handle quickly.
    if (at % 800 !== 0) return;
    const written = (): Promise<string> => readFile(join(directory, 'events.log'), 'utf8').catch(() => '');
    await expect.poll(async () => (await written()).includes(`"at":${at},`)).toBe(true);
  };
  const state = { present: 'STANDALONE', previous: 'WAITING', why: 'claim made, no peer' };
  await tell(1_000, { type: 'server', fields: { what: 'started', version: '1', why: '' } });
  await tell(2_000, { type: 'state', fields: state });
  const order = { order: 'access', why: 'x'.repeat(150), by: 'ann', outcome: 'done' };
  for (let at = 3_000; at < 19_000; at += 1) await tell(at, { type: 'order', fields: order });
  await file.close();
  const events: readonly PairEvent[] = parseEvents((await readEventFile(directory)).toString('utf8'));
  expect(events.filter(({ type }) => type !== 'order').map(({ at, type }) => [at, type])).toEqual([
    [1_000, 'server'],
    [2_000, 'state'],
  ]);
  expect(events.length).toBeLessThan(16_000);
  expect(historyOf({ events }, { from: 0, to: 40_000 })).toMatchObject({ from: 2_000, interruptions: [] });
});
