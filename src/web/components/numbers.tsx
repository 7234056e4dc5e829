/** A few large numbers, each with a note or a chart. */
import type { JSX } from 'preact';

type Row = Readonly<{ name: string; value: string; note?: string | undefined; chart?: JSX.Element }>;

export const NumberTiles = ({ rows }: Readonly<{ rows: readonly Row[] }>): JSX.Element => (
  <div class="numbers">
    {rows.map(({ name, value, note, chart }) => (
      <div key={name} class="number">
        <span class="soft">{name}</span>
        <b>{value}</b>
        {note === undefined ? null : <small class="soft">{note}</small>}
        {chart}
      </div>
    ))}
  </div>
);
