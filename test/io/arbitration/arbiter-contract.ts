/**
 * The requirements for every arbiter, for the simulated ones and for the keeper with a share or a witness: the
 * lock is exclusive, and records are written by rule Write. Source: PROTOCOL.md §1, §2 Write, Keeper;
 * src/ports/arbiter.ts.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import type { ServerName } from '../../../src/base/index.ts';
import {
  epoch,
  hold,
  seq,
  storeId,
  version,
  type Hold,
  type JournalEnd,
  type RecordDraft,
  type ShareReading,
  type Version,
} from '../../../src/core/pair/index.ts';
import type { Arbiter, LockOutcome, WriteOutcome, WriteRequest } from '../../../src/ports/index.ts';
import { draftNamed } from '../../support/samples/records.ts';
import { scaledTimeout } from '../../support/timeout-scale.ts';

export type ArbiterPair = Readonly<{
  primary: Arbiter;
  secondary: Arbiter;
  /** The events of `lockLost`, by server. */
  lost: Readonly<Record<ServerName, readonly string[]>>;
  /** Corrupts copies of a block on the share. */
  spoil: (server: ServerName, copies: readonly (1 | 2)[]) => Promise<void>;
  /** Copies the record's files. Returns the function that puts the copy back. */
  backUp: () => Promise<() => Promise<void>>;
  /**
   * For a witness only: the primary's connection to it. Data sent during a stall arrives when the connection
   * resumes.
   */
  cable?: Readonly<{ stall: () => void; resume: () => void }>;
  close: () => Promise<void>;
}>;

export type Held = Extract<LockOutcome, { kind: 'held' }>;

/**
 * Takes the lock, which must be free. On a busy machine, a new keeper can exceed a short `keeperTimeout`, and
 * the share then counts as unreachable. So this retries, as the server does.
 */
export async function held(arbiter: Arbiter, timeoutMs = 0): Promise<Held> {
  const asked = performance.now();
  for (;;) {
    const outcome = await arbiter.lock(timeoutMs);
    if (outcome.kind === 'held') return outcome;
    const isStopped = performance.now() - asked > scaledTimeout(10_000);
    if (outcome.kind !== 'unreachable' || isStopped) throw new Error(`not held: ${JSON.stringify(outcome)}`);
  }
}

export const presentVersion = (reading: ShareReading): Version =>
  reading.kind === 'record' ? reading.record.version : version(0);

export const request = (of: Hold, replaces: Version, change: Partial<WriteRequest> = {}): WriteRequest => ({
  hold: of,
  replaces,
  draft: draftNamed('claim-1'),
  above: version(0),
  repairs: false,
  ...change,
});

/** Takes the lock and replaces the current record. */
export async function lockAndWrite(
  arbiter: Arbiter,
  change: Partial<WriteRequest> = {},
): Promise<WriteOutcome> {
  const lock = await held(arbiter, 5_000);
  return arbiter.write(request(lock.hold, presentVersion(lock.reading), change));
}

/** A record that names only the primary. */
const ALONE: RecordDraft = { ...draftNamed('claim-1'), inSync: { primary: storeId('store-p') } };

/** Where a journal ends. */
const END: JournalEnd = {
  last: { epoch: epoch(4), seq: seq(105) },
  chain: 4711,
  entries: Buffer.from('an entry').toString('base64'),
  after: { epoch: epoch(3), seq: seq(104) },
};

async function reading(arbiter: Arbiter): Promise<ShareReading> {
  const outcome = await arbiter.read();
  if (outcome.kind !== 'read') throw new Error(`not read: ${outcome.why}`);
  return outcome.reading;
}

/** `freshPair` gets the time for which a witness keeps a hold without a heartbeat, if the test depends on it. */
export function arbiterContract(
  name: string,
  freshPair: (holdMs?: number) => Promise<ArbiterPair>,
  kind: 'share' | 'witness' = 'share',
): void {
  const isWitness = kind === 'witness';
  const setUp = async (holdMs?: number): Promise<ArbiterPair> => {
    const pair = await freshPair(holdMs);
    onTestFinished(() => pair.close());
    return pair;
  };

  test(`${name}: a virgin share has no record, and reading it takes no lock (§1)`, async () => {
    const { primary, secondary } = await setUp();

    expect(await reading(primary)).toEqual({ kind: 'none', mark: null });
    expect(await held(secondary)).toMatchObject({ reading: { kind: 'none' } });
    expect(await reading(primary)).toMatchObject({ kind: 'none' });
  });

  test(`${name}: the second server is refused while the first holds the lock (§2 Claim)`, async () => {
    const { primary, secondary } = await setUp();

    await held(primary);
    expect((await secondary.lock(0)).kind).toBe('refused');
    expect((await secondary.lock(30)).kind).toBe('refused');
    expect((await primary.lock(0)).kind).toBe('held');
  });

  test(`${name}: to lock again is safe: the same hold with a fresh reading (§2 Write)`, async () => {
    const { primary } = await setUp();

    const first = await held(primary);
    await primary.write(request(first.hold, version(0)));
    const again = await held(primary);

    expect(again.hold).toBe(first.hold);
    expect(again.reading).toMatchObject({ kind: 'record', record: { version: 1 } });
  });

  test(`${name}: a lock given back is the other's; each taking is a hold of its own, and nobody is told of a loss (§2 Write)`, async () => {
    const { primary, secondary, lost } = await setUp();

    const first = await held(primary);
    await primary.release();
    await held(secondary);
    await secondary.release();
    await secondary.release();
    const second = await held(primary);

    expect(second.hold).not.toBe(first.hold);
    expect(lost).toEqual({ primary: [], secondary: [] });
  });

  test(`${name}: who has patience gets the lock soon after it is given back (§4.3)`, async () => {
    const { primary, secondary } = await setUp();

    await held(primary);
    expect((await secondary.lock(0)).kind).toBe('refused');
    const waiting = secondary.lock(5_000);
    // It keeps trying, so it does not return while the lock is refused.
    expect(await Promise.race([waiting, pause(60, 'still waiting')])).toBe('still waiting');
    await primary.release();

    expect((await waiting).kind).toBe('held');
  });

  test(`${name}: a written record is what both read, settled, with a number of its writer's kind (§2 Write)`, async () => {
    const { primary, secondary } = await setUp();

    const first = await lockAndWrite(primary);
    expect(first).toEqual({ kind: 'written', record: { ...draftNamed('claim-1'), version: 1 } });
    expect(await reading(secondary)).toMatchObject({
      kind: 'record',
      record: { version: 1 },
      isSettled: true,
    });

    await primary.release();
    expect(await lockAndWrite(secondary)).toMatchObject({ kind: 'written', record: { version: 2 } });
    await secondary.release();
    expect(await lockAndWrite(primary, { above: version(1002) })).toMatchObject({
      record: { version: 1003 },
    });
    expect(await reading(secondary)).toMatchObject({ record: { version: 1003 }, isSettled: true });
  });

  test(`${name}: a server replaces its own record, though the other's block carries an older one (REASONS W3)`, async () => {
    const { primary, secondary } = await setUp();

    await lockAndWrite(primary);
    await primary.release();
    const lock = await held(secondary);
    expect(await secondary.write(request(lock.hold, version(1)))).toMatchObject({ record: { version: 2 } });
    expect(await secondary.write(request(lock.hold, version(2)))).toMatchObject({ record: { version: 4 } });
  });

  test(`${name}: a write that replaces another version has moved on, and nothing of it is written (§2 Write 1)`, async () => {
    const { primary } = await setUp();

    const lock = await held(primary);
    await primary.write(request(lock.hold, version(0)));
    const outcome = await primary.write(request(lock.hold, version(0), { draft: draftNamed('claim-2') }));

    expect(outcome).toMatchObject({ kind: 'movedOn', reading: { kind: 'record', record: { version: 1 } } });
    expect(await reading(primary)).toMatchObject({ record: { version: 1, claimId: 'claim-1' } });
    expect((await primary.lock(0)).kind).toBe('held');
  });

  test(`${name}: what is asked while a write is under way is done after it, in the order of its asking (§2 Keeper)`, async () => {
    const { primary } = await setUp();
    const lock = await held(primary);

    const first = primary.write(request(lock.hold, version(0)));
    const second = primary.write(request(lock.hold, version(0), { draft: draftNamed('claim-2') }));
    const released = primary.release();
    const third = primary.write(request(lock.hold, version(1)));

    expect(await first).toMatchObject({ kind: 'written', record: { version: 1 } });
    expect((await second).kind).toBe('movedOn');
    await released;
    expect((await third).kind).toBe('movedOn');
    expect(await reading(primary)).toMatchObject({ isSettled: true, record: { claimId: 'claim-1' } });
  });

  test(`${name}: a write of a former hold, or of none, has moved on (§2 Write 1, REASONS A4)`, async () => {
    const { primary, secondary } = await setUp();

    const first = await held(primary);
    await primary.release();
    const withoutLock = await primary.write(request(first.hold, version(0)));
    await held(primary);
    const ofFormerHold = await primary.write(request(first.hold, version(0)));
    const ofNobody = await secondary.write(request(hold(999), version(0)));

    for (const outcome of [withoutLock, ofFormerHold, ofNobody])
      expect(outcome).toMatchObject({ kind: 'movedOn', reading: { kind: 'none' } });
    expect(await reading(secondary)).toMatchObject({ kind: 'none' });
  });

  test(`${name}: one bad copy is outvoted by the good one (REASONS A3)`, async () => {
    const { primary, secondary, spoil } = await setUp();

    await lockAndWrite(primary);
    await spoil('primary', [1]);
    expect(await reading(secondary)).toMatchObject({
      kind: 'record',
      record: { version: 1 },
      // A witness writes the bad copy again.
      isSettled: isWitness,
    });

    await primary.release();
    expect(await lockAndWrite(primary)).toMatchObject({ kind: 'written', record: { version: 3 } });
    await spoil('primary', [2]);
    expect(await reading(secondary)).toMatchObject({ kind: 'record', record: { version: 3 } });
  });

  test(`${name}: two bad copies are damage, and nobody writes before an operator decides (§1, §2 Force)`, async () => {
    const { primary, secondary, spoil } = await setUp();

    await lockAndWrite(primary);
    await primary.release();
    await spoil('primary', [1, 2]);
    const damaged = { kind: 'damaged', blocks: isWitness ? [] : ['primary'] };

    expect(await reading(secondary)).toMatchObject(damaged);
    expect(await lockAndWrite(primary)).toMatchObject({ kind: 'movedOn', reading: damaged });
    await primary.release();
    expect(await lockAndWrite(secondary)).toMatchObject({ kind: 'movedOn', reading: damaged });

    const forced = await lockAndWrite(secondary, { repairs: true, above: version(1001) });
    expect(forced).toMatchObject({ kind: 'written', record: { version: 1002 } });
    expect(await reading(primary)).toMatchObject({ kind: 'record', record: { version: 1002 } });
  });

  test(`${name}: who repairs its own damaged block begins it anew (§2 Force)`, async () => {
    const { primary, secondary, spoil, lost } = await setUp();

    await lockAndWrite(primary);
    await spoil('primary', [1, 2]);
    // A witness has lost the hold together with the record.
    if (isWitness) await expect.poll(() => lost.primary).toHaveLength(1);

    expect(await lockAndWrite(primary, { repairs: true, above: version(1000) })).toMatchObject({
      kind: 'written',
    });
    expect(await reading(secondary)).toMatchObject({
      kind: 'record',
      record: { version: 1001 },
      isSettled: true,
    });
  });

  test(`${name}: the mark names the holder and the stamp that it committed, and never falls back (§1, REASONS A9)`, async () => {
    const { primary, secondary } = await setUp();
    const marked = (server: ServerName, number: number): object => ({
      mark: { holder: server, stamp: { epoch: 4, seq: number } },
    });
    const comes = (server: ServerName, number: number): Promise<void> =>
      expect
        .poll(() => reading(primary), { timeout: scaledTimeout(5_000) })
        .toMatchObject(marked(server, number));

    await held(primary);
    primary.committed({ epoch: epoch(4), seq: seq(104) });
    await comes('primary', 104);

    await primary.release();
    await held(secondary);
    await comes('secondary', 104);
    secondary.committed({ epoch: epoch(4), seq: seq(103) });
    secondary.committed({ epoch: epoch(4), seq: seq(105) });
    await comes('secondary', 105);
  });

  test(`${name}: what the last server leaves counts for the other one, under that record only (§2 Stop, REASONS J2)`, async () => {
    const { primary, secondary } = await setUp();
    expect(await lockAndWrite(primary, { draft: ALONE })).toMatchObject({ kind: 'written' });
    await primary.close(END);

    expect(await reading(secondary)).toMatchObject({ record: { version: 1 }, left: END });
    const { hold: taken, reading: under } = await held(secondary);
    expect(under).toMatchObject({ left: END });

    await secondary.write(request(taken, version(1), { draft: ALONE }));
    expect(await reading(secondary)).not.toHaveProperty('left');
  });

  test(`${name}: a server leaves nothing where the record names both, or where it has no lock (§2 Stop)`, async () => {
    const both = await setUp();
    await lockAndWrite(both.primary);
    await both.primary.close(END);
    expect(await reading(both.secondary)).not.toHaveProperty('left');

    const { primary, secondary } = await setUp();
    await lockAndWrite(primary, { draft: ALONE });
    await primary.release();
    await primary.close(END);
    expect(await reading(secondary)).not.toHaveProperty('left');
  });

  test(`${name}: who closes has released the lock (§2 Keeper)`, async () => {
    const { primary, secondary, lost } = await setUp();

    await held(primary);
    await primary.close();

    await held(secondary);
    expect(lost.primary).toEqual([]);
  });

  for (const [what, kept] of [
    ['emptied', 0],
    ['put back', 1],
  ] as const)
    test(`${name}: a store that is ${what} under its holder takes no write for the lost record, and one above it (§2 None)`, async () => {
      const { primary, secondary, backUp } = await setUp();
      if (kept === 1) await lockAndWrite(primary);
      const putBack = await backUp();
      await lockAndWrite(primary, { above: version(2) });
      const before = await held(primary);
      await putBack();

      const stale = await primary.write(request(before.hold, version(3)));
      expect(stale.kind).not.toBe('written');
      expect(presentVersion(await reading(secondary))).toBe(kept);

      await primary.release();
      expect(await lockAndWrite(primary, { above: version(3) })).toMatchObject({ record: { version: 5 } });
      expect(await reading(secondary)).toMatchObject({ record: { version: 5 }, isSettled: true });
    });

  // On a share, the file server ends a lock, and write-race.test.ts has the late writes.
  if (isWitness) holdContract(name, setUp);
}

function holdContract(name: string, setUp: (holdMs?: number) => Promise<ArbiterPair>): void {
  const holdMs = 3_000;

  test(`${name}: a hold outlives its holder by its time and no longer, and the holder knows that it is lost (§2 Keeper)`, async () => {
    const { primary, secondary, lost, cable } = await setUp(holdMs);
    await secondary.read();
    const asked = performance.now();
    await held(primary);
    cable?.stall();

    // The timeout is generous for a busy machine. The exact end is tested in core/witness.
    await held(secondary, 3 * holdMs);
    expect(performance.now() - asked).toBeGreaterThanOrEqual(holdMs - 1);
    await expect.poll(() => lost.primary, { timeout: holdMs }).toHaveLength(1);
  });

  test(`${name}: a late write under an old hold never lands (§2 Write)`, async () => {
    const { primary, secondary, cable } = await setUp(holdMs);
    const old = await held(primary);
    cable?.stall();
    const late = primary.write(request(old.hold, version(0)));

    const { hold: next } = await held(secondary, 3 * holdMs);
    cable?.resume();
    expect((await late).kind).toBe('unresolved');
    expect(await reading(primary)).toMatchObject({ kind: 'none' });
    expect(await secondary.write(request(next, version(0)))).toMatchObject({ record: { version: 2 } });
  });

  test(`${name}: a holder learns by its beats that the witness was put back, even to a copy with its own hold (§2 Keeper)`, async () => {
    const { primary, lost, backUp } = await setUp();
    await lockAndWrite(primary);
    const putBack = await backUp();
    await lockAndWrite(primary);
    await putBack();

    await expect.poll(() => lost.primary).toEqual([expect.stringContaining('older record')]);
  });
}
