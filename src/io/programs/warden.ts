/**
 * The warden runs the programs of one server: it starts and ends them when the server says so, and ends all of
 * them on its own when their lease is over or the server is gone. It is a process of its own, so that it is awake
 * while the server is frozen. If it is killed itself, the kernel ends the programs.
 */
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { KILL_AFTER_MS, type Ended } from '../../core/services/index.ts';
import type { HeldAddress, Program } from '../../ports/index.ts';
import { KeptAddress } from './addresses.ts';
import { markedProcesses, type Enclosure } from './enclosure.ts';
import { MARK, sleepingClock, type FromWarden, type ToWarden } from './messages.ts';
import { kill, ProgramProcess } from './program-process.ts';

const LOOK_MS = 100;
/** Pause before the next attempt to undo something. */
const UNDO_AGAIN_MS = 5_000;
const UNDO_MS_MAX = 10_000;
const LINES_A_SECOND = 100;

type Kept = {
  readonly program: Program;
  tree: ProgramProcess | null;
  /** What asked the program to end. */
  endedBy: Ended['by'] | null;
  patienceMs: number;
};

/** For effects that the whole system must see, such as mounts and addresses. */
const OUTSIDE: Enclosure = { kind: 'none' };
/** Pause between checks for processes that an earlier warden left, and how long they may take to end unreported. */
const GONE_LOOK_MS = 20;
const GONE_TOLD_MS = 5_000;

export type WardenParts = Readonly<{
  directory: string;
  addresses: readonly HeldAddress[];
  enclosure: Enclosure;
  tell: (message: FromWarden) => void;
}>;

export class Warden {
  readonly #tell: (message: FromWarden) => void;
  readonly #enclosure: Enclosure;
  readonly #directory: string;
  readonly #addresses: readonly KeptAddress[];
  readonly #kept = new Map<string, Kept>();
  #until: Readonly<Record<string, number>> = {};
  #lines = 0;
  readonly #gone = new Set<Promise<void>>();
  /** Programs that have finished and are waiting to be undone, each with the function that starts the undo. */
  readonly #done = new Map<string, () => void>();

  constructor({ directory, addresses, enclosure, tell }: WardenParts) {
    this.#tell = tell;
    this.#enclosure = enclosure;
    this.#addresses = addresses.map(
      (address) => new KeptAddress(address, (word) => tell({ type: 'address', name: address.name, ...word })),
    );
    this.#directory = directory;
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    setInterval(() => this.#look(), LOOK_MS);
    setInterval(() => (this.#lines = 0), 1_000);
  }

  /** Ends everything that an earlier warden has left running, and undoes what it has done. */
  async tidyUp(undoable: readonly Program[]): Promise<void> {
    const began = Date.now();
    let hasTold = false;
    for (;;) {
      const left = markedProcesses(`${MARK}=${this.#directory}`);
      if (left.length === 0) break;
      for (const pid of left) kill(pid, 'SIGKILL');
      if (!hasTold && Date.now() - began > GONE_TOLD_MS) {
        hasTold = true;
        const line = `services start here when these older processes have exited: ${left.join(', ')}`;
        this.#tell({ type: 'said', name: 'warden', line });
      }
      await new Promise((settle) => setTimeout(settle, GONE_LOOK_MS));
    }
    const done = readdirSync(this.#directory);
    for (const program of undoable.filter(({ name }) => done.includes(name)).toReversed())
      await this.#undo({ program, tree: null, endedBy: 'order', patienceMs: UNDO_MS_MAX }, () => true);
  }

  heard(message: Exclude<ToWarden, { type: 'open' }>): void {
    switch (message.type) {
      case 'allow':
        this.#until = message.until;
        return;
      case 'hold':
        for (const address of this.#addresses) address.hold(message.until);
        return;
      case 'begin':
        return this.#keep(message.program);
      case 'end':
        return this.#end(message.name, 'order', message.patienceMs);
      case 'check':
        void this.#check(message.program, message.msMax).then((why) =>
          this.#tell({ type: 'checked', id: message.id, why }),
        );
    }
  }

  /** Ends all programs, because the server is gone. Fulfils when nothing is running any more. */
  async abandon(): Promise<void> {
    for (const name of this.#kept.keys()) this.#end(name, 'lease', KILL_AFTER_MS);
    this.#until = {};
    await Promise.all([...this.#addresses.map((address) => address.leave()), ...this.#gone]);
  }

  #look(): void {
    for (const name of this.#kept.keys()) if (!this.#may(name)) this.#end(name, 'lease', KILL_AFTER_MS);
  }

  #may(name: string): boolean {
    return this.#leftMs(name) > 0;
  }

  #leftMs(name: string): number {
    return (this.#until[name] ?? -Infinity) - sleepingClock();
  }

  #keep(program: Program): void {
    const kept: Kept = { program, tree: null, endedBy: null, patienceMs: UNDO_MS_MAX };
    this.#kept.set(program.name, kept);
    const gone = this.#run(kept).then((ending) => {
      this.#gone.delete(gone);
      this.#kept.delete(program.name);
      this.#tell({ type: 'ended', name: program.name, ending });
    });
    this.#gone.add(gone);
  }

  async #run(kept: Kept): Promise<Ended> {
    const { program } = kept;
    const { name, undo } = program;
    if (!this.#may(name)) return { code: null, why: 'this server may no longer run it', by: 'lease' };
    if (undo !== null) writeFileSync(join(this.#directory, name), '', { mode: 0o600 });
    kept.tree = this.#tree(program, undo === null ? this.#enclosure : OUTSIDE);
    if (undo === null) this.#tell({ type: 'begun', name });
    const { code, why } = await kept.tree.gone;
    kept.tree = null;
    if (undo === null) return endingOf(kept, code, why);
    if (code === 0 && kept.endedBy === null) {
      this.#tell({ type: 'begun', name });
      await new Promise<void>((settle) => this.#done.set(name, settle));
    }
    // A program that failed may have done half of its work, or nothing. If it did nothing, it can't be
    // undone: `umount` refuses a directory that is not mounted. An undo program that had to be killed has not
    // refused anything.
    await this.#undo(kept, code === 0 ? () => false : (undone) => undone !== null);
    return endingOf(kept, code === 0 ? null : code, why);
  }

  /** Runs the undo program until it exits with 0. For every other end, `isEnough` decides whether that is enough. */
  async #undo(kept: Kept, isEnough: (code: number | null) => boolean): Promise<void> {
    const { name, undo } = kept.program;
    // A program that was killed may only need more time.
    for (let patienceMs = Math.max(kept.patienceMs, UNDO_MS_MAX); ; patienceMs *= 2) {
      const tree = this.#tree({ ...kept.program, command: undo ?? [] }, OUTSIDE);
      const timer = setTimeout(() => tree.end(KILL_AFTER_MS), patienceMs);
      const { code, why } = await tree.gone;
      clearTimeout(timer);
      if (code === 0) return rmSync(join(this.#directory, name), { force: true });
      // If nothing was done, there is nothing to undo, which is not an error.
      if (isEnough(code)) return;
      this.#tell({ type: 'hangs', name, why: `${undo?.join(' ') ?? ''}: ${why}` });
      await new Promise((settle) => setTimeout(settle, UNDO_AGAIN_MS));
    }
  }

  #end(name: string, by: Ended['by'], patienceMs: number): void {
    const kept = this.#kept.get(name);
    if (kept === undefined) return;
    // The program is ending already. It gets no more time if its lease is over.
    if (kept.endedBy !== null && (by === 'order' || kept.endedBy === 'lease')) return;
    kept.endedBy = by;
    kept.patienceMs = patienceMs;
    // When the lease is over, another server may be using the same files, and a program that is asked to end
    // would write to them once more. The server that gives an order still renews the lease; if it stops doing
    // so, `#look` notices.
    const isRenewed = by === 'order' && this.#may(name);
    kept.tree?.end(isRenewed ? patienceMs : Math.min(patienceMs, this.#leftMs(name)));
    this.#done.get(name)?.();
    this.#done.delete(name);
  }

  async #check(program: Program, msMax: number): Promise<string | null> {
    const tree = this.#tree(program, this.#enclosure);
    const due = performance.now() + msMax;
    const timer = setTimeout(() => tree.end(0), msMax);
    const { code, why } = await tree.gone;
    clearTimeout(timer);
    if (performance.now() >= due) return `no response within ${msMax} ms`;
    return code === 0 ? null : why;
  }

  #tree(program: Program, enclosure: Enclosure): ProgramProcess {
    const { name, variables } = program;
    return new ProgramProcess({
      program:
        enclosure.kind === 'none'
          ? program
          : { ...program, variables: { ...variables, [MARK]: this.#directory } },
      enclosure,
      said: (line) => {
        this.#lines += 1;
        if (this.#lines <= LINES_A_SECOND) this.#tell({ type: 'said', name, line });
      },
      hangs: () => this.#tell({ type: 'hangs', name, why: 'it was killed but is still running' }),
    });
  }
}

const endingOf = ({ endedBy }: Kept, code: number | null, why: string): Ended =>
  endedBy === 'lease'
    ? { code, why: 'this server could not confirm that it is still active', by: endedBy }
    : { code, why, by: endedBy ?? 'itself' };
