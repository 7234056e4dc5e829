/** Lines up the cells of a table for the terminal. */

/** A longer name does not widen the column for the others. */
const WIDTH_MAX = 40;

/** The first `textColumns` are aligned left, and the others right. */
export function tableLines(rows: readonly (readonly string[])[], textColumns = 1): string[] {
  const widths: number[] = [];
  for (const cells of rows)
    for (const [n, { length }] of cells.entries())
      if (length <= WIDTH_MAX) widths[n] = Math.max(widths[n] ?? 0, length);
  return rows.map((cells) =>
    cells.map((cell, n) => cell[n < textColumns ? 'padEnd' : 'padStart'](widths[n] ?? 0)).join('  '),
  );
}
