/**
 * Divides the memory of a server between the program, its caches and budgets, and the rest, which the lasting state and the
 * connections share. Source: docs/reference/limits.md, "Memory".
 */
import { bytesText, countText, type StateCapacity } from '../base/index.ts';
import { MESSAGE_MEMORY_BYTES, PAGING, type PagingSizes } from '../core/broker/index.ts';
import { snapshotOf, valueAt, type Profile } from '../profile/index.ts';
import type { ServerSettings } from '../runtime/server/index.ts';
import type { MemoryLimit } from '../reports/index.ts';

const MIB = 1024 * 1024;
/** With less memory, the caches shrink in proportion, but not below `SCALE_MIN`. */
const FULL_SIZE_FROM = 2048 * MIB;
const SCALE_MIN = 1 / 8;
/** An idle server with its side processes, and the part of that on Node's heap. */
export const PROGRAM = { bytes: 128 * MIB, heapBytes: 64 * MIB } as const;
/** Checkpoints, pages, bodies, indexes and garbage, at their full size and while they are all in use. */
const CACHE_BYTES = 400 * MIB;
/** The parts of the memory for the budgets. Their minimum has space for the largest message or transaction. */
const BUDGETS = {
  unfinished: { part: 1 / 8, min: 64 * MIB },
  deliveries: { part: 1 / 8, min: 64 * MIB },
  localQueues: { part: 1 / 16, min: 32 * MIB },
} as const;
/** The rest is for what can't be refused, and for the gaps that allocators leave. */
const STATE_PART = { bytes: 0.85, heapBytes: 0.6 } as const;
const STATE_BYTES_MIN = 16 * MIB;
/** A connection counts for more than it takes, because the state may use the same memory. */
const CONNECTION = { bytes: 36 * 1024, heapBytes: 16 * 1024, countMin: 1_000 } as const;

export class MemoryPlan {
  readonly limit: MemoryLimit;
  readonly capacity: StateCapacity;
  readonly paging: PagingSizes;
  readonly checkpoint: ServerSettings['checkpoint'];
  readonly deliveryBytesMax: number;
  /** The most that the heap and the buffers should take together, with their garbage. */
  readonly collectedBytesMax: number;
  /** Freed memory that the allocator keeps could fill such a server. */
  readonly isSmall: boolean;
  readonly #connectionsMax: number;

  constructor(limit: MemoryLimit) {
    this.limit = limit;
    this.isSmall = limit.bytes < FULL_SIZE_FROM;
    const scale = Math.min(Math.max(limit.bytes / FULL_SIZE_FROM, SCALE_MIN), 1);
    const scaled = (bytes: number): number => Math.floor(bytes * scale);
    this.deliveryBytesMax = this.#budget('deliveries');
    const budgets = this.#budget('unfinished') + this.deliveryBytesMax + this.#budget('localQueues');
    const left = {
      bytes: limit.bytes - PROGRAM.bytes - scaled(CACHE_BYTES) - budgets,
      heapBytes: limit.heapBytes - PROGRAM.heapBytes,
    };
    const part = (kind: keyof StateCapacity): number =>
      Math.max(Math.floor(STATE_PART[kind] * left[kind]), STATE_BYTES_MIN);
    this.capacity = { bytes: part('bytes'), heapBytes: part('heapBytes') };
    const connections = Math.min(left.bytes / CONNECTION.bytes, left.heapBytes / CONNECTION.heapBytes);
    this.#connectionsMax = Math.max(1_000 * Math.floor(connections / 1_000), CONNECTION.countMin);
    const memoryBytes = scaled(PAGING.memoryBytes);
    this.paging = { ...PAGING, memoryBytes, idIndexBytes: memoryBytes };
    const freshBytesMax = scaled(32 * MIB);
    this.checkpoint = {
      intervalMs: 5_000,
      bytesMax: scaled(64 * MIB),
      freshBytesMax,
      pendingStepsMax: freshBytesMax / MESSAGE_MEMORY_BYTES,
    };
    this.collectedBytesMax = (limit.bytes - PROGRAM.bytes) * 0.6;
  }

  /** Returns the options with the limits of this machine, unless an operator has written them. */
  mqtt(profile: Profile): Profile['mqtt'] {
    return withDefaults(profile, 'mqtt', {
      localQueuesSizeMax: this.#budget('localQueues'),
      connectionsMax: Math.min(profile.mqtt.connectionsMax, this.#connectionsMax),
    });
  }

  amqp(profile: Profile): Profile['amqp'] {
    return withDefaults(profile, 'amqp', { unfinishedSizeMax: this.#budget('unfinished') });
  }

  /** Returns a line for the log if this machine lowers a limit; otherwise null. */
  noticeFor(profile: Profile): string | null {
    const [amqp, mqtt] = [this.amqp(profile), this.mqtt(profile)];
    const lowered = (
      [
        ['amqp.unfinishedSizeMax', profile.amqp.unfinishedSizeMax, amqp.unfinishedSizeMax, bytesText],
        ['mqtt.localQueuesSizeMax', profile.mqtt.localQueuesSizeMax, mqtt.localQueuesSizeMax, bytesText],
        ['mqtt.connectionsMax', profile.mqtt.connectionsMax, mqtt.connectionsMax, countText],
      ] as const
    ).flatMap(([key, usual, own, text]) => (own < usual ? [`${key} to ${text(own)}`] : []));
    return lowered.length === 0
      ? null
      : `This server may use ${bytesText(this.limit.bytes)} of memory, so it lowers ${lowered.join(', ')}`;
  }

  /** Small messages are mostly on the heap. */
  #budget(kind: keyof typeof BUDGETS): number {
    const { part, min } = BUDGETS[kind];
    return Math.max(
      MIB * Math.floor((part * Math.min(this.limit.bytes, 2 * this.limit.heapBytes)) / MIB),
      min,
    );
  }
}

function withDefaults<Section extends 'mqtt' | 'amqp'>(
  profile: Profile,
  section: Section,
  defaults: Partial<Profile[Section]>,
): Profile[Section] {
  const { written } = snapshotOf(profile);
  const unwritten = Object.entries(defaults).filter(
    ([key]) => valueAt(written, [section, key]) === undefined,
  );
  return { ...profile[section], ...Object.fromEntries(unwritten) };
}
