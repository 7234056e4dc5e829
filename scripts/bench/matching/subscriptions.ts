/**
 * The subscriptions of the matching benchmark: plants with ten lines of a hundred machines, and clients that
 * watch them.
 */

export type Shape = 'mixed' | 'own' | 'flat' | 'shared';

/** Returns a new text, as read from a packet, that shares no memory with others. */
const asReceived = (text: string): string => Buffer.from(text).toString();

export const lineOf = (machine: number): string =>
  `plant${Math.floor(machine / 1000)}/line${Math.floor(machine / 100) % 10}`;
export const machineOf = (machine: number): string => `${lineOf(machine)}/machine${machine}`;

/**
 * mixed: of ten filters, six have `+`, two have no wildcard and one has `#`, each with one client. The tenth
 * has a thousand clients. own: all filters have a `+`, each with one client. flat: the same, but all differ
 * at the first level. shared: a thousand clients per filter.
 */
const FILTERS: Readonly<Record<Shape, (n: number) => string>> = {
  mixed: (n) => {
    const which = n % 10;
    if (which < 6) return `${machineOf(n)}/+/state`;
    if (which < 8) return `${machineOf(n)}/drive/state`;
    return which === 8 ? `${machineOf(n)}/#` : `site${Math.floor(n / 10_000)}/notices`;
  },
  own: (n) => `${machineOf(n)}/+/state`,
  flat: (n) => `machine${n}/+/state`,
  shared: (n) => `site${Math.floor(n / 1000)}/+/notices`,
};

export const filtersOf = (shape: Shape, size: number): string[] =>
  Array.from({ length: size }, (_, n) => asReceived(FILTERS[shape](n)));

/** Additional subscriptions on the first plant, so that some publishes match ten and a thousand. */
export function watchers(): string[] {
  const lines = Array.from({ length: 10 }, (_, line) => `plant0/line${line}`);
  const times = (count: number, filter: string): string[] =>
    Array.from({ length: count }, () => asReceived(filter));
  return [
    ...times(4, 'plant0/+/+/drive/alarm'),
    ...times(3, 'plant0/+/+/drive/alarm/#'),
    ...lines.flatMap((line) => times(3, `${line}/+/+/alarm`)),
    ...times(500, 'plant0/line0/bulletin'),
    ...times(300, 'plant0/+/bulletin'),
    ...times(200, 'plant0/line0/bulletin/#'),
  ];
}

/** Machines from all plants, never two neighbours in a row: 7,919 is prime. */
function machines(count: number, size: number, isMeant: (which: number) => boolean): number[] {
  const found: number[] = [];
  for (let n = 0; found.length < count; n++) {
    const machine = (n * 7_919) % size;
    if (isMeant(machine % 10)) found.push(machine);
  }
  return found;
}

/**
 * Publishes for the mixed shape, by the number of matching subscriptions. `near`: all in one plant, whatever
 * the number of plants.
 */
export type Traffic = Readonly<{ name: string; matches: number; addresses: readonly string[] }>;

export function trafficOf(size: number): readonly Traffic[] {
  const all = (within: number, isMeant: (which: number) => boolean, rest: string): string[] =>
    machines(10_000, within, isMeant).map((machine) => asReceived(`${machineOf(machine)}${rest}`));
  const bulletins = Array.from({ length: 10 }, () => asReceived('plant0/line0/bulletin'));
  return [
    { name: '0 matches', matches: 0, addresses: all(size, (which) => which < 8, '/drive/other') },
    { name: '1 match', matches: 1, addresses: all(size, (which) => which < 9, '/drive/state') },
    { name: '1 match, near', matches: 1, addresses: all(1000, (which) => which < 9, '/drive/state') },
    { name: '10 matches, near', matches: 10, addresses: all(1000, (which) => which < 8, '/drive/alarm') },
    { name: '1000 matches, near', matches: 1000, addresses: bulletins },
  ];
}

/** Topics of retained messages, in the random order in which they are published. */
export function topicsOf(size: number): string[] {
  const topics = Array.from({ length: size }, (_, machine) =>
    asReceived(`${machineOf(machine)}/drive/state`),
  );
  let state = 1;
  for (let last = size - 1; last > 0; last--) {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    const other = state % (last + 1);
    [topics[last], topics[other]] = [topics[other] ?? '', topics[last] ?? ''];
  }
  return topics;
}
