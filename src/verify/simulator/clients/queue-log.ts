/** The log of one declared queue: what its publishers and readers know. The checkers compare the servers with it. */
import type { ServerName } from '../../../base/index.ts';
import { AmqpMessage, DESCRIPTOR } from '../../../core/amqp/index.ts';
import type { Broker, DeclaredQueue, DropReason, MessageContent } from '../../../core/broker/index.ts';
import type { SentMessage, SimTraffic } from './traffic.ts';

/** A client that reads the queue. */
export interface QueueReaderView {
  readonly clientId: string;
  /** The server to which it is or was connected. */
  readonly server: ServerName;
  /** The messages without an answer on this connection, by packet identifier. */
  readonly unacked: ReadonlyMap<number, SentMessage>;
  /** Since when it has been connected and subscribed; null while it is away. */
  readonly listensSince: number | null;
}

/** A reader has received a message. */
export type QueueReadEvent = Readonly<{ queue: QueueLog; reader: QueueReaderView; message: SentMessage }>;

/** A queue, declared or of a forward, whose messages must all be accounted for. */
export interface QueueAccount {
  readonly name: string;
  /** The reasons for which it may drop messages in this run. */
  readonly dropReasons: readonly DropReason[];
  /** True if it refuses messages when it is full. */
  readonly isRefusing?: boolean;
  /** The length at which it drops messages on arrival. */
  readonly dropsNewestAt: number;
  /** The messages that publishers have sent to it. */
  messages(): readonly SentMessage[];
  /** True if a reader or the destination has taken the message. */
  isConfirmed(id: string): boolean;
}

export class QueueLog implements QueueAccount {
  readonly dropReasons: readonly DropReason[];
  readonly dropsNewestAt = Infinity;
  readonly declared: DeclaredQueue;
  readonly readers: QueueReaderView[] = [];
  /** The messages that readers have acknowledged, by ID. */
  readonly acknowledged = new Set<string>();
  /** Since when the servers have the queue; null before that. */
  declaredAt: number | null = null;
  readonly #traffic: SimTraffic;
  readonly #isFor: (topic: string) => boolean;

  /** `isFor`: whether messages of this topic go to the queue. */
  constructor(
    declared: DeclaredQueue,
    traffic: SimTraffic,
    isFor: (topic: string) => boolean,
    dropReasons: readonly DropReason[] = [],
  ) {
    this.dropReasons = dropReasons;
    this.declared = declared;
    this.#traffic = traffic;
    this.#isFor = isFor;
  }

  get name(): string {
    return this.declared.name;
  }

  get isRefusing(): boolean {
    return this.declared.settings.bounds.whenFull === 'refuse';
  }

  /** Call this when the active server has committed something. */
  update({ queues }: Pick<Broker, 'queues'>, now: number): void {
    if (this.declaredAt === null && queues.get(this.name) !== null) this.declaredAt = now;
  }

  /** A pair that can declare its queues does so before it accepts the first message. */
  has({ topic, sentAt }: SentMessage): boolean {
    return sentAt !== null && this.declaredAt !== null && this.#isFor(topic);
  }

  isConfirmed(id: string): boolean {
    return this.acknowledged.has(id);
  }

  messages(): readonly SentMessage[] {
    return [...this.#traffic.messages.values()].filter((message) => this.has(message));
  }

  /** Returns the message with this payload; null if nobody has sent it. */
  messageOf(payload: string): SentMessage | null {
    const message = this.#traffic.messages.get(idIn(payload));
    return message?.payload === payload ? message : null;
  }
}

/** Returns the IDs of the messages in a queue of this broker. */
export const idsIn = ({ queues }: Pick<Broker, 'queues'>, name: string): string[] =>
  Array.from(queues.get(name)?.queue.since(0) ?? [], ({ message }) => idOfStored(message));

export const idOfStored = ({ header, payload }: Pick<MessageContent, 'header' | 'payload'>): string =>
  header === undefined ? idIn(Buffer.from(payload).toString()) : idOfAmqp(payload);

/** `sections`: an AMQP message whose body is the payload, as text or as bytes. */
export function idOfAmqp(sections: Uint8Array): string {
  const message = new AmqpMessage(sections);
  const body = message.reader(message.bodyStart, message.bodyEnd);
  return idIn(String(body.descriptor() === DESCRIPTOR.data ? body.binary() : body.text()));
}

/** Returns the ID of the message with this payload. */
export const idIn = (payload: string): string => payload.slice(0, Math.max(0, payload.indexOf('|')));
