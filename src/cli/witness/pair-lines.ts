/** Describes the pairs of a witness, for people and for programs. */
import { durationText, type ServerName } from '../../base/index.ts';
import type { PairSummary } from '../../io/witness/index.ts';
import { stripUnprintable } from '../terminal/quote-client-id.ts';

export type PairRow = Readonly<{
  name: string;
  /** The server that has the lock now. */
  holder: ServerName | null;
  record: 'none' | 'damaged' | 'good';
  /** The server that was active last. */
  lastActive: ServerName | null;
  epoch: number | null;
  inSync: readonly string[];
  askedAt: number | null;
  unwritable: string | null;
}>;

export function pairRow({ name, holder, reading, askedAt, unwritable }: PairSummary): PairRow {
  const record = reading.kind === 'record' ? reading.record : null;
  return {
    name,
    holder,
    record: reading.kind === 'record' ? 'good' : reading.kind,
    lastActive: record?.holder ?? null,
    epoch: record?.epoch ?? null,
    inSync: Object.keys(record?.inSync ?? {}).sort(),
    askedAt,
    unwritable: unwritable ?? null,
  };
}

export function pairLines(rows: readonly PairRow[], now: number): string[] {
  const cells = rows.map((row) => ({
    ...row,
    name: stripUnprintable(row.name),
    state: stateOf(row),
  }));
  const widest = (of: 'name' | 'state'): number => Math.max(...cells.map((cell) => cell[of].length)) + 3;
  const [names, states] = [widest('name'), widest('state')];
  return cells.flatMap(({ name, state, askedAt, unwritable }) => {
    const asked = askedAt === null ? 'never asked' : `last asked ${durationText(now - askedAt)} ago`;
    const line = `${name.padEnd(names)}${state.padEnd(states)}${asked}`;
    return unwritable === null ? [line] : [line, `${' '.repeat(names)}${unwritable}`];
  });
}

function stateOf({ holder, record, lastActive, epoch, inSync }: PairRow): string {
  if (record === 'damaged') return 'the record is damaged';
  const lock = holder === null ? 'the lock is free' : `the ${holder} has the lock`;
  if (lastActive === null) return `${lock}, no record yet`;
  const synced = inSync.length === 2 ? 'both in sync' : `only the ${inSync.join()} in sync`;
  return `${lock}${holder === null ? `, the ${lastActive} was active last` : ''}, epoch ${epoch}, ${synced}`;
}
