/**
 * Message bodies that several queues or retained topics share. The stored state has each body once, under its
 * own key, with the number of its stored holders. When the last holder is gone, both are deleted. A message
 * with one holder is stored with that holder and never comes here.
 *
 * Holders are counted from the checkpoint that stores them; before that, `Message.refs` counts them. Memory
 * has only what differs from the stored state. Source: PROTOCOL.md §1 (state).
 */
import { assert, required } from '../../../base/index.ts';
import type { Message, OpId } from '../operations/message.ts';
import {
  holdersFrom,
  holdersValue,
  stateKey,
  LazyChange,
  messageFrom,
  messageValue,
  opIdText,
  type KeyChange,
} from './keys.ts';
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

/** Approximate memory used by one entry. The message itself is counted with its holders. */
const BODY_MEMORY_BYTES = 300;

export class SharedBodies {
  readonly #reader: StateReader;
  /** Keyed by op ID. */
  readonly #known = new Map<string, Body>();
  /** Bodies that the next checkpoint must store or delete. */
  #changed = new Set<Body>();
  /** Bodies written by checkpoints that are not durable yet. */
  #written: Body[] = [];

  constructor(reader: StateReader) {
    this.#reader = reader;
  }

  /** Approximate memory used. */
  get memoryBytes(): number {
    return this.#known.size * BODY_MEMORY_BYTES;
  }

  /**
   * Adds a holder of the message, which the current checkpoint stores. Returns true if the message has a key of its
   * own: then store only its op ID with the holder. Returns false if this is the only holder: then store the message
   * with it.
   */
  hold(message: Message): boolean {
    const found = message.mayBeShared ? this.#find(message.opId) : null;
    if ((found?.holders ?? 0) === 0 && message.refs < 2) return false;
    const body = found ?? this.#find(message.opId) ?? this.#begin(message.opId);
    if (!body.isStored) body.message = message;
    message.mayBeShared = true;
    body.holders += 1;
    this.#changed.add(body);
    return true;
  }

  /** Removes a stored holder. */
  release(opId: OpId): void {
    const body = required(this.#find(opId), `the body at ${opIdText(opId)}`);
    assert(body.holders > 0, `the body at ${opIdText(opId)} has no holder`);
    body.holders -= 1;
    this.#changed.add(body);
  }

  get(opId: OpId): Message {
    const known = this.#known.get(opIdText(opId))?.message;
    if (known !== null && known !== undefined) return known;
    const value = required(this.#reader.get(stateKey('message', opId)), `the body at ${opIdText(opId)}`);
    const message = messageFrom(opId, value);
    message.mayBeShared = true;
    return message;
  }

  /** Returns the changes since the last checkpoint. */
  *collect(checkpoint: number): Iterable<KeyChange> {
    for (const body of this.#changed) {
      const { opId, holders, isStored, message } = body;
      const keys = { body: stateKey('message', opId), holders: stateKey('holders', opId) };
      if (holders > 0) {
        if (!isStored && message !== null) yield new LazyChange(keys.body, () => messageValue(message));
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
      if (body.changedIn <= checkpoint && !this.#changed.has(body)) this.#known.delete(opIdText(body.opId));
    this.#written = this.#written.filter(({ changedIn }) => changedIn > checkpoint);
  }

  #find(opId: OpId): Body | null {
    const known = this.#known.get(opIdText(opId));
    if (known !== undefined) return known;
    const value = this.#reader.get(stateKey('holders', opId));
    return value === null ? null : this.#track({ holders: holdersFrom(value), isStored: true }, opId);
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
