/** Compares a sorted list on the screen with the current one. */

/** Returns what stays on the screen. An empty list has no order to keep. */
export const keptOf = <T>(shown: readonly T[], present: readonly T[]): readonly T[] =>
  shown.length === 0 ? present : shown;

/** Returns how many items were added, removed or moved. */
export function changesBetween(shown: readonly string[], present: readonly string[]): number {
  const positions = new Map(shown.map((name, position) => [name, position]));
  const common = present.flatMap((name) => positions.get(name) ?? []);
  // The last position of each increasing subsequence. The length of this list is the number of items that kept
  // their order.
  const rising: number[] = [];
  for (const position of common) {
    const at = rising.findIndex((last) => last > position);
    rising[at === -1 ? rising.length : at] = position;
  }
  return shown.length + present.length - common.length - rising.length;
}
