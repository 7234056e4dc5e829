/**
 * A client with a will. It exists until it dies without a DISCONNECT, or leaves with one. Then another starts
 * under a new name. Each connection has its own will, so each published will shows which connection it
 * belongs to. Source: MQTT-3.1.2-8, MQTT-3.14.4-3.
 */
import { SimClient, type SimClientDeps } from './sim-client.ts';
import type { SentMessage, SimTraffic } from './traffic.ts';

/** The will of one accepted connection. */
export type WillLog = Readonly<{
  message: SentMessage;
  /** When and how its client left. */
  endedAt: number;
  end: 'died' | 'farewell';
  /**
   * Wills of CONNECTs of the same client that got no answer. If such a CONNECT arrives late, it replaces a
   * later connection and leaves its own will.
   */
  unackedWills: readonly string[];
}>;

export class WillClient {
  readonly #deps: SimClientDeps;
  readonly #traffic: SimTraffic;
  readonly #wills: WillLog[] = [];
  #client: SimClient | null = null;
  #lives = 0;
  #connections = 0;
  #will: SentMessage | null = null;
  /** Wills of this client's CONNECTs that got no answer. */
  #unackedWills: string[] = [];

  constructor(deps: SimClientDeps, traffic: SimTraffic) {
    this.#deps = deps;
    this.#traffic = traffic;
  }

  /** Wills of clients that have left while they were connected. */
  get wills(): readonly WillLog[] {
    return this.#wills;
  }

  get isConnected(): boolean {
    return this.#client?.isConnected === true;
  }

  start(): void {
    this.#lives += 1;
    const clientId = `${this.#deps.clientId}-${this.#lives}`;
    this.#unackedWills = [];
    this.#client = new SimClient(
      { ...this.#deps, clientId },
      {
        will: () => this.#nextWill(),
        connected: () => this.#unackedWills.pop(),
      },
    );
    this.#client.start();
  }

  drop(): void {
    this.#client?.drop();
  }

  /** Dies without a DISCONNECT, and another starts. */
  die(): void {
    this.#recordWill('died');
    this.#client?.die();
    this.start();
  }

  /** Leaves with a DISCONNECT that arrives. Only used when there are no faults. */
  disconnect(): void {
    this.#recordWill('farewell');
    this.#client?.stop();
    this.#client = null;
  }

  /**
   * If the last connection was never accepted, it is not known whether the server has taken the CONNECT and
   * its will.
   */
  #recordWill(end: WillLog['end']): void {
    const message = this.#will;
    if (message === null || !this.isConnected) return;
    this.#wills.push({ message, endedAt: this.#deps.clock.now(), end, unackedWills: this.#unackedWills });
  }

  #nextWill(): { topic: string; payload: string } {
    this.#connections += 1;
    const { clientId, clock } = this.#deps;
    const id = `${clientId}:${this.#connections}`;
    this.#will = {
      id,
      // Each connection counts as a publisher of its own, because a delayed CONNECT and its will can arrive
      // after later ones.
      publisher: id,
      number: this.#connections,
      topic: `wills/${clientId}`,
      payload: `${id}|`,
      qos: 1,
      isRetained: false,
      sentAt: clock.now(),
      isSentAgain: false,
      isAcknowledged: false,
      canBeRefused: false,
      isRefused: false,
    };
    this.#unackedWills.push(id);
    this.#traffic.add(this.#will);
    return this.#will;
  }
}
