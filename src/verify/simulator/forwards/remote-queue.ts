/**
 * A queue at another AMQP broker, from which a forward fetches. To the checkers it is a publisher with QoS 1: it sends a
 * message again until that is accepted. Its messages have priorities, and some expire.
 */
import { assert, type Clock } from '../../../base/index.ts';
import { amqp, AmqpWriter, DESCRIPTOR, type OutgoingLink } from '../../../core/amqp/index.ts';
import { DEFAULT_PRIORITY } from '../../../core/broker/index.ts';
import type { Forwarding } from '../../../features/forwards/ports.ts';
import type { SentMessage } from '../clients/traffic.ts';
import type { LocalClock } from '../time/local-clock.ts';
import type { SimRandom } from '../time/sim-random.ts';
import { dialFrom } from './endpoint.ts';
import { SimAmqpBroker, type BrokerSide } from './sim-amqp-broker.ts';

const BURST = { pauseMsMax: 4_000, messagesMax: 8 };
const PARTS = { priority: 0.4, expiry: 0.2 };
const EXPIRY_SECONDS_MAX = 10;

export type RemoteMessage = SentMessage & Readonly<{ priority: number }>;

export class RemoteQueue {
  readonly messages = new Map<string, RemoteMessage>();
  /** The messages that the pair has accepted before they were in its queue. */
  readonly acceptedEarly: string[] = [];
  readonly broker: SimAmqpBroker;
  readonly #clock: Clock;
  readonly #isCommitted: (id: string) => boolean;
  /** The messages that no link has. */
  readonly #ready: RemoteMessage[] = [];
  readonly #links = new Map<OutgoingLink<RemoteMessage>, BrokerSide>();

  constructor(clock: Clock, isCommitted: (id: string) => boolean) {
    this.#clock = clock;
    this.#isCommitted = isCommitted;
    this.broker = new SimAmqpBroker(clock, {
      outgoing: (link, side) => this.#attach(link, side),
    });
  }

  port(process: LocalClock): Pick<Forwarding, 'dial'> {
    return dialFrom(process, async (_, events) => this.broker.connect(events));
  }

  /** Adds bursts of messages for as long as the condition is true. */
  fillWhile(condition: () => boolean, random: SimRandom): void {
    if (!condition()) return;
    for (let left = 1 + random.below(BURST.messagesMax); left > 0; left -= 1) {
      const number = this.messages.size + 1;
      const id = `fetched:${number}`;
      const message: RemoteMessage = {
        ...{ id, number, publisher: 'fetched', topic: '', payload: `${id}|`, qos: 1, isRetained: false },
        ...{ sentAt: null, isSentAgain: false, isAcknowledged: false, canBeRefused: false, isRefused: false },
        ...(random.chance(PARTS.expiry) ? { expirySeconds: 1 + random.below(EXPIRY_SECONDS_MAX) } : {}),
        priority: random.chance(PARTS.priority) ? random.below(10) : DEFAULT_PRIORITY,
      };
      this.messages.set(id, message);
      this.#ready.push(message);
    }
    this.#sendSoon();
    this.#clock.after(random.unit() * BURST.pauseMsMax, () => this.fillWhile(condition, random));
  }

  #attach(link: OutgoingLink<RemoteMessage>, side: BrokerSide): void {
    const requeue = (messages: readonly RemoteMessage[]): void => {
      this.#ready.unshift(...messages);
      this.#sendSoon();
    };
    this.#links.set(link, side);
    link.accept(
      {},
      {
        flow: () => this.#sendSoon(),
        outcome: ({ context: message }, outcome) => {
          assert(outcome?.type !== 'rejected', 'a forward has rejected a good message, which deletes it');
          if (outcome?.type !== 'accepted') return requeue([message]);
          message.isAcknowledged = true;
          if (!this.#isCommitted(message.id)) this.acceptedEarly.push(message.id);
        },
        detached: (_, open) => {
          this.#links.delete(link);
          requeue(open);
        },
      },
    );
  }

  #sendSoon(): void {
    for (const [link, { later }] of this.#links) later(0, () => this.#send(link));
  }

  #send(link: OutgoingLink<RemoteMessage>): void {
    while (link.canSend) {
      const message = this.#ready.shift();
      if (message === undefined) return link.drained();
      const { priority, expirySeconds, payload } = message;
      message.isSentAgain = message.sentAt !== null;
      message.sentAt ??= this.#clock.now();
      const ttl = expirySeconds === undefined ? null : amqp.uint(1_000 * expirySeconds);
      const writer = new AmqpWriter();
      writer.descriptor(DESCRIPTOR.header).value(amqp.list([true, amqp.ubyte(priority), ttl]));
      link.send([writer.descriptor(DESCRIPTOR.amqpValue).value(payload).take()], message);
    }
  }
}
