/** Lists the blocks of a store's files by what they hold. */
import { readFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { readSegmentHeader } from '../../../src/io/journal/segment-header.ts';
import {
  LmdbPages,
  PAGE_HEADER_BYTES,
  type LeafEntry,
  type TreePage,
} from '../../../src/io/store/lmdb-pages.ts';
import { filesOfStore } from '../processes/pair.ts';
import { BLOCK_BYTES, blocksIn } from './file-damage.ts';

export const UNUSED = 'unused';
const PAGE_NUMBER_BYTES = 8;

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

/** Returns the pages of both trees. */
function treePagesIn(bytes: Buffer) {
  const pages = new LmdbPages(bytes, bytes.length);
  const visit = (one: TreePage): (TreePage & { page: Buffer; entries: LeafEntry[] })[] => {
    const page = bytes.subarray(pages.offsetOf(one.number)).subarray(0, pages.pageBytes);
    if (one.height === 1) return [{ ...one, page, entries: pages.entries(page, one) }];
    return [{ ...one, page, entries: [] }, ...pages.children(page, one).flatMap(visit)];
  };
  return { pageBytes: pages.pageBytes, all: pages.trees.flatMap(({ roots }) => roots.flatMap(visit)) };
}

function pagesIn(bytes: Buffer): Map<number, string> {
  const { pageBytes, all } = treePagesIn(bytes);
  const kinds = new Map<number, string>();
  const mark = (page: number, kind: string): void => {
    for (let at = 0; at < pageBytes; at += BLOCK_BYTES)
      kinds.set((page * pageBytes + at) / BLOCK_BYTES, kind);
  };
  for (const page of [0, 1]) mark(page, 'meta page');
  for (const { number, low, isFreeList, height, entries } of all) {
    mark(number, isFreeList ? 'free list' : height > 1 ? 'branch' : low === null ? 'first leaf' : 'leaf');
    for (const { value } of entries)
      for (let n = 0; 'first' in value && n < value.count; n += 1)
        mark(value.first + n, n === 0 ? 'start of a long value' : 'rest of a long value');
  }
  return kinds;
}

/**
 * Returns a state file in which each leaf is an earlier version with the same keys, if `history` has one. LMDB often
 * writes a leaf where it was two checkpoints ago, and the structure doesn't show if that write is lost.
 */
export function withEarlierLeaves(bytes: Buffer, history: readonly Buffer[]): Buffer {
  const leavesIn = (file: Buffer) =>
    treePagesIn(file)
      .all.filter(({ height, isFreeList }) => height === 1 && !isFreeList)
      .map(({ page, entries }) => ({ page, keys: entries.map(({ key }) => key.toString('hex')).join() }));
  const earlier = history.flatMap(leavesIn);
  const changed = Buffer.from(bytes);
  for (const { page, keys } of leavesIn(changed))
    earlier
      .findLast(
        (one) =>
          one.keys === keys && !one.page.subarray(PAGE_HEADER_BYTES).equals(page.subarray(PAGE_HEADER_BYTES)),
      )
      // The page keeps its number.
      ?.page.copy(page, PAGE_NUMBER_BYTES, PAGE_NUMBER_BYTES);
  return changed;
}
