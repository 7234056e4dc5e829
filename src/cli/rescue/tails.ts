/**
 * Lists what a server has set aside: tails of its journal that the pair continued without, damaged journals, and
 * stores that a full synchronisation replaced. Source: PROTOCOL.md §2 Tail.
 */
import { readdir, stat } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { Command } from 'commander';
import { bytesText, type ServerName } from '../../base/index.ts';
import { findSetAside, type SetAsideItem } from '../../rescue/index.ts';
import { serverCommand, profileOf, type TargetOptions } from '../target-options.ts';
import { refuseCopy } from '../copied-profile.ts';

export type SalvageItem = SetAsideItem & Readonly<{ bytes: number; at: Date }>;

export function addTailsCommand(program: Command): void {
  const description = 'list the journal ends and stores that a server has set aside, with their paths';
  // The help leaves it out, because `salvage list` covers it. Scripts may still use it.
  serverCommand(program, 'tails', description, { hidden: true })
    .option('--store <directory>', 'store directory; default: from the profile')
    .action(async (server: ServerName, options: TargetOptions & { store?: string }) => {
      const root = options.store ?? refuseCopy(await profileOf(server, options, 'look'), 'tails').store.path;
      const items = await listSalvageItems(root);
      if (items.length === 0) console.log(`nothing is set aside in ${root}`);
      for (const { kind, path, bytes, at, why } of items)
        console.log(
          `${at.toISOString()}  ${kind.padEnd(7)}  ${bytesText(bytes).padStart(10)}  ${path}${why === '' ? '' : `  (${why})`}`,
        );
    });
}

/** Sorted by age, the oldest first. Empty if the directory does not exist. */
export async function listSalvageItems(root: string): Promise<SalvageItem[]> {
  const items: SalvageItem[] = [];
  for (const item of await findSetAside(root)) {
    const { kind, path, why } = item;
    const { mtime } = await stat(path);
    items.push({ ...item, bytes: await bytesBelow(path), at: mtime, why: why || describeTail(kind, path) });
  }
  return items.sort((a, b) => a.at.getTime() - b.at.getTime());
}

/** Describes a tail by its file name, `<epoch>-<firstSeq>-<lastSeq>.seg`. */
function describeTail(kind: SalvageItem['kind'], path: string): string {
  const [, epoch, first, last] = /^0*(\d+)-0*(\d+)-0*(\d+)(?:\.\d+)?\.seg$/.exec(basename(path)) ?? [];
  return kind === 'tail' && epoch !== undefined
    ? `epoch ${epoch}, entries ${first ?? ''} to ${last ?? ''}`
    : '';
}

async function bytesBelow(path: string): Promise<number> {
  const found = await stat(path);
  if (!found.isDirectory()) return found.size;
  const sizes = await Promise.all((await namesIn(path)).map((name) => bytesBelow(join(path, name))));
  return sizes.reduce((sum, size) => sum + size, 0);
}

const namesIn = (path: string): Promise<string[]> => readdir(path).catch(() => []);
