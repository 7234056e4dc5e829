/** Watches one run: keeps its trace, passes events to the checkers, and stops the time at the first broken guarantee. */
import type { LogLine } from '../../../base/index.ts';
import type { Checker, InvariantViolation } from '../checkers/checker.ts';
import type { SimClock } from '../time/sim-clock.ts';
import { Trace } from './trace.ts';

export class RunMonitor {
  readonly trace: Trace;
  /** How often either server entered each state. */
  readonly states: Record<string, number> = {};
  checkers: readonly Checker[] = [];
  broken: Readonly<{ promise: string; what: string; atMs: number }> | null = null;
  /** When the latest pause ends that a server has announced for its standby. */
  pauseEndsAt = 0;
  /** If set, other guarantees don't end the run. */
  onlyPromises: readonly string[] | null;
  readonly #clock: () => SimClock;
  readonly #isVerbose: boolean;

  constructor(clock: () => SimClock, isVerbose: boolean, onlyPromise?: string) {
    this.#clock = clock;
    this.#isVerbose = isVerbose;
    this.onlyPromises = onlyPromise === undefined ? null : [onlyPromise];
    this.trace = new Trace(() => clock().now());
  }

  /** Lets time pass. Returns false once a guarantee is broken. */
  async run(ms: number): Promise<boolean> {
    await this.runUntil(() => false, ms);
    return this.broken === null;
  }

  /**
   * Lets time pass until the condition is true or a guarantee is broken. An exception in a server's code also
   * counts as broken.
   */
  async runUntil(condition: () => boolean, ms: number): Promise<boolean> {
    if (this.broken !== null) return false;
    try {
      return await this.#clock().runUntil(() => this.broken !== null || condition(), ms);
    } catch (failure) {
      this.failed(failure);
      return false;
    }
  }

  failed(failure: unknown): void {
    this.reportViolation('no part fails', failure instanceof Error ? (failure.stack ?? '') : String(failure));
  }

  onLog(line: LogLine): void {
    const { level, text, fields } = line;
    if (level === 'debug') {
      if (this.#isVerbose) this.trace.addUnhashed(text);
      return;
    }
    if (line.code === 'LS_PAIR_REJOIN_PAUSED')
      this.pauseEndsAt = this.#clock().now() + 1_000 * Number(/(\d+) s\b/.exec(text)?.[1] ?? 0);
    const state = fields?.['state'];
    if (level === 'info' && state === undefined) this.trace.addLine(text);
    else this.trace.addToStory(text);
    this.check((checker) => checker.onLog?.(line));
    if (typeof state === 'string' && text.startsWith(String(fields?.['server'])))
      this.states[state] = (this.states[state] ?? 0) + 1;
  }

  check(handler: (checker: Checker) => InvariantViolation | undefined): void {
    for (const checker of this.checkers) {
      const what = handler(checker) ?? null;
      if (what !== null) this.reportViolation(checker.guarantee, what);
    }
  }

  reportViolation(promise: string, what: string): void {
    if (this.broken !== null || this.onlyPromises?.includes(promise) === false) return;
    this.broken = { promise, what, atMs: this.#clock().now() };
    this.trace.addToStory(`BROKEN: ${promise}: ${what}`);
  }
}
