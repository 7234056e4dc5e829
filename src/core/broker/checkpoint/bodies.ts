/**
 * Message bodies that several queues or retained topics share. The stored state has each body once, under its
 * own key, with the number of its stored holders. When the last holder is gone, both are deleted. A message
 * with one holder is stored with that holder and never comes here.
 *
 * Holders are counted from the checkpoint that stores them; before that, `Message.refs` counts them. Memory
 * has only what differs from the stored state. Source: PROTOCOL.md §1 (state).
 */
import { assert, present } from '../../../base/index.ts';
import type { Message, Place } from '../operations/message.ts';
import {
  holdersFrom,
  holdersValue,
  keyOf,
  LazyChange,
  messageFrom,
  messageValue,
  placeText,
  type Change,
} from './keys.ts';
import type { StateReader } from './state-reader.ts';

type Body = {
  readonly place: Place;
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

export class Bodies {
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
    const found = message.mayBeShared ? this.#find(message.place) : null;
    if ((found?.holders ?? 0) === 0 && message.refs < 2) return false;
    const body = found ?? this.#find(message.place) ?? this.#begin(message.place);
    if (!body.isStored) body.message = message;
    message.mayBeShared = true;
    body.holders += 1;
    this.#changed.add(body);
    return true;
  }

  /** Removes a stored holder. */
  release(place: Place): void {
    const body = present(this.#find(place), `the body at ${placeText(place)}`);
    assert(body.holders > 0, `the body at ${placeText(place)} has no holder`);
    body.holders -= 1;
    this.#changed.add(body);
  }

  get(place: Place): Message {
    const known = this.#known.get(placeText(place))?.message;
    if (known !== null && known !== undefined) return known;
    const value = present(this.#reader.get(keyOf('message', place)), `the body at ${placeText(place)}`);
    const message = messageFrom(place, value);
    message.mayBeShared = true;
    return message;
  }

  /** Returns the changes since the last checkpoint. */
  *collect(checkpoint: number): Iterable<Change> {
    for (const body of this.#changed) {
      const { place, holders, isStored, message } = body;
      const keys = { body: keyOf('message', place), holders: keyOf('holders', place) };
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
  stored(checkpoint: number): void {
    for (const body of this.#written)
      if (body.changedIn <= checkpoint && !this.#changed.has(body)) this.#known.delete(placeText(body.place));
    this.#written = this.#written.filter(({ changedIn }) => changedIn > checkpoint);
  }

  #find(place: Place): Body | null {
    const known = this.#known.get(placeText(place));
    if (known !== undefined) return known;
    const value = this.#reader.get(keyOf('holders', place));
    return value === null ? null : this.#know({ holders: holdersFrom(value), isStored: true }, place);
  }

  #begin(place: Place): Body {
    return this.#know({ holders: 0, isStored: false }, place);
  }

  #know(of: Pick<Body, 'holders' | 'isStored'>, place: Place): Body {
    const body: Body = { place, ...of, message: null, changedIn: 0 };
    this.#known.set(placeText(place), body);
    return body;
  }
}
