/**
 * The scenarios can fail: if a clause is left out, the run for that clause breaks a guarantee. Source:
 * REASONS.md.
 *
 * @module-tag slow
 */
import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import type { Plant } from '../../src/verify/simulator/pair/plant.ts';
import { PLANTED } from '../../src/verify/simulator/planted/index.ts';
import * as relieving from '../../src/verify/simulator/planted/relief.ts';
import { stepWithResponses } from '../../src/verify/simulator/planted/wrappers.ts';
import { interpret, type LeftOut, ScenarioFailure } from './interpreter/index.ts';

const folder = fileURLToPath(new URL('.', import.meta.url));
const FOR_EVER_MS = 3_600_000;

/** Claims ignore whether clients can reach the server. */
const portsNotBound: Plant = {
  step: (step) =>
    stepWithResponses(step, ({ type }) => (type === 'bindPorts' ? { type: 'portsBound' } : null)),
};

/**
 * The start of the run's file name, and the part that is left out, as text and as code. Every plant is a new
 * one, because some have a memory.
 */
const LEFT_OUT: readonly (readonly [run: string, words: string, without: () => LeftOut])[] = [
  [
    'a01',
    'a storeId of its own for every new disk (§1)',
    () => ({ plant: PLANTED.wipedStoreMayClaim.plant() }),
  ],
  [
    'a02',
    'the whole journal replayed before it serves (Claim)',
    () => ({ plant: PLANTED.replaySkipsLastEntry.plant() }),
  ],
  ['a04', 'the sync before an entry counts (Ack)', () => ({ plant: PLANTED.appendBeforeSync.plant() })],
  ['a05', 'the word unresolved (Write)', () => ({ plant: PLANTED.unresolvedTakenForWritten.plant() })],
  ['a06', 'the sync before an entry counts (Ack)', () => ({ plant: PLANTED.appendBeforeSync.plant() })],
  ['b02', 'the cut of a tail (Tail)', () => ({ plant: PLANTED.tailKept.plant() })],
  ['b04', 'ackTimeout (Shrink)', () => ({ timing: { ackTimeout: FOR_EVER_MS } })],
  ['b04', 'diskTimeout (Ack)', () => ({ timing: { diskTimeout: FOR_EVER_MS } })],
  ['b09', 'peerTimeout (Shrink)', () => ({ timing: { peerTimeout: FOR_EVER_MS } })],
  ['g01', 'the ports had before the write (Claim)', () => ({ plant: portsNotBound })],
  ['c06', 'the cut of a tail (Tail)', () => ({ plant: PLANTED.tailKept.plant() })],
  ['k01', 'the relief file (Relief)', () => ({ plant: relieving.noRelief() })],
  ['k02', 'the very run (Relief)', () => ({ plant: relieving.reliefByAnyRun() })],
  ['k03', 'the marks in relief files (Claim)', () => ({ plant: relieving.reliefMarkUnread() })],
  ['k04', 'the second look (Write)', () => ({ plant: PLANTED.noSecondLook.plant() })],
  ['k05', 'its name in the record (Claim)', () => ({ plant: PLANTED.inSyncNotLookedAt.plant() })],
  ['k06', 'the look at announcements (Relief)', () => ({ plant: relieving.announcementUnseen() })],
  ['k07', 'reliefWait (Relief)', () => ({ plant: relieving.reliefAtOnce() })],
  ['k08', 'the relief lock taken again (Relief)', () => ({ plant: relieving.reliefOnlyOnce() })],
  ['k09', 'the locks on earlier relief files (Claim)', () => ({ plant: relieving.reliefLockIgnored() })],
  ['k10', 'Relief after a handover (Relief)', () => ({ plant: relieving.noReliefAfterHandover() })],
  ['n01', 'the version in a beat (Witness)', () => ({ plant: PLANTED.holdOutlivesBackup.plant() })],
  ['n02', 'the answer of the passive (Refill)', () => ({ plant: PLANTED.refillUnasked.plant() })],
];

for (const [run, words, without] of LEFT_OUT)
  test(`${run.toUpperCase().replace(/0(?=\d)/, '')} fails without ${words}`, async () => {
    const file = readdirSync(folder).find((name) => name.startsWith(run));
    const text = readFileSync(`${folder}${file ?? ''}`, 'utf8');
    await expect(interpret(text, without())).rejects.toBeInstanceOf(ScenarioFailure);
  });
