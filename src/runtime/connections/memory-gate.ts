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
} from '../../base/index.ts';
import type { Broker, Op } from '../../core/broker/index.ts';
import type { StateMemoryReport } from '../../reports/index.ts';
import { connectionErrors } from './errors.ts';
import { MemoryPool } from './memory-budget.ts';

/** In parts of the capacity. Each level lasts until the state is below `until`. */
const SCARCE = { from: 0.6, until: 0.55 } as const;
const FULL = { from: 1, until: 0.9 } as const;
/** Operators can add a little more, such as a rule against the client that has filled the memory. */
const OPERATOR_PART = 1.05;

/** Duplicate IDs can't be deleted, so they leave a part for everything else, even if there are more of them. */
const DUPLICATE_IDS_PART = 0.75;
/** Further IDs are refused when all of the state reaches the limit, which it never does exactly. */
const IDS_REFUSED_FROM = 0.999;

/**
 * Failures can't be refused, so each queue may have fewer failed messages as their part of the capacity grows. The last row also
 * applies while the state is full.
 */
const FAILURES = {
  ample: { from: 0, until: 0, failedMax: Infinity },
  scarce: { from: 0.25, until: 0.22, failedMax: 1_000 },
  full: { from: 0.33, until: 0.3, failedMax: 10 },
} as const satisfies Record<MemoryLevel, object>;

/** Links have a quarter as much as the state. They can also borrow half of what the state does not use. */
const LINKS = { own: 0.25, borrowed: 0.5 } as const;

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

type Source = 'client' | 'operator';
type Verdict = Readonly<{ level: MemoryLevel; why: string | null; bytes: number; bytesMax: number }>;

export class MemoryGate {
  /** The subscriptions, producers and consumers of connected clients. */
  readonly links = new MemoryPool("this server's limit for subscriptions, producers and consumers", () => {
    const unused = Math.max(this.#heapCapacity - this.#deps.broker.memory.bytes, 0);
    return Math.floor(LINKS.own * this.#heapCapacity + LINKS.borrowed * unused);
  });
  readonly #deps: MemoryGateDeps;
  readonly #warnings: ThrottledWarnings;
  #level: MemoryLevel = 'ample';
  #failureLevel: MemoryLevel = 'ample';
  /** What each client's clean start has freed while the memory is full. It may subscribe to that much again. */
  readonly #freed = new Map<string, number>();

  constructor(deps: MemoryGateDeps) {
    this.#deps = deps;
    this.#warnings = new ThrottledWarnings(deps.clock, deps.log);
  }

  /** Returns null if the operation may be proposed now, or else the reason, to follow "because". Changes nothing. */
  readonly whyNot = (op: Op, from: Source = 'client'): string | null => this.#judge(op, from)?.why ?? null;

  /** The same for a caller that refuses the operation otherwise. That is logged, and makes the memory count as full. */
  readonly admit = (op: Op, from: Source = 'client'): string | null => {
    const verdict = this.#judge(op, from);
    if (verdict === null) return null;
    const { level, why, bytes, bytesMax } = verdict;
    this.#enter(level);
    if (why !== null) this.#warnings.warn('LS_MEMORY_FULL', connectionErrors.LS_MEMORY_FULL(bytes, bytesMax));
    return why;
  };

  /** Call this for each operation that is proposed. */
  proposed(op: Op): void {
    if (this.#level !== 'full' || (op.type !== 'openSession' && op.type !== 'subscribe')) return;
    const { memory } = this.#deps.broker;
    const freed = this.#freed.get(op.clientId) ?? 0;
    const left =
      op.type === 'subscribe'
        ? freed - memory.growthOf(op)
        : Math.max(freed, op.isClean ? memory.ofSubscriptionsOf(op.clientId) : 0);
    if (left > 0) this.#freed.set(op.clientId, left);
    else this.#freed.delete(op.clientId);
  }

  /** Returns the argument for `GroupDispatch.limitFailed`. */
  failedMax(): number {
    const [{ bytes, failureBytes }, bytesMax] = [this.#deps.broker.memory, this.bytesMax()];
    const reaches = (level: MemoryLevel): boolean =>
      failureBytes >= FAILURES[level][level === this.#failureLevel ? 'until' : 'from'] * bytesMax;
    this.#failureLevel = reaches('full') ? 'full' : reaches('scarce') ? 'scarce' : 'ample';
    const isFull = this.#levelAt(this.#counted(bytes, bytesMax) / bytesMax) === 'full';
    return FAILURES[isFull ? 'full' : this.#failureLevel].failedMax;
  }

  report(): StateMemoryReport {
    const { broker } = this.#deps;
    const [{ bytes }, kinds, bytesMax] = [broker.memory, broker.memory.kinds(), this.bytesMax()];
    this.#enter(this.#levelAt(this.#counted(bytes, bytesMax) / bytesMax));
    return {
      level: bytes >= IDS_REFUSED_FROM * bytesMax ? 'full' : this.#level,
      bytes,
      bytesMax,
      isStandbyLimit: bytesMax < this.#ownBytesMax(),
      kinds: STATE_KINDS.map((kind) => ({ kind, ...kinds[kind] })).sort((a, b) => b.bytes - a.bytes),
      offlineSessions: broker.stats().detachedSessions,
    };
  }

  /** Returns null if the operation adds nothing. */
  #judge(op: Op, from: Source): Verdict | null {
    const { broker, proposedBytes } = this.#deps;
    const growth = broker.memory.growthOf(op);
    if (growth <= (op.type === 'subscribe' ? (this.#freed.get(op.clientId) ?? 0) : 0)) return null;
    const [bytes, bytesMax] = [broker.memory.bytes + proposedBytes(), this.bytesMax()];
    const counted = this.#counted(bytes, bytesMax);
    const level = counted + growth > FULL.from * bytesMax ? 'full' : this.#levelAt(counted / bytesMax);
    const isId = op.type === 'submit' || op.type === 'transact';
    const fits =
      from === 'operator'
        ? counted + growth <= OPERATOR_PART * bytesMax
        : level !== 'full' && (!isId || bytes + growth <= bytesMax);
    const why = fits
      ? null
      : `the pair has no memory for more lasting state (${bytesText(bytes)} of ${bytesText(bytesMax)}). \`lockstep problems\` shows how to free some`;
    return { level, why, bytes, bytesMax };
  }

  #counted(bytes: number, bytesMax: number): number {
    return bytes - Math.max(0, this.#deps.broker.memory.duplicateIdBytes - DUPLICATE_IDS_PART * bytesMax);
  }

  #levelAt(fill: number): MemoryLevel {
    if (fill >= (this.#level === 'full' ? FULL.until : FULL.from)) return 'full';
    return fill >= (this.#level === 'ample' ? SCARCE.from : SCARCE.until) ? 'scarce' : 'ample';
  }

  #enter(level: MemoryLevel): void {
    this.#level = level;
    if (level !== 'full') this.#freed.clear();
  }

  /** Returns the pair's capacity for state. */
  bytesMax(): number {
    return Math.min(this.#ownBytesMax(), this.#bytesWithin(this.#deps.capacities?.ofStandby()));
  }

  #ownBytesMax(): number {
    const capacity = this.#heapCapacity;
    // Durable sessions bring their subscriptions along, even above the limit.
    const borrowed = Math.min(this.links.bytes - LINKS.own * capacity, LINKS.borrowed * capacity);
    return this.#bytesWithin(this.#deps.capacities?.own) - Math.max(Math.floor(borrowed), 0);
  }

  /** This server's capacity for what is all on the heap. */
  get #heapCapacity(): number {
    const { bytes, heapBytes } = this.#deps.capacities?.own ?? UNLIMITED;
    return Math.min(bytes, heapBytes);
  }

  /** Returns the size at which a state of the present mixture reaches either limit. */
  #bytesWithin(capacity: StateCapacity | null | undefined): number {
    const { bytes, heapBytes } = capacity ?? UNLIMITED;
    const { memory } = this.#deps.broker;
    const onHeap = memory.bytes === 0 ? 1 : 1 - memory.payloadBytes / memory.bytes;
    return Math.min(bytes, Math.floor(heapBytes / onHeap));
  }
}
