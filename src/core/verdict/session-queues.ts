/** Judges the queues of MQTT sessions, for the list of problems and for events. Source: docs/operate/status.md. */
import { addToTopN, bytesText, countWithNoun, minuteText } from '../../base/index.ts';
import type { SessionQueue, SessionQueuesReport } from '../../reports/index.ts';
import { problem, problemsOf, type Wording, type PairView } from './problem.ts';

export type QueueSize = Readonly<{ waiting: number; bytes: number }>;

/** A queue above any of these is long. They are not sorted, because only the number of passed ones counts. */
export type QueueLevels = Readonly<Record<keyof QueueSize, readonly number[]>>;

type Limits = Readonly<{ messages: number; bytes: number }>;

const [WAITING_USUAL, BYTES_USUAL] = [10_000, 512 * 1024 ** 2] as const;
const NAMED_MAX = 3;

/** `ofTriggers`: returns the further levels that triggers ask for. */
export const sessionQueueLevels = (
  limits: Limits,
  ofTriggers: (field: keyof QueueSize) => readonly number[],
): QueueLevels => ({
  waiting: [Math.min(WAITING_USUAL, limits.messages / 2), ...ofTriggers('waiting')],
  bytes: [Math.min(BYTES_USUAL, limits.bytes / 2), ...ofTriggers('bytes')],
});

/** Returns how many levels the queue would pass if it were `times` as large. */
export function levelsPassed({ waiting, bytes }: QueueSize, levels: QueueLevels, times = 1): number {
  let rank = 0;
  for (const level of levels.waiting) if (waiting * times > level) rank += 1;
  for (const level of levels.bytes) if (bytes * times > level) rank += 1;
  return rank;
}

/** Returns true if another message of average length would not fit. */
export const isSessionQueueFull = ({ waiting, bytes }: QueueSize, limits: Limits): boolean =>
  waiting >= limits.messages || bytes + bytes / Math.max(waiting, 1) > limits.bytes;

/** Builds the report, one queue at a time. */
export class SessionQueueCounter {
  readonly #levels: QueueLevels;
  readonly #longest: SessionQueue[] = [];
  #count = 0;
  #full: SessionQueue | null = null;

  constructor(levels: QueueLevels) {
    this.#levels = levels;
  }

  get report(): SessionQueuesReport {
    return { count: this.#count, longest: this.#longest, full: this.#full };
  }

  /** `limits`: those of this queue. */
  add(queue: SessionQueue, limits: Limits): void {
    if (isSessionQueueFull(queue, limits) && queue.waiting > (this.#full?.waiting ?? 0)) this.#full = queue;
    if (levelsPassed(queue, this.#levels) === 0) return;
    this.#count += 1;
    addToTopN(this.#longest, queue, (a, b) => a.waiting > b.waiting, NAMED_MAX);
  }
}

/** The problem of a backlog says more about the longest sessions. */
const sessionQueuesIn = ({ active }: PairView): SessionQueuesReport[] =>
  active?.sessionQueues === undefined || active.backlogs?.some(({ kind }) => kind === 'session')
    ? []
    : [active.sessionQueues];

export const SESSION_PROBLEMS = problemsOf(sessionQueuesIn, {
  sessionQueueLong: problem({
    area: 'queue',
    level: 'info',
    label: 'the queue of an MQTT session is long',
    help: 'daily#find-and-disconnect-clients',
    find: ({ count }) => count > 0,
    words: (_, { count, longest }) =>
      sessionWords(
        `${countWithNoun(count, 'session has', 'sessions have')} a long queue${count > longest.length ? ', among them' : ':'} ${longest.map(queueText).join(', ')}`,
      ),
  }),
  sessionQueueFull: problem({
    area: 'queue',
    level: 'info',
    label: 'the queue of an MQTT session is full',
    help: 'daily#find-and-disconnect-clients',
    find: ({ full }) => full,
    words: ({ client }) => sessionWords(`the queue of ${JSON.stringify(client)} is full`),
  }),
});

const sessionWords = (text: string): Wording => ({
  subject: 'MQTT sessions',
  text,
  todo: 'make sure that these clients connect and read, or end the sessions that nobody needs',
  command: 'lockstep clients list --all --sort longest',
});

const queueText = ({ client, waiting, bytes, awaySince }: SessionQueue): string =>
  `${JSON.stringify(client)} (${countWithNoun(waiting, 'message')}, ${bytesText(bytes)}, ${awaySince === null ? 'connected' : `disconnected since ${minuteText(awaySince)}`})`;
