/**
 * Decides whether the state may grow in memory. Both servers hold all of it, so they would run out of memory together.
 * The active server asks before it proposes. The answer depends on counted bytes, never on the size of the process.
 * Source: docs/reference/limits.md, "Memory".
 */
import {
  bytesText,
  STATE_KINDS,
  ThrottledWarnings,
  type Clock,
  type Log,
  type MemoryLevel,
  type StateCapacity,
  type StateMemoryReport,
} from '../../base/index.ts';
import type { Broker, Op } from '../../core/broker/index.ts';
import { connectionErrors } from './errors.ts';

/** In parts of the capacity. Each level lasts until the state is below `until`. */
const SCARCE = { from: 0.6, until: 0.55 } as const;
const FULL = { from: 1, until: 0.9 } as const;
/** Operators can add a little more, such as a rule against the client that has filled the memory. */
const OPERATOR_PART = 1.05;

/** Duplicate IDs can't be deleted, so they leave a part for everything else, even if there are more of them. */
const DUPLICATE_IDS_PART = 0.75;

const UNLIMITED: StateCapacity = { bytes: Number.MAX_SAFE_INTEGER, heapBytes: Number.MAX_SAFE_INTEGER };

export type Capacities = Readonly<{
  own: StateCapacity | undefined;
  /** Returns null unless the standby is in sync and reports its capacity. */
  ofStandby: () => StateCapacity | null;
}>;

export type MemoryGateDeps = Readonly<{
  broker: Pick<Broker, 'memory' | 'stats'>;
  capacities?: Capacities | undefined;
  /** Returns what the operations that are proposed and not yet applied will add. */
  proposedBytes: () => number;
  clock: Clock;
  log: Log;
}>;

export class MemoryGate {
  readonly #deps: MemoryGateDeps;
  readonly #warnings: ThrottledWarnings;
  #level: MemoryLevel = 'ample';
  /** What each client's clean start has freed while the memory is full. It may subscribe to that much again. */
  readonly #freed = new Map<string, number>();

  constructor(deps: MemoryGateDeps) {
    this.#deps = deps;
    this.#warnings = new ThrottledWarnings(deps.clock, deps.log);
  }

  /** Returns null if the operation may be proposed now, or else the reason, to follow "because". */
  readonly whyNot = (op: Op, from: 'client' | 'operator' = 'client'): string | null => {
    const { broker, proposedBytes } = this.#deps;
    const growth = broker.memory.growthOf(op);
    if (this.#level === 'full' ? this.#isReplacement(op, growth) : growth === 0) return null;
    const [bytes, bytesMax] = [broker.memory.bytes + proposedBytes(), this.#bytesMax()];
    const counted = this.#counted(bytes, bytesMax);
    this.#update(counted / bytesMax);
    if (counted + growth > FULL.from * bytesMax) this.#level = 'full';
    const isId = op.type === 'submit' || op.type === 'transact';
    const fits = this.#level !== 'full' && (!isId || bytes + growth <= bytesMax);
    if (from === 'operator' ? counted + growth <= OPERATOR_PART * bytesMax : fits) return null;
    this.#warnings.warn('LS_MEMORY_FULL', connectionErrors.LS_MEMORY_FULL(bytes, bytesMax));
    return `the pair has no memory for more lasting state (${bytesText(bytes)} of ${bytesText(bytesMax)}). \`lockstep problems\` shows how to free some`;
  };

  report(): StateMemoryReport {
    const { broker, capacities } = this.#deps;
    const [{ bytes }, kinds, bytesMax] = [broker.memory, broker.memory.kinds(), this.#bytesMax()];
    this.#update(this.#counted(bytes, bytesMax) / bytesMax);
    return {
      level: this.#level,
      bytes,
      bytesMax,
      isStandbyLimit: bytesMax < this.#bytesWithin(capacities?.own),
      kinds: STATE_KINDS.map((kind) => ({ kind, ...kinds[kind] })).sort((a, b) => b.bytes - a.bytes),
      offlineSessions: broker.stats().detachedSessions,
    };
  }

  #isReplacement(op: Op, growth: number): boolean {
    if (op.type !== 'openSession' && op.type !== 'subscribe') return growth === 0;
    const { clientId } = op;
    const freed = this.#freed.get(clientId) ?? 0;
    if (op.type === 'subscribe') {
      if (growth > 0 && growth <= freed) this.#freed.set(clientId, freed - growth);
      return growth <= freed;
    }
    if (growth > 0) return false;
    const ending = op.isClean ? this.#deps.broker.memory.ofSubscriptionsOf(clientId) : 0;
    if (ending > freed) this.#freed.set(clientId, ending);
    return true;
  }

  #counted(bytes: number, bytesMax: number): number {
    return bytes - Math.max(0, this.#deps.broker.memory.duplicateIdBytes - DUPLICATE_IDS_PART * bytesMax);
  }

  #update(fill: number): void {
    const isFull = fill >= (this.#level === 'full' ? FULL.until : FULL.from);
    const isScarce = fill >= (this.#level === 'ample' ? SCARCE.from : SCARCE.until);
    this.#level = isFull ? 'full' : isScarce ? 'scarce' : 'ample';
    if (!isFull) this.#freed.clear();
  }

  #bytesMax(): number {
    const { capacities } = this.#deps;
    return Math.min(this.#bytesWithin(capacities?.own), this.#bytesWithin(capacities?.ofStandby()));
  }

  /** Returns the size at which a state of the present mixture reaches either limit. */
  #bytesWithin(capacity: StateCapacity | null | undefined): number {
    const { bytes, heapBytes } = capacity ?? UNLIMITED;
    const { memory } = this.#deps.broker;
    const onHeap = memory.bytes === 0 ? 1 : 1 - memory.payloadBytes / memory.bytes;
    return Math.min(bytes, Math.floor(heapBytes / onHeap));
  }
}
