/**
 * Listeners and their clients' byte streams, over any transport. The ports are open only while this server is active.
 */

import type { ProtocolName, Transport } from '../base/index.ts';
import type { CheckResult } from '../core/pair/index.ts';

/** The transport of a stream: TCP, TLS, WebSocket, WebSocket over TLS. */
export type { Transport };

/** How a connection reached this server. */
export type StreamRoute = Readonly<{
  /** The address of this server to which the client or its load balancer connected. */
  localAddress: string;
  /** The connection started with a PROXY header. */
  isProxied: boolean;
  /** The client or its load balancer runs on this machine. */
  isLocal: boolean;
  /** The connection does not come from a loopback address, or has a proxy's PROXY or HTTP header. */
  isRemote: boolean;
}>;

export interface ByteStream {
  readonly transport: Transport;
  /**
   * The client's `address:port`, for the log and for rules by address. Behind a load balancer, it is the
   * address that the balancer reports.
   */
  readonly remote: string;
  /**
   * The common name (CN) of the client's verified certificate; null if there is none, or if it doesn't have
   * exactly one CN.
   */
  readonly certificateName: string | null;
  /** Absent unless a listener accepted the stream from a network. */
  readonly route?: StreamRoute | undefined;
  /** Queues bytes. Don't change them afterwards. */
  write(bytes: Uint8Array): void;
  /** The next calls of `write` will have these pieces, which are one frame of the protocol. */
  beginFrame?(pieces: readonly Uint8Array[]): void;
  /** Number of queued bytes that the network has not accepted yet. */
  backlog(): number;
  /**
   * Stops reading from the client until `resume`, so that its own network holds it back. One more chunk may
   * still arrive.
   */
  pause(): void;
  /** Like `pause`, but leaves the bytes with the system. That saves work, but the end of the connection is noticed later. */
  stopReading?(): void;
  resume(): void;
  /** Sends what is queued, then closes. */
  end(): void;
  /** Closes immediately. Queued bytes are lost. */
  destroy(): void;
}

/** Events of one stream. `closed` is the last one and comes once. Don't write to the stream after it. */
export type StreamEvents = Readonly<{
  data: (bytes: Buffer) => void;
  drained: () => void;
  /** The client will send nothing more but may still read. Not every transport reports this. */
  ended: () => void;
  closed: () => void;
}>;

export type ListenerEvents = Readonly<{
  /** A client has connected. Returns the handlers for its events. */
  connected: (stream: ByteStream) => StreamEvents;
}>;

export interface Listener {
  /** The listener's name for operators. */
  readonly name: string;
  readonly protocol: ProtocolName;
  /**
   * All topics of the listener's clients are below this prefix, which they don't see. Empty: they see all
   * topics.
   */
  readonly topicPrefix: string;
  /**
   * Checks whether the port is open or could be opened now, without opening it. `isMet` is null if the system
   * doesn't report this. Never rejects.
   */
  checkPort(): Promise<CheckResult>;
  /**
   * Binds the port without reporting clients that connect. They wait for `open`, and nothing is read from
   * them. If the wait takes longer than a claim, they are disconnected, and so are clients that connect
   * later. Rejects with a coded error if the port can't be opened. Safe to repeat.
   */
  bind(): Promise<void>;
  /**
   * Binds the port if necessary, and accepts new and waiting clients. Rejects with a coded error if the port
   * can't be opened.
   */
  open(events: ListenerEvents): Promise<void>;
  /**
   * Accepts no more connections and closes the existing ones immediately. Resolves when the port is free. Safe
   * to repeat. The listener can be opened again.
   */
  close(): Promise<void>;
}
