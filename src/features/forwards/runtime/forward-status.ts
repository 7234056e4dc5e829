/** The status of a forward, and the results of commands for it. */
import type { DiskSpace } from '../../../ports/index.ts';

/**
 * `runs`: messages are leaving, or none are queued. `waits`: see `why`; it retries. `stopped`: the same, and an
 * operator has to change something. `paused`: by an operator. `leftOver`: in no profile any more, but its messages are
 * still here. `stands by`: the other server forwards.
 */
export type ForwardState = 'runs' | 'waits' | 'stopped' | 'paused' | 'leftOver' | 'stands by';

export type ForwardStatus = Readonly<{
  name: string;
  state: ForwardState;
  /** Pair time (ms) since which the state has lasted. */
  since: number;
  /** The address in use, without a password; null if there is none. */
  to: string | null;
  /** False if the other system accepts no connection, or if this server is not active. */
  isConnected: boolean;
  /** False if its queue is not declared yet, so that published messages don't reach it. */
  isCollecting: boolean;
  /** Empty if it runs. */
  why: string;
  todo: string;
  waiting: number;
  waitingBytes: number;
  /** Pair time (ms) at which the oldest waiting message arrived; null if none waits, or if it is not known. */
  oldestAt: number | null;
  /** Messages per second in the last minute. */
  rate: number;
  /** Messages sent, and dropped for any reason, since this server became active. */
  sent: number;
  dropped: number;
  /** Messages that the other system has refused. They wait in the queue for dead letters. */
  aside: number;
  /** Time until the queue is full if the other system stays unreachable; null if it does not fill. */
  roomMs: number | null;
  /** Why the standby could not take it over, if this server is active. */
  blocked?: string;
  /** Which messages the other system has lost, if found in the last hour, and which subscriptions it refuses. */
  missing?: string;
  /** The queue that it reads. */
  queue?: string;
  /** Messages fetched since this server became active. Absent if it fetches none. */
  fetched?: number;
}>;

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
