/**
 * Remote procedure calls (RPC) to the other server, in addition to the frames of the backchannel. They are for
 * anything that may take long or be large and must not delay messages. Each request has a subject. A server's hello
 * lists the subjects that it handles.
 */

/** To cancel the transfer, stop iterating. */
export type Bytes = AsyncIterable<Uint8Array>;

export type RpcResult<T> = Readonly<
  | { kind: 'answered'; value: T }
  /** The other server knows the subject but refuses, and gives a reason. */
  | { kind: 'refused'; why: string }
  /** The other server has no handler for the subject, because of its profile or its release. */
  | { kind: 'unknown'; why: string }
  /** There is no connection to the other server, or no response arrived in time. */
  | { kind: 'silent'; why: string }
>;

/**
 * Gets the request as parsed JSON. Returns a JSON value or `Bytes`. An error that it throws is sent as the
 * reason of a refusal.
 */
export type RpcHandler = (body: unknown) => Promise<unknown>;

export interface PeerRpc {
  /**
   * Registers the handler for a subject. Call this before the pair starts. `isConfidential`: requests and responses are
   * always encrypted, and both sides are authenticated, whatever `backchannel.tls` says.
   */
  handle(subject: string, handler: RpcHandler, options?: Readonly<{ isConfidential: boolean }>): void;
  /**
   * Never rejects. `timeoutMs`: timeout for the start of the response, and then for each of its parts; 10 s by
   * default.
   */
  request(subject: string, body: unknown, timeoutMs?: number): Promise<RpcResult<unknown>>;
  /**
   * The same for a response in bytes, which the caller reads. If the transfer is interrupted, the iteration rejects.
   */
  fetch(subject: string, body: unknown, timeoutMs?: number): Promise<RpcResult<Bytes>>;
}
