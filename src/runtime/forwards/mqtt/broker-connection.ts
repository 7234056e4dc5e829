/**
 * A connection to another MQTT broker, to which this server is a client. It dials, sends the CONNECT, and turns bytes
 * into packets.
 */
import { errorText, type Clock } from '../../../base/index.ts';
import { DIALECTS, hiding, type Trouble } from '../../../core/forwards/index.ts';
import {
  connectPacket,
  DISCONNECT,
  MqttViolation,
  ServerDecoder,
  type Level,
  type ServerPacket,
} from '../../../core/mqtt/index.ts';
import type { ByteStream, Credentials, Forwarding, Target } from '../../../ports/index.ts';
import { guarded } from '../guarded.ts';

/** Messages that the other broker may send before they are acknowledged. */
export const RECEIVE_MAX = 100;
/** The longest packet that the journal takes. */
const PACKET_MAX = 32 * 1024 * 1024;

/** The client ID of a forward, the same for both servers. `pair`: the label of the pair. */
export const clientIdOf = ({ name, forward }: Target, pair: string): string =>
  forward.mqtt.clientId === '' ? `lockstep-${pair}-${name}` : forward.mqtt.clientId;

/** The host with its port, for display. */
export const hostOf = (address: string): string =>
  /^[^:]+:\/\/(?:[^@/]*@)?([^/?#]*)/.exec(address)?.[1] ?? address;

export type BrokerConnectionParts = Readonly<{
  target: Target;
  forwarding: Pick<Forwarding, 'dial' | 'credentials'>;
  clock: Clock;
  level: Level;
  clientId: string;
  /** The broker forgets the session of this client. */
  isClean: boolean;
  /** False: the session ends with the connection. */
  isDurable: boolean;
  /** As in `KnownBroker`. */
  isBridge: boolean;
  /** The CONNECT is sent when this is done. */
  beforeConnect?: () => Promise<void>;
}>;

export type BrokerEvents = Readonly<{
  /** Its reason string is short, and does not contain the password. */
  packet: (packet: ServerPacket) => void;
  /** Everything that had arrived was passed on, or the network accepts more. */
  quiet: () => void;
  /**
   * The connection could not be opened, or the broker has ended it. Called once, and last. The failure is `unclear`
   * if the broker has closed it without a DISCONNECT.
   */
  over: (trouble: Trouble) => void;
  /** An unexpected error has occurred, here or in one of these functions. */
  failed: (error: unknown) => void;
}>;

export class BrokerConnection {
  readonly #parts: BrokerConnectionParts;
  readonly #events: BrokerEvents;
  readonly #decoder: ServerDecoder;
  readonly #where: string;
  #stream: ByteStream | null = null;
  /** Hides the password in a text of the broker. */
  #shown = hiding([]);
  #isOver = false;
  /** Time of the last packet from here. */
  wroteAt = 0;
  /** Time at which the password expires, if it is a token (ms of the wall clock). */
  endsAt = Infinity;

  constructor(parts: BrokerConnectionParts, events: BrokerEvents) {
    this.#parts = parts;
    this.#events = events;
    this.#decoder = new ServerDecoder(PACKET_MAX, parts.level);
    this.#where = hostOf(parts.target.address);
    this.#open().catch(events.failed);
  }

  /** The keep-alive that the CONNECT names. */
  get keepAliveSeconds(): number {
    const { keepAlive, dialect } = this.#parts.target.forward.mqtt;
    return Math.min(Math.floor(keepAlive / 1000), DIALECTS[dialect].keepAliveSecondsMax);
  }

  write(bytes: Uint8Array): void {
    if (this.#isOver) return;
    this.wroteAt = this.#parts.clock.now();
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
    this.#isOver = true;
    this.#stream?.end();
  }

  /** Closes without a DISCONNECT, so that the broker publishes the will. */
  destroy(): void {
    this.#isOver = true;
    this.#stream?.destroy();
  }

  async #open(): Promise<void> {
    const { target, forwarding, beforeConnect } = this.#parts;
    const credentials = await forwarding.credentials(target);
    if ('kind' in credentials) return this.#ends(credentials);
    const { password } = credentials;
    // A password is binary data in MQTT, so a broker may print it in any of these forms.
    if (password !== null)
      this.#shown = hiding((['utf8', 'base64', 'hex'] as const).map((form) => password.toString(form)));
    const { failed } = this.#events;
    const closed = guarded(() => this.#closed(), failed);
    const stream = await forwarding.dial(target, {
      data: guarded((bytes: Buffer) => this.#take(bytes), failed),
      drained: guarded(() => this.#tellQuiet(), failed),
      ended: closed,
      closed,
    });
    if ('kind' in stream) return this.#ends(stream);
    if (this.#isOver) return stream.destroy();
    this.#stream = stream;
    this.endsAt = credentials.endsAt ?? Infinity;
    await beforeConnect?.();
    this.write(this.#connect(credentials));
  }

  #connect({ user, password }: Credentials): Buffer {
    const { target, level, clientId, isClean, isBridge, isDurable } = this.#parts;
    const { mqtt } = target.forward;
    return connectPacket({
      ...{ level, clientId, isClean, isBridge, user, password },
      keepAliveSeconds: this.keepAliveSeconds,
      will:
        mqtt.status !== '' && DIALECTS[mqtt.dialect].hasWill ? { topic: mqtt.status, payload: '0' } : null,
      packetSizeMax: PACKET_MAX,
      receiveMax: RECEIVE_MAX,
      ...(isDurable ? {} : { expirySeconds: 0 }),
    });
  }

  #take(bytes: Buffer): void {
    this.#decoder.push(bytes);
    try {
      for (let packet = this.#decoder.next(); packet !== null; packet = this.#decoder.next()) {
        if (this.#isOver) return;
        this.#events.packet(
          'reasonString' in packet && packet.reasonString !== ''
            ? { ...packet, reasonString: this.#shown(packet.reasonString) }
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
      return this.#ends({ kind: 'later', why: `${this.#where} ${what}`, todo: '' });
    }
    this.#tellQuiet();
  }

  #tellQuiet(): void {
    if (!this.#isOver) this.#events.quiet();
  }

  #closed(): void {
    this.#ends({ kind: 'unclear', why: `${this.#where} closed the connection`, todo: '' });
  }

  #ends(trouble: Trouble): void {
    if (this.#isOver) return;
    this.destroy();
    this.#events.over(trouble);
  }
}
