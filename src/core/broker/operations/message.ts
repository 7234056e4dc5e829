/**
 * A message in the broker, with one body that all its queues share. It is identified by the ID of its operation, so it
 * has the same name on both servers.
 */
import { ownCopy } from '../../../base/index.ts';

/**
 * 0: sent to connected clients only. 1: kept until the consumer has settled it. 2: the same, and never
 * delivered to it twice.
 */
export type Qos = 0 | 1 | 2;

export const lowerQos = (a: Qos, b: Qos): Qos => (a < b ? a : b);

/** Identifies an operation by its position in the journal: its entry's seq and its number within that entry, from 0. */
export type OpId = Readonly<{ seq: number; index: number }>;

/** The op ID of things that exist only once. */
export const NO_OP_ID: OpId = { seq: 0, index: 0 };

export const NO_PROPERTIES: Uint8Array = new Uint8Array(0);

/** The priority of a message that has none. Source: AMQP 1.0 §3.2.1. */
export const DEFAULT_PRIORITY = 4;

/** What the broker must know about a message of another protocol than MQTT. Needs journal and store format 4. */
export type MessageHeader = Readonly<{
  /** `amqp`: the payload has the sections from message-annotations to footer, as they arrived. */
  format: 'amqp';
  /** The sender's mark, for consumers and selectors. `qos` decides whether the message is kept. */
  isDurable: boolean;
  /** As it was sent, from 0 to 255. */
  priority: number;
  /** Pair time (ms) before which no consumer of a queue gets the message; null: no delay. */
  deliverAt: number | null;
  /** Its message group; null: none. */
  groupId: string | null;
}>;

/** What a publisher supplies, whether it arrives in an operation, as a will, or without the journal. */
export type MessageContent = Readonly<{
  address: string;
  payload: Uint8Array;
  qos: Qos;
  /** True if the message is kept for later subscribers. */
  isRetained: boolean;
  /**
   * Passed on unchanged with the payload: MQTT 5's payload format, content type, response topic, correlation
   * data and user properties. They are encoded as in a PUBLISH, without their length. Usually empty. Source:
   * MQTT 5.0 §3.3.2.3. With a `header`, only what the broker has added: the reply address and dead-letter properties.
   */
  properties: Uint8Array;
  /** Pair time (ms) from which the message is no longer delivered; null: never. */
  expiresAt: number | null;
  /** Pair time (ms) at which it was published. Set only for messages that go to a queue or a forward. */
  arrivedAt?: number | undefined;
  /** Absent in an MQTT message. If present, only `core/translation` can read the payload. Copy it with the payload. */
  header?: MessageHeader | undefined;
  /** The server has put it into a shared dead-letter queue, so no client has written its origin. Needs format 7. */
  hasTrustedOrigin?: true | undefined;
}>;

export type MessageTimes = Pick<MessageContent, 'arrivedAt' | 'expiresAt'> & Pick<MessageHeader, 'deliverAt'>;

const BLOCK_BYTES_MAX = 8 * 1024;

export class Message {
  readonly opId: OpId;
  readonly address: string;
  readonly qos: Qos;
  /** True if it was published as retained. Subscribers can ask to be told. */
  readonly isRetained: boolean;
  readonly expiresAt: number | null;
  readonly arrivedAt: number | undefined;
  readonly header: MessageHeader | undefined;
  readonly hasTrustedOrigin: true | undefined;
  /** Number of replicated queues and retained topics that hold the message and are not stored yet. */
  refs = 0;
  /** Number of its slots in queues that are only in memory (see local-queues.ts). */
  localRefs = 0;
  /** True if the stored state may have the message under a key of its own. */
  mayBeShared = false;
  #payload: Uint8Array;
  #properties: Uint8Array;
  #isCompact: boolean;

  /** `isCompact`: the content is not part of a larger buffer. */
  constructor(opId: OpId, content: MessageContent, isCompact = false) {
    this.#isCompact = isCompact;
    this.opId = opId;
    this.address = content.address;
    this.qos = content.qos;
    this.isRetained = content.isRetained;
    this.expiresAt = content.expiresAt;
    this.arrivedAt = content.arrivedAt;
    this.header = content.header;
    this.hasTrustedOrigin = content.hasTrustedOrigin;
    this.#payload = content.payload;
    this.#properties = content.properties;
  }

  /** A view into the journal entry it came with, until `compact`. */
  get payload(): Uint8Array {
    return this.#payload;
  }

  /** A view, like `payload`. */
  get properties(): Uint8Array {
    return this.#properties;
  }

  get isCompact(): boolean {
    return this.#isCompact;
  }

  /** What its publisher supplied, for another message. */
  get content(): MessageContent {
    const { address, payload, qos, isRetained, properties, expiresAt, arrivedAt, header } = this;
    const content = { address, payload, qos, isRetained, properties, expiresAt, arrivedAt, header };
    return this.hasTrustedOrigin ? { ...content, hasTrustedOrigin: true } : content;
  }

  /** From 0 to 9, the highest. */
  get priority(): number {
    return Math.min(this.header?.priority ?? DEFAULT_PRIORITY, 9);
  }

  get deliverAt(): number | null {
    return this.header?.deliverAt ?? null;
  }

  get groupId(): string | null {
    return this.header?.groupId ?? null;
  }

  /** Size of payload and properties. */
  get bytes(): number {
    return this.#payload.length + this.#properties.length;
  }

  hasExpired(now: number): boolean {
    return this.expiresAt !== null && this.expiresAt <= now;
  }

  /**
   * Copies the message out of its journal entry or its socket's buffer, so that a small message doesn't keep a large
   * batch in memory.
   */
  compact(): void {
    if (this.#isCompact) return;
    this.#isCompact = true;
    this.#payload = ownCopy(this.#payload);
    if (this.#properties.length > 0) this.#properties = ownCopy(this.#properties);
  }

  /** The same for neighbours in a queue, which leave together. They share small blocks without a gap, which is much faster. */
  static compactTogether(queued: Iterable<Readonly<{ message: Message }>>): void {
    let [run, bytes]: [Message[], number] = [[], 0];
    for (const { message } of queued) {
      if (message.#isCompact) continue;
      if (bytes + message.bytes > BLOCK_BYTES_MAX) {
        Message.#share(run, bytes);
        [run, bytes] = [[], 0];
      }
      run.push(message);
      bytes += message.bytes;
    }
    Message.#share(run, bytes);
  }

  static #share(run: readonly Message[], bytes: number): void {
    if (run.length < 2) return run[0]?.compact();
    const block = Buffer.allocUnsafeSlow(bytes);
    let at = 0;
    const moved = (view: Uint8Array): Uint8Array => {
      block.set(view, at);
      return block.subarray(at, (at += view.length));
    };
    for (const message of run) {
      message.#isCompact = true;
      message.#payload = moved(message.#payload);
      if (message.#properties.length > 0) message.#properties = moved(message.#properties);
    }
  }
}
