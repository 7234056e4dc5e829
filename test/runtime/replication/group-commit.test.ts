/** What is proposed while the disk writes, and what waits for more operations. Source: src/runtime/replication/group-commit.ts; PROTOCOL.md §2 Ack. */
import { expect, test } from 'vitest';
import { required, type Clock } from '../../../src/base/index.ts';
import { Broker, decodeOps, type Op } from '../../../src/core/broker/index.ts';
import { claimId, epoch } from '../../../src/core/pair/index.ts';
import { ClaimWriter } from '../../../src/runtime/replication/claim-writer.ts';
import type { Entry } from '../../../src/core/replication/index.ts';
import { Replica } from '../../../src/runtime/replication/replica.ts';
import { SimStoreRoot } from '../../../src/verify/simulator/disk/sim-store.ts';
import type { SimDisk } from '../../../src/verify/simulator/disk/sim-disk.ts';
import { LogList, simDisk } from '../../io/journal/disk-fixture.ts';
import { publish } from '../../support/memory/broker-harness.ts';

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
class CommitFixture {
  readonly turns = new Turns();
  readonly disk: SimDisk = simDisk();
  /** The number of operations in each entry that was written. */
  readonly written: number[] = [];
  acknowledged = 0;
  #replica: Replica | null = null;
  #claim: ClaimWriter | null = null;

  static async begin(): Promise<CommitFixture> {
    const fixture = new CommitFixture();
    fixture.#replica = await Replica.open({
      root: new SimStoreRoot(fixture.disk),
      broker: new Broker(),
      log: new LogList(),
      clock: fixture.turns,
      events: {
        applied: (entry, outcomes) => fixture.claim.applied(entry, outcomes),
        diskFailed: (why) => expect.unreachable(why),
      },
    });
    await fixture.open(1);
    return fixture;
  }

  /** A claim of this epoch. */
  async open(number: number): Promise<void> {
    const replica = required(this.#replica, 'its store');
    const deps = {
      replica,
      clock: this.turns,
      times: { ackTimeout: 1e6, ackDelayMax: 1e6 },
      waitForCapacity: () => Promise.resolve(),
      written: (entries: readonly Entry[]) =>
        void this.written.push(...entries.map(({ body }) => [...decodeOps(body)].length)),
      committed: () => undefined,
      onChecked: () => undefined,
      onTooSlow: (why: string) => expect.unreachable(why),
    };
    const inSync = { primary: replica.store.identity.storeId };
    this.#claim = new ClaimWriter(deps, {
      epoch: epoch(number),
      claimId: claimId(`claim-${number}`),
      inSync,
    });
    this.disk.releaseSyncs();
    await this.claim.begin();
    this.disk.holdSyncs();
  }

  get claim(): ClaimWriter {
    return this.#claim ?? expect.unreachable('it has begun');
  }

  propose(count: number, op = OP): void {
    for (let n = 0; n < count; n += 1) this.claim.batches.propose(op, () => (this.acknowledged += 1));
  }

  /** The last entry contained several operations, and is done. */
  static async beginInCompany(): Promise<CommitFixture> {
    const fixture = await CommitFixture.begin();
    fixture.propose(3);
    await settled();
    await fixture.diskDone();
    return fixture;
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
  const fixture = await CommitFixture.begin();
  fixture.propose(1);
  await settled();
  expect(fixture.written).toEqual([1]);
  await fixture.diskDone();
  fixture.propose(2);
  await settled();
  expect(fixture.written).toEqual([1, 2]);
});

test('what is proposed while an entry is written makes the next one', async () => {
  const fixture = await CommitFixture.begin();
  fixture.propose(1);
  await settled();
  for (let n = 0; n < 5; n += 1) {
    fixture.propose(1);
    await settled();
  }
  expect(fixture.written).toEqual([1]);
  await fixture.diskDone();
  await settled();
  expect(fixture.written).toEqual([1, 5]);
});

test('where the last entry had company the next one waits for a turn that brings nothing more', async () => {
  const fixture = await CommitFixture.beginInCompany();
  for (let n = 0; n < 4; n += 1) {
    fixture.propose(1);
    fixture.turns.end();
    await settled();
  }
  expect(fixture.written).toEqual([3]);
  fixture.turns.end();
  await settled();
  expect(fixture.written).toEqual([3, 4]);
});

test('an entry that is full waits for no turn', async () => {
  const fixture = await CommitFixture.beginInCompany();
  fixture.propose(1, LARGE);
  await settled();
  expect(fixture.written).toEqual([3, 1]);
});

test('after a full entry too, an operation that may wait becomes an entry within ten milliseconds', async () => {
  const fixture = await CommitFixture.begin();
  fixture.propose(1, LARGE);
  await settled();
  await fixture.diskDone();
  fixture.claim.batches.proposeLater(OP, () => undefined);
  fixture.turns.pass(10);
  await settled();
  expect(fixture.written).toEqual([1, 1]);
});

test('a claim that ends while its entry waits for a turn leaves nothing, and the next one writes what is proposed to it', async () => {
  const fixture = await CommitFixture.beginInCompany();
  fixture.propose(2);
  const idle = fixture.claim.idle();
  fixture.claim.end();
  await idle;
  fixture.turns.end();
  await settled();
  expect(fixture.written).toEqual([3]);
  const { acknowledged } = fixture;
  await fixture.open(2);
  fixture.propose(1);
  fixture.turns.end();
  fixture.turns.end();
  await settled();
  expect(fixture.written).toEqual([3, 1]);
  await fixture.diskDone();
  expect(fixture.acknowledged).toBe(acknowledged + 1);
});

test('and no longer than a millisecond', async () => {
  const fixture = await CommitFixture.beginInCompany();
  fixture.propose(1);
  fixture.turns.end();
  fixture.propose(1);
  fixture.turns.ms += 1;
  fixture.turns.end();
  await settled();
  expect(fixture.written).toEqual([3, 2]);
});

test('an entry has no more than one turn can apply, whatever waits for the disk', async () => {
  const fixture = await CommitFixture.begin();
  fixture.propose(12_000);
  fixture.disk.releaseSyncs();
  while (fixture.acknowledged < 12_000) {
    await settled();
    fixture.turns.end();
  }
  expect(fixture.written.reduce((sum, count) => sum + count, 0)).toBe(12_000);
  expect(Math.max(...fixture.written)).toBeLessThanOrEqual(1_000);
  expect(fixture.acknowledged).toBe(12_000);
});

test('clients that rarely send share an entry every three milliseconds, but only in a steady stream of entries', async () => {
  const fixture = await CommitFixture.begin();
  fixture.turns.pass(100);
  const seldom = (): void => fixture.claim.batches.proposeBatched(OP, () => (fixture.acknowledged += 1));
  const alone = async (afterMs: number): Promise<void> => {
    fixture.turns.pass(afterMs);
    fixture.written.length = 0;
    seldom();
    fixture.turns.end();
    fixture.turns.end();
    await settled();
    expect(fixture.written).toEqual([1]);
    await fixture.diskDone();
  };
  for (let n = 0; n < 5; n += 1) await alone(1);

  for (let n = 0; n < 4; n += 1) {
    fixture.turns.pass(0.7);
    seldom();
    await settled();
  }
  expect(fixture.written).toEqual([1]);
  fixture.turns.pass(0.5);
  await settled();
  expect(fixture.written).toEqual([1, 4]);
  await fixture.diskDone();

  // A client that sends often does not wait.
  fixture.turns.pass(0.4);
  seldom();
  fixture.propose(1);
  fixture.turns.end();
  fixture.turns.end();
  await settled();
  expect(fixture.written).toEqual([1, 4, 2]);
  await fixture.diskDone();

  // A pause ends the stream.
  await alone(20);
  await alone(1);
  expect(fixture.acknowledged).toBe(13);
});

/** Lets a client connect after each of the pauses, on a fast disk. Returns the sizes of the entries so far. */
async function connecting(fixture: CommitFixture, pausesMs: readonly number[]): Promise<number[]> {
  for (const ms of pausesMs) {
    await passed(fixture, ms);
    fixture.claim.batches.proposeConnect(OP, () => (fixture.acknowledged += 1));
  }
  return passed(fixture, 0);
}

/** Lets time pass, and the disk finish. Returns the sizes of the entries so far. */
async function passed(fixture: CommitFixture, ms: number): Promise<number[]> {
  for (const step of [0, ms]) {
    fixture.turns.pass(step);
    fixture.turns.end();
    fixture.turns.end();
    await settled();
    if (fixture.written.reduce((sum, size) => sum + size, 0) > fixture.acknowledged) await fixture.diskDone();
  }
  return fixture.written;
}

/** Eight clients have just connected in a row, and none of them has waited. */
async function crowded(): Promise<CommitFixture> {
  const fixture = await CommitFixture.begin();
  fixture.written.length = 0;
  expect(await connecting(fixture, [100, 1, 1, 1, 1, 1, 1, 1])).toEqual([1, 1, 1, 1, 1, 1, 1, 1]);
  fixture.written.length = 0;
  fixture.acknowledged = 0;
  return fixture;
}

test('a client that connects 5 ms after a crowd does not wait, and neither does the next one', async () => {
  expect(await connecting(await crowded(), [5, 1])).toEqual([1, 1]);
});

test.each([
  { until: 'none has come for 5 ms', pausesMs: [1, 1, 1], leftMs: 5 },
  { until: 'the first has waited for 20 ms', pausesMs: [3, 3, 3, 3, 3, 3, 3], leftMs: 2 },
])('clients that connect in a crowd share an entry until $until', async ({ pausesMs, leftMs }) => {
  const fixture = await crowded();
  await connecting(fixture, pausesMs);
  expect(await passed(fixture, leftMs - 0.5)).toEqual([]);
  expect(await passed(fixture, 0.5)).toEqual([pausesMs.length]);
  expect(fixture.acknowledged).toBe(pausesMs.length);
});

test('a crowd waits no longer once it has sixteen clients, or another client needs an entry', async () => {
  const fixture = await crowded();
  const together = Array.from({ length: 18 }, () => 0);
  expect(await connecting(fixture, together)).toEqual([16]);
  fixture.propose(1);
  expect(await passed(fixture, 0)).toEqual([16, 3]);
});
