/** The problems of a forward. The event `forward` follows them too. */
import { countWithNoun } from '../../base/index.ts';
import {
  forwardNotes,
  forwardStateText,
  forwardText,
  isForwardDown,
  type Forward,
} from './forward-report.ts';
import { problem, problemsOf, type PairView, type Wording } from './problem.ts';
import { hasRecentDrops, isQueueReportFull } from './queue-report.ts';

/** `now`: pair time (ms). */
type ForwardItem = Readonly<{ forward: Forward; now: number }>;

/** A forward that has not sent for this long is stuck. */
const STUCK_MS = 5 * 60_000;
const FAILURE_HELP = 'forwards#when-something-is-wrong';

const eachForward = ({ active, pairTime }: PairView): ForwardItem[] | undefined =>
  active?.forwards?.map((forward) => ({ forward, now: pairTime }));

export const FORWARD_PROBLEMS = problemsOf(eachForward, {
  forwardFull: problem({
    area: 'forward',
    level: 'critical',
    holdsMessages: true,
    label: 'its queue is full',
    help: 'forwards#long-outages',
    find: ({ forward }) => isQueueReportFull(forward),
    words: forwardWords,
  }),
  forwardStuck: problem({
    area: 'forward',
    level: 'critical',
    holdsMessages: true,
    label: 'it has not sent for five minutes',
    help: FAILURE_HELP,
    find: ({ forward, now }) => isForwardDown(forward) && now - forward.since >= STUCK_MS,
    words: forwardWords,
  }),
  forwardStopped: problem({
    area: 'forward',
    level: 'minor',
    holdsMessages: true,
    label: 'it has stopped',
    help: FAILURE_HELP,
    find: ({ forward }) => forward.state === 'stopped',
    words: forwardWords,
  }),
  forwardWaits: problem({
    area: 'forward',
    level: 'minor',
    holdsMessages: true,
    label: "it can't send",
    help: FAILURE_HELP,
    find: ({ forward }) => forward.state === 'waits',
    words: forwardWords,
  }),
  // For example, it sends, but a subscription was refused.
  forwardPartial: problem({
    area: 'forward',
    level: 'warning',
    label: 'only a part of it is running',
    help: FAILURE_HELP,
    find: ({ forward }) => forward.state === 'runs' && forward.todo !== '',
    words: forwardWords,
  }),
  forwardLeftOver: problem({
    area: 'forward',
    level: 'minor',
    label: 'it is in no profile',
    help: 'forwards#change-or-remove-a-forward',
    find: ({ forward }) => forward.state === 'leftOver',
    words: forwardWords,
  }),
  forwardAside: problem({
    area: 'forward',
    level: 'minor',
    label: 'messages are set aside',
    help: 'forwards#messages-that-were-refused',
    find: ({ forward }) => forward.aside > 0,
    words: forwardWords,
  }),
  forwardMissing: problem({
    area: 'forward',
    level: 'minor',
    label: 'something is missing at the other system, or may arrive twice',
    help: 'forwards#what-arrives-twice',
    find: ({ forward }) => forward.missing !== undefined,
    words: forwardWords,
  }),
  forwardDropped: problem({
    area: 'forward',
    level: 'minor',
    label: 'messages were dropped within the last hour',
    help: 'monitoring#reasons-for-drops',
    find: ({ forward, now }) => hasRecentDrops(forward, now),
    words: forwardWords,
  }),
});

/** The same for each of its causes. */
function forwardWords(_: boolean, { forward, now }: ForwardItem): Wording {
  const { name, state, since, aside, todo } = forward;
  const isDown = isForwardDown(forward);
  const facts = [
    ...(isDown || state === 'leftOver' ? [forwardStateText(forward, now)] : []),
    ...(aside === 0 ? [] : [`${countWithNoun(aside, 'message is', 'messages are')} set aside`]),
    ...forwardNotes(forward),
  ];
  const usual =
    aside > 0 && !isDown
      ? 'see why they were refused, then send them again or remove them'
      : 'check the other system, and the network to it';
  return {
    subject: `Forward ${name}`,
    name,
    since: isDown && since > 0 ? since : undefined,
    text: facts.join('; ') || 'only a part of it is running',
    todo: todo || usual,
    command: 'lockstep forward list',
    detail: `Forward ${name}: ${forwardText(forward, now)}.`,
  };
}
