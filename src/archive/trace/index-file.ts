/**
 * An index file, which is written once. Its tables are sorted by their first three columns.
 *
 *     blocks of rows, blocks of texts, a directory for each table, head (JSON), u32 size of the head, u32 its CRC, u32 magic
 *
 * A row in a block has a mask of the columns that differ from the row before, and the differences as varints. A directory
 * has a row for each block: its first and last key, and its section. Whatever names a section also has its checksum.
 */
import { closeSync, fstatSync, openSync, readSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import { ByteReader, ByteWriter, required } from '../../base/index.ts';
import type { EpochStart } from '../../core/pair/index.ts';
import {
  TABLES,
  TEXT_COLUMNS,
  WIDTHS,
  type Mark,
  type Rows,
  type TableName,
} from '../../core/trace/index.ts';
import { ArchiveError, archiveError } from '../errors.ts';

/** 'LSI' and the version. A file of another version counts as damaged, and so is written again. */
const MAGIC = 0x4c53_4901;
const TRAILER_BYTES = 12;
const [BLOCK_ROWS, BLOCK_TEXTS] = [512, 256] as const;
const [KEY_WIDTH, DIRECTORY_WIDTH] = [3, 9] as const;

type Section = readonly [offset: number, size: number, crc: number];
/** `range`: its first and its last key. */
type Table = Readonly<{ directory: Section; range: readonly number[] }>;

/** `from`, `until`: the earliest and the latest time of its entries; 0 if none has one. `epochs`: those of its entries. */
export type IndexFacts = Readonly<{
  from: number;
  until: number;
  epochs: readonly EpochStart[];
  properties: readonly string[];
  excluded: readonly string[];
  marks: readonly Mark[];
}>;
type Head = IndexFacts & Readonly<{ tables: Partial<Record<TableName, Table>>; texts: readonly Section[] }>;

/** Of each table, the rows from `starts` on. */
export type IndexContent = Readonly<{
  facts: IndexFacts;
  tables: Readonly<Record<TableName, Rows>>;
  starts: Readonly<Record<TableName, number>>;
  texts: readonly string[];
}>;

export function encodeIndex({ facts, tables, starts, texts }: IndexContent): Buffer {
  const file = new ByteWriter(1024 * 1024);
  const section = (write: () => unknown): Section => {
    const offset = file.length;
    write();
    return [offset, file.length - offset, crc32(file.view().subarray(offset))];
  };
  // The file has only the texts that its rows name.
  const [used, numbers] = [[''], new Uint32Array(texts.length)];
  const renumber = (text: number): number =>
    text === 0 ? 0 : (numbers[text] ||= used.push(texts[text] ?? '') - 1);
  const written: Head['tables'] = {};
  for (const name of TABLES) {
    const { cells, width } = tables[name];
    const order = sorted(tables[name], starts[name]);
    const keyAt = (n: number): number[] => [...cells.subarray(order[n], (order[n] ?? 0) + KEY_WIDTH)];
    const directory: number[] = [];
    for (let first = 0; first < order.length; first += BLOCK_ROWS) {
      const block = order.slice(first, first + BLOCK_ROWS);
      const place = section(() =>
        encodeRows(file, { cells, width }, block, name === 'ids' ? null : renumber),
      );
      directory.push(...keyAt(first), ...keyAt(first + block.length - 1), ...place);
    }
    if (order.length === 0) continue;
    const all = Array.from({ length: directory.length / DIRECTORY_WIDTH }, (_, n) => n * DIRECTORY_WIDTH);
    written[name] = {
      directory: section(() =>
        encodeRows(file, { cells: Float64Array.from(directory), width: DIRECTORY_WIDTH }, all, null),
      ),
      range: [...keyAt(0), ...keyAt(order.length - 1)],
    };
  }
  const blocks: Section[] = [];
  for (let first = 0; first < used.length; first += BLOCK_TEXTS)
    blocks.push(section(() => file.raw(Buffer.from(JSON.stringify(used.slice(first, first + BLOCK_TEXTS))))));
  const head = Buffer.from(JSON.stringify({ ...facts, tables: written, texts: blocks } satisfies Head));
  return file.raw(head).u32(head.length).u32(crc32(head)).u32(MAGIC).take();
}

/** Returns the first cell of each row. Rows with the same key keep their order. */
function sorted({ cells, width, length }: Rows, start: number): number[] {
  const order: number[] = [];
  for (let row = start; row < length; row += 1) order.push(row * width);
  return order.sort(
    (a, b) =>
      (cells[a] ?? 0) - (cells[b] ?? 0) ||
      (cells[a + 1] ?? 0) - (cells[b + 1] ?? 0) ||
      (cells[a + 2] ?? 0) - (cells[b + 2] ?? 0),
  );
}

function encodeRows(
  file: ByteWriter,
  { cells, width }: Pick<Rows, 'cells' | 'width'>,
  rows: readonly number[],
  renumber: ((text: number) => number) | null,
): void {
  const [previous, changes] = [new Float64Array(width), new Float64Array(width)];
  const [actor, text] = TEXT_COLUMNS;
  file.varint(rows.length);
  for (const at of rows) {
    let [mask, count] = [0, 0];
    for (let column = 0; column < width; column += 1) {
      const cell = cells[at + column] ?? 0;
      const value = renumber !== null && (column === actor || column === text) ? renumber(cell) : cell;
      const change = value - (previous[column] ?? 0);
      if (change === 0) continue;
      previous[column] = value;
      mask |= 1 << column;
      changes[count++] = change > 0 ? 2 * change : -2 * change - 1;
    }
    file.varint(mask);
    for (let n = 0; n < count; n += 1) file.varint(changes[n] ?? 0);
  }
}

function decodeRows(bytes: Buffer, width: number): Float64Array {
  const reader = new ByteReader(bytes);
  const cells = new Float64Array(reader.varint() * width);
  for (let at = 0; at < cells.length; at += width) {
    const mask = reader.varint();
    for (let column = 0; column < width; column += 1) {
      const change = (mask & (1 << column)) === 0 ? 0 : reader.varint();
      const before = at === 0 ? 0 : (cells[at + column - width] ?? 0);
      cells[at + column] = before + (change % 2 === 0 ? change / 2 : -(change + 1) / 2);
    }
  }
  return cells;
}

/** Compares the key at this cell with a whole key, or with its start. */
function compare(cells: ArrayLike<number>, at: number, key: readonly number[]): number {
  for (let n = 0; n < key.length; n += 1)
    if (cells[at + n] !== key[n]) return (cells[at + n] ?? 0) - (key[n] ?? 0);
  return 0;
}

/** Returns the first cell of the first row whose key in this column is not lower. */
function lowerBound(cells: Float64Array, width: number, column: number, key: readonly number[]): number {
  let [low, high] = [0, cells.length / width];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (compare(cells, middle * width + column, key) < 0) low = middle + 1;
    else high = middle;
  }
  return low * width;
}

/** The sections that were read last, of all files. */
const cache = new Map<string, unknown>();
const CACHED_MAX = 64;
let opened = 0;

/** Its methods throw LS_ARCHIVE_INDEX_DAMAGED. A lookup makes hundreds of small reads, so they are synchronous. */
export class IndexReader {
  readonly path: string;
  readonly facts: IndexFacts;
  readonly #head: Head;
  readonly #id = (opened += 1);
  /** Null unless it stays open. */
  #descriptor: number | null;

  /** `staysOpen`: it can be read even after it was replaced. Call `close` then. */
  constructor(path: string, staysOpen = false) {
    this.path = path;
    const descriptor = (this.#descriptor = openSync(path, 'r'));
    let isKept = false;
    try {
      const end = fstatSync(descriptor).size - TRAILER_BYTES;
      const trailer = this.#read(Math.max(end, 0), TRAILER_BYTES);
      const [size, crc] = [trailer.readUInt32LE(0), trailer.readUInt32LE(4)];
      if (trailer.readUInt32LE(8) !== MAGIC || size > end) throw this.#damage('it has no valid end');
      this.facts = this.#head = JSON.parse(this.#checked([end - size, size, crc]).toString()) as Head; // From `encodeIndex`.
      isKept = staysOpen;
    } finally {
      if (!isKept) this.close();
    }
  }

  close(): void {
    if (this.#descriptor !== null) closeSync(this.#descriptor);
    this.#descriptor = null;
  }

  /** Returns the rows whose keys start with these numbers. */
  find(name: TableName, key: readonly number[]): Float64Array[] {
    const [table, width, found] = [this.#head.tables[name], WIDTHS[name], [] as Float64Array[]];
    if (table === undefined || compare(table.range, 0, key) > 0 || compare(table.range, KEY_WIDTH, key) < 0)
      return found;
    const directory = this.#rows(table.directory, DIRECTORY_WIDTH);
    let block = lowerBound(directory, DIRECTORY_WIDTH, KEY_WIDTH, key);
    for (; block < directory.length && compare(directory, block, key) <= 0; block += DIRECTORY_WIDTH) {
      const cells = this.#rows(sectionAt(directory, block), width);
      for (
        let at = lowerBound(cells, width, 0, key);
        at < cells.length && compare(cells, at, key) === 0;
        at += width
      )
        found.push(cells.subarray(at, at + width));
    }
    return found;
  }

  text(number: number): string {
    if (number === 0) return '';
    const section = required(this.#head.texts[Math.floor(number / BLOCK_TEXTS)], 'the block of a text');
    return (
      this.#cached(section, (bytes) => JSON.parse(bytes.toString()) as string[])[number % BLOCK_TEXTS] ?? ''
    ); // From `encodeIndex`.
  }

  /** Reads the whole file. */
  check(): void {
    for (const section of this.#head.texts) this.#checked(section);
    for (const table of Object.values(this.#head.tables)) {
      const directory = this.#rows(table.directory, DIRECTORY_WIDTH);
      for (let block = 0; block < directory.length; block += DIRECTORY_WIDTH)
        this.#checked(sectionAt(directory, block));
    }
  }

  #rows(section: Section, width: number): Float64Array {
    return this.#cached(section, (bytes) => decodeRows(bytes, width));
  }

  #cached<T>(section: Section, decode: (bytes: Buffer) => T): T {
    const key = `${this.#id} ${section[0]}`;
    const value = (cache.get(key) as T | undefined) ?? decode(this.#checked(section)); // A section has one meaning.
    cache.delete(key);
    const [oldest] = cache.set(key, value).keys();
    if (cache.size > CACHED_MAX && oldest !== undefined) cache.delete(oldest);
    return value;
  }

  #checked([offset, size, crc]: Section): Buffer {
    const bytes = this.#read(offset, size);
    if (crc32(bytes) !== crc) throw this.#damage(`the checksum at byte ${offset} is wrong`);
    return bytes;
  }

  #read(offset: number, size: number): Buffer {
    const [descriptor, bytes] = [this.#descriptor ?? openSync(this.path, 'r'), Buffer.allocUnsafe(size)];
    try {
      if (readSync(descriptor, bytes, 0, size, offset) < size) throw this.#damage('it is too short');
      return bytes;
    } finally {
      if (descriptor !== this.#descriptor) closeSync(descriptor);
    }
  }

  #damage(why: string): Error {
    return Object.assign(archiveError('LS_ARCHIVE_INDEX_DAMAGED', this.path, why), { path: this.path });
  }
}

function sectionAt(directory: Float64Array, block: number): Section {
  const [offset = 0, size = 0, crc = 0] = directory.subarray(block + 2 * KEY_WIDTH);
  return [offset, size, crc];
}

/** Returns the file if this error says that it is damaged; otherwise null. */
export const damagedIndexIn = (error: unknown): string | null =>
  error instanceof ArchiveError && error.code === 'LS_ARCHIVE_INDEX_DAMAGED' && 'path' in error
    ? String(error.path)
    : null;
