/** Two simulated servers for tests, with their logs, and a client whose acknowledgements the test checks. */
import type { LogLine, ServerName } from '../../../src/base/index.ts';
import { SimClient, type SimDelivery } from '../../../src/verify/simulator/clients/sim-client.ts';
import { SimPair, type SimPairOptions } from '../../../src/verify/simulator/pair/sim-pair.ts';
import { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';

/** Longer than any timeout of the pair. */
export const LONG_MS = 60_000;

export class TestPair extends SimPair {
  readonly lines: LogLine[];
  /** Servers whose process has stopped by itself. */
  readonly ended: ServerName[];

  constructor(options: Partial<SimPairOptions> & { seed?: number } = {}) {
    const lines: LogLine[] = [];
    const ended: ServerName[] = [];
    super({
      seed: 1,
      events: {
        onLog: (line) => void lines.push(line),
        onTransition: () => undefined,
        onCommit: () => undefined,
        onExit: ({ name }) => void ended.push(name),
      },
      ...options,
    });
    this.lines = lines;
    this.ended = ended;
  }

  /** Starts both, and waits for ACTIVE/PASSIVE with the primary active. */
  static async startProtected(options: Partial<SimPairOptions> & { seed?: number } = {}): Promise<TestPair> {
    const pair = new TestPair(options);
    pair.primary.start();
    pair.secondary.start();
    await pair.waitForStates('ACTIVE/PASSIVE');
    return pair;
  }

  /** Waits for these states. Otherwise throws an error with the current ones. */
  async waitForStates(states: string, ms = LONG_MS): Promise<void> {
    if (!(await this.until(() => this.states === states, ms)))
      throw new Error(`${this.states} after ${ms} ms, not ${states}`);
  }

  /** Returns the lines with a code, as `server: code`. */
  get codes(): string[] {
    return this.lines.flatMap(({ text, code }) =>
      code === undefined ? [] : [`${text.split(':')[0] ?? ''}: ${code}`],
    );
  }

  said(text: string): boolean {
    return this.lines.some((line) => line.text.includes(text));
  }

  client(clientId = 'client', isClean = true): TestClient {
    return new TestClient(this, clientId, isClean);
  }

  /** Returns the names of the in-sync servers in the record on the share. */
  get inSync(): string {
    const reading = this.share.reading();
    return reading.kind === 'record' ? Object.keys(reading.record.inSync).sort().join('+') : reading.kind;
  }
}

export class TestClient {
  readonly acknowledged = new Set<number>();
  readonly delivered: SimDelivery[] = [];
  readonly #pair: SimPair;
  /** If false, delivered messages stay unsettled. */
  isSettling = true;
  readonly #client: SimClient;
  #packetId = 0;
  #isSubscribed = false;

  constructor(pair: SimPair, clientId: string, isClean: boolean) {
    this.#pair = pair;
    this.#client = new SimClient(
      {
        clientId,
        isClean,
        clock: pair.clock,
        random: new SimRandom(7),
        ports: { primary: pair.primary.port, secondary: pair.secondary.port },
      },
      {
        acknowledged: (packetId) => void this.acknowledged.add(packetId),
        subscribed: () => {
          this.#isSubscribed = true;
        },
        delivered: (delivery) => {
          this.delivered.push(delivery);
          if (delivery.packetId !== 0 && this.isSettling) this.#client.acknowledge(delivery.packetId);
        },
      },
    );
  }

  async connect(ms = LONG_MS): Promise<this> {
    this.#client.start();
    if (!(await this.#pair.until(() => this.#client.isConnected, ms))) throw new Error('no server answers');
    return this;
  }

  async subscribe(filter: string): Promise<void> {
    this.#client.subscribe(filter);
    if (!(await this.#pair.until(() => this.#isSubscribed, LONG_MS))) throw new Error('no SUBACK');
  }

  /** Sends a QoS 1 message, and returns its packet identifier. */
  publish(payload: string, topic = 'topic'): number {
    return this.#send(payload, topic, false);
  }

  /** The same with a retained message. */
  retain(payload: string, topic: string): number {
    return this.#send(payload, topic, true);
  }

  /** Disconnects permanently. */
  disconnect(): void {
    this.#client.stop();
  }

  /** Returns whether the PUBACK arrives within `ms`. */
  hasAck(packetId: number, ms: number): Promise<boolean> {
    return this.#pair.until(() => this.acknowledged.has(packetId), ms);
  }

  get payloads(): string[] {
    return this.delivered.map(({ payload }) => payload);
  }

  /** Returns whether all of them arrive within `ms`. */
  receivesAll(payloads: readonly string[], ms = LONG_MS): Promise<boolean> {
    const missing = new Set(payloads);
    let seen = 0;
    return this.#pair.until(() => {
      for (; seen < this.delivered.length; seen += 1) missing.delete(this.delivered[seen]?.payload ?? '');
      return missing.size === 0;
    }, ms);
  }

  #send(payload: string, topic: string, isRetained: boolean): number {
    this.#packetId += 1;
    this.#client.publish({ topic, payload, qos: 1, packetId: this.#packetId, isRetained, isDup: false });
    return this.#packetId;
  }
}
