/**
 * Implements the port `ServiceRegistry` with the pair's own replicated state, for sites without a database. The
 * active server writes every change. The other server and members send their requests to it. Each renewal is
 * committed, so a server that only believes it is active renews nothing.
 */
import type { Clock } from '../../../base/index.ts';
import type { RegistryRow } from '../core/index.ts';
import type { PeerRpc } from '../../../ports/index.ts';
import type { ServiceRegistry } from '../ports/index.ts';

const SUBJECT = 'registry';
const METADATA_KEY = 'registry';
const NO_ACTIVE_SERVER = 'no server is active';

/** Maximum number of rows. Rows of services stay, even if no profile names them any more. */
const ROWS_MAX = 256;
/** After this many heartbeat intervals without a request, a process counts as ended. */
const MISSED_HEARTBEATS_MAX = 2.5;

/** For `join` and `read`, `service` is empty. */
export type RegistryRequest = Readonly<{
  type: 'join' | 'read' | 'take' | 'keep' | 'free';
  by: string;
  service: string;
  token: number;
  beats: number;
}>;
type Rows = Readonly<Record<string, RegistryRow>>;

export type RegistryResponse = Readonly<{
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

export type PairRegistryDeps = Readonly<{
  me: string;
  rpc: PeerRpc;
  metadata: Readonly<{
    read: (name: string) => string | null;
    write: (name: string, text: string, forMs: null, done: () => void) => void;
  }>;
  clock: Clock;
  /** Returns the epoch; null if this server is not active. */
  term: () => number | null;
  timeoutMs: number;
}>;

export class PairRegistry implements ServiceRegistry {
  readonly #deps: PairRegistryDeps;
  /** The rows that this server has written in its term, because the state may be a moment behind. */
  #written: Readonly<{ term: number; rows: Rows }> | null = null;
  #last: Promise<unknown> = Promise.resolve();
  /** Members, with the time of their last request. */
  readonly #lastRequestAt = new Map<string, number>();

  /** Must be created before the pair starts. */
  constructor(deps: PairRegistryDeps) {
    this.#deps = deps;
    deps.rpc.handle(SUBJECT, (request) => this.#handle(request as RegistryRequest)); // Sent by the other server.
  }

  join(): Promise<null> {
    return Promise.resolve(null);
  }

  read(): Promise<ReadonlyMap<string, RegistryRow>> {
    return Promise.resolve(new Map(Object.entries(this.#rows())));
  }

  acquire(service: string, { token, beats }: RegistryRow): Promise<number | null> {
    return this.#change({ type: 'take', by: this.#deps.me, service, token, beats });
  }

  async renew(service: string, token: number): Promise<boolean> {
    return (await this.#change({ type: 'keep', by: this.#deps.me, service, token, beats: 0 })) !== null;
  }

  async release(service: string, token: number): Promise<void> {
    await this.#change({ type: 'free', by: this.#deps.me, service, token, beats: 0 });
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  /** True if the service has a row, which means that a server has it or had it. */
  hasService(service: string): boolean {
    return Object.hasOwn(this.#rows(), service);
  }

  /** Rejects if no server is active. */
  async request(request: RegistryRequest): Promise<RegistryResponse> {
    const { rpc, term, timeoutMs } = this.#deps;
    if (term() !== null) return this.#handle(request);
    const response = await rpc.request(SUBJECT, request, timeoutMs);
    if (response.kind !== 'answered') throw new Error(response.why);
    return response.value as RegistryResponse; // Made by this class on the active server.
  }

  async #change(request: RegistryRequest): Promise<number | null> {
    return (await this.request(request)).token;
  }

  async #handle(request: RegistryRequest): Promise<RegistryResponse> {
    const { by, type } = request;
    const plain = { token: null, rows: {}, hasRival: false };
    if (this.#deps.term() === null) throw new Error(NO_ACTIVE_SERVER);
    if (type === 'join') return { ...plain, hasRival: this.#hasRival(by) };
    this.#lastRequestAt.set(by, this.#deps.clock.now());
    return type === 'read'
      ? { ...plain, rows: this.#rows() }
      : { ...plain, token: await this.#serialised(request) };
  }

  #hasRival(by: string): boolean {
    const since = this.#deps.clock.now() - this.#deps.timeoutMs * MISSED_HEARTBEATS_MAX;
    for (const [id, at] of this.#lastRequestAt) if (at < since) this.#lastRequestAt.delete(id);
    return [...this.#lastRequestAt.keys()].some((id) => id !== by && nameOfOwner(id) === nameOfOwner(by));
  }

  /** Runs changes one after the other, so that each sees what the previous one has written. */
  #serialised(change: RegistryRequest): Promise<number | null> {
    const next = this.#last.then(() => this.#write(change));
    this.#last = next.catch(() => undefined);
    return next;
  }

  #write({ type, by, service, token, beats }: RegistryRequest): Promise<number | null> {
    const { term, metadata, clock, timeoutMs } = this.#deps;
    const now = term();
    if (now === null) return Promise.reject(new Error(NO_ACTIVE_SERVER));
    const rows = this.#written?.term === now ? this.#written.rows : this.#rows();
    const row = rows[service] ?? { owner: null, token: 0, beats: 0 };
    const isExpected = row.token === token && (type === 'take' ? row.beats === beats : row.owner === by);
    if (!isExpected) return Promise.resolve(null);
    if (rows[service] === undefined && Object.keys(rows).length >= ROWS_MAX)
      return Promise.reject(new Error(`there are ${ROWS_MAX} services already, which is the limit`));
    const next: RegistryRow = {
      owner: type === 'free' ? null : by,
      // A token is at least the current time, so that no token repeats if the pair's state is lost.
      token: type === 'take' ? Math.max(row.token + 1, clock.wall()) : row.token,
      beats: row.beats + 1,
    };
    const all = { ...rows, [service]: next };
    return new Promise((settle, reject) => {
      const cancel = clock.after(timeoutMs, () => {
        // The change may still be committed, so the replicated state counts from now on.
        this.#written = null;
        reject(new Error('the change is not committed yet'));
      });
      metadata.write(METADATA_KEY, JSON.stringify(all), null, () => {
        cancel();
        this.#written = { term: now, rows: all };
        settle(next.token);
      });
    });
  }

  #rows(): Rows {
    const text = this.#deps.metadata.read(METADATA_KEY);
    return text === null || text === '' ? {} : (JSON.parse(text) as Rows); // Written by `#write`.
  }
}
