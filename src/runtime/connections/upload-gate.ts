/**
 * Decides which large messages may go on arriving. Each upload is promised memory in growing steps, the oldest first. Without
 * a promise its connection is not read, so the bytes wait in the network. One upload at a time goes on without a promise, so they
 * can't all be stuck halfway. Source: docs/reference/limits.md, "Memory".
 */
import type { Clock } from '../../base/index.ts';
import type { MemoryAlarm } from './memory-alarm.ts';
import type { Holder, MemoryPool } from './memory-budget.ts';

/** This much of a connection's input does not count, so that it can always acknowledge. */
const FREE_BYTES = 64 * 1024;
const FIRST_PROMISE_BYTES = 1024 * 1024 + FREE_BYTES;
/** Uploads wait above this part of the pool. */
const POOL_PART = 0.5;
const CHECK_MS = 20;
/** A message is copied several times on its way to both disks and its consumers. The leading upload never needs more than `bytesMax`. */
const COPIES = { count: 6, pending: 5, fresh: 3, bytesMax: 112 * 1024 * 1024 } as const;

export type Uploader = Readonly<{
  holder: Holder;
  /** False during a memory alarm, unless acknowledgements may be waiting behind its message. */
  maySend: boolean;
  resume: () => void;
  onStall: (ms: number) => void;
  /** The server has had too little free memory for its message for a long time. */
  onNoMemory: (bytes: number) => void;
}>;

/** `progress`: when it had last grown by `FREE_BYTES`, or was waiting for memory. Null while the server holds it up otherwise. */
type Upload = { bytes: number; promised: number; progress: Readonly<{ at: number; bytes: number }> | null };

export type UploadGateDeps = Readonly<{
  pool: MemoryPool;
  clock: Clock;
  options: Readonly<{ stallTimeout: number }>;
  alarm: Pick<MemoryAlarm, 'isOn' | 'freeBytes'>;
  /** The sizes of the messages that wait for their commit, and of those that wait for a checkpoint. */
  pendingBytes: () => number;
  freshBytes: () => number;
}>;

export class UploadGate {
  readonly #deps: UploadGateDeps;
  /** The oldest first. */
  readonly #uploads = new Map<Uploader, Upload>();
  readonly #waiting = new Set<Uploader>();
  /** The one that goes on without a promise. */
  #leading: Uploader | null = null;
  /** What is promised and has not arrived. */
  #outstanding = 0;
  #isCheckDue = false;

  constructor(deps: UploadGateDeps) {
    this.#deps = deps;
  }

  isLeading(uploader: Uploader): boolean {
    return this.#leading === uploader;
  }

  /**
   * Call this after each read, with the size of the input that is not processed yet. `needsMore`: nothing but missing bytes
   * holds it up. Returns false if the connection must wait for `resume`.
   */
  mayRead(uploader: Uploader, bytes: number, needsMore: boolean): boolean {
    if (bytes <= FREE_BYTES && this.#uploads.size === 0) return true;
    const { pool, clock } = this.#deps;
    // It shrinks when a message is complete, and the next one takes its place in the order.
    if (bytes <= Math.max(FREE_BYTES, (this.#uploads.get(uploader)?.bytes ?? 0) - FREE_BYTES / 2))
      this.end(uploader);
    const known = this.#uploads.get(uploader);
    if (bytes <= FREE_BYTES || (known === undefined && !needsMore)) return true;
    const upload = known ?? { bytes: 0, promised: 0, progress: null };
    this.#uploads.set(uploader, upload);
    pool.add(uploader.holder, bytes - upload.bytes);
    this.#change(upload, bytes, upload.promised);
    if (!needsMore) upload.progress = null;
    else if (upload.progress === null || bytes >= upload.progress.bytes + FREE_BYTES)
      upload.progress = { at: clock.now(), bytes };
    if (!needsMore || bytes < upload.promised || this.#mayLead(uploader, upload)) return true;
    if (this.#waiting.size === 0 && this.#admit(uploader, upload)) return true;
    this.#waiting.add(uploader);
    this.#checkLater();
    return false;
  }

  end(uploader: Uploader): void {
    const upload = this.#uploads.get(uploader);
    if (upload === undefined) return;
    this.#deps.pool.add(uploader.holder, -upload.bytes);
    this.#change(upload, 0, 0);
    this.#uploads.delete(uploader);
    this.#waiting.delete(uploader);
    if (this.#leading === uploader) this.#leading = null;
  }

  #change(upload: Upload, bytes: number, promised: number): void {
    this.#outstanding += Math.max(0, promised - bytes) - Math.max(0, upload.promised - upload.bytes);
    Object.assign(upload, { bytes, promised });
  }

  #admit(uploader: Uploader, upload: Upload): boolean {
    const { pool, alarm } = this.#deps;
    const promised = Math.max(FIRST_PROMISE_BYTES, 2 * upload.bytes);
    const more = this.#outstanding + promised - upload.bytes;
    const fits =
      !alarm.isOn &&
      pool.whyNot(more, POOL_PART) === null &&
      COPIES.count * (pool.bytes + more) <= this.#freeBytes;
    if (fits) this.#change(upload, upload.bytes, promised);
    else if (uploader.maySend) this.#leading ??= uploader;
    return fits || this.#mayLead(uploader, upload);
  }

  /** Leaves out the copies that earlier messages will still get. */
  get #freeBytes(): number {
    const { alarm, pendingBytes, freshBytes } = this.#deps;
    return alarm.freeBytes - COPIES.pending * pendingBytes() - COPIES.fresh * freshBytes();
  }

  #mayLead(uploader: Uploader, { bytes }: Upload): boolean {
    return this.#leading === uploader && Math.min(COPIES.count * bytes, COPIES.bytesMax) <= this.#freeBytes;
  }

  #checkLater(): void {
    if (!this.#isCheckDue) this.#deps.clock.after(CHECK_MS, this.#check);
    this.#isCheckDue = true;
  }

  readonly #check = (): void => {
    this.#isCheckDue = false;
    const { clock, options } = this.#deps;
    let mayAdmit = true;
    for (const [uploader, upload] of [...this.#uploads]) {
      const isLate = upload.progress !== null && clock.now() - upload.progress.at >= options.stallTimeout;
      if (!this.#waiting.has(uploader)) {
        if (isLate && this.#waiting.size > 0) uploader.onStall(options.stallTimeout);
        continue;
      }
      if (this.#leading === uploader && !this.#mayLead(uploader, upload)) {
        if (isLate) uploader.onNoMemory(upload.bytes);
        continue;
      }
      upload.progress = { at: clock.now(), bytes: upload.bytes };
      if (this.#leading !== uploader) {
        if (!mayAdmit || !uploader.maySend) continue;
        mayAdmit = this.#admit(uploader, upload);
        if (!mayAdmit) continue;
      }
      this.#waiting.delete(uploader);
      uploader.resume();
    }
    if (this.#waiting.size > 0) this.#checkLater();
  };
}
