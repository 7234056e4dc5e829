/**
 * The follower of a repository, on the standby: it moves the directory from one complete generation to the next.
 * It does nothing before the active server has made an offer, because both servers may be using the same
 * directory.
 */
import { isOfList, Settling, type Generation } from '../../core/repositories/index.ts';
import { repositoryFaults } from './faults.ts';
import { ownFiles } from './first-copy.ts';
import { NowhereLeft } from './installer.ts';
import { SUBJECTS, type ChangedThere, type Offer, type OfferAnswer, type PassParts } from './surroundings.ts';
import { namesText, standingText, uncopiedText } from './texts.ts';
import { unhurried } from './unhurried.ts';

/**
 * How many times longer files must be unchanged before the first copy, because an operator may still be
 * adding some.
 */
const FIRST_REST = 5;

type Outcome = Readonly<{ offer: Offer; state: OfferAnswer['state'] }> & Partial<OfferAnswer>;

export class Follower {
  readonly #parts: PassParts;
  readonly #settling: Settling;
  readonly #firstSettling: Settling;
  #offer: Offer | null = null;
  /** The result for that offer, which may not be the latest one. */
  #outcome: Outcome | null = null;

  constructor(parts: PassParts) {
    this.#parts = parts;
    this.#settling = new Settling(parts.times.settleTime);
    this.#firstSettling = new Settling(FIRST_REST * parts.times.settleTime);
  }

  /** `isNews`: the offer requires a pass. */
  take(offer: Offer): Readonly<{ answer: OfferAnswer; isNews: boolean }> {
    const isSame = this.#offer !== null && JSON.stringify(this.#offer) === JSON.stringify(offer);
    if (!isSame) this.#offer = offer;
    this.#parts.whole.isOpen = offer.isWhole;
    const outcome = this.#outcome?.offer === this.#offer ? this.#outcome : null;
    // This result is reported once. The active server then scans its directory and makes a new offer.
    if (outcome?.state === 'gone') this.#outcome = null;
    const { offer: _, ...news } = outcome ?? { offer, state: 'coming' as const };
    const answer = { ...this.#parts.installer.coming, why: '', ...news };
    return { answer, isNews: !isSame || outcome?.state === 'gone' };
  }

  /** Returns when to start the next pass; null to wait for an event. */
  async pass(): Promise<number | null> {
    const { folder, note, installer, turn, show, settings, other, times, name } = this.#parts;
    const offer = this.#offer;
    if (offer === null) {
      show(
        settings.sync === 'none' && note.read() === null
          ? { state: 'changed', text: uncopiedText(name, settings.sync, settings.path, other) }
          : { state: 'waits', text: `is waiting to hear from the ${other}` },
      );
      return null;
    }
    if (offer.sync !== settings.sync)
      throw new Error(
        `its \`sync\` is ${settings.sync} here and ${offer.sync} on the ${other}; use the same value on both`,
      );
    if ((await folder.word()) === offer.word) {
      this.#outcome = { offer, state: 'shared' };
      show({ state: 'shared', text: 'is the same directory on both servers, so nothing is copied' });
      return null;
    }
    turn.goOn();
    const current = note.read();
    if (current === null && offer.isFirst === true) return this.#compare(offer);
    const state = current === null ? 'settled' : await this.#follow(current);
    // The files to fetch are worked out from a directory that matches the list.
    if (state === 'unsettled') return times.settleTime / 2;
    if (offer.hash === current?.hash) this.#outcome = { offer, state: state === 'settled' ? 'held' : 'gone' };
    // The generation arrives separately from the offer. When it does, it wakes this repository.
    else if (offer.after === (current?.hash ?? null)) {
      const isHeld = await installer.hold(await installer.list(offer.hash));
      turn.goOn();
      this.#outcome = { offer, state: isHeld ? 'held' : 'gone' };
    }
    return null;
  }

  /** Compares the directories while there is no copy yet. This server's own files are not replaced. */
  async #compare(offer: Offer): Promise<number | null> {
    const { installer, first, show, times, questions, name, other, turn } = this.#parts;
    if (this.#outcome?.offer !== offer)
      show({ state: 'copying', text: `is being compared with the directory on the ${other}` });
    const list = await installer.list(offer.hash);
    first.there = list.size === 0 ? 'nothing' : 'files';
    const own = await ownFiles(this.#parts, this.#firstSettling, list);
    if (own === 'unsettled') return times.settleTime / 2;
    if (own === null) {
      const isHeld = await installer.hold(list);
      turn.goOn();
      this.#learn({ offer, state: isHeld ? 'held' : 'gone' });
      show(
        list.size === 0
          ? { state: 'empty', text: 'has no files yet' }
          : { state: 'copying', text: `is receiving files from the ${other}` },
      );
      return null;
    }
    show({ state: 'waits', text: `has files of its own: ${own.why}` });
    const news = this.#learn({ offer, state: 'other', ...own });
    // The active server asks only once, so this one has to report later changes.
    if (news) void questions.ask(SUBJECTS.look, { repository: name });
    return null;
  }

  /** Records the result. True if it differs from the last one reported for this offer. */
  #learn(outcome: Outcome): boolean {
    const former = this.#outcome;
    this.#outcome = outcome;
    return former?.offer === outcome.offer && former.list !== outcome.list;
  }

  /**
   * Brings the directory to the current generation. `unsettled`: something here is still changing. `behind`:
   * a file that is missing here has changed on the active server too, which will offer the next generation.
   */
  async #follow(current: Generation): Promise<'settled' | 'unsettled' | 'behind'> {
    try {
      return (await this.#brought(current)) ? 'settled' : 'unsettled';
    } catch (failure) {
      if (failure instanceof NowhereLeft) return 'behind';
      throw failure;
    }
  }

  async #brought(current: Generation): Promise<boolean> {
    const { folder, inventory, installer, turn, show, clock, name, log, settings } = this.#parts;
    const mark = await folder.mark();
    const list = await installer.list(current.hash);
    const changes = (await inventory.differences(list)).filter(isOfList);
    const isNew = !mark.whole.includes(current.hash);
    const finished = isNew ? changes : await unhurried(this.#settling.finished(changes, clock.now()), clock);
    show({ generation: current.number, list, different: changes });
    if (isNew || finished.length > 0) {
      if (isNew) show({ state: 'copying', text: `is being updated to generation ${current.number}` });
      const { foreign } = await installer.install(current.hash, list, finished);
      this.#settling.taken();
      if (foreign.length > 0) this.#tellForeign(foreign);
      if (isNew) {
        await folder.tidy([current.hash]);
        log.say({ level: 'info', text: `Repository ${name}: generation ${current.number} is in place here` });
      }
    }
    const hasWorked = isNew || finished.length > 0;
    const left = hasWorked
      ? await inventory.read((await inventory.differences(list)).filter(isOfList), turn.goOn)
      : changes;
    show({
      state: left.length === 0 ? 'alike' : 'changed',
      text: standingText(name, settings.sync, left.length),
      different: left,
    });
    return finished.length === changes.length;
  }

  #tellForeign(paths: readonly string[]): void {
    const { name, me, other, log, tell, questions } = this.#parts;
    const files = namesText(paths);
    log.say({
      level: 'warn',
      code: 'LS_REPOSITORY_ASIDE',
      text: repositoryFaults.LS_REPOSITORY_ASIDE({ name, files, me, other }),
    });
    tell({ type: 'aside', fields: { repository: name, files } });
    // Operators may look for a change in the log of either server. An earlier release does not understand
    // this request.
    void questions.ask(SUBJECTS.changed, { repository: name, files } satisfies ChangedThere);
  }
}
