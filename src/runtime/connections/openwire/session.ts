/** One session of an OpenWire client: its producers and consumers, and the messages that it sends. */
import { ownCopy } from '../../../base/index.ts';
import {
  fromOpenWire,
  idText,
  markIn,
  type CommandOf,
  type OpenWireMessage,
} from '../../../core/openwire/index.ts';
import { writtenText, type Destination, type WrittenAddress } from '../../../core/translation/index.ts';
import type { Submission } from '../../../core/broker/index.ts';
import { CONVERT_PREFIX } from '../../../core/selector/index.ts';
import { isQueue } from '../jms/addressing.ts';
import {
  DELETED,
  EndedDestination,
  messageTooLarge,
  overLimit,
  quoted,
  Refusal,
  unsupported,
} from '../jms/errors.ts';
import type { Link, LinkNode } from '../jms/link.ts';
import { openConsumer, openProducer, readSelector, whyNoConsumer } from '../jms/open-link.ts';
import type { SendQueue } from '../jms/send-queue.ts';
import { queueSentTo } from '../jms/send-rules.ts';
import type { ClientTransaction } from '../jms/transactions.ts';
import { connectionError } from './answers.ts';
import { Consumer } from './consumer.ts';
import type { OpenWireHost } from './host.ts';
import { ProducerWindow } from './producer-window.ts';

const RESEND_ID_LENGTH_MAX = 512;
/** The servers remember the IDs of this many times the sends that were in flight together. A bridge gets the most. */
const [WINDOW_FACTOR, WINDOW_MAX] = [16, 20_000] as const;
/** With `trackMessages`, the client also repeats its last sends that have an answer. ActiveMQ remembers this many. */
const WINDOW_MIN = 2_048;

const NO_BLOBS = unsupported('blob messages', 'Send a BytesMessage, or the URL of the file as text');

export type SentMessage = OpenWireMessage | CommandOf<'BlobMessage' | 'Oversized'>;

export class Session {
  readonly consumers = new Map<number, Consumer>();
  readonly sends: SendQueue;
  readonly #host: OpenWireHost;
  readonly #producers = new Map<number, Link & Readonly<{ window: ProducerWindow | null }>>();

  constructor(host: OpenWireHost) {
    this.#host = host;
    this.sends = host.flow.createSendQueue(host.client);
  }

  addProducer(info: CommandOf<'ProducerInfo'>): void {
    const { client, flow, answer } = this.#host;
    const { session, value } = info.producerId;
    const { commandBytes } = flow;
    if (this.#producers.has(value)) return answer(info);
    const address = info.destination && writtenText(info.destination);
    const resume = flow.pause();
    const refuse = (why: Refusal): void => {
      this.sends.session.onSendRefused(why);
      answer(info, why);
      resume();
    };
    const accept = (node: LinkNode): boolean => {
      const view = () =>
        ({
          name: `producer ${session}:${value}`,
          role: 'producer',
          address,
          queue: queueSentTo(node),
          selector: null,
          credit: this.sends.waitsForSpace ? 0 : 1,
          unsettled: this.sends.length,
        }) as const;
      // The client can't be told of its end. Each of its messages is checked anyway.
      const producer = {
        use: 'send',
        node,
        view,
        end: () => undefined,
        window: info.windowSize > 0 ? new ProducerWindow(this.#host, info) : null,
      } as const;
      this.#producers.set(value, producer);
      client.add(producer, commandBytes);
      answer(info);
      resume();
      return true;
    };
    const max = client.context.amqp.linksMax;
    if (client.producers >= max)
      return refuse(overLimit(`the connection has ${max} producers (amqp.linksMax). Close some`));
    const destination =
      client.whyNoLink(commandBytes) ?? (info.destination && this.#resolveProducer(info.destination));
    if (destination instanceof Refusal) refuse(destination);
    else if (destination === null) accept({ destination, handle: null });
    else
      openProducer(
        client,
        destination,
        { isWanted: () => client.connection.isOpen, refuse, onDeleted: () => undefined },
        accept,
      );
  }

  /** Returns null for a list whose destinations it may all use. */
  #resolveProducer(to: WrittenAddress): Destination | Refusal | null {
    const { addressing } = this.#host.client;
    const resolve = (address: string) => addressing.resolve(address, null, 'send', true);
    const list = addressing.listAt(to);
    if (list === null) return resolve(writtenText(to));
    return list instanceof Refusal ? list : (list.map(resolve).find((one) => one instanceof Refusal) ?? null);
  }

  removeProducers(values: Iterable<number> = this.#producers.keys()): void {
    for (const value of values) {
      const producer = this.#producers.get(value);
      this.#producers.delete(value);
      producer?.window?.stopRefund();
      producer?.node.handle?.release();
      if (producer !== undefined) this.#host.client.remove(producer);
    }
  }

  addConsumer(info: CommandOf<'ConsumerInfo'>): void {
    const host = this.#host;
    const { client } = host;
    const { consumerId, subscriptionName: name } = info;
    if (this.consumers.has(consumerId.value)) return host.answer(info);
    const resume = host.flow.pause();
    const end = (why: Refusal): void => {
      this.consumers.get(consumerId.value)?.close('interrupted');
      if (this.consumers.delete(consumerId.value)) client.report(why);
      host.write({ kind: 'ConsumerControl', consumerId, destination: info.destination, close: true });
      host.write(connectionError(why));
    };
    const refuse = (why: Refusal): void => {
      host.answer(info, why);
      // The client may ignore the answer, if it had this consumer before a failover.
      if (host.replay.mayGoOn) end(why);
      resume();
    };
    const accept = (consumer: Consumer): void => {
      this.consumers.set(consumerId.value, consumer);
      host.answer(info);
      resume();
    };
    const address = writtenText(info.destination);
    const destination =
      whyNoConsumer(client) ??
      client.whyNoLink(host.flow.commandBytes) ??
      client.addressing.resolve(address, null, 'receive');
    if (destination instanceof Refusal) return refuse(destination);
    const subscription =
      name === null ? null : { owner: client.owner, name, isGlobal: false, isDurable: true, isShared: false };
    const selector = readSelector(
      client,
      selectorOf(info, destination),
      { destination, subscription },
      address,
    );
    if (selector instanceof Refusal) return refuse(selector);
    if (info.isRetroactive)
      client.addressing.warn(
        `a retroactive consumer of ${quoted(address)}`,
        'it gets no earlier messages. Use a durable subscription',
      );
    if (info.priority !== 0)
      client.addressing.warn(
        `a consumer priority for ${quoted(address)}`,
        'all consumers take turns. Use an exclusive consumer',
      );
    const create = (node: LinkNode): Consumer =>
      new Consumer(host, this.sends.session, node, info, { accept, end });
    openConsumer(
      client,
      { destination, selector, isNoLocal: info.isNoLocal, subscription, create },
      { isWanted: () => client.connection.isOpen, refuse, onDeleted: () => end(DELETED) },
    );
  }

  /** `transaction`: null if the message is in none, the refusal if that is not open, and `repeated` if the pair has the message. */
  send(message: SentMessage, transaction: ClientTransaction | Refusal | 'repeated' | null): void {
    const { client, flow, answer, isBridge } = this.#host;
    const { traffic, pairClock, amqp } = client.context;
    const { producerId, responseRequired } = message;
    const bytes =
      'content' in message ? (message.content?.length ?? 0) + (message.properties?.length ?? 0) : 0;
    const sentAt = pairClock.now();
    traffic.messagesIn += 1;
    traffic.payloadIn += bytes;
    client.connection.traffic.received(bytes, sentAt);
    const window = responseRequired ? null : this.#producers.get(producerId.value)?.window;
    window?.stopRefund();
    const done = (refused: Refusal | null): void => {
      window?.acknowledge(message.kind === 'Oversized' ? message.size : bytes);
      // An ExceptionListener often closes the connection. That is too much for a late reply, or if the commit will fail.
      if (refused === null || responseRequired) answer(message, refused);
      else if (transaction !== null) client.report(refused);
      else if (refused instanceof EndedDestination) client.discard(refused);
      else answer(message, refused);
    };
    if (transaction === 'repeated') return done(null);
    if (transaction instanceof Refusal) {
      // Its program would roll back and try again at once, and that too would count as a replay.
      const waits = responseRequired && message.transactionId?.kind === 'XaTransactionId';
      return waits ? this.#host.replay.afterBranches(() => done(transaction)) : done(transaction);
    }
    if (transaction !== null) return done(transaction.send(this.#admit(message, sentAt)));
    const needed = Math.max(amqp.credit, WINDOW_MIN, WINDOW_FACTOR * this.sends.length);
    const ids = isBridge ? WINDOW_MAX : Math.min(needed, WINDOW_MAX);
    if (ids > client.sender.window) client.sender = { ...client.sender, window: ids };
    // Views would keep the bytes of other clients in memory while it waits.
    if (this.sends.waitsForSpace && 'content' in message) {
      const { content, properties } = message;
      message = {
        ...message,
        content: content && ownCopy(content),
        properties: properties && ownCopy(properties),
      };
    }
    flow.enqueue(this.sends, {
      bytes: flow.commandBytes,
      admit: () => this.#admit(message, sentAt),
      isRepeated: responseRequired,
      mayGoDirect: !responseRequired && !isBridge,
      done,
    });
  }

  #admit(message: SentMessage, sentAt: number): Submission[] | Refusal {
    const { client, isBridge, info } = this.#host;
    const { messageSizeMax } = client.context.amqp;
    if (message.kind === 'BlobMessage') return NO_BLOBS;
    if (message.kind === 'Oversized') return messageTooLarge(message.size, messageSizeMax);
    const to = writtenText(message.destination);
    const mayBeRepeated = message.responseRequired || info.isFaultTolerant;
    const id = mayBeRepeated ? message.messageId && idText(message.messageId) : null;
    // ActiveMQ may have one message in several queues.
    const resendId =
      id === null || id.length > RESEND_ID_LENGTH_MAX ? undefined : isBridge ? `${id} ${to}` : id;
    const isTransacted = message.transactionId !== null;
    const terms = {
      isAwaited: message.responseRequired,
      isTransacted,
      resendId,
      mark: markIn(message),
      // No other bridge has transactions.
      isMoved: isBridge && isTransacted,
    };
    return this.sends.rules.admitJms(
      message.destination,
      () => fromOpenWire(message, messageSizeMax, isBridge),
      sentAt,
      terms,
    );
  }
}

/** ActiveMQ also applies `noLocal` to a queue. The ID of a message starts with that of its connection. */
function selectorOf(
  { selector, isNoLocal, consumerId }: CommandOf<'ConsumerInfo'>,
  from: Destination,
): string {
  const text = selector ?? '';
  if (!isNoLocal || !isQueue(from)) return text;
  const own = `JMSMessageID LIKE '${consumerId.connection.replace(/[!%_]/g, '!$&').replaceAll("'", "''")}:%' ESCAPE '!'`;
  const prefix = text.startsWith(CONVERT_PREFIX) ? CONVERT_PREFIX : '';
  const condition = text.slice(prefix.length).trim();
  return `${prefix}${condition && `(${condition}) AND `}(JMSMessageID IS NULL OR NOT ${own})`;
}
