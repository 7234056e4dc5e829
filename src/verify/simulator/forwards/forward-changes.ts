/**
 * Changes, removes and adds the forwards of running servers during the faults, as `lockstep apply` does. Each server
 * gets its own changes, so the two often differ. The queue of a removed forward keeps collecting, so the checkers expect
 * the same messages as without changes.
 */
import { SERVERS } from '../../../base/index.ts';
import type { Forwards } from '../../../features/forwards/options.ts';
import { forwardQueueName } from '../../../features/forwards/runtime/index.ts';
import { SENSOR_FILTER } from '../clients/sensor.ts';
import type { SimMachine } from '../pair/sim-machine.ts';
import type { SimPair } from '../pair/sim-pair.ts';
import { SimRandom } from '../time/sim-random.ts';

/** Fraction of the runs with forwards in which they change. */
const CHANGING_PART = 0.4;
/** Maximum times between two changes. */
const PAUSES_MS = [5, 500, 10_000];

/** Uses its own random numbers. Returns the function that ends the changes, and restores the profiles. */
export function startForwardChanges(pair: SimPair, seed: number, report: (text: string) => void): () => void {
  const random = new SimRandom(seed + 0xc4a6e);
  if (!random.chance(CHANGING_PART)) return () => undefined;
  const changed = (machine: SimMachine, forwards: Forwards): Forwards => {
    const kept = Object.entries(forwards).flatMap(([name, forward]) => {
      const isDeclared = (machine.server?.broker.queues.get(forwardQueueName(name)) ?? null) !== null;
      const change = random.oneOf([
        'original',
        'rate',
        'filters',
        isDeclared ? 'removed' : 'original',
      ] as const);
      report(`the forward ${name} of the ${machine.name} is set to: ${change}`);
      if (change === 'removed') return [];
      const catchUpRate = forward.catchUpRate + (change === 'rate' ? 1 + random.below(100) : 0);
      const from =
        change === 'filters' && forward.from.includes(SENSOR_FILTER)
          ? [...forward.from, 'unused/#']
          : forward.from;
      return [[name, { ...forward, catchUpRate, from }] as const];
    });
    return Object.fromEntries(kept);
  };
  // A frozen server gets its change when it wakes, which may be after the end.
  let hasEnded = false;
  const schedule = (): (() => void) =>
    pair.clock.after(random.unit() * random.oneOf(PAUSES_MS), () => {
      const machine = pair.machines[random.oneOf(SERVERS)];
      machine.changeForwards((forwards) => (hasEnded ? forwards : changed(machine, forwards)));
      cancel = schedule();
    });
  let cancel = schedule();
  return () => {
    hasEnded = true;
    cancel();
    for (const name of SERVERS) pair.machines[name].changeForwards((forwards) => forwards);
  };
}
