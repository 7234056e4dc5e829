/** Tells the other server a value of this one whenever it changes, and keeps that server's value of the same kind. */
import { isDeepStrictEqual } from 'node:util';
import type * as z from 'zod';
import type { PeerRpc } from '../ports/index.ts';

/** So many failures in a row are no longer those of a connection that is just starting or ending. */
const FAILURES_LASTING = 5;
/** An unchanged value is sent again after this many updates, because the other server may be unable to send requests. */
const UPDATES_PER_REQUEST = 60;

export type PeerExchangeDeps<T> = Readonly<{
  subject: string;
  schema: z.ZodType<T>;
  own: () => T | Promise<T>;
  /** Identifies the process of the other server; null while it is not connected. */
  peerId: () => string | null;
  rpc: Pick<PeerRpc, 'handle' | 'request'>;
  isConfidential?: boolean;
  /** Called when the other server has told its value. */
  onTold?: () => void;
}>;

export class PeerExchange<T> {
  readonly #deps: PeerExchangeDeps<T>;
  #theirs: T | null = null;
  /** The other server's process, and what it knows of this one. */
  #told: unknown = null;
  /** The same by the last response to that server. One direction is enough. */
  #answered: unknown = null;
  #updates = 0;
  #failures: Readonly<{ id: string; count: number; why: string }> | null = null;

  /** Must be called before the pair starts. */
  constructor(deps: PeerExchangeDeps<T>) {
    this.#deps = deps;
    const { rpc, subject, schema, peerId, isConfidential = false } = deps;
    const receive = async (body: unknown): Promise<T> => {
      this.#accept(schema.parse(body));
      const own = await deps.own();
      this.#answered = [peerId(), own];
      return own;
    };
    rpc.handle(subject, receive, { isConfidential });
  }

  /** Null until the other server has told it. It stays while that server is away. */
  get theirs(): T | null {
    return this.#theirs;
  }

  /** Null unless the exchange keeps failing although the other server is connected. */
  get whyFailing(): string | null {
    const failures = this.#failures;
    return failures?.id === this.#deps.peerId() && failures.count >= FAILURES_LASTING ? failures.why : null;
  }

  /** Call this regularly. */
  async update(): Promise<void> {
    const { rpc, subject, schema, peerId } = this.#deps;
    const [own, id] = [await this.#deps.own(), peerId()];
    const isKnown = isDeepStrictEqual(this.#told, [id, own]);
    if (id === null || (isKnown && (this.#updates += 1) % UPDATES_PER_REQUEST !== 0)) return;
    this.#told = [id, own];
    const response = await rpc.request(subject, own);
    const theirs = response.kind === 'answered' ? schema.safeParse(response.value).data : undefined;
    if (theirs !== undefined) return this.#accept(theirs);
    if (isKnown) return;
    this.#told = null;
    if (isDeepStrictEqual(this.#answered, [id, own])) return;
    const count = this.#failures?.id === id ? this.#failures.count + 1 : 1;
    this.#failures = {
      id,
      count,
      why: 'why' in response ? response.why : 'its response has an unknown form',
    };
  }

  #accept(theirs: T): void {
    this.#theirs = theirs;
    this.#failures = null;
    this.#deps.onTold?.();
  }
}
