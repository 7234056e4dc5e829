/**
 * The clients of a scenario: a publisher that numbers its messages and repeats each until it is acknowledged,
 * and consumers of everything. The checkers use their records (`verify/simulator/clients/traffic.ts`).
 */
import type { ServerName } from '../../../src/base/index.ts';
import { SimClient, type SimClientDeps } from '../../../src/verify/simulator/clients/sim-client.ts';
import type { ConsumerLog, SentMessage, SimTraffic } from '../../../src/verify/simulator/clients/traffic.ts';
import { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';
import type { SimPair } from '../../../src/verify/simulator/pair/sim-pair.ts';

/** `at`: the only server that it knows; null to use whichever is active. */
export function clientDeps(
  pair: SimPair,
  who: Readonly<{ clientId: string; isClean: boolean; at: ServerName | null }>,
): SimClientDeps {
  const ports = { primary: pair.primary.port, secondary: pair.secondary.port };
  return {
    clientId: who.clientId,
    isClean: who.isClean,
    clock: pair.clock,
    random: new SimRandom(7),
    ports: who.at === null ? ports : { primary: ports[who.at], secondary: ports[who.at] },
  };
}

export class ScenarioPublisher {
  readonly #client: SimClient;
  readonly #traffic: SimTraffic;
  readonly #now: () => number;
  readonly #waiting = new Map<number, SentMessage>();
  #number = 0;

  constructor(deps: SimClientDeps, traffic: SimTraffic) {
    this.#traffic = traffic;
    this.#now = () => deps.clock.now();
    this.#client = new SimClient(deps, {
      connected: () => {
        for (const [packetId, message] of this.#waiting) this.#send(packetId, message);
      },
      acknowledged: (packetId) => this.#acknowledged(packetId),
    });
  }

  get isConnected(): boolean {
    return this.#client.isConnected;
  }

  get published(): number {
    return this.#number;
  }

  start(): void {
    this.#client.start();
  }

  stop(): void {
    this.#client.stop();
  }

  /** `bytes`: size of the filler after its name. */
  publish(how: Readonly<{ isRetained: boolean; bytes: number }>): void {
    this.#number += 1;
    const id = `m${this.#number}`;
    const message: SentMessage = {
      id,
      publisher: this.#client.clientId,
      number: this.#number,
      topic: how.isRetained ? 'kept' : 'plain',
      payload: `${id}|${'x'.repeat(how.bytes)}`,
      qos: 1,
      isRetained: how.isRetained,
      sentAt: null,
      isSentAgain: false,
      isAcknowledged: false,
      canBeRefused: false,
      isRefused: false,
    };
    this.#traffic.add(message);
    this.#waiting.set(this.#number, message);
    this.#send(this.#number, message);
  }

  #send(packetId: number, message: SentMessage): void {
    if (!this.#client.isConnected) return;
    const isDup = message.sentAt !== null;
    message.isSentAgain = isDup;
    message.sentAt ??= this.#now();
    const { topic, payload, isRetained } = message;
    this.#client.publish({ topic, payload, qos: 1, packetId, isRetained, isDup });
  }

  #acknowledged(packetId: number): void {
    const message = this.#waiting.get(packetId);
    if (message === undefined)
      return this.#traffic.reportViolation(`the publisher got a PUBACK for ${packetId}, which it never sent`);
    this.#waiting.delete(packetId);
    this.#traffic.wasAcknowledged(message);
  }
}

export class ScenarioConsumer {
  readonly log: ConsumerLog;
  readonly #client: SimClient;

  constructor(deps: SimClientDeps, traffic: SimTraffic) {
    const { clientId, isClean, clock } = deps;
    this.log = traffic.consumer(clientId, !isClean, 1);
    this.#client = new SimClient(deps, {
      connected: (isPresent) => {
        if (isClean || this.log.subscribedAt === null) return this.#client.subscribe('#');
        if (!isPresent) traffic.reportViolation(`the durable session of ${clientId} is gone`);
      },
      subscribed: () => {
        this.log.subscribedAt ??= clock.now();
      },
      delivered: (delivery) => {
        traffic.wasReceived(this.log, delivery);
        if (delivery.packetId !== 0) this.#client.acknowledge(delivery.packetId);
      },
    });
  }

  start(): void {
    this.#client.start();
  }

  stop(): void {
    this.#client.stop();
  }
}

/** For people, for example `m1-m5, m7`. */
export function listOf(ids: Iterable<string>): string {
  const numbers = [...ids].map((id) => Number(id.slice(1))).sort((a, b) => a - b);
  const runs: [number, number][] = [];
  for (const number of numbers) {
    const last = runs.at(-1);
    if (last !== undefined && number <= last[1] + 1) last[1] = number;
    else runs.push([number, number]);
  }
  return runs.map(([first, last]) => (first === last ? `m${first}` : `m${first}-m${last}`)).join(', ');
}
