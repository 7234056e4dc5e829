/**
 * Writes the index files for a run of entries. A file never spans two segments. So that a trace finds new messages, the
 * rows of an open part are written early, as small files. These are joined as they accumulate, and when the part is closed.
 */
import { randomBytes } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Broker } from '../../core/broker/index.ts';
import type { EpochStart } from '../../core/pair/index.ts';
import type { Entry, JournalPosition } from '../../core/replication/index.ts';
import { Indexer, IndexPart, withMark, type TableName } from '../../core/trace/index.ts';
import { platform, PRIVATE_FILE } from '../../io/platform/index.ts';
import { indexName, requireSpace, UNFINISHED } from '../directory.ts';
import type { Place } from '../read-entries.ts';
import { encodeIndex, type IndexFacts } from './index-file.ts';

/** The rows from `starts` on. `path`: null until they are written. `weight`: their number, and at least one. */
type Piece = {
  first: number;
  starts: Record<TableName, number>;
  facts: Pick<IndexFacts, 'from' | 'until' | 'marks' | 'excluded'>;
  weight: number;
  path: string | null;
};

export class IndexWriter {
  /** The last entry that the files cover; 0 if there are none yet. */
  written = 0;
  readonly #directory: string;
  readonly #properties: readonly string[];
  readonly #part = new IndexPart();
  readonly #indexer: Indexer;
  /** Those of the open part, oldest first. */
  #pieces: Piece[] = [];
  /** What follows them. */
  #open = {
    first: 0,
    starts: this.#part.lengths,
    rows: 0,
    from: Infinity,
    until: 0,
    excluded: new Set<string>(),
  };
  #segment = '';
  #last = 0;
  #epochs: readonly EpochStart[] = [];

  /** `directory`: that of the timeline. From now on, call `before` for each entry that the broker applies. */
  constructor(directory: string, broker: Broker, properties: readonly string[]) {
    this.#directory = directory;
    this.#properties = properties;
    this.#indexer = new Indexer(this.#part, broker, properties);
    broker.observeQueues(this.#indexer);
  }

  readonly before = (entry: Entry, place: Place, position: JournalPosition): Promise<void> | undefined => {
    if (place.file !== this.#segment || this.#part.isFull)
      return this.close().then(() => this.#begin(entry, place, position));
    this.#noteLast();
    this.#begin(entry, place, position);
    return undefined;
  };

  /** Writes the rows since the last call. */
  async flush(isClosing = false): Promise<void> {
    const [part, pieces] = [this.#part, this.#pieces];
    this.#noteLast();
    if (this.#open.first > 0) {
      const { first, starts, rows, from, until, excluded } = this.#open;
      const facts = { from, until, marks: this.#indexer.marks.splice(0), excluded: [...excluded] };
      pieces.push({ first, starts, facts, weight: part.rows - rows + 1, path: null });
    }
    const replaced: (string | null)[] = [];
    for (let [older, newer] = pieces.slice(-2); older && newer; [older, newer] = pieces.slice(-2)) {
      if (!isClosing && older.weight > 2 * newer.weight) break;
      replaced.push(older.path, newer.path);
      pieces.splice(-2, 2, joined(older, newer));
    }
    const piece = pieces.at(-1);
    if (piece?.path === null) {
      const { first, starts, facts } = piece;
      const start = Math.max(
        0,
        this.#epochs.findLastIndex(({ firstSeq }) => firstSeq <= first),
      );
      piece.path = await this.#write(indexName(first, this.#last), starts, {
        ...facts,
        epochs: this.#epochs.slice(start),
      });
      this.written = this.#last;
    }
    for (const path of replaced) if (path !== null) await platform.remove(path, { force: true });
    if (isClosing) {
      part.clear();
      this.#pieces = [];
    }
    this.#open = {
      first: 0,
      starts: part.lengths,
      rows: part.rows,
      from: Infinity,
      until: 0,
      excluded: new Set(),
    };
  }

  close(): Promise<void> {
    return this.flush(true);
  }

  /** Writes the files for the messages that the state has now, which is that of this base backup. */
  async writeState(
    { seq, at }: Readonly<{ seq: number; at: number }>,
    epochs: readonly EpochStart[],
    onMessage: () => void,
  ): Promise<void> {
    const part = this.#part;
    const [starts, facts] = [
      part.lengths,
      { from: at, until: at, marks: [], excluded: [], epochs: epochs.slice(-1) },
    ];
    let count = 1;
    [part.entry, part.at] = [seq, at];
    for (const messages = this.#indexer.addState(); messages.next().done !== true; onMessage()) {
      if (!part.isFull) continue;
      await this.#write(indexName(seq, `part-${count++}`), starts, facts);
      part.clear();
    }
    await this.#write(indexName(seq, `base-${count}`), starts, facts);
  }

  #begin({ seq }: Entry, { file, offset }: Place, { epochs }: JournalPosition): void {
    this.#open.first ||= seq;
    this.#segment = file;
    this.#last = seq;
    this.#epochs = epochs;
    this.#indexer.offset = offset;
  }

  /** Takes over the time and the patterns of the last entry. */
  #noteLast(): void {
    const [open, { at }] = [this.#open, this.#part];
    if (open.first === 0 || at === 0) return;
    open.from = Math.min(open.from, at);
    open.until = Math.max(open.until, at);
    for (const pattern of this.#indexer.excluded) open.excluded.add(pattern);
  }

  async #write(
    name: string,
    starts: Piece['starts'],
    given: Omit<IndexFacts, 'properties'>,
  ): Promise<string> {
    const facts = { ...given, from: Math.min(given.from, given.until), properties: this.#properties };
    const bytes = encodeIndex({ facts, starts, tables: this.#part.tables, texts: this.#part.texts });
    const path = join(this.#directory, name);
    // A trace may write the same file, while the archive starts.
    const unfinished = `${path}${UNFINISHED}-${randomBytes(3).toString('hex')}`;
    await requireSpace(this.#directory, bytes.length);
    try {
      await writeFile(unfinished, bytes, { mode: PRIVATE_FILE, flush: true });
      await platform.rename(unfinished, path);
    } catch (error) {
      await platform.remove(unfinished, { force: true });
      throw error;
    }
    return path;
  }
}

const joined = (older: Piece, { facts, weight }: Piece): Piece => ({
  ...older,
  facts: {
    from: Math.min(older.facts.from, facts.from),
    until: Math.max(older.facts.until, facts.until),
    marks: facts.marks.reduce(withMark, [...older.facts.marks]),
    excluded: [...new Set([...older.facts.excluded, ...facts.excluded])],
  },
  weight: older.weight + weight,
  path: null,
});
