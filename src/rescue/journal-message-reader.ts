/**
 * Reads the messages that journal entries published, as far as the entries alone show what the broker would do. It
 * misses wills that were registered before the first entry.
 */
import { crc32 } from 'node:zlib';
import {
  decodeOps,
  DuplicateIds,
  isInternalAddress,
  NO_OP_ID,
  repeatIn,
  type DuplicateId,
  type MessageContent,
  type Op,
  type OpId,
  type Sender,
  type Submission,
  type Will,
} from '../core/broker/index.ts';
import type { Entry, TailNote } from '../core/replication/index.ts';

export type JournalMessage = Readonly<{
  place: OpId;
  /** A server could not apply the operation that brought it (rule Halt). */
  hasFailed?: true;
  content: MessageContent;
  /** Present if only this queue got it, as with an import. */
  queue?: string;
  /** Its ID for duplicate detection and its sender, if it has such an ID. */
  duplicateId?: (DuplicateId & Omit<Sender, 'window'>) | undefined;
  /**
   * The last time (ms since 1970) found in an operation up to this one; null if there was none. Entries have no
   * timestamp of their own.
   */
  after: number | null;
}>;

/** The operations that bring no new message. `bring`, `hand`, `recall`, `fail` and `requeue` pass on one that is already there. */
type WithoutMessage =
  | ('closeSession' | 'claimed' | 'endSession' | 'subscribe' | 'unsubscribe' | 'recall' | 'assign')
  | ('complete' | 'settle' | 'drop' | 'reserve' | 'hand' | 'settleShared' | 'bring' | 'endShared')
  | ('dropRetained' | 'access' | 'adopt' | 'declareQueue' | 'defineQueue' | 'purgeQueue' | 'pauseQueue')
  | ('boundDeliveries' | 'configureQueue' | 'endQueue' | 'endIdleQueue' | 'markUnused')
  | ('fail' | 'requeue' | 'barrier');

type SendOp = Extract<Op, { type: 'submit' | 'transact' }>;

export class JournalMessageReader {
  /** QoS 2 messages that may be sent again, by client ID and packet ID. */
  readonly #received = new Set<string>();
  readonly #wills = new Map<string, Will>();
  readonly #duplicateIds = new DuplicateIds({ push: () => undefined, drop: () => undefined });
  /** By connection: the time of its first send since the last gap, and how many of its next messages were read already. */
  readonly #senders = new Map<number, { readonly since: number; repeats: number }>();
  #lastSeq = 0;
  #submissions = 0;
  #after: number | null = null;
  /** Number of entries that contain an operation from a newer release. */
  unreadable = 0;

  /** The earliest and latest time found in the entries so far. */
  times: Readonly<{ first: number; last: number }> | null = null;

  /** `failed`: as in `TailNote`. */
  read({ kind, body, seq }: Entry, failed?: TailNote['failed']): JournalMessage[] {
    if (seq !== this.#lastSeq + 1) this.#senders.clear();
    this.#lastSeq = seq;
    if (kind !== 'batch') return [];
    const found: JournalMessage[] = [];
    let [index, position] = [-1, -1];
    // The number of messages at the end of `found` that have come by consecutive operations `send`.
    let sent = 0;
    try {
      for (const op of decodeOps(body)) {
        index += 1;
        position += 1;
        if ('at' in op) this.#recordTime(op.at);
        // A move: the other server still has these in their first queue, or an earlier entry offers them.
        if (op.type === 'settleShared' && op.numbers.length <= sent) found.length -= op.numbers.length;
        const before = found.length;
        const contents =
          op.type === 'transact' || op.type === 'submit' ? this.#sentBy(op) : [this.#contentOf(op)];
        for (const [n, content] of contents.entries())
          if (content !== null && !isInternalAddress(content.address))
            found.push({
              place: { seq, index: index + n },
              content,
              ...(op.type === 'send' && { queue: op.name }),
              ...(failed?.seq === seq && failed.position === position && { hasFailed: true }),
              duplicateId: duplicateIdIn(op, n),
              after: this.#after,
            });
        sent = op.type === 'send' ? sent + found.length - before : 0;
        index += Math.max(0, contents.length - 1);
      }
    } catch {
      this.unreadable += 1;
    }
    return found;
  }

  /** Returns null for each message that an earlier operation has offered. */
  #sentBy(op: SendOp): (MessageContent | null)[] {
    const sender = this.#senders.get(op.sender.connection);
    const repeat = repeatIn(op);
    if (repeat !== null) {
      if (sender !== undefined && repeat.at >= sender.since) sender.repeats = repeat.count;
      return [];
    }
    this.#senders.set(op.sender.connection, { since: sender?.since ?? op.at, repeats: 0 });
    return (op.type === 'submit' ? [op] : op.sends).map((send, n) =>
      n < (sender?.repeats ?? 0) ? null : this.#unlessRepeated(send, op),
    );
  }

  #contentOf(op: Exclude<Op, SendOp>): MessageContent | null {
    switch (op.type) {
      case 'publish':
        return op;
      case 'send':
        // A forward's own queue gets only copies of retained messages, references and its dead letters this way.
        return op.name.startsWith('forward/') ? null : op;
      case 'receive': {
        const name = `${op.packetId} ${op.clientId}`;
        if (this.#received.has(name)) return null;
        this.#received.add(name);
        return op;
      }
      case 'release':
        this.#received.delete(`${op.packetId} ${op.clientId}`);
        return null;
      case 'openSession':
        if (op.will === null) this.#wills.delete(op.clientId);
        else this.#wills.set(op.clientId, op.will);
        return null;
      case 'dropWill':
        this.#wills.delete(op.clientId);
        return null;
      case 'fireWill': {
        const will = this.#wills.get(op.clientId);
        this.#wills.delete(op.clientId);
        if (will === undefined) return null;
        const { expirySeconds } = will;
        return { ...will, expiresAt: expirySeconds === null ? null : op.at + expirySeconds * 1000 };
      }
      default:
        op.type satisfies WithoutMessage;
        return null;
    }
  }

  /**
   * Older releases write no notice when they repeat a send that waits for space in a queue. So unlike in the broker, a message ID
   * is also a repeat on the same connection, but only with the same bytes.
   */
  #unlessRepeated({ content, duplicateId: id }: Submission, op: SendOp): MessageContent | null {
    const duplicateId = id?.kind === 'resend' ? { ...id, text: `${id.text} ${crc32(content.payload)}` } : id;
    const sender = { ...op.sender, connection: (this.#submissions += 1) };
    if (this.#duplicateIds.has(sender, { content, duplicateId })) return null;
    this.#duplicateIds.add(sender, { content, duplicateId }, NO_OP_ID, op.at);
    return content;
  }

  #recordTime(at: number): void {
    this.#after = at;
    const { first, last } = this.times ?? { first: at, last: at };
    this.times = { first: Math.min(first, at), last: Math.max(last, at) };
  }
}

/** `n`: the number of the message in its operation. */
function duplicateIdIn(op: Op, n: number): JournalMessage['duplicateId'] {
  if (op.type !== 'submit' && op.type !== 'transact') return undefined;
  const id = (op.type === 'submit' ? op : op.sends[n])?.duplicateId;
  return id ? { container: op.sender.container, connection: op.sender.connection, ...id } : undefined;
}
