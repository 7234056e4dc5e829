/** What operators see and do with forwards. */
import type { TestResult } from '../../ports/index.ts';
import type { Disk } from './disk-share.ts';

/**
 * `runs`: messages are leaving, or none wait. `waits`: see `why`; it is tried again. `stopped`: the same, and somebody has to change something.
 * `paused`: by an operator. `leftOver`: in no profile any more, but its messages are still here. `stands by`: the other
 * server forwards.
 */
export type ForwardState = 'runs' | 'waits' | 'stopped' | 'paused' | 'leftOver' | 'stands by';

export type ForwardSight = Readonly<{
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
  /** Why this server could not reach the other system, if it is the standby; null if it can, or if it is not known. */
  unreachable: string | null;
  /** The same as reported by the standby, if this server is active. */
  blocked?: string;
  /** Which messages the other system has lost, if that was found in the last hour, and which subscriptions it refuses. */
  missing?: string;
}>;

/** What the active server must know about the standby. `unreachable`: the reasons, by the name of the forward. */
export type StandbyReport = Readonly<{ disk: Disk | null; unreachable: Readonly<Record<string, string>> }>;

/** Null: done. Otherwise the reason why it was refused. */
export type Word = string | null;

/** How many messages were moved. `isFull`: the others stay where they are, because there is no room for them. */
export type Moved = Readonly<{ messages: number; isFull: boolean }>;

export interface ForwardDesk {
  list(): readonly ForwardSight[];
  /** Gives the standby's report to the active server. Null: there is no standby. */
  report(): StandbyReport;
  hear(report: StandbyReport | null): void;
  pause(name: string, by: string, why: string): Promise<Word>;
  resume(name: string): Promise<Word>;
  /** Sets the oldest messages aside: those that arrived before `before`, or `count`. */
  skip(name: string, what: Readonly<{ before: number } | { count: number }>): Promise<Moved>;
  /** Queues the messages again that were set aside. */
  retryAside(name: string): Promise<Moved>;
  /** Removes them. Returns how many. */
  removeAside(name: string): Promise<number>;
  /** Removes the queue of a forward that no profile names, and the messages that were set aside. */
  end(name: string): Promise<Word>;
  /** Connects as an additional client, checks login and permissions, and sends nothing. */
  try(name: string): Promise<TestResult>;
}
