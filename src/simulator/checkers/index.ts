/** The guarantees of the pair, with one checker for each. */
import type { Checker, Sight } from './checker.ts';
import { atMostOnce } from './at-most-once.ts';
import { committedEntries } from './committed-entries.ts';
import { equalStores } from './equal-stores.ts';
import { exactlyOnce } from './exactly-once.ts';
import { forwardDeadLetters } from './forward-dead-letters.ts';
import { forwardInFlight } from './forward-in-flight.ts';
import { forwardOnce } from './forward-once.ts';
import { forwardProgress } from './forward-progress.ts';
import { leavesAtOnce } from './leaves-at-once.ts';
import { namedHoldAll } from './named-hold-all.ts';
import { noDivergence } from './no-divergence.ts';
import { nothingLost } from './nothing-lost.ts';
import { nothingUnexpected } from './nothing-unexpected.ts';
import { oneAcknowledges } from './one-acknowledges.ts';
import { onlyCommittedApplied } from './only-committed-applied.ts';
import { onlyNamedServe } from './only-named-serve.ts';
import { publisherOrder } from './publisher-order.ts';
import { queueDrains } from './queue-drains.ts';
import { queueKeepsAll } from './queue-keeps-all.ts';
import { queueOneReader } from './queue-one-reader.ts';
import { retainedLast } from './retained-last.ts';
import { willsPublished } from './wills-published.ts';

export { type Checker } from './checker.ts';
export { LATE, LATECOMER } from './retained-last.ts';

export const allCheckers = (sight: Sight): readonly Checker[] => [
  nothingLost(sight),
  exactlyOnce(sight),
  nothingUnexpected(),
  publisherOrder(),
  atMostOnce(),
  oneAcknowledges(sight),
  committedEntries(sight),
  namedHoldAll(sight),
  onlyCommittedApplied(),
  onlyNamedServe(sight),
  noDivergence(),
  retainedLast(sight),
  willsPublished(sight),
  leavesAtOnce(sight),
  queueKeepsAll(sight),
  queueOneReader(sight),
  queueDrains(sight),
  forwardOnce(sight),
  forwardDeadLetters(sight),
  forwardInFlight(sight),
  forwardProgress(sight),
  equalStores(sight),
];
