/**
 * Checkpoints: when they happen, what they free, and what happens if the disk is too slow. Source:
 * PROTOCOL.md §1 (state), §5.
 */
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Clock } from '../../../src/base/index.ts';
import { Broker } from '../../../src/core/broker/index.ts';
import { seq } from '../../../src/core/pair/index.ts';
import type { Entry } from '../../../src/core/replication/index.ts';
import { Checkpointer, type CheckpointTimes } from '../../../src/runtime/replication/checkpointer.ts';
import { Replica } from '../../../src/runtime/replication/replica.ts';
import type { SimDisk } from '../../../src/verify/simulator/disk/sim-disk.ts';
import { SimStoreRoot } from '../../../src/verify/simulator/disk/sim-store.ts';
import { LogList, simDisk } from '../../io/journal/disk-fixture.ts';
import { bytesOf, SampleEntries } from '../../support/samples/entries.ts';
import { realClock } from '../../io/arbitration/share-fixture.ts';
import {
  bodyOf,
  open,
  publish,
  capacityFor,
  subscribe,
  TINY_PAGES,
} from '../../support/memory/broker-harness.ts';

const TIMES: CheckpointTimes = { intervalMs: 1e6, bytesMax: 1e9, freshBytesMax: 10_000 };
const MESSAGE = 'm'.repeat(1000);
/**
 * A replica applies entries for a few milliseconds at a time. On a busy machine that could be a single entry, so
 * this clock stands still.
 */
const STANDING: Clock = { ...realClock, now: () => 0 };

/**
 * A server's store and its checkpoints. Its journal has `entries`, each with one message of 1000 bytes, and
 * none is committed.
 */
class CheckpointFixture {
  readonly disk: SimDisk = simDisk();
  readonly broker = new Broker(TINY_PAGES);
  readonly #late: { checkpointer: Checkpointer | null } = { checkpointer: null };
  replica: Replica | null = null;
  caughtUp = 0;
  readonly failures: string[] = [];

  static async begin(times: Partial<CheckpointTimes> = {}, waits = false): Promise<CheckpointFixture> {
    const fixture = new CheckpointFixture();
    const replica = await Replica.open({
      root: new SimStoreRoot(fixture.disk),
      broker: fixture.broker,
      log: new LogList(),
      clock: STANDING,
      events: {
        applied: (entry) => fixture.#late.checkpointer?.applied(entry.bytes.length),
        waitForMemory: () => (waits ? fixture.checkpointer.waitForMemory() : null),
        diskFailed: (why) => fixture.failures.push(why),
      },
    });
    fixture.replica = replica;
    fixture.#late.checkpointer = new Checkpointer(
      replica,
      realClock,
      { ...TIMES, ...times },
      () => (fixture.caughtUp += 1),
    );
    const samples = new SampleEntries();
    const first = bodyOf(open('a', { queue: capacityFor(1e6) }), subscribe('a', '#'));
    const entries: Entry[] = [samples.claim(1), samples.batch(first)];
    for (let n = 0; n < 300; n += 1) entries.push(samples.batch(bodyOf(publish('x', MESSAGE))));
    await replica.append(entries, bytesOf(entries));
    replica.commitThrough(seq(2));
    return fixture;
  }

  get checkpointer(): Checkpointer {
    return this.#late.checkpointer ?? expect.unreachable('it has begun');
  }

  get #replica(): Replica {
    return this.replica ?? expect.unreachable('it has begun');
  }

  /** Adds `count` messages to the queue of an offline client. */
  come(count: number): void {
    this.#replica.commitThrough(seq(this.#replica.appliedSeq + count));
  }

  get stored(): number {
    return this.#replica.store.state.appliedSeq;
  }

  get applied(): number {
    return this.#replica.appliedSeq;
  }
}

test('what is queued is in memory until so much has come that a checkpoint is due, and is let go when that is durable', async () => {
  const fixture = await CheckpointFixture.begin();
  fixture.come(5);
  expect(fixture.broker.stats().queuedMemoryBytes).toBeGreaterThan(5000);
  expect(fixture.stored).toBe(0);
  fixture.come(5);
  await fixture.checkpointer.checkpoint();
  expect(fixture.stored).toBe(fixture.applied);
  expect(fixture.broker.stats()).toMatchObject({ queuedMessages: 10 });
  expect(fixture.broker.stats().queuedMemoryBytes).toBeLessThan(2000);
});

test('a backlog is stored long before the interval is over', async () => {
  const fixture = await CheckpointFixture.begin({ intervalMs: 10_000, freshBytesMax: 1e9 });
  fixture.come(195);
  await fixture.checkpointer.checkpoint();
  const after = vi.spyOn(realClock, 'after');
  onTestFinished(() => after.mockRestore());
  fixture.come(1);
  fixture.come(20);
  await expect.poll(() => fixture.stored).toBe(fixture.applied);
  expect(Math.min(...after.mock.calls.map(([ms]) => ms))).toBeLessThan(5_000);
});

test('while the disk is not done with a checkpoint as much may come again, and no more: then the server is behind', async () => {
  const fixture = await CheckpointFixture.begin();
  fixture.disk.holdSyncs();
  fixture.come(10);
  expect(fixture.checkpointer.isBehind()).toBe(false);
  fixture.come(5);
  expect(fixture.checkpointer.isBehind()).toBe(false);
  fixture.come(5);
  expect(fixture.checkpointer.isBehind()).toBe(true);
  let hasRoom = false;
  const room = fixture.checkpointer.waitForCapacity().then(() => (hasRoom = true));
  await new Promise(setImmediate);
  expect([hasRoom, fixture.caughtUp]).toEqual([false, 0]);

  fixture.disk.releaseSyncs();
  await room;
  expect([fixture.checkpointer.isBehind(), fixture.caughtUp]).toEqual([false, 1]);
  await fixture.checkpointer.checkpoint();
  expect(fixture.stored).toBe(fixture.applied);
  expect(fixture.broker.stats().queuedMessages).toBe(20);
});

test('committed entries wait for a checkpoint, unless none can come', async () => {
  const fixture = await CheckpointFixture.begin({}, true);
  fixture.disk.holdSyncs();
  fixture.come(200);
  await new Promise(setImmediate);
  expect(fixture.checkpointer.unsavedBytes).toBeLessThan(3.2 * TIMES.freshBytesMax);
  expect(fixture.applied).toBeLessThan(30);
  fixture.disk.releaseSyncs();
  await fixture.replica?.applied();
  await fixture.checkpointer.pause();
  fixture.come(100);
  await fixture.replica?.applied();
  expect(fixture.broker.stats().queuedMessages).toBe(300);
});

test('a read-only store accepts twice as much as a checkpoint holds, and then publishers wait', async () => {
  const fixture = await CheckpointFixture.begin();
  fixture.replica?.integrity.stopWriting({ key: null, why: 'a page is corrupt' });
  fixture.come(15);
  expect(fixture.checkpointer.isBehind()).toBe(false);
  fixture.come(1);
  expect(fixture.checkpointer.isBehind()).toBe(true);
  await fixture.checkpointer.checkpoint();
  expect(fixture.stored).toBe(0);
});

test('a checkpoint that is asked for while one is under way has all that was applied by then (PROTOCOL.md §5)', async () => {
  const fixture = await CheckpointFixture.begin();
  fixture.disk.holdSyncs();
  const first = fixture.checkpointer.checkpoint();
  fixture.come(3);
  const second = fixture.checkpointer.checkpoint();
  fixture.disk.releaseSyncs();
  await first;
  expect(fixture.stored).toBe(fixture.applied - 3);
  await second;
  expect(fixture.stored).toBe(fixture.applied);
});

test('after a checkpoint that failed none follows, asked for or not: it would lack what that one was to store (PROTOCOL.md §1)', async () => {
  const fixture = await CheckpointFixture.begin();
  fixture.disk.failNextSync();
  fixture.come(10);
  await fixture.checkpointer.checkpoint();
  expect(fixture.failures).toHaveLength(1);
  fixture.come(30);
  await fixture.checkpointer.checkpoint();
  expect(fixture.stored).toBe(0);
  const { state } = (fixture.replica ?? expect.unreachable('it has begun')).store;
  expect([...state.range(Buffer.of(0), null)]).toEqual([]);
});

test('a checkpoint is due when so much has been read back of the state: what a drain takes out of it goes while it is under way', async () => {
  const fixture = await CheckpointFixture.begin({ bytesMax: 50_000, freshBytesMax: 1e9 });
  fixture.come(30);
  await fixture.checkpointer.checkpoint();
  const { state } = (fixture.replica ?? expect.unreachable('it has begun')).store;
  const readAll = (): unknown => [...state.range(Buffer.of(0), null)];
  readAll();
  fixture.come(1);
  expect(fixture.stored).toBe(fixture.applied - 1);
  readAll();
  fixture.come(1);
  await expect.poll(() => fixture.stored, { interval: 1, timeout: 15_000 }).toBe(fixture.applied);
  fixture.come(1);
  expect(fixture.stored).toBe(fixture.applied - 1);
});

test('what ended queues have left goes with checkpoints of its own, though nothing more comes', async () => {
  const fixture = await CheckpointFixture.begin({ intervalMs: 20, freshBytesMax: 1e9 });
  fixture.come(60);
  await fixture.checkpointer.checkpoint();
  const ended = bodyOf(open('a', { isClean: true, expirySeconds: 0 }));
  fixture.broker.apply(ended, fixture.applied + 1);
  await fixture.checkpointer.checkpoint();
  expect(fixture.broker.hasOrphanedPages).toBe(true);
  await expect.poll(() => fixture.broker.hasOrphanedPages, { interval: 1, timeout: 15_000 }).toBe(false);
});
