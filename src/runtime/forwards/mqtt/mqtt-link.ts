/**
 * The link of a forward to another MQTT broker. This server is a client there, with the same client ID as the other
 * server of the pair. So after a takeover the broker continues the same session.
 */
import type { Cancel } from '../../../base/index.ts';
import { DIALECTS, type Trouble } from '../../../core/forwards/index.ts';
import type { Forward } from '../../../core/forwards/options.ts';
import {
  packetWriter,
  PINGREQ,
  REASON,
  type Connack,
  type PacketWriter,
  type ServerPacket,
} from '../../../core/mqtt/index.ts';
import type { Forwarding } from '../../../ports/index.ts';
import type { Link, LinkParts, OpenLink } from '../link.ts';
import { disconnectedBy, whyNotAccepted } from './answers.ts';
import { BrokerConnection, clientIdOf, hostOf } from './broker-connection.ts';
import { KnownBroker } from './known-broker.ts';
import { Publications } from './publications.ts';
import { Receiver } from './receiver.ts';
import { Sender } from './sender.ts';
import { Unreleased } from './unreleased.ts';
import { Subscriptions } from './subscriptions.ts';

const LOOK_MS = 1_000;
/** Part of the lifetime of a token after which a new one is used. */
const RENEWED_PART = 0.8;
/** Part of the keep-alive after which a ping is sent. */
const PING_PART = 0.7;
/** Distance of the packet identifier of a SUBSCRIBE from those of messages. */
const FAR = 32_768;
/** Pause before filters that the broker has refused are requested again. */
const RESUBSCRIBE_MS = 60_000;
/** Mosquitto's default for `max_inflight_messages`. */
const MOSQUITTO_IN_FLIGHT = 20;

export type MqttLinkParts = Readonly<{
  forwarding: Pick<Forwarding, 'dial' | 'credentials'>;
  forward: Forward;
  /** True while no messages can be stored. */
  lacksRoom: () => boolean;
}>;

/** Returns the opener for the links of one forward. */
export function mqttLinks(mqttParts: MqttLinkParts): OpenLink {
  const broker = new KnownBroker(mqttParts.forward);
  let unreleased: Unreleased | undefined;
  return (parts) => new MqttLink(parts, mqttParts, broker, (unreleased ??= new Unreleased(parts.reader)));
}

class MqttLink implements Link {
  readonly #parts: LinkParts;
  readonly #mqttParts: MqttLinkParts;
  readonly #broker: KnownBroker;
  readonly #unreleased: Unreleased;
  /** The other broker, for display. */
  readonly #where: string;
  readonly #writer: PacketWriter;
  readonly #connection: BrokerConnection;
  #timer: Cancel = () => undefined;
  /** Time of the request that waits for an answer; null if there is none. */
  #askedAt: number | null;
  #pingMs = Infinity;
  /** Time of the wall clock (ms) after which a new token is used. */
  #renewAt = Infinity;
  /** Null until the other broker has accepted this server. */
  #publications: Publications | null = null;
  #receiver: Receiver | null = null;
  /** Null unless a SUBACK is expected. */
  #subscriptions: Subscriptions | null = null;
  /** The filters that the broker has refused, and when they are requested again. */
  #refused: Readonly<{ filters: readonly string[]; againAt: number }> | null = null;
  /** What the session had subscribed to before this connection; null if that is not known. */
  #subscribed: string | null = null;
  /** Null until messages may be sent. */
  #sender: Sender | null = null;
  #isOver = false;

  constructor(parts: LinkParts, mqttParts: MqttLinkParts, broker: KnownBroker, unreleased: Unreleased) {
    const { target, clock, pair, startsClean, failed } = parts;
    const { level, isBridge } = broker;
    this.#parts = parts;
    this.#mqttParts = mqttParts;
    this.#broker = broker;
    this.#unreleased = unreleased;
    this.#where = hostOf(target.address);
    const plain = { isV31: false, packetSizeMax: null, wantsProblemInformation: false, copies: null };
    this.#writer = packetWriter({ level, ...plain });
    this.#askedAt = clock.now();
    this.#connection = new BrokerConnection(
      {
        ...{ target, clock, level, isBridge, forwarding: mqttParts.forwarding },
        clientId: clientIdOf(target, pair),
        isClean: startsClean,
        isDurable: true,
        beforeConnect: () => this.#doubtSubscriptions(),
      },
      {
        packet: (packet) => this.#heard(packet),
        quiet: () => this.deliver(),
        over: (trouble) => this.#lost(trouble),
        failed,
      },
    );
    this.#look();
  }

  deliver(): void {
    this.#receiver?.goOn();
    this.#sender?.deliver();
  }

  async drain(): Promise<void> {
    if (this.#sender === null) this.close();
    else await this.#sender.drain();
  }

  close(): void {
    if (this.#isOver) return;
    this.#tellStatus('0');
    this.#finish();
    this.#connection.end();
  }

  /**
   * A CONNECT can start a new session without subscriptions. If its CONNACK is lost, the next one says that a session
   * is present. So both servers forget the subscriptions until a CONNACK has arrived.
   */
  async #doubtSubscriptions(): Promise<void> {
    const { memory } = this.#parts;
    this.#subscribed = memory.content.subscribed;
    if (this.#subscribed !== null && !this.#isOver) await memory.change({ subscribed: null });
  }

  /** Identifies the subscriptions that the forward needs. */
  get #wanted(): string {
    const { address, forward } = this.#parts.target;
    return JSON.stringify([address, forward.back.qos, forward.back.from]);
  }

  #heard(packet: ServerPacket): void {
    // Any packet answers a ping.
    if (this.#sender !== null) this.#askedAt = null;
    switch (packet.type) {
      case 'connack':
        return this.#answered(packet);
      case 'suback':
        return this.#granted(packet.reasons);
      case 'publish':
      case 'pubrel':
        return this.#receiver?.take(packet);
      case 'puback':
      case 'pubrec':
      case 'pubcomp':
        return this.#sender?.answered(packet);
      case 'disconnect':
        return this.#disconnected(packet);
      case 'pingresp':
        return;
    }
  }

  #answered(connack: Connack): void {
    const { startsClean, target, memory, connected } = this.#parts;
    if (this.#publications !== null) return;
    const isSessionKept = connack.isPresent || connack.code !== REASON.success;
    if (isSessionKept && this.#subscribed !== null) void memory.change({ subscribed: this.#subscribed });
    if (this.#broker.fallsBack(connack)) return this.#end(null);
    const trouble = whyNotAccepted(this.#where, connack, target.forward);
    if (trouble !== null) return this.#end(trouble);
    connected(!connack.isPresent && !startsClean);
    // The next connection starts a durable session. In MQTT 3.1.1, this one ends with its connection.
    if (startsClean) this.#end(null);
    else this.#accepted(connack);
  }

  #accepted(connack: Connack): void {
    const { target, clock, reader, propose, lost } = this.#parts;
    const { mqtt } = target.forward;
    const { endsAt, keepAliveSeconds } = this.#connection;
    const { level } = this.#writer;
    this.#renewAt = clock.wall() + (endsAt - clock.wall()) * RENEWED_PART;
    // 0 means that the broker needs no pings. Source: MQTT 5.0 §3.1.2.10.
    this.#pingMs = (connack.keepAliveSeconds ?? keepAliveSeconds) * 1000 * PING_PART || Infinity;
    const dialect = DIALECTS[mqtt.dialect];
    this.#publications = new Publications({ link: this.#parts, level, dialect, terms: connack });
    this.#receiver = new Receiver({
      link: this.#parts,
      lacksRoom: this.#mqttParts.lacksRoom,
      writer: this.#writer,
      write: (bytes) => this.#connection.write(bytes),
      pause: (isPaused) => this.#connection.pause(isPaused),
    });
    const { clientId, handshakes } = reader;
    if (!connack.isPresent) {
      // A broker that starts a new session may use the packet identifiers of earlier messages for new ones.
      for (const packetId of handshakes.received) propose({ type: 'release', clientId, packetId }, null);
      const { size } = handshakes.releasing;
      if (size > 0)
        lost(
          `${this.#where} has lost the session of this pair, and with it perhaps up to ${size} of the last messages that it had confirmed. Enable persistence there`,
        );
    }
    // Before MQTT 5, each SUBSCRIBE brings all retained messages again.
    const isSubscribed = connack.isPresent && this.#subscribed === this.#wanted;
    if (!isSubscribed && this.#subscribe(new Subscriptions(target, level))) return;
    this.#parts.subscribed(null);
    this.#begin();
  }

  /** A refused filter holds up neither the other filters nor outgoing messages. */
  #granted(reasons: readonly number[]): void {
    const { target, clock, memory, subscribed } = this.#parts;
    const { from, back } = target.forward;
    const subscriptions = this.#subscriptions;
    if (subscriptions === null) return;
    const trouble = subscriptions.answered(reasons);
    if (this.#subscribe(subscriptions)) return;
    const filters = subscriptions.refused;
    if (from.length === 0 && filters.length === back.from.length) return this.#end(trouble);
    const isFirst = this.#refused === null;
    this.#refused = trouble === null ? null : { filters, againAt: clock.now() + RESUBSCRIBE_MS };
    subscribed(trouble);
    if (trouble === null) void memory.change({ subscribed: this.#wanted });
    if (isFirst) this.#begin();
  }

  /** Sends the next SUBSCRIBE. Returns false if there is none. */
  #subscribe(subscriptions: Subscriptions): boolean {
    const { reader, clock } = this.#parts;
    const first = reader.queue.from(0)?.number ?? reader.queue.next;
    const packet = subscriptions.packet(((first + FAR) % 0xffff) + 1);
    this.#subscriptions = packet === null ? null : subscriptions;
    if (packet === null) return false;
    this.#askedAt = clock.now();
    this.#connection.write(packet);
    return true;
  }

  /**
   * MQTT 3.1.1 can't announce a limit. Mosquitto confirms messages with QoS 2 above its limit, and drops them. Only
   * one at a time is safe with every setting there.
   */
  get #unannouncedMax(): number {
    const { mqtt, isInFlightMaxSet } = this.#parts.target.forward;
    if (this.#writer.level === 5 || mqtt.qos === '1') return Infinity;
    return isInFlightMaxSet === true ? MOSQUITTO_IN_FLIGHT : 1;
  }

  /** Sends messages once all proposals of earlier links are committed. */
  #begin(): void {
    this.#askedAt = null;
    this.#parts.propose({ type: 'barrier' }, () => {
      const publications = this.#publications;
      if (this.#isOver || publications === null) return;
      const { forward } = this.#parts.target;
      const dialect = DIALECTS[forward.mqtt.dialect];
      const rates = [forward.rateMax, dialect.rateMax].filter((rate) => rate > 0);
      this.#sender = new Sender({
        link: this.#parts,
        where: this.#where,
        publications,
        writer: this.#writer,
        inFlightMax: Math.min(
          forward.inFlightMax,
          publications.receiveMax,
          dialect.inFlightMax,
          this.#unannouncedMax,
        ),
        unreleased: forward.mqtt.qos === '2' ? this.#unreleased : null,
        rateMax: rates.length === 0 ? 0 : Math.min(...rates),
        dialect,
        write: (bytes) => this.#connection.write(bytes),
        backlog: () => this.#connection.backlog,
        end: (trouble) => this.#end(trouble),
      });
      this.#tellStatus('1');
      this.deliver();
    });
  }

  #disconnected(packet: Extract<ServerPacket, { type: 'disconnect' }>): void {
    if (packet.reason !== REASON.sessionTakenOver || !this.#broker.isContested())
      return this.#lost(disconnectedBy(this.#where, packet));
    const clientId = clientIdOf(this.#parts.target, this.#parts.pair);
    const why = `another client connects to ${this.#where} with the client ID ${clientId}`;
    this.#end({ kind: 'setUp', why, todo: 'Set mqtt.clientId to a client ID that no other client has.' });
  }

  #lost(trouble: Trouble): void {
    if (trouble.kind !== 'unclear') return this.#end(trouble);
    if (this.#sender !== null) return this.#end(this.#sender.closed(trouble));
    if (this.#publications !== null) return this.#end(trouble);
    // It is not clear whether MQTT 5 is the reason. The older version can't show which pairs a message has passed.
    const todo =
      this.#broker.level === 5 ? 'If that broker does not know MQTT 5, set mqtt.version: 3.1.1.' : '';
    this.#end({ ...trouble, todo });
  }

  /** Publishes at the other broker whether this forward is connected. */
  #tellStatus(payload: '0' | '1'): void {
    const { status } = this.#parts.target.forward.mqtt;
    if (status !== '' && this.#sender !== null && this.#publications !== null)
      this.#connection.write(this.#publications.status(status, payload));
  }

  /** Once a second. Pings, renews the token, repeats refused filters, and ends the connection after a timeout. */
  #look(): void {
    const { clock, target } = this.#parts;
    this.#timer = clock.after(LOOK_MS, () => {
      // An answer to a ping comes after those to messages, which may take long on a slow line.
      const trouble = this.#sender?.isBusy === true ? this.#sender.whyStuck() : this.#whySilent();
      if (trouble !== null) return this.#end(this.#sender === null ? trouble : this.#sender.closed(trouble));
      if (clock.wall() >= this.#renewAt) {
        this.#renewAt = Infinity;
        void this.#sender?.drain().then(() => this.#end(null));
      }
      if (this.#refused !== null && this.#subscriptions === null && clock.now() >= this.#refused.againAt)
        this.#subscribe(new Subscriptions(target, this.#writer.level, this.#refused.filters));
      if (this.#askedAt === null && clock.now() - this.#connection.wroteAt >= this.#pingMs) {
        this.#askedAt = clock.now();
        this.#connection.write(PINGREQ);
      }
      this.#look();
    });
  }

  #whySilent(): Trouble | null {
    const { clock, target } = this.#parts;
    const { ackTimeout } = target.forward;
    if (this.#askedAt === null || clock.now() - this.#askedAt <= ackTimeout) return null;
    return { kind: 'later', why: `${this.#where} has not responded for ${ackTimeout / 1000} s`, todo: '' };
  }

  #end(trouble: Trouble | null): void {
    if (this.#isOver) return;
    this.#finish();
    this.#connection.destroy();
    this.#parts.over(trouble);
  }

  #finish(): void {
    this.#sender?.end();
    this.#receiver?.end();
    this.#isOver = true;
    this.#timer();
  }
}
