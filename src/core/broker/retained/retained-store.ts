/**
 * Stores the last retained message of each address for later subscribers. An expired message stays until an operation
 * deletes it, but is not delivered. All of them are in memory, because any new subscription may need any of them.
 * Source: MQTT-3.3.1-5 to MQTT-3.3.1-11; MQTT 5.0 §3.3.2.3.3.
 */
import { PUBLISHER_BYTES, retainedBytes } from '../checkpoint/state-bytes.ts';
import { ByteReader, ByteWriter, type SlicedWork } from '../../../base/index.ts';
import { stateKey } from '../checkpoint/keys.ts';
import type { CheckpointTracker } from '../checkpoint/checkpoint-tracker.ts';
import { decodeContent, encodeContent } from '../operations/content-codec.ts';
import { Message, type OpId } from '../operations/message.ts';
import { isInternalAddress } from '../topics/internal-address.ts';
import { TopicTree } from '../topics/topic-tree.ts';
import type { TreeBrowser } from '../topics/tree-browser.ts';
import { inOrderOfPublication } from './publication-order.ts';
import { isAfter } from './retained-replays.ts';

/** Limits for retained messages. */
export type RetainedBounds = Readonly<{
  messages: number;
  /** Includes topics, payloads and properties. */
  bytes: number;
  /** Maximum number of messages of one publisher. */
  perClient: number;
}>;

/** What the limits need to know of a new retained message. `bytes`: size of payload and properties. */
export type RetainedCandidate = Readonly<{ address: string; bytes: number; publisher: string }>;

/** `publisher`: the client that published the message; null if unknown. */
export type RetainedEntry = Readonly<{ message: Message; publisher: string | null }>;

/** What counts towards the limits. */
export type RetainedUse = Readonly<{ messages: number; bytes: number }>;

export class RetainedStore {
  readonly #messages = new TopicTree<RetainedEntry>();
  #bytes = 0;
  /** The servers' own notes, which count towards no limit. */
  readonly #notes = { count: 0, bytes: 0 };
  readonly #byPublisher = new Map<string, RetainedUse>();
  /** Messages with an expiry time, and the position of the current round through them. */
  readonly #expiring = new Set<Message>();
  #expiryCursor = this.#expiring.values();
  /** Messages that no checkpoint has stored. */
  readonly #fresh = new Set<RetainedEntry>();
  /** Messages stored under keys of their own, which they share with queues. */
  readonly #shared = new Set<Message>();
  readonly #checkpoints: CheckpointTracker;

  constructor(checkpoints: CheckpointTracker) {
    this.#checkpoints = checkpoints;
  }

  get count(): number {
    return this.#messages.size;
  }

  get browser(): TreeBrowser<RetainedEntry> {
    return this.#messages.browser;
  }

  /** Includes topics, payloads and properties. */
  get bytes(): number {
    return this.#bytes;
  }

  get use(): RetainedUse & Readonly<{ byPublisher: ReadonlyMap<string, RetainedUse> }> {
    const { count, bytes } = this.#notes;
    return { messages: this.count - count, bytes: this.#bytes - bytes, byPublisher: this.#byPublisher };
  }

  /**
   * Returns the limit that this message would exceed; null if it may be retained. A message that replaces
   * another one uses its space. Call this before proposing. Messages proposed but not yet applied are not
   * counted, so the limits may be exceeded by these.
   */
  exceededLimit(
    { address, bytes, publisher }: RetainedCandidate,
    bounds: RetainedBounds,
  ): keyof RetainedBounds | null {
    const previous = this.#messages.get(address);
    if (previous === undefined && this.count - this.#notes.count >= bounds.messages) return 'messages';
    const freed = previous === undefined ? 0 : sizeOf(previous.message);
    if (this.#bytes - this.#notes.bytes - freed + address.length + bytes > bounds.bytes) return 'bytes';
    const isOwn = previous?.publisher === publisher;
    return !isOwn && (this.#byPublisher.get(publisher)?.messages ?? 0) >= bounds.perClient
      ? 'perClient'
      : null;
  }

  /** Replaces the retained message of the address. An empty payload deletes it. */
  set(message: Message, publisher: string | null): void {
    if (message.payload.length === 0) return this.#remove(message.address);
    // The address stays in the tree, where it would otherwise have to be sorted in again.
    this.#release(this.#messages.get(message.address));
    this.#fresh.add(this.#put(message, publisher));
    this.#checkpoints.trackUnstored({ message, bytes: message.bytes });
  }

  /** Number of messages with an expiry time. */
  get expiringCount(): number {
    return this.#expiring.size;
  }

  /**
   * Returns the addresses of messages that have expired at `now` (pair time). It checks the next `count`
   * messages with an expiry time, so repeated calls go round all of them.
   */
  expired(now: number, count: number): readonly string[] {
    const found: string[] = [];
    for (let left = Math.min(count, this.#expiring.size); left > 0; left -= 1) {
      let next = this.#expiryCursor.next();
      if (next.done === true) {
        this.#expiryCursor = this.#expiring.values();
        next = this.#expiryCursor.next();
      }
      if (next.value?.hasExpired(now) === true) found.push(next.value.address);
    }
    return found;
  }

  /** Deletes the address' message if it has expired at `at` (pair time). */
  expire(address: string, at: number): void {
    if (this.#messages.get(address)?.message.hasExpired(at) === true) this.#remove(address);
  }

  #remove(address: string): void {
    this.#release(this.#messages.delete(address));
  }

  /** Releases everything of an entry, except for its place in the tree. */
  #release(previous: RetainedEntry | undefined): void {
    if (previous === undefined) return;
    const { message } = previous;
    this.#bytes -= sizeOf(message);
    this.#count(previous, -1);
    this.#expiring.delete(message);
    if (this.#fresh.delete(previous)) {
      this.#checkpoints.untrackUnstored({ message, bytes: message.bytes });
      return;
    }
    this.#checkpoints.drop(stateKey('retained', message.opId));
    if (this.#shared.delete(message)) this.#checkpoints.bodies.release(message.opId);
  }

  /** Restores a message from the stored state. */
  restore(opId: OpId, { message, publisher }: StoredRetained): void {
    const kept = message ?? this.#checkpoints.bodies.get(opId);
    this.#put(kept, publisher);
    if (message === null) this.#shared.add(kept);
  }

  #put(message: Message, publisher: string | null): RetainedEntry {
    const kept = { message, publisher };
    this.#messages.set(message.address, kept);
    this.#bytes += sizeOf(message);
    this.#count(kept, 1);
    if (message.expiresAt !== null) this.#expiring.add(message);
    return kept;
  }

  #count({ message, publisher }: RetainedEntry, change: 1 | -1): void {
    const { address, bytes } = message;
    this.#checkpoints.stateBytes.count('retained', change, retainedBytes(address, bytes, publisher), bytes);
    if (isInternalAddress(message.address)) {
      this.#notes.count += change;
      this.#notes.bytes += change * sizeOf(message);
    }
    if (publisher === null) return;
    const before = this.#byPublisher.get(publisher) ?? { messages: 0, bytes: 0 };
    const use = { messages: before.messages + change, bytes: before.bytes + change * sizeOf(message) };
    if (use.messages === 0) this.#byPublisher.delete(publisher);
    else this.#byPublisher.set(publisher, use);
    if (before.messages === 0 || use.messages === 0)
      this.#checkpoints.stateBytes.resize('retained', change * PUBLISHER_BYTES);
  }

  /** The retained message of this address; null if there is none. */
  at(address: string): Message | null {
    return this.#messages.get(address)?.message ?? null;
  }

  /** Returns the addresses of the first `countMax` wanted messages that match the filter, in order of publication. */
  *search(
    filter: string,
    isWanted: (message: Message) => boolean,
    countMax: number,
  ): SlicedWork<readonly string[]> {
    let found: Message[] = [];
    let last: Message | undefined;
    const first = (): Message[] => inOrderOfPublication(found).slice(0, countMax);
    yield* this.#messages.search(filter, ({ message }) => {
      if (!isWanted(message) || (last !== undefined && isAfter(message.opId, last.opId))) return;
      if (found.push(message) < 2 * countMax) return;
      found = first();
      last = found.at(-1);
    });
    return first().map(({ address }) => address);
  }

  /** Returns all messages, in no particular order. */
  all(): Iterable<RetainedEntry> {
    return this.#messages.all();
  }

  /** Adds the changes since the last checkpoint to the checkpoint tracker. */
  collect(): void {
    for (const { message, publisher } of this.#fresh) {
      message.compact();
      const isShared = this.#checkpoints.storeHolder(message);
      if (isShared) this.#shared.add(message);
      this.#checkpoints.put(
        stateKey('retained', message.opId),
        retainedValue(publisher, isShared ? null : message),
      );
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
  return writer.take();
}

export function retainedFrom(opId: OpId, value: Buffer): StoredRetained {
  const reader = new ByteReader(value);
  const publisher = reader.text();
  const message = reader.left === 0 ? null : new Message(opId, decodeContent(reader));
  message?.compact();
  return { publisher: publisher === '' ? null : publisher, message };
}
