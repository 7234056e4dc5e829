/**
 * Derives from the states of both servers whether the pair is in service, whether messages are safe, and what
 * to do. Screens, alerts, events and health checks use it.
 */
export { adviceFor, pairTodo, stepsBelowStatus, wrongSecretAdvice } from './advice.ts';
export { lostContactTexts } from './lost-contact.ts';
export { forceLoss, type ForceLoss } from './force-loss.ts';
export { forwardNotes, forwardStateText, forwardText } from './forward-report.ts';
export {
  hasForeignRecord,
  obstacleOf,
  unresolvedName,
  type Obstacle,
  restoreAdvice,
  retiredText,
} from './obstacle.ts';
export { outageOf } from './outage.ts';
export { assess, pairVerdict, type Silences } from './pair-verdict.ts';
export {
  dropAccountText,
  DROP_ADVICE,
  dropReasonsText,
  fillLevelOf,
  isQueueReportFull,
  lacksConsumer,
  queueNotes,
  queueOriginText,
  queueRemarks,
  queueText,
  unknownQueueText,
} from './queue-report.ts';
export {
  FAMILY_PARTS,
  familyPlaces,
  familySearches,
  type FamilyPart,
  type FamilyPlace,
  isQueueFound,
  QUEUE_SORTS,
  sortQueues,
  type QueueSort,
} from './queue-order.ts';
export { rateText, STALL_LABELS, stallOf, stallText, type ConsumerFacts } from './queue-stall.ts';
export { lostWords, missingWords } from './salvage-report.ts';
export { costOfStop } from './cost-of-stop.ts';
export { syncText, throttlingText } from './replication-text.ts';
export { dependsOn, riskText, verdict, type Risk, type ServerVerdict } from './verdict.ts';
export { RENEW_CERTIFICATE } from './machine-problems.ts';
export { frequentRepairsText, lossesText, lostMessages } from './store-report.ts';
export { DEAD_LETTER_ADVICE, queueRank, queueSeverity, worstQueues } from './queue-problems.ts';
export { helpFor, parseCause, PROBLEM_CAUSES, type ProblemCause } from './problem-types.ts';
export { PAIR_SUBJECT } from './problem.ts';
export { openProblems } from './problems.ts';
export {
  isSessionQueueFull,
  SessionQueueCounter,
  sessionQueueLevels,
  levelsPassed,
  type QueueLevels,
  type QueueSize,
} from './session-queues.ts';
export { BEFORE_FORCE_TEXT, BRANCH_STATE_TEXTS, BRANCH_STATES, BRANCH_WARNINGS } from './branch-report.ts';
export { upgradeObstacleText, upgradeRefusalText } from './upgrade-report.ts';
export { archiveLagMs } from './archive-problems.ts';
export { offInQuarantine, quarantineText } from './quarantine-report.ts';
export { declarationText, exchangeNotes, routeText } from './exchange-report.ts';
