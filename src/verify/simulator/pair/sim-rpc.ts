/** Requests between the two simulated servers. They arrive at once, if the other server is running and awake. */
import type { Bytes, RpcHandler, RpcResult } from '../../../ports/index.ts';
import type { CopiesRpc } from '../../../runtime/repair/index.ts';

export class SimRpc implements CopiesRpc {
  readonly #handlers = new Map<string, RpcHandler>();
  readonly #peer: () => SimRpc | null;

  /** `peer`: returns null while the other server can't be reached. */
  constructor(peer: () => SimRpc | null) {
    this.#peer = peer;
  }

  handle(subject: string, handler: RpcHandler): void {
    this.#handlers.set(subject, handler);
  }

  async fetch(subject: string, body: unknown): Promise<RpcResult<Bytes>> {
    const peer = this.#peer();
    if (peer === null) return { kind: 'silent', why: 'the other server is not responding' };
    const handler = peer.#handlers.get(subject);
    if (handler === undefined) return { kind: 'unknown', why: `no requests about ${subject}` };
    // Only handlers that return bytes are fetched from.
    return { kind: 'answered', value: (await handler(JSON.parse(JSON.stringify(body)))) as Bytes };
  }
}
