/** Lists the blocks of a store's files by what they hold. */
import { readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { readSegmentHeader } from '../../../src/io/journal/segment-header.ts';
import { LmdbPages, type TreePage } from '../../../src/io/store/lmdb-pages.ts';
import { filesOfStore } from '../processes/pair.ts';
import { BLOCK_BYTES, blocksIn } from './file-damage.ts';

export const UNUSED = 'unused';

/** `kind` names the kind of file, and for the state and the journal the kind of block. */
export type StoreBlocks = Readonly<{ path: string; kind: string; blocks: readonly number[] }>;

/** Leaves out the stores that were set aside. */
export async function blocksOfStore(root: string): Promise<StoreBlocks[]> {
  const found: StoreBlocks[] = [];
  for (const name of (await filesOfStore(root)).filter((one) => !one.includes('.aside-'))) {
    const path = join(root, name);
    // A running server removes some files again.
    const bytes = await readFile(path).catch(() => Buffer.alloc(0));
    const kinds = Array.from({ length: blocksIn(bytes) }, kindsIn(basename(name), bytes));
    for (const kind of new Set(kinds))
      found.push({ path, kind, blocks: [...kinds.keys()].filter((block) => kinds[block] === kind) });
  }
  return found;
}

function kindsIn(name: string, bytes: Buffer): (_: unknown, block: number) => string {
  if (name === 'data.mdb') {
    const kinds = pagesIn(bytes);
    return (_, block) => `state: ${kinds.get(block) ?? UNUSED}`;
  }
  if (name.endsWith('.new')) return () => `prepared file: ${UNUSED}`;
  const reading = /^\d{20}\.seg$/.test(name) ? readSegmentHeader(bytes) : null;
  if (reading?.kind !== 'header') return () => name.replace(/^[\d-]+/, 'cut tail');
  const last = Math.floor(bytes.lastIndexOf(reading.header.terminator) / BLOCK_BYTES);
  return (_, block) =>
    `journal: ${block === 0 ? 'header' : block < last ? 'entries' : block === last ? 'end' : UNUSED}`;
}

function pagesIn(bytes: Buffer): Map<number, string> {
  const pages = new LmdbPages(bytes, bytes.length);
  const kinds = new Map<number, string>();
  const mark = (page: number, kind: string): void => {
    for (let at = 0; at < pages.pageBytes; at += BLOCK_BYTES)
      kinds.set((page * pages.pageBytes + at) / BLOCK_BYTES, kind);
  };
  const visit = (one: TreePage): void => {
    const page = bytes.subarray(pages.offsetOf(one.number)).subarray(0, pages.pageBytes);
    const leaf = one.low === null ? 'first leaf' : 'leaf';
    mark(one.number, one.isFreeList ? 'free list' : one.height > 1 ? 'branch' : leaf);
    if (one.height > 1) return pages.children(page, one).forEach(visit);
    for (const { value } of pages.entries(page, one))
      for (let n = 0; 'first' in value && n < value.count; n += 1)
        mark(value.first + n, n === 0 ? 'start of a long value' : 'rest of a long value');
  };
  for (const page of [0, 1]) mark(page, 'meta page');
  for (const { roots } of pages.trees) roots.forEach(visit);
  return kinds;
}
