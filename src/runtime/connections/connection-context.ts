/** The context of a connection: what it, its protocol and plugins need from the server. */
import type { Clock, Log, Random } from '../../base/index.ts';
import type { Broker, Op, OpOutcome, ForwardQueue, Session } from '../../core/broker/index.ts';
import type { Proposer } from '../proposals.ts';
import type { TrafficCounters } from '../sys/index.ts';
import type { ClientRegistry } from './client-registry.ts';
import type { Connection } from './connection.ts';
import type { DisconnectReason, ConnectionError } from './disconnect-reason.ts';
import type { ClientAdmission } from './client-admission.ts';
import type { DeniedPublishers } from './denied-publishers.ts';
import type { DeliveryBudget } from './delivery/delivery-budget.ts';
import type { MemoryAlarm } from './memory-alarm.ts';
import type { UploadGate } from './upload-gate.ts';
import type { WorkQueue } from './work-queue.ts';
import type { MemoryPool } from './memory-budget.ts';
import type { ConnectionOptions } from './options.ts';
import type { PairClock } from './pair-clock.ts';
import type { ProducerPacer } from './producer-pacer.ts';
import type { SpaceGate } from './space-gate.ts';
import type { TrafficTable } from './traffic/traffic-table.ts';

export interface ConnectionContext {
  readonly broker: Broker;
  readonly clientAdmission: ClientAdmission;
  readonly deniedPublishers: DeniedPublishers;
  /** The clients of the same protocol. */
  readonly clients: ClientRegistry;
  readonly clock: Clock;
  readonly pairClock: PairClock;
  readonly random: Random;
  readonly log: Log;
  readonly options: ConnectionOptions;
  readonly traffic: TrafficCounters;
  readonly trafficTable: TrafficTable;
  /**
   * Size of what clients sent before they left and is still to be processed, for all connections together.
   */
  readonly unprocessed: { bytes: number };
  /** The queue of connections that have something to process. */
  readonly readQueue: WorkQueue<() => void>;
  readonly pacer: ProducerPacer;
  readonly spaceGate: SpaceGate;
  readonly deliveryBudget: DeliveryBudget;
  readonly uploadGate: UploadGate;
  readonly memoryAlarm: MemoryAlarm;
  /** For subscriptions, producers and consumers. */
  readonly linkMemory: MemoryPool;
  /** See `MemoryGate.admit`. */
  readonly whyNoMemory: (op: Op) => string | null;
  /** The reads that wait for the end of backpressure, the oldest first. */
  readonly throttled: Set<() => void>;
  /**
   * Calls `done` when the operation is committed and applied, but not if this server stops being active
   * first.
   */
  readonly propose: (op: Op, done: ((outcome: OpOutcome) => void) | null, client?: Proposer) => void;
  /** As in `Proposals`. */
  proposeBatched(op: Op, done: ((outcome: OpOutcome) => void) | null, client?: Proposer): void;
  proposeConnect(op: Op, done: ((outcome: OpOutcome) => void) | null): void;
  proposeLater(op: Op, done: (() => void) | null): void;
  proposeExclusive(decide: () => readonly Op[], done: () => void, first?: Op): void;
  /** Returns true while nothing may be accepted from clients: see `Backpressure`. `read` is called afterwards. */
  isThrottling(): boolean;
  /** The same for acknowledgements and for clients with flow control, which are read for longer. */
  isOverloaded(): boolean;
  /** Not null while the standby or the disk can't keep up: see `Backpressure`. `read` is called afterwards. */
  congestion(): number | null;
  /** Returns true while nothing may be proposed, because this server is about to stop being active. */
  readonly isDraining: () => boolean;
  /**
   * Returns true while messages that must be stored can't be accepted. Everything else can. `read` is called
   * when this changes.
   */
  isDiskFull(): boolean;
  /** As `FormatsInUse.isCurrent`. */
  readonly isCurrent: () => boolean;
  /** From now on, the connection delivers from this session. */
  attached(session: Session, connection: Connection): void;
  /** The client is connected, and has no session. */
  identified(connection: Connection): void;
  /** Counts the clients of all protocols. `maximum`: the most at the same time, since this process started. */
  countClients(): Readonly<{ connected: number; maximum: number }>;
  /** From now on, this server reads a declared queue. `deliver` is called when there may be new messages. */
  addReader(reader: ForwardQueue, deliver: () => void): void;
  /** Proposes the consumers' outcomes so far, so that they come before the next proposal in the journal. */
  readonly flushAcknowledgements: () => void;
  /** Calls the connection's `deliver` when it has its turn. */
  deliverLater(connection: Connection): void;
  /** Logs a warning. The connection continues. */
  warn(connection: Connection, error: ConnectionError): void;
  /** The connection has ended. `reason`: as in `describeDisconnect`. `error`: what to warn about. */
  closed(
    connection: Connection,
    reason: DisconnectReason['type'] | null,
    error: ConnectionError | null,
  ): void;
}
