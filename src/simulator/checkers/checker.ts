/**
 * The interface of a checker: the data that it can read, and the events that it can handle. Each handler returns a
 * violation or null.
 */
import type { LogLine } from '../../base/index.ts';
import type { Stamp } from '../../core/pair/index.ts';
import type { Mortal } from '../clients/mortal.ts';
import type { QueueLog, Reading } from '../clients/queue-log.ts';
import type { Received, SentMessage, Traffic } from '../clients/traffic.ts';
import type { SimForward } from '../forwards/sim-forward.ts';
import type { SimPair } from '../pair/sim-pair.ts';
import type { Server } from '../../runtime/server/index.ts';

export type Sight = Readonly<{
  pair: SimPair;
  traffic: Traffic;
  mortals: readonly Pick<Mortal, 'wills'>[];
  /** The queues that the servers must have declared. */
  queues: readonly QueueLog[];
  forwards: readonly SimForward[];
  /** Returns true if a disk has been full or nearly full in this run. */
  hasLackedSpace: () => boolean;
}>;

export type Fault = string | null;

export interface Checker {
  /** The guarantee that it checks, as a sentence. */
  readonly promise: string;
  /** A server's state machine has taken a step. */
  stepped?(server: Server): Fault;
  /** An active server has committed everything through `stamp`. */
  committed?(server: Server, stamp: Stamp): Fault;
  received?(received: Received): Fault;
  /** A reader of a declared queue has received a message. */
  read?(reading: Reading): Fault;
  /** A server has logged a line. */
  said?(line: LogLine): Fault;
  /** This message with QoS 1 was published while all other clients were silent, and there was time to deliver it. */
  wasSilent?(message: SentMessage): Fault;
  /** The faults have stopped, the pair has recovered, and another second has passed for the forwards. */
  waited?(faultsEndedAt: number): Fault;
  /** The faults have stopped, the pair has recovered and all queues are empty. */
  ended?(): Fault;
}
