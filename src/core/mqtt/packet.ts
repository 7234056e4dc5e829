/**
 * The packets that a client may send, in one form for MQTT 3.1.1 and MQTT 5. For MQTT 3.1.1, fields that only
 * MQTT 5 has are set to the equivalent value. The decoder has checked everything that can be checked within
 * one packet. Source: MQTT 3.1.1 §3; MQTT 5.0 §3.
 */
import type { Qos, SharedFilter, Subscription, Will } from '../broker/index.ts';
import type { Reason } from './reasons.ts';

/** Protocol levels: 4 is MQTT 3.1.1, 5 is MQTT 5. */
export type ProtocolLevel = 4 | 5;

/**
 * The fields of enhanced authentication. `data`: null if the client sent none, which differs from empty data.
 * Source: MQTT 5.0 §4.12.
 */
export type Authentication = Readonly<{ method: string; data: Buffer | null }>;

export type Connect = Readonly<{
  type: 'connect';
  level: ProtocolLevel;
  /**
   * The client speaks MQTT 3.1. It is treated as level 4, except for different flags and different CONNACK
   * and SUBACK packets.
   */
  isV31: boolean;
  /** The client is a broker that forwards messages. Mosquitto's bridges announce this. */
  isBridge: boolean;
  /** Empty if the server must assign a client ID. */
  clientId: string;
  /** MQTT 3.1.1: clean session; MQTT 5: clean start. */
  isClean: boolean;
  keepAliveSeconds: number;
  /** The will, without `failoverDelayMs`, which depends on the keep-alive. */
  will: Omit<Will, 'failoverDelayMs'> | null;
  userName: string | null;
  /** A view. In MQTT 5, a client may send a password without a user name. */
  password: Buffer | null;
  /**
   * How long the session outlives the connection. `NEVER_EXPIRES`: permanently, as an MQTT 3.1.1 session that
   * is not clean.
   */
  expirySeconds: number;
  /** How many unacknowledged messages with QoS 1 and 2 the client accepts: 1 to 65535. */
  receiveMax: number;
  /** The longest packet that the client accepts, in bytes; null if it set no limit. */
  packetSizeMax: number | null;
  /** The highest topic alias that the client accepts; 0: none. */
  aliasMax: number;
  wantsResponseInformation: boolean;
  /** False if the client wants reason strings and user properties only with PUBLISH. */
  wantsProblemInformation: boolean;
  authentication: Authentication | null;
}>;

/** A CONNECT of an unsupported version. The rest of it was not parsed. */
export type UnsupportedConnect = Readonly<{
  type: 'foreignConnect';
  level: number;
  /** The protocol name is that of MQTT 3.1. */
  isMqisdp: boolean;
}>;

/** Payload and properties are views of the received bytes, or copies. */
export type Publish = Readonly<{
  type: 'publish';
  /** Empty if the alias replaces it. */
  topic: string;
  /** 0: none. */
  alias: number;
  payload: Buffer;
  qos: Qos;
  isRetained: boolean;
  isDup: boolean;
  /** 0 with QoS 0. */
  packetId: number;
  /** Properties that are passed on unchanged, in the form of `Content`; `NO_PROPERTIES` if there are none. */
  properties: Uint8Array;
  /** Null: never. */
  expirySeconds: number | null;
  /** The client has marked the payload as UTF-8. This has not been checked: use `isUtf8`. */
  isText: boolean;
}>;

export type Ack = Readonly<{
  type: 'puback' | 'pubrec' | 'pubrel' | 'pubcomp';
  packetId: number;
  /** Always success in MQTT 3.1.1. */
  reason: Reason;
}>;

export type Subscribe = Readonly<{
  type: 'subscribe';
  packetId: number;
  /** At least one. All have the same identifier. */
  subscriptions: readonly Subscription[];
}>;

export type Unsubscribe = Readonly<{
  type: 'unsubscribe';
  packetId: number;
  /** At least one. */
  filters: readonly SharedFilter[];
}>;

export type Disconnect = Readonly<{
  type: 'disconnect';
  reason: Reason;
  /** The new session expiry; null if the client did not send one. */
  expirySeconds: number | null;
}>;

/** MQTT 5 only. `reason`: whether the client continues an authentication or starts a new one. */
export type Auth = Readonly<{ type: 'auth'; reason: Reason; authentication: Authentication }>;

export type Packet =
  | Connect
  | UnsupportedConnect
  | Publish
  | Ack
  | Subscribe
  | Unsubscribe
  | Readonly<{ type: 'pingreq' }>
  | Disconnect
  | Auth;
