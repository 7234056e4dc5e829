/**
 * Monitors the health of what a takeover needs: the gateway, the share and the ports for clients. Problems are
 * found while everything works, not in an emergency. The checks open no port and write no record. Source:
 * PROTOCOL.md §4.
 */
import type { Cancel, Clock } from '../../base/index.ts';
import type { Sight } from '../../core/pair/index.ts';
import type { Looks } from './looks.ts';
import type { Arbitration } from './arbitration.ts';

export type LookoutParts = Readonly<{
  clock: Clock;
  looks: Looks;
  arbitration: Arbitration;
  /** Checks the ports for clients. Never rejects. */
  lookAtPorts: () => Promise<Sight>;
  /**
   * `held`: this server has the lock, and its keeper proves continuously that the share can be written.
   * `busy`: the keeper has something else to do, which also shows whether the share works.
   */
  share: () => 'held' | 'busy' | 'free';
  /** Runs work in the background. It fails if the store fails. */
  run: (work: Promise<void>) => void;
}>;

const FIRST_MS = 1_000;
/** Rare enough to cost nothing, and frequent enough for people who read the time of the last check. */
const INTERVAL_MS = 5_000;

export class Lookout {
  readonly #parts: LookoutParts;
  #timer: Cancel = () => undefined;
  #isOver = false;

  constructor(parts: LookoutParts) {
    this.#parts = parts;
  }

  start(): void {
    this.#later(FIRST_MS);
  }

  stop(): void {
    this.#isOver = true;
    this.#timer();
  }

  #later(ms: number): void {
    const { clock, run } = this.#parts;
    if (!this.#isOver) this.#timer = clock.after(ms, () => run(this.#look()));
  }

  async #look(): Promise<void> {
    const { arbitration } = this.#parts;
    await Promise.all([arbitration.lookAtGateway(), this.#lookAtShare(), this.#lookAtPorts()]);
    this.#later(INTERVAL_MS);
  }

  async #lookAtShare(): Promise<void> {
    const { arbitration, share } = this.#parts;
    const use = share();
    if (use === 'held') arbitration.noteHeld();
    else if (use === 'free') await arbitration.lookAtShare(() => !this.#isOver && share() === 'free');
  }

  async #lookAtPorts(): Promise<void> {
    const { looks, lookAtPorts } = this.#parts;
    const sight = await lookAtPorts();
    looks.note('ports', sight);
  }
}
