/**
 * Relief files with real keepers and real locks. A keeper that stays alive plays the lock of a dead machine.
 * Source: PROTOCOL.md §2 Relief; REASONS.md K1, K3, K9, K12.
 */
import { readdir, readFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { epoch, noStamp, seq, storeId, type RecordDraft } from '../../../src/core/pair/index.ts';
import { ShareFiles } from '../../../src/io/arbitration/share-files.ts';
import { ShareLock } from '../../../src/io/arbitration/share-lock.ts';
import type { Arbiter, LockOutcome } from '../../../src/ports/index.ts';
import { draftNamed } from '../../support/samples/records.ts';
import { scaledTimeout } from '../../support/timeout-scale.ts';
import { presentVersion, request } from './arbiter-contract.ts';
import { ShareFixture } from './share-fixture.ts';

const BOTH = { primary: storeId('p'), secondary: storeId('s') };
const draft = (number: number, inSync: RecordDraft['inSync']): RecordDraft => ({
  ...draftNamed(`claim ${number}`),
  epoch: epoch(number),
  inSync,
});

function taken(outcome: LockOutcome): Extract<LockOutcome, { kind: 'held' }> {
  if (outcome.kind !== 'held') throw new Error(`not held: ${JSON.stringify(outcome)}`);
  return outcome;
}

async function writes(arbiter: Arbiter, record: RecordDraft, relief?: number): Promise<void> {
  const { hold, reading } = taken(await arbiter.lock(0, relief === undefined ? undefined : epoch(relief)));
  expect(await arbiter.write(request(hold, presentVersion(reading), { draft: record }))).toMatchObject({
    kind: 'written',
  });
}

/** The primary has the lock for epoch 1, and the secondary is its passive. */
async function setUp(): Promise<{ fixture: ShareFixture; primary: Arbiter; secondary: Arbiter }> {
  const fixture = await ShareFixture.create();
  onTestFinished(() => fixture.close());
  const [primary, secondary] = [fixture.arbiter('primary'), fixture.arbiter('secondary')];
  for (const arbiter of [primary, secondary])
    await expect
      .poll(() => arbiter.read(), { timeout: scaledTimeout(10_000) })
      .toMatchObject({ kind: 'read' });
  await writes(primary, draft(1, BOTH));
  await secondary.read(epoch(1));
  return { fixture, primary, secondary };
}

const reliefsOn = async ({ lockFile }: ShareFixture): Promise<string[]> =>
  (await readdir(dirname(lockFile))).filter((name) => name.includes('.after-'));

test('K1: a hold starts on the relief file, moves when lock.lck is free, and the file goes when there is a standby again', async () => {
  const { fixture, primary, secondary } = await setUp();
  expect(await secondary.lock(0)).toMatchObject({ kind: 'refused' });
  // An attempt never creates a relief file.
  expect(await secondary.lock(0, epoch(7))).toMatchObject({ kind: 'refused' });
  const { hold, reliefFile } = taken(await secondary.lock(0, epoch(1)));
  expect(reliefFile).toBe(`${fixture.lockFile}.after-1`);
  await writes(secondary, draft(2, { secondary: BOTH.secondary }));

  await primary.release();
  await expect.poll(() => readFile(fixture.lockFile, 'utf8')).toContain(': secondary ');
  expect(await secondary.lock(0)).toMatchObject({ kind: 'held', hold });
  expect(fixture.moved).toEqual(['secondary']);
  expect(fixture.lost.secondary).toEqual([]);
  expect(await reliefsOn(fixture)).toEqual(['lock.lck.after-1']);

  await primary.read(epoch(2));
  await writes(secondary, draft(2, BOTH));
  await expect.poll(() => reliefsOn(fixture)).toEqual(['lock.lck.after-2']);
});

test('K3: the next holder of lock.lck gets the mark that was written to a relief file', async () => {
  const { fixture, primary, secondary } = await setUp();
  await writes(secondary, draft(2, { secondary: BOTH.secondary }), 1);
  const stamp = { epoch: epoch(2), seq: seq(500) };
  secondary.committed(stamp);
  await expect.poll(() => readFile(`${fixture.lockFile}.after-1`, 'utf8')).toContain(' 2/500 ');
  await secondary.release();
  await primary.release();
  expect(taken(await primary.lock(0)).reading.mark).toMatchObject({ holder: 'secondary', stamp });
});

/** Returns the secondary's lock files, taken as a keeper would, but without a keeper's probes. */
async function relieved(fixture: ShareFixture): Promise<{ lock: ShareLock; files: ShareFiles }> {
  const files = new ShareFiles('secondary', fixture.lockFile);
  const reading = () => Promise.resolve({ kind: 'none', mark: null } as const);
  const lock = new ShareLock({ files, reading, moved: () => undefined });
  onTestFinished(() => lock.unlock());
  expect(await lock.take(epoch(1))).toMatchObject({ kind: 'held' });
  return { lock, files };
}

test('K9: lock.lck is refused while the claim in the record has a relief file, and keeps that file locked', async () => {
  const { fixture, primary } = await setUp();
  const { lock, files } = await relieved(fixture);
  await writes(primary, draft(2, { secondary: BOTH.secondary }));
  await primary.release();
  expect(await primary.lock(0)).toMatchObject({ kind: 'refused' });

  await lock.unlock();
  expect(await primary.lock(0)).toMatchObject({ kind: 'held' });
  expect(await files.reliefs()).toEqual([1]);
  expect(await lock.take(epoch(1))).toMatchObject({ kind: 'refused' });
});

test('K12: an attempt to take lock.lck that hangs holds up no probe, and is not repeated', async () => {
  const { fixture } = await setUp();
  const { lock, files } = await relieved(fixture);
  let attempts = 0;
  files.openLock = () => {
    attempts += 1;
    return new Promise(() => undefined);
  };
  for (const at of ['first', 'second', 'third'])
    await lock.probe({ holder: 'secondary', stamp: noStamp, at });
  expect(await readFile(`${fixture.lockFile}.after-1`, 'utf8')).toContain('third');
  expect(attempts).toBe(1);
});
