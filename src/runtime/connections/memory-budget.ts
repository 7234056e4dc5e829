/**
 * The memory that the server holds for clients, and each connection's part of it. Messages and links have separate
 * limits, because links stay. Source: docs/reference/limits.md, "Memory for clients".
 */
import { addToTopN, ALL_LINKS_BYTES_MAX, assert } from '../../base/index.ts';
import type { ClientIdentity } from '../access/index.ts';
import type { MemoryUse } from '../../reports/index.ts';
import type { AmqpOptions } from './jms/options.ts';

const HOLDERS_LISTED_MAX = 5;
/** The first few links or subscriptions of a connection don't count, so that a new consumer can always make space. */
const FIRST_LINKS_BYTES = 32 * 1024;

export type Holder = Readonly<{
  isOpen: boolean;
  remote: string;
  login: Readonly<{ identity: ClientIdentity | null }>;
}>;

/** The setting that limits the unfinished messages of one connection. */
export const connectionLimitKey = (amqp: AmqpOptions): 'messageSizeMax' | 'transactionSizeMax' =>
  amqp.messageSizeMax > amqp.transactionSizeMax ? 'messageSizeMax' : 'transactionSizeMax';

/** Memory that all connections share. */
export class MemoryPool {
  readonly #name: string;
  readonly #bytesMax: () => number;
  readonly #held = new Map<Holder, number>();
  #bytes = 0;

  /** `name`: that of its limit. */
  constructor(name: string, bytesMax: () => number) {
    this.#name = name;
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Returns null if at most `part` of the pool would be in use with these further bytes, or else the limit. */
  whyNot(bytes: number, part = 1): string | null {
    const max = this.#bytesMax();
    return this.#bytes + bytes > part * max ? `${this.#name} is ${max}` : null;
  }

  /** Counts memory that is in use, even above the limit. Negative: it is free again. */
  add(holder: Holder, bytes: number): void {
    if (bytes === 0) return;
    const held = (this.#held.get(holder) ?? 0) + bytes;
    assert(held >= 0, 'a client frees only memory that it holds');
    this.#bytes += bytes;
    if (held > 0) this.#held.set(holder, held);
    else this.#held.delete(holder);
  }

  holdings(): Iterable<readonly [Holder, number]> {
    return this.#held;
  }

  /** Returns null while less than a tenth is in use. */
  report(): MemoryUse | null {
    if (this.whyNot(0, 0.1) === null) return null;
    const largest: (readonly [Holder, number])[] = [];
    for (const entry of this.#held) addToTopN(largest, entry, (a, b) => a[1] > b[1], HOLDERS_LISTED_MAX);
    return {
      bytes: this.#bytes,
      bytesMax: this.#bytesMax(),
      holders: largest.map(([{ login, remote, isOpen }, bytes]) => ({
        clientId: login.identity?.clientId ?? '',
        user: login.identity?.user ?? null,
        address: remote,
        isConnected: isOpen,
        bytes,
      })),
    };
  }
}

/** The pool for messages: those in open transactions, those that are arriving, and those that wait. */
export class SharedBudget extends MemoryPool {
  readonly amqp: AmqpOptions;

  constructor(amqp: AmqpOptions) {
    super('amqp.unfinishedSizeMax', () => amqp.unfinishedSizeMax);
    this.amqp = amqp;
  }

  /** As `whyNot`, for a message or commit that would wait for space. The last quarter stays free for the transactions that make it. */
  whyNotWait(bytes: number): string | null {
    return this.whyNot(bytes, 0.75);
  }
}

export type Pools = Readonly<{ memory: SharedBudget; linkMemory: MemoryPool }>;

export class MemoryBudget {
  readonly #shared: SharedBudget;
  readonly #links: MemoryPool;
  readonly #holder: Holder;
  readonly #isPool: boolean;
  #bytes = 0;
  #linkBytes = 0;

  /** `pool`: many programs share the connection, so it may have half of what all have together, if that is more. */
  constructor({ memory, linkMemory }: Pools, holder: Holder, user: 'program' | 'pool' = 'program') {
    this.#shared = memory;
    this.#links = linkMemory;
    this.#holder = holder;
    this.#isPool = user === 'pool';
  }

  /** Returns null, or else the limit that was reached. `part`: how much of each limit may be in use afterwards. */
  take(bytes: number, part = 1): string | null {
    const { amqp } = this.#shared;
    const key = connectionLimitKey(amqp);
    const share = this.#isPool ? amqp.unfinishedSizeMax / 2 : 0;
    if (this.#bytes + bytes > part * Math.max(amqp[key], share))
      return share > amqp[key]
        ? `one connection may have half of amqp.unfinishedSizeMax, which is ${amqp.unfinishedSizeMax}`
        : `amqp.${key} is ${amqp[key]}`;
    const limit = this.#shared.whyNot(bytes, part);
    if (limit !== null) return limit;
    this.#bytes += bytes;
    this.#shared.add(this.#holder, bytes);
    return null;
  }

  /** Counts memory that is in use already, outside of the connection's limit. Negative: it is free again. */
  addExtra(bytes: number): void {
    this.#shared.add(this.#holder, bytes);
  }

  giveBack(bytes: number): void {
    this.#bytes -= bytes;
    this.#shared.add(this.#holder, -bytes);
  }

  /** Returns null if the connection may have another link of this size, or else the limit. */
  whyNoLink(bytes: number, bytesMax = ALL_LINKS_BYTES_MAX): string | null {
    const total = this.#linkBytes + bytes;
    if (total > bytesMax) return `the links of a connection have ${bytesMax} bytes of memory`;
    return total > FIRST_LINKS_BYTES ? this.#links.whyNot(bytes) : null;
  }

  /** Negative: a link has ended. */
  addLink(bytes: number): void {
    const counted = (): number => Math.max(this.#linkBytes - FIRST_LINKS_BYTES, 0);
    const before = counted();
    this.#linkBytes = Math.max(this.#linkBytes + bytes, 0);
    this.#links.add(this.#holder, counted() - before);
  }

  /** Call this when the connection has ended. */
  endLinks(): void {
    this.addLink(-this.#linkBytes);
  }
}
