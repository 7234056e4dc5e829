/**
 * An active server in memory (with the real connections, sessions and broker), with bystanders, for fuzzing
 * clients. It checks everything after each round. Errors are thrown as the runtime's own exception, a
 * `Breach` or a `BystanderError`.
 */
import { pbkdf2Sync, scryptSync } from 'node:crypto';
import { Broker } from '../../src/core/broker/index.ts';
import { HASH_BYTES, scryptBytes } from '../../src/core/access/index.ts';
import { credentialFrom } from '../../src/io/passwords/index.ts';
import type { PasswordHashing } from '../../src/ports/index.ts';
import { v3 } from '../conformance/harness/packets.ts';
import { pagedBroker } from '../support/memory/broker-harness.ts';
import { ConnectionHarness } from '../support/memory/connection-harness.ts';
import { BYSTANDER, BystanderError } from './bystander.ts';
import { Bystanders } from './bystanders.ts';
import { MemoryWire } from './memory-wire.ts';
import { FUZZ_USER } from './packet-generator.ts';

/** Small, so that all limits are reached. */
const OPTIONS = {
  packetSizeMax: 1024,
  queueMessagesMax: 60,
  // Otherwise a client that reads nothing would stop the publishers.
  queueWhenFull: 'dropOldest',
  inFlightMax: 8,
  receiveMax: 6,
  topicAliasMax: 4,
  backlogSizeMax: 4096,
  pendingSizeMax: 2048,
} as const;

/**
 * Hashes immediately, because a run must only depend on its seed, and each of the few passwords only once.
 */
function hashing(): PasswordHashing {
  const known = new Map<string, Uint8Array>();
  return {
    pbkdf2: (password, salt, iterations) =>
      Promise.resolve(pbkdf2Sync(password, salt, iterations, 64, 'sha512')),
    scrypt: (password, salt, cost) => {
      const { logN, r, p } = cost;
      const name = [password, salt].map((bytes) => Buffer.from(bytes).toString('hex')).join();
      const maxmem = 2 * scryptBytes(cost) + 1024 * 1024;
      const hash = known.get(name) ?? scryptSync(password, salt, HASH_BYTES, { N: 2 ** logN, r, p, maxmem });
      if (known.size < HASHES_MAX) known.set(name, hash);
      return Promise.resolve(hash);
    },
  };
}
const HASHES_MAX = 100;

/** The bystander with a keep-alive sends something more often than this. */
const STRIDE_MS = 200_000;
const TIMEOUT_MS = 5_000;
const DAY_MS = 25 * 3_600_000;

export class FuzzServer {
  readonly packetSizeMax = OPTIONS.packetSizeMax;
  readonly bystanders: Bystanders;
  /** Topics that fuzzing clients may have published to. */
  readonly topics = new Set<string>();
  /** The warnings in the log: how often each code occurred. */
  readonly warnings = new Map<string, number>();
  readonly #serving: ConnectionHarness;
  /**
   * Pages are so small, and have so little memory, that queued messages are constantly read from the store.
   */
  readonly #paged = pagedBroker();
  readonly #second = pagedBroker();
  #seq = 0;
  #storedAtRest = '';

  private constructor() {
    this.#serving = new ConnectionHarness(OPTIONS, this.#paged.broker, { hashing: hashing() });
    this.bystanders = new Bystanders(() => this.dial(), OPTIONS.packetSizeMax);
  }

  static async create(): Promise<FuzzServer> {
    const world = new FuzzServer();
    const { connections, proposals } = world.#serving;
    await connections.open();
    const credential = await credentialFrom({
      password: FUZZ_USER.password,
      isGenerated: true,
      scramIterations: null,
    });
    const rule = { effect: 'allow', who: '*', action: 'both', filter: '#', clientId: null } as const;
    for (const change of [
      { type: 'setUser', name: FUZZ_USER.name, credential },
      { type: 'addRule', rule },
      { type: 'addRule', rule: { ...rule, effect: 'deny', action: 'publish', filter: 'secret/#' } },
      { type: 'addRule', rule: { ...rule, effect: 'deny', filter: 'private/#', who: FUZZ_USER.name } },
    ] as const)
      proposals.propose({ type: 'access', change }, null);
    await world.#begin();
    return world;
  }

  /** Opens a connection that has sent nothing yet. */
  dial(): MemoryWire {
    const { events } = this.#serving;
    if (events === null) throw new Error('no port is open');
    return new MemoryWire(events);
  }

  commit(): void {
    if (this.#serving.proposals.ops.length > 0) this.#serving.proposals.commitOnce();
  }

  /** Accepts nothing from clients for now. */
  hold(): void {
    void this.#serving.connections.drain();
  }

  release(): void {
    this.#serving.connections.undrain();
  }

  /** Lets time pass. The bystanders stay active. */
  async advance(ms: number): Promise<void> {
    // If the server commits nothing for longer, it may lose its clients.
    if (ms > TIMEOUT_MS) {
      this.release();
      await this.#calm([]);
    }
    for (let left = ms; left > 0; left -= STRIDE_MS) {
      await this.#serving.clock.run(Math.min(left, STRIDE_MS));
      this.bystanders.ping();
      await this.#calm([]);
    }
  }

  /**
   * Waits until everything that was sent is received, committed and answered, and the answers have arrived.
   * No time passes.
   */
  async settle(wires: readonly MemoryWire[]): Promise<void> {
    this.release();
    await this.#calm(wires);
    this.bystanders.check();
    this.#checkStates();
    this.#checkCounts(wires);
  }

  /**
   * Checks that nothing of the fuzzing clients is left: sessions, wills and messages. `wires`: the closed
   * connections.
   */
  async clean(wires: readonly MemoryWire[]): Promise<void> {
    await this.settle(wires);
    for (const { clientId, user } of [...this.#serving.broker.sessions()]) {
      if (clientId.startsWith(BYSTANDER)) continue;
      const login = user === null ? {} : { username: user, password: FUZZ_USER.password };
      await this.#once(v3.connect({ clientId, ...login }));
    }
    await this.advance(DAY_MS);
    const clearing = [...this.topics].filter((topic) => topic !== '' && !/[#+]/.test(topic));
    this.topics.clear();
    for (const topic of clearing)
      await this.#once(
        v3.connect({ clientId: 'caretaker' }),
        v3.publish({ topic, payload: '', retain: true }),
      );
    if (!this.bystanders.isVisited) this.bystanders.move();
    await this.settle([]);
    this.#checkRest();
  }

  /** Opens another connection that sends this and closes. */
  async #once(...packets: readonly Buffer[]): Promise<void> {
    const wire = this.dial();
    wire.send(Buffer.concat([...packets, v3.disconnect()]));
    await this.#calm([wire]);
    if (!wire.isGone) throw new BystanderError('a client that has said its farewell is still connected');
  }

  async #begin(): Promise<void> {
    this.bystanders.connect();
    await this.#calm([]);
    this.bystanders.subscribe();
    await this.#calm([]);
    // Twice, so that every message has passed through each step once.
    for (let n = 0; n < 2; n += 1) {
      this.bystanders.publish();
      await this.settle([]);
    }
    this.#storedAtRest = this.#storedKinds();
  }

  async #calm(wires: readonly MemoryWire[]): Promise<void> {
    const { proposals } = this.#serving;
    for (let quiet = 0, turns = 0; quiet < 2; turns += 1) {
      // Bystanders and others must make progress within a limited time, whatever other clients do.
      if (turns > 10_000) throw new BystanderError('the server does not come to rest');
      let isNews = false;
      for (const wire of wires) isNews = wire.deliver() || isNews;
      isNews = this.bystanders.deliver() || isNews;
      isNews = proposals.ops.length > 0 || isNews;
      this.commit();
      isNews = this.bystanders.receive() || isNews;
      // Password checks return promises.
      if (!isNews) await new Promise((resolve) => setImmediate(resolve));
      quiet = isNews ? 0 : quiet + 1;
    }
    this.#takeLines();
  }

  /**
   * A second server that applies the same entries, and one that is loaded from the store, must have the same
   * state.
   */
  #checkStates(): void {
    const { broker, proposals } = this.#serving;
    for (const body of proposals.bodies.splice(0)) {
      this.#seq += 1;
      this.#second.broker.apply(body, this.#seq);
    }
    for (const paged of [this.#paged, this.#second])
      do paged.store.checkpoint(paged.broker);
      while (paged.broker.hasOrphanedPages);
    const digest = broker.digest();
    if (this.#second.broker.digest() !== digest)
      throw new Error('a second server that applies the same has another state');
    const loaded = new Broker();
    loaded.load(this.#paged.store);
    if (loaded.digest() !== digest) throw new Error('a server loaded from what was stored has another state');
    if (loaded.changes().length > 0)
      throw new Error('a server loaded from what was stored has something to store');
  }

  #checkCounts(wires: readonly MemoryWire[]): void {
    const { connections } = this.#serving.connections.stats();
    const open = this.bystanders.count + wires.filter(({ isOpen }) => isOpen).length;
    if (connections !== open) throw new Error(`${connections} connections are counted and ${open} are open`);
  }

  #checkRest(): void {
    const { connections, durableSessions, queuedMessages, retainedMessages } =
      this.#serving.connections.stats();
    const found = {
      connections,
      durableSessions,
      queuedMessages,
      retainedMessages,
      stored: this.#storedKinds(),
    };
    const { count, durableCount } = this.bystanders;
    const owed = {
      connections: count,
      durableSessions: durableCount,
      queuedMessages: 0,
      retainedMessages: 0,
      stored: this.#storedAtRest,
    };
    if (JSON.stringify(found) === JSON.stringify(owed)) return;
    const messages = this.#paged.store.entries().filter(({ key }) => key[0] === 1);
    throw new Error(
      [
        `what was left when all had gone: ${JSON.stringify(found)} and not ${JSON.stringify(owed)}`,
        ...messages.map(({ value }) => `a message: ${value.toString('hex')}`),
      ].join('; '),
    );
  }

  /** Returns the number of stored keys of each kind. */
  #storedKinds(): string {
    const kinds = new Map<number, number>();
    for (const { key } of this.#paged.store.entries())
      kinds.set(key[0] ?? 0, (kinds.get(key[0] ?? 0) ?? 0) + 1);
    return [...kinds].map(([kind, count]) => `${count} of kind ${kind}`).join(', ');
  }

  #takeLines(): void {
    for (const { level, code, text } of this.#serving.lines.splice(0)) {
      if (level === 'error') throw new Error(`the server says: ${code ?? ''} ${text}`);
      if (code !== undefined) this.warnings.set(code, (this.warnings.get(code) ?? 0) + 1);
    }
  }
}
