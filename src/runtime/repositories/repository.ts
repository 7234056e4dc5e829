/**
 * File sync for one repository on one server. Its work follows the server's role: each role has a task, which
 * consists of passes through the directory, one after the other. An error stops only this repository, which
 * retries automatically.
 */
import { errorText, type Cancel } from '../../base/index.ts';
import {
  countOf,
  isRights,
  LINK,
  sizeOf,
  whyNoLink,
  whyNoPath,
  type FileList,
} from '../../core/repositories/index.ts';
import type { Bytes, Content, SetAside } from '../../ports/index.ts';
import { repositoryFaults } from './faults.ts';
import { isFirstCopyDue } from './first-copy.ts';
import { Follower } from './follower.ts';
import { batchAt, Installer, isBatch, textOf } from './installer.ts';
import { Inventory } from './inventory.ts';
import { Publisher } from './publisher.ts';
import { Standstill } from './standstill.ts';
import {
  SUBJECTS,
  type FirstCopy,
  type Offer,
  type OfferAnswer,
  type RepositoryView,
  type Show,
  type Surroundings,
} from './surroundings.ts';
import { Turn, TurnOver, type Role } from './turn.ts';

/** Pauses after consecutive failures. A new scan costs little, and everything that was copied is kept. */
const AGAIN_MS = [5_000, 10_000, 30_000, 60_000, 300_000, 600_000] as const;
/** After a scan, the pause lasts at least this many times as long as the scan took. */
const REST_SHARE = 4;
const SHOWN_MAX = 100;

/** A file that was set aside. `rights`: as in `Row`. */
export type AsidePlace = Readonly<{ batch: string; path: string; rights: string }>;
type Worker = Publisher | Follower;

export class Repository {
  readonly #parts: Surroundings;
  readonly #inventory: Inventory;
  #turn: Turn;
  #worker: Worker | null = null;
  #running: Promise<void> | null = null;
  #isAsked = false;
  #next: Cancel = () => undefined;
  #unwatch: Cancel = () => undefined;
  #failures = 0;
  readonly #standstill: Standstill;
  #isClosed = false;
  readonly #whole = { isOpen: false };
  readonly #first: FirstCopy = { from: null, there: 'unknown', filled: null };
  /** Since when there has been no connection to the other server; null if there is one. */
  #aloneSince: number | null;
  #list: FileList = new Map();
  #view: RepositoryView;

  constructor(parts: Surroundings) {
    this.#parts = parts;
    this.#inventory = new Inventory(parts.folder, parts.clock);
    this.#turn = new Turn('waiting', null, parts.clock);
    this.#aloneSince = parts.clock.now();
    const { name, settings, log, tell } = parts;
    const happening = (why: string | null) =>
      ({
        type: 'synchronisation',
        fields: { repository: name, success: why === null ? 'yes' : 'no', why: why ?? '' },
      }) as const;
    this.#standstill = new Standstill(
      (why) => {
        log.say({
          level: 'warn',
          code: 'LS_REPOSITORY_STOPPED',
          text: repositoryFaults.LS_REPOSITORY_STOPPED(name, why),
        });
        tell(happening(why));
      },
      () => {
        log.say({ level: 'info', text: `Repository ${name} goes on` });
        tell(happening(null));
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
    const { why } = this.#standstill;
    return why === null ? view : { ...view, state: 'stopped', text: `has stopped: ${why}` };
  }

  get role(): Role {
    return this.#turn.role;
  }

  /**
   * The current generation if this directory had all of it, or 0 if there is none yet. Used for services that
   * need it.
   */
  async wholeGeneration(): Promise<number | null> {
    const { folder, note, settings, clock } = this.#parts;
    const current = note.read();
    const mark = await folder.mark().catch(() => null);
    if (mark === null) return null;
    if (current !== null) return mark.whole.includes(current.hash) ? current.number : null;
    const aloneMs = this.#aloneSince === null ? null : clock.now() - this.#aloneSince;
    const isEmpty = this.#inventory.files.size === 0;
    return isFirstCopyDue(settings.sync, mark.isFilling === true, isEmpty, this.#first, aloneMs) ? null : 0;
  }

  /** Called after every step of the pair. `peer`: the process that this server is connected to. */
  see(role: Role, peer: string | null): void {
    if (this.#isClosed || (role === this.#turn.role && peer === this.#turn.peer)) return;
    this.#turn.end();
    this.#turn = new Turn(role, peer, this.#parts.clock);
    this.#aloneSince = peer === null ? (this.#aloneSince ?? this.#parts.clock.now()) : null;
    this.#worker = null;
    this.#failures = 0;
    // With many files, the first scan takes a while.
    if (role === 'serving') this.#show({ state: 'copying', text: 'is being scanned' });
    this.wake();
  }

  /** Requests a pass, because something has changed that may matter. */
  wake(): void {
    if (this.#isClosed) return;
    this.#isAsked = true;
    this.#running ??= this.#run().finally(() => {
      this.#running = null;
      // Another request came at the very moment when the pass ended.
      if (this.#isAsked) this.wake();
    });
  }

  /**
   * Starts a synchronisation. `isWhole`: reads every byte again on both servers, and makes everything the
   * same. `from`: the server whose files to keep if there is no copy yet. Returns null if it was started, otherwise the
   * reason why not.
   */
  sync(isWhole: boolean, from: string | null): string | null {
    const { settings, me, name } = this.#parts;
    if (from !== null && settings.sync !== 'full' && !isWhole)
      return `its \`sync\` is ${settings.sync}; add --whole`;
    if (from !== null && from !== me && this.#turn.role === 'serving' && this.#parts.note.read() !== null)
      return `both servers already have a copy, and the files on the ${me} take precedence because it is active. \`lockstep repository aside ${name}\` lists what was replaced`;
    if (from !== null) this.#first.from = from;
    if (isWhole) this.#inventory.forget();
    else this.#inventory.lookAnew();
    if (isWhole && this.#turn.role === 'serving') this.#whole.isOpen = true;
    this.#failures = 0;
    this.wake();
    return null;
  }

  /** Continues after an operator has fixed the problem. */
  async resume(how: 'known' | 'newFolder' | 'asItIs'): Promise<void> {
    const { folder, note } = this.#parts;
    if (how === 'newFolder') await folder.renew();
    const current = note.read();
    if (how === 'asItIs') await folder.setMark({ whole: current === null ? [] : [current.hash], begun: [] });
    this.#failures = 0;
    this.wake();
  }

  aside(): Promise<readonly SetAside[]> {
    return this.#parts.folder.aside();
  }

  /**
   * Reads a file that was set aside. Only listed files can be read, and only with their original permissions:
   * an operator who may restore files may not read others.
   */
  async readAside({ batch, path, rights }: AsidePlace): Promise<Content> {
    const { folder, me } = this.#parts;
    const isListed = (await folder.aside()).some(
      (one) => one.batch === batch && one.path === path && one.rights === rights,
    );
    if (!isListed) throw new Error(`no such file is set aside on the ${me}; \`aside\` lists those that are`);
    return folder.readAside(batch, path);
  }

  /** Restores a file that was set aside here or on the other server. The file that it replaces is set aside in turn. */
  async takeBack(place: AsidePlace, isHere: boolean): Promise<void> {
    const { folder, clock, questions, name, log } = this.#parts;
    // An earlier release would return any file it is asked for, so this server checks the request itself.
    const why =
      whyNoPath(place.path) ??
      (isBatch(place.batch) && isRights(place.rights) ? null : 'no such file is set aside');
    if (why !== null) throw new Error(why);
    const bytes = async (): Promise<Bytes> => {
      if (isHere) return (await this.readAside(place)).bytes;
      const answer = await questions.fetch(SUBJECTS.aside, { repository: name, ...place });
      if (answer.kind !== 'answered') throw new Error(answer.why);
      return answer.value;
    };
    const hash = (await folder.hold(null, await bytes())) ?? '';
    const row = { path: place.path, hash, size: 0, rights: place.rights };
    const links = this.#inventory.links;
    const whyNot =
      row.rights === LINK
        ? whyNoLink(row.path, await textOf(await folder.readHeld(hash)), (path) => links.get(path))
        : null;
    if (whyNot !== null) throw new Error(`that link is not copied: ${whyNot}`);
    await folder.place(row, { batch: batchAt(clock.wall()), former: 'foreign' }, true);
    await folder.settle();
    const from = isHere ? this.#parts.me : this.#parts.other;
    log.say({
      level: 'info',
      text: `Repository ${name}: ${place.path} was restored from the copy set aside on the ${from} (${place.batch})`,
    });
    this.wake();
  }

  take(offer: Offer): OfferAnswer {
    const worker = this.#follower();
    if (worker === null) return { state: 'coming', files: 0, bytes: 0, why: '' };
    const { answer, isNews } = worker.take(offer);
    if (isNews) this.wake();
    const { why } = this.#standstill;
    return why === null ? answer : { state: 'stopped', files: 0, bytes: 0, why };
  }

  /** Logs that the standby has set aside changes that were made there. The standby itself reports the event. */
  sayChangedThere(files: string): void {
    const { name, me, other, log } = this.#parts;
    log.say({
      level: 'warn',
      code: 'LS_REPOSITORY_ASIDE',
      text: repositoryFaults.LS_REPOSITORY_ASIDE({ name, files, me: other, other: me }),
    });
  }

  list(hash: string): Promise<Bytes | null> {
    return this.#parts.folder.list(hash);
  }

  /** Returns those of the contents that exist here. The receiver checks them against their hashes. */
  async *contents(hashes: readonly string[]): AsyncGenerator<{ hash: string; content: Content }> {
    const { folder } = this.#parts;
    const places = await this.#inventory.find(new Set(hashes));
    for (const hash of hashes) {
      const path = places.get(hash);
      const content =
        (path === undefined ? null : await folder.read(path).catch(() => null)) ??
        (await folder.readHeld(hash));
      if (content !== null) yield { hash, content };
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#turn.end();
    this.#next();
    this.#unwatch();
    await this.#running;
  }

  async #run(): Promise<void> {
    while (this.#hasMore()) {
      this.#isAsked = false;
      this.#next();
      const { clock, times } = this.#parts;
      const at = clock.wall();
      const ms = await this.#pass();
      if (ms === null) this.#show({ checkedAt: at });
      const restMs = ms === null ? times.scanInterval : Math.max(ms, this.#inventory.lookMs * REST_SHARE);
      this.#next = clock.after(restMs, () => this.wake());
      // A file that changes all the time does not cause passes more often than this.
      if (this.#hasMore() && ms !== 0)
        await this.#turn.rest(Math.min(restMs, times.settleTime / 2)).catch(() => undefined);
    }
  }

  #hasMore(): boolean {
    return this.#isAsked && !this.#isClosed;
  }

  async #pass(): Promise<number | null> {
    const turn = this.#turn;
    if (turn.role === 'waiting') {
      this.#show({ state: 'waits', text: 'is waiting for a server to become active' });
      return null;
    }
    try {
      this.#worker ??= this.#newWorker(turn);
      const ms = await this.#worker.pass();
      this.#goesOn();
      return ms;
    } catch (failure) {
      if (failure instanceof TurnOver || turn.isOver) {
        this.#isAsked = true;
        return 0;
      }
      return this.#fails(errorText(failure));
    }
  }

  #newWorker(turn: Turn): Worker {
    const { folder, clock, settings, questions, name } = this.#parts;
    const installer = new Installer({
      folder,
      inventory: this.#inventory,
      sync: () => (this.#whole.isOpen ? 'full' : settings.sync),
      clock,
      goOn: turn.goOn,
      fetchList: async (hash) => {
        const answer = await turn.of(questions.fetch(SUBJECTS.list, { repository: name, hash }));
        if (answer.kind !== 'answered') throw new Error(`the list can't be fetched: ${answer.why}`);
        return answer.value;
      },
      fetchFiles: async (hashes) => {
        const answer = await turn.of(questions.fetch(SUBJECTS.files, { repository: name, hashes }));
        if (answer.kind !== 'answered')
          throw new Error(`some of its files are only on the ${this.#parts.other}: ${answer.why}`);
        return answer.value;
      },
    });
    const parts = {
      ...this.#parts,
      inventory: this.#inventory,
      installer,
      turn,
      whole: this.#whole,
      first: this.#first,
      show: (news: Parameters<Show>[0]) => this.#show(news),
    };
    this.#coming = () => installer.coming;
    this.#unwatch();
    this.#unwatch = folder.watch(() => this.wake());
    return turn.role === 'serving' ? new Publisher(parts) : new Follower(parts);
  }

  #coming: () => RepositoryView['coming'] = () => ({ files: 0, bytes: 0 });

  /** Creates the follower if necessary, because an offer may arrive before the first pass in this role. */
  #follower(): Follower | null {
    if (this.#turn.role !== 'following') return null;
    this.#worker ??= this.#newWorker(this.#turn);
    return this.#worker instanceof Follower ? this.#worker : null;
  }

  readonly #show: Show = ({ list, different, ...news }) => {
    if (list !== undefined && list !== this.#list) {
      this.#list = list;
      this.#view = { ...this.#view, files: countOf(list), bytes: sizeOf(list) };
    }
    if (different !== undefined)
      this.#view = {
        ...this.#view,
        different: { count: different.length, paths: different.slice(0, SHOWN_MAX).map(({ path }) => path) },
      };
    this.#view = { ...this.#view, ...news };
  };

  #fails(why: string): number {
    this.#standstill.begin(why);
    const ms = AGAIN_MS[Math.min(this.#failures, AGAIN_MS.length - 1)] ?? 0;
    this.#failures += 1;
    return ms;
  }

  #goesOn(): void {
    this.#failures = 0;
    this.#standstill.end();
  }
}
