/**
 * Lets OpenWire consumers finish their messages before a switchover. Each acknowledgement that comes too late makes a
 * dead letter, because the client rejects the redelivery as a repeat.
 */
import type { JmsHandlerDeps } from '../jms/jms-handler.ts';

/** The wait ends early if no message is acknowledged for `IDLE_MS`. */
const [POLL_MS, IDLE_MS, WAIT_MS_MAX] = [10, 100, 900] as const;

export class Switchover {
  readonly #deps: JmsHandlerDeps;
  /** Null unless consumers get no more messages. */
  #held: Set<() => void> | null = null;

  constructor(deps: JmsHandlerDeps) {
    this.#deps = deps;
  }

  /** Returns true if a consumer must get no message now. `resume` is called if the switchover does not happen. */
  holds(resume: () => void): boolean {
    return this.#held?.add(resume) !== undefined;
  }

  async begin(): Promise<void> {
    const { clock } = this.#deps.context;
    const clients = [...this.#deps.containers.all()].filter(
      ({ connection }) => connection.listener.protocol === 'openwire',
    );
    const until = clock.now() + WAIT_MS_MAX;
    this.#held ??= new Set();
    for (let least = Infinity, progressAt = 0; clock.now() < until;) {
      const left = clients.reduce((sum, { unsettled }) => sum + unsettled, 0);
      if (left < least) [least, progressAt] = [left, clock.now()];
      if (left === 0 || clock.now() - progressAt >= IDLE_MS) return;
      await new Promise<void>((resolve) => void clock.after(POLL_MS, resolve));
    }
  }

  end(): void {
    const held = this.#held ?? [];
    this.#held = null;
    for (const resume of held) resume();
  }
}
