/** Traces every message of a history with the archive's own code. Only the files of its index are left out. */
import { Broker, decodeOps, isInternalAddress, opIdCount } from '../../../core/broker/index.ts';
import type { Entry } from '../../../core/replication/index.ts';
import {
  contentsOf,
  Indexer,
  IndexPart,
  keyOfContent,
  rowFrom,
  storyOf,
  type IndexedEntries,
  type Key,
  type Row,
  type TraceEvent,
} from '../../../core/trace/index.ts';
import { toMqtt } from '../../../core/translation/index.ts';
import { nameIn } from '../clients/client-actions.ts';

/** So that a message's rows are in several parts. */
const PART_ROWS = 3_000;

/** `text`: the start of its body. */
export type TracedSend = Readonly<{ name: string; text: string; events: readonly TraceEvent[] }>;

/** `entries`: all since the first. `broker` has the state after them. */
export function traceHistory(entries: readonly Entry[]): Readonly<{ traces: TracedSend[]; broker: Broker }> {
  const [broker, part] = [new Broker(), new IndexPart()];
  const indexer = new Indexer(part, broker, []);
  const [index, sends] = [[] as IndexedEntries[], [] as Readonly<{ key: Key; text: string }>[]];
  broker.observeQueues(indexer);
  for (const entry of entries) {
    const { kind, seq, body } = entry;
    if (kind === 'batch') broker.apply(body, seq);
    let next = 0;
    for (const op of kind === 'batch' ? decodeOps(body) : []) {
      for (const [n, content] of contentsOf(op).entries()) {
        if (isInternalAddress(content.address)) continue;
        const text = Buffer.from(toMqtt(content).payload.subarray(0, 200)).toString().split('|', 1)[0] ?? '';
        sends.push({ key: keyOfContent(op, { seq, index: next }, n), text });
      }
      if (op.type === 'publishWill' || op.type === 'fireWill') sends.push({ key: [seq, next, 0], text: '' });
      next += opIdCount(op);
    }
    if (part.rows >= PART_ROWS || entry === entries.at(-1)) index.push(takeRows(part, seq));
  }
  const seen = new Set<string>();
  const traces = sends.flatMap(({ key, text }) => {
    const { events, keys } = storyOf(index, key, indexer.marks);
    // A move continues an earlier trace.
    if ([...keys].some((one) => seen.has(one))) return [];
    for (const one of keys) seen.add(one);
    return { name: nameIn(text), text, events };
  });
  return { traces, broker };
}

/** A simulated clock may jump, so the part has no times. */
function takeRows(part: IndexPart, last: number): IndexedEntries {
  const [rows, { texts }] = [new Map<string, Row[]>(), part];
  for (const table of ['messages', 'places'] as const) {
    const { cells, width, length } = part.tables[table];
    for (let at = 0; at < length * width; at += width) {
      const key = `${table} ${cells.subarray(at, at + 3).join()}`;
      rows.set(key, [
        ...(rows.get(key) ?? []),
        rowFrom(cells.subarray(at, at + width), (n) => texts[n] ?? ''),
      ]);
    }
  }
  part.clear();
  return { last, from: 1, until: 0, rowsOf: (table, key) => [...(rows.get(`${table} ${key.join()}`) ?? [])] };
}
