/**
 * The lock files of a share while one keeper has them: `lock.lck`, and the relief files beside it. A hold
 * starts on `lock.lck`, or on a relief file if a dead machine still has the first. It moves to `lock.lck` as
 * soon as that is free.
 * Source: PROTOCOL.md §2 Relief, Keeper; REASONS.md K3, K9, K12.
 */
import {
  namesBoth,
  spentReliefs,
  type ArbitrationRecord,
  type Epoch,
  type Mark,
  type ShareReading,
} from '../../core/pair/index.ts';
import { platform } from '../platform/index.ts';
import { arbitrationErrors, ShareError } from './errors.ts';
import { orUnreadable, withMark, type LockFile } from './lock-file.ts';
import type { LockAttempt } from './lock-backend.ts';
import type { ShareFiles } from './share-files.ts';

export type ShareLockDeps = Readonly<{
  files: Pick<ShareFiles, 'openLock' | 'openRelief' | 'reliefs' | 'removeRelief' | 'mark' | 'locked'>;
  /** Reads the share, with the mark of the file that was passed to `files.locked`. */
  reading: () => Promise<ShareReading>;
  /** The hold has moved from a relief file to `lock.lck`. */
  moved: () => void;
}>;

type Held = {
  /** The file that gets the mark. */
  file: LockFile;
  isRelief: boolean;
  /** Earlier relief files. They stay locked, so that no earlier claim can take its lock back. */
  spent: LockFile[];
  /** The epoch below which relief files can be removed; null if there is nothing to do. */
  sweepsBelow: Epoch | null;
  isTending: boolean;
};

export class ShareLock {
  readonly #deps: ShareLockDeps;
  #held: Held | null = null;

  constructor(deps: ShareLockDeps) {
    this.#deps = deps;
  }

  /** Tries `lock.lck` once, and then the relief file of `relief`. A relief file is never created here. */
  async take(relief?: Epoch): Promise<LockAttempt> {
    const { files } = this.#deps;
    const first = await this.#hold(await files.openLock(), false);
    if (first?.kind === 'held') return first;
    const mark = await files.mark();
    const file = relief === undefined ? null : await files.openRelief(relief);
    const second = file === null ? null : await this.#hold(file, true);
    if (file === null || second?.kind !== 'held')
      return first ?? { kind: 'refused', holder: mark?.holder ?? 'unknown' };
    return { kind: 'held', reading: withMark(second.reading, mark), reliefFile: file.path };
  }

  /** Writes the mark. Rejects if the lock is in doubt. */
  async probe(mark: Mark): Promise<void> {
    const held = this.#held;
    if (held === null) return;
    const { file } = held;
    await file.writeMark(mark);
    if (!(await file.isInPlace())) throw replaced(file);
    if (held.isTending || file !== held.file) return;
    // Nothing waits for this. It touches files that a dead machine had open, which can hang for a whole lease.
    held.isTending = true;
    void (held.isRelief ? this.#move(held) : this.#sweep(held))
      .catch(() => undefined)
      .finally(() => (held.isTending = false));
  }

  /** True if this keeper has the lock, and the share still has the locked file. */
  async isInPlace(): Promise<boolean> {
    return (await this.#held?.file.isInPlace()) ?? false;
  }

  async advanceMark(mark: Mark): Promise<void> {
    await this.#held?.file.writeMarkUnsynced(mark);
  }

  /** Notes a written record. While both servers are running, no dead machine can delay the removal of a file. */
  wrote(record: ArbitrationRecord): void {
    if (this.#held !== null) this.#held.sweepsBelow = namesBoth(record) ? record.epoch : null;
  }

  async unlock(): Promise<void> {
    const files = this.#files();
    this.#held = null;
    this.#deps.files.locked(null);
    // `lock.lck` goes last, so that its next holder finds the others free.
    for (const file of files) await file.close();
  }

  abandon(): void {
    for (const file of this.#files()) platform.unlockNow(file.fd);
  }

  #files(): readonly LockFile[] {
    return this.#held === null ? [] : [...this.#held.spent, this.#held.file];
  }

  /**
   * Locks the file and reads the share. Returns null if the file is refused, and a refusal if an earlier relief
   * file is.
   */
  async #hold(file: LockFile, isRelief: boolean): Promise<LockAttempt | null> {
    if (!(await locks(file))) return null;
    const { files } = this.#deps;
    const held: Held = { file, isRelief, spent: [], sweepsBelow: null, isTending: false };
    this.#held = held;
    files.locked(file);
    let isHeld = false;
    try {
      const [isInPlace, reading, epochs] = await Promise.all([
        file.isInPlace(),
        this.#deps.reading(),
        isRelief ? [] : files.reliefs(),
      ]);
      // The file may have been replaced between opening and locking. The lock would then be on a file that
      // the other server can't find.
      if (!isInPlace) throw replaced(file);
      let marked = reading;
      for (const epoch of spentReliefs(epochs, reading)) {
        const spent = await files.openRelief(epoch);
        if (spent === null) continue;
        if (!(await locks(spent)))
          return { kind: 'refused', holder: reading.kind === 'record' ? reading.record.holder : 'unknown' };
        held.spent.push(spent);
        marked = withMark(marked, await orUnreadable(spent.readMark()));
      }
      isHeld = true;
      return { kind: 'held', reading: marked };
    } finally {
      if (!isHeld) await this.unlock();
    }
  }

  async #move(held: Held): Promise<void> {
    const { files, moved } = this.#deps;
    const file = await files.openLock();
    if (!(await locks(file))) return;
    if (this.#held !== held) return file.close();
    held.spent.push(held.file);
    held.file = file;
    held.isRelief = false;
    files.locked(file);
    moved();
  }

  /** Removes earlier relief files. The probe before this has written their highest mark to `lock.lck`. */
  async #sweep(held: Held): Promise<void> {
    const { files } = this.#deps;
    const below = held.sweepsBelow;
    if (below === null) return;
    held.sweepsBelow = null;
    // Some file servers remove no file that is open.
    for (const file of held.spent.splice(0)) await file.close();
    for (const epoch of await files.reliefs())
      if (epoch < below && this.#held === held) await files.removeRelief(epoch);
  }
}

/** Tries to lock the file, and closes it unless that succeeds. */
async function locks(file: LockFile): Promise<boolean> {
  let isLocked = false;
  try {
    isLocked = await platform.tryLock(file.fd);
    return isLocked;
  } finally {
    if (!isLocked) await file.close();
  }
}

const replaced = ({ path }: LockFile): ShareError =>
  new ShareError('LS_LOCK_REPLACED', arbitrationErrors.LS_LOCK_REPLACED(path));
