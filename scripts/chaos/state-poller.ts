/**
 * Regularly asks both servers for their state and records every change. This shows which server was active in
 * which epoch, by the servers' own reports.
 */
import type { ServerName, StateName } from '../../src/base/index.ts';
import { serves } from '../../src/core/pair/index.ts';
import type { PairUnderTest } from '../../test/support/processes/pair.ts';

/** `state`: null if the server is not responding. */
export type Sample = Readonly<{ at: number; server: ServerName; state: StateName | null; epoch: number }>;

const EVERY_MS = 100;

export class StatePoller {
  readonly samples: Sample[] = [];
  readonly #pair: PairUnderTest;
  readonly #last: Partial<Record<ServerName, Sample>> = {};
  readonly #asking: Promise<unknown>;
  #isStopped = false;

  constructor(pair: PairUnderTest) {
    this.#pair = pair;
    this.#asking = Promise.all([this.#poll('primary'), this.#poll('secondary')]);
  }

  /** Returns the last known active server; the primary if none has been active. */
  get active(): ServerName {
    const serving = this.samples.findLast(({ state }) => state !== null && serves(state));
    return serving?.server ?? 'primary';
  }

  state(name: ServerName): StateName | null {
    return this.#last[name]?.state ?? null;
  }

  async end(): Promise<void> {
    this.#isStopped = true;
    await this.#asking;
  }

  async #poll(server: ServerName): Promise<void> {
    while (!this.#isStopped) {
      const status = await this.#pair.status(server);
      const sample = {
        at: performance.now(),
        server,
        state: status?.state ?? null,
        epoch: status?.epoch ?? 0,
      };
      const last = this.#last[server];
      if (last?.state !== sample.state || last.epoch !== sample.epoch) this.samples.push(sample);
      this.#last[server] = sample;
      await new Promise((resolve) => setTimeout(resolve, EVERY_MS));
    }
  }
}
