/**
 * Shortens the histories of a small pair: the resend IDs, and the outcomes of XA branches. Their fixed limits are part of the
 * journal's format, and fit only a large one. Source: docs/reference/limits.md, "Memory".
 */
import type { StateUse } from '../../base/index.ts';
import type { Broker, Op } from '../../core/broker/index.ts';

/** In parts of the capacity for state. A history above `from` is trimmed towards `to`. */
const PART = { from: 1 / 8, to: 1 / 9 } as const;
/** For each history in one operation. */
const TRIMMED_MAX = 4_096;

export type HistoryTrimmerDeps = Readonly<{
  broker: Pick<Broker, 'memory'>;
  /** Returns false during a drain, and while the pair is upgrading. */
  mayPropose: () => boolean;
  propose: (op: Op, done: () => void) => void;
}>;

export class HistoryTrimmer {
  readonly #deps: HistoryTrimmerDeps;
  #state: 'idle' | 'proposed' = 'idle';

  constructor(deps: HistoryTrimmerDeps) {
    this.#deps = deps;
  }

  /** Called after every entry, with the pair's capacity for state. */
  check(bytesMax: number): void {
    if (this.#state === 'proposed') return;
    const { broker, mayPropose, propose } = this.#deps;
    const uses = broker.memory.histories();
    const resendIds = excessOf(uses.resendIds, bytesMax);
    const xaOutcomes = excessOf(uses.xaOutcomes, bytesMax);
    if (resendIds + xaOutcomes === 0 || !mayPropose()) return;
    this.#state = 'proposed';
    propose({ type: 'trimHistories', resendIds, xaOutcomes }, () => this.clear());
  }

  /** Call this when this server is no longer active. */
  clear(): void {
    this.#state = 'idle';
  }
}

/** Returns how many entries to forget, if they have the average size. */
function excessOf({ count, bytes }: StateUse, bytesMax: number): number {
  if (bytes <= PART.from * bytesMax) return 0;
  return Math.min(Math.ceil(count * (1 - (PART.to * bytesMax) / bytes)), TRIMMED_MAX);
}
