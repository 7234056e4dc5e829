/**
 * A simulated MQTT client. It connects to whichever server responds, detects silence, switches to the other
 * server, and reports what it receives. Its owner decides what to publish and acknowledge. Source: MQTT
 * 3.1.1; MQTT 5.0.
 */
import { otherServer, type Cancel, type Clock, type ServerName } from '../../../base/index.ts';
import type { ClientSocket, SimListener } from '../network/sim-listener.ts';
import type { SimRandom } from '../time/sim-random.ts';
import type { ClientActions } from './client-actions.ts';
import {
  connect,
  disconnect,
  pingreq,
  puback,
  pubcomp,
  publish,
  pubrec,
  pubrel,
  ServerPacketDecoder,
  subscribe,
  type SimTopicAlias,
  type Mqtt5Settings,
  type SimPublish,
  type SimServerPacket,
  type SimLevel,
  type SimQos,
  type SimWill,
} from './mqtt-bytes.ts';

export type SimDelivery = Extract<SimServerPacket, { type: 'publish' }>;

export type ClientHandlers = Readonly<{
  /** Returns the will for the next connection. */
  will?: () => SimWill;
  connected?: (isPresent: boolean) => void;
  delivered?: (delivery: SimDelivery) => void;
  acknowledged?: (packetId: number) => void;
  /** MQTT 5: the servers have no space for the message. The publisher drops it, and no client receives it. */
  refused?: (packetId: number) => void;
  /** PUBREC, PUBREL and PUBCOMP. */
  onPubrec?: (packetId: number) => void;
  released?: (packetId: number) => void;
  completed?: (packetId: number) => void;
  subscribed?: () => void;
  /** The connection has ended, and the client will try a new one. */
  lost?: () => void;
  /** The server reports an error of this client. */
  protocolError?: (what: string) => void;
}>;

export type SimClientDeps = Readonly<{
  /** Null for MQTT 3.1.1. */
  mqtt5?: Mqtt5Settings | null;
  clientId: string;
  isClean: boolean;
  clock: Clock;
  random: SimRandom;
  ports: Readonly<Record<ServerName, SimListener>>;
  /** While true, it sends no pings. */
  isSilent?: () => boolean;
  /** True if it waits without a timeout for a server whose port is open. */
  isPatient?: boolean;
  actions?: ClientActions | undefined;
}>;

/** How long it waits for an answer before it tries the other server. */
const RESPONSE_TIMEOUT_MS = 2_500;
const PING_MS = 1_000;
const KEEP_ALIVE_S = 4;
/** Pause between the loss of a connection and the next attempt. */
const RECONNECT_MS = { min: 20, max: 300 };
/** Reason codes from here on are failures. Source: MQTT 5.0 §2.4. */
const FAILURE = 0x80;
const QUOTA_EXCEEDED = 0x97;
/**
 * For a packet identifier that was released before a failover, if the answer was lost. This is not an error.
 * Source: MQTT 5.0 §3.6.2.1, §3.7.2.1.
 */
const NOT_FOUND = 0x92;
/**
 * Valid reasons for a server to disconnect: it stops, it has received nothing, the client has connected
 * elsewhere, or another server is better.
 */
const DISCONNECT_REASONS = new Set([0x8b, 0x8d, 0x8e, 0x9c]);

export class SimClient {
  readonly clientId: string;
  readonly #deps: SimClientDeps;
  readonly #handlers: ClientHandlers;
  readonly #mqtt5: Mqtt5Settings | null;
  readonly #level: SimLevel;
  #server: ServerName;
  #socket: ClientSocket | null = null;
  #packets: ServerPacketDecoder;
  /** MQTT 5: the aliases of topics that the server knows on this connection. */
  readonly #aliases = new Map<string, number>();
  #aliasMax = 0;
  /** MQTT 5: the number of QoS 1 and 2 messages on this connection that are not fully acknowledged. */
  readonly #unacked = new Set<number>();
  /** For `actions`: the payloads by packet identifier. */
  readonly #payloads = { sent: new Map<number, string>(), received: new Map<number, string>() };
  #isConnected = false;
  #shouldConnect = false;
  #lastReceivedAt = 0;
  #timer: Cancel | null = null;

  constructor(deps: SimClientDeps, handlers: ClientHandlers) {
    this.clientId = deps.clientId;
    this.#deps = deps;
    this.#handlers = handlers;
    this.#mqtt5 = deps.mqtt5 ?? null;
    this.#level = this.#mqtt5 === null ? 4 : 5;
    this.#packets = new ServerPacketDecoder(this.#level);
    this.#server = deps.random.chance(0.5) ? 'primary' : 'secondary';
  }

  /** The server that it uses now. */
  get server(): ServerName {
    return this.#server;
  }

  get isConnected(): boolean {
    return this.#isConnected;
  }

  /** Connects, and reconnects from now on. */
  start(): void {
    this.#shouldConnect = true;
    this.#dial();
  }

  /** Sends a DISCONNECT. */
  stop(): void {
    this.#shouldConnect = false;
    if (this.#isConnected) this.#socket?.send(disconnect());
    this.#close();
  }

  /** Disconnects without a DISCONNECT, and returns later. */
  drop(): void {
    if (this.#socket !== null) this.#reconnect();
  }

  /** Disconnects permanently without a DISCONNECT. */
  die(): void {
    this.#shouldConnect = false;
    this.#close();
  }

  publish(publishing: SimPublish): void {
    this.#noteFirst('sent', publishing);
    this.#socket?.send(publish(publishing, this.#level, this.#aliasOf(publishing.topic)));
  }

  acknowledge(packetId: number): void {
    this.#noteAnswer('received', packetId, 'acknowledged');
    this.#unacked.delete(packetId);
    this.#socket?.send(puback(packetId));
  }

  /** Sends a PUBACK that reports an error. Only with MQTT 5. */
  refuse(packetId: number): void {
    this.#noteAnswer('received', packetId, 'rejected');
    this.#unacked.delete(packetId);
    this.#socket?.send(puback(packetId, FAILURE));
  }

  /** PUBREC. */
  take(packetId: number): void {
    this.#noteAnswer('received', packetId, 'acknowledged');
    this.#socket?.send(pubrec(packetId));
  }

  /** PUBREL. */
  release(packetId: number): void {
    this.#socket?.send(pubrel(packetId));
  }

  /** PUBCOMP. */
  complete(packetId: number): void {
    this.#unacked.delete(packetId);
    this.#socket?.send(pubcomp(packetId));
  }

  subscribe(filter: string, qos: SimQos = 1): void {
    this.#socket?.send(subscribe(1, filter, qos, this.#level));
  }

  #dial(): void {
    const { clock, ports, clientId, isClean } = this.#deps;
    this.#packets = new ServerPacketDecoder(this.#level);
    this.#aliases.clear();
    this.#unacked.clear();
    this.#lastReceivedAt = clock.now();
    const socket = ports[this.#server].connect({
      data: (bytes) => {
        if (this.#socket === socket) this.#data(bytes);
      },
      closed: () => {
        if (this.#socket === socket) this.#reconnect();
      },
    });
    this.#socket = socket;
    const will = this.#handlers.will?.() ?? null;
    socket.send(connect(clientId, isClean, KEEP_ALIVE_S, will, this.#mqtt5));
    this.#startKeepAlive();
  }

  #data(bytes: Buffer): void {
    this.#lastReceivedAt = this.#deps.clock.now();
    const socket = this.#socket;
    for (const packet of this.#packets.push(bytes)) if (this.#socket === socket) this.#take(packet);
  }

  #take(packet: SimServerPacket): void {
    switch (packet.type) {
      case 'connack':
        if (packet.code !== 0) this.#handlers.protocolError?.(`is refused with ${packet.code}`);
        this.#isConnected = true;
        this.#aliasMax = packet.aliasMax;
        return this.#handlers.connected?.(packet.isPresent);
      case 'publish':
        this.#count(packet);
        if (packet.qos > 0) this.#noteFirst('received', packet);
        return this.#handlers.delivered?.(packet);
      case 'puback':
        if (packet.reason === QUOTA_EXCEEDED) return this.#handlers.refused?.(packet.packetId);
        this.#checkReason(packet);
        this.#noteAnswer('sent', packet.packetId, 'accepted');
        return this.#handlers.acknowledged?.(packet.packetId);
      case 'pubrec':
        if (packet.reason === QUOTA_EXCEEDED) return this.#handlers.refused?.(packet.packetId);
        this.#checkReason(packet);
        this.#noteAnswer('sent', packet.packetId, 'accepted');
        return this.#handlers.onPubrec?.(packet.packetId);
      case 'pubrel':
        this.#checkReason(packet);
        return this.#handlers.released?.(packet.packetId);
      case 'pubcomp':
        this.#checkReason(packet);
        return this.#handlers.completed?.(packet.packetId);
      case 'suback':
        return this.#handlers.subscribed?.();
      case 'pingresp':
        return;
      case 'disconnect':
        if (!DISCONNECT_REASONS.has(packet.reason)) this.#checkReason(packet);
        return;
    }
  }

  #noteFirst(
    action: 'sent' | 'received',
    { packetId, payload }: Readonly<{ packetId: number; payload: string }>,
  ): void {
    if (this.#deps.actions === undefined) return;
    this.#deps.actions.note(this.clientId, action, payload);
    this.#payloads[action].set(packetId, payload);
  }

  #noteAnswer(
    to: 'sent' | 'received',
    packetId: number,
    action: 'accepted' | 'acknowledged' | 'rejected',
  ): void {
    const payload = this.#payloads[to].get(packetId);
    if (payload !== undefined) this.#deps.actions?.note(this.clientId, action, payload);
  }

  /** Source: MQTT5-3.3.4-9. */
  #count({ qos, packetId }: SimDelivery): void {
    if (this.#mqtt5 === null || qos === 0) return;
    this.#unacked.add(packetId);
    const { receiveMax } = this.#mqtt5;
    if (this.#unacked.size > receiveMax)
      this.#handlers.protocolError?.(`is sent more than ${receiveMax} messages at once`);
  }

  #checkReason({ type, reason }: Readonly<{ type: string; reason: number }>): void {
    if (reason >= FAILURE && reason !== NOT_FOUND)
      this.#handlers.protocolError?.(`is told ${type} 0x${reason.toString(16)}`);
  }

  /** Each connection must send a topic by name once. */
  #aliasOf(topic: string): SimTopicAlias | null {
    const known = this.#aliases.get(topic);
    if (known !== undefined) return { alias: known, isAliasKnown: true };
    if (this.#mqtt5 === null || !this.#isConnected || this.#aliases.size >= this.#aliasMax) return null;
    const alias = this.#aliases.size + 1;
    this.#aliases.set(topic, alias);
    return { alias, isAliasKnown: false };
  }

  #startKeepAlive(): void {
    const { clock, ports, isPatient } = this.#deps;
    this.#timer = clock.after(PING_MS, () => {
      const waits = isPatient === true && ports[this.#server].isOpen;
      if (!waits && clock.now() - this.#lastReceivedAt > RESPONSE_TIMEOUT_MS) return this.#reconnect();
      if (this.#isConnected && this.#deps.isSilent?.() !== true) this.#socket?.send(pingreq());
      this.#startKeepAlive();
    });
  }

  #reconnect(): void {
    const { clock, random } = this.#deps;
    this.#close();
    this.#server = otherServer(this.#server);
    this.#handlers.lost?.();
    clock.after(RECONNECT_MS.min + random.unit() * (RECONNECT_MS.max - RECONNECT_MS.min), () => {
      if (this.#shouldConnect && this.#socket === null) this.#dial();
    });
  }

  #close(): void {
    this.#timer?.();
    this.#socket?.close();
    this.#socket = null;
    this.#isConnected = false;
  }
}
