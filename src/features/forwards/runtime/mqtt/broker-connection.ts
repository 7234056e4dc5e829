/**
 * A connection to another MQTT broker, to which this server is a client. It dials, sends the CONNECT, and turns bytes
 * into packets.
 */
import { errorText, type Clock } from '../../../../base/index.ts';
import { CLOUD_LIMITS, secretRedactor, type ForwardFailure } from '../../core/index.ts';
import {
  connectPacket,
  DISCONNECT,
  MqttViolation,
  ServerDecoder,
  type ProtocolLevel,
  type ServerPacket,
} from '../../../../core/mqtt/index.ts';
import type { ByteStream } from '../../../../ports/index.ts';
import type { ForwardCredentials, Forwarding, ForwardTarget } from '../../ports.ts';
import { guardCallback } from '../guard-callback.ts';

/** Messages that the other broker may send before they are acknowledged. */
export const FORWARD_RECEIVE_MAX = 100;
/** The longest packet that the journal takes. */
const PACKET_MAX = 32 * 1024 * 1024;

/** The client ID of a forward, the same for both servers. `pair`: the label of the pair. */
export const forwardClientId = ({ name, forward }: ForwardTarget, pair: string): string =>
  forward.mqtt.clientId === '' ? `lockstep-${pair}-${name}` : forward.mqtt.clientId;

/** The host with its port, for display. */
export const hostOf = (address: string): string =>
  /^[^:]+:\/\/(?:[^@/]*@)?([^/?#]*)/.exec(address)?.[1] ?? address;

export type BrokerConnectionDeps = Readonly<{
  target: ForwardTarget;
  forwarding: Pick<Forwarding, 'dial' | 'credentials'>;
  clock: Clock;
  level: ProtocolLevel;
  clientId: string;
  /** The broker forgets the session of this client. */
  isClean: boolean;
  /** False: the session ends with the connection. */
  isDurable: boolean;
  /** As in `RemoteCapabilities`. */
  isBridge: boolean;
  /** The CONNECT is sent when this is done. */
  beforeConnect?: () => Promise<void>;
}>;

export type BrokerConnectionEvents = Readonly<{
  /** Its reason string is short, and does not contain the password. */
  onPacket: (onPacket: ServerPacket) => void;
  /** Everything that had arrived was passed on, or the network accepts more. */
  onIdle: () => void;
  /**
   * The connection could not be opened, or the broker has ended it. Called once, and last. The failure is `unclear`
   * if the broker has closed it without a DISCONNECT.
   */
  onClosed: (failure: ForwardFailure) => void;
  /** An unexpected error has occurred, here or in one of these functions. */
  onError: (error: unknown) => void;
}>;

export class BrokerConnection {
  readonly #deps: BrokerConnectionDeps;
  readonly #events: BrokerConnectionEvents;
  readonly #decoder: ServerDecoder;
  readonly #where: string;
  #stream: ByteStream | null = null;
  /** Hides the password in a text of the broker. */
  #redact = secretRedactor([]);
  #isStopped = false;
  /** Time of the last packet from here. */
  wroteAt = 0;
  /** Time at which the password expires, if it is a token (ms of the wall clock). */
  expiresAt = Infinity;

  constructor(deps: BrokerConnectionDeps, events: BrokerConnectionEvents) {
    this.#deps = deps;
    this.#events = events;
    this.#decoder = new ServerDecoder(PACKET_MAX, deps.level);
    this.#where = hostOf(deps.target.address);
    this.#open().catch(events.onError);
  }

  /** The keep-alive that the CONNECT names. */
  get keepAliveSeconds(): number {
    const { keepAlive, dialect } = this.#deps.target.forward.mqtt;
    return Math.min(Math.floor(keepAlive / 1000), CLOUD_LIMITS[dialect].keepAliveSecondsMax);
  }

  write(bytes: Uint8Array): void {
    if (this.#isStopped) return;
    this.wroteAt = this.#deps.clock.now();
    this.#stream?.write(bytes);
  }

  /** Bytes that the network has not accepted yet. */
  get backlog(): number {
    return this.#stream?.backlog() ?? 0;
  }

  /** Stops reading from the broker, or starts again. */
  pause(isPaused: boolean): void {
    if (isPaused) this.#stream?.pause();
    else this.#stream?.resume();
  }

  /** Sends a DISCONNECT. `onClosed` is not called any more. */
  end(): void {
    this.write(DISCONNECT);
    this.#isStopped = true;
    this.#stream?.end();
  }

  /** Closes without a DISCONNECT, so that the broker publishes the will. */
  destroy(): void {
    this.#isStopped = true;
    this.#stream?.destroy();
  }

  async #open(): Promise<void> {
    const { target, forwarding, beforeConnect } = this.#deps;
    const credentials = await forwarding.credentials(target);
    if ('kind' in credentials) return this.#fail(credentials);
    const { password } = credentials;
    // A password is binary data in MQTT, so a broker may print it in any of these forms.
    if (password !== null)
      this.#redact = secretRedactor(
        (['utf8', 'base64', 'hex'] as const).map((form) => password.toString(form)),
      );
    const { onError } = this.#events;
    const closed = guardCallback(() => this.#closed(), onError);
    const stream = await forwarding.dial(target, {
      data: guardCallback((bytes: Buffer) => this.#onData(bytes), onError),
      drained: guardCallback(() => this.#emitIdle(), onError),
      ended: closed,
      closed,
    });
    if ('kind' in stream) return this.#fail(stream);
    if (this.#isStopped) return stream.destroy();
    this.#stream = stream;
    this.expiresAt = credentials.expiresAt ?? Infinity;
    await beforeConnect?.();
    this.write(this.#connect(credentials));
  }

  #connect({ user, password }: ForwardCredentials): Buffer {
    const { target, level, clientId, isClean, isBridge, isDurable } = this.#deps;
    const { mqtt } = target.forward;
    return connectPacket({
      ...{ level, clientId, isClean, isBridge, user, password },
      keepAliveSeconds: this.keepAliveSeconds,
      will:
        mqtt.status !== '' && CLOUD_LIMITS[mqtt.dialect].hasWill
          ? { topic: mqtt.status, payload: '0' }
          : null,
      packetSizeMax: PACKET_MAX,
      receiveMax: FORWARD_RECEIVE_MAX,
      ...(isDurable ? {} : { expirySeconds: 0 }),
    });
  }

  #onData(bytes: Buffer): void {
    this.#decoder.push(bytes);
    try {
      for (let packet = this.#decoder.next(); packet !== null; packet = this.#decoder.next()) {
        if (this.#isStopped) return;
        this.#events.onPacket(
          'reasonString' in packet && packet.reasonString !== ''
            ? { ...packet, reasonString: this.#redact(packet.reasonString) }
            : packet,
        );
      }
    } catch (failure) {
      if (!(failure instanceof MqttViolation)) throw failure;
      // The decoder's text about sizes names the limit for clients.
      const what =
        failure.code === 'LS_MQTT_PACKET_SIZE'
          ? `announced a packet of more than ${PACKET_MAX / 1024 ** 2} MiB, which a forward can't receive`
          : errorText(failure);
      return this.#fail({ kind: 'later', why: `${this.#where} ${what}`, todo: '' });
    }
    this.#emitIdle();
  }

  #emitIdle(): void {
    if (!this.#isStopped) this.#events.onIdle();
  }

  #closed(): void {
    this.#fail({ kind: 'unclear', why: `${this.#where} closed the connection`, todo: '' });
  }

  #fail(failure: ForwardFailure): void {
    if (this.#isStopped) return;
    this.destroy();
    this.#events.onClosed(failure);
  }
}
