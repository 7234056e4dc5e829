/** Judges the queues of MQTT sessions, for the list of problems and for events. Source: docs/operate/status.md. */
import { addToTopN, bytesText, countWithNoun, minuteText } from '../../base/index.ts';

export type QueueSize = Readonly<{ waiting: number; bytes: number }>;

/** `client`: the start of its ID, safe to print. `awaySince`: null while it is connected. */
export type SessionQueue = QueueSize & Readonly<{ client: string; awaySince: number | null }>;

/** `count`: the queues that are long. `longest`: a few of them. `full`: the longest queue that is full. */
export type SessionQueuesReport = Readonly<{
  count: number;
  longest: readonly SessionQueue[];
  full: SessionQueue | null;
}>;

export type SessionQueueFact =
  | Readonly<{ cause: 'sessionQueueFull'; full: SessionQueue }>
  | Readonly<{ cause: 'sessionQueueLong'; count: number; longest: readonly SessionQueue[] }>;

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

export function* sessionQueueFacts(report: SessionQueuesReport | undefined): Generator<SessionQueueFact> {
  if (report === undefined) return;
  const { count, longest, full } = report;
  if (count > 0) yield { cause: 'sessionQueueLong', count, longest };
  if (full !== null) yield { cause: 'sessionQueueFull', full };
}

export const sessionQueueWording = (fact: SessionQueueFact) => ({
  subject: 'MQTT sessions',
  text:
    fact.cause === 'sessionQueueFull'
      ? `the queue of ${JSON.stringify(fact.full.client)} is full`
      : `${countWithNoun(fact.count, 'session has', 'sessions have')} a long queue${fact.count > fact.longest.length ? ', among them' : ':'} ${fact.longest.map(queueText).join(', ')}`,
  todo: 'make sure that these clients connect and read, or end the sessions that nobody needs',
  command: 'lockstep clients list --all --sort longest',
});

const queueText = ({ client, waiting, bytes, awaySince }: SessionQueue): string =>
  `${JSON.stringify(client)} (${countWithNoun(waiting, 'message')}, ${bytesText(bytes)}, ${awaySince === null ? 'connected' : `disconnected since ${minuteText(awaySince)}`})`;
