/**
 * The client of a drill, which publishes to itself. It sends numbered QoS 1 messages in a durable session, and
 * knows the addresses of both servers. It records which messages were acknowledged, which were delivered, and the
 * longest time between two acknowledgements.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '../base/index.ts';
import { FailoverClient, type ClientOptions } from '../client/index.ts';

const TICK_MS = 10;
/** About two hundred messages per second. */
const MESSAGES_A_TICK = 2;
const UNACKNOWLEDGED_MAX = 1_000;
/** Short, so that the drill measures the pair and not the client. */
const SUSPECT_MS = 300;
const START_MS_MAX = 5_000;
const FINISH_MS_MAX = 30_000;

export type DrillCounts = Readonly<{ acknowledged: number; delivered: number }>;

export class DrillClient {
  readonly #client: FailoverClient;
  readonly #topic: string;
  readonly #acknowledged = new Set<number>();
  readonly #delivered = new Set<number>();
  #sent = 0;
  #lastAt = 0;
  #gap = 0;
  #timer: NodeJS.Timeout | undefined;
  /** Why the client has given up; empty if it has not. */
  failure = '';

  constructor(login: Pick<ClientOptions, 'endpoints' | 'clientId' | 'user'>, topic: string) {
    this.#topic = topic;
    this.#client = new FailoverClient(
      {
        ...login,
        suspectMs: SUSPECT_MS,
        keepsSession: false,
        receiveMax: UNACKNOWLEDGED_MAX,
        timeoutMs: Infinity,
      },
      {
        message: ({ payload }, acknowledge) => {
          this.#delivered.add(Number(payload.toString()));
          acknowledge();
        },
      },
    );
    this.#client.failed.catch((error: unknown) => {
      this.failure = errorText(error);
      clearInterval(this.#timer);
    });
  }

  /** Subscribes and starts to publish. Returns null, or why that failed. */
  async start(): Promise<string | null> {
    const why = await Promise.race([
      this.#client.subscribe([this.#topic], 1).then(() => null),
      this.#client.failed.catch(errorText),
      sleep(START_MS_MAX, null, { ref: false }).then(
        () => this.#client.whyNotConnected ?? 'the server is not responding',
      ),
    ]);
    if (why !== null) return why;
    this.#lastAt = performance.now();
    this.#timer = setInterval(() => this.#tick(), TICK_MS);
    return null;
  }

  get counts(): DrillCounts {
    const delivered = [...this.#acknowledged].filter((number) => this.#delivered.has(number)).length;
    return { acknowledged: this.#acknowledged.size, delivered };
  }

  /** Waits until a message that is sent from now on is acknowledged and delivered. Returns null, or why none was. */
  async roundTrip(timeoutMs: number): Promise<string | null> {
    const [number, end] = [this.#sent + 1, performance.now() + timeoutMs];
    while (!this.#acknowledged.has(number) || !this.#delivered.has(number)) {
      if (this.failure !== '') return this.failure;
      if (performance.now() > end)
        return (
          this.#client.whyNotConnected ??
          `its messages are not ${this.#acknowledged.has(number) ? 'delivered' : 'acknowledged'}`
        );
      await sleep(TICK_MS);
    }
    return null;
  }

  /** Returns the longest wait for an acknowledgement since the last call, in milliseconds. The current wait counts too. */
  takeGap(): number {
    const gap = Math.round(Math.max(this.#gap, performance.now() - this.#lastAt));
    this.#gap = 0;
    return gap;
  }

  /** Stops publishing, and waits up to 30 s until all messages are acknowledged and delivered. */
  async finish(): Promise<void> {
    clearInterval(this.#timer);
    const end = performance.now() + FINISH_MS_MAX;
    while (this.counts.delivered < this.#sent && this.failure === '' && performance.now() < end)
      await sleep(TICK_MS);
  }

  /** Disconnects, and removes the client's session from the pair. */
  close(): Promise<void> {
    return this.#client.close(true);
  }

  #tick(): void {
    for (
      let n = 0;
      n < MESSAGES_A_TICK && this.#sent - this.#acknowledged.size < UNACKNOWLEDGED_MAX;
      n += 1
    ) {
      const number = (this.#sent += 1);
      void this.#client
        .publish({ topic: this.#topic, payload: Buffer.from(String(number)), qos: 1, isRetained: false })
        .then(() => this.#noteAcknowledged(number));
    }
  }

  #noteAcknowledged(number: number): void {
    this.#acknowledged.add(number);
    const now = performance.now();
    this.#gap = Math.max(this.#gap, now - this.#lastAt);
    this.#lastAt = now;
  }
}
