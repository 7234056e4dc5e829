/** What is proposed while the disk writes, and what waits for more operations. Source: src/runtime/replication/batches.ts; PROTOCOL.md §2 Ack. */
import { expect, test } from 'vitest';
import { present, type Clock } from '../../../src/base/index.ts';
import { Broker, decodeOps, type Op } from '../../../src/core/broker/index.ts';
import { claimId, epoch } from '../../../src/core/pair/index.ts';
import { Claim } from '../../../src/runtime/replication/claim.ts';
import type { Entry } from '../../../src/core/replication/index.ts';
import { Replica } from '../../../src/runtime/replication/replica.ts';
import { SimStoreRoot } from '../../../src/simulator/disk/sim-store.ts';
import type { SimDisk } from '../../../src/simulator/disk/sim-disk.ts';
import { LogList, simDisk } from '../../io/journal/disk-fixture.ts';
import { publish } from '../../core/broker/entries.ts';

/** Time and turns that pass when the test says so. */
class Turns implements Clock {
  ms = 0;
  #soon: (() => void)[] = [];

  now(): number {
    return this.ms;
  }

  wall(): number {
    return this.ms;
  }

  readonly #timers = new Set<{ at: number; act: () => void }>();

  after(ms: number, act: () => void): () => void {
    const timer = { at: this.ms + ms, act };
    this.#timers.add(timer);
    return () => void this.#timers.delete(timer);
  }

  pass(ms: number): void {
    this.ms += ms;
    for (const timer of [...this.#timers]) if (timer.at <= this.ms && this.#timers.delete(timer)) timer.act();
  }

  soon(act: () => void): void {
    this.#soon.push(act);
  }

  /** The end of a turn. */
  end(): void {
    for (const act of this.#soon.splice(0)) act();
  }
}

/** A server that is active alone. */
class Serving {
  readonly turns = new Turns();
  readonly disk: SimDisk = simDisk();
  /** The number of operations in each entry that was written. */
  readonly written: number[] = [];
  acknowledged = 0;
  readonly company = { isThere: false };
  #replica: Replica | null = null;
  #claim: Claim | null = null;

  static async begin(): Promise<Serving> {
    const it = new Serving();
    it.#replica = await Replica.open({
      root: new SimStoreRoot(it.disk),
      broker: new Broker(),
      log: new LogList(),
      clock: it.turns,
      events: {
        applied: (entry, outcomes) => it.claim.applied(entry, outcomes),
        diskFailed: (why) => expect.unreachable(why),
      },
    });
    await it.open(1);
    return it;
  }

  /** A claim of this epoch. */
  async open(number: number): Promise<void> {
    const replica = present(this.#replica, 'its store');
    const parts = {
      replica,
      clock: this.turns,
      times: { ackTimeoutMs: 1e6, diskTimeoutMs: 1e6 },
      company: this.company,
      mayPropose: () => true,
      written: (entries: readonly Entry[]) =>
        void this.written.push(...entries.map(({ body }) => [...decodeOps(body)].length)),
      committed: () => undefined,
      peerTooSlow: (why: string) => expect.unreachable(why),
      diskFailed: (why: string) => expect.unreachable(why),
    };
    const inSync = { primary: replica.store.identity.storeId };
    this.#claim = new Claim(parts, { epoch: epoch(number), claimId: claimId(`claim-${number}`), inSync });
    this.disk.releaseSyncs();
    await this.claim.begin();
    this.disk.holdSyncs();
  }

  get claim(): Claim {
    return this.#claim ?? expect.unreachable('it has begun');
  }

  propose(count: number, op = OP): void {
    for (let n = 0; n < count; n += 1) this.claim.batches.propose(op, () => (this.acknowledged += 1));
  }

  /** The last entry contained several operations, and is done. */
  static async beginInCompany(): Promise<Serving> {
    const it = await Serving.begin();
    it.propose(3);
    await settled();
    await it.diskDone();
    return it;
  }

  /** Finishes the write in progress, and reports it. */
  async diskDone(): Promise<void> {
    const before = this.acknowledged;
    this.disk.releaseSyncs();
    await expect.poll(() => this.acknowledged, { interval: 1, timeout: 15_000 }).toBeGreaterThan(before);
    this.disk.holdSyncs();
  }
}

const OP: Op = publish('x', 'm');
/** The maximum for one entry. */
const LARGE: Op = publish('x', 'm'.repeat(4 * 1024 * 1024));
/** Runs all microtasks. */
const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test('what one turn proposes shares an entry, and an idle server writes at once', async () => {
  const it = await Serving.begin();
  it.propose(1);
  await settled();
  expect(it.written).toEqual([1]);
  await it.diskDone();
  it.propose(2);
  await settled();
  expect(it.written).toEqual([1, 2]);
});

test('what is proposed while an entry is written makes the next one', async () => {
  const it = await Serving.begin();
  it.propose(1);
  await settled();
  for (let n = 0; n < 5; n += 1) {
    it.propose(1);
    await settled();
  }
  expect(it.written).toEqual([1]);
  await it.diskDone();
  await settled();
  expect(it.written).toEqual([1, 5]);
});

test('where the last entry had company the next one waits for a turn that brings nothing more', async () => {
  const it = await Serving.beginInCompany();
  for (let n = 0; n < 4; n += 1) {
    it.propose(1);
    it.turns.end();
    await settled();
  }
  expect(it.written).toEqual([3]);
  it.turns.end();
  await settled();
  expect(it.written).toEqual([3, 4]);
});

test('an entry that is full waits for no turn', async () => {
  const it = await Serving.beginInCompany();
  it.propose(1, LARGE);
  await settled();
  expect(it.written).toEqual([3, 1]);
});

test('after a full entry too, an operation that may wait becomes an entry within ten milliseconds', async () => {
  const it = await Serving.begin();
  it.propose(1, LARGE);
  await settled();
  await it.diskDone();
  it.claim.batches.proposeLater(OP, () => undefined);
  it.turns.pass(10);
  await settled();
  expect(it.written).toEqual([1, 1]);
});

test('a claim that ends while its entry waits for a turn leaves nothing, and the next one writes what is proposed to it', async () => {
  const it = await Serving.beginInCompany();
  it.propose(2);
  const idle = it.claim.idle();
  it.claim.end();
  await idle;
  it.turns.end();
  await settled();
  expect(it.written).toEqual([3]);
  const { acknowledged } = it;
  await it.open(2);
  it.propose(1);
  it.turns.end();
  it.turns.end();
  await settled();
  expect(it.written).toEqual([3, 1]);
  await it.diskDone();
  expect(it.acknowledged).toBe(acknowledged + 1);
});

test('and no longer than a millisecond', async () => {
  const it = await Serving.beginInCompany();
  it.propose(1);
  it.turns.end();
  it.propose(1);
  it.turns.ms += 1;
  it.turns.end();
  await settled();
  expect(it.written).toEqual([3, 2]);
});

test('an entry has no more than one turn can apply, whatever waits for the disk', async () => {
  const it = await Serving.begin();
  it.propose(12_000);
  it.disk.releaseSyncs();
  while (it.acknowledged < 12_000) {
    await settled();
    it.turns.end();
  }
  expect(it.written.reduce((sum, count) => sum + count, 0)).toBe(12_000);
  expect(Math.max(...it.written)).toBeLessThanOrEqual(1_000);
  expect(it.acknowledged).toBe(12_000);
});

test('clients that rarely send share an entry every three milliseconds, but only in a steady stream of entries', async () => {
  const it = await Serving.begin();
  it.turns.pass(100);
  const seldom = (): void => it.claim.batches.proposeWithOthers(OP, () => (it.acknowledged += 1));
  const alone = async (afterMs: number): Promise<void> => {
    it.turns.pass(afterMs);
    it.written.length = 0;
    seldom();
    it.turns.end();
    it.turns.end();
    await settled();
    expect(it.written).toEqual([1]);
    await it.diskDone();
  };
  for (let n = 0; n < 5; n += 1) await alone(1);

  for (let n = 0; n < 4; n += 1) {
    it.turns.pass(0.7);
    seldom();
    await settled();
  }
  expect(it.written).toEqual([1]);
  it.turns.pass(0.5);
  await settled();
  expect(it.written).toEqual([1, 4]);
  await it.diskDone();

  // A client that sends often does not wait.
  it.turns.pass(0.4);
  seldom();
  it.propose(1);
  it.turns.end();
  it.turns.end();
  await settled();
  expect(it.written).toEqual([1, 4, 2]);
  await it.diskDone();

  // A pause ends the stream.
  await alone(20);
  await alone(1);
  expect(it.acknowledged).toBe(13);
});

/** Lets a client connect after each of the pauses, on a fast disk. Returns the sizes of the entries so far. */
async function connecting(it: Serving, pausesMs: readonly number[]): Promise<number[]> {
  for (const ms of pausesMs) {
    await passed(it, ms);
    it.claim.batches.proposeInCrowd(OP, () => (it.acknowledged += 1));
  }
  return passed(it, 0);
}

/** Lets time pass, and the disk finish. Returns the sizes of the entries so far. */
async function passed(it: Serving, ms: number): Promise<number[]> {
  for (const step of [0, ms]) {
    it.turns.pass(step);
    it.turns.end();
    it.turns.end();
    await settled();
    if (it.written.reduce((sum, size) => sum + size, 0) > it.acknowledged) await it.diskDone();
  }
  return it.written;
}

/** Eight clients have just connected in a row, and none of them has waited. */
async function crowded(): Promise<Serving> {
  const it = await Serving.begin();
  it.written.length = 0;
  expect(await connecting(it, [100, 1, 1, 1, 1, 1, 1, 1])).toEqual([1, 1, 1, 1, 1, 1, 1, 1]);
  it.written.length = 0;
  it.acknowledged = 0;
  return it;
}

test('a client that connects 5 ms after a crowd does not wait, and neither does the next one', async () => {
  expect(await connecting(await crowded(), [5, 1])).toEqual([1, 1]);
});

test.each([
  { until: 'none has come for 5 ms', pausesMs: [1, 1, 1], leftMs: 5 },
  { until: 'the first has waited for 20 ms', pausesMs: [3, 3, 3, 3, 3, 3, 3], leftMs: 2 },
])('clients that connect in a crowd share an entry until $until', async ({ pausesMs, leftMs }) => {
  const it = await crowded();
  await connecting(it, pausesMs);
  expect(await passed(it, leftMs - 0.5)).toEqual([]);
  expect(await passed(it, 0.5)).toEqual([pausesMs.length]);
  expect(it.acknowledged).toBe(pausesMs.length);
});

test('a crowd waits no longer once it has sixteen clients, or another client needs an entry', async () => {
  const it = await crowded();
  const together = Array.from({ length: 18 }, () => 0);
  expect(await connecting(it, together)).toEqual([16]);
  it.propose(1);
  expect(await passed(it, 0)).toEqual([16, 3]);
});
