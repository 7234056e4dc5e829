/**
 * The keeper's backend for a share: it locks the lock file, writes the mark there, and reads and writes the blocks
 * beside it.
 * Source: PROTOCOL.md §2 Write, Stop, Keeper.
 */
import type { ServerName } from '../../base/index.ts';
import {
  encodeNote,
  type Epoch,
  type JournalEnd,
  type KnownBlock,
  renewalOf,
  stopNoteOf,
  stopNoteAuthor,
  readShare,
  type ShareReading,
  type Stamp,
  withStopNote,
} from '../../core/pair/index.ts';
import type { WriteOutcome, WriteRequest } from '../../ports/index.ts';
import { arbitrationErrors, describeShareError } from './errors.ts';
import type { LockAttempt, LockBackend, BackendCheck, BackendCallbacks } from './lock-backend.ts';
import { withMark } from './lock-file.ts';
import { ReliefCheck } from './relief-check.ts';
import { ShareFiles } from './share-files.ts';
import { ShareLock } from './share-lock.ts';
import { whyNotOpen, whyNotWritable } from './share-permissions.ts';
import { runWrite } from './write-run.ts';

export class ShareBackend implements LockBackend {
  readonly #server: ServerName;
  readonly #lockFile: string;
  readonly #keeper: BackendCallbacks;
  readonly #files: ShareFiles;
  readonly #lock: ShareLock;
  readonly #relief: ReliefCheck;
  #hasWarned = false;

  constructor(server: ServerName, lockFile: string, keeper: BackendCallbacks, generation?: number) {
    this.#server = server;
    this.#lockFile = lockFile;
    this.#keeper = keeper;
    this.#files = new ShareFiles(server, lockFile, generation);
    this.#relief = new ReliefCheck(this.#files);
    this.#lock = new ShareLock({ files: this.#files, reading: () => this.reading(), moved: keeper.moved });
  }

  async prepare(isCheck = false): Promise<void> {
    await this.#files.renewOwnBlock(isCheck);
    const {
      mount: { kind, localLocks },
      bypassesCache,
    } = this.#files;
    if (this.#hasWarned) return;
    this.#hasWarned = localLocks !== null || kind === 'unknown';
    const { LS_LOCK_LOCAL, LS_LOCK_UNKNOWN_MOUNT } = arbitrationErrors;
    if (localLocks !== null) this.#keeper.warn('LS_LOCK_LOCAL', LS_LOCK_LOCAL(this.#lockFile, localLocks));
    if (kind === 'unknown')
      this.#keeper.warn('LS_LOCK_UNKNOWN_MOUNT', LS_LOCK_UNKNOWN_MOUNT(this.#lockFile, bypassesCache));
  }

  /** A share that can't be written may still be readable. */
  async checkHealth(follows?: Epoch, known?: KnownBlock): Promise<BackendCheck> {
    const refused = await this.prepare(true)
      .then(() => (follows === undefined ? undefined : this.#files.makeRelief(follows)))
      .then(
        () => null,
        (error: unknown) => this.describeError(error),
      );
    const found = Promise.all([this.reading(), this.#whyNotWritable(follows)]);
    // The reads run beside the renewal, which rarely has anything to do. They count only if it has not.
    found.catch(() => undefined);
    const renewed =
      known === undefined
        ? false
        : await this.renew(known).catch((error: unknown) => this.describeError(error));
    if (renewed === true) return this.checkHealth(follows);
    const [reading, obstacle] = await found;
    const reliefObstacle = follows === undefined ? null : this.#relief.obstacleOf(follows);
    return {
      reading,
      unwritable: refused ?? (renewed || obstacle),
      ...(reliefObstacle === null ? {} : { reliefObstacle }),
    };
  }

  async renew({ content, hold }: KnownBlock): Promise<boolean> {
    const renewal = renewalOf(this.#server, await this.#files.ownBytes(), content);
    if (renewal === null) return false;
    if (renewal.isOutdated && (hold !== this.#keeper.hold() || !(await this.#lock.isInPlace()))) return false;
    await this.#files.replaceOwnBlock(renewal.content);
    const path = `${this.#lockFile}.${this.#server}`;
    this.#keeper.warn('LS_LOCK_BLOCK_RENEWED', arbitrationErrors.LS_LOCK_BLOCK_RENEWED(path));
    return true;
  }

  /** The holder of the lock needs only its block. A claim also opens the earlier relief files. */
  async #whyNotWritable(follows?: Epoch): Promise<string | null> {
    if (this.#keeper.hold() !== null) return whyNotOpen(`${this.#lockFile}.${this.#server}`);
    const spent =
      follows === undefined
        ? []
        : (await this.#files.reliefs().catch(() => [])).filter((epoch) => epoch < follows);
    return whyNotWritable(
      this.#lockFile,
      this.#server,
      spent.map((epoch) => this.#files.reliefPath(epoch)),
    );
  }

  async reading(): Promise<ShareReading> {
    const [blocks, mark] = await Promise.all([this.#files.blocks(), this.#files.markOrUnreadable()]);
    const reading = withMark(readShare(blocks.primary, blocks.secondary, null), mark);
    const writer = stopNoteAuthor(this.#server, reading);
    return writer === null ? reading : withStopNote(reading, await this.#files.stopNote(writer));
  }

  tryLock(relief?: Epoch): Promise<LockAttempt> {
    return this.#lock.take(relief);
  }

  async write(request: WriteRequest): Promise<WriteOutcome> {
    const { hold, isStopped } = this.#keeper;
    const server = this.#server;
    const outcome = await runWrite({ start: { ...request, server }, files: this.#files, hold, isStopped });
    if (outcome.kind === 'written') this.#lock.wrote(outcome.record);
    return outcome;
  }

  probe(committed: Stamp): Promise<void> {
    return this.#lock.probe({ holder: this.#server, stamp: committed, at: new Date().toISOString() });
  }

  advanceMark(committed: Stamp): Promise<void> {
    return this.#lock.advanceMark({ holder: this.#server, stamp: committed, at: new Date().toISOString() });
  }

  async writeStopNote(end: JournalEnd): Promise<void> {
    const note = stopNoteOf(this.#server, await this.#record(), end);
    const bytes = note === null ? null : encodeNote(note);
    if (bytes !== null) await this.#files.leaveStopNote(bytes);
  }

  async recordHolder(): Promise<ServerName | null> {
    const reading = await this.#record();
    return reading.kind === 'record' ? reading.record.holder : null;
  }

  unlock(): Promise<void> {
    return this.#lock.unlock();
  }

  abandon(): void {
    this.#lock.abandon();
  }

  describeError(error: unknown): string {
    return describeShareError(error, this.#lockFile);
  }

  describeTimeout(ms: number): string {
    return arbitrationErrors.LS_LOCK_SHARE_HANGS(this.#lockFile, ms);
  }

  /** A reading without mark and note. */
  async #record(): Promise<ShareReading> {
    const { primary, secondary } = await this.#files.blocks();
    return readShare(primary, secondary, null);
  }
}
