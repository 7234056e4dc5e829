/**
 * Encodes deliveries as packets for one client: at its protocol level, with topic aliases, and never longer
 * than it accepts. Source: MQTT 3.1.1 §3.3; MQTT 5.0 §3.3.
 */
import type { Delivery, Message } from '../../broker/index.ts';
import { toMqtt } from '../../translation/index.ts';
import { encodePublish, publishSize, type PublishContent, type PublishHeader } from '../publish.ts';
import { withoutPrefix } from '../topic-prefix.ts';
import { REASON } from '../reasons.ts';
import { OutboundAliases } from './aliases.ts';
import type { SessionClient } from './client.ts';
import { secondsLeft } from './expiry.ts';
import type { MqttSessionDeps } from './deps.ts';

/** From this size on, payloads are not copied into each client's packet. */
const OWN_PIECE_BYTES = 16 * 1024;

/** `packetId`: 0 with QoS 0. `isDup`: the message was or may have been sent before. */
export type SendInfo = Readonly<{ packetId: number; isDup: boolean }>;

export class DeliveryEncoder {
  readonly #client: SessionClient;
  readonly #aliases: OutboundAliases;
  readonly #cache: MqttSessionDeps['publishCache'];

  constructor(
    client: SessionClient,
    { limits, publishCache }: Pick<MqttSessionDeps, 'limits' | 'publishCache'>,
  ) {
    this.#cache = publishCache;
    this.#client = client;
    this.#aliases = new OutboundAliases(Math.min(client.connect.aliasMax, limits.aliasMax));
  }

  /**
   * Returns false if the packet would be longer than the client accepts. The message is then settled without
   * being sent. Source: MQTT5-3.1.2-24, MQTT5-3.1.2-25.
   */
  fits(delivery: Delivery): boolean {
    if (this.#client.connect.packetSizeMax === null) return true;
    return this.#isWithinSize(
      this.#clientView(delivery.message),
      headerOf(delivery, { packetId: 1, isDup: false }, 0),
    );
  }

  /** Returns the packet of a message that fits, in pieces that must not be modified. `now`: pair time. */
  publish(delivery: Delivery, sent: SendInfo, now: number): readonly Uint8Array[] {
    const message = this.#clientView(delivery.message);
    const header = headerOf(delivery, sent, now);
    const alias = this.#aliases.of(message.address);
    // A message may fit only without the alias. The packet that introduces an alias is longer, and so is one
    // whose topic is shorter than an alias.
    if (alias === null || !this.#isWithinSize(message, { ...header, alias }))
      return this.#encode(message, header);
    this.#aliases.sent(message.address, alias);
    return this.#encode(message, { ...header, alias });
  }

  /** `isKnown`: a message was sent under this packet identifier. */
  pubrel(packetId: number, isKnown: boolean): Buffer {
    const reason = isKnown ? REASON.success : REASON.packetIdentifierNotFound;
    return this.#client.writer.pubrel(packetId, reason);
  }

  /** Returns the message in MQTT's form, with its topic as the client knows it. Usually this is the message itself. */
  #clientView(message: Message): PublishContent {
    const { topicPrefix } = this.#client;
    const content =
      message.header === undefined ? message : (this.#cache?.translate(message) ?? toMqtt(message));
    if (topicPrefix === '') return content;
    const { address, payload, properties } = content;
    return { address: withoutPrefix(address, topicPrefix), payload, properties };
  }

  #isWithinSize(message: PublishContent, header: PublishHeader): boolean {
    const { packetSizeMax } = this.#client.connect;
    return packetSizeMax === null || publishSize(this.#client.writer.level, message, header) <= packetSizeMax;
  }

  #encode(message: PublishContent, header: PublishHeader): readonly Uint8Array[] {
    const { writer } = this.#client;
    if (message.payload.length < OWN_PIECE_BYTES) return [writer.publish(message, header)];
    return [encodePublish(writer.level, message, header, false), message.payload];
  }
}

const headerOf = (
  { message, qos, isRetained, ids }: Delivery,
  sent: SendInfo,
  now: number,
): PublishHeader => ({
  qos,
  packetId: sent.packetId,
  isRetained,
  isDup: sent.isDup,
  ids,
  alias: null,
  expirySeconds: secondsLeft(message.expiresAt, now),
});
