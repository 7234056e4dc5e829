/**
 * The dependencies of `MqttSession`: this server's limits, and the mechanisms with which clients prove their
 * identity.
 */
import type { MessageContent, Op, QueueBounds, Refused, TopicLimits } from '../../broker/index.ts';
import type { TopicPermissions } from '../permissions.ts';
import type { PublishCache } from '../publish-cache.ts';
import type { Reason } from '../reasons.ts';
import type { Capabilities } from './capabilities.ts';

/** Limits of this server, which it announces to clients of MQTT 5. */
export type SessionLimits = Readonly<{
  /** The longest packet, in bytes. */
  packetSizeMax: number;
  /** Maximum number of unacknowledged messages with QoS 1 and 2 from a client. */
  receiveMax: number;
  /** The highest topic alias, in both directions. */
  aliasMax: number;
  /** How long a session may outlive its connection. `NEVER_EXPIRES`: no limit. */
  sessionExpirySecondsMax: number;
  /** Maximum lifetime of a will; 0: no limit. */
  messageExpirySecondsMax: number;
  /** The highest keep-alive; 0: no limit. */
  keepAliveSecondsMax: number;
  topic: TopicLimits;
  /** Per client. */
  subscriptionsMax: number;
  /** For MQTT 3.1.1, which can't refuse a message that the rules deny. */
  whenDenied: 'disconnect' | 'drop';
  /** For MQTT 3.1.1, which can't mark a payload as text. */
  untypedPayload: 'bytes' | 'text';
  capabilities: Capabilities;
}>;

type RetainableMessage = Pick<MessageContent, 'address' | 'payload' | 'properties'>;

/** What a session asks of the server's `Admission`. */
type Admission = Readonly<{
  whyNot: (content: MessageContent, publisher: string, isAnswered: boolean) => Refused | null;
  withTimes: (content: MessageContent, now: number) => MessageContent;
  retainedLimitFor: (message: RetainableMessage, publisher: string) => string | null;
}>;

/**
 * Logs that something was refused without closing the connection. `text` continues a sentence
 * that begins with "A client".
 */
type Warn = (code: string, text: string) => void;

export type AuthResult = Readonly<
  /** The client must answer. */
  | { type: 'continue'; data: Buffer }
  /**
   * The client has proven its identity, and `permissions` now apply to it. `data`: the last message to it;
   * null if there is none.
   */
  | { type: 'accepted'; data: Buffer | null; permissions: TopicPermissions }
  /** `text`: for the log. */
  | { type: 'refused'; reason: Reason; code: string; text: string }
>;

/** An authentication in progress. It ends with any answer except `continue`. */
export interface AuthExchange {
  /** `data`: sent by the client; null: it has sent nothing yet. */
  step(data: Buffer | null): AuthResult;
}

type AuthClient = Readonly<{
  clientId: string;
  isReauthentication: boolean;
  willTopic: string | null;
}>;

/** Enhanced authentication. Source: MQTT 5.0 §4.12. */
export interface AuthMechanisms {
  /**
   * Starts to authenticate a client. Returns null if the method is not supported. `isReauthentication`: the client is
   * already connected and must prove its identity again. `willTopic`: null if it has no will or is already
   * connected.
   */
  begin(method: string, client: AuthClient): AuthExchange | null;
}

/** Counts the memory of a client's subscriptions, by their names. */
export interface SubscriptionMemory {
  /** Returns null if there is memory for this new subscription, or else the limit. */
  whyNot(name: string): string | null;
  add(name: string): void;
  delete(name: string): void;
}

export type MqttSessionDeps = Readonly<{
  /** Absent: there is no limit. */
  memory?: SubscriptionMemory;
  /** The client ID to assign if the client sends none. */
  spareClientId: string;
  /** The client's topics are below this prefix: see `topic-prefix.ts`. Empty: there is no prefix. */
  topicPrefix: string;
  /** The limits of the session's queue. */
  queue: QueueBounds;
  limits: SessionLimits;
  mechanisms: AuthMechanisms;
  admission: Admission;
  /** Returns why the state has no memory for what the operation would add; null if it has. Absent: there is no limit. */
  whyNoMemory?: (op: Op) => string | null;
  warn: Warn;
  /** Called for a message that is not published, if its client can't be told. */
  onDiscarded?: () => void;
  /** Called if `whenDenied` applies to a message for this topic. Unless that is dropped, the client is disconnected. */
  onDenied?: (topic: string, isDropped: boolean) => void;
  /** Cache for packets that go to many clients; null: none. */
  publishCache: PublishCache | null;
}>;
