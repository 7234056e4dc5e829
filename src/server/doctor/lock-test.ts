/**
 * Tests whether a lock held by one machine excludes the other, and how soon it is released after its holder dies.
 * Uses a file beside the lock file. One server holds its lock, and the server that runs the doctor tries to take it.
 */
import { randomBytes } from 'node:crypto';
import type { Clock } from '../../base/index.ts';
import type { LockTestResult } from '../../core/doctor/index.ts';
import { DiskProbe } from '../../io/arbitration/index.ts';

/** Enough time for the other server to try, even if its machine is busy. */
const HOLD_MS = 45_000;

export class LockHolder {
  readonly #directory: string;
  readonly #clock: Clock;
  readonly #held = new Map<string, DiskProbe>();

  constructor(directory: string, clock: Clock) {
    this.#directory = directory;
    this.#clock = clock;
  }

  /** Locks a new file for a few seconds and returns its name. Rejects with the reason if that fails. */
  async hold(): Promise<string> {
    const name = `.doctor-${randomBytes(8).toString('hex')}`;
    const probe = new DiskProbe(['hold', this.#directory, name]);
    this.#held.set(name, probe);
    const output = await probe.next();
    this.#clock.after(HOLD_MS, () => {
      this.release(name);
      void new DiskProbe(['remove', this.#directory, name]).next();
    });
    if (output?.['isHeld'] === true) return name;
    const why = output?.['why'];
    throw new Error(
      output === null
        ? 'the share has not responded for 5 s'
        : `it can't get a lock on the share${typeof why === 'string' ? ` (${why})` : ''}`,
    );
  }

  /** Releases the lock by killing the process that holds it. */
  release(name: string): void {
    this.#held.get(name)?.kill();
    this.#held.delete(name);
  }
}

const NAME = /^\.doctor-[0-9a-f]{16}$/;

/** `name`: the file that the other server has locked. `release`: kills the process that holds the lock there. */
export async function testLock(
  directory: string,
  name: string,
  release: () => Promise<unknown>,
): Promise<LockTestResult> {
  if (!NAME.test(name)) return { kind: 'untried', why: 'the other server did not name a file' };
  const probe = new DiskProbe(['take', directory, name]);
  try {
    const output = await probe.next();
    if (output === null) return { kind: 'untried', why: 'the share has not responded for 5 s' };
    if ('why' in output) return { kind: 'untried', why: `${directory}: ${String(output['why'])}` };
    if (output['sees'] !== true) return { kind: 'unseen' };
    if (output['isHeld'] === true) return { kind: 'both' };
    const startedAt = performance.now();
    const freed = probe.next().then((then) => (then === null ? null : performance.now() - startedAt));
    await release();
    return { kind: 'free', ms: await freed };
  } finally {
    probe.kill();
  }
}
