/** The context of a repository: its directory, the other server, and the metadata that both servers keep. */
import type { Clock, Log } from '../../../base/index.ts';
import type { EventPayload } from '../../../core/events/index.ts';
import type { Difference, Manifest, Generation } from '../core/index.ts';
import type { RepositorySettings, SynchronisationOptions } from '../options.ts';
import type { SyncedDirectory } from '../ports.ts';
import type { PeerRpc } from '../../../ports/index.ts';
import type { RepositoryView } from '../../../reports/index.ts';
import type { Installer } from './installer.ts';
import type { Inventory } from './inventory.ts';
import type { RoleTask } from './role-task.ts';

export type RepositoryContext = Readonly<{
  name: string;
  /** Names of this server and the other one. */
  me: string;
  other: string;
  settings: RepositorySettings;
  times: SynchronisationOptions;
  directory: SyncedDirectory;
  rpc: Pick<PeerRpc, 'request' | 'fetch'>;
  generationStore: Readonly<{
    read: () => Generation | null;
    /** `done` is called when both servers have the note, and never if this server stops being active first. */
    write: (generation: Generation, done: () => void) => void;
  }>;
  clock: Clock;
  log: Log;
  newId: () => string;
  emit: (event: EventPayload) => void;
}>;

/** What the active server offers the other one: the present state of its directory, or the next one. */
export type SyncOffer = Readonly<{
  repository: string;
  sync: string;
  hash: string;
  /**
   * The list that is current at the time of the offer; null if there is none yet. The other server works out
   * from it which files to fetch.
   */
  after: string | null;
  /** True if an operator has ordered everything to be made the same, whatever `sync` says. */
  isWhole: boolean;
  /**
   * A text that the active server has just written to its directory. If the other server finds it in its own,
   * both use the same directory.
   */
  word: string;
  /**
   * True if there is no copy yet and no operator has chosen whose files to keep. A directory that has files of
   * its own then answers `other`.
   */
  isFirst?: boolean;
}>;

/**
 * `held`: everything in the list is there, durably. `coming`: not yet. `gone`: the active server has changed
 * its directory in the meantime. `shared`: both servers use the same directory. `stopped`: the repository has
 * stopped there, for the reason in `why`. `other`: there is no copy yet, and the directory has files of its
 * own; `why` names those that differ.
 */
export type OfferResponse = Readonly<{
  state: 'held' | 'coming' | 'gone' | 'shared' | 'stopped' | 'other';
  files: number;
  bytes: number;
  why: string;
  /** The hash of the list of its own files, with state `other`. */
  list?: string;
}>;

export const REPOSITORY_SUBJECTS = {
  offer: 'repository-offer',
  list: 'repository-list',
  files: 'repository-files',
  aside: 'repository-aside',
  changed: 'repository-changed-there',
  /** The standby has news since its last answer, so the active server should make a pass. */
  look: 'repository-look',
} as const;

/** Changes that somebody had made on the standby, as a text for people. */
export type StandbyChanges = Readonly<{ repository: string; files: string }>;

/** True while an operator's order to make everything the same is being carried out. */
type FullSyncRequest = { isOpen: boolean };

/** What this server knows before there is a copy. */
export type FirstCopy = {
  /** The server whose files to keep, if an operator has chosen one. */
  from: string | null;
  /** What the other server's directory contains, as far as it has reported that. */
  there: 'unknown' | 'nothing' | 'files';
  /** The hash of the other server's list with which this directory was filled; null if it was not. */
  filled: string | null;
};

/** Updates the view with everything that has changed. */
export type ViewUpdater = (
  update: Readonly<{
    state?: RepositoryView['state'];
    text?: string;
    generation?: number;
    list?: Manifest;
    different?: readonly Difference[];
    checkedAt?: number;
  }>,
) => void;

/** What a publisher or a follower works with. */
export type PassDeps = RepositoryContext &
  Readonly<{
    inventory: Inventory;
    installer: Installer;
    task: RoleTask;
    updateView: ViewUpdater;
    fullSync: FullSyncRequest;
    first: FirstCopy;
  }>;
