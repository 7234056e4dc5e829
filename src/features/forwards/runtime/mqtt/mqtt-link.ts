/**
 * The link of a forward to another MQTT broker. This server is a client there, with the same client ID as the other
 * server of the pair. So after a takeover the broker continues the same session.
 */
import type { Cancel } from '../../../../base/index.ts';
import { CLOUD_LIMITS, type ForwardFailure } from '../../core/index.ts';
import type { Forward } from '../../options.ts';
import {
  packetWriter,
  PINGREQ,
  REASON,
  type Connack,
  type PacketWriter,
  type ServerPacket,
} from '../../../../core/mqtt/index.ts';
import type { Forwarding } from '../../ports.ts';
import type { ForwardLink, ForwardLinkDeps, LinkOpener } from '../forward-link.ts';
import { disconnectFailure, STATUS_ADVICE, whyNotAccepted } from './reason-codes.ts';
import { BrokerConnection, forwardClientId } from './broker-connection.ts';
import { hostOf } from '../remote-stream.ts';
import { RemoteCapabilities } from './remote-capabilities.ts';
import { PublishEncoder } from './publish-encoder.ts';
import { ForwardReceiver, type ReceiverHost } from './forward-receiver.ts';
import { ForwardSender } from './forward-sender.ts';
import { UnreleasedPacketIds } from './unreleased-packet-ids.ts';
import { RemoteSubscriptions } from './subscriptions.ts';

const CHECK_MS = 1_000;
/** Part of the lifetime of a token after which a new one is used. */
const RENEWED_PART = 0.8;
/** Part of the keep-alive after which a ping is sent. */
const PING_PART = 0.7;
/** Distance of the packet identifier of a SUBSCRIBE from those of messages. */
const SUBSCRIBE_ID_OFFSET = 32_768;
/** Pause before filters that the broker has refused are requested again. */
const RESUBSCRIBE_MS = 60_000;
/** Mosquitto's default for `max_inflight_messages`. */
const MOSQUITTO_IN_FLIGHT = 20;

export type MqttLinkDeps = Readonly<{
  forwarding: Pick<Forwarding, 'dial' | 'credentials'>;
  forward: Forward;
}> &
  ReceiverHost;

/** Returns the opener for the links of one forward. */
export function mqttLinkOpener(mqttDeps: MqttLinkDeps): LinkOpener {
  const broker = new RemoteCapabilities(mqttDeps.forward);
  let unreleased: UnreleasedPacketIds | undefined;
  return (deps) =>
    new MqttForwardLink(deps, mqttDeps, broker, (unreleased ??= new UnreleasedPacketIds(deps.reader)));
}

class MqttForwardLink implements ForwardLink {
  readonly #deps: ForwardLinkDeps;
  readonly #mqttDeps: MqttLinkDeps;
  readonly #broker: RemoteCapabilities;
  readonly #unreleased: UnreleasedPacketIds;
  /** The other broker, for display. */
  readonly #where: string;
  readonly #writer: PacketWriter;
  readonly #connection: BrokerConnection;
  #timer: Cancel = () => undefined;
  /** Time of the request that waits for an answer; null if there is none. */
  #requestedAt: number | null;
  #pingMs = Infinity;
  /** Time of the wall clock (ms) after which a new token is used. */
  #renewAt = Infinity;
  /** Null until the other broker has accepted this server. */
  #encoder: PublishEncoder | null = null;
  #receiver: ForwardReceiver | null = null;
  /** Null unless a SUBACK is expected. */
  #subscriptions: RemoteSubscriptions | null = null;
  /** The filters that the broker has refused, and when they are requested again. */
  #refused: Readonly<{ filters: readonly string[]; againAt: number }> | null = null;
  /** What the session had subscribed to before this connection; null if that is not known. */
  #subscribed: string | null = null;
  /** Null until messages may be sent. */
  #sender: ForwardSender | null = null;
  #isStopped = false;

  constructor(
    deps: ForwardLinkDeps,
    mqttDeps: MqttLinkDeps,
    broker: RemoteCapabilities,
    unreleased: UnreleasedPacketIds,
  ) {
    const { target, clock, pair, startsClean, onError } = deps;
    const { level, isBridge } = broker;
    this.#deps = deps;
    this.#mqttDeps = mqttDeps;
    this.#broker = broker;
    this.#unreleased = unreleased;
    this.#where = hostOf(target.address);
    const plain = { isV31: false, packetSizeMax: null, wantsProblemInformation: false, publishCache: null };
    this.#writer = packetWriter({ level, ...plain });
    this.#requestedAt = clock.now();
    this.#connection = new BrokerConnection(
      {
        ...{ target, clock, level, isBridge, forwarding: mqttDeps.forwarding },
        clientId: forwardClientId(target, pair),
        isClean: startsClean,
        isDurable: true,
        beforeConnect: () => this.#forgetSubscriptions(),
      },
      {
        onPacket: (packet) => this.#onPacket(packet),
        onIdle: () => this.deliver(),
        onClosed: (failure) => this.#lost(failure),
        onError,
      },
    );
    this.#scheduleCheck();
  }

  deliver(): void {
    this.#receiver?.proceed();
    this.#sender?.deliver();
  }

  async drain(): Promise<void> {
    if (this.#sender === null) this.close();
    else await this.#sender.drain();
  }

  close(): void {
    if (this.#isStopped) return;
    this.#publishStatus('0');
    this.#finish();
    this.#connection.end();
  }

  /**
   * A CONNECT can start a new session without subscriptions. If its CONNACK is lost, the next one says that a session
   * is present. So both servers forget the subscriptions until a CONNACK has arrived.
   */
  async #forgetSubscriptions(): Promise<void> {
    const { metadata } = this.#deps;
    this.#subscribed = metadata.content.subscribed;
    if (this.#subscribed !== null && !this.#isStopped) await metadata.update({ subscribed: null });
  }

  /** Identifies the subscriptions that the forward needs. */
  get #subscriptionsKey(): string {
    const { address, forward } = this.#deps.target;
    return JSON.stringify([address, forward.back.qos, forward.back.from]);
  }

  #onPacket(packet: ServerPacket): void {
    // Any packet answers a ping.
    if (this.#sender !== null) this.#requestedAt = null;
    switch (packet.type) {
      case 'connack':
        return this.#onConnack(packet);
      case 'suback':
        return this.#onSuback(packet.reasons);
      case 'publish':
      case 'pubrel':
        return this.#receiver?.onPacket(packet);
      case 'puback':
      case 'pubrec':
      case 'pubcomp':
        return this.#sender?.onAck(packet);
      case 'disconnect':
        return this.#onDisconnect(packet);
      case 'pingresp':
        return;
    }
  }

  #onConnack(connack: Connack): void {
    const { startsClean, target, metadata, reader, propose, onConnected } = this.#deps;
    if (this.#encoder !== null) return;
    const isSessionKept = connack.isPresent || connack.code !== REASON.success;
    if (isSessionKept && this.#subscribed !== null) void metadata.update({ subscribed: this.#subscribed });
    if (this.#broker.fallsBack(connack)) return this.#end(null);
    const failure = whyNotAccepted(this.#where, connack, target.forward);
    if (failure !== null) return this.#end(failure);
    // A broker that starts a new session may use the packet identifiers of earlier messages for new ones.
    for (const packetId of connack.isPresent ? [] : reader.qos2.received)
      propose({ type: 'release', clientId: reader.clientId, packetId }, null);
    onConnected(!connack.isPresent && !startsClean);
    // The next connection starts a durable session. In MQTT 3.1.1, this one ends with its connection.
    if (startsClean) this.#end(null);
    else this.#accepted(connack);
  }

  #accepted(connack: Connack): void {
    const { target, clock, reader, onMessagesLost } = this.#deps;
    const { mqtt } = target.forward;
    const { expiresAt, keepAliveSeconds } = this.#connection;
    const { level } = this.#writer;
    this.#renewAt = clock.wall() + (expiresAt - clock.wall()) * RENEWED_PART;
    // 0 means that the broker needs no pings. Source: MQTT 5.0 §3.1.2.10.
    this.#pingMs = (connack.keepAliveSeconds ?? keepAliveSeconds) * 1000 * PING_PART || Infinity;
    const limits = CLOUD_LIMITS[mqtt.dialect];
    this.#encoder = new PublishEncoder({ link: this.#deps, level, limits, connack });
    this.#receiver = new ForwardReceiver({
      link: this.#deps,
      ...this.#mqttDeps,
      writer: this.#writer,
      write: (bytes) => this.#connection.write(bytes),
      pause: (isPaused) => this.#connection.pause(isPaused),
    });
    const { size } = reader.qos2.releasing;
    if (!connack.isPresent && size > 0)
      onMessagesLost(
        `${this.#where} has lost the session of this pair, and with it perhaps up to ${size} of the last messages that it had confirmed. Enable persistence there`,
      );
    // Before MQTT 5, each SUBSCRIBE brings all retained messages again.
    const isSubscribed = connack.isPresent && this.#subscribed === this.#subscriptionsKey;
    if (!isSubscribed && this.#subscribe(new RemoteSubscriptions(target, level))) return;
    this.#deps.onSubscribed(null);
    this.#startSending();
  }

  /** A refused filter holds up neither the other filters nor outgoing messages. */
  #onSuback(reasons: readonly number[]): void {
    const { target, clock, metadata, onSubscribed } = this.#deps;
    const { from, back } = target.forward;
    const subscriptions = this.#subscriptions;
    if (subscriptions === null) return;
    const failure = subscriptions.onSuback(reasons);
    if (this.#subscribe(subscriptions)) return;
    const filters = subscriptions.refused;
    if (from.length === 0 && filters.length === back.from.length) return this.#end(failure);
    const isFirst = this.#refused === null;
    this.#refused = failure === null ? null : { filters, againAt: clock.now() + RESUBSCRIBE_MS };
    onSubscribed(failure);
    if (failure === null) void metadata.update({ subscribed: this.#subscriptionsKey });
    if (isFirst) this.#startSending();
  }

  /** Sends the next SUBSCRIBE. Returns false if there is none. */
  #subscribe(subscriptions: RemoteSubscriptions): boolean {
    const { reader, clock } = this.#deps;
    const first = reader.queue.from(0)?.number ?? reader.queue.next;
    const packet = subscriptions.packet(((first + SUBSCRIBE_ID_OFFSET) % 0xffff) + 1);
    this.#subscriptions = packet === null ? null : subscriptions;
    if (packet === null) return false;
    this.#requestedAt = clock.now();
    this.#connection.write(packet);
    return true;
  }

  /**
   * MQTT 3.1.1 can't announce a limit. Mosquitto confirms messages with QoS 2 above its limit, and drops them. Only
   * one at a time is safe with every setting there.
   */
  get #unannouncedMax(): number {
    const { mqtt, isInFlightMaxSet } = this.#deps.target.forward;
    if (this.#writer.level === 5 || mqtt.qos === '1') return Infinity;
    return isInFlightMaxSet === true ? MOSQUITTO_IN_FLIGHT : 1;
  }

  /** Sends messages once all proposals of earlier links are committed. */
  #startSending(): void {
    this.#requestedAt = null;
    this.#deps.propose({ type: 'barrier' }, () => {
      const encoder = this.#encoder;
      if (this.#isStopped || encoder === null) return;
      const { forward } = this.#deps.target;
      const limits = CLOUD_LIMITS[forward.mqtt.dialect];
      const rates = [forward.rateMax, limits.rateMax].filter((rate) => rate > 0);
      this.#sender = new ForwardSender({
        link: this.#deps,
        where: this.#where,
        encoder,
        writer: this.#writer,
        inFlightMax: Math.min(
          forward.inFlightMax,
          encoder.receiveMax,
          limits.inFlightMax,
          this.#unannouncedMax,
        ),
        unreleased: forward.mqtt.qos === '2' ? this.#unreleased : null,
        rateMax: rates.length === 0 ? 0 : Math.min(...rates),
        limits,
        write: (bytes) => this.#connection.write(bytes),
        backlog: () => this.#connection.backlog,
        end: (failure) => this.#end(failure),
      });
      this.#publishStatus('1');
      this.deliver();
    });
  }

  #onDisconnect(packet: Extract<ServerPacket, { type: 'disconnect' }>): void {
    if (packet.reason !== REASON.sessionTakenOver || !this.#broker.isContested())
      return this.#lost(disconnectFailure(this.#where, packet));
    const clientId = forwardClientId(this.#deps.target, this.#deps.pair);
    const why = `another client connects to ${this.#where} with the client ID ${clientId}`;
    this.#end({ kind: 'setUp', why, todo: 'Set mqtt.clientId to a client ID that no other client has.' });
  }

  #lost(failure: ForwardFailure): void {
    if (failure.kind !== 'unclear') return this.#end(failure);
    if (this.#sender !== null) return this.#end(this.#sender.onClosed(failure));
    if (this.#encoder !== null) return this.#end(failure);
    // It is not clear whether MQTT 5 is the reason. The older version can't show which pairs a message has passed.
    if (this.#broker.level === 5)
      return this.#end({ ...failure, todo: 'If that broker does not know MQTT 5, set mqtt.version: 3.1.1.' });
    // MQTT 3.1.1 has no code with which a broker could refuse a retained will.
    this.#end({ ...failure, todo: this.#deps.target.forward.mqtt.status === '' ? '' : STATUS_ADVICE });
  }

  /** Publishes at the other broker whether this forward is connected. */
  #publishStatus(payload: '0' | '1'): void {
    const { status } = this.#deps.target.forward.mqtt;
    if (status !== '' && this.#sender !== null && this.#encoder !== null)
      this.#connection.write(this.#encoder.status(status, payload));
  }

  /** Once a second. Pings, renews the token, repeats refused filters, and ends the connection after a timeout. */
  #scheduleCheck(): void {
    const { clock, target } = this.#deps;
    this.#timer = clock.after(CHECK_MS, () => {
      // An answer to a ping comes after those to messages, which may take long on a slow line.
      const failure =
        this.#sender?.isBusy === true ? this.#sender.ackTimeoutFailure() : this.#responseTimeout();
      if (failure !== null)
        return this.#end(this.#sender === null ? failure : this.#sender.onClosed(failure));
      if (clock.wall() >= this.#renewAt) {
        this.#renewAt = Infinity;
        void this.#sender?.drain().then(() => this.#end(null));
      }
      if (this.#refused !== null && this.#subscriptions === null && clock.now() >= this.#refused.againAt)
        this.#subscribe(new RemoteSubscriptions(target, this.#writer.level, this.#refused.filters));
      if (this.#requestedAt === null && clock.now() - this.#connection.wroteAt >= this.#pingMs) {
        this.#requestedAt = clock.now();
        this.#connection.write(PINGREQ);
      }
      this.#scheduleCheck();
    });
  }

  #responseTimeout(): ForwardFailure | null {
    const { clock, target } = this.#deps;
    const { ackTimeout } = target.forward;
    if (this.#requestedAt === null || clock.now() - this.#requestedAt <= ackTimeout) return null;
    return { kind: 'later', why: `${this.#where} has not responded for ${ackTimeout / 1000} s`, todo: '' };
  }

  #end(failure: ForwardFailure | null): void {
    if (this.#isStopped) return;
    this.#finish();
    this.#connection.destroy();
    this.#deps.onClosed(failure);
  }

  #finish(): void {
    this.#sender?.end();
    this.#receiver?.stop();
    this.#isStopped = true;
    this.#timer();
  }
}
