/** The status of a forward, and the results of commands for it. */
import type { DiskSpace } from '../../../ports/index.ts';
import type { ForwardReport } from '../../../reports/index.ts';

/** What the forward knows itself. Here, `to` is the whole address without a password. */
export type ForwardStatus = Omit<ForwardReport, 'unreachable' | 'fill' | 'drops' | 'deadLetterDrops'>;
export type ForwardState = ForwardStatus['state'];

/** What the active server must know about the standby. `unreachable`: the reasons, by the name of the forward. */
export type StandbyForwardsReport = Readonly<{
  /** Only the last release reads this. */
  disk: Pick<DiskSpace, 'free' | 'reusable' | 'total'> | null;
  unreachable: Readonly<Record<string, string>>;
}>;

/** Null: done. Otherwise the reason why it was refused. */
export type RefusalReason = string | null;

/** A forward is not left over for certain while the servers have different `forwards`, so nobody is told to remove it. */
export const withOtherProfile = (status: ForwardStatus, profilesDiffer: () => boolean): ForwardStatus =>
  status.state === 'leftOver' && profilesDiffer()
    ? {
        ...status,
        why: "it is not in this server's profile, but the servers have different forwards",
        todo: 'Run `lockstep apply` on either server.',
      }
    : status;
