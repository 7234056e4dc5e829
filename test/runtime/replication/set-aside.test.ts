/** What a follower concludes about entries that the active server does not have (rule Tail). */
import { expect, test } from 'vitest';
import { ByteWriter } from '../../../src/base/index.ts';
import { Broker, encodeOp } from '../../../src/core/broker/index.ts';
import { claimId, epoch, seq, type ArbitrationRecord } from '../../../src/core/pair/index.ts';
import { parseTailNote } from '../../../src/core/replication/index.ts';
import { Replica } from '../../../src/runtime/replication/replica.ts';
import { CHECKSUMS_DIFFER, cutTail, reasonToKeep } from '../../../src/runtime/replication/set-aside.ts';
import { SimStoreRoot } from '../../../src/verify/simulator/disk/sim-store.ts';
import { realClock } from '../../io/arbitration/share-fixture.ts';
import { LogList, simDisk } from '../../io/journal/disk-fixture.ts';
import { bytesOf, SampleEntries } from '../../support/samples/entries.ts';
import { recordOf } from '../../support/samples/records.ts';

const LATER = { ...recordOf(9), epoch: epoch(1007), claimId: claimId('later') };
const forcedIn = (number: number): ArbitrationRecord => ({
  ...LATER,
  forced: [{ by: 'ann', why: 'fire', at: 'noon', epoch: epoch(number) }],
});

/** The servers share entries 1 and 2. The follower also has 3 and 4, and 4 carries the commit index `committed`. */
async function follower(committed: number) {
  const log = new LogList();
  const events = { applied: () => undefined, diskFailed: () => undefined };
  const root = new SimStoreRoot(simDisk());
  const replica = await Replica.open({ root, broker: new Broker(), log, clock: realClock, events });
  const writer = new ByteWriter();
  encodeOp(writer, { type: 'claimed', at: Date.UTC(2030, 0, 1) });
  const body = writer.take();
  const entries = new SampleEntries();
  entries.claim(7);
  entries.batch(body);
  const active = new SampleEntries(entries.position);
  active.claim(1007);
  entries.batch(body);
  entries.committed(committed).batch(body);
  await replica.append(entries.all, bytesOf(entries.all));
  return { replica, log, origin: active.position };
}

test.each([
  [
    'a later entry has its commit',
    3,
    LATER,
    false,
    /1 entry was acknowledged and 1 entry may have been acknowledged, at about 2030.*snapshot.*salvage/,
  ],
  [
    'the pair was forced',
    2,
    forcedIn(1007),
    false,
    /\. 2 entries may have been acknowledged.*by ann, at noon.*salvage/,
  ],
  ['the force was earlier', 2, forcedIn(5), false, /No acknowledgement is recorded/],
  ['another process wrote it', 2, LATER, false, /No acknowledgement is recorded/],
  ['this process wrote it', 2, forcedIn(1007), true, /^2 entries that were never acknowledged/],
] as const)('the log of a cut if %s', async (_, committed, record, isWriter, text) => {
  const deps = await follower(committed);
  if (isWriter) deps.replica.ownEpochs.add(7);
  await cutTail(deps, seq(2), record);
  expect(deps.log.lines[0]?.text).toMatch(text);
});

test.each([
  [3, LATER, null, { evidence: 'acknowledged', after: 2, committed: 3 }],
  [2, forcedIn(1007), null, { evidence: 'possible', after: 2 }],
  [2, LATER, CHECKSUMS_DIFFER, { evidence: 'possible', after: 1 }],
] as const)(
  'a full synchronisation sets a store aside that may have acknowledged entries (%#)',
  async (committed, record, diverged, note) => {
    const deps = await follower(committed);
    expect(parseTailNote((await reasonToKeep(deps, deps.origin, record, diverged)) ?? '')).toMatchObject(
      note,
    );
  },
);

test.each([
  [2, 'possible'],
  [3, undefined],
])(
  'the active server has cut a bad tail after entry %i: a full synchronisation keeps a store that is %s',
  async (peerBadTail, evidence) => {
    const deps = { ...(await follower(2)), peerBadTail };
    expect(parseTailNote((await reasonToKeep(deps, deps.origin, LATER, null)) ?? '')?.evidence).toBe(
      evidence,
    );
  },
);

test('a full synchronisation after an ordinary failover keeps only the tail', async () => {
  const deps = await follower(2);
  expect(await reasonToKeep(deps, deps.origin, LATER, null)).toBeNull();
  expect(deps.log.lines.map(({ code }) => code)).toEqual(['LS_TAIL_CUT']);
  expect(deps.replica.lastSeq).toBe(2);
});
