/**
 * The first copy, before which it is unclear whose directory takes precedence. An empty one takes the other's
 * files. If both have files, they must be the same, or an operator has to decide. Nothing that only one of
 * them has is lost.
 * Source: docs/REPOSITORIES.md.
 */
import type { Clock } from '../../base/index.ts';
import {
  countOf,
  isFolder,
  isOfList,
  nextList,
  NOTHING,
  type Difference,
  type FileList,
  type Settling,
} from '../../core/repositories/index.ts';
import type { SyncKind } from '../../core/repositories/options.ts';
import type { Folder } from '../../ports/index.ts';
import { NowhereLeft, type Installer } from './installer.ts';
import type { Inventory } from './inventory.ts';
import { refuseTooMuch } from './limits.ts';
import type { FirstCopy, OfferAnswer } from './surroundings.ts';
import { countText, namesText } from './texts.ts';
import type { Turn } from './turn.ts';
import { unhurried } from './unhurried.ts';

/**
 * After this time without the other server, this one assumes that the other has no files, and services may
 * start without them. A server that is just restarting is back by then.
 */
const UNHEARD_MS = 15_000;

type Parts = Readonly<{
  folder: Folder;
  inventory: Inventory;
  turn: Turn;
  clock: Clock;
  first: FirstCopy;
  other: string;
}>;

export type OwnFiles = Readonly<{ list: string; files: number; why: string }>;

/** True if the directory contains anything that did not come from the other server. */
export async function hasOwnFiles({ folder, inventory, first }: Parts): Promise<boolean> {
  if ((await folder.mark()).isFilling === true) return false;
  const filled = (await inventory.list(first.filled)) ?? NOTHING;
  return (await inventory.differences(filled)).some(isOfList);
}

/**
 * Returns this directory's files if they differ from the list; null if there are none, or if they are the
 * same. Files that change all the time are named, but left out of the directory's own list.
 */
export async function ownFiles(
  parts: Parts,
  settling: Settling,
  list: FileList,
): Promise<OwnFiles | 'unsettled' | null> {
  const { inventory, turn, clock } = parts;
  if (!(await hasOwnFiles(parts))) return null;
  const changes = (await inventory.differences(list)).filter(isOfList);
  refuseTooMuch(inventory.files);
  const finished = new Set(await unhurried(settling.finished(changes, clock.now()), clock));
  if (finished.size < changes.length && !settling.isOverdue) return 'unsettled';
  settling.taken();
  const restless = changes.filter((change) => !finished.has(change));
  const different = [...restless, ...(await inventory.read([...finished], turn.goOn))];
  if (different.length === 0) return null;
  const left = new Set(restless.map(({ path }) => path));
  const resting = (await inventory.differences(NOTHING)).filter(({ path }) => !left.has(path));
  const all = await inventory.read(resting, turn.goOn);
  const own = (await unhurried(nextList('full', NOTHING, all), clock)) ?? NOTHING;
  const why = `${countText(different.length, 'file differs', 'files differ')} (${namesText(different.map(nameOf))})`;
  return { list: await inventory.keep(own), files: countOf(own), why };
}

const nameOf = ({ path }: Difference): string => (isFolder(path) ? `permissions of ${path}` : path);

/**
 * Puts the other server's files into this directory. `isReplacing`: an operator has decided that they replace
 * everything here. Returns false if something has changed in the meantime.
 */
export async function fill(
  parts: Parts,
  installer: Installer,
  { list: hash = '', why }: Pick<OfferAnswer, 'list' | 'why'>,
  isReplacing: boolean,
): Promise<boolean> {
  const { folder, inventory, turn, first, other } = parts;
  const list = await installer.list(hash);
  // Once the mark is set, this directory counts as empty, so all contents must be here before.
  if (!(await installer.hold(list))) return false;
  const mark = await folder.mark();
  const changes = await inventory.differences(list);
  if (!isReplacing && (await hasOwnFiles(parts))) return false;
  if (mark.isFilling !== true && !changes.some(isOfList)) throw new Error(restlessText(other, why));
  // After a crash, a partial copy must not count as this server's own files.
  await folder.setMark({ ...mark, isFilling: true });
  turn.goOn();
  try {
    await installer.install(hash, list, changes);
    first.filled = hash;
    return true;
  } catch (failure) {
    if (failure instanceof NowhereLeft) return false;
    throw failure;
  }
}

const restlessText = (other: string, why: string): string =>
  `files on the ${other} keep changing: ${why}. The first copy starts when they stop changing; if they never do, add them to \`ignore\``;

export const undecidedText = (name: string, why: string): string =>
  `both servers have files of their own: ${why}. Nothing is copied until you choose which to keep: \`lockstep repository sync ${name} --from primary\`, or \`--from secondary\`. The other server's files are then set aside`;

/**
 * True if services that need this directory must wait for files that only the other server has. `aloneMs`:
 * how long there has been no connection to it; null if there is one.
 */
export function isFirstCopyDue(
  sync: SyncKind,
  isFilling: boolean,
  isEmpty: boolean,
  { there }: FirstCopy,
  aloneMs: number | null,
): boolean {
  if (isFilling) return true;
  if (sync !== 'full' || !isEmpty || there === 'nothing') return false;
  return there === 'files' || aloneMs === null || aloneMs < UNHEARD_MS;
}
