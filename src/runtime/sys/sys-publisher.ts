/** Publishes the `$SYS/` topics: keeps their values, and sends the changed ones at an interval. */
import type { Cancel, Clock } from '../../base/index.ts';
import { topicMatches, type MessageContent } from '../../core/broker/index.ts';
import { loadCounters, sysMessages, sysTopicValues, type SysSnapshot } from './topics.ts';
import { LoadAverage } from './load-average.ts';

export type SysPublisherDeps = Readonly<{
  clock: Clock;
  /** 0: nothing is published. */
  intervalMs: () => number;
  snapshot: () => SysSnapshot;
  /** Sends topics to connected clients that have subscribed to them. */
  publish: (changed: readonly MessageContent[]) => void;
}>;

/** A server that has just become active accepts its clients first. */
const FIRST_MS = 1_000;

export class SysPublisher {
  readonly #deps: SysPublisherDeps;
  readonly #loads = new Map<string, LoadAverage>();
  #topics: ReadonlyMap<string, string> = new Map();
  #updatedAt: number;
  #timer: Cancel | null = null;
  /** Null if this server is not active. */
  #intervalMs: number | null = null;

  constructor(deps: SysPublisherDeps) {
    this.#deps = deps;
    this.#updatedAt = deps.clock.now();
  }

  /** Starts to publish, because this server is now active. */
  begin(): void {
    const { clock } = this.#deps;
    const intervalMs = this.#deps.intervalMs();
    this.stop();
    this.#intervalMs = intervalMs;
    if (intervalMs > 0)
      this.#timer = clock.after(Math.min(intervalMs, FIRST_MS), () => this.#publishChanges());
  }

  intervalChanged(): void {
    if (this.#intervalMs !== null && this.#intervalMs !== this.#deps.intervalMs()) this.begin();
  }

  stop(): void {
    this.#intervalMs = null;
    this.#timer?.();
    this.#timer = null;
    this.#topics = new Map();
  }

  /**
   * Returns the messages for a new subscription with this filter. The values are those of the last interval,
   * or current ones before the first interval has ended.
   */
  matching(filter: string): readonly MessageContent[] {
    if (!filter.startsWith('$SYS/')) return [];
    if (this.#timer !== null && this.#topics.size === 0) this.#update();
    return sysMessages([...this.#topics].filter(([topic]) => topicMatches(filter, topic)));
  }

  #publishChanges(): void {
    const { clock, intervalMs, publish } = this.#deps;
    const previous = this.#topics;
    this.#update();
    publish(sysMessages([...this.#topics].filter(([topic, text]) => previous.get(topic) !== text)));
    this.#timer = clock.after(intervalMs(), () => this.#publishChanges());
  }

  #update(): void {
    const { clock, snapshot } = this.#deps;
    const current = snapshot();
    const ms = clock.now() - this.#updatedAt;
    this.#updatedAt = clock.now();
    for (const [name, count] of Object.entries(loadCounters(current))) {
      const load = this.#loads.get(name) ?? new LoadAverage();
      load.update(count, ms);
      this.#loads.set(name, load);
    }
    const averages = new Map([...this.#loads].map(([name, load]) => [name, load.averages]));
    this.#topics = sysTopicValues(current, averages);
  }
}
