/**
 * The table of all planted bugs, each with a description and the scenario in which it shows up. They can be
 * switched on only in the simulator, to prove that the checkers detect them. Source: PROTOCOL.md §1, §2;
 * REASONS.md.
 */
import type { LastingChoice } from '../faults/lasting.ts';
import type { ForwardChoice } from '../forwards/sim-forwards.ts';
import type { Plant } from '../pair/plant.ts';
import type { LockKind } from '../pair/sim-pair.ts';
import {
  acknowledgedOnReceipt,
  acknowledgementForAll,
  aloneBeforeShrink,
  appendBeforeSync,
  requiredAsLastWritten,
} from './ack.ts';
import {
  inSyncNotLookedAt,
  noFence,
  noSecondLook,
  recordReadBeforeLock,
  stopNoteOfAnyRecord,
  tornCopyReadAsGood,
  unresolvedTakenForWritten,
  wipedStoreMayClaim,
} from './claim.ts';
import { appliedUntold } from './delivery.ts';
import { qos2DuplicateLetThrough } from './exactly-once.ts';
import {
  batchNeverShrinks,
  dropsUncounted,
  inFlightMaxIgnored,
  positionIgnored,
  qos2WindowAssumed,
  refusalIsTemporary,
  unavailableBlames,
  unclearConfirms,
} from './forwards.ts';
import { appliedBeforeCommitted, grownBeforeLevel, levelByCommitIndex, offerKept, tailKept } from './grow.ts';
import {
  acceptedBeforeCommit,
  redeliveryUnmarked,
  resendStoredAgain,
  sentBeforeCommit,
  temporaryQueueForgotten,
} from './jms.ts';
import {
  ackDelayUnlimited,
  failuresForgotten,
  olderRecordUnseen,
  onlyBeatsShowLife,
  resumesForEver,
} from './lasting.ts';
import {
  allReadersLose,
  lostReaderAcknowledges,
  lostReaderKeeps,
  purgeForgetsFilters,
  purgeUncounted,
} from './queues.ts';
import type { FaultScenario } from './scenario.ts';
import {
  clocksApart,
  copiesRot,
  installInterrupted,
  locksKeepLying,
  passiveLosesDisk,
  stoppedInTurn,
  takeoverForgotten,
  witnessCutShort,
  witnessRestored,
  writesOvertaken,
} from './scenarios.ts';
import {
  checkpointForgets,
  checkpointToldTooSoon,
  halfInstallForgotten,
  replaySkipsLastEntry,
} from './store.ts';
import { ownWallClock } from './time.ts';
import { answeredBeforeStored, holdOutlivesBackup, refillUnasked, setComparesNothing } from './witness.ts';

export type PlantedBug = Readonly<{
  /** Describes the bug and names the rule that it breaks. */
  description: string;
  /** Creates a new plant for each run, because some plants keep state. */
  plant: () => Plant;
  /** Faults that it needs in addition to the random ones. Without the bug, a pair survives them. */
  scenario?: FaultScenario;
  /** True if the bug needs MQTT 5 clients, which not every run has. */
  hasMqtt5?: boolean;
  /** True if the bug needs declared queues. The other bugs are planted without them. */
  hasQueues?: boolean;
  /** True if the bug needs an operator who manages a queue. The other bugs are planted without one. */
  hasOperator?: boolean;
  /** True if the bug needs JMS programs. The other bugs are planted without them. */
  hasJms?: boolean;
  /** The forwards that the bug needs; none if absent. */
  forwards?: ForwardChoice;
  /** The kind of lock that the bug needs; the share if absent. */
  lock?: LockKind;
  /** The lasting fault that the bug needs; none if absent. */
  lasting?: LastingChoice;
}>;

export const PLANTED = {
  appendBeforeSync: {
    description: 'an append counts as durable when it is written, not when its sync has returned (Ack)',
    plant: appendBeforeSync,
  },
  acknowledgedOnReceipt: {
    description: 'the standby acknowledges entries on arrival, before its own sync (Ack)',
    plant: acknowledgedOnReceipt,
  },
  acknowledgementForAll: {
    description: 'one acknowledgement from the standby counts for everything written (Ack)',
    plant: acknowledgementForAll,
  },
  requiredAsLastWritten: {
    description:
      'the required set is that of the last written record, without what was attempted since (Ack)',
    plant: requiredAsLastWritten,
  },
  aloneBeforeShrink: {
    description: 'a server that has lost its peer acknowledges alone before the shrink is written (Shrink)',
    plant: aloneBeforeShrink,
  },
  inSyncNotLookedAt: {
    description: 'a claim does not check the in-sync set (Claim)',
    plant: inSyncNotLookedAt,
  },
  wipedStoreMayClaim: {
    description:
      'a lost store comes back with its old storeId, and neither floor nor mark is checked (Claim)',
    plant: wipedStoreMayClaim,
    scenario: passiveLosesDisk,
  },
  recordReadBeforeLock: {
    description:
      'the record is read before the lock is taken, and the write ignores the version (Claim, Write)',
    plant: recordReadBeforeLock,
    scenario: locksKeepLying,
  },
  stopNoteOfAnyRecord: {
    description: 'the note that a server left when it stopped counts for a later record too (Stop)',
    plant: stopNoteOfAnyRecord,
    scenario: stoppedInTurn,
  },
  unresolvedTakenForWritten: {
    description: 'a record write without an answer counts as written (Write)',
    plant: unresolvedTakenForWritten,
  },
  noSecondLook: {
    description: "a record is written without the second read of the peer's block (Write)",
    plant: noSecondLook,
    scenario: locksKeepLying,
  },
  tornCopyReadAsGood: {
    description: 'a copy of a block is read without its checksum (§1)',
    plant: tornCopyReadAsGood,
    scenario: copiesRot,
  },
  noFence: {
    description: 'the active server ignores a higher epoch and a record that has changed (Fence, Shrink)',
    plant: noFence,
  },
  grownBeforeLevel: {
    description: 'a follower is added to the record before it has caught up (Grow)',
    plant: grownBeforeLevel,
  },
  levelByCommitIndex: {
    description: 'a follower counts as caught up at the commit index from the start of the claim (Grow)',
    plant: levelByCommitIndex,
  },
  tailKept: {
    description: 'a follower keeps the tail that it should cut (Tail)',
    plant: tailKept,
  },
  offerKept: {
    description: 'a server accepts an offer from a peer that is no longer active (Fence)',
    plant: offerKept,
  },
  appliedBeforeCommitted: {
    description: 'a follower applies entries before they are committed (§1 state)',
    plant: appliedBeforeCommitted,
  },
  halfInstallForgotten: {
    description: 'a restart treats a half-installed store as complete (§5)',
    plant: halfInstallForgotten,
    scenario: installInterrupted,
  },
  replaySkipsLastEntry: {
    description: 'opening a journal leaves out the last entry of its last segment (§1 journal)',
    plant: replaySkipsLastEntry,
  },
  checkpointForgets: {
    description: 'a checkpoint leaves out the last change (§1 state)',
    plant: checkpointForgets,
  },
  checkpointToldTooSoon: {
    description: 'a checkpoint counts as durable when it is given to the disk (§1 state)',
    plant: checkpointToldTooSoon,
  },
  qos2DuplicateLetThrough: {
    description:
      'a new active server forgets which QoS 2 messages arrived, and treats a repeat as new (§1 state)',
    plant: qos2DuplicateLetThrough,
  },
  appliedUntold: {
    description: 'a committed message waits until a client sends something (runtime/server/server-core.ts)',
    plant: appliedUntold,
  },
  lostReaderAcknowledges: {
    description:
      'the messages that a lost reader had count as acknowledged (core/broker/queues/dispatcher.ts)',
    plant: lostReaderAcknowledges,
    hasQueues: true,
  },
  allReadersLose: {
    description:
      'when a reader is lost, the messages of all readers are given out again (core/broker/queues/dispatcher.ts)',
    plant: allReadersLose,
    hasQueues: true,
  },
  lostReaderKeeps: {
    description:
      'the messages that a lost reader had are not given out again (core/broker/queues/dispatcher.ts)',
    plant: lostReaderKeeps,
    hasQueues: true,
  },
  ownWallClock: {
    description: 'a server that takes over continues with its own wall clock (§4 time)',
    plant: ownWallClock,
    scenario: clocksApart,
    hasMqtt5: true,
  },
  setComparesNothing: {
    description: 'the witness writes a record without comparing the hold or the version (Witness)',
    plant: setComparesNothing,
    scenario: writesOvertaken,
    lock: 'witness',
  },
  answeredBeforeStored: {
    description: 'the witness answers before it has stored the record (Witness)',
    plant: answeredBeforeStored,
    scenario: witnessCutShort,
    lock: 'witness',
  },
  holdOutlivesBackup: {
    description: 'a hold continues at a witness that was restored from a backup (Witness)',
    plant: holdOutlivesBackup,
    scenario: witnessRestored,
    lock: 'witness',
  },
  refillUnasked: {
    description: 'the active server writes a lost record again without asking the standby (Refill)',
    plant: refillUnasked,
    scenario: takeoverForgotten,
    lock: 'witness',
  },
  unclearConfirms: {
    description:
      'an error that names no cause counts as a confirmation (features/forwards/core/forward-failure.ts)',
    plant: unclearConfirms,
    forwards: 'http-batch',
  },
  dropsUncounted: {
    description: 'a queue drops messages without counting them (core/broker/queues/drops.ts)',
    plant: dropsUncounted,
    forwards: 'any',
  },
  qos2WindowAssumed: {
    description:
      'a broker with MQTT 3.1.1 gets 100 messages with QoS 2 at a time (docs/features/forwards.md)',
    plant: qos2WindowAssumed,
    forwards: 'mqtt311-qos2',
  },
  positionIgnored: {
    description: 'a forward ignores the position of the database (features/forwards/ports.ts)',
    plant: positionIgnored,
    forwards: 'database',
  },
  refusalIsTemporary: {
    description:
      'a refused message is sent again for as long as it is refused (features/forwards/core/forward-failure.ts)',
    plant: refusalIsTemporary,
    forwards: 'kafka',
  },
  batchNeverShrinks: {
    description: 'a batch keeps its size after a timeout (features/forwards/core/forward-failure.ts)',
    plant: batchNeverShrinks,
    forwards: 'http-batch',
  },
  unavailableBlames: {
    description:
      'a destination that is unavailable counts as refusing the message (features/forwards/core/forward-failure.ts)',
    plant: unavailableBlames,
    forwards: 'http-single',
  },
  inFlightMaxIgnored: {
    description: 'batches ignore inFlightMax (docs/features/forwards.md)',
    plant: inFlightMaxIgnored,
    forwards: 'database',
  },
  purgeForgetsFilters: {
    description: 'a purged queue no longer gets the messages of its topics (core/broker/declared-queues.ts)',
    plant: purgeForgetsFilters,
    hasOperator: true,
  },
  purgeUncounted: {
    description: 'a purge does not count the messages that it removes (core/broker/declared-queues.ts)',
    plant: purgeUncounted,
    hasOperator: true,
  },
  acceptedBeforeCommit: {
    description: 'an AMQP message is accepted on arrival, before it is committed (docs/clients/amqp.md)',
    plant: acceptedBeforeCommit,
    hasJms: true,
  },
  resendStoredAgain: {
    description: 'the message ID of Qpid JMS is not used for duplicate detection (docs/clients/amqp.md)',
    plant: resendStoredAgain,
    hasJms: true,
  },
  redeliveryUnmarked: {
    description: 'the messages of a lost AMQP consumer return unmarked (docs/clients/amqp.md)',
    plant: redeliveryUnmarked,
    hasJms: true,
  },
  sentBeforeCommit: {
    description: 'the messages of a transaction are stored before its commit (docs/clients/amqp.md)',
    plant: sentBeforeCommit,
    hasJms: true,
  },
  temporaryQueueForgotten: {
    description: 'a client that reconnects gets a new temporary queue (docs/clients/amqp.md)',
    plant: temporaryQueueForgotten,
    hasJms: true,
  },
  resumesForEver: {
    description: 'a standby that stores nothing is taken back after every reconnect (Progress)',
    plant: resumesForEver,
    lasting: 'largePacketsDropped',
  },
  ackDelayUnlimited: {
    description: 'a message waits for as long as the standby makes any progress (Progress)',
    plant: ackDelayUnlimited,
    lasting: 'slowLine',
  },
  failuresForgotten: {
    description: 'a reconnect ends the pause of a standby that keeps failing (Progress)',
    plant: failuresForgotten,
    lasting: 'cutAtEachRejoin',
  },
  onlyBeatsShowLife: {
    description: 'the bytes in front of a heartbeat are no sign of life (Shrink)',
    plant: onlyBeatsShowLife,
    lasting: 'slowLine',
  },
  olderRecordUnseen: {
    description: 'the health checks miss that the share was restored from a backup (§4)',
    plant: olderRecordUnseen,
    lasting: 'shareRestored',
  },
} as const satisfies Record<string, PlantedBug>;

export type PlantName = keyof typeof PLANTED;

export const PLANT_NAMES = Object.keys(PLANTED) as PlantName[]; // the keys of a constant object
