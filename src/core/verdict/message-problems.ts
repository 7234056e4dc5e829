/** Finds the problems of queues and forwards. `now` is always the pair time. */
import { countWithNoun, shellQuote } from '../../base/index.ts';
import {
  collectsNothing,
  forwardNotes,
  forwardStateText,
  forwardText,
  type ForwardReport,
} from './forward-report.ts';
import type { FoundProblem } from './problem.ts';
import { sortQueues } from './queue-order.ts';
import {
  dropAccountText,
  isFillingUp,
  isQueueReportFull,
  isStuck,
  needsAttention,
  notCollectedText,
  queueNotes,
  queueSeverity,
  queueText,
  type DropAccount,
  type QueueReport,
} from './queue-report.ts';

/** A forward that has been stuck for this long is critical. */
const STUCK_MS = 5 * 60_000;
const NEEDS_BOTH = 'make sure that both servers are running with the same release';
const DROP_ADVICE = "see the server's log for the limit that applies";
export const DEAD_LETTER_ADVICE = 'see why they failed, then return or delete them';

/** The worst first. */
export function queueProblems(queues: readonly QueueReport[], now: number): FoundProblem[] {
  const affected = queues.filter((queue) => queueSeverity(queue, now) > 0);
  return sortQueues(affected, 'worst', now).map((queue) => {
    const [name, isUrgent] = [shellQuote(queue.name), queueSeverity(queue, now) === 2];
    const [text, todo, verb = 'show'] = mainCause(queue, now);
    return {
      subject: `Queue ${name}`,
      area: 'queue',
      name: queue.name,
      severity: isUrgent ? 'critical' : 'warning',
      text,
      todo,
      command: `lockstep queue ${verb} ${name}`,
      holdsMessages: isUrgent || isStuck(queue, now),
      detail: `Queue ${name}: ${queueText(queue)}.`,
      isUrgent,
    };
  });
}

function mainCause(queue: QueueReport, now: number): readonly [text: string, todo: string, verb?: string] {
  const { state, stall, messages, deadLetters, whyNot, fill } = queue;
  if (state === 'waits') return [notCollectedText(whyNot), NEEDS_BOTH];
  const letters = countWithNoun(deadLetters, 'dead letter');
  const content = `${countWithNoun(messages, 'message')}${deadLetters === 0 ? '' : ` and ${letters}`}`;
  if (stall?.cause === 'paused') return [`delivery is paused, with ${content}`, 'resume the queue', 'resume'];
  if (stall && isStuck(queue, now))
    return [
      stall.cause === 'notAcknowledging' && deadLetters === 0 ? stall.why : `${content}: ${stall.why}`,
      stall.todo,
    ];
  if (isQueueReportFull(queue) || isFillingUp(queue))
    return [
      `it is ${isFillingUp(queue) ? `${Math.floor(fill * 100)} % ` : ''}full, with ${content}`,
      stall?.todo ?? 'remove messages, or raise its limits',
    ];
  if (queue.isSuspended === true)
    return [
      'it collects nothing, because the rules did not allow its topic',
      'allow the topic, and let its client subscribe again',
    ];
  if (deadLetters > 0) return [`it has ${letters}`, DEAD_LETTER_ADVICE];
  if (queue.mayBeInOtherProfile === true)
    return ['the servers have different queues', 'run lockstep apply on either server'];
  if (state === 'leftOver')
    return ['it is no longer in any profile, and still collects messages', 'delete the queue', 'delete'];
  return [queueNotes(queue, true).join('; '), whyNot === undefined ? DROP_ADVICE : NEEDS_BOTH];
}

export const dropProblems = (accounts: readonly DropAccount[], now: number): FoundProblem[] =>
  accounts
    .filter((account) => needsAttention(account, now))
    .map((account) => ({
      subject: `Queues ${account.name}`,
      area: 'queue',
      text: `In ${dropAccountText(account)}.`,
      todo: DROP_ADVICE,
      command: 'lockstep status',
    }));

export function forwardProblem(forward: ForwardReport, now: number): FoundProblem[] {
  const { name, state, since, aside, missing, todo } = forward;
  const isDown = state === 'waits' || state === 'stopped';
  const isBlocked = collectsNothing(forward) || isQueueReportFull(forward);
  const isCritical = isBlocked || (isDown && now - since >= STUCK_MS);
  // For example, it sends, but a subscription was refused.
  const isUrgent = isCritical || (state === 'runs' && todo !== '');
  const hasStateProblem = isDown || state === 'leftOver' || collectsNothing(forward);
  if (!(isUrgent || hasStateProblem || aside > 0 || missing !== undefined || needsAttention(forward, now)))
    return [];
  const facts = [
    ...(hasStateProblem ? [forwardStateText(forward, now)] : []),
    ...(aside === 0 ? [] : [`${countWithNoun(aside, 'message is', 'messages are')} set aside`]),
    ...forwardNotes(forward),
  ];
  const usual = collectsNothing(forward)
    ? NEEDS_BOTH
    : aside > 0 && !isDown
      ? 'see why they were refused, then send them again or remove them'
      : 'check the other system, and the network to it';
  return [
    {
      subject: `Forward ${name}`,
      area: 'forward',
      name,
      severity: isCritical ? 'critical' : 'warning',
      ...(isDown && since > 0 && { since }),
      text: facts.join('; ') || 'only a part of it is running',
      todo: todo || usual,
      command: 'lockstep forward list',
      holdsMessages: isDown || isBlocked,
      detail: `Forward ${name}: ${forwardText(forward, now)}.`,
      isUrgent,
    },
  ];
}
