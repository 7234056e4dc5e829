/**
 * A server in memory with clients. It has the real connections, sessions and broker, a simulated clock, and
 * commits entries as soon as they are proposed. Clients send bytes and receive packets, each of which is
 * checked.
 */
import { Serving } from '../../runtime/serving.ts';
import { Bounds } from './bounds.ts';
import { hex, type PropertyName, type PropertyValue } from './fields.ts';
import { judge, valueIn, words, type Heard } from './judge.ts';
import type { ConnectFields, Packets } from './packets.ts';
import type { MqttOptions } from '../../../src/runtime/connections/index.ts';

type Stream = ReturnType<Serving['client']>;

/** Returns an active server. */
export async function serve(options: Partial<MqttOptions> = {}): Promise<TestServer> {
  const serving = new Serving(options);
  await serving.connections.open();
  return new TestServer(serving);
}

export class TestServer {
  readonly serving: Serving;

  constructor(serving: Serving) {
    this.serving = serving;
  }

  /**
   * Opens a connection that has sent nothing yet. `fields`: the fields of its later CONNECT that the server
   * must respect.
   */
  dials(packets: Packets, fields: ConnectFields = {}): TestClient {
    return new TestClient(this, packets, this.serving.client(), new Bounds(fields));
  }

  /** Returns a client with an accepted CONNECT. The first packet that it has received is the CONNACK. */
  async connects(packets: Packets, fields: ConnectFields = {}): Promise<TestClient> {
    const client = this.dials(packets, fields);
    const [answer = 'nothing'] = await client.says(packets.connect(fields));
    if (!/^connack 0\b/.test(answer))
      throw new Error(`the server does not let ${fields.clientId ?? 'c'} in: ${answer}`);
    return client;
  }

  /** Like `connects`, with subscriptions to these filters. */
  async subscribes(
    packets: Packets,
    fields: ConnectFields,
    ...filters: readonly (readonly [string, number])[]
  ): Promise<TestClient> {
    const client = await this.connects(packets, fields);
    const [answer = 'nothing'] = await client.says(packets.subscribe(65_000, filters));
    if (!answer.startsWith('suback #65000 ')) throw new Error(`the server does not subscribe: ${answer}`);
    return client;
  }

  /** Lets time pass. */
  async passes(ms: number): Promise<void> {
    await this.serving.clock.run(ms);
    await this.settles();
  }

  /** Waits until everything that was sent is processed, committed and answered. */
  async settles(): Promise<void> {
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
  readonly #bounds: Bounds;
  readonly packets: Packets;
  #isToldClosed = false;
  /** Returns the last packets that were received. */
  heard: readonly Heard[] = [];

  constructor(server: TestServer, packets: Packets, stream: Stream, bounds: Bounds) {
    this.#server = server;
    this.#bounds = bounds;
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
  says(...parts: readonly (Buffer | string)[]): Promise<string[]> {
    this.posts(...parts);
    return this.hears();
  }

  /** Sends without waiting. Nothing is committed yet. */
  posts(...parts: readonly (Buffer | string)[]): void {
    this.#stream.send(Buffer.concat(parts.map((part) => (typeof part === 'string' ? hex(part) : part))));
  }

  /** Returns what has arrived since the last call. */
  async hears(): Promise<string[]> {
    await this.#server.settles();
    const { level } = this.packets;
    const bytes = Buffer.from(this.#stream.received(), 'hex');
    this.heard = judge(level, bytes).map((one) => this.#bounds.check(one));
    const texts = this.heard.map((one) => words(level, one));
    if (this.isOpen || this.#isToldClosed) return texts;
    this.#isToldClosed = true;
    return [...texts, 'closed'];
  }

  /** Returns the first property with this name among the last packets; null if there is none. */
  told(name: PropertyName): PropertyValue | null {
    for (const one of this.heard) {
      const value = valueIn(one, name);
      if (value !== null) return value;
    }
    return null;
  }

  /** Returns the messages among the last packets. */
  get messages(): readonly Heard[] {
    return this.heard.filter(({ type }) => type === 'publish');
  }

  /** Waits until something has arrived, for operations that take real time, such as hashing a password. */
  async awaits(): Promise<string[]> {
    for (;;) {
      const texts = await this.hears();
      if (texts.length > 0) return texts;
    }
  }

  /** Simulates a network failure, without a DISCONNECT. */
  async vanishes(): Promise<void> {
    this.#stream.lose();
    await this.#server.settles();
  }

  /** Does not read from the server until it listens again. */
  stopsReading(): void {
    this.#stream.isReading = false;
  }

  startsReading(): void {
    this.#stream.startReading();
  }
}
