/**
 * A connection to another MQTT broker, to which this server is a client. It dials, sends the CONNECT, and turns bytes
 * into packets.
 */
import { errorText } from '../../../../base/index.ts';
import { CLOUD_LIMITS } from '../../core/index.ts';
import {
  connectPacket,
  DISCONNECT,
  MqttViolation,
  ServerDecoder,
  type ProtocolLevel,
  type ServerPacket,
} from '../../../../core/mqtt/index.ts';
import type { ForwardCredentials, ForwardTarget } from '../../ports.ts';
import { RemoteStream, type RemoteStreamDeps, type RemoteStreamEvents } from '../remote-stream.ts';

/** Messages that the other broker may send before they are acknowledged. */
export const FORWARD_RECEIVE_MAX = 100;
/** The longest packet that the journal takes. */
const PACKET_MAX = 32 * 1024 * 1024;

/** The client ID of a forward, the same for both servers. `pair`: the label of the pair. */
export const forwardClientId = (
  { name, forward }: Pick<ForwardTarget, 'name' | 'forward'>,
  pair: string,
): string => (forward.mqtt.clientId === '' ? `lockstep-${pair}-${name}` : forward.mqtt.clientId);

export type BrokerConnectionDeps = RemoteStreamDeps &
  Readonly<{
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

export type BrokerConnectionEvents = RemoteStreamEvents &
  Readonly<{
    /** Its reason string is short, and does not contain the password. */
    onPacket: (onPacket: ServerPacket) => void;
  }>;

export class BrokerConnection extends RemoteStream {
  readonly #deps: BrokerConnectionDeps;
  readonly #events: BrokerConnectionEvents;
  readonly #decoder: ServerDecoder;
  /** Time at which the password expires, if it is a token (ms of the wall clock). */
  expiresAt = Infinity;

  constructor(deps: BrokerConnectionDeps, events: BrokerConnectionEvents) {
    super(deps, events);
    this.#deps = deps;
    this.#events = events;
    this.#decoder = new ServerDecoder(PACKET_MAX, deps.level);
  }

  /** The keep-alive that the CONNECT names. */
  get keepAliveSeconds(): number {
    const { keepAlive, dialect } = this.#deps.target.forward.mqtt;
    return Math.min(Math.floor(keepAlive / 1000), CLOUD_LIMITS[dialect].keepAliveSecondsMax);
  }

  /** Sends a DISCONNECT first. */
  override end(): void {
    this.write(DISCONNECT);
    super.end();
  }

  protected override async onOpen(credentials: ForwardCredentials): Promise<void> {
    this.expiresAt = credentials.expiresAt ?? Infinity;
    await this.#deps.beforeConnect?.();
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

  protected override onData(bytes: Buffer): void {
    this.#decoder.push(bytes);
    try {
      for (let packet = this.#decoder.next(); packet !== null; packet = this.#decoder.next()) {
        if (this.isStopped) return;
        this.#events.onPacket(
          'reasonString' in packet && packet.reasonString !== ''
            ? { ...packet, reasonString: this.redact(packet.reasonString) }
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
      return this.fail({ kind: 'later', why: `${this.where} ${what}`, todo: '' });
    }
    this.emitIdle();
  }
}
