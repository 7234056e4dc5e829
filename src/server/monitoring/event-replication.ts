/**
 * Sends events to the other server, whichever is active. After each connection, a server asks for the other's digests
 * and sends the hours that differ, so a new machine also gets the events of the one that it replaces. New events follow
 * as they are recorded. Source: docs/operate/upgrade.md.
 */
import * as z from 'zod';
import type { Cancel, Clock } from '../../base/index.ts';
import { eventLine, type PairEvent } from '../../core/events/index.ts';
import type { PairLogFile } from '../../io/events/index.ts';
import type { PeerRpc } from '../../ports/index.ts';

const [DIGESTS_SUBJECT, LINES_SUBJECT] = ['event-digests', 'event-lines'] as const;
/** The events of a takeover wait this long, so that sending them does not delay it. */
const BATCH_MS = 200;
const RETRY_MS = 5_000;
/** A command waits this long for a server that is slow or frozen. */
const FLUSH_MS_MAX = 1_000;
const REQUEST_SIZE_MAX = 128 * 1024;
/** If more lines than the log can hold are waiting, comparing the digests again is less work. */
const UNSENT_MAX = 100_000;

const digestsSchema = z.record(z.string(), z.number());
const linesSchema = z.array(z.string().regex(/^[^\n]*$/));

export type EventReplicationDeps = Readonly<{
  file: Pick<PairLogFile, 'read' | 'add'>;
  rpc: Pick<PeerRpc, 'handle' | 'request'>;
  clock: Pick<Clock, 'after'>;
}>;

/** Lasts while the other server is connected and nothing fails. */
type Session = {
  readonly peer: string;
  /** The newest are last, and are sent first. */
  unsent: string[];
  isCompared: boolean;
  isSending: boolean;
  cancelTimer: Cancel | null;
  /** Callers of `flush` whose lines are not in a request yet. */
  readonly waiters: Set<() => void>;
};

export class EventReplication {
  readonly #deps: EventReplicationDeps;
  #session: Session | null = null;
  #recorded = 0;

  /** Must be called before the pair starts. */
  constructor(deps: EventReplicationDeps) {
    this.#deps = deps;
    deps.rpc.handle(DIGESTS_SUBJECT, async () => (await deps.file.read()).digests);
    deps.rpc.handle(LINES_SUBJECT, (lines) => deps.file.add(linesSchema.parse(lines)));
  }

  /** The number of events that this process has recorded. */
  get recorded(): number {
    return this.#recorded;
  }

  /** `peer`: identifies the process of the other server; null if it is not connected. */
  update(peer: string | null): void {
    if (peer !== (this.#session?.peer ?? null)) this.#restart(peer, BATCH_MS);
  }

  add(event: PairEvent): void {
    const line = eventLine(event).trimEnd();
    this.#recorded += 1;
    void this.#deps.file.add([line]);
    const session = this.#session;
    if (session === null) return;
    if (session.unsent.push(line) > UNSENT_MAX) this.#restart(session.peer, RETRY_MS);
    else this.#sendAfter(session, BATCH_MS);
  }

  /** Fulfils when the other server has the latest events, if it is connected, but after a second at most. */
  flush(): Promise<void> {
    const session = this.#session;
    if (session === null) return Promise.resolve();
    return new Promise((resolve) => {
      const done = (): void => {
        cancel();
        session.waiters.delete(done);
        resolve();
      };
      const cancel = this.#deps.clock.after(FLUSH_MS_MAX, done);
      session.waiters.add(done);
      void this.#send(session);
    });
  }

  #restart(peer: string | null, delayMs: number): void {
    this.#session?.cancelTimer?.();
    for (const done of this.#session?.waiters ?? []) done();
    this.#session = null;
    if (peer === null) return;
    const waiters = new Set<() => void>();
    this.#session = { peer, unsent: [], isCompared: false, isSending: false, cancelTimer: null, waiters };
    this.#sendAfter(this.#session, delayMs);
  }

  #sendAfter(session: Session, ms: number): void {
    if (!session.isSending)
      session.cancelTimer ??= this.#deps.clock.after(ms, () => void this.#send(session));
  }

  async #send(session: Session): Promise<void> {
    if (session.isSending) return;
    session.cancelTimer?.();
    session.cancelTimer = null;
    session.isSending = true;
    let isSent = session.isCompared || (await this.#compare(session));
    while (isSent && session === this.#session && session.unsent.length + session.waiters.size > 0) {
      const waiters = [...session.waiters];
      const lines = takeNewest(session.unsent);
      isSent = lines.length === 0 || (await this.#deps.rpc.request(LINES_SUBJECT, lines)).kind === 'answered';
      for (const done of waiters) done();
    }
    session.isSending = false;
    if (!isSent && session === this.#session) this.#restart(session.peer, RETRY_MS);
  }

  async #compare(session: Session): Promise<boolean> {
    const response = await this.#deps.rpc.request(DIGESTS_SUBJECT, null);
    const digests = response.kind === 'answered' ? digestsSchema.safeParse(response.value).data : undefined;
    if (digests === undefined) return false;
    const differing = (await this.#deps.file.read()).differingFrom(digests);
    session.unsent = [...new Set([...differing, ...session.unsent])];
    session.isCompared = true;
    return true;
  }
}

function takeNewest(lines: string[]): string[] {
  let size = 0;
  return lines.splice(
    Math.max(
      0,
      lines.findLastIndex(({ length }) => (size += length) > REQUEST_SIZE_MAX),
    ),
  );
}
