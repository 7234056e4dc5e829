/**
 * The port through which forwards reach their destinations. A new kind of destination needs a scheme for
 * `destinationKindOf`, and a `BatchDestination` that `openForwarding` creates.
 */
import type { ForwardPosition, ForwardFailure } from './core/index.ts';
import type { Forward } from './options.ts';
import type { ByteStream, StreamEvents } from '../../ports/index.ts';

/** One address of a forward. */
export type ForwardTarget = Readonly<{
  /** The name of the forward. */
  name: string;
  forward: Forward;
  /** One of `forward.to`. */
  address: string;
}>;

/** A message for a database or an HTTP service. */
export type OutboundMessage = Readonly<{
  position: ForwardPosition;
  /** Starts with the pair's identifier. The same for every repetition, from both servers. */
  id: string;
  /** Time at which the message arrived here (ms since 1970). */
  at: number;
  /** Topic here. */
  topic: string;
  /** Topic at the other system. */
  mapped: string;
  payload: Uint8Array;
  /** The user properties that `sql.columns` names. */
  properties: readonly (readonly [name: string, value: string])[];
}>;

/**
 * The messages that the other system has. `through`: the last position; null if it does not know. `refused`:
 * earlier messages that it does not have, because it has refused them. `mark`: the one of the last `put`; absent
 * if none is stored.
 */
export type DestinationPosition = Readonly<{
  kind: 'open';
  through: ForwardPosition | null;
  refused: readonly ForwardPosition[];
  mark?: string | undefined;
}>;

/**
 * `taken`: the destination has confirmed all messages. `moved`: it has another position, because the other server has
 * sent to it, or the connection was lost. Call `open` again. With a failure, `stored` has the indexes of messages that
 * it has confirmed nevertheless.
 */
export type PutResult =
  | Readonly<{ kind: 'taken' | 'moved' }>
  | (ForwardFailure & Readonly<{ stored?: readonly number[] }>);

/**
 * `warnings`: sentences about things that work, but may not do what the operator expects.
 * `isUnproven`: the test found nothing wrong, but has not shown that a message would be accepted. A warning says why.
 */
export type ConnectionTestResult =
  | Readonly<{ kind: 'works'; warnings: readonly string[]; isUnproven?: true }>
  | ForwardFailure;

/** A destination that takes batches. No call rejects, and each settles within `forward.ackTimeout`. */
export interface BatchDestination {
  /** Connects if necessary. The failure is never `message`. */
  open(): Promise<DestinationPosition | ForwardFailure>;
  /**
   * Sends the messages in this order. `after`: the destination's position before them, as it last reported. `refused`:
   * earlier messages that it has refused and that are still in the queue here; it keeps the list for the other server.
   * `mark`: a text without spaces, which it keeps with the position of the last message.
   */
  put(
    batch: readonly OutboundMessage[],
    after: ForwardPosition | null,
    refused: readonly ForwardPosition[],
    mark: string,
  ): Promise<PutResult>;
  /**
   * Answers like `put`, but stores nothing. A destination that keeps a position has this, because its position must
   * not pass a message that is still to be sent.
   */
  dryRun?(message: OutboundMessage): Promise<PutResult>;
  /** For `lockstep forward try`: checks as much as possible without sending a message. */
  test(): Promise<ConnectionTestResult>;
  close(): Promise<void>;
}

/** The details that a client sends to a broker when it connects. */
export type ForwardCredentials = Readonly<{
  user: string | null;
  password: Buffer | null;
  /** Time (ms since 1970) at which the password expires, because it is a token; null if it does not. */
  expiresAt: number | null;
}>;

export interface Forwarding {
  /** Opens a connection to an MQTT or AMQP broker. Reloads certificates and authorities. Never rejects. */
  dial(target: ForwardTarget, events: StreamEvents): Promise<ByteStream | ForwardFailure>;
  /** Reloads the password for a broker, or creates a token. Never rejects. */
  credentials(target: ForwardTarget): Promise<ForwardCredentials | ForwardFailure>;
  /** The database or HTTP service at this address. */
  batchDestination(target: ForwardTarget): BatchDestination;
}
