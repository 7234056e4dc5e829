/**
 * Divides the memory of a server between the program, its caches and budgets, and the lasting state. Source:
 * docs/reference/limits.md, "Memory".
 */
import { type MemoryLimit, type StateCapacity, bytesText } from '../base/index.ts';
import { PAGING, type PagingSizes } from '../core/broker/index.ts';
import type { Profile } from '../profile/index.ts';
import type { ServerSettings } from '../runtime/server/index.ts';

const MIB = 1024 * 1024;
/** With less memory, caches and budgets shrink in proportion, but not below `SCALE_MIN`. */
const FULL_SIZE_FROM = 2048 * MIB;
const SCALE_MIN = 1 / 8;
/** An idle server with its side processes, and the part of that on Node's heap. */
const PROGRAM = { bytes: 128 * MIB, heapBytes: 64 * MIB } as const;
/** Checkpoints, pages, bodies, indexes and garbage, at their full size and while they are all in use. */
const CACHE_BYTES = 400 * MIB;
/** The default of `amqp.unfinishedSizeMax`, and that of `mqtt.localQueuesSizeMax`. */
const BUDGET_BYTES = 256 * MIB;
/** Clients must be able to send the largest message or transaction. */
const BUDGET_BYTES_MIN = 64 * MIB;
/** The rest is for connections, for what can't be refused, and for the gaps that allocators leave. */
const STATE_PART = { bytes: 0.7, heapBytes: 0.6 } as const;
const STATE_BYTES_MIN = 16 * MIB;

export class MemoryPlan {
  readonly limit: MemoryLimit;
  readonly capacity: StateCapacity;
  readonly paging: PagingSizes;
  readonly checkpoint: ServerSettings['checkpoint'];
  /** The most that the heap and the buffers should take together, with their garbage. */
  readonly collectedBytesMax: number;
  readonly #scale: number;

  constructor(limit: MemoryLimit) {
    this.limit = limit;
    this.#scale = Math.min(Math.max(limit.bytes / FULL_SIZE_FROM, SCALE_MIN), 1);
    const left = limit.bytes - PROGRAM.bytes - this.#scaled(CACHE_BYTES + 2 * BUDGET_BYTES);
    const part = (kind: keyof StateCapacity, of: number): number =>
      Math.max(Math.floor(STATE_PART[kind] * of), STATE_BYTES_MIN);
    this.capacity = {
      bytes: part('bytes', left),
      heapBytes: part('heapBytes', limit.heapBytes - PROGRAM.heapBytes),
    };
    const memoryBytes = this.#scaled(PAGING.memoryBytes);
    this.paging = { ...PAGING, memoryBytes, idIndexBytes: memoryBytes };
    this.checkpoint = {
      intervalMs: 5_000,
      bytesMax: this.#scaled(64 * MIB),
      freshBytesMax: this.#scaled(32 * MIB),
    };
    this.collectedBytesMax = (limit.bytes - PROGRAM.bytes) * 0.6;
  }

  /** Returns the options with budgets that fit. */
  mqtt({ mqtt }: Profile): Profile['mqtt'] {
    return { ...mqtt, localQueuesSizeMax: this.#budget(mqtt.localQueuesSizeMax) };
  }

  amqp({ amqp }: Profile): Profile['amqp'] {
    return { ...amqp, unfinishedSizeMax: this.#budget(amqp.unfinishedSizeMax) };
  }

  /** Returns a line for the log if a budget of the profile does not fit; otherwise null. */
  noticeFor(profile: Profile): string | null {
    const budgets = [
      ['amqp.unfinishedSizeMax', profile.amqp.unfinishedSizeMax],
      ['mqtt.localQueuesSizeMax', profile.mqtt.localQueuesSizeMax],
    ] as const;
    const lowered = budgets
      .filter(([, bytes]) => this.#budget(bytes) < bytes)
      .map(([key, bytes]) => `${key} to ${bytesText(this.#budget(bytes))}`);
    return lowered.length === 0
      ? null
      : `This server may use ${bytesText(this.limit.bytes)} of memory, so it lowers ${lowered.join(' and ')}`;
  }

  /** An operator who has raised a budget has decided that it fits. */
  #budget(bytes: number): number {
    return bytes > BUDGET_BYTES
      ? bytes
      : Math.min(bytes, Math.max(this.#scaled(BUDGET_BYTES), BUDGET_BYTES_MIN));
  }

  #scaled(bytes: number): number {
    return Math.floor(bytes * this.#scale);
  }
}
