/** A link is a producer, consumer or browser in any protocol. */
import type { LostConsumer } from '../../../core/broker/index.ts';
import type { Destination } from '../../../core/translation/index.ts';
import type { QueueHandle, SubscriptionName } from '../destinations.ts';
import type { Refusal } from './errors.ts';

/** What operators see. */
export type LinkView = Readonly<{
  name: string;
  role: 'producer' | 'consumer' | 'browser';
  /** As the client has written it; null for a producer that names a destination in each message. */
  address: string | null;
  /** The queue that it sends to or reads, which may be that of a subscription; otherwise null. */
  queue: string | null;
  selector: string | null;
  credit: number;
  /** Messages that a consumer has not acknowledged, or that are not stored yet for a producer. */
  unsettled: number;
}>;

/** The queue or topic that a link uses. */
export type LinkNode = Readonly<{
  /** Null for a producer that names a destination in each message. */
  destination: Destination | null;
  /** Null if the link uses no queue. */
  handle: QueueHandle | null;
  /** True if the link has created this temporary destination. */
  isDynamic?: boolean;
  subscription?: SubscriptionName;
}>;

export type NamedNode = LinkNode & Readonly<{ destination: Destination }>;

export interface Link {
  readonly node: LinkNode;
  readonly use: 'send' | 'receive';
  /** For a consumer: see `QueueConsumer.oldestOrder`. */
  readonly oldestOrder?: number;
  view(): LinkView;
  /** The server ends it, logs that and tells the client. */
  end(why: Refusal): void;
  /** Counts a failure for a consumer's oldest message. The link must end next. */
  onLost?(which: LostConsumer): void;
}
