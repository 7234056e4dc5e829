/**
 * The first copy, before which it is unclear whose directory takes precedence. An empty one takes the other's
 * files. If both have files, they must be the same, or an operator has to decide. Nothing that only one of
 * them has is lost.
 * Source: docs/features/repositories.md.
 */
import { turnsOf, pluralText, type Clock } from '../../../base/index.ts';
import {
  manifestFileCount,
  isDirectoryPath,
  concernsManifest,
  nextManifest,
  EMPTY_MANIFEST,
  type Difference,
  type Manifest,
  type ChangeDebouncer,
} from '../core/index.ts';
import type { SyncKind } from '../options.ts';
import type { SyncedDirectory } from '../ports.ts';
import { ContentLostError, type Installer } from './installer.ts';
import type { Inventory } from './inventory.ts';
import { enforceRepositoryLimits } from './limits.ts';
import type { FirstCopy, OfferResponse } from './repository-context.ts';
import { pathsText } from './format.ts';
import type { RoleTask } from './role-task.ts';

/**
 * After this time without the other server, this one assumes that the other has no files, and services may
 * start without them. A server that is just restarting is back by then.
 */
const PEER_TIMEOUT_MS = 15_000;

type FirstCopyDeps = Readonly<{
  directory: SyncedDirectory;
  inventory: Inventory;
  task: RoleTask;
  clock: Clock;
  first: FirstCopy;
  other: string;
}>;

export type OwnFiles = Readonly<{ list: string; files: number; why: string }>;

/** True if the directory contains anything that did not come from the other server. */
export async function hasOwnFiles({ directory, inventory, first }: FirstCopyDeps): Promise<boolean> {
  if ((await directory.marker()).isFilling === true) return false;
  const filled = (await inventory.list(first.filled)) ?? EMPTY_MANIFEST;
  return (await inventory.differences(filled)).some(concernsManifest);
}

/**
 * Returns this directory's files if they differ from the list; null if there are none, or if they are the
 * same. Files that change all the time are named, but left out of the directory's own list.
 */
export async function ownFiles(
  deps: FirstCopyDeps,
  debouncer: ChangeDebouncer,
  list: Manifest,
): Promise<OwnFiles | 'unsettled' | null> {
  const { inventory, task, clock } = deps;
  if (!(await hasOwnFiles(deps))) return null;
  const scanStart = clock.now();
  const changes = (await inventory.differences(list)).filter(concernsManifest);
  enforceRepositoryLimits(inventory.files);
  const finished = new Set(
    await turnsOf(clock).run(debouncer.stableChanges(changes, clock.now(), scanStart)),
  );
  if (finished.size < changes.length && !debouncer.isOverdue) return 'unsettled';
  debouncer.reset();
  const changing = changes.filter((change) => !finished.has(change));
  const different = [...changing, ...(await inventory.read([...finished], task.throwIfEnded))];
  if (different.length === 0) return null;
  const left = new Set(changing.map(({ path }) => path));
  const stable = (await inventory.differences(EMPTY_MANIFEST)).filter(({ path }) => !left.has(path));
  const all = await inventory.read(stable, task.throwIfEnded);
  const own = (await turnsOf(clock).run(nextManifest('full', EMPTY_MANIFEST, all))) ?? EMPTY_MANIFEST;
  const why = `${pluralText(different.length, 'file differs', 'files differ')} (${pathsText(different.map(nameOf))})`;
  return { list: await inventory.storeManifest(own), files: manifestFileCount(own), why };
}

const nameOf = ({ path }: Difference): string => (isDirectoryPath(path) ? `permissions of ${path}` : path);

/**
 * Puts the other server's files into this directory. `isReplacing`: an operator has decided that they replace
 * everything here. Returns false if something has changed in the meantime.
 */
export async function fillFromPeer(
  deps: FirstCopyDeps,
  installer: Installer,
  { list: hash = '', why }: Pick<OfferResponse, 'list' | 'why'>,
  isReplacing: boolean,
): Promise<boolean> {
  const { directory, inventory, task, first, other } = deps;
  const list = await installer.list(hash);
  // Once the mark is set, this directory counts as empty, so all contents must be here before.
  if (!(await installer.stage(list))) return false;
  const marker = await directory.marker();
  const changes = await inventory.differences(list);
  if (!isReplacing && (await hasOwnFiles(deps))) return false;
  if (marker.isFilling !== true && !changes.some(concernsManifest))
    throw new Error(keepsChangingText(other, why));
  // After a crash, a partial copy must not count as this server's own files.
  await directory.setMarker({ ...marker, isFilling: true });
  task.throwIfEnded();
  try {
    await installer.install(hash, list, changes);
    first.filled = hash;
    return true;
  } catch (failure) {
    if (failure instanceof ContentLostError) return false;
    throw failure;
  }
}

const keepsChangingText = (other: string, why: string): string =>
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
  return there === 'files' || aloneMs === null || aloneMs < PEER_TIMEOUT_MS;
}
