/** A simulated remote MQTT broker. It does what MQTT requires, unless a test or a simulated run tells it otherwise. */
import type { Clock } from '../../base/index.ts';
import { NO_PROPERTIES } from '../../core/broker/index.ts';
import {
  Decoder,
  packetWriter,
  REASON,
  type Connect,
  type Level,
  type ConnackProperties,
  type Packet,
  type PacketWriter,
  type Publish,
  type Reason,
} from '../../core/mqtt/index.ts';
import type { Forwarding, StreamEvents } from '../../ports/index.ts';
import { End } from './wire.ts';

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

export class FarBroker {
  readonly #clock: Clock;
  readonly #sessions = new Map<string, Session>();
  /** By client ID. */
  readonly #lines = new Map<string, Line>();
  #latest: End | null = null;
  /** The messages that were published here: `topic=payload`. */
  readonly heard: string[] = [];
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
  answersAfterMs = 0;
  /** What the CONNACK says, or why there is none. */
  welcome: ConnackProperties | Reason | 'close' = {};
  /** Bytes per millisecond that it reads. */
  speed = Infinity;
  /** The newest version that it knows. */
  level: Level = 5;
  /** False: it takes Mosquitto's bridge flag for an unknown version. */
  knowsBridges = true;
  /** It accepts all data but never responds. */
  isFrozen = false;
  judge: (message: Publish) => PublishReaction = () => REASON.success;
  /** Filters whose subscription is not authorised. */
  refusedFilters: readonly string[] = [];
  /** The connection ends instead of a PUBREL. */
  breaksAtRelease = false;
  /** Called for each packet in either direction. If it returns true, the connection ends instead. */
  breaks: () => boolean = () => false;
  /** Called for each PUBACK, PUBREC and PUBCOMP. If it returns true, the connection ends instead. */
  losesAnswer: () => boolean = () => false;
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
    if (!this.isReachable) return { kind: 'later', why: 'far does not answer', todo: '' };
    const stream = End.connect(this.#clock, events, (far) => this.#accept(far));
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
        this.#lines.get(clientId)?.repeat(session.add(topic, payload, qos), isDup);
    }
  }

  /** Closes all connections. */
  hangUp(): void {
    for (const line of this.#lines.values()) line.stream.destroy();
  }

  /** Messages that it has sent and that are not acknowledged. */
  get unanswered(): number {
    return [...this.#sessions.values()].reduce((sum, { sent }) => sum + sent.size, 0);
  }

  /** Packet identifiers that it keeps for messages with QoS 2. */
  get unreleased(): number {
    return [...this.#sessions.values()].reduce((sum, { received }) => sum + received.size, 0);
  }

  /** Another client connects with the client ID of each present one. */
  takeOver(): void {
    for (const line of this.#lines.values()) line.giveWay();
  }

  forgetSessions(): void {
    this.#sessions.clear();
    this.hangUp();
  }

  #accept(stream: End): StreamEvents {
    const decoder = new Decoder(1e9);
    let line: Line | null = null;
    return {
      data: (bytes) => {
        line?.hears();
        decoder.push(bytes);
        for (let packet = decoder.next(); packet !== null; packet = decoder.next()) {
          if (!stream.isOpen || this.isFrozen) return;
          if (this.breaks()) return stream.destroy();
          if (packet.type === 'connect') line = this.#connected(stream, packet);
          else line?.take(packet);
        }
      },
      drained: () => undefined,
      ended: () => undefined,
      closed: () => {
        if (line === null || this.#lines.get(line.connect.clientId) !== line) return;
        this.#lines.delete(line.connect.clientId);
        if (line.connect.level === 4 && line.connect.isClean) this.#sessions.delete(line.connect.clientId);
        const { will } = line.connect;
        if (will !== null && !line.isPolite)
          this.retained.set(will.address, Buffer.from(will.payload).toString());
      },
    };
  }

  #connected(stream: End, connect: Connect): Line | null {
    this.connects.push(connect);
    const { clientId, isClean } = connect;
    const isKnown = connect.level <= this.level && (this.knowsBridges || !connect.isBridge);
    const plain = { isV31: false, packetSizeMax: null, wantsProblemInformation: true, copies: null };
    const writer = packetWriter({ level: isKnown ? connect.level : this.level, ...plain });
    const welcome = isKnown ? this.welcome : REASON.unsupportedProtocolVersion;
    if (typeof welcome !== 'object') {
      const refusal = welcome === 'close' ? null : writer.refusal(welcome);
      if (refusal !== null) stream.write(refusal);
      stream.end();
      return null;
    }
    this.#lines.get(clientId)?.giveWay();
    const kept = isClean ? undefined : this.#sessions.get(clientId);
    const session = kept ?? new Session();
    this.#sessions.set(clientId, session);
    const line = new Line(this, this.#clock, { stream, connect, writer, session });
    this.#lines.set(clientId, line);
    line.write(writer.connack(kept !== undefined, welcome));
    for (const id of session.sent.keys()) line.repeat(id, true);
    return line;
  }
}

class Line {
  readonly #far: FarBroker;
  readonly #clock: Clock;
  readonly stream: End;
  readonly connect: Connect;
  readonly #writer: PacketWriter;
  readonly #session: Session;
  /** Packet identifiers of messages from the client that are not fully acknowledged. */
  readonly #open = new Set<number>();
  #isBroken = false;
  #heardAt: number;
  /** The client has sent a DISCONNECT. */
  isPolite = false;

  constructor(
    far: FarBroker,
    clock: Clock,
    parts: Readonly<{ stream: End; connect: Connect; writer: PacketWriter; session: Session }>,
  ) {
    this.#far = far;
    this.#clock = clock;
    this.stream = parts.stream;
    this.connect = parts.connect;
    this.#writer = parts.writer;
    this.#session = parts.session;
    this.#heardAt = clock.now();
    this.#watch();
  }

  hears(): void {
    this.#heardAt = this.#clock.now();
  }

  /** Another connection has the session now. */
  giveWay(): void {
    this.write(this.#writer.disconnect(REASON.sessionTakenOver) ?? Buffer.alloc(0));
    this.stream.end();
  }

  take(packet: Packet): void {
    const { sent } = this.#session;
    switch (packet.type) {
      case 'publish':
        return this.#publish(packet);
      case 'pubrel':
        if (this.#far.breaksAtRelease) return this.stream.destroy();
        this.#release(packet.packetId);
        return this.#answer(this.#writer.pubcomp(packet.packetId, REASON.success));
      case 'subscribe':
        this.write(
          this.#writer.suback(
            packet.packetId,
            packet.subscriptions.map(({ filter }) =>
              this.#far.refusedFilters.includes(filter) ? REASON.notAuthorized : REASON.grantedQos2,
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
        this.isPolite = true;
        return this.stream.end();
      default:
        throw new Error(`a forward has sent ${packet.type}`);
    }
  }

  write(bytes: Uint8Array): void {
    if (this.#isBroken || !this.stream.isOpen) return;
    if (this.#far.breaks()) this.#break();
    else this.stream.write(bytes);
  }

  /** Sends a message to the client, or the next part of its handshake. */
  repeat(packetId: number, isDup: boolean): void {
    const message = this.#session.sent.get(packetId);
    if (message === undefined) return;
    const { topic, payload, qos } = message;
    const content = { address: topic, payload: Buffer.from(payload), properties: NO_PROPERTIES };
    const marks = { qos, packetId, isDup, isRetained: false, ids: [], alias: null, expirySeconds: null };
    this.write(
      message.isReceived
        ? this.#writer.pubrel(packetId, REASON.success)
        : this.#writer.publish(content, marks),
    );
  }

  #answer(bytes: Uint8Array): void {
    if (this.stream.isOpen && this.#far.losesAnswer()) this.#break();
    else this.write(bytes);
  }

  #break(): void {
    this.#isBroken = true;
    this.stream.destroy();
  }

  /** Before MQTT 5, retained messages come with each SUBSCRIBE. */
  #subscribe(filter: string): void {
    if (this.#far.refusedFilters.includes(filter)) return;
    const { filters } = this.#session;
    const isNew = !filters.includes(filter);
    filters.push(filter);
    if (isNew || this.connect.level === 4)
      for (const [topic, payload] of this.#far.retained)
        if (isBelow(filter, topic)) this.repeat(this.#session.add(topic, payload, 1), false);
  }

  /** Ends the connection if the client has been silent for too long. Source: MQTT 5.0 §3.1.2.10. */
  #watch(): void {
    const ms = this.connect.keepAliveSeconds * 1500;
    this.#clock.after(1_000, () => {
      if (!this.stream.isOpen) return;
      if (this.#clock.now() - this.#heardAt > ms) this.stream.destroy();
      else this.#watch();
    });
  }

  #publish(packet: Publish): void {
    const { packetId, qos } = packet;
    const { received } = this.#session;
    const isTooMany = qos === 2 && !received.has(packetId) && received.size >= this.#far.receivedMax;
    const ifTooMany = this.connect.level === 5 ? REASON.quotaExceeded : REASON.success;
    const verdict = isTooMany ? ifTooMany : this.#far.judge(packet);
    if (verdict === REASON.quotaExceeded) this.#session.wasOverQuota = true;
    if (verdict === 'disconnect')
      this.write(this.#writer.disconnect(REASON.notAuthorized) ?? Buffer.alloc(0));
    if (verdict === 'disconnect') return this.stream.end();
    if (verdict === 'close') return this.stream.end();
    if (qos > 0) this.#open.add(packetId);
    this.#far.inFlight = Math.max(this.#far.inFlight, this.#open.size);
    if (verdict === 'silence') return;
    if (verdict < 0x80 && !isTooMany) this.#keep(packet);
    if (qos === 0) return;
    const answer = (): void => {
      if (qos === 1 || verdict >= 0x80) this.#open.delete(packetId);
      this.#answer(this.#writer[qos === 1 ? 'puback' : 'pubrec'](packetId, verdict));
    };
    if (this.#far.answersAfterMs === 0) answer();
    else this.#clock.after(this.#far.answersAfterMs, answer);
  }

  #release(packetId: number): void {
    const message = this.#session.received.get(packetId);
    const isExcused = this.connect.level < 5 || this.#session.wasOverQuota;
    if (!this.#open.delete(packetId) && message !== undefined && isExcused) this.#far.releasedLater(message);
    this.#session.received.delete(packetId);
  }

  #keep(packet: Publish): void {
    const { topic, qos, packetId, isRetained } = packet;
    if (qos === 2 && this.#session.received.has(packetId)) return;
    if (qos === 2) this.#session.received.set(packetId, packet);
    this.#far.stored(packet);
    const payload = packet.payload.toString();
    this.#far.heard.push(`${topic}=${payload}`);
    this.#far.packets.push({ ...packet, at: this.#clock.now() });
    if (!isRetained) return;
    if (payload === '') this.#far.retained.delete(topic);
    else this.#far.retained.set(topic, payload);
  }
}
