/**
 * The table of all planted bugs, each with a description and the scenario in which it shows up. They can be
 * switched on only in the simulator, to prove that the checkers detect them. Source: PROTOCOL.md §1, §2;
 * REASONS.md.
 */
import type { FaultName } from '../faults/index.ts';
import type { LastingChoice } from '../faults/lasting.ts';
import type { ForwardChoice } from '../forwards/sim-forwards.ts';
import type { OrderChoices } from '../orders/order-plan.ts';
import type { Plant } from '../pair/plant.ts';
import type { LockKind } from '../pair/sim-pair.ts';
import * as ack from './ack.ts';
import * as claim from './claim.ts';
import * as delivery from './delivery.ts';
import * as exactlyOnce from './exactly-once.ts';
import * as forwards from './forwards.ts';
import * as grow from './grow.ts';
import * as jms from './jms.ts';
import * as lasting from './lasting.ts';
import * as orders from './orders.ts';
import { QUEUE_FORWARD_BUGS } from './queue-forwards.ts';
import * as queues from './queues.ts';
import { RECOVERY_BUGS } from './recovery.ts';
import type { FaultScenario } from './scenario.ts';
import * as scenarios from './scenarios.ts';
import * as store from './store.ts';
import * as time from './time.ts';
import { TRAIL_BUGS } from './trail.ts';
import * as witness from './witness.ts';
import { XA_BUGS } from './xa.ts';

export type PlantedBug = Readonly<{
  /** Describes the bug and names the rule that it breaks. */
  description: string;
  /** Creates a new plant for each run, because some plants keep state. */
  plant: () => Plant;
  /** The kinds of random faults that it needs; none if absent. */
  faults?: readonly FaultName[];
  /** A sequence of faults that it needs. Without the bug, a pair survives them. */
  scenario?: FaultScenario;
  /** True if the bug needs MQTT 5 clients, which not every run has. */
  hasMqtt5?: boolean;
  /** True if the bug needs declared queues. The other bugs are planted without them. */
  hasQueues?: boolean;
  /** True if the bug needs an operator who manages a queue. The other bugs are planted without one. */
  hasOperator?: boolean;
  /** True if the bug needs JMS programs. The other bugs are planted without them. */
  hasJms?: boolean;
  /** True if these must include browsers, selectors and direct delivery. */
  hasConsumerMix?: boolean;
  /** True if they must include XA. */
  hasXa?: boolean;
  /** The failing programs that the bug needs; none if absent. */
  orders?: Partial<OrderChoices>;
  /** The forwards that the bug needs; none if absent. */
  forwards?: ForwardChoice;
  /** The kind of lock that the bug needs; the share if absent. */
  lock?: LockKind;
  /** The lasting fault that the bug needs; none if absent. */
  lasting?: LastingChoice;
  /** True if the bug needs stored bytes that change. */
  hasRot?: boolean;
  /** True if the bug needs an operation that throws. */
  hasHalt?: boolean;
  /** True if the bug needs a trail. */
  hasTrail?: boolean;
}>;

export const PLANTED = {
  appendBeforeSync: {
    description: 'an append counts as durable when it is written, not when its sync has returned (Ack)',
    plant: ack.appendBeforeSync,
    faults: ['slowDisk'],
  },
  acknowledgedOnReceipt: {
    description: 'the standby acknowledges entries on arrival, before its own sync (Ack)',
    plant: ack.acknowledgedOnReceipt,
    faults: ['slowDisk'],
  },
  acknowledgementForAll: {
    description: 'one acknowledgement from the standby counts for everything written (Ack)',
    plant: ack.acknowledgementForAll,
    faults: ['slowDisk'],
  },
  requiredAsLastWritten: {
    description:
      'the required set is that of the last written record, without what was attempted since (Ack)',
    plant: ack.requiredAsLastWritten,
    faults: ['crash', 'slowShare'],
  },
  aloneBeforeShrink: {
    description: 'a server that has lost its peer acknowledges alone before the shrink is written (Shrink)',
    plant: ack.aloneBeforeShrink,
    faults: ['cut', 'slowShare'],
  },
  inSyncNotLookedAt: {
    description: 'a claim does not check the in-sync set (Claim)',
    plant: claim.inSyncNotLookedAt,
    scenario: scenarios.crashedInTurn,
  },
  wipedStoreMayClaim: {
    description:
      'a lost store comes back with its old storeId, and neither floor nor mark is checked (Claim)',
    plant: claim.wipedStoreMayClaim,
    scenario: scenarios.passiveLosesDisk,
  },
  recordReadBeforeLock: {
    description:
      'the record is read before the lock is taken, and the write ignores the version (Claim, Write)',
    plant: claim.recordReadBeforeLock,
    scenario: scenarios.writesInterleaved,
  },
  stopNoteOfAnyRecord: {
    description: 'the note that a server left when it stopped counts for a later record too (Stop)',
    plant: claim.stopNoteOfAnyRecord,
    scenario: scenarios.stoppedInTurn,
  },
  unresolvedTakenForWritten: {
    description: 'a record write without an answer counts as written (Write)',
    plant: claim.unresolvedTakenForWritten,
    scenario: scenarios.shrinkFails,
  },
  noSecondLook: {
    description: "a record is written without the second read of the peer's block (Write)",
    plant: claim.noSecondLook,
    scenario: scenarios.writesInterleaved,
  },
  tornCopyReadAsGood: {
    description: 'a copy of a block is read without its checksum (§1)',
    plant: claim.tornCopyReadAsGood,
    faults: ['switchover'],
    scenario: scenarios.copiesRot,
  },
  noFence: {
    description: 'the active server ignores a higher epoch and a record that has changed (Fence, Shrink)',
    plant: claim.noFence,
    scenario: scenarios.activeOvertaken,
  },
  grownBeforeLevel: {
    description: 'a follower is added to the record before it has caught up (Grow)',
    plant: grow.grownBeforeLevel,
    scenario: scenarios.slowRejoin,
  },
  levelByCommitIndex: {
    description: 'a follower counts as caught up at the commit index from the start of the claim (Grow)',
    plant: grow.levelByCommitIndex,
    scenario: scenarios.slowRejoin,
  },
  tailKept: {
    description: 'a follower keeps the tail that it should cut (Tail)',
    plant: grow.tailKept,
    scenario: scenarios.entriesLost,
  },
  offerKept: {
    description: 'a server accepts an offer from a peer that is no longer active (Fence)',
    plant: grow.offerKept,
    scenario: scenarios.switchoverFails,
  },
  appliedBeforeCommitted: {
    description: 'a follower applies entries before they are committed (§1 state)',
    plant: grow.appliedBeforeCommitted,
    faults: ['slowDisk'],
  },
  halfInstallForgotten: {
    description: 'a restart treats a half-installed store as complete (§5)',
    plant: store.halfInstallForgotten,
    scenario: scenarios.installInterrupted,
  },
  replaySkipsLastEntry: {
    description: 'opening a journal leaves out the last entry of its last segment (§1 journal)',
    plant: store.replaySkipsLastEntry,
    faults: ['powerLossOfBoth'],
  },
  checkpointForgets: {
    description: 'a checkpoint leaves out the last change (§1 state)',
    plant: store.checkpointForgets,
    faults: ['crash'],
  },
  checkpointToldTooSoon: {
    description: 'a checkpoint counts as durable when it is given to the disk (§1 state)',
    plant: store.checkpointToldTooSoon,
    faults: ['slowDisk', 'consumerLeaves', 'powerLoss'],
    hasJms: true,
  },
  qos2DuplicateLetThrough: {
    description:
      'a new active server forgets which QoS 2 messages arrived, and treats a repeat as new (§1 state)',
    plant: exactlyOnce.qos2DuplicateLetThrough,
    scenario: scenarios.answersLost,
  },
  appliedUntold: {
    description: 'a committed message waits until a client sends something (runtime/server/server-core.ts)',
    plant: delivery.appliedUntold,
  },
  lostReaderAcknowledges: {
    description:
      'the messages that a lost reader had count as acknowledged (core/broker/queues/dispatcher.ts)',
    plant: queues.lostReaderAcknowledges,
    faults: ['clientStalled', 'clientsCutOneWay'],
    hasQueues: true,
  },
  allReadersLose: {
    description:
      'when a reader is lost, the messages of all readers are given out again (core/broker/queues/dispatcher.ts)',
    plant: queues.allReadersLose,
    faults: ['clientStalled', 'clientsCutOneWay'],
    hasQueues: true,
  },
  lostReaderKeeps: {
    description:
      'the messages that a lost reader had are not given out again (core/broker/queues/dispatcher.ts)',
    plant: queues.lostReaderKeeps,
    faults: ['clientStalled', 'clientsCutOneWay'],
    hasQueues: true,
  },
  ownWallClock: {
    description: 'a server that takes over continues with its own wall clock (§4 time)',
    plant: time.ownWallClock,
    faults: ['switchover', 'consumerLeaves'],
    scenario: scenarios.clocksApart,
    hasMqtt5: true,
  },
  setComparesNothing: {
    description: 'the witness writes a record without comparing the hold or the version (Witness)',
    plant: witness.setComparesNothing,
    scenario: scenarios.writesOvertaken,
    lock: 'witness',
  },
  answeredBeforeStored: {
    description: 'the witness answers before it has stored the record (Witness)',
    plant: witness.answeredBeforeStored,
    scenario: scenarios.witnessCutShort,
    lock: 'witness',
  },
  holdOutlivesBackup: {
    description: 'a hold continues at a witness that was restored from a backup (Witness)',
    plant: witness.holdOutlivesBackup,
    scenario: scenarios.witnessRestored,
    lock: 'witness',
  },
  refillUnasked: {
    description: 'the active server writes a lost record again without asking the standby (Refill)',
    plant: witness.refillUnasked,
    scenario: scenarios.takeoverForgotten,
    lock: 'witness',
  },
  unclearConfirms: {
    description:
      'an error that names no cause counts as a confirmation (features/forwards/core/forward-failure.ts)',
    plant: forwards.unclearConfirms,
    forwards: 'http-batch',
  },
  dropsUncounted: {
    description: 'a queue drops messages without counting them (core/broker/queues/drops.ts)',
    plant: forwards.dropsUncounted,
    forwards: 'any',
  },
  qos2WindowAssumed: {
    description:
      'a broker with MQTT 3.1.1 gets 100 messages with QoS 2 at a time (docs/features/forwards.md)',
    plant: forwards.qos2WindowAssumed,
    forwards: 'mqtt311-qos2',
  },
  positionIgnored: {
    description: 'a forward ignores the position of the database (features/forwards/ports.ts)',
    plant: forwards.positionIgnored,
    faults: ['crash'],
    forwards: 'database',
  },
  refusalIsTemporary: {
    description:
      'a refused message is sent again for as long as it is refused (features/forwards/core/forward-failure.ts)',
    plant: forwards.refusalIsTemporary,
    forwards: 'kafka',
  },
  batchNeverShrinks: {
    description: 'a batch keeps its size after a timeout (features/forwards/core/forward-failure.ts)',
    plant: forwards.batchNeverShrinks,
    forwards: 'http-batch',
  },
  unavailableBlames: {
    description:
      'a destination that is unavailable counts as refusing the message (features/forwards/core/forward-failure.ts)',
    plant: forwards.unavailableBlames,
    forwards: 'http-single',
  },
  inFlightMaxIgnored: {
    description: 'batches ignore inFlightMax (docs/features/forwards.md)',
    plant: forwards.inFlightMaxIgnored,
    forwards: 'database',
  },
  ...QUEUE_FORWARD_BUGS,
  ...XA_BUGS,
  ...TRAIL_BUGS,
  purgeForgetsFilters: {
    description: 'a purged queue no longer gets the messages of its topics (core/broker/declared-queues.ts)',
    plant: queues.purgeForgetsFilters,
    hasOperator: true,
  },
  purgeUncounted: {
    description: 'a purge does not count the messages that it removes (core/broker/declared-queues.ts)',
    plant: queues.purgeUncounted,
    hasOperator: true,
  },
  acceptedBeforeCommit: {
    description: 'an AMQP message is accepted on arrival, before it is committed (docs/clients/amqp.md)',
    plant: jms.acceptedBeforeCommit,
    scenario: scenarios.entriesLost,
    hasJms: true,
  },
  resendStoredAgain: {
    description: 'the message ID of Qpid JMS is not used for duplicate detection (docs/clients/amqp.md)',
    plant: jms.resendStoredAgain,
    scenario: scenarios.answersLost,
    hasJms: true,
  },
  redeliveryUnmarked: {
    description: 'the messages of a lost AMQP consumer return unmarked (docs/clients/amqp.md)',
    plant: jms.redeliveryUnmarked,
    hasJms: true,
  },
  groupReversed: {
    description: 'the held messages of a group are delivered newest first (docs/reference/queues.md)',
    plant: jms.groupReversed,
    hasJms: true,
  },
  quietGroupWaits: {
    description: 'the messages of a busy group pass those of a quiet one (docs/reference/queues.md)',
    plant: jms.quietGroupWaits,
    hasJms: true,
  },
  sentBeforeCommit: {
    description: 'the messages of a transaction are stored before its commit (docs/clients/amqp.md)',
    plant: jms.sentBeforeCommit,
    hasJms: true,
  },
  temporaryQueueForgotten: {
    description: 'a client that reconnects gets a new temporary queue (docs/clients/amqp.md)',
    plant: jms.temporaryQueueForgotten,
    faults: ['switchover'],
    hasJms: true,
  },
  prefetchedCounted: {
    description: 'a prefetched message that is released has failed (docs/reference/queues.md)',
    plant: orders.prefetchedCounted,
    orders: { workers: ['closes'], failuresMax: 2 },
    faults: ['databaseDown'],
  },
  takeoverCounted: {
    description: 'a takeover counts as a failure of the queued messages (docs/reference/queues.md)',
    plant: orders.takeoverCounted,
    orders: { workers: ['rollsBack'], failuresMax: 1 },
    faults: ['switchover', 'shipperStuck'],
  },
  sentOnTakenForResend: {
    description:
      'a message that a program sends on twice is dropped as a duplicate (docs/reference/queues.md)',
    plant: orders.sentOnTakenForResend,
    orders: {},
  },
  browserFreezesQueue: {
    description:
      'a queue stops when a browser meets a message that is not stored (src/core/broker/queues/README.md)',
    plant: queues.browserFreezesQueue,
    hasJms: true,
    hasConsumerMix: true,
  },
  retryNeverDue: {
    description: 'a message that waits for its redelivery is never delivered (docs/reference/queues.md)',
    plant: orders.retryNeverDue,
    orders: { workers: ['proton'], failuresMax: 3, hasBackoff: true },
    faults: ['databaseDown'],
  },
  backoffIgnored: {
    description: 'a failed message is redelivered without its delay (docs/reference/queues.md)',
    plant: orders.backoffIgnored,
    orders: { workers: ['listener'], failuresMax: 5, hasBackoff: true },
  },
  moveInTwoSteps: {
    description:
      'a move adds its messages with one entry, and removes them with the next (docs/reference/queues.md)',
    plant: orders.moveInTwoSteps,
    orders: { failuresMax: 1 },
    faults: ['databaseDown', 'deadLettersReturned'],
  },
  pauseForgotten: {
    description: 'a takeover ends the pause of a queue (docs/reference/queues.md)',
    plant: orders.pauseForgotten,
    orders: {},
    faults: ['switchover', 'queuePaused'],
  },
  ...RECOVERY_BUGS,
  resumesForEver: {
    description: 'a standby that stores nothing is taken back after every reconnect (Progress)',
    plant: lasting.resumesForEver,
    lasting: 'largePacketsDropped',
  },
  ackDelayUnlimited: {
    description: 'a message waits for as long as the standby makes any progress (Progress)',
    plant: lasting.ackDelayUnlimited,
    lasting: 'slowLine',
  },
  failuresForgotten: {
    description: 'a reconnect ends the pause of a standby that keeps failing (Progress)',
    plant: lasting.failuresForgotten,
    lasting: 'cutAtEachRejoin',
  },
  onlyBeatsShowLife: {
    description: 'the bytes in front of a heartbeat are no sign of life (Shrink)',
    plant: lasting.onlyBeatsShowLife,
    lasting: 'slowLine',
  },
  olderRecordUnseen: {
    description: 'the health checks miss that the share was restored from a backup (§4)',
    plant: lasting.olderRecordUnseen,
    lasting: 'shareRestored',
  },
} as const satisfies Record<string, PlantedBug>;

export type PlantName = keyof typeof PLANTED;

export const PLANT_NAMES = Object.keys(PLANTED) as PlantName[]; // the keys of a constant object
