/**
 * Collects what determines the wait of the connected clients after a power cut; core/doctor calculates it. There may be
 * a million clients, so a summary checks only some in each turn of the event loop.
 */
import { otherServer, turnsOf, type Clock, type SlicedWork } from '../../base/index.ts';
import { clientWait, powerCutMs, toSentence, WaitCounts, type WaitingPair } from '../../core/doctor/index.ts';
import { plainAddress } from '../../io/net/index.ts';
import type { PeerRpc } from '../../ports/index.ts';
import { isLoopbackHost, type Profile } from '../../profile/index.ts';
import type { Connection, Connections } from '../../runtime/connections/index.ts';
import type { ServerCore } from '../../runtime/server/index.ts';
import type { ClientWait, WaitSummary } from '../../reports/index.ts';

const SUBJECT = 'can-reset';
const RESPONSE_MS_MAX = 3_000;
/** The standby starts a process for each answer, so an answer is kept for this long. */
const CACHE_MS = 60_000;
/** The rate of `sendTickleAcks`. */
const RESETS_PER_MS = 10;
/** The first check of a connection takes a system call. */
const CHECK_STEPS = 4;

export type ClientWaitsDeps = Readonly<{
  profile: Pick<Profile, 'server' | 'timing' | 'addresses' | 'lock' | 'peer' | 'amqp'>;
  pair: Pick<ServerCore['pair'], 'peerHello' | 'peerState'>;
  connections: Pick<Connections, 'connected' | 'stats'>;
  rpc: Pick<PeerRpc, 'handle' | 'request'>;
  /** Returns null if this server can reset connections, otherwise the reason and the remedy. */
  whyNoResets: () => Promise<string | null>;
  clock: Clock;
}>;

export class ClientWaits {
  readonly #deps: ClientWaitsDeps;
  /** `of`: the standby's process. */
  #cached: Readonly<{ of: string; until: number; why: Promise<string | null> }> | null = null;
  #summary: Promise<WaitSummary> | null = null;

  /** Must be called before the pair starts. */
  constructor(deps: ClientWaitsDeps) {
    this.#deps = deps;
    deps.rpc.handle(SUBJECT, deps.whyNoResets);
  }

  /** Returns a function that gives the wait of a client, or null if it is not connected. */
  async ofEach(): Promise<(connection: Connection | null) => ClientWait | null> {
    const pair = await this.#pair();
    return (connection) => this.#waitOf(connection, pair);
  }

  /** Callers at the same time share the work. */
  summary(): Promise<WaitSummary> {
    const turns = turnsOf(this.#deps.clock);
    return (this.#summary ??= this.#pair()
      .then((pair) => turns.run(this.#count(pair)))
      .finally(() => (this.#summary = null)));
  }

  *#count(pair: WaitingPair): SlicedWork<WaitSummary> {
    const { connections } = this.#deps;
    const counts = new WaitCounts();
    // Clients that connect meanwhile come last. Without a limit, they could keep this loop running.
    const limit = connections.stats().clients;
    let scanned = 0;
    for (const connection of connections.connected()) {
      if ((scanned += 1) > limit) break;
      const wait = this.#waitOf(connection, pair);
      if (wait !== null) counts.add(wait, connection.info?.protocol === 'MQTT 5', isAmqp(connection));
      yield CHECK_STEPS;
    }
    return counts.summary(pair);
  }

  #waitOf(connection: Connection | null, pair: WaitingPair): ClientWait | null {
    if (connection?.info == null) return null;
    const { localAddress = '', isProxied = false, isLocal = false } = connection.route ?? {};
    const { keepAliveSeconds } = connection.info;
    const amqp = isAmqp(connection) ? { serverIdleMs: this.#deps.profile.amqp.idleTimeout } : {};
    return clientWait({ keepAliveSeconds, localAddress, isProxied, isLocal, ...amqp }, pair);
  }

  async #pair(): Promise<WaitingPair> {
    const { profile, pair, connections } = this.#deps;
    const floatingAddresses = Object.values(profile.addresses).map(({ address }) => plainAddress(address));
    return {
      whyNoReset: floatingAddresses.length === 0 ? null : await this.#whyNoReset(),
      takeoverMs: powerCutMs({ timing: profile.timing, isWitness: profile.lock.kind === 'witness' }),
      hasStandby: pair.peerState === 'PASSIVE',
      floatingAddresses,
      resetMs: Math.round(connections.stats().clients / RESETS_PER_MS),
      isTrial: isLoopbackHost(profile.peer.host),
    };
  }

  async #whyNoReset(): Promise<string | null> {
    const { pair, clock } = this.#deps;
    const of = pair.peerState === 'DEAD' ? undefined : pair.peerHello?.incarnation;
    if (of === undefined) return `The ${this.#standby} is not connected. Start it, or check its log.`;
    if (this.#cached?.of !== of || clock.now() >= this.#cached.until)
      this.#cached = { of, until: clock.now() + CACHE_MS, why: this.#requestWhyNoReset() };
    return this.#cached.why;
  }

  async #requestWhyNoReset(): Promise<string | null> {
    const response = await this.#deps.rpc.request(SUBJECT, null, RESPONSE_MS_MAX);
    if (response.kind === 'answered')
      return typeof response.value === 'string'
        ? toSentence(`the ${this.#standby} reports: ${response.value}`)
        : null;
    this.#cached = null;
    return `The ${this.#standby} did not report whether it can: ${response.why}. Check its log.`;
  }

  get #standby(): string {
    return otherServer(this.#deps.profile.server);
  }
}

const isAmqp = ({ info }: Connection): boolean => info?.protocol === 'AMQP 1.0';
