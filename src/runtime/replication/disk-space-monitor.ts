/**
 * Monitors the free space on the store's disk. Publishers must wait well before it is full. Subscribers continue,
 * and the space of the messages that they have read is reused. The disk is checked every second, and sooner after
 * much new data, so a single message costs only one addition. Source: core/pair/health.ts; PROTOCOL.md §2 Shrink.
 */
import { bytesText, type Cancel, type Clock } from '../../base/index.ts';
import type { CheckResult } from '../../core/pair/index.ts';
import type { DiskSpace } from '../../ports/index.ts';

export type DiskReserve = Readonly<{
  /** The reserve for the journal, for data in flight, and for recording the progress of subscribers. */
  reserveBytes: number;
  /** On a small disk, the reserve is at most this fraction. */
  reserveFraction: number;
  /**
   * Bytes that the active server may accept before it learns that the other server is short of space. A small disk
   * reserves three times as much.
   */
  inFlightBytesMax: number;
}>;

const MIB = 1024 * 1024;
export const DISK_RESERVE = { reserveBytes: 128 * MIB, reserveFraction: 1 / 8 } as const;
/** Data in flight goes into the journal and then into the state. After that, the journal needs as much space again. */
const IN_FLIGHT_FACTOR = 3;
/** The largest reserve on any disk, so that messages can be stored even if the options allow more data in flight. */
const RESERVE_FRACTION_MAX = 3 / 4;

const CHECK_INTERVAL_MS = 1_000;
/** After a shortage, the reserve grows by this factor. Otherwise publishers would stop and start all the time. */
const HYSTERESIS = 1.25;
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
const JOURNAL_FRACTION = 1 / 3;

export type DiskSpaceMonitorDeps = Readonly<{
  clock: Clock;
  bounds: DiskReserve;
  /** Returns null if the system does not report it. */
  diskSpace: () => Promise<DiskSpace | null>;
  /** Bytes that are only in memory, or are being written to the state's files. */
  unsaved: () => number;
  /** Frees the space that the store does not need. */
  freeSpace: () => Promise<void>;
  /** Called after every check. */
  onChecked: (result: CheckResult) => void;
}>;

export class DiskSpaceMonitor {
  readonly #deps: DiskSpaceMonitorDeps;
  /** The free space at the last check, less the data that has arrived since. */
  #left = Infinity;
  /** The data that has arrived since the last check. */
  #taken = 0;
  #reserve = 0;
  #isScant = false;
  #disk: DiskSpace | null = null;
  #isShort = false;
  #checking: Promise<void> | null = null;
  #timer: Cancel | null = null;
  #isStopped = false;

  constructor(deps: DiskSpaceMonitorDeps) {
    this.#deps = deps;
  }

  /** Checks in the next turn. By then the server can handle the result, even a disk failure. */
  begin(): void {
    this.#timer = this.#deps.clock.after(0, () => void this.#check());
  }

  end(): void {
    this.#isStopped = true;
    this.#timer?.();
  }

  /** Counts entries that are about to be written. */
  taken(bytes: number): void {
    this.#taken += bytes;
    this.#left -= TIMES_WRITTEN * bytes;
    if (this.#left < this.#reserve && this.#checking === null && !this.isShort) void this.#check();
  }

  /** Fulfils when the check in progress has finished. */
  async settled(): Promise<void> {
    await this.#checking;
  }

  get isShort(): boolean {
    return this.#isShort;
  }

  get reserve(): number {
    return this.#reserve;
  }

  /** The result of the last check; null if the system does not report it. */
  get disk(): DiskSpace | null {
    return this.#disk;
  }

  /**
   * Returns true if the data since the last check may have used up the space. `pendingBytes`: bytes of entries that are
   * accepted and not yet stored.
   */
  mayBeFull(pendingBytes: number): boolean {
    return !this.isShort && this.#left - TIMES_WRITTEN * pendingBytes < this.#reserve;
  }

  /** Returns true if these entries and those since the last check might not fit, had another program left only the reserve. */
  isOutdatedFor(bytes: number): boolean {
    return this.#disk !== null && TIMES_WRITTEN * (this.#taken + bytes) > this.#reserve / 2;
  }

  /** Returns false if entries of this size don't fit even into the reserve, after the store has freed what it can. */
  async fits(bytes: number): Promise<boolean> {
    const fitsNow = async (): Promise<boolean> => {
      await this.#check();
      return Math.min(this.#left / TIMES_WRITTEN, this.#disk?.free ?? Infinity) >= bytes;
    };
    if (await fitsNow()) return true;
    await this.#deps.freeSpace();
    return fitsNow();
  }

  #check(): Promise<void> {
    this.#timer?.();
    this.#checking ??= this.#runCheck().finally(() => {
      this.#checking = null;
      if (!this.#isStopped) this.#timer = this.#deps.clock.after(CHECK_INTERVAL_MS, () => void this.#check());
    });
    return this.#checking;
  }

  async #runCheck(): Promise<void> {
    const { freeSpace, onChecked } = this.#deps;
    let isEnough = await this.#isEnough();
    if (isEnough === false && !this.isShort && !this.#isStopped) {
      await freeSpace();
      isEnough = await this.#isEnough();
    }
    if (this.#isStopped) return;
    this.#isShort = isEnough === false;
    onChecked(this.#resultOf(isEnough));
  }

  /** Returns null if the system does not report the free space. Publishers then don't wait. */
  async #isEnough(): Promise<boolean | null> {
    const { bounds, diskSpace, unsaved } = this.#deps;
    const found = await diskSpace();
    [this.#disk, this.#taken] = [found, 0];
    if (found === null) {
      this.#left = Infinity;
      return null;
    }
    const { free, reusable, total } = found;
    this.#reserve = reserveOf(total, bounds) * (this.isShort ? HYSTERESIS : 1);
    const forState = free + reusable - TIMES_STORED * unsaved();
    this.#left = Math.min(forState, free + (1 - JOURNAL_FRACTION) * this.#reserve);
    this.#isScant = this.#left < AMPLE * this.#reserve;
    return this.#left >= this.#reserve;
  }

  #resultOf(isMet: boolean | null): CheckResult {
    const [left, reserve] = [spaceText(this.#left), spaceText(this.#reserve)];
    const isShort = isMet === false;
    return {
      isMet,
      value: isMet === null ? 'not reported by the system' : `${left} free`,
      isScant: this.#isScant,
      why: isShort
        ? `the disk of ${this.#disk?.place ?? ''} has ${left} left for the store, and it needs ${reserve}`
        : '',
      remedy: isShort ? `free some space on that disk, or let subscribers read their queued messages` : '',
    };
  }
}

const reserveOf = (total: number, { reserveBytes, reserveFraction, inFlightBytesMax }: DiskReserve): number =>
  Math.max(
    Math.min(reserveBytes, total * reserveFraction),
    Math.min(IN_FLIGHT_FACTOR * inFlightBytesMax, total * RESERVE_FRACTION_MAX),
  );

const spaceText = (bytes: number): string => (Number.isFinite(bytes) ? bytesText(Math.max(0, bytes)) : '?');
