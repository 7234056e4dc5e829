/**
 * Sends the journal to the follower of one session, from memory or from disk, as far as the send window allows.
 * Source: PROTOCOL.md §5.
 */
import type { Cancel, Clock, Log } from '../../base/index.ts';
import { seq, type Frame, type ReplicationSession, type Seq } from '../../core/pair/index.ts';
import { lastSeqOf } from '../../core/replication/index.ts';
import type { Replica } from './replica.ts';
import type { SendWindow } from './send-window.ts';

const FRAME_BYTES = 512 * 1024;
/**
 * The commit index travels with the next entries. If none come, it is sent alone after this long. The follower
 * needs it only to apply entries, and nobody waits for that: a server that claims counts its whole journal as
 * committed.
 */
const COMMITTED_LATER_MS = 10;

type EntryStreamDeps = Readonly<{ replica: Replica; clock: Clock; log: Log; send: (frame: Frame) => void }>;

type EntryStreamHost = Readonly<{
  session: ReplicationSession;
  window: SendWindow;
  isStreaming: () => boolean;
  /** Ends the session if the work fails. */
  run: (work: Promise<void>) => void;
  sendFull: (why: string) => Promise<void>;
}>;

export class EntryStream {
  /** The stream continues after this entry. */
  sentSeq: Seq = seq(0);
  readonly #deps: EntryStreamDeps;
  readonly #host: EntryStreamHost;
  #isReading = false;
  #committedSent: Seq = seq(0);
  #committedLater: Cancel | null = null;

  constructor(deps: EntryStreamDeps, host: EntryStreamHost) {
    this.#deps = deps;
    this.#host = host;
  }

  end(): void {
    this.#committedLater?.();
  }

  pump(): void {
    const { replica } = this.#deps;
    while (this.sentSeq < replica.lastSeq && this.#host.window.isOpen && !this.#isReading) {
      const bytes = this.#fromMemory();
      if (bytes === null) {
        this.#isReading = true;
        return this.#host.run(this.#fromJournal());
      }
      this.#sendEntries(bytes.body, bytes.through);
    }
    if (this.#hasCommitted())
      this.#committedLater ??= this.#deps.clock.after(COMMITTED_LATER_MS, () => this.#sendCommitted());
  }

  /** True if entries sent to the follower have been committed, and it does not know yet. */
  #hasCommitted(): boolean {
    const { committedSeq } = this.#deps.replica;
    return this.#committedSent < committedSeq && this.sentSeq >= committedSeq;
  }

  #sendCommitted(): void {
    this.#committedLater = null;
    if (!this.#host.isStreaming() || !this.#hasCommitted()) return;
    const { replica, send } = this.#deps;
    this.#committedSent = replica.committedSeq;
    send({ type: 'committed', session: this.#host.session, committed: replica.committedSeq });
  }

  /** Returns as many cached entries as fit in a frame. A single entry is sent without being copied. */
  #fromMemory(): { body: Buffer; through: Seq } | null {
    const { cache } = this.#deps.replica;
    const first = cache.at(this.sentSeq + 1);
    if (first === null) return null;
    const parts = [first.bytes];
    let size = first.bytes.length;
    let through = first.seq;
    for (let next = cache.at(through + 1); next !== null; next = cache.at(through + 1)) {
      if (size + next.bytes.length > FRAME_BYTES) break;
      parts.push(next.bytes);
      size += next.bytes.length;
      through = next.seq;
    }
    return { body: parts.length === 1 ? first.bytes : Buffer.concat(parts), through };
  }

  async #fromJournal(): Promise<void> {
    const { replica } = this.#deps;
    const from = seq(this.sentSeq + 1);
    const body = await replica.store.journal
      .read(from, FRAME_BYTES)
      .catch((damage: unknown) => this.#noteDamage(damage))
      .finally(() => {
        this.#isReading = false;
      });
    if (!this.#host.isStreaming()) return;
    if (body === null) return this.#host.sendFull(`entry ${from} can't be read from the journal`);
    this.#sendEntries(body, lastSeqOf(body));
    this.pump();
  }

  /**
   * Logs that an old entry is corrupt on this disk. Everything committed is also in the state, so the follower
   * gets a snapshot instead.
   */
  #noteDamage(damage: unknown): null {
    const text = damage instanceof Error ? damage.message : String(damage);
    this.#deps.log.write({ level: 'error', code: 'LS_JOURNAL_DAMAGED', text });
    this.#deps.replica.integrity.reportError(damage);
    return null;
  }

  #sendEntries(body: Buffer, through: Seq): void {
    const [session, after] = [this.#host.session, this.sentSeq];
    this.sentSeq = through;
    const committed = Math.min(this.#deps.replica.committedSeq, through);
    this.#committedSent = seq(committed);
    // A claim never changes an entry of its journal.
    this.#host.window.send(
      { type: 'entries', session, committed, body },
      through,
      () => `${session.claimId}/${after}`,
    );
  }
}
