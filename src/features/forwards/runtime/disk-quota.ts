/**
 * The disk quota of forwards. It keeps their queues out of the last quarter of both servers' disks, so that publishers
 * never wait because of a forward. Their dead letters count too. The longest queue loses its oldest messages, and only
 * as many as necessary.
 */
import type { Cancel, Clock } from '../../../base/index.ts';
import { deadLetterQueueOf, type DeclaredQueueView } from '../../../core/broker/index.ts';
import type { DiskSpace } from '../../../ports/index.ts';
import { dropOldestMessages, type DropMessagesDeps } from './drop-messages.ts';
import { forwardQueueName } from './flow-meter.ts';
import { isReference } from './message-reference.ts';

/** Forwards leave this part of a disk to everything else. */
const DISK_PART = 1 / 4;
/** They may always use this part, or a disk that is full of other things would stop them. */
const OWN_PART = 1 / 100;
/** If publishers have to wait anyway, at least this part counts as missing. */
const SHORTFALL_PART = 1 / 16;
/** A new message is in the journal and in the state. */
const TIMES_WRITTEN = 2;
const CHECK_MS = 1_000;
/** The space of a dropped message is free again after this many checks, which is two checkpoints. */
const CHECKS_KEPT = 12;

export type DiskUsage = Pick<DiskSpace, 'free' | 'reusable' | 'total'>;

export type DiskQuotaDeps = DropMessagesDeps &
  Readonly<{
    clock: Clock;
    /** The disks of both servers, as far as they are known. */
    disks: () => readonly DiskUsage[];
    /** True while publishers wait for space on a disk. */
    isDiskFull: () => boolean;
  }>;

export class DiskQuota {
  readonly #deps: DiskQuotaDeps;
  /** Also those of forwards that are in no profile any more. */
  #queues: readonly DeclaredQueueView[] = [];
  /** The size of their queues at the last checks. */
  #sizes: readonly number[] = [];
  #bytesMax = Infinity;
  #isDropping = false;
  #timer: Cancel = () => undefined;

  constructor(deps: DiskQuotaDeps) {
    this.#deps = deps;
  }

  stop(): void {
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
    this.#isDropping = dropOldestMessages(
      this.#deps,
      { name: longest.name, reason: 'disk' },
      ({ message }, before) => before < excess && !isReference(message),
      () => {
        this.#isDropping = false;
        this.trim();
      },
    );
  }

  /** By how many bytes a queue of this size can grow, if all queues continue to grow in proportion. */
  spaceFor(queueBytes: number): number {
    const bytes = this.#bytes;
    const space = Math.min(
      ...this.#deps.disks().map((disk) => Math.max(this.#spareOn(disk), disk.total * OWN_PART - bytes)),
    );
    return queueBytes > 0 && queueBytes < bytes ? (space * queueBytes) / bytes : space;
  }

  get #bytes(): number {
    return this.#queues.reduce((sum, { queue }) => sum + queue.bytes, 0);
  }

  /** Below 0 if the disk is too full. */
  #spareOn({ free, reusable, total }: DiskUsage): number {
    const spare = free + reusable - total * DISK_PART;
    return this.#deps.isDiskFull() ? Math.min(spare, -total * SHORTFALL_PART) : spare;
  }

  /** Call this when this server becomes active, and when queues are declared. It repeats until `stop`. */
  check(): void {
    this.#timer();
    const { broker, clock, disks } = this.#deps;
    this.#queues = broker.queues
      .all()
      .filter(
        ({ name, settings }) =>
          settings.readers === 'server' || name.startsWith(deadLetterQueueOf(forwardQueueName(''))),
      );
    if (this.#queues.length === 0) return;
    this.#sizes = [this.#bytes, ...this.#sizes].slice(0, CHECKS_KEPT);
    // A disk still counts messages that were dropped a moment ago. They must not be paid for twice.
    const stored = Math.max(...this.#sizes);
    const limits = disks().map((disk) => {
      const spare = this.#spareOn(disk);
      return Math.max(stored + Math.min(spare, spare / TIMES_WRITTEN), disk.total * OWN_PART);
    });
    this.#bytesMax = Math.min(...limits);
    this.trim();
    this.#timer = clock.after(CHECK_MS, () => this.check());
  }
}
