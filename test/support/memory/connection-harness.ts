/**
 * The client side of a server without pair, disk and network. Proposals are committed when the test says so,
 * and the test writes and reads the bytes of the clients.
 */
import { defaultAmqp } from '../../../src/verify/simulator/pair/sim-pair.ts';
import { turnsOf } from '../../../src/base/turns.ts';
import { ByteWriter, type Log, type LogLine } from '../../../src/base/index.ts';
import { Broker, encodeOp, type Op, type OpOutcome } from '../../../src/core/broker/index.ts';
import { Decoder, type Packet } from '../../../src/core/mqtt/index.ts';
import { checkPassed } from '../../../src/core/pair/index.ts';
import { NodeScrypt } from '../../../src/io/passwords/index.ts';
import type {
  ByteStream,
  Listener,
  ListenerEvents,
  PasswordHashing,
  StreamEvents,
} from '../../../src/ports/index.ts';
import {
  SharedBudget,
  Connections,
  mqttProtocol,
  mqttOptions,
  type ConnectionsDeps,
  type MqttOptions,
  type MqttProtocolDeps,
} from '../../../src/runtime/connections/index.ts';
import { Admission } from '../../../src/runtime/connections/admission.ts';
import { REPLAY_BATCH } from '../../../src/runtime/connections/mqtt/retained-sender.ts';
import { ACCESS_DEFAULTS, AccessController, type AccessOptions } from '../../../src/runtime/access/index.ts';
import type { Proposals } from '../../../src/runtime/proposals.ts';
import type { SysPairView } from '../../../src/runtime/sys/index.ts';
import { SimClock } from '../../../src/verify/simulator/time/sim-clock.ts';
import { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';
import type { ConnectionContext } from '../../../src/runtime/connections/connection-context.ts';

export const defaultOptions = Object.fromEntries(
  Object.entries(mqttOptions).map(([key, option]) => [key, option.default]),
) as MqttOptions; // the same keys, each with its default

/** Keeps proposals until `commit`. */
export class ManualProposals implements Proposals {
  readonly #broker: Broker;
  #seq: number;
  /** The committed operations, in order. */
  readonly bodies: Buffer[] = [];
  #pending: { op: Op; done: ((outcome: OpOutcome) => void) | null }[] = [];
  /** Proposals that wait for an exclusive one. */
  #held: (() => void)[] | null = null;
  applied: () => void = () => undefined;
  /** Commits automatically, by default at the end of the turn. */
  isImmediate = false;
  later: (commit: () => void) => void = queueMicrotask;

  constructor(broker: Broker) {
    this.#broker = broker;
    this.#seq = broker.appliedSeq;
  }

  get ops(): readonly string[] {
    return this.#pending.map(({ op }) => op.type);
  }

  propose(op: Op, done: ((outcome: OpOutcome) => void) | null): void {
    if (this.#held !== null) return void this.#held.push(() => this.propose(op, done));
    this.#pending.push({ op, done });
    if (this.isImmediate && this.#pending.length === 1) this.later(() => this.commitOnce());
  }

  proposeConnect(op: Op, done: ((outcome: OpOutcome) => void) | null): void {
    this.propose(op, done);
  }

  proposeBatched(op: Op, done: ((outcome: OpOutcome) => void) | null): void {
    this.propose(op, done);
  }

  proposeLater(op: Op, done: (outcome: OpOutcome) => void): void {
    this.propose(op, done);
  }

  /** Later proposals wait for it, as in a real server. */
  proposeExclusive(decide: () => readonly Op[], done: () => void): void {
    if (this.#held !== null) return void this.#held.push(() => this.proposeExclusive(decide, done));
    const held: (() => void)[] = [];
    this.propose({ type: 'barrier' }, () => {
      this.#held = null;
      for (const op of decide()) this.propose(op, null);
      this.propose({ type: 'barrier' }, done);
      for (const propose of held) propose();
    });
    this.#held = held;
  }

  flushPending(): void {
    return;
  }

  pendingBytes(): number {
    return this.#pending.reduce((sum, { op }) => sum + (op.type === 'publish' ? op.payload.length : 1), 0);
  }

  /** Set by tests. */
  isDiskBehind = false;

  isCongested(): boolean {
    return false;
  }

  isBehind(): boolean {
    return this.isDiskBehind;
  }

  /** Set by tests. */
  hasNoSpace = false;

  isDiskFull(): boolean {
    return this.hasNoSpace;
  }

  /** Returns the pending operations as the body of an entry. */
  pendingBody(): Buffer {
    const writer = new ByteWriter();
    for (const { op } of this.#pending) encodeOp(writer, op);
    return writer.take();
  }

  /** Commits all pending operations in one entry, or only this many. Applies them and reports the results. */
  commitOnce(count = this.#pending.length): void {
    const batch = this.#pending.slice(0, count);
    const later = this.#pending.slice(count);
    this.#pending = batch;
    const body = this.pendingBody();
    this.#pending = later;
    this.#seq += 1;
    this.bodies.push(body);
    const outcomes = this.#broker.apply(body, this.#seq);
    batch.forEach(({ done }, n) => {
      const outcome = outcomes[n];
      if (outcome !== undefined) done?.(outcome);
    });
    this.applied();
  }

  /** Continues until nothing is pending. */
  commit(): void {
    while (this.#pending.length > 0) this.commitOnce();
  }

  /** The server is no longer active, and nobody gets an answer. */
  forget(): void {
    this.#held = null;
    this.#pending = [];
  }
}

/** A client at the other end of a stream in memory. */
export class MemoryClient implements ByteStream {
  readonly transport = 'tcp';
  readonly remote = '192.0.2.1:4711';
  readonly certificateName: string | null;
  #events: StreamEvents | null = null;
  #received: Uint8Array[] = [];
  #unsent: Uint8Array[] = [];
  #backlog = 0;
  isReading = true;
  isPaused = false;
  isOpen = true;

  constructor(events: ListenerEvents, certificateName: string | null = null) {
    this.certificateName = certificateName;
    this.#events = events.connected(this);
  }

  /** Sends data. It waits while the server has paused, as in a real network. */
  send(...packets: readonly (string | Buffer)[]): void {
    for (const packet of packets)
      this.#unsent.push(typeof packet === 'string' ? Buffer.from(packet.replaceAll(' ', ''), 'hex') : packet);
    this.#flush();
  }

  /** Returns everything that has arrived since the last call, in hexadecimal digits. */
  received(): string {
    const bytes = Buffer.concat(this.#received);
    this.#received = [];
    return bytes.toString('hex');
  }

  /**
   * Returns the same as packets. Each PUBLISH is a text: `topic=payload`, with q1 or q2 for the QoS, and r
   * and d for the flags.
   */
  packets(): string[] {
    const bytes = Buffer.from(this.received(), 'hex');
    const found: string[] = [];
    for (let at = 0; at < bytes.length;) {
      let size = 0;
      let head = at + 1;
      for (let shift = 0; ; shift += 7) {
        const byte = bytes.readUInt8(head);
        head += 1;
        size += (byte & 0x7f) << shift;
        if (byte < 0x80) break;
      }
      found.push(textOf(bytes.subarray(at, head + size)));
      at = head + size;
    }
    return found;
  }

  /** The network accepts this many of the waiting bytes. */
  readBytes(bytes: number): void {
    this.#backlog -= bytes;
  }

  startReading(): void {
    this.isReading = true;
    this.#backlog = 0;
    this.#events?.drained();
  }

  /** The client closes its side, but still reads. */
  finish(): void {
    this.#events?.ended();
  }

  /** The network fails. */
  dropConnection(): void {
    this.#closed();
  }

  write(bytes: Uint8Array): void {
    if (!this.isOpen) throw new Error('written to a stream that is closed');
    this.#received.push(Uint8Array.from(bytes));
    if (!this.isReading) this.#backlog += bytes.length;
  }
  backlog(): number {
    return this.#backlog;
  }

  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    this.isPaused = false;
    queueMicrotask(() => this.#flush());
  }

  end(): void {
    this.#closed();
  }

  destroy(): void {
    this.#closed();
  }

  #flush(): void {
    while (this.isOpen && !this.isPaused) {
      const next = this.#unsent.shift();
      if (next === undefined) return;
      this.#events?.data(Buffer.from(next));
    }
  }

  #closed(): void {
    if (!this.isOpen) return;
    this.isOpen = false;
    const events = this.#events;
    queueMicrotask(() => events?.closed());
  }
}

function textOf(packet: Buffer): string {
  const first = packet.readUInt8(0);
  if (first >> 4 !== 3) return packet.toString('hex');
  const decoder = new Decoder(1 << 20);
  decoder.push(packet);
  const parsed: Packet | null = decoder.next();
  if (parsed?.type !== 'publish') return packet.toString('hex');
  const marks = [
    parsed.qos === 0 ? '' : ` q${parsed.qos} #${parsed.packetId}`,
    parsed.isRetained ? ' r' : '',
    (first & 8) !== 0 ? ' d' : '',
  ];
  return `${parsed.topic}=${parsed.payload.toString()}${marks.join('')}`;
}

/**
 * Decides who may connect to a test's broker: everybody, unless `options` or its users and rules restrict
 * this.
 */
export const accessTo = (
  broker: Broker,
  options: Partial<AccessOptions> = {},
  hashing: PasswordHashing = new NodeScrypt(),
): AccessController =>
  new AccessController({
    state: () => broker.access,
    options: { ...ACCESS_DEFAULTS, ...options },
    queues: () => broker.queues,
    dottedPrefixes: [''],
    hashing,
    key: Buffer.alloc(32, 1),
    decoyKey: () => Buffer.alloc(32, 2),
    nonce: () => 'nonce',
  });

/** What a test of `ConnectionHarness` can replace. */
export type ConnectionHarnessDeps = Pick<ConnectionsDeps, 'plugins' | 'capacities' | 'deliveryBytesMax'> &
  Readonly<{
    access: Partial<AccessOptions>;
    hashing: PasswordHashing;
    pieces: MqttProtocolDeps['replayBatch'];
    clock: SimClock;
    /** The label of the pair. */
    label: string;
  }>;

/** Everything together. Call `open` next, and then connect clients. */
export class ConnectionHarness {
  readonly broker: Broker;
  readonly clock: SimClock;
  readonly lines: LogLine[] = [];
  readonly proposals: ManualProposals;
  readonly connections: Connections;
  /** The server's own data for its topics. */
  heapBytes = 1000;
  pair: SysPairView | null = null;
  events: ListenerEvents | null = null;
  /** For a port whose clients have a topic prefix. */
  officeEvents: ListenerEvents | null = null;
  /** Resolves when the port is about to be bound. */
  readonly isOpening: Promise<void>;
  readonly memory = new SharedBudget({ ...defaultAmqp });
  readonly #options: MqttOptions;

  constructor(
    options: Partial<MqttOptions> = {},
    broker = new Broker(),
    more: Partial<ConnectionHarnessDeps> = {},
  ) {
    const {
      access,
      hashing,
      pieces: replayBatch = REPLAY_BATCH,
      clock = new SimClock(),
      label = '',
      plugins = [],
    } = more;
    this.broker = broker;
    this.clock = clock;
    this.proposals = new ManualProposals(broker);
    let opening: () => void = () => undefined;
    this.isOpening = new Promise((resolve) => (opening = resolve));
    const listener: Listener = {
      name: 'mqtt',
      protocol: 'mqtt',
      topicPrefix: '',
      checkPort: async () => checkPassed('free'),
      bind: async () => undefined,
      open: async (events) => {
        opening();
        await new Promise((resolve) => setImmediate(resolve));
        this.events = events;
      },
      close: async () => {
        this.events = null;
      },
    };
    const office: Listener = {
      ...listener,
      name: 'more.office',
      topicPrefix: 'office/',
      open: async (events) => void (this.officeEvents = events),
      close: async () => void (this.officeEvents = null),
    };
    const log: Log = { write: (line) => void this.lines.push(line) };
    // Without this, simulated years would consist of updates below $SYS/.
    const chosen = { ...defaultOptions, sysInterval: 0, ...options };
    this.#options = chosen;
    const turns = turnsOf(this.clock);
    turns.meter = () => this.broker.work;
    // A test does the work of many turns without running the clock.
    turns.read.stepsMax = turns.deliver.stepsMax = Infinity;
    this.connections = new Connections({
      memory: this.memory,
      broker,
      proposals: this.proposals,
      access: accessTo(broker, access, hashing),
      listeners: [listener, office],
      clock,
      random: new SimRandom(1),
      log,
      options: chosen,
      plugins,
      capacities: more.capacities,
      deliveryBytesMax: more.deliveryBytesMax,
      protocols: {
        mqtt: mqttProtocol({
          memory: this.memory,
          options: chosen,
          pair: () => label,
          admission: new Admission({
            broker,
            options: chosen,
            isOverQuota: () => false,
            isDiskFull: () => this.proposals.isDiskFull(),
            whyNoMemory: (op) => this.connections.memoryGate.admit(op),
          }),
          peerReference: ({ transport }) => `peer.example:${transport}`,
          replayBatch,
          self: { version: '1.2.3', heapBytes: () => this.heapBytes, pair: () => this.pair },
        }),
      },
    });
    this.proposals.applied = () => this.connections.applied();
  }

  /** Changes options, as `ServerCore.setMqtt` does. */
  change(options: Partial<MqttOptions>): void {
    Object.assign(this.#options, options);
    this.connections.optionsChanged();
  }

  /** `certificateName`: the name in the client's certificate. */
  client(certificateName: string | null = null): MemoryClient {
    if (this.events === null) throw new Error('no port is open');
    return new MemoryClient(this.events, certificateName);
  }

  /** A client whose topics are below `office/`. */
  officeClient(): MemoryClient {
    if (this.officeEvents === null) throw new Error('no port is open');
    return new MemoryClient(this.officeEvents, null);
  }

  /** A client whose CONNECT is committed and whose CONNACK was read. */
  connected(clientId: string, more: Parameters<typeof connectPacket>[1] = {}): MemoryClient {
    const client = this.client();
    client.send(connectPacket(clientId, more));
    this.proposals.commit();
    client.received();
    return client;
  }
}

const field = (text: string): Buffer => {
  const bytes = Buffer.from(text);
  return Buffer.concat([Buffer.from([bytes.length >> 8, bytes.length & 0xff]), bytes]);
};

const packetOf = (first: number, ...parts: readonly Buffer[]): Buffer => {
  const body = Buffer.concat(parts);
  const size = body.length < 128 ? [body.length] : [(body.length & 0x7f) | 0x80, body.length >> 7];
  return Buffer.concat([Buffer.from([first, ...size]), body]);
};

const number = (value: number): Buffer => Buffer.from([value >> 8, value & 0xff]);

export function connectPacket(
  clientId: string,
  more: Readonly<{
    isDurable?: boolean;
    keepAlive?: number;
    will?: string;
    isWillRetained?: boolean;
    /** User name and password. */
    login?: readonly [string, string];
  }> = {},
): Buffer {
  const willFlags = more.will === undefined ? 0 : 0x0c + (more.isWillRetained === true ? 0x20 : 0);
  const flags = (more.isDurable === true ? 0 : 2) + willFlags + (more.login === undefined ? 0 : 0xc0);
  const head = Buffer.from([0, 4, 0x4d, 0x51, 0x54, 0x54, 4, flags]);
  const will = more.will === undefined ? [] : [field('wills'), field(more.will)];
  const login = (more.login ?? []).map(field);
  return packetOf(0x10, head, number(more.keepAlive ?? 0), field(clientId), ...will, ...login);
}

export const publishPacket = (
  topic: string,
  text: string,
  packetId = 0,
  isRetained = false,
  qos = packetId === 0 ? 0 : 1,
): Buffer =>
  packetOf(
    0x30 + qos * 2 + (isRetained ? 1 : 0),
    field(topic),
    ...(packetId === 0 ? [] : [number(packetId)]),
    Buffer.from(text),
  );

export const subscribePacket = (packetId: number, filter: string, qos = 1): Buffer =>
  packetOf(0x82, number(packetId), field(filter), Buffer.from([qos]));

export const unsubscribePacket = (packetId: number, filter: string): Buffer =>
  packetOf(0xa2, number(packetId), field(filter));

export const pubackPacket = (packetId: number): Buffer => packetOf(0x40, number(packetId));
export const qos2Packet = (topic: string, text: string, packetId: number, isRetained = false): Buffer =>
  publishPacket(topic, text, packetId, isRetained, 2);
export const pubrecPacket = (packetId: number): Buffer => packetOf(0x50, number(packetId));
export const pubrelPacket = (packetId: number): Buffer => packetOf(0x62, number(packetId));
export const pubcompPacket = (packetId: number): Buffer => packetOf(0x70, number(packetId));
export const disconnectPacket = (): Buffer => Buffer.from([0xe0, 0]);

/** Returns the admission for a plugin of the harness, whose context has all options of MQTT. */
export const admissionFor = (context: ConnectionContext): Admission =>
  new Admission({
    broker: context.broker,
    options: context.options as MqttOptions,
    isOverQuota: () => false,
    isDiskFull: () => context.isDiskFull(),
    whyNoMemory: context.whyNoMemory,
  });
