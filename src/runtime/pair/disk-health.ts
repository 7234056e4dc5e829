/** Evaluates the needs `disk` and `speed`. Source: PROTOCOL.md §2 Stall, Crawl; §4. */
import {
  checkPassed,
  diskSpeedAfter,
  FULL_SPEED,
  speedHealth,
  type CheckResult,
} from '../../core/pair/index.ts';
import type { Replication } from '../replication/index.ts';

export const DISK_HANGS: CheckResult = {
  isMet: false,
  value: 'not responding',
  why: 'the disk of its store is not responding',
  remedy:
    'check that disk and the storage behind it. The server continues automatically when the disk responds',
};

export class DiskHealth {
  readonly #replication: Replication;
  readonly #peerWriteMs: () => number | null;
  #speed = FULL_SPEED;

  /** `peerWriteMs`: as the peer has last reported it; null if it has not. */
  constructor(replication: Replication, peerWriteMs: () => number | null) {
    this.#replication = replication;
    this.#peerWriteMs = peerWriteMs;
  }

  /** Stays pending while the disk hangs. */
  async checkWritable(): Promise<CheckResult> {
    const { writes, replica } = this.#replication;
    writes.begin('test');
    const [why] = await Promise.all([
      replica.testWrite().finally(() => writes.end('test')),
      replica.written(),
    ]);
    if (why === null) return checkPassed('can be written');
    const remedy = "check that the disk is mounted for writing, and that the server's user may write there";
    return { isMet: false, value: "can't be written", why, remedy };
  }

  /** `elapsedMs`: since the last check. */
  checkSpeed(elapsedMs: number): CheckResult {
    const { writes } = this.#replication;
    writes.sample();
    const times = {
      ownMs: writes.usualMs,
      peerMs: this.#peerWriteMs() ?? Infinity,
      isWaitedFor: writes.isWaitedFor,
    };
    this.#speed = diskSpeedAfter(this.#speed, times, elapsedMs);
    return speedHealth(this.#speed, times);
  }
}
