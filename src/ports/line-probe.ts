/** Sends test data to the other server and back. It works even while the backchannel is down. */
import type { RpcResult } from './peer-rpc.ts';

/** Maximum size of a probe in each direction. */
export const PROBE_BYTES_MAX = 4 * 1024 * 1024;

/** One connection, which the first exchange opens. After a failure, the next exchange opens another. */
export interface LineProbe {
  /** Sends `out` bytes, and then receives `back` bytes. Never rejects. `timeoutMs` is for the whole exchange. */
  exchange(bytes: Readonly<{ out: number; back: number }>, timeoutMs: number): Promise<RpcResult<null>>;
  close(): void;
}
