/** The work beside receiving: takes base backups, has each one checked, and deletes what is too old or too much. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { dateText, type Clock, type Log } from '../base/index.ts';
import { sharedEpochs } from '../core/replication/index.ts';
import { platform } from '../io/platform/index.ts';
import {
  checkPath,
  diskOf,
  readTimelines,
  requireSpace,
  sizeOf,
  writeJson,
  type Base,
  type Timeline,
} from './directory.ts';
import type { Receiver } from './receiver.ts';
import { isBaseDue, nextDeletion, type Limits } from './retention.ts';

const POLL_MS = 100;
/** The disk also needs space for the next base backup, and for the state that tests it. */
const SPARE_BASES = 3;

type UpkeepDeps = Readonly<{
  directory: string;
  limits: Limits;
  receiver: Receiver;
  signal: AbortSignal;
  clock: Clock;
  log: Log;
}>;

export class Upkeep {
  /** As last read. */
  timelines: readonly Timeline[];
  readonly #deps: UpkeepDeps;
  /** The limits, as far as the disk allows. */
  #limits: Limits;

  constructor(deps: UpkeepDeps, timelines: readonly Timeline[]) {
    this.#deps = deps;
    this.#limits = deps.limits;
    this.timelines = timelines;
  }

  async deleteOld(): Promise<void> {
    const { directory, limits, receiver, clock, log } = this.#deps;
    for (;;) {
      const timelines = (this.timelines = await readTimelines(directory));
      const newest = timelines.at(-1);
      const spare = SPARE_BASES * (newest?.bases.at(-1)?.bytes ?? 0) + limits.sizeMax / 20;
      const possible = sizeOf(timelines) + (await diskOf(directory)).usable;
      this.#limits = {
        ...limits,
        sizeMax: Math.min(limits.sizeMax, Math.max(possible - spare, possible / 2)),
      };
      const now = Math.min(clock.wall(), newest?.facts.complete.at ?? 0);
      const deletion = nextDeletion(timelines, this.#limits, now);
      if (deletion === null) return;
      for (const path of deletion.paths) await platform.remove(path, { recursive: true, force: true });
      const why = deletion.isEarly ? ', for lack of space' : '';
      log.write({ level: 'info', text: `Deleted everything before ${dateText(deletion.until)}${why}` });
      if (deletion.isEarly) await receiver.writer?.update({ shortenedAt: now });
    }
  }

  /** Checks the newest base backup, or takes the next one if it is due. */
  async renewBase(): Promise<void> {
    const newest = (await readTimelines(this.#deps.directory)).at(-1);
    const base = newest?.bases.at(-1);
    if (base?.check === null) await this.#check(base);
    else if (newest !== undefined && isBaseDue(newest, this.#limits)) await this.#takeBase(base?.bytes ?? 0);
  }

  async #takeBase(expectedBytes: number): Promise<void> {
    const { receiver, signal, log } = this.#deps;
    const { writer } = receiver;
    if (writer === null) return;
    // Otherwise a server would send most of it again and again.
    await requireSpace(writer.path, expectedBytes);
    await writer.startSegment();
    const base = await receiver.fetchBase('next-base');
    if (base === null) return;
    const { last, epochs } = base.origin;
    while (receiver.writer === writer && writer.position.last.seq < last.seq)
      await sleep(POLL_MS, undefined, { signal });
    // The timeline may have ended meanwhile.
    if (receiver.writer !== writer || sharedEpochs(epochs, writer.position.epochs) < epochs.length)
      return platform.remove(base.path, { force: true });
    await writer.addBase(base);
    log.write({ level: 'info', text: `Took a base backup as of entry ${last.seq}` });
  }

  async #check(base: Base): Promise<void> {
    const { directory, signal, clock, log } = this.#deps;
    const script = fileURLToPath(new URL('./verify-main.js', import.meta.url));
    const child = fork(script, [directory, base.path], { signal, execArgv: [], killSignal: 'SIGKILL' });
    const results: (string | null)[] = [];
    child.on('message', ({ failure }: Readonly<{ failure: string | null }>) => results.push(failure));
    const [code, killedBy] = (await once(child, 'close')) as [number | null, string | null]; // Its arguments.
    signal.throwIfAborted();
    const [failure = `its process has ended with ${killedBy ?? code}, perhaps for lack of memory`] = results;
    await writeJson(checkPath(base), { at: clock.wall(), failure });
    const text = `The test of a restore to entry ${base.seq} has`;
    log.write(
      failure === null
        ? { level: 'info', text: `${text} passed` }
        : { level: 'error', code: 'LS_ARCHIVE_CHECK', text: `${text} failed: ${failure}` },
    );
  }
}
