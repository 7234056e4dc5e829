/** Judges the queues of MQTT sessions, for the list of problems and for events. Source: docs/operate/status.md. */
import { addToTopN, bytesText, countWithNoun, minuteText } from '../../base/index.ts';

export type QueueSize = Readonly<{ waiting: number; bytes: number }>;

/** `client`: the start of its ID, safe to print. `awaySince`: null while it is connected. */
export type SessionQueue = QueueSize & Readonly<{ client: string; awaySince: number | null }>;

/** `count`: the sessions that have a backlog. `longest`: a few of them. `full`: the longest queue that is full. */
export type BacklogReport = Readonly<{
  count: number;
  longest: readonly SessionQueue[];
  full: SessionQueue | null;
}>;

export type BacklogFact =
  | Readonly<{ cause: 'sessionFull'; full: SessionQueue }>
  | Readonly<{ cause: 'sessionBacklog'; count: number; longest: readonly SessionQueue[] }>;

/** A queue above any of these is a backlog. They are not sorted, because only the number of passed ones counts. */
export type BacklogLevels = Readonly<Record<keyof QueueSize, readonly number[]>>;

type Limits = Readonly<{ messages: number; bytes: number }>;

const WAITING_USUAL = 10_000;
const NAMED_MAX = 3;

/** `ofTriggers`: returns the further levels that triggers ask for. */
export const backlogLevels = (
  limits: Limits,
  ofTriggers: (field: keyof QueueSize) => readonly number[],
): BacklogLevels => ({
  waiting: [Math.min(WAITING_USUAL, limits.messages / 2), ...ofTriggers('waiting')],
  bytes: [limits.bytes / 2, ...ofTriggers('bytes')],
});

/** Returns how many levels the queue would pass if it were `times` as large. */
export function backlogRank({ waiting, bytes }: QueueSize, levels: BacklogLevels, times = 1): number {
  let rank = 0;
  for (const level of levels.waiting) if (waiting * times > level) rank += 1;
  for (const level of levels.bytes) if (bytes * times > level) rank += 1;
  return rank;
}

/** Builds the report, one queue at a time. */
export class BacklogCounter {
  readonly #levels: BacklogLevels;
  readonly #longest: SessionQueue[] = [];
  #count = 0;
  #full: SessionQueue | null = null;

  constructor(levels: BacklogLevels) {
    this.#levels = levels;
  }

  get report(): BacklogReport {
    return { count: this.#count, longest: this.#longest, full: this.#full };
  }

  /** `limits`: those of this queue. It is full if another message of average length would not fit. */
  add(queue: SessionQueue, limits: Limits): void {
    const { waiting, bytes } = queue;
    const isFull = waiting >= limits.messages || bytes + bytes / Math.max(waiting, 1) > limits.bytes;
    if (isFull && waiting > (this.#full?.waiting ?? 0)) this.#full = queue;
    if (backlogRank(queue, this.#levels) === 0) return;
    this.#count += 1;
    addToTopN(this.#longest, queue, (a, b) => a.waiting > b.waiting, NAMED_MAX);
  }
}

export function* backlogFacts(report: BacklogReport | undefined): Generator<BacklogFact> {
  if (report === undefined) return;
  const { count, longest, full } = report;
  if (count > 0) yield { cause: 'sessionBacklog', count, longest };
  if (full !== null) yield { cause: 'sessionFull', full };
}

export const backlogWording = (fact: BacklogFact) => ({
  subject: 'MQTT sessions',
  text:
    fact.cause === 'sessionFull'
      ? `the queue of ${JSON.stringify(fact.full.client)} is full`
      : `${countWithNoun(fact.count, 'session has', 'sessions have')} a backlog${fact.count > fact.longest.length ? ', among them' : ':'} ${fact.longest.map(queueText).join(', ')}`,
  todo: 'make sure that these clients connect and read, or end the sessions that nobody needs',
  command: 'lockstep clients list --sort longest',
});

const queueText = ({ client, waiting, bytes, awaySince }: SessionQueue): string =>
  `${JSON.stringify(client)} (${countWithNoun(waiting, 'message')}, ${bytesText(bytes)}, ${awaySince === null ? 'connected' : `disconnected since ${minuteText(awaySince)}`})`;
