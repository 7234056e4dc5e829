/**
 * The interface of a checker: the data that it can read, and the events that it can handle. Each handler returns a
 * violation or null.
 */
import type { LogLine, ServerName } from '../../../base/index.ts';
import type { Stamp } from '../../../core/pair/index.ts';
import type { SimArchive } from '../archive/sim-archive.ts';
import type { ClientActions } from '../clients/client-actions.ts';
import type { WillClient } from '../clients/will-client.ts';
import type { QueueLog, QueueReadEvent } from '../clients/queue-log.ts';
import type { QueueCommandEvent } from '../clients/queue-operator.ts';
import type { ReceivedMessage, SentMessage, SimTraffic } from '../clients/traffic.ts';
import type { SimForward } from '../forwards/sim-forward.ts';
import type { JmsDeliveryEvent, JmsLog, JmsQueued } from '../jms/jms-log.ts';
import type { OrderClients } from '../orders/order-clients.ts';
import type { OrderEvent } from '../orders/order-log.ts';
import type { OrderChanges } from '../orders/order-places.ts';
import type { SimPair } from '../pair/sim-pair.ts';
import type { RoutingModel } from '../jms/routing-model.ts';
import type { ServerCore } from '../../../runtime/server/index.ts';

export type CheckerView = Readonly<{
  pair: SimPair;
  traffic: SimTraffic;
  /** Null if the servers write no trail. */
  actions: ClientActions | null;
  /** Null in the same runs. */
  archive: SimArchive | null;
  willClients: readonly Pick<WillClient, 'wills'>[];
  /** The queues that the servers must have declared. */
  queues: readonly QueueLog[];
  /** The queue that an operator manages; null if there is none in this run. */
  managedQueue: QueueLog | null;
  forwards: readonly SimForward[];
  /** Null if the run has no JMS programs. */
  jms: JmsLog | null;
  /** Null if the run has no AMQP 0-9-1 program. */
  routing: RoutingModel | null;
  /** Null if the run has no failing programs. */
  orders: OrderClients | null;
  /** Null if both servers have this release from the start. */
  upgrade: Readonly<{ step: 'forbidden' | 'allowed' | 'commanded' }> | null;
  /** Returns true if a clock was changed or stopped in this run, so that pair time may jump at a restart. */
  mayTimeJump: () => boolean;
  /** Returns true if a disk has been full or nearly full in this run. */
  wasDiskFull: () => boolean;
}>;

/** What is measured from outside the servers during a lasting fault. */
export type LastingSample = Readonly<{
  /** How long the oldest entry on the active server's disk has waited for its commit. */
  entryWaitMs: number;
  /** How long nothing has been committed although an entry is waiting. */
  stalledMs: number;
  /** How long a publisher has waited for the acknowledgement of a small message. */
  publisherWaitMs: number;
  /** The setting that limits these waits during this fault; null if none does. */
  limit: 'ackTimeout' | 'ackDelayMax' | null;
  /** True if the line is slow, and both servers must tolerate that. */
  isOnlySlow: boolean;
  isProtected: () => boolean;
  /** Set from the kill of a server in a PROTECTED pair until nothing of the service is `missing`. */
  killed: Readonly<{ server: ServerName; agoMs: number; missing: string }> | null;
}>;

export type InvariantViolation = string | null;

export interface Checker {
  /** The guarantee that it checks, as a sentence. */
  readonly guarantee: string;
  /** A server's state machine has taken a step. */
  onTransition?(server: ServerCore): InvariantViolation;
  /** An active server has committed everything through `stamp`. */
  onCommit?(server: ServerCore, stamp: Stamp): InvariantViolation;
  onReceived?(onReceived: ReceivedMessage): InvariantViolation;
  /** A reader of a declared queue has received a message. */
  onRead?(reading: QueueReadEvent): InvariantViolation;
  /** An operator's command for a queue has reached its next stage. */
  onQueueCommand?(event: QueueCommandEvent): InvariantViolation;
  /** A JMS program has seen a message. */
  onJmsDelivery?(event: JmsDeliveryEvent): InvariantViolation;
  /** The faults have stopped, and the JMS programs have finished their work. `queued`: what the queues still have. */
  onJmsEnd?(queued: JmsQueued): InvariantViolation;
  /** A worker has seen an order. */
  onOrder?(event: OrderEvent): InvariantViolation;
  /** An active server has applied entries. */
  onOrdersChanged?(changes: OrderChanges): InvariantViolation;
  /** The faults have stopped, and the failing programs have finished their work or have had enough time for it. */
  onOrdersEnd?(): InvariantViolation;
  /** Some more time has passed during a lasting fault. */
  onLastingSample?(sample: LastingSample): InvariantViolation;
  /** A server's process has exited, without being killed. */
  onExit?(server: ServerName, why: string): InvariantViolation;
  /** A server has logged a line. */
  onLog?(line: LogLine): InvariantViolation;
  /** This message with QoS 1 was published while all other clients were silent, and there was time to deliver it. */
  onQuietPublish?(message: SentMessage): InvariantViolation;
  /** The faults have stopped, the pair has recovered, and another second has passed for the forwards. */
  onForwardPoll?(faultsEndedAt: number): InvariantViolation;
  /** The faults have stopped, the pair has recovered and all queues are empty. */
  onEnd?(): InvariantViolation;
}
