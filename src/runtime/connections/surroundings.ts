/** The context of a connection: what it, its protocol and plugins need from the server. */
import type { Clock, Log, Random } from '../../base/index.ts';
import type { Broker, Op, Outcome, Session } from '../../core/broker/index.ts';
import type { Traffic } from '../sys/index.ts';
import type { Clients } from './clients.ts';
import type { Connection } from './connection.ts';
import type { Ending, Fault } from './ending.ts';
import type { Entrance } from './entrance.ts';
import type { Line } from './line.ts';
import type { ConnectionOptions } from './options.ts';
import type { PairClock } from './pair-clock.ts';

export interface Surroundings {
  readonly broker: Broker;
  readonly entrance: Entrance;
  /** The clients of the same protocol. */
  readonly clients: Clients;
  readonly clock: Clock;
  readonly pairClock: PairClock;
  readonly random: Random;
  readonly log: Log;
  readonly options: ConnectionOptions;
  readonly traffic: Traffic;
  /**
   * Size of what clients sent before they left and is still to be processed, for all connections together.
   */
  readonly left: { bytes: number };
  /** The queue of connections that have something to process. */
  readonly reading: Line<() => void>;
  /**
   * Calls `done` when the operation is committed and applied, but not if this server stops being active
   * first.
   */
  propose(op: Op, done: ((outcome: Outcome) => void) | null): void;
  /** As in `Proposals`. */
  proposeWithOthers(op: Op, done: ((outcome: Outcome) => void) | null): void;
  proposeInCrowd(op: Op, done: ((outcome: Outcome) => void) | null): void;
  proposeLater(op: Op, done: (() => void) | null): void;
  /** Returns true while nothing may be accepted from clients: see `Backpressure`. `read` is called afterwards. */
  isHoldingBack(): boolean;
  /** Returns true while nothing may be proposed, because this server is about to stop being active. */
  isDraining(): boolean;
  /**
   * Returns true while messages that must be stored can't be accepted. Everything else can. `read` is called
   * when this changes.
   */
  lacksRoom(): boolean;
  /** From now on, the connection delivers from this session. */
  attached(session: Session, connection: Connection): void;
  /** From now on, this server reads a declared queue. `deliver` is called when there may be new messages. */
  reads(reader: Session, deliver: () => void): void;
  /** Messages may be ready for other connections. */
  deliverReady(): void;
  /** Logs a warning. The connection continues. */
  warn(connection: Connection, fault: Fault): void;
  /** The connection has ended. `reason`: as in `describeDisconnect`. `error`: what to warn about. */
  closed(connection: Connection, ending: Ending['type'] | null, fault: Fault | null): void;
}
