/**
 * The positions of the forwards that send to this pair. Each user has a fixed number of notes for them, so their size is
 * bounded, and no user displaces those of another. A full note forgets the position that was written longest ago.
 */
import { textHash } from '../../base/index.ts';
import type { Op } from '../../core/broker/index.ts';
import type { PositionKey } from '../connections/index.ts';
import type { ReplicatedMetadata } from '../metadata/index.ts';

const [NOTES_PER_USER, POSITIONS_PER_NOTE] = [256, 16] as const;
const NOTE_MS = 365 * 86_400_000;

export type PositionNotes = Pick<ReplicatedMetadata, 'read' | 'operation'>;
type Entries = readonly (readonly [name: string, position: string])[];

const noteOf = ({ user, name }: PositionKey): string =>
  `positions/${Buffer.from(user ?? '').toString('hex')}/${(textHash(name) >>> 0) % NOTES_PER_USER}`;

const entriesOf = (notes: PositionNotes, note: string): Entries =>
  JSON.parse(notes.read(note) ?? '[]') as Entries; // From `positionOps`.

export const readPosition = (notes: PositionNotes, key: PositionKey): string | null =>
  entriesOf(notes, noteOf(key)).find(([name]) => name === key.name)?.[1] ?? null;

/** Returns the operations that store these positions. No other change of positions may be in flight. */
export function positionOps(notes: PositionNotes, positions: ReadonlyMap<PositionKey, string>): Op[] {
  const changed = new Map<string, Entries>();
  for (const [key, position] of positions) {
    const note = noteOf(key);
    const others = (changed.get(note) ?? entriesOf(notes, note)).filter(([name]) => name !== key.name);
    changed.set(note, [[key.name, position], ...others.slice(0, POSITIONS_PER_NOTE - 1)]);
  }
  return Array.from(changed, ([note, entries]) => notes.operation(note, JSON.stringify(entries), NOTE_MS));
}
