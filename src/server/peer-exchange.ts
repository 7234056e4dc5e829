/** Tells the other server a value of this one whenever it changes, and keeps that server's value of the same kind. */
import { isDeepStrictEqual } from 'node:util';
import type * as z from 'zod';
import type { PeerRpc } from '../ports/index.ts';

export type PeerExchangeDeps<T> = Readonly<{
  subject: string;
  schema: z.ZodType<T>;
  own: () => T;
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

  /** Must be called before the pair starts. */
  constructor(deps: PeerExchangeDeps<T>) {
    this.#deps = deps;
    const { rpc, subject, schema, own, isConfidential = false } = deps;
    const receive = (body: unknown): Promise<T> => {
      this.#theirs = schema.parse(body);
      deps.onTold?.();
      return Promise.resolve(own());
    };
    rpc.handle(subject, receive, { isConfidential });
  }

  /** Null if the other server's release does not tell it. It stays while that server is away. */
  get theirs(): T | null {
    return this.#theirs;
  }

  /** Call this regularly. */
  async update(): Promise<void> {
    const { rpc, subject, schema, peerId } = this.#deps;
    const [id, own] = [peerId(), this.#deps.own()];
    if (id === null || isDeepStrictEqual(this.#told, [id, own])) return;
    this.#told = [id, own];
    const response = await rpc.request(subject, own);
    if (response.kind === 'answered') this.#theirs = schema.safeParse(response.value).data ?? null;
    else if (response.kind === 'unknown') this.#theirs = null;
    else return void (this.#told = null);
    this.#deps.onTold?.();
  }
}
