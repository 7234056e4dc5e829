/**
 * The marks by which each message reaches another pair once. That pair commits the mark of the last message with it, and
 * returns it to the next link. It never discards a message: only the sender decides what need not be sent again.
 *
 * A mark has the position of its message, and the last journal entry that was applied when it was sent. At that entry,
 * each earlier message had left the queue, or was sent before it. So a mark counts only if that entry is in this pair's
 * history, which may not be so after a restore, after `force-active`, or in a clone of the pair.
 */
import type { Broker, Message, MessageQueue, Op } from '../../../core/broker/index.ts';
import { comparePositions, parsePosition, positionText, type ForwardPosition } from '../core/index.ts';

/** Number and size of the messages in one operation. */
const [SETTLED_MAX, SETTLED_BYTES_MAX] = [1_000, 8 * 1024 ** 2] as const;
/** Characters of a claim ID, which is random. */
const CLAIM_LENGTH = 16;

export type ForwardMarksDeps = Readonly<{
  sender: string;
  broker: Pick<Broker, 'appliedSeq'>;
  reader: Readonly<{ clientId: string; queue: Pick<MessageQueue, 'since'> }>;
  /** Returns the ID of the claim under which this journal entry was written. */
  claimAt: (seq: number) => string;
  positionOf: (message: Message) => ForwardPosition;
  propose: (op: Op, done: () => void) => void;
  onConfirmed: (count: number) => void;
}>;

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

  /** Settles the messages that the other pair has. Calls `done` after a commit, so only on an active server. */
  resume(mark: string | null, done: () => void): void {
    const [, claim, seq, position = ''] = /^(.+)\/(\d{1,15})\/([^/]+)$/.exec(mark ?? '') ?? [];
    const isOwn = Number(seq) <= this.#deps.broker.appliedSeq && claim === this.#claimAt(Number(seq));
    const through = isOwn ? parsePosition(position) : null;
    this.#deps.propose({ type: 'barrier' }, () => (through === null ? done() : this.#settle(through, done)));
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
