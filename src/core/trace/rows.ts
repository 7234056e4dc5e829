/** What an index says: rows of numbers in three tables, and marks. */
import { required } from '../../base/index.ts';
import { NOTE_KINDS, type Actor, type OpId } from '../broker/index.ts';

/**
 * Three numbers. A message has its op ID and 0. In a prepared XA branch, it has the op ID of the branch and its position from 1.
 * Its place has the op ID of the queue and its number.
 */
export type Key = readonly [number, number, number];

export const keyOf = ({ seq, index }: OpId, third = 0): Key => [seq, index, third];

/** In the place of a number: all messages of the queue. */
export const ALL_NUMBERS = -1;

/**
 * A row of `ids` has the hash of an ID, and the key of a message. The other two have events: the key of a message or of
 * a place, the kind, the entry, its time or 0, the actor, a text, and another key.
 */
export const WIDTHS = { ids: 4, messages: 11, places: 11 } as const;
export type TableName = keyof typeof WIDTHS;
export const TABLES = ['ids', 'messages', 'places'] as const satisfies readonly TableName[];
/** The columns of an event that have the number of a text; 0: none. */
export const TEXT_COLUMNS = [6, 7] as const;

/** Their order is part of the index's format. */
export const ROW_KINDS = [
  // Of a message. The first two have the offset of their entry in its segment, in the place of a key.
  ...(['sent', 'prepared', 'will', 'refused', 'duplicate'] as const),
  // With the key of another message.
  ...(['madeFrom', 'committed', 'aborted'] as const),
  // With the queue as text, and the key of a place. The last three are events of the place that the message came from.
  ...(['queued', 'held', 'missed', 'deadLetter', 'move', 'copy'] as const),
  // Of a place. These end it.
  ...([
    'removed',
    'removedBy',
    'pushedOut',
    'failed',
    'handed',
    'transacted',
    'xaCommitted',
    'cleared',
  ] as const),
  ...(['locked', 'unlocked'] as const),
  ...NOTE_KINDS,
] as const;
export type RowKind = (typeof ROW_KINDS)[number];

/** An event. `at`: null if its entry has no time. */
export type Row = Readonly<{
  kind: RowKind;
  entry: number;
  at: number | null;
  actor: Actor | null;
  text: string;
  other: Key;
}>;

export function rowFrom(cells: Float64Array, textOf: (number: number) => string): Row {
  const [kind = 0, entry = 0, at = 0, actor = 0, text = 0, seq = 0, index = 0, third = 0] = cells.subarray(3);
  return {
    ...{ kind: required(ROW_KINDS[kind], 'the kind of a row'), entry, at: at || null },
    actor: actor === 0 ? null : (JSON.parse(textOf(actor)) as Actor), // From `IndexPart`.
    text: textOf(text),
    other: [seq, index, third],
  };
}

/** What concerns all messages during some entries. `lost`: notes were. `noNotes`: their trails have none. */
export type Mark = Readonly<{
  kind: 'takeover' | 'lost' | 'noNotes';
  first: number;
  last: number;
  at: number;
}>;

/** Rows in the order of their arrival. */
export class Rows {
  readonly width: number;
  length = 0;
  cells: Float64Array;

  constructor(width: number) {
    this.width = width;
    this.cells = new Float64Array(1024 * width);
  }

  /** Returns the index of its first cell. */
  add(): number {
    const at = this.length * this.width;
    if (at === this.cells.length) {
      const grown = new Float64Array(2 * at);
      grown.set(this.cells);
      this.cells = grown;
    }
    this.length += 1;
    return at;
  }
}

/** Adds a later mark to the list, and returns the list. One mark covers all losses, so that there are few. */
export function withMark(marks: Mark[], mark: Mark): Mark[] {
  const index = mark.kind === 'takeover' ? -1 : marks.findLastIndex(({ kind }) => kind === mark.kind);
  const known = marks[index];
  // The entry of a claim may lie between them.
  const isJoined = known !== undefined && (mark.kind === 'lost' || known.last >= mark.first - 2);
  if (isJoined) marks[index] = { ...known, last: mark.last };
  else marks.push(mark);
  return marks;
}
