/**
 * Decides which server of the pair is active, and what may be acknowledged. PROTOCOL.md in this directory has the
 * rules, and each rule of its §2 is a file with the same name. REASONS.md shows how a pair fails without each
 * clause. The code takes facts and returns effects as data, and executes none.
 */
export { committedSeq, requiredSet } from './ack.ts';
export { mayClaim } from './claim.ts';
export { type PairFact, type PairEffect, type TimerFact, type WritePurpose } from './facts.ts';
export { seenEpoch } from './fence.ts';
export {
  covers,
  CURRENT_FORMATS,
  FORMATS,
  higherOf,
  LAST_RELEASE_FORMATS,
  whyIncompatible,
  type Formats,
  type Release,
  type StoreFormats,
} from './formats.ts';
export { whyNotCut } from './cut.ts';
export { forcedSeqOf, mayForce, type ForceRequest } from './force.ts';
export { isCloneOfHolder } from './clone.ts';
export {
  type BodyFrame,
  type BodyPosition,
  type Frame,
  type Hello,
  type KnownAddress,
  type ShareView,
  type StateReport,
  type ClockReport,
} from './frames.ts';
export {
  failuresAfterShrink,
  isNoticeable,
  rejoinPauseMs,
  whyTooSlow,
  type ProgressTimes,
  type ShrinkOutlook,
} from './progress.ts';
export { type JoinerProof } from './grow.ts';
export { type PairContext } from './context.ts';
export {
  CHECK_INTERVAL_MS,
  checkPassed,
  checkTimeoutMs,
  TOLERATED_MS,
  NEEDED_ALONE,
  verdictDelayMs,
  NEEDED_BY_CLIENTS,
  NEEDED_TO_CLAIM,
  type UnmetNeed,
  lackedOnlyByStandby,
  worseForClients,
  type HealthCheck,
  type Need,
  type CheckResult,
} from './health.ts';
export { isRecordForeign, isRecordLost, recordHealth, type Standing } from './record-health.ts';
export { diskSpeedAfter, FULL_SPEED, speedHealth, whyLeaveOut } from './crawl.ts';
export { slowAccessesAfter, type SlowAccesses } from './slow-share.ts';
export { isForeignRecord, isVirgin, NEW_PAIR_WAITS } from './none.ts';
export {
  SHARE_BLOCK_BYTES,
  combineCopies,
  COPY_BYTES,
  decodeBlock,
  decodeCopy,
  decodeMark,
  decodeNote,
  emptyContent,
  encodeBlock,
  encodeCopy,
  encodeMark,
  encodeNote,
  isJsonObject,
  isNonEmptyString,
  isNonNegativeInteger,
  withKnownFields,
  MARK_BYTES,
  NOTE_BYTES,
  readJournalEnd,
  readRecord,
  readShare,
  readStamp,
  recordFits,
  encodeChecksummed,
  decodeChecksummed,
  type BlockContent,
  type BlockReading,
  type CopyReading,
  versionOf,
} from './record.ts';
export { checkPairOptions, pairOptions, SHORT_TIMEOUTS, type PairOptions } from './options.ts';
export {
  firstStep,
  followingOf,
  isClaiming,
  contextOf,
  peerStateOf,
  servingOf,
  stateOf,
  stepOf,
  stepPair,
  type PairSnapshot,
  type PairStep,
  stallOf,
} from './step.ts';
export { rowText, transitionTable, type TransitionRow } from './transition-table.ts';
export { highestMark, namesBoth, reliefWait, spentReliefs } from './relief.ts';
export { knownBlockOf, renewalOf, type KnownBlock } from './renew.ts';
export { stopNoteOf, stopNoteAuthor, isLetInBy, withStopNote, type StopNote } from './stop.ts';
export {
  claimId,
  epoch,
  hold,
  incarnation,
  isNewer,
  lockId,
  noStamp,
  pairId,
  sameSession,
  seq,
  serves,
  stampText,
  storeId,
  version,
  type ArbitrationRecord,
  type ClaimId,
  type Epoch,
  type EpochStart,
  type Hold,
  type InSync,
  type Incarnation,
  type JournalEnd,
  type Mark,
  type PairId,
  type RecordDraft,
  type Seq,
  type ReplicationSession,
  type ShareReading,
  type Stamp,
  type StoreId,
  type StoreView,
  type Version,
} from './model.ts';
export {
  beginWrite,
  nextWrite,
  numberAbove,
  type WriteInput,
  type WriteEffect,
  type WriteResult,
  type WriteStart,
  type WriteStep,
} from './write.ts';
export { whyYield, URGENT_PAUSE_MS, YIELD_PAUSE_MS, type NeedsReport } from './yield.ts';
export { withLockLabels, lockLabels, type LockLocation } from './lock-labels.ts';
export { FOUND_WHOLE, mayHaveMessages, needsRepair, reportsDamage } from './repair.ts';
