/**
 * Reads the messages that journal entries published, as far as the entries alone show what the broker would do. It
 * misses wills that were registered before the first entry.
 */
import { crc32 } from 'node:zlib';
import { ownCopy } from '../base/index.ts';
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
  /** Its XA branch was prepared, and the entries don't have the outcome. */
  isInDoubt?: true;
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
  | ('fail' | 'requeue' | 'barrier' | 'xaJoin' | 'xaForget' | 'rememberSend' | 'configureSession')
  | ('trimHistories' | 'changeRouting');

type SendOp = Extract<Op, { type: 'submit' | 'transact' }>;
type XaOp = Extract<Op, { type: 'xaPrepare' | 'xaCommitPart' | 'xaResolve' }>;
/** `sent`: the number of its sends that parts of its commit have offered. */
type Prepared = Readonly<{ place: OpId; op: Extract<XaOp, { type: 'xaPrepare' }>; sent: number }>;
/** The messages of an operation, by their op IDs. Null: it is not offered there. */
type Offers = readonly (Pick<JournalMessage, 'content' | 'duplicateId' | 'queue'> | null)[];

export class JournalMessageReader {
  /** QoS 2 messages that may be sent again, by client ID and packet ID. */
  readonly #received = new Set<string>();
  readonly #wills = new Map<string, Will>();
  readonly #duplicateIds = new DuplicateIds({ push: () => undefined, drop: () => undefined });
  /** By connection: the time of its first send since the last gap, and how many of its next messages were read already. */
  readonly #senders = new Map<number, { readonly since: number; repeats: number }>();
  /** The branches without an outcome so far, by their XID. */
  readonly #prepared = new Map<string, Prepared>();
  readonly #earlierCommits = new Set<string>();
  #lastSeq = 0;
  #submissions = 0;
  #after: number | null = null;
  /** Number of entries that contain an operation from a newer release. */
  unreadable = 0;

  /** The earliest and latest time found in the entries so far. */
  times: Readonly<{ first: number; last: number }> | null = null;

  /** The XIDs of branches that were prepared before the first entry, and committed since. */
  get earlierCommits(): string[] {
    return [...this.#earlierCommits];
  }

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
        const offers = this.#offersOf(op, { seq, index });
        for (const [n, offer] of offers.entries())
          if (offer !== null && !isInternalAddress(offer.content.address))
            found.push({
              place: { seq, index: index + n },
              ...offer,
              ...(failed?.seq === seq && failed.position === position && { hasFailed: true }),
              after: this.#after,
            });
        sent = op.type === 'send' ? sent + found.length - before : 0;
        index += Math.max(0, offers.length - 1);
      }
    } catch {
      this.unreadable += 1;
    }
    return found;
  }

  /** Returns the messages of the XA branches that have not ended. Those of a commit that has begun are not in doubt. Call it after the last entry. */
  unfinished(): JournalMessage[] {
    return [...this.#prepared.values()].flatMap(({ place: { seq, index }, op, sent }) =>
      op.sends.slice(sent).map(({ content }, n) => ({
        place: { seq, index: index + sent + n },
        content,
        ...(sent === 0 && { isInDoubt: true as const }),
        after: op.at,
      })),
    );
  }

  #offersOf(op: Op, place: OpId): Offers {
    if (op.type === 'transact' || op.type === 'submit') return this.#sentBy(op);
    if (op.type === 'xaPrepare' || op.type === 'xaCommitPart' || op.type === 'xaResolve')
      return this.#ofBranch(op, place);
    const content = this.#contentOf(op);
    return [content && { content, ...(op.type === 'send' && { queue: op.name }) }];
  }

  #ofBranch(op: XaOp, place: OpId): Offers {
    const prepared = this.#prepared.get(op.xid);
    if (op.type !== 'xaCommitPart') this.#prepared.delete(op.xid);
    if (op.type === 'xaPrepare') {
      // The caller reuses the bytes of the entry.
      const sends = op.sends.map(({ content, duplicateId }) => ({
        content: { ...content, payload: ownCopy(content.payload), properties: ownCopy(content.properties) },
        duplicateId,
      }));
      this.#prepared.set(op.xid, { place, op: { ...op, sends }, sent: 0 });
      return sends.map(() => null);
    }
    const commits = op.type === 'xaCommitPart' || op.decision === 'commit';
    if (commits && prepared !== undefined) {
      const { sender, sends } = prepared.op;
      const sent = op.type === 'xaCommitPart' ? prepared.sent + op.sends : sends.length;
      if (sent < sends.length) this.#prepared.set(op.xid, { ...prepared, sent });
      return sends
        .slice(prepared.sent, sent)
        .map((send) => this.#unlessRepeated(send, { sender, at: op.at }));
    }
    if (commits && op.sends > 0) this.#earlierCommits.add(op.xid);
    return Array.from({ length: op.sends }, () => null);
  }

  /** Returns null for each message that an earlier operation has offered. */
  #sentBy(op: SendOp): Offers {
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

  #contentOf(op: Exclude<Op, SendOp | XaOp>): MessageContent | null {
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
      case 'publishWill':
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
  #unlessRepeated(
    { content, duplicateId: id }: Submission,
    op: Pick<SendOp, 'sender' | 'at'>,
  ): Offers[number] {
    const duplicateId = id?.kind === 'resend' ? { ...id, text: `${id.text} ${crc32(content.payload)}` } : id;
    const sender = { ...op.sender, connection: (this.#submissions += 1) };
    if (this.#duplicateIds.has(sender, { content, duplicateId })) return null;
    this.#duplicateIds.add(sender, { content, duplicateId }, NO_OP_ID, op.at);
    const { container, connection } = op.sender;
    return { content, duplicateId: id ? { container, connection, ...id } : undefined };
  }

  #recordTime(at: number): void {
    this.#after = at;
    const { first, last } = this.times ?? { first: at, last: at };
    this.times = { first: Math.min(first, at), last: Math.max(last, at) };
  }
}
