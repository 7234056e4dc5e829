/**
 * Implements the port `Registry` with the pair's own replicated state, for sites without a database. The
 * active server writes every change. The other server and members send their requests to it. Each renewal is
 * committed, so a server that only believes it is active renews nothing.
 */
import type { Clock } from '../../base/index.ts';
import type { Row } from '../../core/services/index.ts';
import type { PeerQuestions, Registry } from '../../ports/index.ts';

const SUBJECT = 'registry';
const NOTE = 'registry';
const NOBODY = 'no server is active';

/** Maximum number of rows. Rows of services stay, even if no profile names them any more. */
const ROWS_MAX = 256;
/** After this many heartbeat intervals without a request, a process counts as ended. */
const SILENT_BEATS = 2.5;

/** For `join` and `read`, `service` is empty. */
export type RegistryQuestion = Readonly<{
  type: 'join' | 'read' | 'take' | 'keep' | 'free';
  by: string;
  service: string;
  token: number;
  beats: number;
}>;
type Rows = Readonly<Record<string, Row>>;

export type RegistryAnswer = Readonly<{
  /** Null if the row does not belong to the server that was expected. */
  token: number | null;
  /** Only filled if they were asked for. */
  rows: Rows;
  /** The response to `join`: true if another process with this name sent a request a moment ago. */
  hasRival: boolean;
}>;

/**
 * A name with a suffix that tells apart two members with the same name, for example after a machine or a
 * profile was copied.
 */
export const memberId = (name: string, own: string): string => `${name}#${own}`;
export const nameOfOwner = (owner: string): string => owner.split('#', 1)[0] ?? owner;

export type PairRegistryParts = Readonly<{
  me: string;
  questions: PeerQuestions;
  notes: Readonly<{
    read: (name: string) => string | null;
    write: (name: string, text: string, forMs: null, done: () => void) => void;
  }>;
  clock: Clock;
  /** Returns the epoch; null if this server is not active. */
  term: () => number | null;
  patienceMs: number;
}>;

export class PairRegistry implements Registry {
  readonly #parts: PairRegistryParts;
  /** The rows that this server has written in its term, because the state may be a moment behind. */
  #written: Readonly<{ term: number; rows: Rows }> | null = null;
  #last: Promise<unknown> = Promise.resolve();
  /** Members, with the time of their last request. */
  readonly #heard = new Map<string, number>();

  /** Must be created before the pair starts. */
  constructor(parts: PairRegistryParts) {
    this.#parts = parts;
    parts.questions.answer(SUBJECT, (question) => this.#answer(question as RegistryQuestion)); // Sent by the other server.
  }

  join(): Promise<null> {
    return Promise.resolve(null);
  }

  read(): Promise<ReadonlyMap<string, Row>> {
    return Promise.resolve(new Map(Object.entries(this.#rows())));
  }

  take(service: string, { token, beats }: Row): Promise<number | null> {
    return this.#change({ type: 'take', by: this.#parts.me, service, token, beats });
  }

  async keep(service: string, token: number): Promise<boolean> {
    return (await this.#change({ type: 'keep', by: this.#parts.me, service, token, beats: 0 })) !== null;
  }

  async free(service: string, token: number): Promise<void> {
    await this.#change({ type: 'free', by: this.#parts.me, service, token, beats: 0 });
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  /** True if the service has a row, which means that a server has it or had it. */
  knows(service: string): boolean {
    return Object.hasOwn(this.#rows(), service);
  }

  /** Rejects if no server is active. */
  async ask(question: RegistryQuestion): Promise<RegistryAnswer> {
    const { questions, term, patienceMs } = this.#parts;
    if (term() !== null) return this.#answer(question);
    const answer = await questions.ask(SUBJECT, question, patienceMs);
    if (answer.kind !== 'answered') throw new Error(answer.why);
    return answer.value as RegistryAnswer; // Made by this class on the active server.
  }

  async #change(question: RegistryQuestion): Promise<number | null> {
    return (await this.ask(question)).token;
  }

  async #answer(question: RegistryQuestion): Promise<RegistryAnswer> {
    const { by, type } = question;
    const plain = { token: null, rows: {}, hasRival: false };
    if (this.#parts.term() === null) throw new Error(NOBODY);
    if (type === 'join') return { ...plain, hasRival: this.#hasRival(by) };
    this.#heard.set(by, this.#parts.clock.now());
    return type === 'read'
      ? { ...plain, rows: this.#rows() }
      : { ...plain, token: await this.#inTurn(question) };
  }

  #hasRival(by: string): boolean {
    const since = this.#parts.clock.now() - this.#parts.patienceMs * SILENT_BEATS;
    for (const [id, at] of this.#heard) if (at < since) this.#heard.delete(id);
    return [...this.#heard.keys()].some((id) => id !== by && nameOfOwner(id) === nameOfOwner(by));
  }

  /** Runs changes one after the other, so that each sees what the previous one has written. */
  #inTurn(change: RegistryQuestion): Promise<number | null> {
    const next = this.#last.then(() => this.#write(change));
    this.#last = next.catch(() => undefined);
    return next;
  }

  #write({ type, by, service, token, beats }: RegistryQuestion): Promise<number | null> {
    const { term, notes, clock, patienceMs } = this.#parts;
    const now = term();
    if (now === null) return Promise.reject(new Error(NOBODY));
    const rows = this.#written?.term === now ? this.#written.rows : this.#rows();
    const row = rows[service] ?? { owner: null, token: 0, beats: 0 };
    const isSeen = row.token === token && (type === 'take' ? row.beats === beats : row.owner === by);
    if (!isSeen) return Promise.resolve(null);
    if (rows[service] === undefined && Object.keys(rows).length >= ROWS_MAX)
      return Promise.reject(new Error(`there are ${ROWS_MAX} services already, which is the limit`));
    const next: Row = {
      owner: type === 'free' ? null : by,
      // A token is at least the current time, so that no token repeats if the pair's state is lost.
      token: type === 'take' ? Math.max(row.token + 1, clock.wall()) : row.token,
      beats: row.beats + 1,
    };
    const all = { ...rows, [service]: next };
    return new Promise((settle, reject) => {
      const cancel = clock.after(patienceMs, () => {
        // The change may still be committed, so the replicated state counts from now on.
        this.#written = null;
        reject(new Error('the change is not committed yet'));
      });
      notes.write(NOTE, JSON.stringify(all), null, () => {
        cancel();
        this.#written = { term: now, rows: all };
        settle(next.token);
      });
    });
  }

  #rows(): Rows {
    const text = this.#parts.notes.read(NOTE);
    return text === null || text === '' ? {} : (JSON.parse(text) as Rows); // Written by `#write`.
  }
}
