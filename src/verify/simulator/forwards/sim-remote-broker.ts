/** A simulated remote MQTT broker. It does what MQTT requires, unless a test or a simulated run tells it otherwise. */
import type { Clock } from '../../../base/index.ts';
import { NO_PROPERTIES } from '../../../core/broker/index.ts';
import {
  Decoder,
  packetWriter,
  REASON,
  type Connect,
  type ProtocolLevel,
  type ConnackProperties,
  type Packet,
  type PacketWriter,
  type Publish,
  type Reason,
} from '../../../core/mqtt/index.ts';
import type { Forwarding } from '../../../features/forwards/ports.ts';
import type { StreamEvents } from '../../../ports/index.ts';
import { UNREACHABLE } from './endpoint.ts';
import { MemoryStream } from './memory-stream.ts';

/** A reason code for the acknowledgement, no response, or the end of the connection, without or with a DISCONNECT. */
export type PublishReaction = Reason | 'silence' | 'close' | 'disconnect';

/** A message on its way to the client. */
type Sent = { readonly topic: string; readonly payload: string; readonly qos: 1 | 2; isReceived: boolean };

class Session {
  /** Messages with QoS 2 from the client, by packet identifier. */
  readonly received = new Map<number, Publish>();
  readonly filters: string[] = [];
  wasOverQuota = false;
  readonly sent = new Map<number, Sent>();
  #lastId = 0;

  /** Returns the packet identifier of a new message for the client. */
  add(topic: string, payload: string, qos: 1 | 2): number {
    this.#lastId += 1;
    this.sent.set(this.#lastId, { topic, payload, qos, isReceived: false });
    return this.#lastId;
  }
}

const isBelow = (filter: string, topic: string): boolean => topic.startsWith(filter.replace('#', ''));

export class SimRemoteBroker {
  readonly #clock: Clock;
  readonly #sessions = new Map<string, Session>();
  /** By client ID. */
  readonly #connections = new Map<string, BrokerConnection>();
  #latest: MemoryStream | null = null;
  /** The messages that were published here: `topic=payload`. */
  readonly published: string[] = [];
  /** The same as packets, with their time. */
  readonly packets: (Publish & Readonly<{ at: number }>)[] = [];
  readonly retained = new Map<string, string>();
  /** Times at which somebody tried to connect. */
  readonly attempts: number[] = [];
  readonly connects: Connect[] = [];
  /** The largest number of messages that were not acknowledged. */
  inFlight = 0;
  isReachable = true;
  /** How long it takes to answer a message. */
  ackDelayMs = 0;
  /** What the CONNACK says, or why there is none. */
  connack: ConnackProperties | Reason | 'close' = {};
  /** Bytes per millisecond that it reads. */
  speed = Infinity;
  /** The newest version that it knows. */
  level: ProtocolLevel = 5;
  /** False: it takes Mosquitto's bridge flag for an unknown version. */
  knowsBridges = true;
  /** It accepts all data but never responds. */
  isFrozen = false;
  onPublish: (message: Publish) => PublishReaction = () => REASON.success;
  /** Filters whose subscription is not authorised. */
  refusedFilters: readonly string[] = [];
  /** The connection ends instead of a PUBREL. */
  breaksAtRelease = false;
  /** Called for each packet in either direction. If it returns true, the connection ends instead. */
  breaks: () => boolean = () => false;
  /** Called for each PUBACK, PUBREC and PUBCOMP. If it returns true, the connection ends instead. */
  losesResponse: () => boolean = () => false;
  /**
   * The number of messages with QoS 2 that may wait for their PUBREL. Like Mosquitto, it drops further ones. With MQTT
   * 3.1.1, their PUBREC can't show that.
   */
  receivedMax = Infinity;
  /** Called for each message that is published here. */
  stored: (message: Publish) => void = () => undefined;
  /**
   * Called for a message with QoS 2 that is released without having been published on that connection. With MQTT 5,
   * only after the broker has said that its quota is exceeded.
   */
  releasedLater: (message: Publish) => void = () => undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  readonly dial: Forwarding['dial'] = async (_, events) => {
    this.attempts.push(this.#clock.now());
    if (!this.isReachable) return UNREACHABLE;
    const stream = MemoryStream.connect(this.#clock, events, (remote) => this.#accept(remote));
    stream.speed = this.speed;
    this.#latest = stream;
    return stream;
  };

  /** Bytes that were written to the latest connection and have not arrived. */
  get unread(): number {
    return this.#latest?.backlog() ?? 0;
  }

  /** Publishes a message to those that have subscribed. `isDup`: marked as a repetition, although it is new. */
  publish(topic: string, payload: string, qos: 1 | 2 = 1, isDup = false): void {
    for (const [clientId, session] of this.#sessions) {
      if (session.filters.some((filter) => isBelow(filter, topic)))
        this.#connections.get(clientId)?.deliver(session.add(topic, payload, qos), isDup);
    }
  }

  /** Closes all connections. */
  disconnect(): void {
    for (const connection of this.#connections.values()) connection.stream.destroy();
  }

  /** Messages that it has sent and that are not acknowledged. */
  get unacked(): number {
    return [...this.#sessions.values()].reduce((sum, { sent }) => sum + sent.size, 0);
  }

  /** Packet identifiers that it keeps for messages with QoS 2. */
  get unreleased(): number {
    return [...this.#sessions.values()].reduce((sum, { received }) => sum + received.size, 0);
  }

  /** Another client connects with the client ID of each present one. */
  takeOver(): void {
    for (const connection of this.#connections.values()) connection.evict();
  }

  forgetSessions(): void {
    this.#sessions.clear();
    this.disconnect();
  }

  #accept(stream: MemoryStream): StreamEvents {
    const decoder = new Decoder(1e9);
    let connection: BrokerConnection | null = null;
    return {
      data: (bytes) => {
        connection?.markActivity();
        decoder.push(bytes);
        for (let packet = decoder.next(); packet !== null; packet = decoder.next()) {
          if (!stream.isOpen || this.isFrozen) return;
          if (this.breaks()) return stream.destroy();
          if (packet.type === 'connect') connection = this.#connected(stream, packet);
          else connection?.take(packet);
        }
      },
      drained: () => undefined,
      ended: () => undefined,
      closed: () => {
        if (connection === null || this.#connections.get(connection.connect.clientId) !== connection) return;
        this.#connections.delete(connection.connect.clientId);
        if (connection.connect.level === 4 && connection.connect.isClean)
          this.#sessions.delete(connection.connect.clientId);
        const { will } = connection.connect;
        if (will !== null && !connection.hasSentDisconnect)
          this.retained.set(will.address, Buffer.from(will.payload).toString());
      },
    };
  }

  #connected(stream: MemoryStream, connect: Connect): BrokerConnection | null {
    this.connects.push(connect);
    const { clientId, isClean } = connect;
    const isKnown = connect.level <= this.level && (this.knowsBridges || !connect.isBridge);
    const plain = { isV31: false, packetSizeMax: null, wantsProblemInformation: true, publishCache: null };
    const writer = packetWriter({ level: isKnown ? connect.level : this.level, ...plain });
    const connack = isKnown ? this.connack : REASON.unsupportedProtocolVersion;
    if (typeof connack !== 'object') {
      const refusal = connack === 'close' ? null : writer.refusal(connack);
      if (refusal !== null) stream.write(refusal);
      stream.end();
      return null;
    }
    this.#connections.get(clientId)?.evict();
    const kept = isClean ? undefined : this.#sessions.get(clientId);
    const session = kept ?? new Session();
    this.#sessions.set(clientId, session);
    const connection = new BrokerConnection(this, this.#clock, { stream, connect, writer, session });
    this.#connections.set(clientId, connection);
    connection.write(writer.connack(kept !== undefined, connack));
    for (const id of session.sent.keys()) connection.deliver(id, true);
    return connection;
  }
}

class BrokerConnection {
  readonly #broker: SimRemoteBroker;
  readonly #clock: Clock;
  readonly stream: MemoryStream;
  readonly connect: Connect;
  readonly #writer: PacketWriter;
  readonly #session: Session;
  /** Packet identifiers of messages from the client that are not fully acknowledged. */
  readonly #unacked = new Set<number>();
  #isBroken = false;
  #lastReceivedAt: number;
  /** The client has sent a DISCONNECT. */
  hasSentDisconnect = false;

  constructor(
    broker: SimRemoteBroker,
    clock: Clock,
    deps: Readonly<{ stream: MemoryStream; connect: Connect; writer: PacketWriter; session: Session }>,
  ) {
    this.#broker = broker;
    this.#clock = clock;
    this.stream = deps.stream;
    this.connect = deps.connect;
    this.#writer = deps.writer;
    this.#session = deps.session;
    this.#lastReceivedAt = clock.now();
    this.#startKeepAlive();
  }

  markActivity(): void {
    this.#lastReceivedAt = this.#clock.now();
  }

  /** Another connection has the session now. */
  evict(): void {
    this.write(this.#writer.disconnect(REASON.sessionTakenOver) ?? Buffer.alloc(0));
    this.stream.end();
  }

  take(packet: Packet): void {
    const { sent } = this.#session;
    switch (packet.type) {
      case 'publish':
        return this.#publish(packet);
      case 'pubrel':
        if (this.#broker.breaksAtRelease) return this.stream.destroy();
        this.#release(packet.packetId);
        return this.#acknowledge(this.#writer.pubcomp(packet.packetId, REASON.success));
      case 'subscribe':
        this.write(
          this.#writer.suback(
            packet.packetId,
            packet.subscriptions.map(({ filter }) =>
              this.#broker.refusedFilters.includes(filter) ? REASON.notAuthorized : REASON.grantedQos2,
            ),
          ),
        );
        return packet.subscriptions.forEach(({ filter }) => this.#subscribe(filter));
      case 'puback':
      case 'pubcomp':
        return void sent.delete(packet.packetId);
      case 'pubrec': {
        const message = sent.get(packet.packetId);
        if (message !== undefined) message.isReceived = true;
        return this.write(this.#writer.pubrel(packet.packetId, REASON.success));
      }
      case 'pingreq':
        return this.write(this.#writer.pingresp());
      case 'disconnect':
        this.hasSentDisconnect = true;
        return this.stream.end();
      default:
        throw new Error(`a forward has sent ${packet.type}`);
    }
  }

  write(bytes: Uint8Array): void {
    if (this.#isBroken || !this.stream.isOpen) return;
    if (this.#broker.breaks()) this.#break();
    else this.stream.write(bytes);
  }

  /** Sends a message to the client, or the next part of its handshake. */
  deliver(packetId: number, isDup: boolean): void {
    const message = this.#session.sent.get(packetId);
    if (message === undefined) return;
    const { topic, payload, qos } = message;
    const content = { address: topic, payload: Buffer.from(payload), properties: NO_PROPERTIES };
    const flags = { qos, packetId, isDup, isRetained: false, ids: [], alias: null, expirySeconds: null };
    this.write(
      message.isReceived
        ? this.#writer.pubrel(packetId, REASON.success)
        : this.#writer.publish(content, flags),
    );
  }

  #acknowledge(bytes: Uint8Array): void {
    if (this.stream.isOpen && this.#broker.losesResponse()) this.#break();
    else this.write(bytes);
  }

  #break(): void {
    this.#isBroken = true;
    this.stream.destroy();
  }

  /** Before MQTT 5, retained messages come with each SUBSCRIBE. */
  #subscribe(filter: string): void {
    if (this.#broker.refusedFilters.includes(filter)) return;
    const { filters } = this.#session;
    const isNew = !filters.includes(filter);
    filters.push(filter);
    if (isNew || this.connect.level === 4)
      for (const [topic, payload] of this.#broker.retained)
        if (isBelow(filter, topic)) this.deliver(this.#session.add(topic, payload, 1), false);
  }

  /** Ends the connection if the client has been silent for too long. Source: MQTT 5.0 §3.1.2.10. */
  #startKeepAlive(): void {
    const ms = this.connect.keepAliveSeconds * 1500;
    this.#clock.after(1_000, () => {
      if (!this.stream.isOpen) return;
      if (this.#clock.now() - this.#lastReceivedAt > ms) this.stream.destroy();
      else this.#startKeepAlive();
    });
  }

  #publish(packet: Publish): void {
    const { packetId, qos } = packet;
    const { received } = this.#session;
    const isTooMany = qos === 2 && !received.has(packetId) && received.size >= this.#broker.receivedMax;
    const ifTooMany = this.connect.level === 5 ? REASON.quotaExceeded : REASON.success;
    const reaction = isTooMany ? ifTooMany : this.#broker.onPublish(packet);
    if (reaction === REASON.quotaExceeded) this.#session.wasOverQuota = true;
    if (reaction === 'disconnect')
      this.write(this.#writer.disconnect(REASON.notAuthorized) ?? Buffer.alloc(0));
    if (reaction === 'disconnect') return this.stream.end();
    if (reaction === 'close') return this.stream.end();
    if (qos > 0) this.#unacked.add(packetId);
    this.#broker.inFlight = Math.max(this.#broker.inFlight, this.#unacked.size);
    if (reaction === 'silence') return;
    if (reaction < 0x80 && !isTooMany) this.#keep(packet);
    if (qos === 0) return;
    const acknowledge = (): void => {
      if (qos === 1 || reaction >= 0x80) this.#unacked.delete(packetId);
      this.#acknowledge(this.#writer[qos === 1 ? 'puback' : 'pubrec'](packetId, reaction));
    };
    if (this.#broker.ackDelayMs === 0) acknowledge();
    else this.#clock.after(this.#broker.ackDelayMs, acknowledge);
  }

  #release(packetId: number): void {
    const message = this.#session.received.get(packetId);
    const isExcused = this.connect.level < 5 || this.#session.wasOverQuota;
    if (!this.#unacked.delete(packetId) && message !== undefined && isExcused)
      this.#broker.releasedLater(message);
    this.#session.received.delete(packetId);
  }

  #keep(packet: Publish): void {
    const { topic, qos, packetId, isRetained } = packet;
    if (qos === 2 && this.#session.received.has(packetId)) return;
    if (qos === 2) this.#session.received.set(packetId, packet);
    this.#broker.stored(packet);
    const payload = packet.payload.toString();
    this.#broker.published.push(`${topic}=${payload}`);
    this.#broker.packets.push({ ...packet, at: this.#clock.now() });
    if (!isRetained) return;
    if (payload === '') this.#broker.retained.delete(topic);
    else this.#broker.retained.set(topic, payload);
  }
}
