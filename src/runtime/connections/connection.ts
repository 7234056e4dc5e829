/** A client's connection, as seen by its protocol and the server. */
import type { Actor, Session } from '../../core/broker/index.ts';
import type { ByteStream, Listener, Transport } from '../../ports/index.ts';
import type { ClientIdentity } from '../access/index.ts';
import type { OutputAccount } from './delivery/output-account.ts';
import type { DisconnectReason, CloseAction } from './disconnect-reason.ts';
import type { ClientLogin } from './login.ts';
import type { ProtocolHandler } from './protocol-handler.ts';
import type { ClientTraffic } from './traffic/client-traffic.ts';

/** What a client and its protocol have agreed on. `keepAliveSeconds`: 0 for none. */
export type ConnectionInfo = Readonly<{ protocol: string; keepAliveSeconds: number }>;

export interface Connection {
  /** The identity of the client. */
  readonly login: ClientLogin;
  /** Counts the messages from and to its client. */
  readonly traffic: ClientTraffic;
  readonly isOpen: boolean;
  readonly transport: Transport;
  /** The listener that accepted the connection. */
  readonly listener: Pick<Listener, 'name' | 'protocol' | 'topicPrefix'>;
  readonly remote: string;
  readonly route: ByteStream['route'];
  /** Null if the client has no name yet. */
  readonly clientId: string | null;
  readonly identity: ClientIdentity | null;
  /** For the trail. Ask for it only once the client is accepted. */
  readonly actor: Actor;
  readonly session: Session | null;
  /** `since`: pair time (ms) at which the client was accepted. Null before. */
  readonly info: (ConnectionInfo & Readonly<{ since: number }>) | null;
  readonly output: OutputAccount;
  /** The bytes that are not yet sent to the client. */
  readonly backlog: number;
  /** The client's backlog is full, or the client has left. It then only gets answers. */
  readonly isBacklogged: boolean;
  /** The client has left, but the server is still processing what it sent. */
  readonly isLeaving: boolean;
  /** Nothing more from the client may be processed now. `read` is called when this changes. */
  readonly mustWait: boolean;
  /** Called for each `write`. */
  onWrite: (() => void) | null;
  /** Lets another handler take the connection, before the first has read anything. */
  handOver(handler: ProtocolHandler): void;
  /** Processes what the client has sent, as far as possible now. */
  read(): void;
  /** If the connection waits in the queue for reading, it gets its turn now. */
  readFirst(): void;
  /** Sends what is ready, as far as the client reads and acknowledges. */
  deliver(): void;
  /** Gives the name to this client. When this returns, a previous connection with the same name is closed. */
  claim(clientId: string): void;
  /** From now on, the connection delivers from this session. */
  attach(session: Session, info: ConnectionInfo): void;
  /**
   * Replaces `claim` and `attach` for a client without a session. Other connections may have the same name, and an
   * MQTT client with it is another client.
   */
  identify(clientId: string, info: ConnectionInfo): void;
  /** Sets the maximum time without data from the client; 0 for no limit. */
  setKeepAliveTimeout(ms: number): void;
  /** Runs `callback` when the connection has ended. */
  afterClose(callback: () => void): void;
  /** Closes the stream after the last answer was written: see `CloseAction`. */
  endStream(): void;
  /** Writes one packet or a part of it. `TrafficCounters` counts packets where they are created. */
  write(bytes: Uint8Array): void;
  /** Writes one frame. A WebSocket still gets it as one message. */
  writePieces(pieces: readonly Uint8Array[]): void;
  /** Ends the connection for a reason that did not come from the client. */
  close(reason: DisconnectReason): void;
  /** The same, but discards a long backlog. The client then can't get the reason. */
  abort(reason: DisconnectReason): void;
  /** Ends the connection. */
  end(action: CloseAction): void;
}
