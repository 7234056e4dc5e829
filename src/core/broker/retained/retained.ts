/**
 * Stores the last retained message of each address for later subscribers. An expired message stays until an operation
 * deletes it, but is not delivered. All of them are in memory, because any new subscription may need any of them.
 * Source: MQTT-3.3.1-5 to MQTT-3.3.1-11; MQTT 5.0 §3.3.2.3.3.
 */
import { ByteReader, ByteWriter } from '../../../base/index.ts';
import { keyOf } from '../checkpoint/keys.ts';
import type { Ledger } from '../checkpoint/ledger.ts';
import { decodeContent, encodeContent } from '../operations/content-codec.ts';
import { Message, type Place } from '../operations/message.ts';
import { TopicTree } from '../topics/topic-tree.ts';
import { inOrderOfPublication } from './publication-order.ts';

/** Limits for retained messages. */
export type RetainedBounds = Readonly<{
  messages: number;
  /** Includes topics, payloads and properties. */
  bytes: number;
  /** Maximum number of messages of one publisher. */
  perClient: number;
}>;

/** What the limits need to know of a new retained message. `bytes`: size of payload and properties. */
export type Retaining = Readonly<{ address: string; bytes: number; publisher: string }>;

/** `publisher`: the client that published the message; null if unknown. */
type Kept = Readonly<{ message: Message; publisher: string | null }>;

export class Retained {
  readonly #messages = new TopicTree<Kept>();
  #bytes = 0;
  /** Number of messages by publisher. */
  readonly #byPublisher = new Map<string, number>();
  /** Messages with an expiry time, and the position of the current round through them. */
  readonly #expiring = new Set<Message>();
  #round = this.#expiring.values();
  /** Messages that no checkpoint has stored. */
  readonly #fresh = new Set<Kept>();
  /** Messages stored under keys of their own, which they share with queues. */
  readonly #shared = new Set<Message>();
  readonly #ledger: Ledger;

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  get count(): number {
    return this.#messages.size;
  }

  /** Includes topics, payloads and properties. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Returns the limit that this message would exceed; null if it may be retained. A message that replaces
   * another one uses its space. Call this before proposing. Messages proposed but not yet applied are not
   * counted, so the limits may be exceeded by these.
   */
  excess({ address, bytes, publisher }: Retaining, bounds: RetainedBounds): keyof RetainedBounds | null {
    const former = this.#messages.get(address);
    if (former === undefined && this.count >= bounds.messages) return 'messages';
    const freed = former === undefined ? 0 : sizeOf(former.message);
    if (this.#bytes - freed + address.length + bytes > bounds.bytes) return 'bytes';
    const isOwn = former?.publisher === publisher;
    return !isOwn && (this.#byPublisher.get(publisher) ?? 0) >= bounds.perClient ? 'perClient' : null;
  }

  /** Replaces the retained message of the address. An empty payload deletes it. */
  set(message: Message, publisher: string | null): void {
    this.#take(message.address);
    if (message.payload.length === 0) return;
    this.#fresh.add(this.#put(message, publisher));
    this.#ledger.began({ message, bytes: message.bytes });
  }

  /** True if any retained message has an expiry time. */
  get hasExpiring(): boolean {
    return this.#expiring.size > 0;
  }

  /**
   * Returns the addresses of messages that have expired at `now` (pair time). It checks the next `count`
   * messages with an expiry time, so repeated calls go round all of them.
   */
  expired(now: number, count: number): readonly string[] {
    const found: string[] = [];
    for (let left = Math.min(count, this.#expiring.size); left > 0; left -= 1) {
      let next = this.#round.next();
      if (next.done === true) {
        this.#round = this.#expiring.values();
        next = this.#round.next();
      }
      if (next.value?.hasExpired(now) === true) found.push(next.value.address);
    }
    return found;
  }

  /** Deletes the address' message if it has expired at `at` (pair time). */
  expire(address: string, at: number): void {
    if (this.#messages.get(address)?.message.hasExpired(at) === true) this.#take(address);
  }

  #take(address: string): void {
    const former = this.#messages.get(address);
    if (former === undefined) return;
    const { message } = former;
    this.#messages.delete(address);
    this.#bytes -= sizeOf(message);
    this.#count(former, -1);
    this.#expiring.delete(message);
    if (this.#fresh.delete(former)) {
      this.#ledger.gone({ message, bytes: message.bytes });
      return;
    }
    this.#ledger.drop(keyOf('retained', message.place));
    if (this.#shared.delete(message)) this.#ledger.bodies.release(message.place);
  }

  /** Restores a message from the stored state. */
  restore(place: Place, { message, publisher }: StoredRetained): void {
    const kept = message ?? this.#ledger.bodies.get(place);
    this.#put(kept, publisher);
    if (message === null) this.#shared.add(kept);
  }

  #put(message: Message, publisher: string | null): Kept {
    const kept = { message, publisher };
    this.#messages.set(message.address, kept);
    this.#bytes += sizeOf(message);
    this.#count(kept, 1);
    if (message.expiresAt !== null) this.#expiring.add(message);
    return kept;
  }

  #count({ publisher }: Kept, change: 1 | -1): void {
    if (publisher === null) return;
    const count = (this.#byPublisher.get(publisher) ?? 0) + change;
    if (count === 0) this.#byPublisher.delete(publisher);
    else this.#byPublisher.set(publisher, count);
  }

  /** The retained message of this address; null if there is none. */
  at(address: string): Message | null {
    return this.#messages.get(address)?.message ?? null;
  }

  /**
   * Returns the matching messages in order of publication. Subscribers get them in this order, on both
   * servers and after loading.
   */
  matching(filter: string): readonly Message[] {
    return inOrderOfPublication(this.#messages.matching(filter).map(({ message }) => message));
  }

  /** Returns all messages, in no particular order. */
  all(): Iterable<Kept> {
    return this.#messages.all();
  }

  /** Adds the changes since the last checkpoint to the checkpoint tracker. */
  collect(): void {
    for (const { message, publisher } of this.#fresh) {
      message.compact();
      const isShared = this.#ledger.storesHolder(message);
      if (isShared) this.#shared.add(message);
      this.#ledger.put(keyOf('retained', message.place), retainedValue(publisher, isShared ? null : message));
    }
    this.#fresh.clear();
  }
}

const sizeOf = ({ address, bytes }: Message): number => address.length + bytes;

/**
 * `publisher`: the client that published the message; null if unknown. `message`: null if it has a key of its
 * own.
 */
export type StoredRetained = Readonly<{ publisher: string | null; message: Message | null }>;

export function retainedValue(publisher: string | null, message: Message | null): Buffer {
  const size = message === null ? 0 : message.address.length + message.bytes;
  const writer = new ByteWriter(64 + size).text(publisher ?? '');
  if (message !== null) encodeContent(writer, message);
  return writer.taken();
}

export function retainedFrom(place: Place, value: Buffer): StoredRetained {
  const reader = new ByteReader(value);
  const publisher = reader.text();
  const message = reader.left === 0 ? null : new Message(place, decodeContent(reader));
  message?.compact();
  return { publisher: publisher === '' ? null : publisher, message };
}
