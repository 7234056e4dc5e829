/** The problems of a queue that clients share, and which queues are worst. */
import { countWithNoun, shellQuote, type StallCause, visibleText } from '../../base/index.ts';
import type { QueueReport } from '../../reports/index.ts';
import { problem, problemsOf, type PairView, type Wording } from './problem.ts';
import {
  dropAdvice,
  hasRecentDrops,
  isFillingUp,
  isQueueReportFull,
  lacksConsumer,
  queueNotes,
  queueText,
  RECENT_MS,
} from './queue-report.ts';

export const DEAD_LETTER_ADVICE = 'see why they failed, then return or delete them';

/** `now`: pair time (ms). */
type QueueItem = Readonly<{ queue: QueueReport; now: number }>;

const worstFirst = ({ active, pairTime: now }: PairView): QueueItem[] | undefined =>
  active?.queues
    ?.filter((queue) => queueSeverity(queue, now) > 0)
    .map((queue) => ({ queue, now, rank: queueRank(queue, now) }))
    .sort((a, b) => b.rank - a.rank);

const stallProblem = (cause: StallCause, label: string, help = 'operate/queues#why-a-queue-is-not-moving') =>
  problem({
    area: 'queue',
    level: 'minor',
    holdsMessages: true,
    label,
    help,
    find: ({ queue, now }: QueueItem) => queue.stall?.cause === cause && isStuck(queue, now) && queue.stall,
    words: ({ why, todo }, { queue }) =>
      cause === 'paused'
        ? queueWords(
            queue,
            { text: `delivery is paused, with ${messagesText(queue)}`, todo: 'resume the queue' },
            'resume',
          )
        : queueWords(queue, {
            text: cause === 'notAcknowledging' ? why : `${messagesText(queue)}: ${why}`,
            todo,
          }),
  });

export const QUEUE_PROBLEMS = problemsOf(worstFirst, {
  paused: stallProblem('paused', 'delivery is paused', 'operate/queues#pause-a-queue'),
  noConsumer: stallProblem(
    'noConsumer',
    'no consumer is connected',
    'operate/queues#no-consumer-is-connected',
  ),
  notAcknowledging: stallProblem('notAcknowledging', 'a consumer does not acknowledge'),
  notReceiving: stallProblem('notReceiving', 'the consumers ask for no messages'),
  slow: stallProblem('slow', 'the consumers are too slow'),
  selector: stallProblem('selector', 'messages match no selector'),
  failing: stallProblem('failing', 'messages keep failing', 'queues#redelivery'),
  group: stallProblem('group', 'a message group holds messages', 'reference/queues#message-groups'),
  tooLarge: stallProblem('tooLarge', 'a message is too large for the consumers'),
  forward: stallProblem(
    'forward',
    'its forward is not sending',
    'queue-forwards#while-the-other-side-is-down-or-full',
  ),
  exclusive: stallProblem('exclusive', 'its exclusive consumer holds it up'),
  full: problem({
    area: 'queue',
    level: 'critical',
    holdsMessages: true,
    label: 'it is full, and refuses messages',
    help: 'reference/queues#when-a-queue-is-full',
    find: ({ queue }) => isQueueReportFull(queue) && queue.isCapped !== true,
    words: (_, { queue }) =>
      fillWords(queue, 'it is full', ['noConsumer', 'forward', 'slow'].includes(queue.stall?.cause ?? '')),
  }),
  fillingUp: problem({
    area: 'queue',
    level: 'minor',
    label: 'a durable subscription is half full',
    help: 'reference/queues#when-a-queue-is-full',
    find: ({ queue }) => isFillingUp(queue),
    words: (_, { queue }) => fillWords(queue, `it is ${Math.floor(queue.fill * 100)} % full`),
  }),
  suspended: problem({
    area: 'queue',
    level: 'minor',
    label: 'the rules do not allow its topic',
    help: 'access#rules-for-topics',
    find: ({ queue }) => queue.isSuspended,
    words: (_, { queue }) =>
      queueWords(queue, {
        text: 'it collects nothing, because the rules did not allow its topic',
        todo: 'allow the topic, and let its client subscribe again',
      }),
  }),
  deadLetters: problem({
    area: 'queue',
    level: 'minor',
    label: 'it has dead letters',
    help: 'queues#dead-letters',
    find: ({ queue }) => queue.deadLetters > 0,
    words: (_, { queue }) =>
      queueWords(queue, {
        text: `it has ${countWithNoun(queue.deadLetters, 'dead letter')}`,
        todo: DEAD_LETTER_ADVICE,
      }),
  }),
  inOtherProfile: problem({
    area: 'queue',
    level: 'minor',
    label: 'the servers have different queues',
    help: 'apply#if-the-servers-differ',
    find: ({ queue }) => queue.state === 'leftOver' && queue.mayBeInOtherProfile,
    words: (_, { queue }) =>
      queueWords(queue, {
        text: 'the servers have different queues',
        todo: 'run lockstep apply on either server',
      }),
  }),
  leftOver: problem({
    area: 'queue',
    level: 'minor',
    label: 'it is in no profile',
    help: 'queues#empty-or-delete-a-queue',
    find: ({ queue }) => queue.state === 'leftOver' && queue.mayBeInOtherProfile !== true,
    words: (_, { queue }) =>
      queueWords(
        queue,
        { text: 'it is no longer in any profile, and still collects messages', todo: 'delete the queue' },
        'delete',
      ),
  }),
  dropped: problem({
    area: 'queue',
    level: 'minor',
    label: 'messages were dropped within the last hour',
    help: 'monitoring#reasons-for-drops',
    find: ({ queue, now }) => hasRecentDrops(queue, now),
    words: (_, { queue }) =>
      queueWords(queue, {
        text: queueNotes(queue).join('; '),
        todo: dropAdvice([queue.drops, queue.deadLetterDrops]),
      }),
  }),
});

export const queueSubject = (name: string): string => `Queue ${visibleText(name)}`;

const messagesText = ({ messages }: QueueReport): string => countWithNoun(messages, 'message');

function queueWords(
  queue: QueueReport,
  words: Pick<Wording, 'text' | 'todo' | 'addition'>,
  verb = 'show',
): Wording {
  const subject = queueSubject(queue.name);
  const [command, detail] = [
    `lockstep queue ${verb} ${shellQuote(queue.name)}`,
    `${subject}: ${queueText(queue)}.`,
  ];
  return { subject, name: queue.name, command, detail, ...words };
}

/** `isSaid`: the reason of its stall ends with the same words. */
const fillWords = (queue: QueueReport, level: string, isSaid = false): Wording =>
  queueWords(queue, {
    text: `${level}, with ${messagesText(queue)}`,
    addition: isSaid ? '' : level,
    todo: queue.stall?.todo ?? 'remove messages, or raise its limits',
  });

/** A queue may wait for a consumer until it has this many messages, or one of this age. */
const [WAITING_MAX, WAITING_MS_MAX] = [10_000, 300_000] as const;

function isStuck(
  { stall, messages, oldestAt, waitingSince = oldestAt, origin }: QueueReport,
  now: number,
): boolean {
  if (!stall) return false;
  if (!lacksConsumer(stall) || messages >= WAITING_MAX) return true;
  // A durable subscription exists to wait for its client.
  return origin !== 'subscription' && now - (waitingSince ?? now) >= WAITING_MS_MAX;
}

/** 2: a monitor should warn. 1: the queue needs attention. `now`: pair time (ms). */
export function queueSeverity(queue: QueueReport, now: number): 0 | 1 | 2 {
  const causes = QUEUE_PROBLEMS.causesIn({ queue, now });
  return causes.length === 0
    ? 0
    : causes.every((cause) => QUEUE_PROBLEMS.rows[cause].level === 'minor')
      ? 1
      : 2;
}

/**
 * Higher for a worse queue. Those of which a monitor warns come first, then those with a recent burst of dead letters.
 * The others are ranked by their depth, which counts 10 times if they are not moving,
 * and 100 times if they need attention.
 */
export function queueRank(queue: QueueReport, now: number): number {
  const { stall, messages, deadLetters, delayed = 0, retrying = 0, fill } = queue;
  const severity = queueSeverity(queue, now);
  const depth = Math.log10(1 + messages - delayed + retrying + deadLetters);
  const isStalled = (stall?.cause ?? 'delayed') !== 'delayed';
  const hasAdvice = now - (queue.burstAt ?? -Infinity) < RECENT_MS;
  return (severity === 2 ? 100 : hasAdvice ? 50 : 2 * severity) + Number(isStalled) + depth + fill;
}

/** Returns the list as it is if it has up to `max` queues, and otherwise that many, the worst first. */
export const worstQueues = <Q extends QueueReport>(
  queues: readonly Q[],
  max: number,
  now: number,
): readonly Q[] =>
  queues.length <= max
    ? queues
    : queues.toSorted((a, b) => queueRank(b, now) - queueRank(a, now)).slice(0, max);
