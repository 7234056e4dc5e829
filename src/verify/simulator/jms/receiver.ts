/** A receiver on one connection. It prefetches messages, and its program sees them one at a time. */
import {
  amqpSource,
  OUTCOME_SYMBOLS,
  type AmqpClientLink,
  type AmqpSource,
} from '../../../core/amqp/index.ts';
import type { JmsSession } from './failover-connection.ts';
import type { JmsMessage } from './jms-log.ts';
import { decodeJmsMessage } from './message-bytes.ts';

const PREFETCHES = [1, 5, 100];
const WORK_MS_MAX = 40;

/** `id`: that of the delivery. */
export type JmsDelivery = Readonly<{ id: number; message: JmsMessage }>;

export class JmsReceiver {
  readonly #session: JmsSession;
  readonly #link: AmqpClientLink;
  readonly #prefetch: number;
  readonly #prefetched: Readonly<{ id: number; bytes: Buffer }>[] = [];
  #waiting: ((delivery: JmsDelivery) => void) | null = null;

  constructor(session: JmsSession, source: Partial<AmqpSource>, onAttach?: () => void) {
    this.#session = session;
    this.#prefetch = session.random.oneOf(PREFETCHES);
    this.#link = session.client.receiver(
      null,
      {
        ...session.linkEvents,
        onAttach: () => {
          this.#renewCredit();
          onAttach?.();
        },
        onMessage: (bytes, id) => {
          this.#prefetched.push({ id, bytes });
          this.#proceed();
        },
      },
      { name: 'receiver', source: amqpSource({ outcomes: Object.values(OUTCOME_SYMBOLS), ...source }) },
    );
  }

  get hasPrefetched(): boolean {
    return this.#prefetched.length > 0;
  }

  /** Waits for the next message. */
  next(onDelivery: (delivery: JmsDelivery) => void): void {
    this.#waiting = onDelivery;
    this.#proceed();
  }

  #proceed(): void {
    const onDelivery = this.#waiting;
    const next = onDelivery === null ? undefined : this.#prefetched.shift();
    if (onDelivery === null || next === undefined) return;
    this.#waiting = null;
    const { clientId, log, later } = this.#session;
    later(WORK_MS_MAX, () => {
      const { text, deliveryCount } = decodeJmsMessage(next.bytes);
      const copy = log.found(text);
      if (copy === null) return;
      log.events.note(`${clientId} received ${text} with delivery-count ${deliveryCount}`);
      log.events.onDelivery({ clientId, copy, isMarked: deliveryCount > 0 });
      this.#renewCredit();
      onDelivery({ id: next.id, message: copy.message });
    });
  }

  /** Acknowledges a message outside of any transaction. */
  acknowledge({ id, message }: JmsDelivery): void {
    message.isAcknowledged = true;
    this.#session.client.settle(id);
  }

  #renewCredit(): void {
    this.#session.client.flow(this.#link, Math.max(0, this.#prefetch - this.#prefetched.length));
  }
}
