/**
 * The disk quota of forwards. It keeps their queues out of the last quarter of both servers' disks, so that publishers
 * never wait because of a forward. Their dead letters count too. The longest queue loses its oldest messages, and only
 * as many as necessary.
 */
import type { Cancel, Clock } from '../../base/index.ts';
import { deadLettersOf, type QueueSight } from '../../core/broker/index.ts';
import type { Room } from '../../ports/index.ts';
import { dropOldest, type DropParts } from './drop.ts';
import { queueOf } from './flow.ts';

/** Forwards leave this part of a disk to everything else. */
const DISK_PART = 1 / 4;
/** They may always use this part, or a disk that is full of other things would stop them. */
const OWN_PART = 1 / 100;
/** If publishers have to wait anyway, at least this part counts as missing. */
const LACKING_PART = 1 / 16;
/** A new message is in the journal and in the state. */
const TIMES_WRITTEN = 2;
const LOOK_MS = 1_000;
/** The space of a dropped message is free again after this many checks, which is two checkpoints. */
const LOOKS_KEPT = 12;

export type Disk = Pick<Room, 'free' | 'reusable' | 'total'>;

export type DiskShareParts = DropParts &
  Readonly<{
    clock: Clock;
    /** The disks of both servers, as far as they are known. */
    disks: () => readonly Disk[];
    /** True while publishers wait for space on a disk. */
    lacksRoom: () => boolean;
  }>;

export class DiskShare {
  readonly #parts: DiskShareParts;
  /** Also those of forwards that are in no profile any more. */
  #queues: readonly QueueSight[] = [];
  /** The size of their queues at the last checks. */
  #sizes: readonly number[] = [];
  #bytesMax = Infinity;
  #isDropping = false;
  #timer: Cancel = () => undefined;

  constructor(parts: DiskShareParts) {
    this.#parts = parts;
  }

  end(): void {
    this.#timer();
    this.#queues = [];
    this.#sizes = [];
    this.#bytesMax = Infinity;
    this.#isDropping = false;
  }

  /** Drops what exceeds the quota. Call this when messages have arrived. */
  trim(): void {
    const excess = this.#bytes - this.#bytesMax;
    if (excess <= 0 || this.#isDropping) return;
    const longest = this.#queues.reduce((a, b) => (b.queue.bytes > a.queue.bytes ? b : a));
    this.#isDropping = dropOldest(
      this.#parts,
      { name: longest.name, reason: 'disk' },
      (_, before) => before < excess,
      () => {
        this.#isDropping = false;
        this.trim();
      },
    );
  }

  /** By how many bytes a queue of this size can grow, if all queues continue to grow in proportion. */
  roomFor(queueBytes: number): number {
    const bytes = this.#bytes;
    const room = Math.min(
      ...this.#parts.disks().map((disk) => Math.max(this.#spareOn(disk), disk.total * OWN_PART - bytes)),
    );
    return queueBytes > 0 && queueBytes < bytes ? (room * queueBytes) / bytes : room;
  }

  get #bytes(): number {
    return this.#queues.reduce((sum, { queue }) => sum + queue.bytes, 0);
  }

  /** Below 0 if the disk is too full. */
  #spareOn({ free, reusable, total }: Disk): number {
    const spare = free + reusable - total * DISK_PART;
    return this.#parts.lacksRoom() ? Math.min(spare, -total * LACKING_PART) : spare;
  }

  /** Call this when this server becomes active, and when queues are declared. It repeats until `stop`. */
  look(): void {
    this.#timer();
    const { broker, clock, disks } = this.#parts;
    this.#queues = broker.queues
      .all()
      .filter(({ name, terms }) => terms.readers === 'server' || name.startsWith(deadLettersOf(queueOf(''))));
    if (this.#queues.length === 0) return;
    this.#sizes = [this.#bytes, ...this.#sizes].slice(0, LOOKS_KEPT);
    // A disk still counts messages that were dropped a moment ago. They must not be paid for twice.
    const stored = Math.max(...this.#sizes);
    const limits = disks().map((disk) => {
      const spare = this.#spareOn(disk);
      return Math.max(stored + Math.min(spare, spare / TIMES_WRITTEN), disk.total * OWN_PART);
    });
    this.#bytesMax = Math.min(...limits);
    this.trim();
    this.#timer = clock.after(LOOK_MS, () => this.look());
  }
}
