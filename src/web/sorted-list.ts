/** Compares a sorted list on the screen with the current one. */

/** Returns what stays on the screen. An empty list has no order to keep. */
export const keptOf = <T>(shown: readonly T[], present: readonly T[]): readonly T[] =>
  shown.length === 0 ? present : shown;

/** Returns how many items were added, removed or moved. */
export function changesBetween(shown: readonly string[], present: readonly string[]): number {
  const places = new Map(shown.map((name, place) => [name, place]));
  const common = present.flatMap((name) => places.get(name) ?? []);
  // The last position of each increasing subsequence. The length of this list is the number of items that kept
  // their order.
  const rising: number[] = [];
  for (const place of common) {
    const at = rising.findIndex((last) => last > place);
    rising[at === -1 ? rising.length : at] = place;
  }
  return shown.length + present.length - common.length - rising.length;
}
