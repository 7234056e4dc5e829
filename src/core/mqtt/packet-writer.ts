/**
 * Encodes the packets that a server sends. Each connection has a writer for its client's protocol level, so
 * callers don't need to know the level. The writer omits reason strings and user properties if the client
 * wants no problem information or if they would make the packet longer than it accepts. Source: MQTT 3.1.1
 * §3; MQTT 5.0 §3, MQTT-3.1.2-29, MQTT-3.2.2-19, MQTT-3.2.2-20.
 */
import type { Authentication, ProtocolLevel } from './packet.ts';
import type { PublishCache } from './publish-cache.ts';
import type { PublishContent, PublishHeader } from './publish.ts';
import type { Reason } from './reasons.ts';

/** What a writer needs to know of its client. */
export type PacketWriterDeps = Readonly<{
  level: ProtocolLevel;
  /** See `Connect`. */
  isV31: boolean;
  /** The longest packet that the client accepts, in bytes; null: no limit. */
  packetSizeMax: number | null;
  wantsProblemInformation: boolean;
  /**
   * Cache for packets that go to many clients, shared by all writers. Null: each packet is encoded
   * separately.
   */
  publishCache: PublishCache | null;
}>;

/** Explanations for people only. Omitted in MQTT 3.1.1. */
export type Explanation = Readonly<{
  reasonString?: string;
  userProperties?: readonly (readonly [name: string, value: string])[];
}>;

/**
 * What a CONNACK says about the server and the session. Missing properties have the specification's default
 * value.
 */
export type ConnackProperties = Explanation &
  Readonly<{
    /** Set if it differs from the client's request. */
    expirySeconds?: number;
    receiveMax?: number;
    qosMax?: 0 | 1;
    isRetainAvailable?: boolean;
    packetSizeMax?: number;
    assignedClientId?: string;
    aliasMax?: number;
    isWildcardAvailable?: boolean;
    isIdAvailable?: boolean;
    isSharedAvailable?: boolean;
    /** The client must use this keep-alive instead of its own. */
    keepAliveSeconds?: number;
    responseInformation?: string;
    serverReference?: string;
    authentication?: Authentication;
  }>;

export type DisconnectProperties = Explanation & Readonly<{ serverReference?: string }>;

export interface PacketWriter {
  readonly level: ProtocolLevel;
  /** Accepts the connection. Source: §3.2. */
  connack(isPresent: boolean, properties?: ConnackProperties): Buffer;
  /**
   * Refuses the connection. Returns null if MQTT 3.1.1 has no return code for the reason. The connection is
   * then closed without an answer (MQTT-3.2.2-6 there).
   */
  refusal(reason: Reason, properties?: ConnackProperties): Buffer | null;
  puback(packetId: number, reason: Reason, explanation?: Explanation): Buffer;
  pubrec(packetId: number, reason: Reason, explanation?: Explanation): Buffer;
  pubrel(packetId: number, reason: Reason, explanation?: Explanation): Buffer;
  pubcomp(packetId: number, reason: Reason, explanation?: Explanation): Buffer;
  /** `reasons`: one for each filter, in order. In MQTT 3.1.1 every failure becomes 0x80. */
  suback(packetId: number, reasons: readonly Reason[], explanation?: Explanation): Buffer;
  /** `reasons`: as above. MQTT 3.1.1 sends none. */
  unsuback(packetId: number, reasons: readonly Reason[], explanation?: Explanation): Buffer;
  pingresp(): Buffer;
  /** Returns null for MQTT 3.1.1, whose servers don't send this packet. */
  disconnect(reason: Reason, properties?: DisconnectProperties): Buffer | null;
  /** MQTT 5 only. */
  auth(reason: Reason, authentication: Authentication, explanation?: Explanation): Buffer;
  /** Returns the whole packet. Other connections may share the buffer, so don't write to it. */
  publish(content: PublishContent, header: PublishHeader): Buffer;
}
