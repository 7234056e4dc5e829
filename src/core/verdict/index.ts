/**
 * Derives from the states of both servers whether the pair is in service, whether messages are safe, and what
 * to do. Screens, alerts, events and health checks use it.
 */
export { adviceFor, pairTodo, stepsBelowStatus, wrongSecretAdvice } from './advice.ts';
export { lostContactTexts } from './lost-contact.ts';
export { forceLoss, type ForceLoss } from './force-loss.ts';
export {
  forwardFindings,
  forwardNotes,
  forwardStateText,
  forwardText,
  type ForwardFinding,
  type ForwardReport,
} from './forward-report.ts';
export { hasForeignRecord, obstacleOf, unresolvedName, type Obstacle, restoreAdvice } from './obstacle.ts';
export { outageOf } from './outage.ts';
export { assess, pairVerdict, type Silences, type PairVerdict, type PairCondition } from './pair-verdict.ts';
export { profileFacts, profileWording, type ProfileReport } from './profile-report.ts';
export {
  dropAccountText,
  DROP_ADVICE,
  dropReasonsText,
  fillLevelOf,
  isQueueReportFull,
  lacksConsumer,
  queueNotes,
  queueOriginText,
  queueRank,
  queueRemarks,
  queueSeverity,
  queueText,
  unknownQueueText,
  worstQueues,
  type MoreQueues,
  type DropAccount,
  type DropReport,
  type QueueFlow,
  type QueueReport,
} from './queue-report.ts';
export { familyPlaces, isQueueFound, QUEUE_SORTS, sortQueues, type QueueSort } from './queue-order.ts';
export {
  rateText,
  STALL_LABELS,
  stallOf,
  stallText,
  type ConsumerFacts,
  type QueueCounts,
} from './queue-stall.ts';
export type { ReportedStatus } from './reported-status.ts';
export { lossFacts, lossWording, type SalvageReport } from './salvage-report.ts';
export { costOfStop } from './cost-of-stop.ts';
export { syncText, throttlingText } from './replication-text.ts';
export { dependsOn, riskText, verdict, type Risk, type ServerVerdict } from './verdict.ts';
export { RENEW_CERTIFICATE } from './problem-words.ts';
export {
  frequentRepairsText,
  lossesText,
  lostMessages,
  type DamageLoss,
  type IntegrityReport,
} from './store-report.ts';
export { DEAD_LETTER_ADVICE } from './message-problems.ts';
export {
  PAIR_SUBJECT,
  type ChangedFile,
  type FailedCheck,
  type Info,
  type Problem,
  type Subject,
  type Unready,
  type WaitingProducer,
} from './problem.ts';
export { FLOW_WORDS, openProblems, type OpenProblems } from './problems.ts';
export {
  isSessionQueueFull,
  SessionQueueCounter,
  sessionQueueLevels,
  levelsPassed,
  type QueueLevels,
  type SessionQueuesReport,
  type QueueSize,
  type SessionQueue,
} from './session-queues.ts';
export { type LimitReport } from './limit-problem.ts';
export {
  BEFORE_FORCE_TEXT,
  BRANCH_STATE_TEXTS,
  BRANCH_STATES,
  BRANCH_WARNINGS,
  type BranchReport,
} from './branch-report.ts';
export {
  UPGRADE_OBSTACLES,
  upgradeObstacleText,
  upgradeRefusalText,
  type UpgradeReport,
} from './upgrade-report.ts';
export { BACKLOG_KINDS, BACKLOG_LIMITS, type BacklogReport } from './backlog-report.ts';
