/**
 * Chooses the queues for a status whose cost does not depend on their number. Their reports are always current. The
 * choice is renewed in the background, and only while such a status is asked for.
 */
import { addToTopN, turnsOf, type Cancel, type Clock, type SlicedWork } from '../../base/index.ts';
import { queueRank, queueSeverity } from '../../core/verdict/index.ts';
import type { MoreQueues, QueueReport } from '../../reports/index.ts';

export const WORST_QUEUES_MAX = 100;
/** This many are chosen by their rank alone. After them, queues that need attention come first. */
const RANKED_MAX = 20;
/** A result for many queues is used for this long for each of them, so that renewing it takes a small part of a core. */
export const REUSE_MS_PER_QUEUE = 1;

type Ranked = Readonly<{ name: string; rank: number; isProblem: boolean }>;
const isWorse = (a: Ranked, b: Ranked): boolean => a.rank > b.rank;

export type ListedQueues = Readonly<{ queues: readonly QueueReport[]; moreQueues?: MoreQueues }>;

export type WorstQueuesDeps = Readonly<{
  names: () => readonly string[];
  reports: (names: readonly string[]) => Iterable<QueueReport>;
  pairTime: () => number;
  isActive: () => boolean;
  clock: Clock;
}>;

export class WorstQueues {
  readonly #deps: WorstQueuesDeps;
  /** Null before the first choice. */
  #names: readonly string[] | null = null;
  #moreProblems = 0;
  #renewAt = -Infinity;
  #cancel: Cancel | null = null;

  constructor(deps: WorstQueuesDeps) {
    this.#deps = deps;
  }

  current(): ListedQueues {
    const { names, reports, isActive, clock } = this.#deps;
    const all = names();
    if (all.length <= WORST_QUEUES_MAX) return { queues: [...reports(all)] };
    if (clock.now() >= this.#renewAt) {
      this.#renewAt = Infinity;
      // It fails if a standby is replacing its store. The previous choice then stays.
      const ended = (): void => void (this.#renewAt = clock.now() + all.length * REUSE_MS_PER_QUEUE);
      this.#cancel = turnsOf(clock).start(this.#choose(all), ended, ended);
    }
    const queues = [...reports(this.#names ?? all.slice(0, WORST_QUEUES_MAX))];
    return {
      queues,
      moreQueues: { count: all.length - queues.length, problems: isActive() ? this.#moreProblems : 0 },
    };
  }

  close(): void {
    this.#cancel?.();
  }

  *#choose(all: readonly string[]): SlicedWork<void> {
    const now = this.#deps.pairTime();
    const [worst, affected]: [Ranked[], Ranked[]] = [[], []];
    let problems = 0;
    for (const queue of this.#deps.reports(all)) {
      const ranked = {
        name: queue.name,
        rank: queueRank(queue, now),
        isProblem: queueSeverity(queue, now) > 0,
      };
      addToTopN(worst, ranked, isWorse, WORST_QUEUES_MAX);
      if (ranked.isProblem) addToTopN(affected, ranked, isWorse, WORST_QUEUES_MAX);
      problems += Number(ranked.isProblem);
      yield;
    }
    const chosen = [...new Set([...worst.slice(0, RANKED_MAX), ...affected, ...worst])].slice(
      0,
      WORST_QUEUES_MAX,
    );
    this.#names = chosen.map(({ name }) => name);
    this.#moreProblems = problems - chosen.filter(({ isProblem }) => isProblem).length;
  }
}
