/**
 * File sync for one repository on one server. Its work follows the server's role: each role has a task, which
 * consists of passes through the directory, one after the other. An error stops only this repository, which
 * retries automatically.
 */
import { errorText, type Cancel } from '../../../base/index.ts';
import {
  manifestFileCount,
  isValidPermissions,
  LINK,
  manifestBytes,
  whyInvalidLink,
  whyInvalidPath,
  type Manifest,
} from '../core/index.ts';
import type { Bytes } from '../../../ports/index.ts';
import type { FileContent, SetAsideFile } from '../ports.ts';
import type { RepositoryView } from '../../../reports/index.ts';
import { repositoryErrors } from './errors.ts';
import { isFirstCopyDue } from './first-copy.ts';
import { RepositoryFollower } from './repository-follower.ts';
import { batchAt, Installer, isBatch, linkTargetOf } from './installer.ts';
import { Inventory } from './inventory.ts';
import { RepositoryPublisher } from './repository-publisher.ts';
import { SyncBlocker } from './sync-blocker.ts';
import {
  REPOSITORY_SUBJECTS,
  type FirstCopy,
  type SyncOffer,
  type OfferResponse,
  type ViewUpdater,
  type RepositoryContext,
} from './repository-context.ts';
import { RoleTask, RoleEndedError, type RepositoryRole } from './role-task.ts';

/** Pauses after consecutive failures. A new scan costs little, and everything that was copied is kept. */
const BACKOFF_MS = [5_000, 10_000, 30_000, 60_000, 300_000, 600_000] as const;
/** After a scan, the pause lasts at least this many times as long as the scan took. */
const PAUSE_FACTOR = 4;
const SHOWN_MAX = 100;

/** A file that was set aside. `rights`: as in `Row`. */
export type AsideFileRef = Readonly<{ batch: string; path: string; rights: string }>;
type Worker = RepositoryPublisher | RepositoryFollower;

export class RepositoryFileSync {
  readonly #context: RepositoryContext;
  readonly #inventory: Inventory;
  #task: RoleTask;
  #worker: Worker | null = null;
  #running: Promise<void> | null = null;
  #isPassRequested = false;
  #next: Cancel = () => undefined;
  #unwatch: Cancel = () => undefined;
  #failures = 0;
  readonly #blocker: SyncBlocker;
  #isClosed = false;
  readonly #fullSync = { isOpen: false };
  readonly #first: FirstCopy = { from: null, there: 'unknown', filled: null };
  /** Since when there has been no connection to the other server; null if there is one. */
  #aloneSince: number | null;
  #list: Manifest = new Map();
  #view: RepositoryView;

  constructor(context: RepositoryContext) {
    this.#context = context;
    this.#inventory = new Inventory(context.directory, context.clock);
    this.#task = new RoleTask('waiting', null, context.clock);
    this.#aloneSince = context.clock.now();
    const { name, settings, log, emit } = context;
    const syncEvent = (why: string | null) =>
      ({
        type: 'synchronisation',
        fields: { repository: name, success: why === null ? 'yes' : 'no', why: why ?? '' },
      }) as const;
    this.#blocker = new SyncBlocker(
      (why) => {
        log.write({
          level: 'warn',
          code: 'LS_REPOSITORY_STOPPED',
          text: repositoryErrors.LS_REPOSITORY_STOPPED(name, why),
        });
        emit(syncEvent(why));
      },
      () => {
        log.write({ level: 'info', text: `Repository ${name} goes on` });
        emit(syncEvent(null));
      },
    );
    this.#view = {
      name,
      path: settings.path,
      sync: settings.sync,
      state: 'waits',
      text: 'is waiting for a server to become active',
      generation: 0,
      files: 0,
      bytes: 0,
      checkedAt: 0,
      different: { count: 0, paths: [] },
      coming: { files: 0, bytes: 0 },
      leftOut: {},
    };
  }

  get view(): RepositoryView {
    const coming = this.#coming();
    const leftOut = Object.fromEntries([...this.#inventory.leftOut].slice(0, SHOWN_MAX));
    const view = { ...this.#view, coming, leftOut };
    const { why } = this.#blocker;
    return why === null ? view : { ...view, state: 'stopped', text: `has stopped: ${why}` };
  }

  get role(): RepositoryRole {
    return this.#task.role;
  }

  /**
   * The current generation if this directory had all of it, or 0 if there is none yet. Used for services that
   * need it.
   */
  async completeGeneration(): Promise<number | null> {
    const { directory, generationStore, settings, clock } = this.#context;
    const current = generationStore.read();
    const marker = await directory.marker().catch(() => null);
    if (marker === null) return null;
    if (current !== null) return marker.whole.includes(current.hash) ? current.number : null;
    const aloneMs = this.#aloneSince === null ? null : clock.now() - this.#aloneSince;
    const isEmpty = this.#inventory.files.size === 0;
    return isFirstCopyDue(settings.sync, marker.isFilling === true, isEmpty, this.#first, aloneMs) ? null : 0;
  }

  /** Called after every step of the pair. `peer`: the process that this server is connected to. */
  update(role: RepositoryRole, peer: string | null): void {
    if (this.#isClosed || (role === this.#task.role && peer === this.#task.peer)) return;
    this.#task.end();
    this.#task = new RoleTask(role, peer, this.#context.clock);
    this.#aloneSince = peer === null ? (this.#aloneSince ?? this.#context.clock.now()) : null;
    this.#worker = null;
    this.#failures = 0;
    // With many files, the first scan takes a while.
    if (role === 'serving') this.#updateView({ state: 'copying', text: 'is being scanned' });
    this.wake();
  }

  /** Requests a pass, because something has changed that may matter. */
  wake(): void {
    if (this.#isClosed) return;
    this.#isPassRequested = true;
    this.#running ??= this.#run().finally(() => {
      this.#running = null;
      // Another request came at the very moment when the pass ended.
      if (this.#isPassRequested) this.wake();
    });
  }

  /**
   * Starts a synchronisation. `isFull`: reads every byte again on both servers, and makes everything the
   * same. `from`: the server whose files to keep if there is no copy yet. Returns null if it was started, otherwise the
   * reason why not.
   */
  sync(isFull: boolean, from: string | null): string | null {
    const { settings, me, name } = this.#context;
    if (from !== null && settings.sync !== 'full' && !isFull)
      return `its \`sync\` is ${settings.sync}; add --whole`;
    if (
      from !== null &&
      from !== me &&
      this.#task.role === 'serving' &&
      this.#context.generationStore.read() !== null
    )
      return `both servers already have a copy, and the files on the ${me} take precedence because it is active. \`lockstep repository aside ${name}\` lists what was replaced`;
    if (from !== null) this.#first.from = from;
    if (isFull) this.#inventory.forget();
    else this.#inventory.requestFullScan();
    if (isFull && this.#task.role === 'serving') this.#fullSync.isOpen = true;
    this.#failures = 0;
    this.wake();
    return null;
  }

  /** Continues after an operator has fixed the problem. */
  async resume(how: 'known' | 'newFolder' | 'asItIs'): Promise<void> {
    const { directory, generationStore } = this.#context;
    if (how === 'newFolder') await directory.renew();
    const current = generationStore.read();
    if (how === 'asItIs')
      await directory.setMarker({ whole: current === null ? [] : [current.hash], begun: [] });
    this.#failures = 0;
    this.wake();
  }

  aside(): Promise<readonly SetAsideFile[]> {
    return this.#context.directory.listAside();
  }

  /**
   * Reads a file that was set aside. Only listed files can be read, and only with their original permissions:
   * an operator who may restore files may not read others.
   */
  async readAside({ batch, path, rights }: AsideFileRef): Promise<FileContent> {
    const { directory, me } = this.#context;
    const isListed = (await directory.listAside()).some(
      (one) => one.batch === batch && one.path === path && one.rights === rights,
    );
    if (!isListed) throw new Error(`no such file is set aside on the ${me}; \`aside\` lists those that are`);
    return directory.readAside(batch, path);
  }

  /** Restores a file that was set aside here or on the other server. The file that it replaces is set aside in turn. */
  async restore(file: AsideFileRef, isHere: boolean): Promise<void> {
    const { directory, clock, rpc, name, log } = this.#context;
    // The file is written on this server, so it does not rely on the other server's check.
    const why =
      whyInvalidPath(file.path) ??
      (isBatch(file.batch) && isValidPermissions(file.rights) ? null : 'no such file is set aside');
    if (why !== null) throw new Error(why);
    const bytes = async (): Promise<Bytes> => {
      if (isHere) return (await this.readAside(file)).bytes;
      const response = await rpc.fetch(REPOSITORY_SUBJECTS.aside, { repository: name, ...file });
      if (response.kind !== 'answered') throw new Error(response.why);
      return response.value;
    };
    const hash = (await directory.stage(null, await bytes())) ?? '';
    const row = { path: file.path, hash, size: 0, rights: file.rights };
    const links = this.#inventory.links;
    const whyNot =
      row.rights === LINK
        ? whyInvalidLink(row.path, await linkTargetOf(await directory.readStaged(hash)), (path) =>
            links.get(path),
          )
        : null;
    if (whyNot !== null) throw new Error(`that link is not copied: ${whyNot}`);
    await directory.install(row, { batch: batchAt(clock.wall()), former: 'foreign' }, true);
    await directory.flush();
    const from = isHere ? this.#context.me : this.#context.other;
    log.write({
      level: 'info',
      text: `Repository ${name}: ${file.path} was restored from the copy set aside on the ${from} (${file.batch})`,
    });
    this.wake();
  }

  onOffer(offer: SyncOffer): OfferResponse {
    const worker = this.#follower();
    if (worker === null) return { state: 'coming', files: 0, bytes: 0, why: '' };
    const { response, hasChanged } = worker.onOffer(offer);
    if (hasChanged) this.wake();
    const { why } = this.#blocker;
    return why === null ? response : { state: 'stopped', files: 0, bytes: 0, why };
  }

  /** Logs that the standby has set aside changes that were made there. The standby itself reports the event. */
  logStandbyChanges(files: string): void {
    const { name, me, other, log } = this.#context;
    log.write({
      level: 'warn',
      code: 'LS_REPOSITORY_ASIDE',
      text: repositoryErrors.LS_REPOSITORY_ASIDE({ name, files, me: other, other: me }),
    });
  }

  list(hash: string): Promise<Bytes | null> {
    return this.#context.directory.readManifest(hash);
  }

  /** Returns those of the contents that exist here. The receiver checks them against their hashes. */
  async *contents(hashes: readonly string[]): AsyncGenerator<{ hash: string; content: FileContent }> {
    const { directory } = this.#context;
    const paths = await this.#inventory.find(new Set(hashes));
    for (const hash of hashes) {
      const path = paths.get(hash);
      const content =
        (path === undefined ? null : await directory.read(path).catch(() => null)) ??
        (await directory.readStaged(hash));
      if (content !== null) yield { hash, content };
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#task.end();
    this.#next();
    this.#unwatch();
    await this.#running;
  }

  async #run(): Promise<void> {
    while (this.#hasMore()) {
      this.#isPassRequested = false;
      this.#next();
      const { clock, times } = this.#context;
      const at = clock.wall();
      const ms = await this.#pass();
      if (ms === null) this.#updateView({ checkedAt: at });
      const pauseMs = ms === null ? times.scanInterval : Math.max(ms, this.#inventory.scanMs * PAUSE_FACTOR);
      this.#next = clock.after(pauseMs, () => this.wake());
      // A file that changes all the time does not cause passes more often than this.
      if (this.#hasMore() && ms !== 0)
        await this.#task.sleep(Math.min(pauseMs, times.settleTime / 2)).catch(() => undefined);
    }
  }

  #hasMore(): boolean {
    return this.#isPassRequested && !this.#isClosed;
  }

  async #pass(): Promise<number | null> {
    const task = this.#task;
    if (task.role === 'waiting') {
      this.#updateView({ state: 'waits', text: 'is waiting for a server to become active' });
      return null;
    }
    try {
      this.#worker ??= this.#newWorker(task);
      const ms = await this.#worker.pass();
      this.#recordSuccess();
      return ms;
    } catch (failure) {
      if (failure instanceof RoleEndedError || task.isStopped) {
        this.#isPassRequested = true;
        return 0;
      }
      return this.#recordFailure(errorText(failure));
    }
  }

  #newWorker(task: RoleTask): Worker {
    const { directory, clock, settings, rpc, name } = this.#context;
    const installer = new Installer({
      directory,
      inventory: this.#inventory,
      sync: () => (this.#fullSync.isOpen ? 'full' : settings.sync),
      clock,
      throwIfEnded: task.throwIfEnded,
      fetchManifest: async (hash) => {
        const response = await task.race(rpc.fetch(REPOSITORY_SUBJECTS.list, { repository: name, hash }));
        if (response.kind !== 'answered') throw new Error(`the list can't be fetched: ${response.why}`);
        return response.value;
      },
      fetchFiles: async (hashes) => {
        const response = await task.race(rpc.fetch(REPOSITORY_SUBJECTS.files, { repository: name, hashes }));
        if (response.kind !== 'answered')
          throw new Error(`some of its files are only on the ${this.#context.other}: ${response.why}`);
        return response.value;
      },
    });
    const deps = {
      ...this.#context,
      inventory: this.#inventory,
      installer,
      task,
      fullSync: this.#fullSync,
      first: this.#first,
      updateView: (news: Parameters<ViewUpdater>[0]) => this.#updateView(news),
    };
    this.#coming = () => installer.coming;
    this.#unwatch();
    this.#unwatch = directory.watch(() => this.wake());
    return task.role === 'serving' ? new RepositoryPublisher(deps) : new RepositoryFollower(deps);
  }

  #coming: () => RepositoryView['coming'] = () => ({ files: 0, bytes: 0 });

  /** Creates the follower if necessary, because an offer may arrive before the first pass in this role. */
  #follower(): RepositoryFollower | null {
    if (this.#task.role !== 'following') return null;
    this.#worker ??= this.#newWorker(this.#task);
    return this.#worker instanceof RepositoryFollower ? this.#worker : null;
  }

  readonly #updateView: ViewUpdater = ({ list, different, ...news }) => {
    if (list !== undefined && list !== this.#list) {
      this.#list = list;
      this.#view = { ...this.#view, files: manifestFileCount(list), bytes: manifestBytes(list) };
    }
    if (different !== undefined)
      this.#view = {
        ...this.#view,
        different: { count: different.length, paths: different.slice(0, SHOWN_MAX).map(({ path }) => path) },
      };
    this.#view = { ...this.#view, ...news };
  };

  #recordFailure(why: string): number {
    this.#blocker.block(why);
    const ms = BACKOFF_MS[Math.min(this.#failures, BACKOFF_MS.length - 1)] ?? 0;
    this.#failures += 1;
    return ms;
  }

  #recordSuccess(): void {
    this.#failures = 0;
    this.#blocker.clear();
  }
}
