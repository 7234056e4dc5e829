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
import { assert, present, unreachable } from '../../../base/index.ts';
import type { Outcome } from '../../broker/index.ts';
import { mqttFaults, unexpected, type MqttViolation } from '../faults.ts';
import { LEVEL } from '../fields.ts';
import type { PacketWriter } from '../packet-writer.ts';
import type { Auth, Authentication, Connect, ForeignConnect, Level, Packet, Subscribe } from '../packet.ts';
import type { Permissions } from '../permissions.ts';
import { belowPrefix } from '../topic-prefix.ts';
import { isFailure, REASON, type Reason } from '../reasons.ts';
import { packetWriter } from '../writer.ts';
import { Authenticating, type Judgement } from './authenticating.ts';
import { answerTo, fitting, type Client, type ClientSession } from './client.ts';
import { departure, disconnectReason } from './closing.ts';
import { checkWill, connack, connackReason, lacksIdentifier, opening, refusal } from './connecting.ts';
import type { Answer, Ask, Effect } from './effect.ts';
import { Incoming } from './incoming.ts';
import { Outgoing } from './outgoing.ts';
import type { SessionParts } from './parts.ts';
import { notOffered } from './offers.ts';
import { retainedFault } from './retaining.ts';
import { asOfBridge, Subscribing } from './subscribing.ts';

type Connected = Readonly<{ incoming: Incoming; subscribing: Subscribing }>;

export class MqttSession {
  readonly #parts: SessionParts;
  #state: 'expectConnect' | 'judging' | 'authenticating' | 'opening' | 'connected' = 'expectConnect';
  #client: Client | null = null;
  /** Null if the client has named no method. */
  #authenticating: Authenticating | null = null;
  /** Sent with the CONNACK. */
  #authentication: Authentication | null = null;
  #permissions: Permissions | null = null;
  #connected: Connected | null = null;

  constructor(parts: SessionParts) {
    this.#parts = parts;
  }

  /**
   * True while the CONNECT waits for its authentication or commit. Process no packets from the client until
   * then.
   */
  get mustWait(): boolean {
    return this.#state === 'judging' || this.#state === 'opening';
  }

  /** The protocol level of the client; null before its CONNECT. */
  get level(): Level | null {
    return this.#client?.writer.level ?? null;
  }

  /** Processes one packet. `now`: pair time. Throws `MqttViolation`. */
  step(sent: Packet, now: number): Effect {
    assert(!this.mustWait, 'no packet is taken while a CONNECT waits');
    const { topicPrefix } = this.#parts;
    const packet = topicPrefix === '' ? sent : belowPrefix(sent, topicPrefix);
    switch (this.#state) {
      case 'expectConnect':
        return this.#connect(packet);
      case 'authenticating':
        return this.#authenticate(packet);
      default:
        return this.#take(packet, this.#conversation(), now);
    }
  }

  /** Call this when the client has been authenticated and may connect. Returns the operation to propose. */
  admitted(permissions: Permissions): Effect {
    const isWaiting = this.#state === 'judging' || this.#state === 'authenticating';
    assert(isWaiting, 'only a CONNECT that waits is admitted');
    this.#permissions = permissions;
    this.#state = 'opening';
    return { type: 'open', ...opening(this.#known(), permissions, this.#parts) };
  }

  /** Call this when the client may not connect. `text`: for the log. */
  refused(why: Readonly<{ reason: Reason; code: string; text: string }>): Answer {
    assert(this.#state === 'judging', 'only a CONNECT that waits is refused');
    return refusal(this.#known(), why.reason, why);
  }

  /** Returns the CONNACK once the CONNECT is committed. `session`: the client's current session. */
  opened(outcome: Extract<Outcome, { type: 'opened' }>, session: ClientSession): Answer {
    assert(this.#state === 'opening', 'only a CONNECT that waits is answered');
    const client = this.#known();
    const { limits } = this.#parts;
    const shared = {
      permissions: () => present(this.#permissions, 'the permissions of the client'),
      ...this.#parts,
    };
    this.#state = 'connected';
    this.#connected = {
      incoming: new Incoming(client, session, shared),
      subscribing: new Subscribing(client, session, shared),
    };
    return answerTo(client, connack(client, outcome, { limits, authentication: this.#authentication }));
  }

  /** Returns the answer once a proposed operation is committed. */
  committed(ask: Ask, outcome: Outcome): Answer {
    const { incoming, subscribing } = this.#conversation();
    switch (ask.type) {
      case 'puback':
      case 'pubrec':
      case 'pubcomp':
        return incoming.answer(ask, outcome);
      case 'suback':
      case 'unsuback':
        return subscribing.answer(ask, outcome);
      default:
        return unreachable(ask);
    }
  }

  /** Encodes messages for the client, once it is connected. */
  outgoing(): Outgoing {
    return new Outgoing(this.#known(), this.#parts.limits);
  }

  /**
   * Returns the last packet for a client that has violated the protocol; null if there is none: see
   * `errorPacket`.
   */
  violated({ reason, level, message }: MqttViolation): Buffer | null {
    if (this.#client !== null) return this.lastWord(reason, { reasonString: `the client ${message}` });
    // The version may be known even if the rest of the CONNECT could not be parsed. Source: MQTT 5.0 §4.13.
    return level === LEVEL.v5 ? anyWriter(level).refusal(connackReason(reason)) : null;
  }

  /**
   * Returns the last packet before the client's connection is closed because of what it did. Null if its
   * version has no packet for this, or if it has sent no CONNECT. `reasonString`: for the people who run the
   * client.
   */
  lastWord(reason: Reason, { reasonString }: Readonly<{ reasonString?: string }> = {}): Buffer | null {
    const client = this.#client;
    if (client === null) return null;
    const properties = reasonString === undefined ? {} : { reasonString };
    const bytes =
      this.#state === 'connected'
        ? client.writer.disconnect(disconnectReason(reason), properties)
        : client.writer.refusal(connackReason(reason), properties);
    return fitting(client, bytes);
  }

  /**
   * Returns the last packet for a client that did nothing wrong; null if there is none. A client that is
   * still connecting gets none, so that it tries again: many give up after a refused CONNECT.
   */
  farewell(reason: Reason, serverReference: string | null = null): Buffer | null {
    if (this.#client === null || this.#state !== 'connected') return null;
    const properties = serverReference === null ? {} : { serverReference };
    return fitting(this.#client, this.#client.writer.disconnect(reason, properties));
  }

  #connect(packet: Packet): Effect {
    if (packet.type === 'foreignConnect') return refuseVersion(packet);
    // MQTT-3.1.0-1
    if (packet.type !== 'connect') throw unexpected(4, 'MQTT-3.1.0-1', `${packet.type} before CONNECT`);
    const { limits, mechanisms } = this.#parts;
    const client = this.#meet(packet);
    checkWill(packet, limits);
    if (lacksIdentifier(packet, limits)) {
      const text = mqttFaults.LS_MQTT_CLIENT_ID(limits.offers.isNaming);
      return refusal(client, REASON.clientIdentifierNotValid, { code: 'LS_MQTT_CLIENT_ID', text });
    }
    const { authentication, userName, password, will } = packet;
    const unoffered = will === null ? null : notOffered(will, limits.offers);
    if (unoffered !== null)
      return refusal(client, unoffered.reason, { code: 'LS_MQTT_NOT_OFFERED', text: unoffered.text });
    const fault = will === null ? null : retainedFault(client.connect.clientId, will, this.#parts);
    if (fault !== null)
      return refusal(client, REASON.quotaExceeded, { code: 'LS_MQTT_RETAINED', text: fault });
    if (authentication !== null) {
      this.#state = 'authenticating';
      this.#authenticating = new Authenticating(client, mechanisms, authentication.method);
      return this.#judged(this.#authenticating.begin(authentication.data));
    }
    this.#state = 'judging';
    const { clientId } = client.connect;
    return { type: 'authenticate', clientId, userName, password, willTopic: will?.address ?? null };
  }

  /**
   * Records the client. If it sent no client ID, it is treated as if it had sent the one assigned here.
   * Source: MQTT-3.1.3-6, MQTT-3.1.3-7.
   */
  #meet(packet: Connect): Client {
    const { spareClientId, topicPrefix } = this.#parts;
    // Packets are shared only between clients without a topic prefix, because a prefix changes the topics in
    // them.
    const copies = topicPrefix === '' ? this.#parts.copies : null;
    const isNamedHere = packet.clientId === '';
    const connect = isNamedHere ? { ...packet, clientId: spareClientId } : packet;
    this.#client = { connect, isNamedHere, writer: packetWriter({ copies, ...connect }), topicPrefix };
    return this.#client;
  }

  /**
   * Between CONNECT and CONNACK, a client that uses enhanced authentication may only send AUTH or DISCONNECT.
   * Source: MQTT5-3.1.2-30.
   */
  #authenticate(packet: Packet): Effect {
    if (packet.type === 'disconnect') return departure(this.#known(), packet, this.#parts.limits);
    if (packet.type !== 'auth') throw unexpected(5, 'MQTT-3.1.2-30', `${packet.type} before CONNACK`);
    return this.#judged(present(this.#authenticating, 'the method of the client').goOn(packet));
  }

  #judged(judgement: Judgement): Effect {
    switch (judgement.type) {
      case 'answer':
        return judgement.answer;
      case 'accepted':
        this.#authentication = judgement.authentication;
        return this.admitted(judgement.permissions);
      case 'refused':
        return refusal(this.#known(), judgement.reason, judgement);
      default:
        return unreachable(judgement);
    }
  }

  #take(packet: Packet, connected: Connected, now: number): Effect {
    const { incoming, subscribing } = connected;
    const client = this.#known();
    switch (packet.type) {
      case 'connect':
      case 'foreignConnect':
        throw unexpected(client.writer.level, 'MQTT-3.1.0-2', 'a second CONNECT');
      case 'publish':
        return incoming.publish(packet, now);
      case 'puback':
        return isFailure(packet.reason)
          ? { type: 'refuse', packetId: packet.packetId, reason: packet.reason }
          : { type: 'settle', packetId: packet.packetId };
      case 'pubrec':
        return { type: isFailure(packet.reason) ? 'abandon' : 'release', packetId: packet.packetId };
      case 'pubrel':
        return incoming.release(packet);
      case 'pubcomp':
        return { type: 'complete', packetId: packet.packetId };
      case 'subscribe':
        return this.#subscribe(client.connect.isBridge ? asOfBridge(packet) : packet, connected);
      case 'unsubscribe':
        return subscribing.unsubscribe(packet);
      case 'pingreq':
        // MQTT-3.12.4-1
        return answerTo(client, client.writer.pingresp());
      case 'auth':
        return this.#authenticateAgain(packet);
      case 'disconnect':
        return departure(client, packet, this.#parts.limits);
      default:
        return unreachable(packet);
    }
  }

  #subscribe(packet: Subscribe, { incoming, subscribing }: Connected): Effect {
    if (packet.subscriptions.some(({ isNoLocal }) => isNoLocal)) incoming.asksForNoLocal();
    return subscribing.subscribe(packet);
  }

  /** Source: MQTT 5.0 §4.12.1. */
  #authenticateAgain(packet: Auth): Effect {
    const client = this.#known();
    if (this.#authenticating === null)
      throw unexpected(5, 'MQTT-4.12.0-7', 'AUTH although CONNECT named no method');
    const judgement = this.#authenticating.again(packet);
    switch (judgement.type) {
      case 'answer':
        return judgement.answer;
      case 'accepted':
        this.#permissions = judgement.permissions;
        return answerTo(client, client.writer.auth(REASON.success, judgement.authentication));
      case 'refused': {
        const { code, text, reason } = judgement;
        return { type: 'close', lastWord: this.lastWord(reason), code, text };
      }
      default:
        return unreachable(judgement);
    }
  }

  #known(): Client {
    return present(this.#client, 'what CONNECT said');
  }

  #conversation(): Connected {
    return present(this.#connected, 'the conversation of a connected client');
  }
}

/**
 * Refuses an unsupported version, in a format that clients of all versions recognise. Source: MQTT-3.1.2-2.
 */
function refuseVersion({ level, isMqisdp }: ForeignConnect): Answer {
  const version = `${isMqisdp ? 'MQTT 3.1' : 'MQTT'} with protocol level ${level}`;
  const text = mqttFaults.LS_MQTT_VERSION(version);
  const writer = anyWriter(LEVEL.v311);
  return {
    type: 'close',
    lastWord: writer.refusal(REASON.unsupportedProtocolVersion),
    code: 'LS_MQTT_VERSION',
    text,
  };
}

/** A writer for a client of which only the version is known. */
const anyWriter = (level: Level): PacketWriter =>
  packetWriter({ level, isV31: false, packetSizeMax: null, wantsProblemInformation: false, copies: null });
