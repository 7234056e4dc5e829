/**
 * Collects what determines the wait of the connected clients after a power cut; core/doctor calculates it. There may be
 * a million clients, so a summary checks only some in each turn of the event loop.
 */
import type { Clock } from '../../base/index.ts';
import {
  clientWait,
  powerCutMs,
  sentence,
  WaitCounts,
  type ClientWait,
  type WaitingPair,
  type WaitSummary,
} from '../../core/doctor/index.ts';
import { otherServer } from '../../core/pair/index.ts';
import { plainAddress } from '../../io/net/index.ts';
import type { PeerQuestions } from '../../ports/index.ts';
import { isLoopback, type Profile } from '../../profile/index.ts';
import type { Connection, Connections } from '../../runtime/connections/index.ts';
import type { Server } from '../../runtime/server/index.ts';

const SUBJECT = 'can-reset';
const ANSWER_MS_MAX = 3_000;
/** The standby starts a process for each answer, so an answer is kept for this long. */
const KEPT_MS = 60_000;
/** The rate of `sendTickleAcks`. */
const RESETS_PER_MS = 10;
/** The first check of a connection takes a system call. */
const TURN_MAX = 500;

export type ClientWaitsParts = Readonly<{
  profile: Pick<Profile, 'server' | 'timing' | 'addresses' | 'lock' | 'peer'>;
  pair: Pick<Server['pair'], 'peerHello' | 'peerState'>;
  connections: Pick<Connections, 'connected' | 'stats'>;
  questions: Pick<PeerQuestions, 'answer' | 'ask'>;
  /** Returns null if this server can reset connections, otherwise the reason and the remedy. */
  whyNoResets: () => Promise<string | null>;
  clock: Pick<Clock, 'now' | 'soon'>;
}>;

export class ClientWaits {
  readonly #parts: ClientWaitsParts;
  /** `of`: the standby's process. */
  #kept: Readonly<{ of: string; until: number; why: Promise<string | null> }> | null = null;
  #summary: Promise<WaitSummary> | null = null;

  /** Must be called before the pair starts. */
  constructor(parts: ClientWaitsParts) {
    this.#parts = parts;
    parts.questions.answer(SUBJECT, parts.whyNoResets);
  }

  /** Returns a function that gives the wait of a client, or null if it is not connected. */
  async ofEach(): Promise<(connection: Connection | null) => ClientWait | null> {
    const pair = await this.#pair();
    return (connection) => waitOf(connection, pair);
  }

  /** Callers at the same time share the work. */
  summary(): Promise<WaitSummary> {
    return (this.#summary ??= this.#counted().finally(() => (this.#summary = null)));
  }

  async #counted(): Promise<WaitSummary> {
    const { connections, clock } = this.#parts;
    const [pair, counts] = [await this.#pair(), new WaitCounts()];
    // Clients that connect meanwhile come last. Without a limit, they could keep this loop running.
    const limit = connections.stats().clients;
    let looked = 0;
    for (const connection of connections.connected()) {
      if ((looked += 1) > limit) break;
      const wait = waitOf(connection, pair);
      if (wait !== null) counts.add(wait, connection.manner?.protocol === 'MQTT 5');
      if (looked % TURN_MAX === 0) await new Promise<void>((resolve) => clock.soon(resolve));
    }
    return counts.summary(pair);
  }

  async #pair(): Promise<WaitingPair> {
    const { profile, pair, connections } = this.#parts;
    const floatingAddresses = Object.values(profile.addresses).map(({ address }) => plainAddress(address));
    return {
      whyNoReset: floatingAddresses.length === 0 ? null : await this.#whyNoReset(),
      takeoverMs: powerCutMs({ timing: profile.timing, isWitness: profile.lock.kind === 'witness' }),
      hasStandby: pair.peerState === 'PASSIVE',
      floatingAddresses,
      resetMs: Math.round(connections.stats().clients / RESETS_PER_MS),
      isTrial: isLoopback(profile.peer.host),
    };
  }

  async #whyNoReset(): Promise<string | null> {
    const { pair, clock } = this.#parts;
    const of = pair.peerState === 'DEAD' ? undefined : pair.peerHello?.incarnation;
    if (of === undefined) return `The ${this.#standby} is not connected. Start it, or check its console.`;
    if (this.#kept?.of !== of || clock.now() >= this.#kept.until)
      this.#kept = { of, until: clock.now() + KEPT_MS, why: this.#asked() };
    return this.#kept.why;
  }

  async #asked(): Promise<string | null> {
    const answer = await this.#parts.questions.ask(SUBJECT, null, ANSWER_MS_MAX);
    if (answer.kind === 'unknown') return `The ${this.#standby} runs an older release. Upgrade it.`;
    if (answer.kind === 'answered')
      return typeof answer.value === 'string'
        ? sentence(`the ${this.#standby} reports: ${answer.value}`)
        : null;
    this.#kept = null;
    return `The ${this.#standby} did not report whether it can: ${answer.why}. Check its console.`;
  }

  get #standby(): string {
    return otherServer(this.#parts.profile.server);
  }
}

function waitOf(connection: Connection | null, pair: WaitingPair): ClientWait | null {
  if (connection?.manner == null) return null;
  const { localAddress = '', isProxied = false, isLocal = false } = connection.route ?? {};
  const { keepAliveSeconds } = connection.manner;
  return clientWait({ keepAliveSeconds, localAddress, isProxied, isLocal }, pair);
}
