/**
 * Lists what a server has set aside: tails of its journal that the pair continued without, damaged journals, and
 * stores that a full synchronisation replaced. Source: PROTOCOL.md §2 Tail.
 */
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { findSetAside, type SetAsideItem } from '../../rescue/index.ts';

export type SalvageItem = SetAsideItem & Readonly<{ bytes: number; at: Date }>;

/** Sorted by age, the oldest first. Empty if the directory does not exist. */
export async function listSalvageItems(root: string): Promise<SalvageItem[]> {
  const items: SalvageItem[] = [];
  for (const item of await findSetAside(root)) {
    const { path } = item;
    const { mtime } = await stat(path);
    items.push({ ...item, bytes: await bytesBelow(path), at: mtime });
  }
  return items.sort((a, b) => a.at.getTime() - b.at.getTime());
}

async function bytesBelow(path: string): Promise<number> {
  const found = await stat(path);
  if (!found.isDirectory()) return found.size;
  const sizes = await Promise.all((await namesIn(path)).map((name) => bytesBelow(join(path, name))));
  return sizes.reduce((sum, size) => sum + size, 0);
}

const namesIn = (path: string): Promise<string[]> => readdir(path).catch(() => []);
