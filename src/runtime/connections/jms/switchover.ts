/**
 * What the clients of OpenWire and AMQP 0-9-1 need before a switchover. First, consumers finish their messages: OpenWire's client
 * rejects a redelivery as a repeat, and some programs for RabbitMQ take it for a failure. Then the last sends are collected,
 * because no client repeats one that it does not wait for.
 */
import type { JmsClient } from './jms-client.ts';
import type { JmsHandlerDeps } from './jms-handler.ts';

/** The wait for consumers ends early if no message is acknowledged for `IDLE_MS`. */
const [POLL_MS, IDLE_MS, WAIT_MS_MAX] = [10, 100, 900] as const;

/** The wait for a client's commits, and the silence after which no more of its sends are expected. */
const PARTING_MS = 500;

/** The end of one client's sends. */
export class LastSends {
  /**
   * `answering`: the client gets the answers to its commits, and no further one is made. `closed`: the server has closed its
   * side, and reads until the client has noticed that.
   */
  step: 'sending' | 'answering' | 'closed' = 'sending';
  #since = 0;

  /** See `SwitchingClient.collectSends`. `close`: ends the server's side. */
  collect(client: JmsClient, bufferedBytes: number, close: () => void): boolean {
    const now = client.context.clock.now();
    if (this.step === 'sending') [this.step, this.#since] = ['answering', now];
    if (this.step === 'answering') {
      // A commit may be waiting for space.
      if (client.committing.size > 0 && now - this.#since < PARTING_MS) return true;
      close();
      [this.step, this.#since] = ['closed', now];
    }
    const isSilent = bufferedBytes === 0 && now - Math.max(client.heardAt, this.#since) >= PARTING_MS;
    return !isSilent && client.whyNotRead() === null;
  }
}

export interface SwitchingClient {
  /** Number of messages that its consumers have not acknowledged. */
  readonly unsettled: number;
  /** Takes the next step towards ending its sends. Returns false if no more are expected. */
  collectSends(): boolean;
  /** The switchover does not happen. */
  onCancelled(): void;
}

export class Switchover {
  readonly clients = new Set<SwitchingClient>();
  readonly #deps: JmsHandlerDeps;
  /** Null unless consumers get no more messages. */
  #held: Set<() => void> | null = null;
  #isCollecting = false;

  constructor(deps: JmsHandlerDeps) {
    this.#deps = deps;
  }

  /** True while a new connection must get no answer, because its client would go on sending. */
  get isCollecting(): boolean {
    return this.#isCollecting;
  }

  /** Returns true if a consumer must get no message now. `resume` is called if the switchover does not happen. */
  holds(resume: () => void): boolean {
    return this.#held?.add(resume) !== undefined;
  }

  async begin(): Promise<void> {
    const { clock } = this.#deps.context;
    const until = clock.now() + WAIT_MS_MAX;
    this.#held ??= new Set();
    for (let least = Infinity, progressAt = 0; clock.now() < until;) {
      const left = [...this.clients].reduce((sum, { unsettled }) => sum + unsettled, 0);
      if (left < least) [least, progressAt] = [left, clock.now()];
      if (left === 0 || clock.now() - progressAt >= IDLE_MS) return;
      await this.#pause();
    }
  }

  async collectSends(): Promise<void> {
    this.#isCollecting = true;
    const isGoingOn = (): boolean => this.#isCollecting && !this.#deps.context.isDraining();
    while (isGoingOn() && [...this.clients].filter((client) => client.collectSends()).length > 0)
      await this.#pause();
  }

  end(): void {
    const held = this.#held ?? [];
    this.#held = null;
    this.#isCollecting = false;
    for (const client of this.clients) client.onCancelled();
    for (const resume of held) resume();
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => void this.#deps.context.clock.after(POLL_MS, resolve));
  }
}
