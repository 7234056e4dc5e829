/** How long clients wait on two slow disks, on a simulated clock. Source: src/runtime/replication/group-commit.ts. */
import { expect, test } from 'vitest';
import { Broker } from '../../../src/core/broker/index.ts';
import { epoch, seq } from '../../../src/core/pair/index.ts';
import { sealEntry } from '../../../src/core/replication/index.ts';
import { GroupCommit, type SealedBatch } from '../../../src/runtime/replication/group-commit.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';

const RUN_MS = 2_000;

/** `lineMs`: the round trip. */
function slowPair(ownMs: number, standbyMs: number, lineMs: number) {
  const clock = new SimClock();
  const written: SealedBatch[] = [];
  const through = { sealed: 0, own: 0, received: 0, standby: 0, committed: 0 };
  let isSyncing = false;
  const commit = (): void => {
    const done = written.slice(through.committed, Math.min(through.own, through.standby));
    if (done.length === 0) return;
    through.committed += done.length;
    for (const answer of done.flatMap(({ callbacks }) => callbacks)) answer?.({ type: 'applied' });
    batches.onCommitted(through.committed, clock.now() - done[0].at);
  };
  const sync = (): void => {
    if (isSyncing || through.received === through.standby) return;
    const { received } = through;
    isSyncing = true;
    clock.after(standbyMs, () => {
      through.standby = received;
      isSyncing = false;
      commit();
      sync();
    });
  };
  const batches = new GroupCommit({
    broker: new Broker(),
    clock,
    isCommitted: () => through.committed === written.length,
    nextSeq: () => through.sealed + 1,
    seal: (writer) =>
      sealEntry(writer, {
        kind: 'batch',
        epoch: epoch(1),
        seq: seq(++through.sealed),
        committed: seq(0),
        before: 0,
      }),
    write: (sealed) => {
      const count = written.push(...sealed);
      clock.after(ownMs, () => ((through.own = count), batches.written(commit)));
      clock.after(lineMs, () => ((through.received = count), sync()));
    },
  });
  batches.written(commit);

  const send = (client: object, waits: number[], then?: () => void): void => {
    const at = clock.now();
    batches.propose({ type: 'barrier' }, () => (waits.push(clock.now() - at), then?.()), client);
  };
  return {
    written,
    run: () => clock.run(RUN_MS + 200),
    /** These clients send in turn, and don't wait for answers. Returns the waits, which the run fills in. */
    independent(count: number, everyMs: number): number[] {
      const clients = newClients(count);
      const waits: number[] = [];
      for (let n = 0; n * everyMs < RUN_MS; n += 1)
        clock.after(n * everyMs, () => send(clients[n % count], waits));
      return waits;
    },
    /** Each of these clients sends again within 2 ms after its answer. */
    returning(count: number, untilMs = RUN_MS): number[] {
      const waits: number[] = [];
      newClients(count).forEach(function next(client, n): void {
        if (clock.now() < untilMs)
          clock.after(0.3 + n / 10, () => send(client, waits, () => next(client, n)));
      });
      return waits;
    },
  };
}

const newClients = (length: number): object[] => Array.from({ length }, () => ({}));
const median = (waits: readonly number[]): number => waits.toSorted((a, b) => a - b)[waits.length >> 1];

test('sixteen clients that wait for each answer share one sync', async () => {
  const pair = slowPair(8, 8.5, 0.5);
  const waits = pair.returning(16);
  await pair.run();
  expect(median(pair.written.map(({ callbacks }) => callbacks.length))).toBe(16);
  expect(median(waits)).toBeLessThan(11);
});

test('a client that does not come back delays another once, by at most one commit', async () => {
  const pair = slowPair(8, 8.5, 0.5);
  pair.returning(1, RUN_MS / 2);
  const waits = pair.returning(1);
  await pair.run();
  expect(waits.slice(5).filter((ms) => ms > 9.1)).toEqual([expect.closeTo(17.7)]);
});

test.each([1, 4, 16, 1_000])('%i independent clients wait for one and a half syncs', async (clients) => {
  const pair = slowPair(8, 8.5, 0.5);
  const waits = pair.independent(clients, 1);
  await pair.run();
  expect(waits).toHaveLength(RUN_MS);
  expect(median(waits)).toBeLessThanOrEqual(14);
});

test('an independent client does not wait for returning ones', async () => {
  const pair = slowPair(8, 8.5, 0.5);
  pair.returning(16);
  const waits = pair.independent(1, 47);
  await pair.run();
  expect(Math.max(...waits)).toBeLessThanOrEqual(2 * 9);
});

test.each([
  ['a distant standby', 8, 30],
  ['a silent standby', 8, 5_000],
  ['a standby with a fast disk', 2, 1],
])('%s delays no write of independent clients', async (_, diskMs, lineMs) => {
  const pair = slowPair(diskMs, diskMs, lineMs);
  pair.independent(1_000, 1);
  await pair.run();
  expect(pair.written.length).toBeGreaterThanOrEqual(RUN_MS / diskMs);
});
