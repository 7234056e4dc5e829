/** Decides whether the servers' use of memory, files and disk is level. Pure functions. */
import { digits, median } from '../bench/statistics.ts';

/** The run is divided into this many periods. The first is the warm-up, and failovers start with the fourth. */
export const PERIODS = 6;
export const ROLES = ['active', 'passive'] as const;

/** Each may grow by a tenth, and by this much more. */
const MARGINS = { 'memory MiB': 16, 'open files': 2, 'disk MiB': 8 } as const;
const RESOURCES = Object.keys(MARGINS) as (keyof typeof MARGINS)[];
/** A failover restarts a process, so the first comparison is the one that finds a leak in it. */
const COMPARED = [
  [2, 3],
  [3, 6],
] as const;

export type Use = Readonly<Record<keyof typeof MARGINS, number>>;
export type UseSample = Readonly<{ period: number } & Record<(typeof ROLES)[number], Use>>;

const NUMBERS = Array.from({ length: PERIODS }, (_, n) => n + 1);

const seriesOf = (
  samples: readonly UseSample[],
): { name: string; margin: number; at: (period: number) => number }[] =>
  RESOURCES.flatMap((resource) =>
    ROLES.map((role) => ({
      name: `${resource}, ${role}`,
      margin: MARGINS[resource],
      at: (period: number) =>
        median(samples.filter((sample) => sample.period === period).map((sample) => sample[role][resource])),
    })),
  );

/** A period without samples counts as a fault. */
export const growthFaults = (samples: readonly UseSample[]): string[] =>
  seriesOf(samples).flatMap(({ name, margin, at }) =>
    COMPARED.flatMap(([from, to]) =>
      at(to) <= 1.1 * at(from) + margin
        ? []
        : `${name}: ${digits(at(from))} in period ${from}, but ${digits(at(to))} in period ${to}`,
    ),
  );

export const levelsTable = (samples: readonly UseSample[]): string =>
  [
    ['median in period', ...NUMBERS],
    ['---', ...NUMBERS.map(() => '--:')],
    ...seriesOf(samples).map(({ name, at }) => [name, ...NUMBERS.map(at).map(digits)]),
  ]
    .map((cells) => `| ${cells.join(' | ')} |`)
    .join('\n');
