/**
 * Plans one round from a seed: when the faults start, and one to three faults. They happen separately,
 * overlap, or follow directly after the end of the previous one. Pure functions.
 */
import { SimRandom } from '../../src/verify/simulator/time/sim-random.ts';
import { KINDS, type KindName, type Role } from './kinds.ts';
import type { ChaosPairNeeds } from './chaos-pair.ts';

/** While both servers start; under load; while the standby catches up after being away. */
export const MOMENTS = ['starting', 'load', 'synchronising'] as const;
export type Moment = (typeof MOMENTS)[number];

export type Step = Readonly<{
  kind: KindName;
  role: Role;
  /** Delay after this moment, or after the previous fault. */
  afterMs: number;
  holdMs: number;
  /** False if it continues during the next fault and is undone at the end. */
  isHealed: boolean;
}>;

export type Plan = Readonly<{ round: number; seed: number; moment: Moment; steps: readonly Step[] }>;

export type Choice = Readonly<{
  kinds: readonly KindName[];
  /** Maximum duration of a fault. */
  holdMsMax: number;
  stepsMax: number;
}>;

/** Each round has its own random numbers, so that it can be repeated alone. */
export function planRound(seed: number, round: number, choice: Choice): Plan {
  const random = new SimRandom(Math.imul(seed, 0x9e3779b1) + round);
  const among = <T>(items: readonly [T, ...T[]]): T => items[random.below(items.length)] ?? items[0];
  // The first faults of the rounds go through all kinds in turn, so that a longer run includes all of them.
  const [first, ...others] = choice.kinds;
  if (first === undefined) throw new Error('no kind of fault to choose from');
  const moment = among<Moment>(['starting', 'load', 'load', 'load', 'synchronising']);
  const count = 1 + random.below(choice.stepsMax);
  const clock = { kind: null as KindName | null };
  const steps = Array.from({ length: count }, (_, number): Step => {
    const drawn =
      number === 0 ? (choice.kinds[round % choice.kinds.length] ?? first) : among([first, ...others]);
    // Each server has one kind of clock for the whole round.
    const kind = KINDS[drawn].clock === undefined ? drawn : (clock.kind ??= drawn);
    const { roles, holdMs } = KINDS[kind];
    const [shortest, longest] = holdMs;
    const span = Math.max(0, Math.min(longest, choice.holdMsMax) - shortest);
    return {
      kind,
      role: roles[random.below(roles.length)] ?? 'active',
      afterMs: random.below(number === 0 ? 1_000 : 800),
      holdMs: shortest + random.below(span + 1),
      isHealed: random.chance(0.6),
    };
  });
  return { round, seed, moment, steps };
}

export const needsOf = ({ steps }: Plan): ChaosPairNeeds => ({
  disks: steps.some(({ kind }) => KINDS[kind].needs === 'disks'),
  clock: steps.map(({ kind }) => KINDS[kind].clock).find((clock) => clock !== undefined) ?? null,
});

export const planText = ({ moment, steps }: Plan): string =>
  `${moment}: ${steps
    .map(({ kind, role, afterMs, holdMs, isHealed }) => {
      const end = isHealed ? 'healed' : 'left';
      return `${kind} ${role} after ${afterMs} ms, for ${holdMs} ms, ${end}`;
    })
    .join('; ')}`;
