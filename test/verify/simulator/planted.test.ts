/**
 * The checkers find planted bugs: each bug breaks a guarantee within a few seeds, and the same run without it
 * passes. A run has only the clients and faults that its bug needs, so no test depends on one seed.
 * Source: PROTOCOL.md §1, §2; REASONS.md.
 *
 * @module-tag slow
 */
import { expect, test } from 'vitest';
import { searchForBug } from '../../../src/verify/simulator/runs/bug-search.ts';
import { PLANT_NAMES, PLANTED, type PlantName } from '../../../src/verify/simulator/planted/index.ts';

const SEEDS = 60;

/** The guarantee that a bug must break, if it was planted to test one checker. */
const BREAKS: Readonly<Partial<Record<PlantName, string>>> = {
  positionForgotten: 'another pair gets each message once and in order',
  newestStoredFirst: 'another pair gets each message once and in order',
  fullQueueAccepts:
    'each message of a queue or forward is queued, confirmed, a dead letter, or counted as dropped',
  fullQueueBlames: 'a message that the destination would accept never becomes a dead letter',
  fetchAcceptsEarly: 'a fetched message is accepted only after its commit',
  fetchNeverAccepts: 'a forward delivers every message that the destination accepts, in bounded time',
  acceptedBeforeCommit: 'no accepted AMQP message is lost',
  resendStoredAgain: 'an AMQP message that is sent again is stored once',
  redeliveryUnmarked: 'every redelivery to an AMQP client is marked',
  groupReversed: 'a message group keeps its order',
  quietGroupWaits: 'no message group starves',
  sentBeforeCommit: 'a transaction is all or nothing',
  locksForgotten: 'a transaction is all or nothing',
  lostAcknowledgementUnnoticed: 'a transaction is all or nothing',
  joinNotStored: 'no accepted AMQP message is lost',
  temporaryQueueForgotten: 'replies to a temporary queue arrive',
  prefetchedCounted: 'no message becomes a dead letter without its own failures',
  takeoverCounted: 'no message becomes a dead letter without its own failures',
  sentOnTakenForResend: 'every good message is processed in the end, and every bad one is a dead letter',
  browserFreezesQueue: 'an available message goes to a consumer that has credit',
  retryNeverDue: 'every good message is processed in the end, and every bad one is a dead letter',
  backoffIgnored: 'a failed message waits for its redelivery',
  moveInTwoSteps: 'a message is in exactly one queue until it is acknowledged or deleted',
  pauseForgotten: 'a paused queue delivers nothing',
  releaseNotedAsAcknowledgement: 'each trace agrees with what the clients did',
  deliveryNotNoted: 'each trace agrees with what the clients did',
  outcomeNotNoted: 'each trace agrees with what the clients did',
  givesUpTooSoon: 'no message is given up while one store is whole',
  skipsFailedEntry: 'both stores are equal in the end',
  lateDiskFails: 'when a fault has passed, the pair is protected again without an operator',
  startsOnlyOnce: 'when a fault has passed, the pair is protected again without an operator',
  resumesForEver: 'the active server makes progress during a lasting fault',
  ackDelayUnlimited: 'the active server makes progress during a lasting fault',
  failuresForgotten: 'a standby that keeps failing rejoins after growing pauses',
  onlyBeatsShowLife: 'a slow line is not taken for a dead server',
  olderRecordUnseen: 'a PROTECTED pair acknowledges messages and survives the loss of either server',
};

/** One bug or two of each part. These show within a few seconds of nearly every seed. */
const SHORT: readonly PlantName[] = [
  ...['acknowledgementForAll', 'noFence', 'offerKept', 'replaySkipsLastEntry', 'answeredBeforeStored'],
  ...['refusalIsTemporary', 'purgeForgetsFilters', 'resendStoredAgain', 'failuresForgotten'],
  ...[
    'prefetchedCounted',
    'retryNeverDue',
    'browserFreezesQueue',
    'moveInTwoSteps',
    'lateDiskFails',
    'startsOnlyOnce',
    'givesUpTooSoon',
    'skipsFailedEntry',
    'preparedBeforeCommit',
    'deliveryNotNoted',
  ],
];

for (const name of PLANT_NAMES) {
  const isShort = SHORT.includes(name);
  const safetyMs = 'lasting' in PLANTED[name] ? 1_000 : isShort ? 10_000 : 30_000;
  test(`${name}: ${PLANTED[name].description}`, { tags: isShort ? [] : ['long'] }, async () => {
    const { caught, unclean } = await searchForBug(name, {
      from: 1,
      seeds: SEEDS,
      safetyMs,
      onlyPromise: BREAKS[name],
    });
    expect(unclean).toEqual([]);
    expect(caught).toMatchObject({ promise: BREAKS[name] ?? expect.any(String) });
  });
}
