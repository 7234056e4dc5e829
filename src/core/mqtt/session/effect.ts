/** The effects that `MqttSession` requests from its caller, and what it gets back. */
import type { MessageContent, Op, QueueRefusal, SharedFilter, Subscription } from '../../broker/index.ts';
import type { ProtocolLevel } from '../packet.ts';
import type { Reason } from '../reasons.ts';

/** What to send to the client. */
export type ClientReply = Readonly<
  /** Send immediately. */
  | { type: 'reply'; bytes: Buffer }
  /**
   * Send `finalBytes`, if any, then close the connection as after a network failure. `text`: what the client
   * did, for the log.
   */
  | { type: 'close'; finalBytes: Buffer | null; code: string; text: string }
>;

/** The answer to a message whatever the outcome is. Without one, the outcome decides. */
export type AckVerdict = Reason | QueueRefusal | 'denied';

/**
 * The answer to send once an operation is committed. The proposer keeps it and returns it with the outcome.
 */
export type PendingAck = Readonly<
  | { type: 'puback'; packetId: number; verdict: AckVerdict | null }
  /**
   * `isRepeat`: the message was received before, in a session that is not durable. It is not published again.
   */
  | { type: 'pubrec'; packetId: number; verdict: AckVerdict | null; isRepeat: boolean }
  /**
   * `isKnown`: the identifier is known, as far as this connection can tell. For a durable session, the
   * outcome decides.
   */
  | { type: 'pubcomp'; packetId: number; isKnown: boolean }
  | { type: 'suback'; packetId: number; reasons: readonly Reason[] }
  /** `existed`: for each filter, whether there was such a subscription; null: see the outcome. */
  | { type: 'unsuback'; packetId: number; existed: readonly boolean[] | null }
>;

/** The settings of a connection, as agreed in CONNECT and CONNACK. */
export type NegotiatedSettings = Readonly<{
  level: ProtocolLevel;
  /** Time without packets after which the client counts as lost; 0: never. */
  keepAliveTimeoutMs: number;
  /** How many unacknowledged messages with QoS 1 and 2 the client accepts. */
  receiveMax: number;
}>;

export type SessionEffect =
  | ClientReply
  | Readonly<
      | { type: 'nothing' }
      /**
       * Check who the client is, then call `admitted` or `refused`. Process no packets until then. The
       * password is a view.
       */
      | {
          type: 'authenticate';
          clientId: string;
          userName: string | null;
          password: Buffer | null;
          /** Null if there is no will. */
          willTopic: string | null;
        }
      /** Propose the operation and call `opened` when it is committed. Process no packets until then. */
      | { type: 'open'; op: Extract<Op, { type: 'openSession' }>; settings: NegotiatedSettings }
      /** Propose the operation. If there is a `pendingAck`, call `committed` when the operation is committed. */
      | { type: 'propose'; op: Op; pendingAck: PendingAck | null }
      /** Send a message with QoS 0 to all connected subscribers. `from`: see the operation `publish`. */
      | { type: 'pass'; content: MessageContent; from: string | null }
      /**
       * Subscribe a session that only this server knows, effective immediately. Send the answer and the
       * retained messages after a commit round.
       */
      | { type: 'subscribeLocal'; subscriptions: readonly Subscription[]; pendingAck: PendingAck }
      /**
       * Unsubscribe immediately. After a commit round, ask for the answer, and pass on which subscriptions
       * existed.
       */
      | {
          type: 'unsubscribeLocal';
          filters: readonly SharedFilter[];
          pendingAck: Extract<PendingAck, { type: 'unsuback' }>;
        }
      /** PUBACK: the client has accepted the message sent with QoS 1 under this packet identifier. */
      | { type: 'settle'; packetId: number }
      /** PUBACK: the client has refused it. */
      | { type: 'refuse'; packetId: number; reason: Reason }
      /**
       * PUBREC: the client has received the message sent with QoS 2 under this packet identifier. Settle it,
       * and send PUBREL when that is committed.
       */
      | { type: 'release'; packetId: number }
      /** PUBREC: the client has refused the message, so settle it without a PUBREL. */
      | { type: 'abandon'; packetId: number }
      /**
       * PUBCOMP: the client has completed the handshake for the message sent with QoS 2 under this packet
       * identifier.
       */
      | { type: 'complete'; packetId: number }
      /** DISCONNECT: close the connection. `expirySeconds`: the session's new expiry; null: unchanged. */
      | { type: 'depart'; will: 'forgotten' | 'kept'; expirySeconds: number | null }
    >;
