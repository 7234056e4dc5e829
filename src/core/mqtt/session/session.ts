/**
 * One client's session in MQTT 3.1.1 or 5: takes packets and returns what to do. It uses no socket, no
 * clock and no journal. It never acknowledges anything that depends on the replicated state until the
 * operation is committed and `committed` asks for the answer. A violation names the clause and closes only
 * this connection. Source: MQTT 3.1.1 §3, §4; MQTT 5.0 §3, §4; PROTOCOL.md §2 Ack.
 *
 *     expectConnect ──CONNECT──> judging ──admitted──> opening ──opened──> connected
 *           │                                             ^
 *           └──CONNECT with a method──> authenticating ───┘
 */
import { assert, required, unreachable } from '../../../base/index.ts';
import type { OpOutcome } from '../../broker/index.ts';
import { mqttErrors, unexpected, type MqttViolation } from '../errors.ts';
import { LEVEL } from '../fields.ts';
import type { PacketWriter } from '../packet-writer.ts';
import type {
  Auth,
  Authentication,
  Connect,
  UnsupportedConnect,
  ProtocolLevel,
  Packet,
  Subscribe,
} from '../packet.ts';
import type { TopicPermissions } from '../permissions.ts';
import { belowPrefix } from '../topic-prefix.ts';
import { isFailure, REASON, type Reason } from '../reasons.ts';
import { packetWriter } from '../writer.ts';
import { AuthHandler, type AuthStep } from './auth-handler.ts';
import { replyTo, ifWithinSize, type SessionClient, type ClientSession } from './client.ts';
import { handleDisconnect, disconnectCode } from './disconnect.ts';
import {
  checkWill,
  connack,
  connackReason,
  isClientIdMissing,
  openSessionOp,
  refuseConnect,
} from './connect.ts';
import type { ClientReply, PendingAck, SessionEffect } from './effect.ts';
import { PublishHandler } from './publish-handler.ts';
import { DeliveryEncoder } from './delivery-encoder.ts';
import type { MqttSessionDeps } from './deps.ts';
import { unsupportedUse } from './capabilities.ts';
import { withBridgeOptions, SubscribeHandler } from './subscribe-handler.ts';

type PacketHandlers = Readonly<{ publishHandler: PublishHandler; subscribeHandler: SubscribeHandler }>;

export class MqttSession {
  readonly #deps: MqttSessionDeps;
  #state: 'expectConnect' | 'judging' | 'authenticating' | 'opening' | 'connected' = 'expectConnect';
  #client: SessionClient | null = null;
  /** Null if the client has named no method. */
  #authHandler: AuthHandler | null = null;
  /** Sent with the CONNACK. */
  #authentication: Authentication | null = null;
  #permissions: TopicPermissions | null = null;
  #connected: PacketHandlers | null = null;

  constructor(deps: MqttSessionDeps) {
    this.#deps = deps;
  }

  /**
   * True while the CONNECT waits for its authentication or commit. Process no packets from the client until
   * then.
   */
  get mustWait(): boolean {
    return this.#state === 'judging' || this.#state === 'opening';
  }

  /** The protocol level of the client; null before its CONNECT. */
  get level(): ProtocolLevel | null {
    return this.#client?.writer.level ?? null;
  }

  /** True if the client has sent no client ID. */
  get isIdAssigned(): boolean {
    return this.#client?.isIdAssigned === true;
  }

  /** Processes one packet. `now`: pair time. Throws `MqttViolation`. */
  step(sent: Packet, now: number): SessionEffect {
    assert(!this.mustWait, 'no packet is taken while a CONNECT waits');
    const { topicPrefix } = this.#deps;
    const packet = topicPrefix === '' ? sent : belowPrefix(sent, topicPrefix);
    switch (this.#state) {
      case 'expectConnect':
        return this.#connect(packet);
      case 'authenticating':
        return this.#authenticate(packet);
      default:
        return this.#handle(packet, this.#handlers(), now);
    }
  }

  /** Call this when the client has been authenticated and may connect. Returns the operation to propose. */
  admitted(permissions: TopicPermissions): SessionEffect {
    const isWaiting = this.#state === 'judging' || this.#state === 'authenticating';
    assert(isWaiting, 'only a CONNECT that waits is admitted');
    const opening = openSessionOp(this.#requireClient(), permissions, this.#deps);
    const why = this.#deps.whyNoMemory?.(opening.op) ?? null;
    if (why !== null) {
      const text = mqttErrors.LS_MQTT_STATE_FULL('a new durable session or will', why);
      return refuseConnect(this.#requireClient(), REASON.quotaExceeded, { code: 'LS_MQTT_STATE_FULL', text });
    }
    this.#permissions = permissions;
    this.#state = 'opening';
    return { type: 'open', ...opening };
  }

  /** Call this when the client may not connect. `text`: for the log. */
  refused(why: Readonly<{ reason: Reason; code: string; text: string }>): ClientReply {
    assert(this.#state === 'judging', 'only a CONNECT that waits is refused');
    return refuseConnect(this.#requireClient(), why.reason, why);
  }

  /** Returns the CONNACK once the CONNECT is committed. `session`: the client's current session. */
  opened(outcome: Extract<OpOutcome, { type: 'opened' }>, session: ClientSession): ClientReply {
    assert(this.#state === 'opening', 'only a CONNECT that waits is answered');
    const client = this.#requireClient();
    const { limits } = this.#deps;
    const shared = {
      permissions: () => required(this.#permissions, 'the permissions of the client'),
      ...this.#deps,
    };
    this.#state = 'connected';
    this.#connected = {
      publishHandler: new PublishHandler(client, session, shared),
      subscribeHandler: new SubscribeHandler(client, session, shared),
    };
    return replyTo(client, connack(client, outcome, { limits, authentication: this.#authentication }));
  }

  /** Returns the answer once a proposed operation is committed. */
  committed(pendingAck: PendingAck, outcome: OpOutcome): ClientReply {
    const { publishHandler, subscribeHandler } = this.#handlers();
    switch (pendingAck.type) {
      case 'puback':
      case 'pubrec':
      case 'pubcomp':
        return publishHandler.reply(pendingAck, outcome);
      case 'suback':
      case 'unsuback':
        return subscribeHandler.reply(pendingAck, outcome);
      default:
        return unreachable(pendingAck);
    }
  }

  /** Encodes messages for the client, once it is connected. */
  createEncoder(): DeliveryEncoder {
    return new DeliveryEncoder(this.#requireClient(), this.#deps);
  }

  /**
   * Returns the last packet for a client that has violated the protocol; null if there is none: see
   * `errorPacket`.
   */
  violated({ reason, level, message }: MqttViolation): Buffer | null {
    if (this.#client !== null) return this.errorPacket(reason, { reasonString: `the client ${message}` });
    // The version may be known even if the rest of the CONNECT could not be parsed. Source: MQTT 5.0 §4.13.
    return level === LEVEL.v5 ? anyWriter(level).refusal(connackReason(reason)) : null;
  }

  /**
   * Returns the last packet before the client's connection is closed because of what it did. Null if its
   * version has no packet for this, or if it has sent no CONNECT. `reasonString`: for the people who run the
   * client.
   */
  errorPacket(reason: Reason, { reasonString }: Readonly<{ reasonString?: string }> = {}): Buffer | null {
    const client = this.#client;
    if (client === null) return null;
    const properties = reasonString === undefined ? {} : { reasonString };
    const bytes =
      this.#state === 'connected'
        ? client.writer.disconnect(disconnectCode(reason), properties)
        : client.writer.refusal(connackReason(reason), properties);
    return ifWithinSize(client, bytes);
  }

  /**
   * Returns the last packet for a client that did nothing wrong; null if there is none. A client that is
   * still connecting gets none, so that it tries again: many give up after a refused CONNECT.
   */
  disconnectPacket(reason: Reason, serverReference: string | null = null): Buffer | null {
    if (this.#client === null || this.#state !== 'connected') return null;
    const properties = serverReference === null ? {} : { serverReference };
    return ifWithinSize(this.#client, this.#client.writer.disconnect(reason, properties));
  }

  #connect(packet: Packet): SessionEffect {
    if (packet.type === 'foreignConnect') return refuseVersion(packet);
    // MQTT-3.1.0-1
    if (packet.type !== 'connect') throw unexpected(4, 'MQTT-3.1.0-1', `${packet.type} before CONNECT`);
    const { limits, mechanisms } = this.#deps;
    const client = this.#setClient(packet);
    checkWill(packet, limits);
    if (isClientIdMissing(packet, limits)) {
      const text = mqttErrors.LS_MQTT_CLIENT_ID(limits.capabilities.assignsClientIds);
      return refuseConnect(client, REASON.clientIdentifierNotValid, { code: 'LS_MQTT_CLIENT_ID', text });
    }
    const { authentication, userName, password, will } = packet;
    const unsupported = will === null ? null : unsupportedUse(will, limits.capabilities);
    if (unsupported !== null)
      return refuseConnect(client, unsupported.reason, {
        code: 'LS_MQTT_NOT_OFFERED',
        text: unsupported.text,
      });
    const { clientId } = client.connect;
    const limit = will?.isRetained === true ? this.#deps.admission.retainedLimitFor(will, clientId) : null;
    if (limit !== null) {
      const text = mqttErrors.LS_MQTT_RETAINED(limit);
      return refuseConnect(client, REASON.quotaExceeded, { code: 'LS_MQTT_RETAINED', text });
    }
    if (authentication !== null) {
      this.#state = 'authenticating';
      this.#authHandler = new AuthHandler(client, mechanisms, authentication.method);
      return this.#onAuthStep(this.#authHandler.begin(authentication.data));
    }
    this.#state = 'judging';
    return { type: 'authenticate', clientId, userName, password, willTopic: will?.address ?? null };
  }

  /**
   * Records the client. If it sent no client ID, it is treated as if it had sent the one assigned here.
   * Source: MQTT-3.1.3-6, MQTT-3.1.3-7.
   */
  #setClient(packet: Connect): SessionClient {
    const { spareClientId, topicPrefix } = this.#deps;
    // Packets are shared only between clients without a topic prefix, because a prefix changes the topics in
    // them.
    const publishCache = topicPrefix === '' ? this.#deps.publishCache : null;
    const isIdAssigned = packet.clientId === '';
    const connect = isIdAssigned ? { ...packet, clientId: spareClientId } : packet;
    this.#client = { connect, isIdAssigned, writer: packetWriter({ publishCache, ...connect }), topicPrefix };
    return this.#client;
  }

  /**
   * Between CONNECT and CONNACK, a client that uses enhanced authentication may only send AUTH or DISCONNECT.
   * Source: MQTT5-3.1.2-30.
   */
  #authenticate(packet: Packet): SessionEffect {
    if (packet.type === 'disconnect')
      return handleDisconnect(this.#requireClient(), packet, this.#deps.limits);
    if (packet.type !== 'auth') throw unexpected(5, 'MQTT-3.1.2-30', `${packet.type} before CONNACK`);
    return this.#onAuthStep(required(this.#authHandler, 'the method of the client').proceed(packet));
  }

  #onAuthStep(authStep: AuthStep): SessionEffect {
    switch (authStep.type) {
      case 'answer':
        return authStep.reply;
      case 'accepted':
        this.#authentication = authStep.authentication;
        return this.admitted(authStep.permissions);
      case 'refused':
        return refuseConnect(this.#requireClient(), authStep.reason, authStep);
      default:
        return unreachable(authStep);
    }
  }

  #handle(packet: Packet, connected: PacketHandlers, now: number): SessionEffect {
    const { publishHandler, subscribeHandler } = connected;
    const client = this.#requireClient();
    switch (packet.type) {
      case 'connect':
      case 'foreignConnect':
        throw unexpected(client.writer.level, 'MQTT-3.1.0-2', 'a second CONNECT');
      case 'publish':
        return publishHandler.publish(packet, now);
      case 'puback':
        return isFailure(packet.reason)
          ? { type: 'refuse', packetId: packet.packetId, reason: packet.reason }
          : { type: 'settle', packetId: packet.packetId };
      case 'pubrec':
        return { type: isFailure(packet.reason) ? 'abandon' : 'release', packetId: packet.packetId };
      case 'pubrel':
        return publishHandler.release(packet);
      case 'pubcomp':
        return { type: 'complete', packetId: packet.packetId };
      case 'subscribe':
        return this.#subscribe(client.connect.isBridge ? withBridgeOptions(packet) : packet, connected);
      case 'unsubscribe':
        return subscribeHandler.unsubscribe(packet);
      case 'pingreq':
        // MQTT-3.12.4-1
        return replyTo(client, client.writer.pingresp());
      case 'auth':
        return this.#reauthenticate(packet);
      case 'disconnect':
        return handleDisconnect(client, packet, this.#deps.limits);
      default:
        return unreachable(packet);
    }
  }

  #subscribe(packet: Subscribe, { publishHandler, subscribeHandler }: PacketHandlers): SessionEffect {
    if (packet.subscriptions.some(({ isNoLocal }) => isNoLocal)) publishHandler.enableNoLocal();
    return subscribeHandler.subscribe(packet);
  }

  /** Source: MQTT 5.0 §4.12.1. */
  #reauthenticate(packet: Auth): SessionEffect {
    const client = this.#requireClient();
    if (this.#authHandler === null)
      throw unexpected(5, 'MQTT-4.12.0-7', 'AUTH although CONNECT named no method');
    const authStep = this.#authHandler.reauthenticate(packet);
    switch (authStep.type) {
      case 'answer':
        return authStep.reply;
      case 'accepted':
        this.#permissions = authStep.permissions;
        return replyTo(client, client.writer.auth(REASON.success, authStep.authentication));
      case 'refused': {
        const { code, text, reason } = authStep;
        return { type: 'close', finalBytes: this.errorPacket(reason), code, text };
      }
      default:
        return unreachable(authStep);
    }
  }

  #requireClient(): SessionClient {
    return required(this.#client, 'what CONNECT said');
  }

  #handlers(): PacketHandlers {
    return required(this.#connected, 'the conversation of a connected client');
  }
}

/**
 * Refuses an unsupported version, in a format that clients of all versions recognise. Source: MQTT-3.1.2-2.
 */
function refuseVersion({ level, isMqisdp }: UnsupportedConnect): ClientReply {
  const version = `${isMqisdp ? 'MQTT 3.1' : 'MQTT'} with protocol level ${level}`;
  const text = mqttErrors.LS_MQTT_VERSION(version);
  const writer = anyWriter(LEVEL.v311);
  return {
    type: 'close',
    finalBytes: writer.refusal(REASON.unsupportedProtocolVersion),
    code: 'LS_MQTT_VERSION',
    text,
  };
}

/** A writer for a client of which only the version is known. */
const anyWriter = (level: ProtocolLevel): PacketWriter =>
  packetWriter({
    level,
    isV31: false,
    packetSizeMax: null,
    wantsProblemInformation: false,
    publishCache: null,
  });
