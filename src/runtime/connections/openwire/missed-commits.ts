/**
 * ActiveMQ's client misses the commit of an XA branch that was resumed after it had received. It goes on listing those messages as
 * consumed, so its next acknowledgements start with them, and its next rollback shows them to the program again.
 */
import { ACK, isSameMessage, type CommandOf } from '../../../core/openwire/index.ts';

type Ack = CommandOf<'MessageAck'>;

export class MissedCommits {
  /** The committed acknowledgement whose messages the client may still list. */
  #listed: Ack | null = null;
  #mayRepeat = false;

  /** True if the program may get committed messages from its client. Only a new connection ends that. */
  get mayRepeat(): boolean {
    return this.#mayRepeat;
  }

  /** True if it names only committed messages. The client sends that if the branch has met a message that had expired. */
  coversAll(ack: Ack): boolean {
    const last = this.#listed?.last;
    return ack.count === this.#listedIn(ack) && !!last && ack.last !== null && isSameMessage(last, ack.last);
  }

  /** Returns the acknowledgement without the messages that are committed already. */
  deduct(ack: Ack): Ack {
    const count = ack.count - this.#listedIn(ack);
    return count > 0 && count < ack.count ? { ...ack, first: null, count } : ack;
  }

  /** `ack`: as the client has sent it. Interleaved branches may commit in any order. */
  onCommitted(ack: Ack, wasResumed: boolean): void {
    if (!wasResumed) this.#listed = null;
    else if (ack.count > this.#listedIn(ack)) this.#listed = ack;
  }

  /** Call this also for a rollback that may come unnoticed. From now on, an acknowledgement of those messages may mean that the program has processed them again. */
  onRolledBack(): void {
    this.#mayRepeat ||= this.#listed !== null;
    this.#listed = null;
  }

  #listedIn({ ackType, first }: Ack): number {
    const listed = this.#listed;
    if (ackType !== ACK.standard || first === null || !listed?.first) return 0;
    return isSameMessage(listed.first, first) ? listed.count : 0;
  }
}
