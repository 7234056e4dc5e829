/** Each server keeps the events of both, in a file of limited size. */
import { appendFile, mkdir, rmdir, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Clock, LogLine, ServerName } from '../../../src/base/index.ts';
import { eventLine, PairLog, type PairEvent } from '../../../src/core/events/index.ts';
import { PairLogFile, readPairLog } from '../../../src/io/events/index.ts';
import type { PeerRpc, RpcHandler, RpcResult } from '../../../src/ports/index.ts';
import { EventReplication } from '../../../src/server/monitoring/event-replication.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';
import { scratchDirectory } from '../../support/scratch-directory.ts';

const HOUR = 3_600_000;
const command = (at: number, server: ServerName, why = ''): PairEvent => ({
  at,
  server,
  type: 'order',
  fields: { order: 'access', why, by: 'ann', outcome: 'done' },
});
const lineOf = (event: PairEvent): string => eventLine(event).trimEnd();

class Machine {
  readonly handlers = new Map<string, RpcHandler>();
  readonly file: PairLogFile;
  readonly replication: EventReplication;
  readonly directory: string;
  other: Machine | null = null;
  /** Replaces the response of the other server. */
  fault: Promise<RpcResult<unknown>> | null = null;
  sentLines = 0;

  constructor(directory: string, clock: Clock) {
    this.directory = directory;
    this.file = new PairLogFile({ directory, clock, log: { write: () => undefined } });
    const rpc: Pick<PeerRpc, 'handle' | 'request'> = {
      handle: (subject, handler) => void this.handlers.set(subject, handler),
      request: async (subject, body) => {
        if (this.fault !== null) return this.fault;
        if (Array.isArray(body)) this.sentLines += body.length;
        return { kind: 'answered', value: structuredClone(await this.other?.handlers.get(subject)?.(body)) };
      },
    };
    this.replication = new EventReplication({ file: this.file, rpc, clock });
    onTestFinished(() => this.file.add([]));
  }

  async saved(): Promise<string[]> {
    return (await readPairLog(this.directory)).lines();
  }
}

const machine = async (clock = new SimClock()): Promise<Machine> =>
  new Machine(await scratchDirectory('events'), clock);

async function connect(a: Machine, b: Machine): Promise<void> {
  [a.other, b.other] = [b, a];
  for (const one of [a, b]) {
    one.replication.update(null);
    one.replication.update(one.other?.directory ?? null);
  }
  await Promise.all([a.replication.flush(), b.replication.flush()]);
}

test('events outlive both machines, one after the other', async () => {
  const [primary, secondary, third, fourth] = [
    await machine(),
    await machine(),
    await machine(),
    await machine(),
  ];
  const events = [command(1, 'primary'), command(2, 'secondary'), command(3, 'primary', 'line\nfeed, ü')];
  primary.replication.add(command(1, 'primary'));
  secondary.replication.add(command(2, 'secondary'));
  await connect(primary, secondary);
  primary.replication.add(command(3, 'primary', 'line\nfeed, ü'));
  await primary.replication.flush();
  expect(await secondary.saved()).toEqual(events.map(lineOf));
  await connect(third, new Machine(secondary.directory, new SimClock()));
  await connect(third, fourth);
  expect(await fourth.saved()).toEqual(events.map(lineOf));
});

test('after a new connection, only the hours that differ are sent', async () => {
  const [a, b] = [await machine(), await machine()];
  for (let n = 0; n < 5_000; n += 1) a.replication.add(command(n * (HOUR / 10), 'primary'));
  await connect(a, b);
  await vi.waitFor(async () => expect(await b.saved()).toHaveLength(5_000), 20_000);
  a.replication.update(null);
  a.replication.add(command(1, 'primary'));
  [a.sentLines, b.sentLines] = [0, 0];
  await connect(a, b);
  expect(await b.saved()).toHaveLength(5_001);
  expect(a.sentLines).toBe(11);
  expect(b.sentLines).toBeLessThanOrEqual(11);
});

test.for([
  ['is frozen', () => new Promise<never>(() => undefined), 1_000],
  ['refuses', async () => ({ kind: 'refused', why: '' }) as const, 0],
] as const)(
  'a command does not hang if the other server %s, which gets the event later',
  async ([, fault, ms]) => {
    const clock = new SimClock();
    const [a, b] = [await machine(clock), await machine()];
    await connect(a, b);
    a.fault = fault();
    a.replication.add(command(1, 'primary'));
    const flushed = a.replication.flush();
    await clock.run(ms);
    await flushed;
    a.fault = null;
    // The connection to a frozen server ends.
    if (ms > 0) await connect(a, b);
    await clock.run(5_000);
    await vi.waitFor(async () => expect(await b.saved()).toHaveLength(1), 20_000);
  },
);

test("many commands push out neither the other server's events nor the last state", () => {
  const log = new PairLog(2_000);
  const fields = { present: 'ACTIVE', previous: 'WAITING', why: '' };
  const states = [1, 2].map((at) => lineOf({ at, server: 'primary', type: 'state', fields }));
  const later = '{"at":3,"server":"secondary","type":"of-a-later-release"}';
  log.add([...states, later, 'null', '{"at":1,"ser']);
  for (let at = 10; at < 1_000; at += 1) {
    log.add([lineOf(command(at, 'primary'))]);
    log.trim();
  }
  expect(log.lines().slice(0, 3)).toEqual([...states, later]);
  expect(log.lines().at(-1)).toBe(lineOf(command(999, 'primary')));
  expect(log.lines().join('').length).toBeLessThan(2_600);
});

test('a flood of drops, of states or of one command pushes out no other command', () => {
  const log = new PairLog(10_000);
  const trail = [1, 2, 3].map((at) => lineOf(command(at, 'primary')));
  log.add(trail);
  const floods = [
    { type: 'dropped', fields: { messages: 1, client: '', queue: 'q', why: 'expired' } },
    { type: 'state', fields: { present: 'ACTIVE', previous: 'WAITING', why: '' } },
    { type: 'order', fields: { order: 'browse', why: '', by: 'bob', outcome: 'done' } },
  ] as const;
  for (let at = 10; at < 500; at += 1) {
    log.add(floods.map((flood) => lineOf({ at, server: 'primary', ...flood })));
    log.trim();
  }
  expect(log.lines().slice(0, 3)).toEqual(trail);
  expect(log.lines().filter((line) => line.includes('"at":499,'))).toHaveLength(3);
  expect(log.lines().join('').length).toBeLessThan(12_500);
});

test('the file stays within its limit, and keeps the newest events', async () => {
  const { file, directory } = await machine();
  for (let at = 0; at < 120; at += 1) await file.add([lineOf(command(at, 'primary', 'x'.repeat(60_000)))]);
  const { size, mode } = await stat(join(directory, 'pair-events.log'));
  expect(size).toBeGreaterThan(3_000_000);
  expect(size).toBeLessThan(3_700_000);
  expect(mode & 0o077).toBe(0);
  expect((await readPairLog(directory)).lines().at(-1)).toContain('"at":119,');
});

test("it takes in an earlier release's log, and outlasts a torn line and a disk that refuses", async () => {
  const directory = await scratchDirectory('events');
  const path = join(directory, 'pair-events.log');
  const [clock, logged] = [new SimClock(), [] as LogLine[]];
  const lines = [1, 2, 3, 4].map((at) => lineOf(command(at, 'primary')));
  await writeFile(join(directory, 'events.log'), `${lines[0]}\n`);
  await mkdir(path);
  const file = new PairLogFile({ directory, clock, log: { write: (line) => void logged.push(line) } });
  await file.add(lines.slice(1, 2));
  await rmdir(path);
  await clock.run(10_000);
  await file.add(lines.slice(2, 3));
  await appendFile(path, '{"at":1,"ser');
  await file.add(lines.slice(3));
  await writeFile(join(directory, 'events.log'), '');
  expect((await readPairLog(directory)).lines()).toEqual(lines);
  expect(logged.map(({ code }) => code)).toEqual(['LS_EVENTS_FILE']);
});
