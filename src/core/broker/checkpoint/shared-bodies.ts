/**
 * Message bodies that several queues or retained topics share. The stored state has each body once, under its
 * own key, with the number of its stored holders. When the last holder is gone, both are deleted. A message
 * with one holder is stored with that holder, unless it is large and in a queue.
 *
 * Holders are counted from the checkpoint that stores them; before that, `Message.refs` counts them. Memory
 * has what differs from the stored state, and one cache of recently used bodies for all holders.
 * Source: PROTOCOL.md §1 (state).
 */
import { ByteReader, DamageError } from '../../../base/index.ts';
import { decodeContent } from '../operations/content-codec.ts';
import type { Message, MessageContent, MessageTimes, OpId } from '../operations/message.ts';
import {
  holdersFrom,
  holdersValue,
  stateKey,
  messageFrom,
  messageValue,
  opIdText,
  type KeyChange,
} from './keys.ts';
import { PAGING, type PagingSizes } from './paging.ts';
import { RecentCache } from './recent-cache.ts';
import { StateDamage, NO_TIMES } from './state-damage.ts';
import type { StateReader } from './state-reader.ts';

type Body = {
  readonly opId: OpId;
  holders: number;
  /** True if the stored state has the body, or will have it after the checkpoint in progress. */
  isStored: boolean;
  /** Kept until the store is sure to return it. */
  message: Message | null;
  /** The checkpoint that stores the latest change. */
  changedIn: number;
};

/** `isVerified`: they don't come from `StateReader.peek`. */
type KnownTimes = MessageTimes & Readonly<{ isVerified: boolean }>;

/** Approximate memory used by one entry, without its message. */
const BODY_MEMORY_BYTES = 300;

/** Replaces a damaged count. The body is then never deleted, so no holder loses it. */
const UNKNOWN_HOLDERS = 2 ** 31;

/** The store has lost an entry that another one names. */
const missing = (kind: 'message' | 'holders', opId: OpId): DamageError => {
  const key = stateKey(kind, opId).toString('hex');
  return new DamageError(`the entry 01${key} is missing`, key);
};

const memoryOf = ({ address, bytes }: Message): number => 2 * BODY_MEMORY_BYTES + address.length + bytes;

/** Encodes a body when it is read, and does not keep that copy for the rest of the checkpoint. */
class StoredBody implements KeyChange {
  readonly key: Uint8Array;
  readonly #message: Message;

  constructor(key: Uint8Array, message: Message) {
    this.key = key;
    this.#message = message;
  }

  get value(): Uint8Array {
    return messageValue(this.#message);
  }
}

export class SharedBodies {
  readonly damage: StateDamage;
  /** The op IDs of the bodies that can't be read, by their text. */
  readonly damaged = new Map<string, OpId>();
  readonly #reader: StateReader;
  /** Keyed by op ID. */
  readonly #known = new Map<string, Body>();
  /** Bodies that the next checkpoint must store or delete. */
  #changed = new Set<Body>();
  /** Bodies written by checkpoints that are not durable yet. */
  #written: Body[] = [];
  /** Size of the messages in `#known`. */
  #unstoredBytes = 0;
  readonly #messages: RecentCache<Message>;
  readonly #times: RecentCache<KnownTimes>;
  readonly #sizes: PagingSizes;

  constructor(reader: StateReader, sizes = PAGING, damage = new StateDamage()) {
    this.damage = damage;
    this.#reader = reader;
    this.#sizes = sizes;
    this.#messages = new RecentCache(sizes.memoryBytes / 2, memoryOf);
    this.#times = new RecentCache(sizes.memoryBytes / 8, () => BODY_MEMORY_BYTES);
  }

  /** Number of bodies that the next checkpoint must change. */
  get changedCount(): number {
    return this.#changed.size;
  }

  /** Approximate memory used. */
  get memoryBytes(): number {
    return (
      this.#known.size * BODY_MEMORY_BYTES + this.#unstoredBytes + this.#messages.bytes + this.#times.bytes
    );
  }

  /**
   * Adds a holder of the message, which the current checkpoint stores. Returns true if the message has a key of its
   * own: then store only its op ID with the holder. Returns false if this is the only holder: then store the message
   * with it. `needsKey`: it gets a key in any case.
   */
  hold(message: Message, needsKey = false): boolean {
    const found = message.mayBeShared ? this.#find(message.opId) : null;
    if ((found?.holders ?? 0) === 0 && message.refs < 2 && !needsKey) return false;
    const body = found ?? this.#find(message.opId) ?? this.#begin(message.opId);
    if (!body.isStored && body.message === null) {
      body.message = message;
      this.#unstoredBytes += message.bytes;
    }
    message.mayBeShared = true;
    body.holders += 1;
    this.#changed.add(body);
    return true;
  }

  /** Removes a stored holder. */
  release(opId: OpId): void {
    const body = this.#find(opId) ?? this.#begin(opId);
    if (body.holders === 0) {
      this.damage.onFound?.(missing('holders', opId).damage);
      body.holders = UNKNOWN_HOLDERS;
    }
    body.holders -= 1;
    this.#changed.add(body);
  }

  isDamaged(opId: OpId): boolean {
    return this.damaged.size > 0 && this.damaged.has(opIdText(opId));
  }

  /** Throws `DamageError`, except while an entry is applied. */
  get(opId: OpId): Message {
    const name = opIdText(opId);
    const known = this.#inMemory(name);
    if (known !== undefined) return known;
    try {
      const message = this.#read(opId);
      this.#messages.set(name, message);
      return message;
    } catch (error) {
      this.#markDamaged(opId, error);
      if (this.damage.isApplying) return this.damage.placeholder(opId);
      throw error;
    }
  }

  /**
   * Call this for a body that is damaged in the store. Returns the change that writes it again, if it is still in
   * memory. `retained`: the retained message with this op ID.
   */
  onDamaged(opId: OpId, retained: Message | undefined): KeyChange | null {
    if (this.#known.get(opIdText(opId))?.holders === 0) return null;
    const message = retained ?? this.#inMemory(opIdText(opId));
    if (message !== undefined) return new StoredBody(stateKey('message', opId), message);
    this.damaged.set(opIdText(opId), opId);
    return null;
  }

  /** Takes the other server's copy of a damaged body. Returns the change that writes it again, if it is needed. */
  recover(message: Message): KeyChange | null {
    const body = this.isDamaged(message.opId) ? this.#find(message.opId) : null;
    if (body === null || body.holders === 0 || body.message !== null) return null;
    message.mayBeShared = true;
    body.message = message;
    this.#unstoredBytes += message.bytes;
    this.#changed.add(body);
    this.damaged.delete(opIdText(message.opId));
    return new StoredBody(stateKey('message', message.opId), message);
  }

  #markDamaged(opId: OpId, error: unknown): void {
    this.damage.keyIn(error, stateKey('message', opId));
    this.damaged.set(opIdText(opId), opId);
  }

  /** Reads the body only if the times `mustBeVerified` and are not in memory. It is not kept then. A damaged body has no times. */
  timesOf(opId: OpId, mustBeVerified: boolean): MessageTimes {
    const name = opIdText(opId);
    const known = this.#times.get(name);
    if (known !== undefined && (known.isVerified || !mustBeVerified)) return known;
    try {
      const message = this.#inMemory(name) ?? (mustBeVerified ? this.#read(opId) : null);
      const times =
        message === null ? this.#reader.peek(stateKey('message', opId), timesIn) : knownTimes(message, true);
      if (times === null) throw missing('message', opId);
      this.#times.set(name, times);
      return times;
    } catch (error) {
      this.#markDamaged(opId, error);
      return NO_TIMES;
    }
  }

  /** Returns the changes since the last checkpoint. */
  *collect(checkpoint: number): Iterable<KeyChange> {
    for (const body of this.#changed) {
      const { opId, holders, isStored, message } = body;
      const keys = { body: stateKey('message', opId), holders: stateKey('holders', opId) };
      if (holders > 0) {
        if (!isStored && message !== null) yield new StoredBody(keys.body, message);
        yield { key: keys.holders, value: holdersValue(holders) };
      } else if (isStored) {
        yield { key: keys.body, value: null };
        yield { key: keys.holders, value: null };
      }
      body.isStored = holders > 0;
      body.changedIn = checkpoint;
      this.#written.push(body);
    }
    this.#changed = new Set();
  }

  /** Forgets the bodies that are durable with this checkpoint, because the store returns them now. */
  markStored(checkpoint: number): void {
    for (const body of this.#written)
      if (body.changedIn <= checkpoint && !this.#changed.has(body)) this.#forget(body);
    this.#written = this.#written.filter(({ changedIn }) => changedIn > checkpoint);
  }

  #forget(body: Body): void {
    const { holders, message } = body;
    const name = opIdText(body.opId);
    this.#known.delete(name);
    this.#unstoredBytes -= message?.bytes ?? 0;
    body.message = null;
    if (holders === 0) {
      this.#messages.delete(name);
      this.#times.delete(name);
      this.damaged.delete(name);
    } else if (message !== null && message.bytes > this.#sizes.pageBytes) {
      this.#times.set(name, knownTimes(message, true));
      // A message that was copied out of its journal entry is in use. Later readers get the same copy.
      if (message.isCompact) this.#messages.set(name, message);
    }
  }

  #inMemory(name: string): Message | undefined {
    return this.#known.get(name)?.message ?? this.#messages.get(name);
  }

  #read(opId: OpId): Message {
    const value = this.#reader.get(stateKey('message', opId));
    if (value === null) throw missing('message', opId);
    const message = messageFrom(opId, value);
    message.mayBeShared = true;
    return message;
  }

  #find(opId: OpId): Body | null {
    const known = this.#known.get(opIdText(opId));
    if (known !== undefined) return known;
    const holders = this.#storedHolders(opId);
    return holders === null ? null : this.#track({ holders, isStored: true }, opId);
  }

  #storedHolders(opId: OpId): number | null {
    try {
      const value = this.#reader.get(stateKey('holders', opId));
      return value === null ? null : holdersFrom(value);
    } catch (error) {
      this.damage.keyIn(error, stateKey('holders', opId));
      return UNKNOWN_HOLDERS;
    }
  }

  #begin(opId: OpId): Body {
    return this.#track({ holders: 0, isStored: false }, opId);
  }

  #track(of: Pick<Body, 'holders' | 'isStored'>, opId: OpId): Body {
    const body: Body = { opId, ...of, message: null, changedIn: 0 };
    this.#known.set(opIdText(opId), body);
    return body;
  }
}

const knownTimes = ({ arrivedAt, expiresAt, header }: MessageContent, isVerified: boolean): KnownTimes => ({
  arrivedAt,
  expiresAt,
  deliverAt: header?.deliverAt ?? null,
  isVerified,
});

const timesIn = (value: Buffer): KnownTimes => knownTimes(decodeContent(new ByteReader(value)), false);
