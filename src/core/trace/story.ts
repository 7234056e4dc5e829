/** Puts together what became of one message in one timeline, from the rows of its index. */
import type { Actor, NoteKind } from '../broker/index.ts';
import { ALL_NUMBERS, type Key, type Mark, type Row, type RowKind } from './rows.ts';

/** A consumer may still have a message that was purged. Its notes are looked for this long after the removal. */
const LATE_NOTES_MS = 60_000;

/** A part of an index. `last`: its last entry. `from`, `until`: its times, or 0. */
export type IndexedEntries = Readonly<{
  last: number;
  from: number;
  until: number;
  rowsOf: (table: 'messages' | 'places', key: Key) => Row[];
}>;

/** docs/operate/trace.md explains them. */
type EventType =
  | NoteKind
  | ('sent' | 'will' | 'stored' | 'refused' | 'duplicate' | 'unrouted')
  | ('queued' | 'found' | 'deadLetter' | 'moved' | 'copied' | 'handed')
  | ('prepared' | 'committed' | 'aborted')
  | ('removed' | 'purged' | 'deleted' | 'unexplained' | 'waiting')
  | ('takeover' | 'notesLost' | 'noNotes' | 'notIndexed');

export type QueuePlace = Readonly<{ kind: string; name: string; number: number | null }>;

/** `queue`: where it has happened. `to`: where the message went. `at`: null if the entry has no time. */
export type TraceEvent = Readonly<{
  type: EventType;
  at: number | null;
  entry: number;
  queue?: QueuePlace | undefined;
  to?: QueuePlace | undefined;
  by?: Actor | undefined;
  why?: string | undefined;
  xid?: string | undefined;
}>;

/** `keys`: of the messages that it has read. `sent`: the row with which an entry has its content. */
export type Story = Readonly<{
  events: TraceEvent[];
  keys: ReadonlySet<string>;
  sent: Readonly<{ key: Key; row: Row }> | null;
}>;

/** The time of a message in one queue. `end`: the row of its removal. */
type Stay = { key: Key; place: QueuePlace; entry: number; rows: Row[]; end: Row | null; isRead: boolean };

const ENDS: ReadonlySet<RowKind> = new Set([
  'removed',
  'removedBy',
  'pushedOut',
  'failed',
  'handed',
  'transacted',
  'xaCommitted',
  'cleared',
]);
const OUTCOMES: ReadonlySet<RowKind> = new Set([
  'acknowledged',
  'taken',
  'rejected',
  'expired',
  'dropped',
  'forwarded',
]);
const SUCCESSORS: ReadonlySet<RowKind> = new Set(['deadLetter', 'move', 'copy']);
const MARK_TYPES = {
  takeover: 'takeover',
  lost: 'notesLost',
  noNotes: 'noNotes',
  notIndexed: 'notIndexed',
} as const;
const FULL = 'the queue was full';

/** Entries about which less is known. */
export type Doubt = Omit<Mark, 'kind'> & Readonly<{ kind: keyof typeof MARK_TYPES }>;

/** `index`: oldest first. `key`: of the message, or of one that was made from it. */
export function storyOf(index: readonly IndexedEntries[], key: Key, doubts: readonly Doubt[]): Story {
  const [events, stays, keys] = [[] as TraceEvent[], new Map<string, Stay>(), new Set<string>()];
  const begin = ({ other, text, entry }: Row): QueuePlace => {
    const place = placeOf(text, other[2]);
    if (!stays.has(String(other)))
      stays.set(String(other), { key: other, place, entry, rows: [], end: null, isRead: false });
    return place;
  };
  // The message that was sent comes first.
  const messages: Readonly<{ key: Key; rows: Row[] }>[] = [];
  const read = (one: Key): typeof messages => {
    if (keys.has(String(one))) return [];
    keys.add(String(one));
    return [{ key: one, rows: index.flatMap((part) => part.rowsOf('messages', one)) }];
  };
  for (let next: Key | undefined = key; next !== undefined;) {
    const [message] = read(next);
    if (message !== undefined) messages.unshift(message);
    next = message?.rows.find(({ kind }) => kind === 'madeFrom')?.other;
  }
  for (const { rows } of messages)
    for (const { kind, other } of rows)
      if (kind === 'committed' || kind === 'aborted') messages.push(...read(other));

  const rows = messages.flatMap((message) => message.rows.toSorted((a, b) => rankOf(a) - rankOf(b)));
  const held = rows.filter(({ kind }) => kind === 'held');
  for (const row of rows) if (row.kind !== 'held') events.push(...eventsOfMessage(row, begin));
  readStays(index, stays, begin);
  // An entry before the oldest base backup may still have its index.
  for (const row of held)
    if (!stays.has(String(row.other))) events.push({ ...eventOf('found', row), queue: begin(row) });
  readStays(index, stays, begin);

  const last = rows.findLast(({ kind }) => kind !== 'madeFrom');
  if (last !== undefined && stays.size === 0 && ['sent', 'committed'].includes(last.kind))
    events.push({ type: 'unrouted', at: last.at, entry: last.entry });
  for (const stay of stays.values()) for (const event of eventsOfStay(stay, doubts)) events.push(event);
  const waiting = [...stays.values()].filter(({ end }) => end === null);
  const isOpen = waiting.length > 0 || last?.kind === 'prepared' || last?.kind === 'locked';
  const first = events.reduce((min, { entry }) => Math.min(min, entry), Infinity);
  const end = isOpen ? Infinity : events.reduce((max, { entry }) => Math.max(max, entry), 0);
  for (const doubt of doubts)
    if (doubt.last >= first && doubt.first <= end)
      events.push({
        type: MARK_TYPES[doubt.kind],
        at: doubt.first < first ? null : doubt.at || null,
        entry: Math.max(doubt.first, first),
      });
  events.sort((a, b) => a.entry - b.entry || (a.at ?? Infinity) - (b.at ?? Infinity) || 0);
  const newest = index.at(-1);
  for (const { place } of waiting)
    events.push({ type: 'waiting', at: newest?.until || null, entry: newest?.last ?? 0, queue: place });
  const [sent = null] = messages.flatMap((message) =>
    message.rows.flatMap((row) =>
      row.kind === 'sent' || row.kind === 'prepared' ? { key: message.key, row } : [],
    ),
  );
  return { events, keys, sent };
}

/** The row of a send is written when its outcome is known. */
const rankOf = ({ kind }: Row): number => (kind === 'sent' ? 0 : 1);

function placeOf(text: string, number: number | null): QueuePlace {
  const space = text.indexOf(' ');
  const kind = text.slice(0, space);
  return { kind: kind === 'declared' ? 'queue' : kind, name: text.slice(space + 1), number };
}

const eventOf = (type: EventType, { at, entry, actor }: Row): TraceEvent => ({
  type,
  at,
  entry,
  by: actor ?? undefined,
});

function eventsOfMessage(row: Row, begin: (row: Row) => QueuePlace): TraceEvent[] {
  const { kind, text } = row;
  if (kind === 'sent') return [eventOf(text === 'bring' ? 'stored' : 'sent', row)];
  if (kind === 'prepared') return [eventOf('sent', row), { ...eventOf('prepared', row), xid: text }];
  if (kind === 'locked') return [{ ...eventOf('prepared', row), xid: text }];
  if (kind === 'committed' || kind === 'aborted') return [{ ...eventOf(kind, row), xid: text }];
  if (kind === 'queued') return [{ ...eventOf(kind, row), queue: begin(row) }];
  if (kind === 'missed') return [{ ...eventOf('dropped', row), queue: placeOf(text, null), why: FULL }];
  if (kind === 'refused') return [{ ...eventOf(kind, row), why: text }];
  return kind === 'will' || kind === 'duplicate' ? [eventOf(kind, row)] : [];
}

/** Reads each file once for all stays that have no rows yet, because neighbours share its blocks. */
function readStays(
  index: readonly IndexedEntries[],
  stays: ReadonlyMap<string, Stay>,
  begin: (row: Row) => unknown,
): void {
  for (const file of index)
    for (const stay of stays.values()) {
      const { key, entry, end } = stay;
      const isOver = end !== null && (end.at ?? 0) + LATE_NOTES_MS < (file.from || Infinity);
      if (file.last < entry || isOver || stay.isRead) continue;
      const rows = file.rowsOf('places', key);
      stay.end ??= rows.find(({ kind }) => ENDS.has(kind)) ?? null;
      if (stay.end === null) {
        const [cleared = null] = file.rowsOf('places', [key[0], key[1], ALL_NUMBERS]);
        if (cleared !== null) rows.push((stay.end = cleared));
      }
      stay.rows = stay.rows.concat(rows);
      for (const row of rows) if (SUCCESSORS.has(row.kind)) begin(row);
    }
  for (const stay of stays.values()) stay.isRead = true;
}

function eventsOfStay({ place: queue, rows, end }: Stay, doubts: readonly Doubt[]): TraceEvent[] {
  const events: TraceEvent[] = [];
  const has = (kind: RowKind): boolean => rows.some((row) => row.kind === kind && row.entry === end?.entry);
  let [consumer, previous]: [Actor | undefined, Row | undefined] = [undefined, undefined];
  for (const row of rows.toSorted((a, b) => a.entry - b.entry)) {
    const { kind, actor, text, other } = row;
    const add = (type: EventType, more: Partial<TraceEvent> = {}): unknown =>
      events.push({ ...eventOf(type, row), queue, ...more });
    if (kind === 'delivered') consumer = actor ?? undefined;
    // A consumer that has ended is no longer named.
    const asNoted = { by: actor ?? consumer, why: text || undefined };
    switch (kind) {
      case 'deadLetter':
        add(kind, {
          to: placeOf(text, other[2]),
          why: end?.text || undefined,
          by: actor?.kind === 'operator' ? actor : undefined,
        });
        break;
      case 'move':
      case 'copy':
        add(kind === 'move' ? 'moved' : 'copied', { to: placeOf(text, other[2]) });
        break;
      case 'missed':
        add('dropped', { queue: placeOf(text, null), why: FULL });
        break;
      case 'failed':
        if (!has('deadLetter')) add('dropped', { why: text || undefined });
        break;
      case 'removedBy':
        if (!has('move')) add('removed');
        break;
      case 'removed':
        if (!has('move') && !explains(previous, row, doubts)) add('unexplained');
        break;
      case 'pushedOut':
        add('dropped', { why: FULL });
        break;
      case 'handed':
        add(kind, { to: { kind: 'session', name: text, number: null } });
        break;
      case 'cleared':
        add(text === 'purgeQueue' ? 'purged' : 'deleted');
        break;
      case 'transacted':
        add('acknowledged', { by: asNoted.by, why: 'in a transaction' });
        break;
      case 'locked':
      case 'unlocked':
      case 'xaCommitted':
        add(kind === 'locked' ? 'prepared' : kind === 'unlocked' ? 'aborted' : 'committed', { xid: text });
        break;
      case 'acknowledged':
        add(asNoted.by?.kind === 'forward' ? 'forwarded' : kind, asNoted);
        break;
      case 'rolledBack':
        if (previous?.kind !== 'unlocked') add(kind, asNoted);
        break;
      case 'released':
      case 'rejected':
      case 'retried':
        add(kind, asNoted);
        break;
      case 'delivered':
      case 'taken':
      case 'expired':
      case 'dropped':
      case 'forwarded':
        add(kind, { why: asNoted.why });
        break;
      default:
    }
    if (kind !== 'copy') previous = row;
  }
  return events;
}

/** An outcome may be committed without its removal. After a takeover, the message can then leave for another reason. */
const explains = (note: Row | undefined, removal: Row, doubts: readonly Doubt[]): boolean =>
  note !== undefined &&
  OUTCOMES.has(note.kind) &&
  (note.entry === removal.entry ||
    !doubts.some(({ first, last }) => first <= removal.entry && last > note.entry));
