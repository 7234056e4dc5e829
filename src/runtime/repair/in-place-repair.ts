/**
 * Repairs damage outside the state without the other server: it writes small files again, and trims the journal past
 * its damage. Each round makes a checkpoint and a check, so that nothing is trimmed that a whole state doesn't contain.
 * Source: PROTOCOL.md §2 Repair.
 */
import type { Clock } from '../../base/index.ts';
import type { Seq } from '../../core/pair/index.ts';
import type { Store } from '../../ports/index.ts';
import type { Replication, StoreCheck } from '../replication/index.ts';

/** Damage in the newest segment takes two rounds, and a third that finds it gone. More rounds come after a pause. */
const ROUNDS_AT_ONCE = 3;
const PAUSE_MS = { first: 2_000, most: 300_000 };

type Phase =
  | Readonly<{ name: 'idle'; until: number }>
  | Readonly<{ name: 'writing' }>
  /** `through`: the end of the state when the check began. */
  | Readonly<{ name: 'checking'; store: Store; through: Seq }>;

type InPlaceRepairDeps = Readonly<{
  replication: Replication;
  check: StoreCheck;
  clock: Clock;
  /** Asks for the next call of `advance`. */
  onProgress: () => void;
}>;

export class InPlaceRepair {
  readonly #deps: InPlaceRepairDeps;
  #phase: Phase = { name: 'idle', until: 0 };
  #rounds = 0;

  constructor(deps: InPlaceRepairDeps) {
    this.#deps = deps;
  }

  advance(): void {
    const { replication, check, clock } = this.#deps;
    const { replica } = replication;
    const phase = this.#phase;
    if (phase.name === 'writing' || check.report?.result === null) return;
    if (!replica.integrity.hasDamageOutsideState || replica.integrity.isDamaged) {
      this.#phase = { name: 'idle', until: 0 };
      this.#rounds = 0;
    } else if (phase.name === 'checking') this.#write(() => this.#repair(phase.store, phase.through));
    else if (clock.now() >= phase.until) this.#write(() => this.#beginCheck());
  }

  async #beginCheck(): Promise<Phase> {
    const { replication, check } = this.#deps;
    await replication.checkpoint();
    const { store } = replication.replica;
    check.start();
    return { name: 'checking', store, through: store.state.appliedSeq };
  }

  async #repair(store: Store, through: Seq): Promise<Phase> {
    const { replication, check, clock } = this.#deps;
    if (check.isComplete) await replication.replica.repairInPlace(store, through);
    const late = ++this.#rounds - ROUNDS_AT_ONCE;
    const pauseMs = late < 0 ? 0 : Math.min(PAUSE_MS.first * 2 ** late, PAUSE_MS.most);
    return { name: 'idle', until: clock.now() + pauseMs };
  }

  #write(work: () => Promise<Phase>): void {
    this.#phase = { name: 'writing' };
    void work().then((next) => {
      this.#phase = next;
      this.#deps.onProgress();
    });
  }
}
