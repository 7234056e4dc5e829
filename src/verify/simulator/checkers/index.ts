/** The guarantees of the pair, with one checker for each. */
import type { Checker, CheckerView } from './checker.ts';
import { activeProgress } from './active-progress.ts';
import { archiveRestores } from './archive-restores.ts';
import { atMostOnce } from './at-most-once.ts';
import { backoffHolds } from './backoff-holds.ts';
import { committedEntries } from './committed-entries.ts';
import { consumersServed } from './consumers-served.ts';
import { equalStores } from './equal-stores.ts';
import { exactlyOnce } from './exactly-once.ts';
import { fetchedAfterCommit } from './fetched-after-commit.ts';
import { formatsFollowRule } from './formats-follow-rule.ts';
import { forwardDeadLetters } from './forward-dead-letters.ts';
import { forwardInFlight } from './forward-in-flight.ts';
import { forwardOnce } from './forward-once.ts';
import { forwardOrder } from './forward-order.ts';
import { forwardProgress } from './forward-progress.ts';
import { goodProcessed } from './good-processed.ts';
import { groupOrder } from './group-order.ts';
import { jmsNothingLost } from './jms-nothing-lost.ts';
import { jmsRedeliveriesMarked } from './jms-redeliveries-marked.ts';
import { jmsRepliesArrive } from './jms-replies-arrive.ts';
import { jmsStoredOnce } from './jms-stored-once.ts';
import { jmsTransactions } from './jms-transactions.ts';
import { noGroupStarves } from './no-group-starves.ts';
import { leavesAtOnce } from './prompt-delivery.ts';
import { namedHoldAll } from './in-sync-stores-complete.ts';
import { noDivergence } from './no-divergence.ts';
import { nothingLost } from './nothing-lost.ts';
import { nothingUnexpected } from './nothing-unexpected.ts';
import { oneAcknowledges } from './one-acknowledges.ts';
import { onePlace } from './one-place.ts';
import { onlyCommittedApplied } from './only-committed-applied.ts';
import { onlyNamedServe } from './only-named-serve.ts';
import { ownFailures } from './own-failures.ts';
import { pauseHolds } from './pause-holds.ts';
import { protectedIsTrue } from './protected-is-true.ts';
import { publisherOrder } from './publisher-order.ts';
import { queueCommands } from './queue-commands.ts';
import { queueDrains } from './queue-drains.ts';
import { queueKeepsAll } from './queue-keeps-all.ts';
import { queueOneReader } from './queue-one-reader.ts';
import { recoversUnattended } from './recovers-unattended.ts';
import { rejoinPauses } from './rejoin-pauses.ts';
import { retainedLast } from './retained-last.ts';
import { routedWhole } from './routed-whole.ts';
import { tracesAgree } from './traces-agree.ts';
import { truthfulTails } from './truthful-tails.ts';
import { slowNotDead } from './slow-not-dead.ts';
import { wholeStoreSuffices } from './whole-store-suffices.ts';
import { willsPublished } from './wills-published.ts';

export { LATE, LATECOMER } from './retained-last.ts';

export const allCheckers = (view: CheckerView): readonly Checker[] => [
  nothingLost(view),
  exactlyOnce(view),
  nothingUnexpected(),
  publisherOrder(),
  atMostOnce(),
  oneAcknowledges(view),
  committedEntries(view),
  namedHoldAll(view),
  onlyCommittedApplied(),
  onlyNamedServe(view),
  noDivergence(),
  truthfulTails(),
  formatsFollowRule(view),
  retainedLast(view),
  willsPublished(view),
  leavesAtOnce(view),
  queueKeepsAll(view),
  queueOneReader(view),
  queueDrains(view),
  consumersServed(view),
  queueCommands(view),
  forwardOrder(view),
  forwardOnce(view),
  fetchedAfterCommit(view),
  forwardDeadLetters(view),
  forwardInFlight(view),
  forwardProgress(view),
  jmsNothingLost(view),
  jmsStoredOnce(view),
  jmsRedeliveriesMarked(),
  jmsTransactions(view),
  jmsRepliesArrive(view),
  routedWhole(view),
  groupOrder(view),
  noGroupStarves(view),
  ownFailures(view),
  goodProcessed(view),
  backoffHolds(view),
  onePlace(view),
  pauseHolds(view),
  activeProgress(view),
  recoversUnattended(view),
  wholeStoreSuffices(),
  rejoinPauses(view),
  slowNotDead(view),
  protectedIsTrue(view),
  equalStores(view),
  archiveRestores(view),
  tracesAgree(view),
];
