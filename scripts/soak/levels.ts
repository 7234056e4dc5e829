/** Decides whether the servers' use of memory, files and disk is level, and whether small things cost their size. Pure functions. */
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
  tableOf(
    ['median in period', ...NUMBERS.map(String)],
    seriesOf(samples).map(({ name, at }) => [name, ...NUMBERS.map(at).map(digits)]),
  );

/** In bytes, after a garbage collection. */
export type MemoryInUse = Readonly<{ heap: number; buffers: number }>;

/** The memory of both servers before and after `count` things of one kind were added. */
export type Growth = Readonly<
  { kind: string; count: number } & Record<
    'before' | 'after',
    Readonly<Record<(typeof ROLES)[number], MemoryInUse>>
  >
>;

/** What one small thing may cost. A shared buffer has 8 KiB or more. */
const BYTES_EACH_MAX: MemoryInUse = { heap: 16 * 1024, buffers: 2 * 1024 };
/** By this much, a server's use varies by itself. */
const NOISE: MemoryInUse = { heap: 2 * 1024 * 1024, buffers: 512 * 1024 };
const COLUMNS = ROLES.flatMap((role) => (['heap', 'buffers'] as const).map((part) => ({ role, part })));

const bytesEach = ({ before, after, count }: Growth, { role, part }: (typeof COLUMNS)[number]): number =>
  Math.round((after[role][part] - before[role][part]) / count);

export const costFaults = (growths: readonly Growth[]): string[] =>
  growths.flatMap((growth) =>
    COLUMNS.filter(
      (column) =>
        !(bytesEach(growth, column) <= BYTES_EACH_MAX[column.part] + NOISE[column.part] / growth.count),
    ).map(
      (column) =>
        `${growth.kind}: each takes ${bytesEach(growth, column)} bytes of ${column.part} on the ${column.role} server`,
    ),
  );

export const costsTable = (growths: readonly Growth[]): string =>
  tableOf(
    ['bytes for each', ...COLUMNS.map(({ role, part }) => `${part}, ${role}`)],
    growths.map((growth) => [growth.kind, ...COLUMNS.map((column) => String(bytesEach(growth, column)))]),
  );

const tableOf = (head: readonly string[], rows: readonly (readonly string[])[]): string =>
  [head, head.map((_, n) => (n === 0 ? '---' : '--:')), ...rows]
    .map((cells) => `| ${cells.join(' | ')} |`)
    .join('\n');
