/**
 * Injects faults. The seed determines which faults a run has, and how often they happen. Half of them happen at
 * random times. The others wait for the next change of state, where a pair is most vulnerable.
 */
import { SERVERS } from '../pair/sim-pair.ts';
import type { SimRandom } from '../time/sim-random.ts';
import type { World } from './fault.ts';
import { FAULT_NAMES, FAULTS, lockNeededBy, type FaultName } from './table.ts';

/** Average times between two faults. A run is hectic, busy, or calm enough to recover in between. */
const MEANS_MS = [400, 1_500, 5_000, 15_000];
/**
 * Approximate fractions of the fault types that a run can use. A few types can reach deeper states than all of
 * them together, because they don't cancel each other's effects.
 */
const SHARES = [0.15, 0.4, 0.7, 1];
const AMBUSH_MS_MAX = 20;

export class Misfortune {
  readonly counts = new Map<FaultName, number>();
  readonly meanMs: number;
  /** The faults of this run. */
  readonly names: readonly FaultName[];
  readonly #world: World;
  readonly #random: SimRandom;
  readonly #say: (text: string) => void;
  #isOver = false;
  /** If set, the next fault happens this soon after the next change of state. */
  #ambushMs: number | null = null;

  /** `only`: the faults of the run; null to choose them at random. */
  constructor(
    world: World,
    { random, only }: Readonly<{ random: SimRandom; only: readonly FaultName[] | null }>,
    say: (text: string) => void,
  ) {
    this.#world = world;
    this.#random = random;
    this.#say = say;
    this.meanMs = random.oneOf(MEANS_MS);
    const share = random.oneOf(SHARES);
    const lock = world.pair.witness === null ? 'share' : 'witness';
    const isPossible = (name: FaultName): boolean => (lockNeededBy(name) ?? lock) === lock;
    const all = FAULT_NAMES.filter(isPossible);
    const drawn = all.filter(() => random.chance(share));
    this.names = only?.filter(isPossible) ?? (drawn.length === 0 ? all : drawn);
  }

  start(): void {
    this.#say(`faults, one in ${this.meanMs} ms: ${this.names.join(', ')}`);
    this.#next();
  }

  /** Called when a server has changed its step. */
  stepped(): void {
    if (this.#isOver || this.#ambushMs === null) return;
    const wait = this.#ambushMs;
    this.#ambushMs = null;
    this.#world.pair.clock.after(wait, () => {
      if (!this.#isOver) this.#strike();
    });
  }

  /** Ends all faults, and starts everything that is stopped. */
  stop(): void {
    this.#isOver = true;
    const { pair, away } = this.#world;
    for (const consumer of away) consumer.start();
    away.clear();
    pair.network.heal();
    pair.network.slow(1);
    pair.place.recover();
    for (const name of SERVERS) pair.machines[name].heal();
  }

  #next(): void {
    const wait = -Math.log(1 - this.#random.unit()) * this.meanMs;
    this.#world.pair.clock.after(wait, () => {
      if (this.#isOver) return;
      if (this.#random.chance(0.5)) this.#ambushMs = this.#random.unit() * AMBUSH_MS_MAX;
      else this.#strike();
      this.#next();
    });
  }

  #strike(): void {
    const random = this.#random;
    const name = this.#draw();
    const server = random.chance(0.5) ? 'primary' : 'secondary';
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1);
    this.#say(`fault: ${name} (${server})`);
    const { pair } = this.#world;
    FAULTS[name].strike({
      world: this.#world,
      pair,
      random,
      server,
      machine: pair.machines[server],
      later: (end) => {
        pair.clock.after(this.#whileMs(), () => {
          if (!this.#isOver) end();
        });
      },
    });
  }

  #draw(): FaultName {
    let drawn = this.#random.below(this.names.reduce((sum, name) => sum + FAULTS[name].weight, 0));
    return this.names.find((name) => (drawn -= FAULTS[name].weight) < 0) ?? 'crash';
  }

  /** Returns a random duration: short, about as long as a timeout, or longer than every timeout. */
  #whileMs(): number {
    const length = this.#random.unit();
    const most = length < 0.4 ? 300 : length < 0.8 ? 5_000 : 25_000;
    return this.#random.unit() * most;
  }
}
