/**
 * The joining side of a session, on a simulated disk: how it treats frames before its journal is part of the
 * active server's.
 */
import { expect, test } from 'vitest';
import { ByteWriter } from '../../../src/base/index.ts';
import { Broker, encodeOp } from '../../../src/core/broker/index.ts';
import {
  claimId,
  epoch,
  seq,
  storeId,
  type ArbitrationRecord,
  type Frame,
  type PairFact,
} from '../../../src/core/pair/index.ts';
import { Replica } from '../../../src/runtime/replication/replica.ts';
import { Follower } from '../../../src/runtime/replication/follower.ts';
import { PartialCopy } from '../../../src/runtime/replication/partial-copy.ts';
import { SimStoreRoot } from '../../../src/verify/simulator/disk/sim-store.ts';
import { LogList, simDisk } from '../../io/journal/disk-fixture.ts';
import { bytesOf, SampleEntries } from '../../support/samples/entries.ts';
import { realClock } from '../../io/arbitration/share-fixture.ts';
import { recordOf } from '../../support/samples/records.ts';

/**
 * Returns a follower whose journal has a claim and a tail that the active server does not have, and its
 * messages when that is cut.
 */
async function cutOf(
  record: ArbitrationRecord,
  tail: (entries: SampleEntries) => void,
  seen: ArbitrationRecord,
): Promise<string> {
  const log = new LogList();
  const root = new SimStoreRoot(simDisk());
  const events = { applied: () => undefined, diskFailed: () => undefined };
  const first = await Replica.open({ root, broker: new Broker(), log, clock: realClock, events });
  const { storeId } = first.view();
  await first.joinPair(record.pairId);
  const isAlone = seen.inSync.secondary === undefined;
  await first.saveRecordSeen({
    ...seen,
    inSync: isAlone ? { primary: storeId } : { ...seen.inSync, primary: storeId },
  });
  const entries = new SampleEntries();
  entries.claim(7);
  const { chain } = entries.position;
  tail(entries);
  await first.append(entries.all, bytesOf(entries.all));
  await first.close();
  // It was killed and returns.
  const replica = await Replica.open({ root, broker: new Broker(), log, clock: realClock, events });
  await replica.saveRecordSeen(record);
  const session = { epoch: record.epoch, claimId: record.claimId, number: 1 };
  await new Promise<void>((resolve) => {
    const follower = new Follower(
      {
        replica,
        clock: realClock,
        log,
        send: ({ type }) => {
          if (type === 'join') follower.onFrame({ type: 'delta', session, common: 1, chain });
          if (type === 'durable') resolve();
        },
        emit: () => undefined,
        readShareView: () => Promise.resolve({ kind: 'unreachable' }),
        adoptFormats: () => Promise.resolve(),
        adopt: () => Promise.resolve(),
        diskTimeoutMs: 10_000,
        partial: new PartialCopy(replica),
        waitForCapacity: () => Promise.resolve(),
      },
      session,
      record,
    );
  });
  return log.lines.find(({ code }) => code === 'LS_TAIL_CUT')?.text ?? '';
}

const inEpoch = (number: number, version: number): ArbitrationRecord => ({
  ...recordOf(version),
  epoch: epoch(number),
  floor: {},
});
const forcedAt = (number: number): ArbitrationRecord => ({
  ...inEpoch(number, 2000),
  forced: [{ by: 'ann@desk', why: 'fire', at: '2030-01-02T03:04:05.000Z', epoch: epoch(number) }],
});
const isAlone = { primary: storeId('me') };
const published = (at: number | null): Buffer => {
  const writer = new ByteWriter();
  if (at !== null) encodeOp(writer, { type: 'claimed', at });
  encodeOp(writer, { type: 'barrier' });
  return writer.take();
};

test('a tail that was cut off by a force is told as what it is: acknowledged, by whom, when, and where it is (Tail, Force)', async () => {
  const [from, to] = [Date.UTC(2030, 0, 1, 10), Date.UTC(2030, 0, 1, 11)];
  const timed = (entries: SampleEntries): void => {
    entries.batch(published(from));
    entries.batch(published(to));
  };
  const known = await cutOf(forcedAt(1007), timed, { ...inEpoch(7, 7), inSync: isAlone });
  expect(known).toMatch(/^2 entries that this server had acknowledged alone, in epoch 7, at about /);
  expect(known).toContain('2030-01-01T10:00:00.000Z to 2030-01-01T11:00:00.000Z');
  expect(known).toMatch(/forced .* by ann@desk, at 2030-01-02T03:04:05.000Z.* kept in \S+$/);
  // The record is no longer known, but an entry shows that the one before it was committed.
  const told = (entries: SampleEntries): void => void entries.committed(2).batch(published(null));
  expect(await cutOf(forcedAt(1007), told, inEpoch(7, 7))).toMatch(
    /^1 entry that this server had acknowledged alone, in epoch 7, before 2030-01-02/,
  );
  const untold = (entries: SampleEntries): void => void entries.batch(published(null));
  expect(await cutOf(forcedAt(1007), untold, inEpoch(7, 7))).toMatch(/may have acknowledged alone/);
});

test('a tail that nobody has forced off was never acknowledged (Tail)', async () => {
  const tail = (entries: SampleEntries): void => void entries.batch(published(null));
  for (const record of [inEpoch(8, 9), { ...forcedAt(5), epoch: epoch(8) }])
    expect(await cutOf(record, tail, { ...inEpoch(7, 7), inSync: isAlone })).toMatch(
      /^1 entry that was never acknowledged was cut from the journal and kept in \S+$/,
    );
});

test('a commit index that comes before the tail is cut applies nothing of the tail (§1 state, Tail)', async () => {
  const log = new LogList();
  const applied: number[] = [];
  const awaited = new Map<string, () => void>();
  const comes = (type: (Frame | PairFact)['type']): Promise<void> =>
    new Promise((resolve) => awaited.set(type, resolve));
  const replica = await Replica.open({
    root: new SimStoreRoot(simDisk()),
    broker: new Broker(),
    log,
    clock: realClock,
    events: {
      applied: (entry) => applied.push(entry.seq),
      diskFailed: () => awaited.get('diskFailed')?.(),
    },
  });
  const record = recordOf(7);
  await replica.joinPair(record.pairId);
  const entries = new SampleEntries();
  const shared = [entries.claim(1), entries.claim(2)];
  const { chain } = entries.position;
  const tail = [entries.claim(3), entries.claim(4), entries.claim(5)];
  await replica.append([...shared, ...tail], bytesOf([...shared, ...tail]));

  const session = { epoch: epoch(10), claimId: claimId('claim-10'), number: 1 };
  const facts: PairFact[] = [];
  const joining = comes('join');
  const follower = new Follower(
    {
      replica,
      clock: realClock,
      log,
      send: (frame) => awaited.get(frame.type)?.(),
      emit: (fact) => {
        facts.push(fact);
        awaited.get(fact.type)?.();
      },
      readShareView: () => Promise.resolve({ kind: 'unreachable' }),
      adoptFormats: () => Promise.resolve(),
      adopt: () => Promise.resolve(),
      diskTimeoutMs: 10_000,
      partial: new PartialCopy(replica),
      waitForCapacity: () => Promise.resolve(),
    },
    session,
    record,
  );
  await joining;
  const end = Promise.race([comes('durable'), comes('fullWanted'), comes('joinFailed'), comes('diskFailed')]);
  follower.onFrame({ type: 'delta', session, common: 2, chain });
  follower.onFrame({ type: 'committed', session, committed: 5 });
  await end;

  expect(facts).toEqual([]);
  expect(replica.committedSeq).toBe(seq(2));
  await replica.applied();
  expect(applied).toEqual([1, 2]);
  expect(replica.store.journal.last.seq).toBe(seq(2));
});
