/** Finds what a server has set aside, with the notes beside it. Source: PROTOCOL.md §2 Tail. */
import { createHash } from 'node:crypto';
import { basename, join, dirname } from 'node:path';
import {
  awaitsDecision,
  DECIDED_LINE,
  parseTailNote,
  tailNoteLine,
  type TailNote,
} from '../core/replication/index.ts';
import { readdir, readFile, writeFile } from '../io/side-process/index.ts';

export type SalvageSource = Readonly<{
  kind: 'tail' | 'store' | 'journal';
  path: string;
  /** Earlier releases wrote none. */
  note?: TailNote | null;
}>;

export type SetAsideItem = SalvageSource &
  Readonly<{
    /** Unlike its number in a list, this stays the same when other items come and go. */
    id: string;
    why: string;
    awaitsDecision: boolean;
  }>;

/** `root`: the directory of the server's stores. Empty if it does not exist. */
export async function findSetAside(root: string): Promise<SetAsideItem[]> {
  const sources: SalvageSource[] = [];
  for (const store of await namesIn(root)) {
    const path = join(root, store);
    const damaged = (await namesIn(path)).filter((name) => /^journal\.damaged-\d+$/.test(name));
    // A damaged journal stands for its store, whose own journal is empty.
    if (isSetAside(store) && damaged.length === 0) sources.push({ kind: 'store', path });
    for (const name of damaged) sources.push({ kind: 'journal', path: join(path, name) });
    for (const name of await namesIn(join(path, 'cut')))
      if (name.endsWith('.seg')) sources.push({ kind: 'tail', path: join(path, 'cut', name) });
  }
  const items: SetAsideItem[] = [];
  for (const source of sources) items.push(await itemOf(source));
  return items;
}

async function itemOf(source: SalvageSource): Promise<SetAsideItem> {
  const text = await readFile(noteFileOf(source), 'utf8').catch(() => '');
  const note = parseTailNote(text);
  const line = note === null ? '' : tailNoteLine(note);
  const hash = createHash('sha256').update(basename(ownerOf(source)) + line);
  return {
    ...source,
    note,
    id: `m${hash.digest('hex').slice(0, 7)}`,
    why: (note === null ? text : text.slice(0, text.indexOf(line))).trim(),
    awaitsDecision: awaitsDecision(text),
  };
}

/** Appends to the note, so that its owner and the time of its directory stay. */
export const markDecided = (item: SalvageSource): Promise<void> =>
  writeFile(noteFileOf(item), DECIDED_LINE, { flag: 'a' });

export const isSetAside = (store: string): boolean => /\.aside-\d+$/.test(store);

/** Returns the file or directory whose note counts. */
const ownerOf = ({ path }: SalvageSource): string => (isSetAside(dirname(path)) ? dirname(path) : path);

const noteFileOf = (source: SalvageSource): string =>
  source.kind === 'tail' ? `${source.path}.txt` : join(ownerOf(source), 'reason.txt');

const namesIn = (path: string): Promise<string[]> => readdir(path).catch(() => []);
