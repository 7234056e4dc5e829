/** Looks up keys in all index files of a timeline. */
import type { EpochStart } from '../../core/pair/index.ts';
import { rowFrom, withMark, type IndexedEntries, type Key, type Mark } from '../../core/trace/index.ts';
import type { Timeline } from '../directory.ts';
import { usedFiles, type UsedFile } from './coverage.ts';
import { IndexReader } from './index-file.ts';

/** The newest files are replaced as the archive joins them. */
const OPEN_FILES = 32;

type OpenFile = UsedFile & Readonly<{ reader: IndexReader }>;

export class TimelineIndex {
  readonly timeline: Timeline;
  /** Oldest first. */
  readonly files: OpenFile[] = [];
  readonly parts: readonly IndexedEntries[];
  readonly marks: Mark[] = [];
  /** Those of the indexed entries. */
  readonly epochs: EpochStart[] = [];

  /** Call `close` afterwards. */
  constructor(timeline: Timeline) {
    this.timeline = timeline;
    const used = usedFiles(timeline);
    try {
      for (const [n, file] of used.entries())
        this.files.push({ ...file, reader: new IndexReader(file.path, n >= used.length - OPEN_FILES) });
    } catch (error) {
      this.close();
      throw error;
    }
    this.parts = this.files.map(partOf);
    const epochs = new Map<number, EpochStart>();
    for (const { reader, from } of this.files) {
      for (const epoch of reader.facts.epochs) epochs.set(epoch.firstSeq, epoch);
      for (const mark of reader.facts.marks) {
        if (mark.last < from) continue;
        if (mark.kind === 'lost') this.marks.push(mark);
        else withMark(this.marks, mark);
      }
    }
    this.epochs.push(...[...epochs.values()].sort((a, b) => a.firstSeq - b.firstSeq));
  }

  close(): void {
    for (const { reader } of this.files) reader.close();
  }

  /** Yields the keys of the messages that have an ID with this hash, the newest first. */
  *keysOf(hash: number): Generator<Key> {
    for (const { reader } of this.files.toReversed())
      for (const [, seq = 0, index = 0, part = 0] of reader.find('ids', [hash]).reverse())
        yield [seq, index, part];
  }
}

const partOf = ({ reader, from: first, last }: OpenFile): IndexedEntries => ({
  ...{ last, from: reader.facts.from, until: reader.facts.until },
  rowsOf: (table, key) =>
    reader
      .find(table, key)
      .map((cells) => rowFrom(cells, (number) => reader.text(number)))
      .filter(({ entry }) => entry >= first),
});
