/**
 * A server in memory with clients. It has the real connections, sessions and broker, a simulated clock, and
 * commits entries as soon as they are proposed. Clients send bytes and receive packets, each of which is
 * checked.
 */
import { ConnectionHarness } from '../../support/memory/connection-harness.ts';
import { ConnectionRules } from './connection-rules.ts';
import { hex, type PropertyName, type PropertyValue } from './fields.ts';
import { checkPackets, valueIn, describePacket, type ReceivedPacket } from './packet-checker.ts';
import type { ConnectFields, Packets } from './packets.ts';
import type { MqttOptions } from '../../../src/runtime/connections/index.ts';

type Stream = ReturnType<ConnectionHarness['client']>;

/** Returns an active server. */
export async function serve(options: Partial<MqttOptions> = {}): Promise<TestServer> {
  const serving = new ConnectionHarness(options);
  await serving.connections.open();
  return new TestServer(serving);
}

export class TestServer {
  readonly serving: ConnectionHarness;

  constructor(serving: ConnectionHarness) {
    this.serving = serving;
  }

  /**
   * Opens a connection that has sent nothing yet. `fields`: the fields of its later CONNECT that the server
   * must respect.
   */
  dial(packets: Packets, fields: ConnectFields = {}): TestClient {
    return new TestClient(this, packets, this.serving.client(), new ConnectionRules(fields));
  }

  /** Returns a client with an accepted CONNECT. The first packet that it has received is the CONNACK. */
  async connect(packets: Packets, fields: ConnectFields = {}): Promise<TestClient> {
    const client = this.dial(packets, fields);
    const [response = 'nothing'] = await client.exchange(packets.connect(fields));
    if (!/^connack 0\b/.test(response))
      throw new Error(`the server does not let ${fields.clientId ?? 'c'} in: ${response}`);
    return client;
  }

  /** Like `connect`, with subscriptions to these filters. */
  async subscribe(
    packets: Packets,
    fields: ConnectFields,
    ...filters: readonly (readonly [string, number])[]
  ): Promise<TestClient> {
    const client = await this.connect(packets, fields);
    const [response = 'nothing'] = await client.exchange(packets.subscribe(65_000, filters));
    if (!response.startsWith('suback #65000 ')) throw new Error(`the server does not subscribe: ${response}`);
    return client;
  }

  /** Lets time pass. */
  async advance(ms: number): Promise<void> {
    await this.serving.clock.run(ms);
    await this.settle();
  }

  /** Waits until everything that was sent is processed, committed and answered. */
  async settle(): Promise<void> {
    const { proposals } = this.serving;
    for (let quiet = 0; quiet < 3; quiet += 1) {
      if (proposals.ops.length > 0) quiet = 0;
      proposals.commit();
      await new Promise((resolve) => setImmediate(resolve));
    }
  }
}

export class TestClient {
  readonly #server: TestServer;
  readonly #stream: Stream;
  readonly #rules: ConnectionRules;
  readonly packets: Packets;
  #isCloseReported = false;
  /** Returns the last packets that were received. */
  received: readonly ReceivedPacket[] = [];

  constructor(server: TestServer, packets: Packets, stream: Stream, rules: ConnectionRules) {
    this.#server = server;
    this.#rules = rules;
    this.packets = packets;
    this.#stream = stream;
  }

  get isOpen(): boolean {
    return this.#stream.isOpen;
  }

  /**
   * Sends packets, hexadecimal digits or any bytes at the same time. Returns the answers, with `closed` at
   * the end if the server has closed the connection.
   */
  exchange(...parts: readonly (Buffer | string)[]): Promise<string[]> {
    this.send(...parts);
    return this.receive();
  }

  /** Sends without waiting. Nothing is committed yet. */
  send(...parts: readonly (Buffer | string)[]): void {
    this.#stream.send(Buffer.concat(parts.map((part) => (typeof part === 'string' ? hex(part) : part))));
  }

  /** Returns what has arrived since the last call. */
  async receive(): Promise<string[]> {
    await this.#server.settle();
    const { level } = this.packets;
    const bytes = Buffer.from(this.#stream.received(), 'hex');
    this.received = checkPackets(level, bytes).map((one) => this.#rules.check(one));
    const texts = this.received.map((one) => describePacket(level, one));
    if (this.isOpen || this.#isCloseReported) return texts;
    this.#isCloseReported = true;
    return [...texts, 'closed'];
  }

  /** Returns the first property with this name among the last packets; null if there is none. */
  property(name: PropertyName): PropertyValue | null {
    for (const one of this.received) {
      const value = valueIn(one, name);
      if (value !== null) return value;
    }
    return null;
  }

  /** Returns the messages among the last packets. */
  get messages(): readonly ReceivedPacket[] {
    return this.received.filter(({ type }) => type === 'publish');
  }

  /** Waits until something has arrived, for operations that take real time, such as hashing a password. */
  async waitForPackets(): Promise<string[]> {
    for (;;) {
      const texts = await this.receive();
      if (texts.length > 0) return texts;
    }
  }

  /** Simulates a network failure, without a DISCONNECT. */
  async dropConnection(): Promise<void> {
    this.#stream.dropConnection();
    await this.#server.settle();
  }

  /** Does not read from the server until it listens again. */
  stopReading(): void {
    this.#stream.isReading = false;
  }

  startReading(): void {
    this.#stream.startReading();
  }
}
