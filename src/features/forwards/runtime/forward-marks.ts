/**
 * The marks by which each message reaches a database or another pair once. The destination commits the mark of the last
 * message with it, and returns it to the next link. It never discards a message: only the sender decides what need not be sent again.
 *
 * A mark has the position of its message, and the last journal entry that was applied when it was sent. At that entry,
 * each earlier message had left the queue, or was sent before it. So a mark counts only if that entry is in this pair's
 * history, which may not be so after a restore, after `force-active`, or in a clone of the pair. The forward then sends
 * all that is queued, and warns of duplicates. It must commit first: a server that was frozen and replaced finds such a
 * mark too, which is its successor's.
 */
import {
  FORCED_CLAIM_SUFFIX,
  type Broker,
  type Message,
  type MessageQueue,
  type Op,
  type QueuedMessage,
} from '../../../core/broker/index.ts';
import { comparePositions, parsePosition, positionText, type ForwardPosition } from '../core/index.ts';

/** Number and size of the messages in one operation. */
const [SETTLED_MAX, SETTLED_BYTES_MAX] = [1_000, 8 * 1024 ** 2] as const;
/** Characters of a claim ID, which is random. */
const CLAIM_LENGTH = 16;

export type ForwardMarksDeps = Readonly<{
  sender: string;
  broker: Pick<Broker, 'appliedSeq'>;
  reader: Readonly<{ clientId: string; queue: Pick<MessageQueue, 'since'> }>;
  /** The forward's own queue, which has references if it reads another one. */
  own: Pick<MessageQueue, 'from' | 'next' | 'mayDeliver'>;
  readsQueue: boolean;
  /** The epoch of this server's claim, and the last one in which an operator forced the pair. */
  epochs: () => Readonly<{ current: number; forced: number }>;
  /** Returns the ID of the claim under which this journal entry was written. */
  claimAt: (seq: number) => string;
  positionOf: (message: Message) => ForwardPosition;
  propose: (op: Op, done: () => void) => void;
  onConfirmed: (count: number) => void;
  /** The destination's position may come from another history. */
  onUnverified: () => void;
}>;

/**
 * What the position of a database says about the queued messages. `passed`: it has those up to it, except the ones that
 * it has refused. `spent`: nothing, because its message has left the queue. `unverified`: nothing, because it may come
 * from another history.
 */
export type PositionVerdict = 'passed' | 'spent' | 'unverified';

type ParsedMark = Readonly<{ position: ForwardPosition; isOwn: boolean }>;

export class ForwardMarks {
  /** Names this forward of this pair. */
  readonly sender: string;
  readonly #deps: ForwardMarksDeps;

  constructor(deps: ForwardMarksDeps) {
    this.#deps = deps;
    this.sender = deps.sender;
  }

  /** Call this when the message is sent. The removal of earlier messages that were left out must be committed. */
  of(message: Message): string {
    const { broker, positionOf } = this.#deps;
    return `${this.#claimAt(broker.appliedSeq)}/${broker.appliedSeq}/${positionText(positionOf(message))}`;
  }

  /**
   * Returns the same for each repetition of a message, so that a receiver can discard those. Two restores of one backup
   * use the same positions for other messages, so the claim of `force-active` is part of their IDs.
   */
  idOf(message: Message): string {
    const position = this.#deps.positionOf(message);
    const [text, claim] = [positionText(position), this.#claimAt(position.seq)];
    return claim.endsWith(FORCED_CLAIM_SUFFIX) ? `${text}/${claim}` : text;
  }

  /** Settles the messages that the other pair has. Calls `done` after a commit, so only on an active server. */
  resume(mark: string | null, done: () => void): void {
    const parsed = this.#parse(mark);
    this.#deps.propose({ type: 'barrier' }, () => {
      if (parsed?.isOwn) return this.#settle(parsed.position, done);
      if (parsed !== null) this.reportUnverified();
      done();
    });
  }

  /** Call this after a commit that follows the verdict `unverified`. */
  reportUnverified(): void {
    this.#deps.onUnverified();
  }

  /** Judges the position of a database. `mark`: the one that is stored with it; null if there is none. */
  judge(through: ForwardPosition, mark: string | null): PositionVerdict {
    const parsed = this.#parse(mark);
    return parsed !== null && comparePositions(parsed.position, through) === 0
      ? this.#judgeMark(parsed)
      : this.#judgeUnmarked(through);
  }

  #judgeMark({ position, isOwn }: ParsedMark): PositionVerdict {
    if (!isOwn) return 'unverified';
    // A reference that stays behind a settled one was left out, because another consumer had its message.
    return this.#deps.readsQueue && !this.#isQueued(position) ? 'spent' : 'passed';
  }

  /**
   * Release 0.8.0 stores only the position. It counts if it is that of a queued message from an earlier claim. Another
   * history has other epochs, because `force-active` raises them by 1,000. But two that were both forced can share that epoch.
   */
  #judgeUnmarked(through: ForwardPosition): PositionVerdict {
    const { epochs, positionOf } = this.#deps;
    const first = this.#queuedFrom(0);
    if (first === null || comparePositions(positionOf(first.message), through) > 0) return 'spent';
    const { current, forced } = epochs();
    return through.epoch > forced && through.epoch < current && this.#isQueued(through)
      ? 'passed'
      : 'unverified';
  }

  /** A binary search, because the queue may have millions of messages on disk. */
  #isQueued(position: ForwardPosition): boolean {
    const { own, positionOf } = this.#deps;
    for (let [low, high] = [0, own.next]; low < high;) {
      const middle = Math.floor((low + high) / 2);
      const queued = this.#queuedFrom(middle);
      const order = queued === null ? 1 : comparePositions(positionOf(queued.message), position);
      if (order === 0) return true;
      if (queued === null || order > 0) high = middle;
      else low = queued.number + 1;
    }
    return false;
  }

  /** Returns null also for a damaged message. */
  #queuedFrom(number: number): QueuedMessage | null {
    const { own } = this.#deps;
    const queued = own.from(number);
    return queued !== null && own.mayDeliver(queued) ? queued : null;
  }

  #parse(mark: string | null): ParsedMark | null {
    const [, claim, seq, text = ''] = /^(.+)\/(\d{1,15})\/([^/]+)$/.exec(mark ?? '') ?? [];
    const position = parsePosition(text);
    if (position === null) return null;
    const isOwn = Number(seq) <= this.#deps.broker.appliedSeq && claim === this.#claimAt(Number(seq));
    return { position, isOwn };
  }

  #claimAt(seq: number): string {
    return this.#deps.claimAt(seq).slice(-CLAIM_LENGTH);
  }

  #settle(through: ForwardPosition, done: () => void): void {
    const { reader, positionOf, propose, onConfirmed } = this.#deps;
    const numbers: number[] = [];
    let bytes = 0;
    for (const { number, message } of reader.queue.since(0)) {
      if (comparePositions(positionOf(message), through) > 0) break;
      bytes += message.bytes;
      if (numbers.push(number) === SETTLED_MAX || bytes >= SETTLED_BYTES_MAX) break;
    }
    if (numbers.length === 0) return done();
    onConfirmed(numbers.length);
    propose({ type: 'settle', clientId: reader.clientId, numbers }, () => this.#settle(through, done));
  }
}
