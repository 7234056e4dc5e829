/**
 * The checkers find planted bugs: each bug breaks a guarantee within a few seeds, and the same run without it
 * passes. Each hunt starts with a seed near the one that finds its bug. If the mix of faults changes, it can
 * take longer. `lockstep simulate --plant <name>` then finds a new starting point. Source: PROTOCOL.md §1,
 * §2; REASONS.md.
 */
import { expect, test, vi } from 'vitest';
import { searchForBug } from '../../../src/verify/simulator/runs/bug-search.ts';
import { PLANT_NAMES, PLANTED, type PlantName } from '../../../src/verify/simulator/planted/index.ts';

const safetyMs = 40_000;
const SEEDS = 300;

// A hunt with that many seeds takes a minute, and test machines are often busy.
vi.setConfig({ testTimeout: 600_000 });

const FROM: Readonly<Partial<Record<PlantName, number>>> = {
  inSyncNotLookedAt: 45,
  recordReadBeforeLock: 51,
  unresolvedTakenForWritten: 46,
  noSecondLook: 197,
  noFence: 47,
  grownBeforeLevel: 48,
  levelByCommitIndex: 100,
  halfInstallForgotten: 82,
  checkpointToldTooSoon: 21,
  offerKept: 462,
  setComparesNothing: 4,
  unclearConfirms: 9,
  ownWallClock: 206,
  qos2DuplicateLetThrough: 103,
  holdOutlivesBackup: 4,
  refillUnasked: 7,
  acceptedBeforeCommit: 9,
  resumesForEver: 2,
  ackDelayUnlimited: 8,
  onlyBeatsShowLife: 6,
};

/** The guarantee that a bug must break, if it was planted to test one checker. */
const BREAKS: Readonly<Partial<Record<PlantName, string>>> = {
  acceptedBeforeCommit: 'no accepted AMQP message is lost',
  resendStoredAgain: 'an AMQP message that is sent again is stored once',
  redeliveryUnmarked: 'every redelivery to an AMQP client is marked',
  sentBeforeCommit: 'a transaction is all or nothing',
  temporaryQueueForgotten: 'replies to a temporary queue arrive',
  resumesForEver: 'the active server makes progress during a lasting fault',
  ackDelayUnlimited: 'the active server makes progress during a lasting fault',
  failuresForgotten: 'a standby that keeps failing rejoins after growing pauses',
  onlyBeatsShowLife: 'a slow line is not taken for a dead server',
  olderRecordUnseen: 'a PROTECTED pair acknowledges messages and survives the loss of either server',
};

/** The short form has every fourth bug, and those of lasting faults. */
const isShort = (name: PlantName, index: number): boolean => index % 4 === 0 || 'lasting' in PLANTED[name];

for (const [index, name] of PLANT_NAMES.entries())
  test(`${name}: ${PLANTED[name].description}`, { tags: isShort(name, index) ? [] : ['long'] }, async () => {
    const { caught, unclean } = await searchForBug(name, { from: FROM[name] ?? 1, seeds: SEEDS, safetyMs });
    expect(unclean).toEqual([]);
    expect(caught).toMatchObject({ promise: BREAKS[name] ?? expect.any(String) });
  });
