/**
 * The simulated gateway: the machine with the lock file, as one server sees it. It responds, or is silent for as
 * long as the server waits. Source: PROTOCOL.md §4.1.
 */
import type { Clock } from '../../../base/index.ts';
import type { Gateway } from '../../../ports/index.ts';

export class SimGateway {
  isSilent = false;
  readonly #times: Readonly<{ latencyMs: number; timeoutMs: number }>;

  constructor(times: Readonly<{ latencyMs: number; timeoutMs: number }>) {
    this.#times = times;
  }

  /** Returns the gateway for one run of the server process. */
  port(clock: Clock): Gateway {
    return {
      isReachable: () =>
        new Promise((resolve) => {
          const answers = !this.isSilent;
          const { latencyMs, timeoutMs } = this.#times;
          clock.after(answers ? latencyMs : timeoutMs, () => resolve(answers));
        }),
    };
  }
}
