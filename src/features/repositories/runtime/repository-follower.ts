/**
 * The follower of a repository, on the standby: it moves the directory from one complete generation to the next.
 * It does nothing before the active server has made an offer, because both servers may be using the same
 * directory.
 */
import { turnsOf } from '../../../base/index.ts';
import { concernsManifest, ChangeDebouncer, type Generation } from '../core/index.ts';
import { repositoryErrors } from './errors.ts';
import { ownFiles } from './first-copy.ts';
import { ContentLostError } from './installer.ts';
import {
  REPOSITORY_SUBJECTS,
  type StandbyChanges,
  type SyncOffer,
  type OfferResponse,
  type PassDeps,
} from './repository-context.ts';
import { pathsText, syncStateText, uncopiedText } from './format.ts';

/**
 * How many times longer files must be unchanged before the first copy, because an operator may still be
 * adding some.
 */
const FIRST_COPY_DEBOUNCE_FACTOR = 5;

type Outcome = Readonly<{ offer: SyncOffer; state: OfferResponse['state'] }> & Partial<OfferResponse>;

export class RepositoryFollower {
  readonly #deps: PassDeps;
  readonly #debouncer: ChangeDebouncer;
  readonly #firstCopyDebouncer: ChangeDebouncer;
  #offer: SyncOffer | null = null;
  /** The result for that offer, which may not be the latest one. */
  #outcome: Outcome | null = null;

  constructor(deps: PassDeps) {
    this.#deps = deps;
    this.#debouncer = new ChangeDebouncer(deps.times.settleTime);
    this.#firstCopyDebouncer = new ChangeDebouncer(FIRST_COPY_DEBOUNCE_FACTOR * deps.times.settleTime);
  }

  /** `hasChanged`: the offer requires a pass. */
  onOffer(offer: SyncOffer): Readonly<{ response: OfferResponse; hasChanged: boolean }> {
    const isSame = this.#offer !== null && JSON.stringify(this.#offer) === JSON.stringify(offer);
    if (!isSame) this.#offer = offer;
    this.#deps.fullSync.isOpen = offer.isWhole;
    const outcome = this.#outcome?.offer === this.#offer ? this.#outcome : null;
    // This result is reported once. The active server then scans its directory and makes a new offer.
    if (outcome?.state === 'gone') this.#outcome = null;
    const { offer: _, ...news } = outcome ?? { offer, state: 'coming' as const };
    const response = { ...this.#deps.installer.coming, why: '', ...news };
    return { response, hasChanged: !isSame || outcome?.state === 'gone' };
  }

  /** Returns when to start the next pass; null to wait for an event. */
  async pass(): Promise<number | null> {
    const { directory, generationStore, installer, task, updateView, settings, other, times, name } =
      this.#deps;
    const offer = this.#offer;
    if (offer === null) {
      updateView(
        settings.sync === 'none' && generationStore.read() === null
          ? { state: 'changed', text: uncopiedText(name, settings.sync, settings.path, other) }
          : { state: 'waits', text: `is waiting to hear from the ${other}` },
      );
      return null;
    }
    if (offer.sync !== settings.sync)
      throw new Error(
        `its \`sync\` is ${settings.sync} here and ${offer.sync} on the ${other}; use the same value on both`,
      );
    if ((await directory.token()) === offer.word) {
      this.#outcome = { offer, state: 'shared' };
      updateView({ state: 'shared', text: 'is the same directory on both servers, so nothing is copied' });
      return null;
    }
    task.throwIfEnded();
    const current = generationStore.read();
    if (current === null && offer.isFirst === true) return this.#compare(offer);
    const state = current === null ? 'settled' : await this.#follow(current);
    // The files to fetch are worked out from a directory that matches the list.
    if (state === 'unsettled') return times.settleTime / 2;
    if (offer.hash === current?.hash) this.#outcome = { offer, state: state === 'settled' ? 'held' : 'gone' };
    // The generation arrives separately from the offer. When it does, it wakes this repository.
    else if (offer.after === (current?.hash ?? null)) {
      const isHeld = await installer.stage(await installer.list(offer.hash));
      task.throwIfEnded();
      this.#outcome = { offer, state: isHeld ? 'held' : 'gone' };
    }
    return null;
  }

  /** Compares the directories while there is no copy yet. This server's own files are not replaced. */
  async #compare(offer: SyncOffer): Promise<number | null> {
    const { installer, first, updateView, times, rpc, name, other, task } = this.#deps;
    if (this.#outcome?.offer !== offer)
      updateView({ state: 'copying', text: `is being compared with the directory on the ${other}` });
    const list = await installer.list(offer.hash);
    first.there = list.size === 0 ? 'nothing' : 'files';
    const own = await ownFiles(this.#deps, this.#firstCopyDebouncer, list);
    if (own === 'unsettled') return times.settleTime / 2;
    if (own === null) {
      const isHeld = await installer.stage(list);
      task.throwIfEnded();
      this.#recordOutcome({ offer, state: isHeld ? 'held' : 'gone' });
      updateView(
        list.size === 0
          ? { state: 'empty', text: 'has no files yet' }
          : { state: 'copying', text: `is receiving files from the ${other}` },
      );
      return null;
    }
    updateView({ state: 'waits', text: `has files of its own: ${own.why}` });
    const news = this.#recordOutcome({ offer, state: 'other', ...own });
    // The active server asks only once, so this one has to report later changes.
    if (news) void rpc.request(REPOSITORY_SUBJECTS.look, { repository: name });
    return null;
  }

  /** Records the result. True if it differs from the last one reported for this offer. */
  #recordOutcome(outcome: Outcome): boolean {
    const previous = this.#outcome;
    this.#outcome = outcome;
    return previous?.offer === outcome.offer && previous.list !== outcome.list;
  }

  /**
   * Brings the directory to the current generation. `unsettled`: something here is still changing. `behind`:
   * a file that is missing here has changed on the active server too, which will offer the next generation.
   */
  async #follow(current: Generation): Promise<'settled' | 'unsettled' | 'behind'> {
    try {
      return (await this.#catchUp(current)) ? 'settled' : 'unsettled';
    } catch (failure) {
      if (failure instanceof ContentLostError) return 'behind';
      throw failure;
    }
  }

  async #catchUp(current: Generation): Promise<boolean> {
    const { directory, inventory, installer, task, updateView, clock, name, log, settings } = this.#deps;
    const marker = await directory.marker();
    const list = await installer.list(current.hash);
    const changes = (await inventory.differences(list)).filter(concernsManifest);
    const isNew = !marker.whole.includes(current.hash);
    const finished = isNew
      ? changes
      : await turnsOf(clock).run(this.#debouncer.stableChanges(changes, clock.now()));
    updateView({ generation: current.number, list, different: changes });
    if (isNew || finished.length > 0) {
      if (isNew) updateView({ state: 'copying', text: `is being updated to generation ${current.number}` });
      const { foreign } = await installer.install(current.hash, list, finished);
      this.#debouncer.reset();
      if (foreign.length > 0) this.#reportForeignChanges(foreign);
      if (isNew) {
        await directory.cleanUp([current.hash]);
        log.write({
          level: 'info',
          text: `Repository ${name}: generation ${current.number} is in place here`,
        });
      }
    }
    const hasWorked = isNew || finished.length > 0;
    const left = hasWorked
      ? await inventory.read((await inventory.differences(list)).filter(concernsManifest), task.throwIfEnded)
      : changes;
    updateView({
      state: left.length === 0 ? 'alike' : 'changed',
      text: syncStateText(name, settings.sync, left.length),
      different: left,
    });
    return finished.length === changes.length;
  }

  #reportForeignChanges(paths: readonly string[]): void {
    const { name, me, other, log, emit, rpc } = this.#deps;
    const files = pathsText(paths);
    log.write({
      level: 'warn',
      code: 'LS_REPOSITORY_ASIDE',
      text: repositoryErrors.LS_REPOSITORY_ASIDE({ name, files, me, other }),
    });
    emit({ type: 'aside', fields: { repository: name, files } });
    // Operators may look for a change in the log of either server.
    void rpc.request(REPOSITORY_SUBJECTS.changed, { repository: name, files } satisfies StandbyChanges);
  }
}
