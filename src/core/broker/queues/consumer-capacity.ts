/**
 * Reports whether a consumer has the capacity for a message now. The connection of each protocol answers for its
 * client.
 */
import type { ProtocolName } from '../../../base/index.ts';
import type { Selector } from '../../selector/index.ts';
import type { Delivery } from '../operations/delivery.ts';
import type { Message, Qos } from '../operations/message.ts';
import type { HasActor } from '../operations/trail-notes.ts';

/** Who a consumer is, for operators. `forward`: present if it is one. Its `failure` returns why it is not sending. */
export type ConsumerClient = Readonly<{
  user: string | null;
  address: string | null;
  protocol?: ProtocolName;
  /** Returns what its own messages wait for, if the server has stopped reading from it. */
  whyNotRead?: () => string | null;
  /** Returns true if its connection has worked in an XA branch. */
  usesXa?: () => boolean;
  forward?: Readonly<{ name: string; failure: () => Readonly<{ why: string; todo: string }> | null }>;
}>;

/** Limits the messages that a consumer was assigned and has not sent yet. */
export interface DeliveryMemory {
  /** It gets no more before `sentAll`, or before its turn. */
  readonly isFull: boolean;
  /** It has as many deliveries without an outcome as the server has memory for. */
  readonly isAtShare?: boolean;
  /** Returns false if this message must wait for memory. It is then full, and the consumer calls `offer` when it has its turn. */
  admits(message: Message): boolean;
  assigned(message: Message): void;
  /** It has sent or given back all that it was assigned. */
  sentAll(): void;
}

/** The connection that delivers from a member's session, as seen by its groups. */
export interface Consumer {
  /** It gets only the messages that match. */
  readonly selector?: Selector | null;
  /** True if it gets copies, and the messages stay in the queue. */
  readonly isBrowser?: boolean;
  /** ActiveMQ's exclusive consumer. While a queue has such consumers, only the oldest of them gets messages. */
  readonly isSingleActive?: boolean;
  /** An exclusive consumer of AMQP 0-9-1. That protocol then refuses further ones. */
  readonly isSole?: boolean;
  /** True if it has credit only while its client asks for one message. No single active consumer keeps that from it. */
  readonly isPolling?: boolean;
  /** True if the dispatcher applies the setting `prefetchMax` to it: see prefetch-counts.ts. */
  readonly obeysPrefetchMax?: boolean;
  /** For operators. Absent for an MQTT session, whose connection is found by its client ID. */
  readonly client?: ConsumerClient | undefined;
  /** For the trail. */
  readonly identity?: HasActor | undefined;
  /** For operators: how an MQTT client reads the queue of its own session. Times are pair time (ms). */
  progress?(): Readonly<{
    inFlight: number;
    acknowledged: number;
    acknowledgedAt: number | null;
    holdsSince: number;
  }>;
  /** Returns true if it may get messages that are not stored: see direct-deliveries.ts. */
  takesDirect?: (() => boolean) | undefined;
  readonly memory?: DeliveryMemory;
  /** Replaces `hasCapacity(0)` for a message that is not queued. It can't wait for `memory`, so it would be dropped. */
  takesTransient?(): boolean;
  /**
   * Returns true if a message with this QoS could be sent immediately. The client must be reading and have no queued
   * messages of its own. With QoS 1 and 2, its window must also have capacity and a free number. After returning
   * false, the connection calls `offer` when this changes.
   */
  hasCapacity(granted: Qos): boolean;
  /** Returns true if the packet is not longer than the client accepts. */
  fits(delivery: Delivery): boolean;
}
