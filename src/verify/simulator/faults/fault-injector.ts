/**
 * Injects faults. The seed determines which faults a run has, and how often they happen. Half of them happen at
 * random times. The others wait for the next change of state, where a pair is most vulnerable.
 */
import { SERVERS } from '../../../base/index.ts';
import type { SimRandom } from '../time/sim-random.ts';
import type { FaultWorld } from './fault.ts';
import { FAULT_NAMES, FAULTS, lockNeededBy, needsOrders, type FaultName } from './table.ts';

/** Average times between two faults. A run is hectic, busy, or calm enough to recover in between. */
const MEANS_MS = [400, 1_500, 5_000, 15_000];
/**
 * Approximate fractions of the fault types that a run can use. A few types can reach deeper states than all of
 * them together, because they don't cancel each other's effects.
 */
const SHARES = [0.15, 0.4, 0.7, 1];
const ORDER_MEAN_MS = 1_500;
const AFTER_TRANSITION_MS_MAX = 20;

export class FaultInjector {
  readonly counts = new Map<FaultName, number>();
  readonly meanMs: number;
  /** The faults of this run. */
  readonly names: readonly FaultName[];
  readonly #orderNames: readonly FaultName[];
  readonly #world: FaultWorld;
  readonly #random: SimRandom;
  readonly #report: (text: string) => void;
  #isStopped = false;
  /** If set, the next fault happens this soon after the next change of state. */
  #afterTransitionMs: number | null = null;

  /** `only`: the faults of the run; null to choose them at random. `meanMs`: the same for their rate. */
  constructor(
    world: FaultWorld,
    {
      random,
      only,
      meanMs,
    }: Readonly<{ random: SimRandom; meanMs: number | null; only: readonly FaultName[] | null }>,
    report: (text: string) => void,
  ) {
    this.#world = world;
    this.#random = random;
    this.#report = report;
    this.meanMs = meanMs ?? random.oneOf(MEANS_MS);
    const share = random.oneOf(SHARES);
    const lock = world.pair.witness === null ? 'share' : 'witness';
    const isPossible = (name: FaultName): boolean =>
      !needsOrders(name) && (lockNeededBy(name) ?? lock) === lock;
    const all = FAULT_NAMES.filter(isPossible);
    const drawn = all.filter(() => random.chance(share));
    this.names = only?.filter(isPossible) ?? (drawn.length === 0 ? all : drawn);
    this.#orderNames = world.orders === null ? [] : (only ?? FAULT_NAMES).filter(needsOrders);
  }

  start(): void {
    this.#report(`faults, one in ${this.meanMs} ms: ${this.names.join(', ')}`);
    if (this.names.length > 0) this.#next();
    if (this.#orderNames.length > 0) this.#nextForOrders();
  }

  /** Called when a server has changed its step. */
  onTransition(): void {
    if (this.#isStopped || this.#afterTransitionMs === null) return;
    const wait = this.#afterTransitionMs;
    this.#afterTransitionMs = null;
    this.#world.pair.clock.after(wait, () => {
      if (!this.#isStopped) this.#inject(this.names);
    });
  }

  /** Ends all faults, and starts everything that they have killed. */
  stop(): void {
    this.#isStopped = true;
    const { pair, away } = this.#world;
    for (const consumer of away) consumer.start();
    away.clear();
    pair.network.heal();
    pair.network.slow(1);
    pair.network.limit(null);
    pair.network.delay(0);
    pair.network.dropAbove(null);
    pair.lockBackend.recover();
    for (const name of SERVERS) pair.machines[name].heal();
  }

  #next(): void {
    const wait = -Math.log(1 - this.#random.unit()) * this.meanMs;
    this.#world.pair.clock.after(wait, () => {
      if (this.#isStopped) return;
      if (this.#random.chance(0.5)) this.#afterTransitionMs = this.#random.unit() * AFTER_TRANSITION_MS_MAX;
      else this.#inject(this.names);
      this.#next();
    });
  }

  #nextForOrders(): void {
    this.#world.pair.clock.after(2 * ORDER_MEAN_MS * this.#random.unit(), () => {
      if (this.#isStopped) return;
      this.#inject(this.#orderNames);
      this.#nextForOrders();
    });
  }

  #inject(names: readonly FaultName[]): void {
    const random = this.#random;
    const name = random.weighted(names, (one) => FAULTS[one].weight) ?? 'crash';
    const server = random.chance(0.5) ? 'primary' : 'secondary';
    this.counts.set(name, (this.counts.get(name) ?? 0) + 1);
    this.#report(`fault: ${name} (${server})`);
    const { pair } = this.#world;
    FAULTS[name].inject({
      world: this.#world,
      pair,
      random,
      server,
      machine: pair.machines[server],
      isOver: () => this.#isStopped,
      later: (end) => {
        pair.clock.after(this.#drawDurationMs(), () => {
          if (!this.#isStopped) end();
        });
      },
    });
  }

  /** Returns a random duration: short, about as long as a timeout, or longer than every timeout. */
  #drawDurationMs(): number {
    const length = this.#random.unit();
    const most = length < 0.4 ? 300 : length < 0.8 ? 5_000 : 25_000;
    return this.#random.unit() * most;
  }
}
