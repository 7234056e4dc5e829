/**
 * Follows the list of open problems: it notes when each started, and passes its causes and its end to the triggers. It
 * runs on both servers, so the start times survive a takeover.
 */
import { isServing } from '../../admin/index.ts';
import { countWithNoun, type SlicedWork } from '../../base/index.ts';
import { openProblems } from '../../core/verdict/index.ts';
import { Monitor, POLL_MS, type MonitorDeps } from '../../runtime/monitor/index.ts';
import type { ServerStatus, OpenProblems, Problem } from '../../reports/index.ts';
import { SETTLING_MS } from './declared-queue-monitor.ts';
import { EVENT_STEPS, type EventRecorder } from './event-recorder.ts';

/** Anyone can ask for the health, so a list is used for this long. */
const REUSE_MS = 1_000;
/** With more problems, those of queues that the status has left out count as over. */
const FOLLOWED_MAX = 500;
/** Many problems end within seconds, and `for` of a trigger must see that in time. So polls are quick for a while after news. */
const [QUICK_POLL_MS, QUICK_FOR_MS] = [1_000, 15_000] as const;

type Pair = Readonly<Record<'primary' | 'secondary', ServerStatus | null>> &
  Pick<Parameters<typeof openProblems>[0], 'verdict'>;

export type ProblemMonitorDeps = MonitorDeps &
  Readonly<{
    /** With the last status that the other server has sent. */
    pair: () => Pair;
    /** Asks the other server for a new one. */
    refresh: () => void;
    recorder: Pick<EventRecorder, 'announce'>;
  }>;

export class ProblemMonitor extends Monitor {
  readonly #deps: ProblemMonitorDeps;
  readonly #open = new Map<string, Problem>();
  #quickUntil = 0;
  #last: Readonly<{ list: OpenProblems; at: number }> | null = null;

  constructor(deps: ProblemMonitorDeps) {
    super(deps, 'open problems');
    this.#deps = deps;
  }

  /** The start times, by subject. */
  get since(): Readonly<Record<string, number>> {
    return Object.fromEntries(Array.from(this.#open, ([subject, { since }]) => [subject, since]));
  }

  current(): OpenProblems {
    const { pair, clock } = this.#deps;
    if (this.#last === null || clock.now() - this.#last.at >= REUSE_MS)
      this.#last = { list: openProblems(pair(), clock.wall()), at: clock.now() };
    return this.#last.list;
  }

  protected reset(): void {
    this.#open.clear();
  }

  protected *poll(): SlicedWork<number> {
    const [pair, now] = [this.#deps.pair(), this.#deps.clock.wall()];
    const ended = new Map(this.#open);
    this.#deps.refresh();
    const { problems, more } = openProblems(pair, now);
    for (const problem of more === 0 ? problems : [...problems, unlisted(more, now)]) {
      const [known, { causes }] = [ended.get(problem.subject)?.causes ?? [], problem];
      ended.delete(problem.subject);
      const hasNewCause = causes.some((cause) => !known.includes(cause));
      const hasLostCause = known.some((cause) => !causes.includes(cause));
      const isNews = hasNewCause || (hasLostCause && wouldShow(pair, problem, now));
      if (isNews || !hasLostCause) this.#open.set(problem.subject, problem);
      if (isNews) this.#announce(problem);
      if (hasNewCause) this.#quickUntil = this.#deps.clock.now() + QUICK_FOR_MS;
      yield isNews ? EVENT_STEPS : 1;
    }
    for (const problem of ended.values()) {
      if (this.#open.size <= FOLLOWED_MAX && !wouldShow(pair, problem, now)) continue;
      this.#open.delete(problem.subject);
      this.#announce({ ...problem, text: '', todo: '', command: '' });
      yield EVENT_STEPS;
    }
    return this.#deps.clock.now() < this.#quickUntil && this.#open.size > 0 ? QUICK_POLL_MS : POLL_MS;
  }

  #announce({ subject, area, name, causes, severity, text: why, todo, command }: Problem): void {
    this.#deps.recorder.announce({
      type: 'problem',
      fields: {
        subject,
        area,
        name,
        cause: causes.join(', '),
        severity,
        why,
        todo: command === '' ? todo : `${todo} Command: ${command}`,
      },
    });
  }
}

/** Stands for the queues that the status leaves out. */
const unlisted = (count: number, since: number): Problem => ({
  ...{ subject: 'Further queues', area: 'queue', name: '', server: null, since, holdsMessages: false },
  causes: ['unlistedQueues'],
  severity: 'warning',
  text: `${countWithNoun(count, 'further queue has', 'further queues have')} a problem.`,
  todo: 'See which they are.',
  command: 'lockstep queue list',
});

/** Returns false if a problem or one of its causes may be missing from the list although it is not over. */
function wouldShow(pair: Pair, { area, name, server, causes }: Problem, now: number): boolean {
  if (server !== null) return pair[server] !== null;
  const isLimit = causes.includes('limitNear') || causes.includes('limitReached');
  if (area !== 'queue' && area !== 'forward' && area !== 'service' && !isLimit) return true;
  const active = [pair.primary, pair.secondary].find((one) => one !== null && isServing(one));
  if (!active || Math.abs(now - (active.activeSince ?? now)) < SETTLING_MS) return false;
  if (causes.some((cause) => cause === 'backlogFull' || cause === 'backlogGrowing'))
    return !active.moreBacklogs;
  return (
    area !== 'queue' ||
    name === '' ||
    !active.moreQueues?.problems ||
    active.queues?.some((one) => one.name === name) === true
  );
}
