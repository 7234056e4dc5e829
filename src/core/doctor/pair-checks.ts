/** Evaluates the checks that need both servers of the pair, and combines the findings of both. */
import { roundedTimeText } from '../../base/index.ts';
import type { Finding, ServerFinding } from '../../reports/index.ts';
import { okFinding, errorFinding, warningFinding } from './finding.ts';

/**
 * Whether a lock held by one machine excludes the other. `free`: time until the other machine got the lock after the
 * holder was killed; null if it did not get it. `both`: both got it at the same time. `unseen`: one machine does not
 * see a file that the other has created.
 */
export type LockTestResult = Readonly<
  | { kind: 'free'; ms: number | null }
  | { kind: 'both' }
  | { kind: 'unseen' }
  | { kind: 'untried'; why: string }
>;

const FREE_MS = 500;

export function lockFinding(result: LockTestResult, directory: string): Finding {
  switch (result.kind) {
    case 'both':
      return errorFinding(
        'locks',
        `Both servers got the same lock in ${directory}, so both could be active at the same time, and messages would be lost.`,
        'Stop one server now. Mount the share on both machines as described in docs/setup/share.md, "The share".',
      );
    case 'unseen':
      return errorFinding(
        'locks',
        `One server does not see what the other writes to ${directory}, so these are different directories.`,
        'Compare the output of "findmnt -T" for that directory on both machines.',
      );
    case 'untried':
      return warningFinding(
        'locks',
        `Can't test whether a lock excludes the other server: ${result.why}.`,
        'Fix that, and run lockstep doctor again while both servers are connected.',
      );
    case 'free': {
      const { ms } = result;
      if (ms === null)
        return errorFinding(
          'locks',
          'A lock excludes the other server, but is not released when its holder dies, so the other server could not take over.',
          'Check the file server, which must release the locks of a process that has ended.',
        );
      const text = `A lock excludes the other server, and is released ${roundedTimeText(ms)} after its holder dies`;
      return ms > FREE_MS
        ? warningFinding(
            'locks',
            `${text}. Clients have to wait for this.`,
            'Check what else is using the file server.',
          )
        : okFinding('locks', `${text}.`);
    }
  }
}

/** `aheadMs`: lead of this server's clock over the other's. */
export function clockFinding(aheadMs: number): Finding {
  const difference = roundedTimeText(Math.abs(aheadMs));
  return Math.abs(aheadMs) > 2_000
    ? warningFinding(
        'clocks',
        `The clocks of the two servers differ by ${difference}. This affects times in logs and the expiry of certificates.`,
        'Synchronise both with a time server (chrony, ntpd).',
      )
    : okFinding('clocks', 'The clocks of the two servers match.');
}

/** Both servers see the same lease of the file server. */
const isOfShare = ({ check }: Finding): boolean => check === 'lease';

/** Combines the findings of both servers, and lists identical ones only once. */
export function mergeFindings(
  own: readonly ServerFinding[],
  peer: readonly ServerFinding[],
): ServerFinding[] {
  const isSame = (a: ServerFinding) => (b: ServerFinding) => a.text === b.text && a.remedy === b.remedy;
  return [
    ...own.map((one) =>
      peer.some(isSame(one)) ? { ...one, on: isOfShare(one) ? ('pair' as const) : ('each' as const) } : one,
    ),
    ...peer.filter((one) => !own.some(isSame(one))),
  ];
}
