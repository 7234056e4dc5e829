/**
 * Reads the messages that journal entries published, as far as the entries alone show what the broker would do. It
 * misses wills that were registered before the first entry.
 */
import {
  decodeOps,
  isInternalAddress,
  type MessageContent,
  type Op,
  type OpId,
  type Will,
} from '../core/broker/index.ts';
import type { Entry } from '../core/replication/index.ts';

export type JournalMessage = Readonly<{
  place: OpId;
  content: MessageContent;
  /**
   * The last time (ms since 1970) found in an operation up to this one; null if there was none. Entries have no
   * timestamp of their own.
   */
  after: number | null;
}>;

export class JournalMessageReader {
  /** QoS 2 messages that may be sent again, by client ID and packet ID. */
  readonly #received = new Set<string>();
  readonly #wills = new Map<string, Will>();
  #after: number | null = null;
  /** Number of entries that contain an operation from a newer release. */
  unreadable = 0;

  /** The earliest and latest time found in the entries so far. */
  times: Readonly<{ first: number; last: number }> | null = null;

  read({ kind, body, seq }: Entry): JournalMessage[] {
    if (kind !== 'batch') return [];
    const found: JournalMessage[] = [];
    let index = -1;
    try {
      for (const op of decodeOps(body)) {
        index += 1;
        if ('at' in op) this.#recordTime(op.at);
        const contents =
          op.type === 'transact' ? op.sends.map(({ content }) => content) : [this.#contentOf(op)];
        for (const [n, content] of contents.entries())
          if (content !== null && !isInternalAddress(content.address))
            found.push({ place: { seq, index: index + n }, content, after: this.#after });
        index += Math.max(0, contents.length - 1);
      }
    } catch {
      this.unreadable += 1;
    }
    return found;
  }

  #contentOf(op: Op): MessageContent | null {
    switch (op.type) {
      case 'publish':
        return op;
      case 'submit':
        return op.content;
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
        return null;
    }
  }

  #recordTime(at: number): void {
    this.#after = at;
    const { first, last } = this.times ?? { first: at, last: at };
    this.times = { first: Math.min(first, at), last: Math.max(last, at) };
  }
}
