/** Evaluates the need `acknowledgements`: whether an ACTIVE server commits its entries. Source: PROTOCOL.md §4. */
import { checkPassed, TOLERATED_MS, type CheckResult } from '../../core/pair/index.ts';
import type { ReportedStatus } from '../../reports/index.ts';

const LINE_REMEDY = 'run lockstep doctor, which tests the line between the servers and both disks';
const CAUSES = {
  disk: ["this server's disk", 'check the disk of its store, and what else uses it'],
  line: ['the line between the servers', LINE_REMEDY],
  standby: ['the standby', LINE_REMEDY],
} as const;

export class AckHealth {
  /** Rises while the standby is not in its role and falls while it is, so that repeated interruptions add up. */
  #interruptedMs = 0;
  #isInterrupted = false;

  /** `step`: as `PairView.step`. `elapsedMs`: since the last check. */
  check(
    { state, peer, replication, isHoldingBack }: ReportedStatus,
    step: string,
    elapsedMs: number,
  ): CheckResult {
    const isSteady = peer.state === 'PASSIVE' && /together|refilling|draining/.test(step);
    const sum = this.#interruptedMs + (isSteady ? -elapsedMs : elapsedMs);
    this.#interruptedMs = state === 'ACTIVE' ? Math.min(Math.max(0, sum), TOLERATED_MS) : 0;
    this.#isInterrupted = this.#interruptedMs >= (this.#isInterrupted ? 1 : TOLERATED_MS);
    // The verdict has other words for these.
    if (state !== 'ACTIVE' || (isHoldingBack && peer.state !== 'PASSIVE')) return checkPassed('no obstacle');
    if (replication !== undefined && replication.stalledMs >= TOLERATED_MS) {
      const [cause, remedy] = CAUSES[replication.waitsFor ?? 'standby'];
      const why = `no message has been acknowledged for ${TOLERATED_MS / 1000} s or longer; the oldest is waiting for ${cause}`;
      return { isMet: false, value: 'stalled', why, remedy };
    }
    if (!this.#isInterrupted) return checkPassed('no obstacle');
    const why = 'acknowledgements are held back, because the standby is still joining or keeps reconnecting';
    return { isMet: false, value: 'interrupted', why, remedy: LINE_REMEDY };
  }
}
