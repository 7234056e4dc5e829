/**
 * Monitors the free space on the store's disk. Publishers must wait well before it is full. Subscribers continue,
 * and the space of the messages that they have read is reused. The disk is checked every second, and sooner after
 * much new data, so a single message costs only one addition. Source: core/pair/needs.ts; PROTOCOL.md §2 Shrink.
 */
import type { Cancel, Clock } from '../../base/index.ts';
import type { Sight } from '../../core/pair/index.ts';
import type { Room } from '../../ports/index.ts';

export type RoomBounds = Readonly<{
  /** The reserve for the journal, for data in flight, and for recording the progress of subscribers. */
  keptBytes: number;
  /** On a small disk, the reserve is at most this fraction. */
  keptPart: number;
  /**
   * Bytes that the active server may accept before it learns that the other server is short of space. A small disk
   * reserves three times as much.
   */
  comingBytesMax: number;
}>;

const MIB = 1024 * 1024;
export const ROOM_BOUNDS = { keptBytes: 128 * MIB, keptPart: 1 / 8 } as const;
/** Data in flight goes into the journal and then into the state. After that, the journal needs as much space again. */
const COMING_TIMES = 3;
/** The largest reserve on any disk, so that messages can be stored even if the options allow more data in flight. */
const KEPT_PART_MAX = 3 / 4;

const LOOK_MS = 1_000;
/** After a shortage, the reserve grows by this factor. Otherwise publishers would stop and start all the time. */
const AGAIN = 1.25;
/**
 * Below this multiple of the reserve, a switchover would not help. The other server holds the same messages, so if
 * its disk is short of space, this one soon will be.
 */
const AMPLE = 2;
/** New data is written to the journal and to the state. */
const TIMES_WRITTEN = 2;
/** The state's files have pages: a message takes up to a quarter more than its bytes. */
const TIMES_STORED = 1.25;
/**
 * The state's files grow until only the reserve is left, and never shrink. Only the state can use the free space
 * within them. New data goes into the journal first, so the journal gets this fraction of the reserve. Otherwise
 * publishers would be blocked permanently once those files are large and empty.
 */
const JOURNAL_PART = 1 / 3;

export type RoomParts = Readonly<{
  clock: Clock;
  bounds: RoomBounds;
  /** Returns null if the system does not report it. */
  room: () => Promise<Room | null>;
  /** Bytes that are only in memory, or are being written to the state's files. */
  unsaved: () => number;
  /** Frees the space that the store does not need. */
  yields: () => Promise<void>;
  /** Called after every check. */
  looked: (sight: Sight) => void;
}>;

export class RoomWatch {
  readonly #parts: RoomParts;
  /** The free space at the last check, less the data that has arrived since. */
  #left = Infinity;
  #kept = 0;
  #isScant = false;
  #disk: Room | null = null;
  #isShort = false;
  #looking: Promise<void> | null = null;
  #timer: Cancel | null = null;
  #isOver = false;

  constructor(parts: RoomParts) {
    this.#parts = parts;
  }

  /** Checks in the next turn. By then the server can handle the result, even a disk failure. */
  begin(): void {
    this.#timer = this.#parts.clock.after(0, () => void this.#look());
  }

  end(): void {
    this.#isOver = true;
    this.#timer?.();
  }

  /** Counts entries that are about to be written. */
  taken(bytes: number): void {
    this.#left -= TIMES_WRITTEN * bytes;
    if (this.#left < this.#kept && this.#looking === null && !this.isShort) void this.#look();
  }

  /** Fulfils when the check in progress has finished. */
  async settled(): Promise<void> {
    await this.#looking;
  }

  get isShort(): boolean {
    return this.#isShort;
  }

  /** The result of the last check; null if the system does not report it. */
  get disk(): Room | null {
    return this.#disk;
  }

  /**
   * Returns true if the data since the last check may have used up the space. `coming`: bytes of entries that are
   * accepted and not yet stored.
   */
  isInDoubt(coming: number): boolean {
    return !this.isShort && this.#left - TIMES_WRITTEN * coming < this.#kept;
  }

  #look(): Promise<void> {
    this.#timer?.();
    this.#looking ??= this.#seen().finally(() => {
      this.#looking = null;
      if (!this.#isOver) this.#timer = this.#parts.clock.after(LOOK_MS, () => void this.#look());
    });
    return this.#looking;
  }

  async #seen(): Promise<void> {
    const { yields, looked } = this.#parts;
    let isEnough = await this.#isEnough();
    if (isEnough === false && !this.isShort && !this.#isOver) {
      await yields();
      isEnough = await this.#isEnough();
    }
    if (this.#isOver) return;
    this.#isShort = isEnough === false;
    looked(this.#sightOf(isEnough));
  }

  /** Returns null if the system does not report the free space. Publishers then don't wait. */
  async #isEnough(): Promise<boolean | null> {
    const { bounds, room, unsaved } = this.#parts;
    const found = await room();
    this.#disk = found;
    if (found === null) {
      this.#left = Infinity;
      return null;
    }
    const { free, reusable, total } = found;
    this.#kept = keptOf(total, bounds) * (this.isShort ? AGAIN : 1);
    const forState = free + reusable - TIMES_STORED * unsaved();
    this.#left = Math.min(forState, free + (1 - JOURNAL_PART) * this.#kept);
    this.#isScant = this.#left < AMPLE * this.#kept;
    return this.#left >= this.#kept;
  }

  #sightOf(isMet: boolean | null): Sight {
    const [left, kept] = [megabytes(this.#left), megabytes(this.#kept)];
    const isShort = isMet === false;
    return {
      isMet,
      value: isMet === null ? 'not reported by the system' : `${left} MB free`,
      isScant: this.#isScant,
      why: isShort
        ? `the disk of ${this.#disk?.place ?? ''} has ${left} MB left for the store, and it needs ${kept} MB`
        : '',
      remedy: isShort ? `free some space on that disk, or let subscribers read their queued messages` : '',
    };
  }
}

const keptOf = (total: number, { keptBytes, keptPart, comingBytesMax }: RoomBounds): number =>
  Math.max(
    Math.min(keptBytes, total * keptPart),
    Math.min(COMING_TIMES * comingBytesMax, total * KEPT_PART_MAX),
  );

const megabytes = (bytes: number): string =>
  Number.isFinite(bytes) ? Math.max(0, Math.floor(bytes / 1e6)).toString() : '?';
