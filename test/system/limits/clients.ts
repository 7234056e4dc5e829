/** Clients of each protocol on real sockets. They obey none of the limits that the server announces. */
import { randomBytes } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import mqttPacket, { type IConnectPacket, type IPublishPacket, type Packet } from 'mqtt-packet';
import rhea from 'rhea';
import { expect, onTestFinished } from 'vitest';
import { ReceiveBuffer, type ListenerKind } from '../../../src/base/index.ts';
import {
  ACCEPTED,
  AmqpClient,
  amqpSource,
  type AmqpAttach,
  type AmqpError,
  type AmqpOutcome,
} from '../../../src/core/amqp/index.ts';
import { selectorFilter } from '../../support/memory/amqp-pair.ts';
import { OpenWireClient } from '../../support/memory/openwire-client.ts';
import { StompSocket } from '../../support/processes/stomp-socket.ts';
import type { Site } from './site.ts';

/** What a client reports if the server has accepted something. Otherwise it reports the reason. */
export const OK = 'ok';

/** Returns letters that differ in each call, so that a part in the wrong place shows. */
export const bodyOf = (bytes: number): Buffer =>
  Buffer.from(`x${randomBytes(Math.ceil(bytes / 2)).toString('hex')}`.slice(0, bytes), 'latin1');

function dial(site: Site, kind: ListenerKind, onData: (bytes: Buffer) => void): Socket {
  const socket = connect({ host: '127.0.0.1', port: site.port(kind), noDelay: true });
  onTestFinished(() => void socket.destroy());
  return socket.on('data', onData).on('error', () => undefined);
}

export const mqttBytes = (packet: Packet): Buffer => mqttPacket.generate(packet, { protocolVersion: 5 });
export const publishPacket = (
  topic: string,
  payload: Buffer | string,
  more: Partial<IPublishPacket> = {},
): Buffer =>
  mqttBytes({ cmd: 'publish', topic, payload, qos: 1, messageId: 1, retain: false, dup: false, ...more });
export const DURABLE = { clean: false, properties: { sessionExpiryInterval: 0xffff_ffff } } as const;

/** Returns the size of the next packet, or more than has arrived. */
function packetSizeIn(input: ReceiveBuffer): number {
  for (let [head, size] = [2, 0]; ; head += 1) {
    if (!input.has(head)) return head;
    const byte = input.bytes[input.at + head - 1];
    size += (byte & 127) * 128 ** (head - 2);
    if (byte < 128) return head + size;
  }
}

export class MqttSocket {
  readonly messages: IPublishPacket[] = [];
  /** The answer to its CONNECT. */
  outcome = '';
  readonly socket: Socket;
  readonly #answers: Packet[] = [];
  readonly #site: Site;

  private constructor(site: Site) {
    const parser = mqttPacket.parser({ protocolVersion: 5 });
    parser.on('packet', (packet) => (packet.cmd === 'publish' ? this.messages : this.#answers).push(packet));
    const input = new ReceiveBuffer();
    // The parser takes minutes for millions of properties if it gets them in pieces.
    this.socket = dial(site, 'mqtt', (bytes) => {
      input.push(bytes);
      for (let size; input.has((size = packetSizeIn(input))); input.consume(size))
        parser.parse(Buffer.from(input.bytes.subarray(input.at, input.at + size)));
    });
    this.#site = site;
  }

  static async connect(site: Site, fields: Partial<IConnectPacket> = {}): Promise<MqttSocket> {
    const client = new MqttSocket(site);
    const packet = { cmd: 'connect', protocolVersion: 5, clientId: '', keepalive: 0, ...fields } as const;
    client.outcome = await client.ask(mqttBytes(packet));
    return client;
  }

  /** Returns the first reason code in the answers that is a failure, such as `0x97`. */
  async ask(...packets: Buffer[]): Promise<string> {
    return this.askAll(packets);
  }

  async askAll(packets: readonly Buffer[]): Promise<string> {
    for (const packet of packets) this.socket.write(packet);
    await this.#site.until(
      'an MQTT answer',
      () => this.#answers.length >= packets.length || this.socket.closed,
    );
    const answers = this.#answers.splice(0);
    const failure = answers.flatMap((one) => one.granted ?? one.reasonCode).find((code) => code >= 0x80);
    return failure === undefined
      ? answers.length < packets.length
        ? 'closed'
        : OK
      : `0x${failure.toString(16)}`;
  }

  subscribe(...filters: string[]): Promise<string> {
    const subscriptions = filters.map((topic) => ({ topic, qos: 1 }) as const);
    return this.ask(mqttBytes({ cmd: 'subscribe', messageId: 1, subscriptions }));
  }

  async receive(count: number, isAcknowledged = true): Promise<IPublishPacket[]> {
    const all: IPublishPacket[] = [];
    await this.#site.until(`${count} MQTT messages`, () => {
      for (const message of this.messages.splice(0)) {
        all.push(message);
        if (isAcknowledged) this.socket.write(mqttBytes({ cmd: 'puback', messageId: message.messageId }));
      }
      return all.length >= count || this.socket.closed;
    });
    expect(all.length).toBe(count);
    return all;
  }

  async close(): Promise<void> {
    this.socket.end(mqttBytes({ cmd: 'disconnect' }));
    await this.#site.until('the end of the connection', () => this.socket.closed);
  }
}

/** Uses a connection of its own. */
export async function publish(site: Site, ...packets: Buffer[]): Promise<string> {
  const client = await MqttSocket.connect(site);
  return client.askAll(packets).finally(() => client.close());
}

export const amqpBytes = (body: Buffer, fields: object = {}): Buffer =>
  rhea.message.encode({ durable: true, body: rhea.message.data_section(body), ...fields });

export const durableLink = (name: string, address: string, selector?: string): Partial<AmqpAttach> => ({
  name,
  source: amqpSource({
    ...{ address, durable: 1, expiryPolicy: 'never' },
    ...(selector !== undefined && { filters: selectorFilter(selector) }),
  }),
});

const errorText = (error: AmqpError | null): string => `${error?.condition}: ${error?.description}`;

export class AmqpSocket {
  readonly client: AmqpClient;
  /** Why the server has ended the connection, or the last link. */
  #failure: string | null = null;
  readonly #socket: Socket;
  readonly #site: Site;
  readonly #events = {
    onDetach: (error: AmqpError | null) => void (error && (this.#failure = errorText(error))),
  };

  constructor(site: Site, containerId = 'sweep') {
    this.#site = site;
    this.#socket = dial(site, 'amqp', (bytes) => this.client.receive(bytes));
    this.client = new AmqpClient({
      containerId,
      write: (bytes) => void this.#socket.write(bytes),
      onOutput: () => queueMicrotask(() => this.client.flush()),
      onClose: this.#events.onDetach,
    });
    const heartbeats = setInterval(() => this.client.heartbeat(), 2_000);
    this.#socket.on('close', () => {
      clearInterval(heartbeats);
      this.#failure ??= 'closed';
    });
  }

  /** `messages`: each with its address. */
  async send(messages: readonly (readonly [string, Buffer])[], isTransacted = false): Promise<string> {
    const { client } = this;
    const outcomes: (AmqpOutcome | null)[] = [];
    const note = (outcome: AmqpOutcome | null): void => {
      outcomes.push(outcome);
      if (outcome?.type === 'rejected') this.#failure ??= errorText(outcome.error);
    };
    const id = isTransacted ? await this.declare() : null;
    const addresses = new Set(messages.map(([address]) => address));
    const links = new Map([...addresses].map((address) => [address, client.sender(address, this.#events)]));
    for (const [address, bytes] of messages) client.send(links.get(address), bytes, note, id);
    const result = await this.#wait(() => outcomes.length === messages.length);
    return id === null || result !== OK ? result : this.commit(id);
  }

  async declare(): Promise<Buffer> {
    return (await new Promise((done) => this.client.declare(done))).transactionId;
  }

  async commit(id: Buffer): Promise<string> {
    const outcome = await new Promise((done) => this.client.discharge(id, false, done));
    return outcome.type === 'accepted' ? OK : errorText(outcome.error);
  }

  /** Attaches consumers without credit. */
  attach(links: readonly Partial<AmqpAttach>[]): Promise<string> {
    let attached = 0;
    const onAttach = ({ source }: AmqpAttach): void => void (attached += source === null ? 0 : 1);
    for (const fields of links) this.client.receiver(null, { onAttach, ...this.#events }, fields);
    return this.#wait(() => attached === links.length);
  }

  /** Settles the messages when all have arrived. `outcome`: null leaves them unsettled. */
  async receive(
    from: string | Partial<AmqpAttach>,
    count: number,
    outcome: AmqpOutcome | null = ACCEPTED,
    transactionId: Buffer | null = null,
  ): Promise<Buffer[]> {
    const messages: Buffer[] = [];
    const ids: number[] = [];
    const onMessage = (bytes: Buffer, id: number): void => void (messages.push(bytes), ids.push(id));
    const [address, fields] = typeof from === 'string' ? [from, {}] : [null, from];
    this.client.flow(this.client.receiver(address, { onMessage, ...this.#events }, fields), count);
    expect(await this.#wait(() => messages.length === count)).toBe(OK);
    if (outcome !== null) for (const id of ids) this.client.settle(id, outcome, transactionId);
    return messages;
  }

  async close(): Promise<void> {
    this.client.close();
    await this.#site.until('the end of the connection', () => this.#socket.closed);
  }

  async #wait(isDone: () => boolean): Promise<string> {
    await this.#site.until('an AMQP answer', () => isDone() || this.#failure !== null);
    const result = this.#failure ?? OK;
    this.#failure = null;
    return result;
  }
}

export async function withAmqp<T>(
  site: Site,
  use: (client: AmqpSocket) => Promise<T>,
  id?: string,
): Promise<T> {
  const client = new AmqpSocket(site, id);
  return use(client).finally(() => client.close());
}

export const sendAmqp = (site: Site, address: string, messages: readonly Buffer[], isTransacted = false) =>
  withAmqp(site, (client) =>
    client.send(
      messages.map((bytes) => [address, bytes]),
      isTransacted,
    ),
  );

export const amqpBody = (bytes: Buffer): Buffer => rhea.message.decode(bytes).body.content;

async function withOpenWire<T>(site: Site, use: (client: OpenWireClient) => Promise<T>): Promise<T> {
  const open = ({ data, closed }: { data: (bytes: Buffer) => void; closed: () => void }) => {
    const socket = dial(site, 'openwire', data).on('close', closed);
    return { send: (bytes: Buffer) => socket.write(bytes), close: () => socket.end() };
  };
  // That client is written for a simulated pair, of which it needs only this.
  const client = new OpenWireClient({ serving: { port: { connect: open } }, run: async () => undefined });
  await client.logIn();
  const result = await use(client);
  client.socket.close();
  await site.until('the end of the connection', () => client.isEnded);
  return result;
}

async function withStomp<T>(site: Site, use: (client: StompSocket) => Promise<T>): Promise<T> {
  const client = await StompSocket.connect(site.port('stomp'));
  return use(client).finally(() => client.ask('DISCONNECT', {}));
}

type Protocol = Readonly<{
  send: (site: Site, queue: string, body: Buffer) => Promise<string>;
  /** Returns the bodies, and leaves without acknowledging them. */
  peek: (site: Site, queue: string, count: number) => Promise<Buffer[]>;
}>;

export const PROTOCOLS = {
  MQTT: {
    send: (site, queue, body) => publish(site, publishPacket(`$queue/${queue}`, body)),
    async peek(site, queue, count) {
      const client = await MqttSocket.connect(site);
      expect(await client.subscribe(`$queue/${queue}`)).toBe(OK);
      const messages = await client.receive(count, false).finally(() => client.close());
      return messages.map(({ payload }) => payload);
    },
  },
  AMQP: {
    send: (site, queue, body) => sendAmqp(site, queue, [amqpBytes(body)]),
    peek: async (site, queue, count) =>
      (await withAmqp(site, (client) => client.receive(queue, count, null))).map(amqpBody),
  },
  OpenWire: {
    send: (site, queue, content) =>
      withOpenWire(site, async (client) => {
        const answer = client.ask({ ...client.message(queue, '', { content }), kind: 'BytesMessage' });
        await site.until('an OpenWire answer', () => answer() !== 'no answer' || client.isEnded);
        return answer();
      }),
    peek: (site, queue, count) =>
      withOpenWire(site, async (client) => {
        await client.consume(queue);
        await site.until(`${count} OpenWire messages`, () => {
          // The prefetch starts small, and grows only for a consumer that works.
          if (client.messages.length > 0) client.write(client.ack(client.messages, { ackType: 0 }));
          return client.messages.length >= count || client.isEnded;
        });
        return client.messages.map(({ content }) => content ?? Buffer.alloc(0));
      }),
  },
  STOMP: {
    send: (site, queue, body) =>
      withStomp(site, async (client) => {
        const headers = { destination: `/queue/${queue}`, persistent: 'true', 'content-length': body.length };
        const isStored = await client.ask('SEND', headers, body.toString());
        return isStored ? OK : (client.frames.at(-1)?.headers['message'] ?? 'closed');
      }),
    peek: (site, queue, count) =>
      withStomp(site, async (client) => {
        client.write('SUBSCRIBE', {
          destination: `/queue/${queue}`,
          id: 1,
          ack: 'client',
          'prefetch-count': count,
        });
        const messages = () => client.frames.filter(({ command }) => command === 'MESSAGE');
        await client.until(() => messages().length >= count);
        return messages().map(({ body }) => Buffer.from(body));
      }),
  },
} as const satisfies Record<string, Protocol>;
