/** Simple clients that don't fail over. They connect to the active server once, and count what they get. */
import type { ProtocolName } from '../../../base/index.ts';
import {
  AmqpClient,
  amqpSource,
  AmqpWriter,
  DESCRIPTOR,
  type AmqpOutcome,
} from '../../../core/amqp/index.ts';
import {
  connect,
  puback,
  publish,
  ServerPacketDecoder,
  subscribe,
  type SimWill,
} from '../clients/mqtt-bytes.ts';
import type { ClientSocket } from '../network/sim-listener.ts';
import type { SimPair } from '../pair/sim-pair.ts';

const HEARTBEAT_MS = 2_000;
const CREDIT = 1_000_000;

const textOf = (number: number, bytes: number): string => `<${number}>`.padEnd(bytes, 'x');
const numberIn = (text: string): number => Number(/<(\d+)>/.exec(text)?.[1]);

export abstract class ShapeClient {
  /** The numbers of the messages that it has received. Each sender counts from 0. */
  readonly received: number[] = [];
  /** Number of its requests that the server has not granted yet. */
  unanswered = 1;
  isAcknowledging = true;
  /** Its AMQP consumers, which always renew their credit. */
  readonly consumers: { address: string; received: number; settled: number }[] = [];
  /** The server must close the connection after this much silence. */
  keepAliveMs = Infinity;
  /** When it last sent anything, first got anything, and was closed by the server. */
  sentAt = 0;
  heardAt: number | null = null;
  closedAt: number | null = null;
  abstract readonly socket: ClientSocket;
  protected sent = 0;
  protected readonly answered = (): void => void (this.unanswered -= 1);

  protected dial(
    { primary, secondary, clock }: SimPair,
    protocol: ProtocolName,
    onData: (bytes: Buffer) => void,
  ): ClientSocket {
    const data = (bytes: Buffer): void => {
      this.heardAt ??= clock.now();
      onData(bytes);
    };
    const { port } = secondary.port.isOpen ? secondary : primary;
    const socket = port.connect({ data, closed: () => void (this.closedAt = clock.now()) }, protocol);
    return {
      ...socket,
      send: (bytes) => {
        this.sentAt = clock.now();
        socket.send(bytes);
      },
      close: () => {
        this.keepAliveMs = Infinity;
        this.consumers.length = 0;
        socket.close();
      },
    };
  }
}

type MqttSettings = Readonly<{ isClean?: boolean; keepAliveSeconds?: number; will?: SimWill }>;

export class MqttShapeClient extends ShapeClient {
  readonly socket: ClientSocket;

  constructor(
    pair: SimPair,
    clientId: string,
    { isClean = false, keepAliveSeconds = 0, will }: MqttSettings = {},
  ) {
    super();
    const decoder = new ServerPacketDecoder();
    const data = (bytes: Buffer): void => {
      const acks: Buffer[] = [];
      for (const packet of decoder.push(bytes))
        if (packet.type === 'publish') {
          this.received.push(numberIn(packet.payload));
          acks.push(puback(packet.packetId));
        } else this.answered();
      if (this.isAcknowledging && acks.length > 0) this.socket.send(Buffer.concat(acks));
    };
    this.socket = this.dial(pair, 'mqtt', data);
    if (keepAliveSeconds > 0) this.keepAliveMs = 1_500 * keepAliveSeconds;
    this.socket.send(connect(clientId, isClean, keepAliveSeconds, will));
  }

  subscribe(filter: string): this {
    this.unanswered += 1;
    this.socket.send(subscribe(1, filter, 1));
    return this;
  }

  /** `first`: the number of the first message. */
  send(topic: string, count: number, bytes: number, first = this.sent): this {
    this.sent = first;
    this.unanswered += count;
    const packets = Array.from({ length: count }, () => {
      const payload = textOf(this.sent, bytes);
      this.sent += 1;
      return publish({ topic, payload, qos: 1, packetId: this.sent, isRetained: false, isDup: false });
    });
    this.socket.send(Buffer.concat(packets));
    return this;
  }
}

export class AmqpShapeClient extends ShapeClient {
  readonly socket: ClientSocket;
  /** For the consumers that it starts from now on. */
  settings: Readonly<{ credit: number; senderSettleMode: 'settled' | 'unsettled' }> = {
    credit: CREDIT,
    senderSettleMode: 'unsettled',
  };
  readonly #client: AmqpClient;
  readonly #unsettled: number[] = [];

  constructor(pair: SimPair, containerId: string) {
    super();
    const data = (bytes: Buffer): void => this.#client.receive(bytes);
    this.socket = this.dial(pair, 'amqp', data);
    const write = (bytes: Uint8Array): void => this.socket.send(Buffer.from(bytes));
    this.#client = new AmqpClient({ containerId, write, onOpen: this.answered });
    const beat = (): void => {
      this.#client.heartbeat();
      pair.clock.after(HEARTBEAT_MS, beat);
    };
    beat();
  }

  /** `subscription`: the name of a durable one. */
  consume(address: string, subscription?: string): this {
    const client = this.#client;
    const { credit, senderSettleMode } = this.settings;
    const counts = { address, received: 0, settled: 0 };
    this.consumers.push(counts);
    const onAttach = (): void => {
      this.answered();
      client.flow(link, credit);
    };
    const onMessage = (payload: Buffer, id: number, isSettled: boolean): void => {
      this.received.push(numberIn(payload.toString('latin1', 0, 500)));
      counts.received += 1;
      if (link.credit === 0) client.flow(link, credit);
      if (isSettled) return;
      counts.settled += Number(this.isAcknowledging);
      if (this.isAcknowledging) client.settle(id);
      else this.#unsettled.push(id);
    };
    const source = amqpSource({ address, durable: 1, expiryPolicy: 'never' });
    const link = client.receiver(
      address,
      { onAttach, onMessage },
      subscription === undefined ? { senderSettleMode } : { name: subscription, source },
    );
    this.unanswered += 1;
    client.flush();
    return this;
  }

  /** Settles everything that it has not acknowledged. */
  settleAll(outcome: AmqpOutcome): void {
    for (const id of this.#unsettled.splice(0)) this.#client.settle(id, outcome);
    for (const counts of this.consumers) counts.settled = counts.received;
    this.#client.flush();
  }

  /** Sends the messages in one transaction. */
  commit(address: string, count: number, bytes: number): this {
    const client = this.#client;
    const link = client.sender(address);
    this.unanswered += 1;
    client.declare((declared) => {
      if (declared?.type !== 'declared') return;
      let left = count;
      const onOutcome = (): void => {
        if ((left -= 1) > 0) return;
        client.discharge(declared.transactionId, false, (outcome) => {
          if (outcome?.type === 'accepted') this.answered();
        });
      };
      for (const end = this.sent + count; this.sent < end; this.sent += 1) {
        const writer = new AmqpWriter();
        writer.descriptor(DESCRIPTOR.amqpValue).value(textOf(this.sent, bytes));
        client.send(link, writer.take(), onOutcome, declared.transactionId);
      }
    });
    client.flush();
    return this;
  }
}
