/**
 * The interface of a protocol's handler for each connection. The server handles the stream, timeouts,
 * permissions and proposals. A protocol handles the bytes, the acknowledgements, and what a client can be told.
 */
import type { DisconnectReason, CloseAction } from './disconnect-reason.ts';

/** Handles one connection in its protocol. */
export interface ProtocolHandler {
  /** Nothing more of the client may be read until it has an answer or something is free again. */
  readonly mustWait: boolean;
  /** True if the protocol slows its clients down by itself, so that they can be read under backpressure. */
  readonly hasFlowControl?: boolean;
  /** True if a client without a session gets messages. */
  readonly isReceiver?: boolean;
  /** Number of bytes that were received but not processed yet. */
  readonly bufferedBytes: number;
  /** The size of the messages that are still arriving, if that is not `bufferedBytes`. */
  readonly uploadBytes?: number;
  /** What the buffered bytes begin with. `control`: an acknowledgement, credit or a heartbeat. */
  readonly nextInput?: 'message' | 'control' | 'other';
  /** Number of messages that were sent to the client so far. */
  readonly delivered?: number;
  /** Roughly the number of messages that wait until the client can take them. */
  readonly undelivered?: number;
  /** How long the client's program may now keep it from sending and reading. Asked only when a timeout has passed. */
  readonly workMs?: number;
  /** Receives bytes from the client, and keeps them until `read`. */
  receive(bytes: Buffer): void;
  /** Processes the received bytes, as far as `Connection.mustWait` allows. */
  read(): void;
  /** Sends what is ready, as far as the client reads and acknowledges. */
  deliver(): void;
  /** Returns how to close a connection that is about to end for this reason. */
  closeActionFor(reason: DisconnectReason): CloseAction;
  /**
   * Called when the connection has ended, for any reason. Proposals are discarded if this server is no longer
   * active.
   */
  ended(): void;
}
