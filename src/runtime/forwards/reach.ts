/**
 * Checks whether the destinations are reachable from the standby. A firewall that knows only one server of the pair is
 * otherwise noticed at the next takeover.
 */
import type { Cancel, Clock } from '../../base/index.ts';
import { unexpectedError } from '../../core/forwards/index.ts';
import type { Forwarding, Target } from '../../ports/index.ts';

/** The second interval applies after a failure, so that a fix is noticed soon. */
const [LOOK_MS, AGAIN_MS] = [300_000, 30_000] as const;

export type ReachParts = Readonly<{ targets: readonly Target[]; forwarding: Forwarding; clock: Clock }>;

export class Reach {
  readonly #parts: ReachParts;
  readonly #whyNot = new Map<string, string>();
  #timer: Cancel | null = null;

  constructor(parts: ReachParts) {
    this.#parts = parts;
  }

  /** By forward, why none of its addresses can be reached. */
  get reasons(): ReadonlyMap<string, string> {
    return this.#whyNot;
  }

  begin(): void {
    if (this.#timer !== null || this.#parts.targets.length === 0) return;
    this.#timer = () => undefined;
    void this.#look();
  }

  end(): void {
    this.#timer?.();
    this.#timer = null;
    this.#whyNot.clear();
  }

  async #reach(target: Target): Promise<string | null> {
    try {
      return await this.#parts.forwarding.reach(target);
    } catch (error) {
      return unexpectedError(error).why;
    }
  }

  async #look(): Promise<void> {
    const { targets, clock } = this.#parts;
    const mine = this.#timer;
    const found = await Promise.all(
      targets.map(async (target) => ({ name: target.name, whyNot: await this.#reach(target) })),
    );
    if (this.#timer !== mine) return;
    for (const name of new Set(targets.map((target) => target.name))) {
      const its = found.filter((one) => one.name === name);
      const reasons = its.flatMap(({ whyNot }) => whyNot ?? []);
      if (reasons.length < its.length) this.#whyNot.delete(name);
      else this.#whyNot.set(name, reasons.join(', and '));
    }
    this.#timer = clock.after(this.#whyNot.size > 0 ? AGAIN_MS : LOOK_MS, () => void this.#look());
  }
}
