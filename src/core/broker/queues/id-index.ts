/**
 * An index of a queue by JMSCorrelationID and JMSMessageID, so that a cursor can skip other messages without reading
 * them. It has two hashes for each message, in the order of the queue. The selector still decides, so equal hashes do no
 * harm. It covers the queue from its start, as far as it is built, and only the active server builds it.
 */
import { STEP_BYTES } from '../../../base/index.ts';
import { ID_FIELDS, type Selector, type SelectorValue } from '../../selector/index.ts';
import { readMessage } from '../checkpoint/stored-page.ts';
import { GeneratedHeaders } from '../operations/generated-headers.ts';
import type { Message } from '../operations/message.ts';
import { cachedFieldsOf } from '../operations/selector-fields.ts';
import { BLOCK_BYTES, HashBlocks, HashSet } from './hash-blocks.ts';
import type { MessageQueue } from './message-queue.ts';

/** A shorter queue has no index. */
const LENGTH_MIN = 32;
/** A backlog within these limits is indexed before a selector asks. `checkedEach`: in new messages. */
const BACKLOG = { lengthMin: 1_000, bytesMax: 256 * 2 ** 20, checkedEach: 256 } as const;
/** The steps for reading and decoding a small message. */
const READ_STEPS = 4;
/** Of a longer ID, only this many characters at each end are hashed. */
const HASHED_MAX = 128;
/** A search remembers a gap for each of its IDs, and this many more. */
const SPARE_GAPS = 16;

/** What the indexes of all queues share. */
export class IdIndexes {
  headers = new GeneratedHeaders();
  /** Indexes that no selector has used grow only while half of this is free. */
  bytesMax = 64 * 2 ** 20;
  bytes = 0;
  /** The indexes that wait for `build`. */
  readonly pending = new Set<IdIndex>();

  /** Indexes the backlogs, and yields the steps for each message. Only for the active server. */
  *build(): Generator<number, void, void> {
    for (const index of this.pending) {
      yield* index.build();
      this.pending.delete(index);
    }
  }
}

export class IdIndex {
  readonly #queue: MessageQueue;
  readonly #all: IdIndexes;
  readonly #blocks: HashBlocks;
  /** The index has all messages below this number. */
  #through = 0;
  #isUsed = false;

  constructor(queue: MessageQueue, all: IdIndexes) {
    this.#queue = queue;
    this.#all = all;
    this.#blocks = new HashBlocks(all);
  }

  /** A selector must see the same IDs as the index. */
  get headers(): GeneratedHeaders {
    return this.#all.headers;
  }

  /**
   * Returns a number from `from` on, before which no message has one of the IDs. One call searches a block, or indexes
   * one more message, which it passes to `onRead`.
   */
  skip(from: number, search: IdSearch, onRead: (message: Message) => void): number {
    if (this.#queue.length < LENGTH_MIN) return from;
    this.#isUsed = true;
    const read = from < this.#through ? null : this.#extend();
    if (read !== null) onRead(read);
    return from < this.#through ? search.next(from, this.#blocks, this.#through) : from;
  }

  /** `isIdle`: no consumer has a message of the queue. Otherwise they are probably just behind, and need no index. */
  onAdded(number: number, message: Message, isIdle: boolean): void {
    if (number === this.#through && number > 0 && this.#hasSpace) this.#record(number, message);
    else if (isIdle && number % BACKLOG.checkedEach === 0 && message.header !== undefined) this.schedule();
  }

  onRemoved(number: number): void {
    if (this.#through === 0) return;
    if (this.#queue.length < LENGTH_MIN) this.clear();
    else if (number < this.#through) this.#blocks.remove(number);
  }

  /** Has the index built in the background, if the queue has a backlog. */
  schedule(): void {
    const { length, bytes } = this.#queue;
    if (length >= BACKLOG.lengthMin && bytes <= BACKLOG.bytesMax) this.#all.pending.add(this);
  }

  /** See `IdIndexes.build`. Leaves out a backlog of MQTT messages, because those are seldom replies. */
  *build(): Generator<number, void, void> {
    let message = readMessage(this.#queue.from(0));
    const isAmqp = message?.header !== undefined;
    while (message !== null) {
      yield READ_STEPS + Math.floor(message.bytes / STEP_BYTES);
      message = isAmqp && this.#all.pending.has(this) ? this.#extend() : null;
    }
  }

  clear(): void {
    this.#blocks.clear();
    this.#through = 0;
    this.#isUsed = false;
    this.#all.pending.delete(this);
  }

  get #hasSpace(): boolean {
    return this.#all.bytes + BLOCK_BYTES <= this.#all.bytesMax / (this.#isUsed ? 1 : 2);
  }

  /** Indexes the next message and returns it; null if there is none, or no space. */
  #extend(): Message | null {
    if (!this.#hasSpace) return null;
    const queued = this.#queue.from(this.#through);
    if (queued === null) {
      this.#through = this.#queue.next;
      return null;
    }
    const message = readMessage(queued);
    if (message === null) return this.#extend();
    this.#record(queued.number, message);
    return message;
  }

  #record(number: number, message: Message): void {
    const fields = cachedFieldsOf(message, this.headers);
    const [first, second] = ID_FIELDS;
    this.#blocks.push(number, hashOf(first, fields(first)), hashOf(second, fields(second)));
    this.#through = number + 1;
  }
}

/** One cursor's search for the IDs of its selector. */
export class IdSearch {
  readonly #hashes: HashSet;
  /** The ends of ranges without any of the IDs, by their starts. A cursor passes them again for each priority. */
  readonly #gaps = new Map<number, number>();
  readonly #gapsMax: number;
  #gapStart = 0;

  /** Returns null if the selector can match a message with any ID. */
  static of(selector: Selector | null): IdSearch | null {
    const hashes = selector?.ids?.flatMap(({ name, texts }) =>
      Array.from(texts, (text) => hashOf(name, text)),
    );
    return hashes === undefined ? null : new IdSearch(hashes);
  }

  private constructor(hashes: readonly number[]) {
    this.#hashes = new HashSet(hashes);
    this.#gapsMax = hashes.length + SPARE_GAPS;
  }

  /** See `HashBlocks.search`. `end`: where the blocks end. */
  next(from: number, blocks: HashBlocks, end: number): number {
    const gaps = this.#gaps;
    const next = gaps.get(from) ?? blocks.search(from, this.#hashes) ?? end;
    if (next === from || gaps.size >= this.#gapsMax) return next;
    if (gaps.get(this.#gapStart) !== from) this.#gapStart = from;
    gaps.set(this.#gapStart, next);
    return next;
  }
}

/** FNV-1a, which starts differently for each of the two fields. 0 stands for a value that is no text. */
function hashOf(name: string, id: SelectorValue): number {
  if (typeof id !== 'string') return 0;
  const text = id.length > 2 * HASHED_MAX ? id.slice(0, HASHED_MAX) + id.slice(-HASHED_MAX) : id;
  let hash = Math.imul(0x811c9dc5, name.length);
  for (let at = 0; at < text.length; at += 1) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  return hash ^ (hash >>> 16) || 1;
}
