/**
 * The publisher of a repository, on the active server, whose directory takes precedence. Changes are first offered
 * to the other server. They become a generation only once that server holds every byte of them, so the metadata never
 * names anything that one server is missing.
 */
import { bytesText } from '../../base/index.ts';
import {
  countOf,
  isFolder,
  isOfList,
  NOTHING,
  nextList,
  Settling,
  sizeOf,
  type Difference,
  type FileList,
  type Generation,
} from '../../core/repositories/index.ts';
import { fill, hasOwnFiles, undecidedText } from './first-copy.ts';
import { refuseTooMuch } from './limits.ts';
import { SUBJECTS, type Offer, type OfferAnswer, type PassParts } from './surroundings.ts';
import { countText, standingText, uncopiedText } from './texts.ts';
import { unhurried } from './unhurried.ts';

const ASK_MS = [20, 50, 100, 250, 500] as const;
/** How often this server asks whether a repository that has stopped on the other server is working again. */
const STOPPED_MS = 5_000;
/** Timers may fire a moment early. */
const SLACK_MS = 5;

/**
 * `nobody`: there is no connection. `unknown`, `refused`: the other server does not know repositories, or not
 * this one.
 */
type Offered = Readonly<
  Omit<OfferAnswer, 'state'> & { state: OfferAnswer['state'] | 'nobody' | 'unknown' | 'refused' }
>;
const NOTHING_SAID = { files: 0, bytes: 0, why: '' } as const;

export class Publisher {
  readonly #parts: PassParts;
  readonly #settling: Settling;
  /** The list that the other server is known to have. */
  #there: string | null = null;
  /** How often in a row the directory had changed before the other server had everything. */
  #gone = 0;

  constructor(parts: PassParts) {
    this.#parts = parts;
    this.#settling = new Settling(parts.times.settleTime);
  }

  /** Returns when to start the next pass; null to wait for an event. */
  async pass(): Promise<number | null> {
    const { folder, note, inventory, installer, turn, show, clock, settings, whole, name } = this.#parts;
    const mark = await folder.mark();
    const current = note.read();
    const isComplete = current === null || mark.whole.includes(current.hash);
    // If the list of a complete directory is lost, everything is offered again.
    const list =
      (await inventory.list(current?.hash ?? null)) ??
      (isComplete ? NOTHING : await installer.list(current.hash));
    if (!isComplete) await this.#complete(current, list);

    const changes = await inventory.differences(list);
    // Checks the mark again, because a disk that was unmounted in the meantime has no files either.
    await folder.mark();
    turn.goOn();
    const sync = whole.isOpen ? 'full' : settings.sync;
    if (sync === 'full') refuseTooMuch(inventory.files);
    const finished = await unhurried(this.#settling.finished(changes, clock.now()), clock);
    const read = await inventory.read(finished, turn.goOn);
    const next = await unhurried(nextList(sync, list, read), clock);
    const unfinished = finished.length < changes.length ? this.#settling.restMs + SLACK_MS : null;
    // If something is still changing, the other files have not been read yet.
    const different = (unfinished === null ? read : changes).filter(isOfList);
    // Without a copy, there is nothing that the files could differ from.
    show({ generation: current?.number ?? 0, list, different: current === null ? [] : different });
    if (current === null && sync === 'full') {
      const isEmpty = mark.isFilling === true || inventory.files.size === 0;
      if (isEmpty || next !== null) return this.#first(isEmpty ? NOTHING : (next ?? NOTHING), read);
    }
    if (next === null && current === null) {
      this.#showUncopied(filesIn(changes));
      return unfinished;
    }
    if (next !== null) refuseTooMuch(next);
    const hash = next === null ? (current?.hash ?? '') : await inventory.keep(next);
    if (next === null && this.#there === hash && !whole.isOpen) {
      if (unfinished === null)
        show({
          state: different.length === 0 ? 'alike' : 'changed',
          text: standingText(name, settings.sync, different.length),
        });
      return unfinished;
    }
    const { state } = await this.#offered(hash, next === null ? 0 : filesIn(read));
    if (state !== 'held') return this.#laterFor(state) ?? unfinished;
    this.#gone = 0;
    this.#there = hash;
    if (next === null) whole.isOpen = false;
    else await this.#publish(next, hash, read);
    // Anything that has changed in the meantime belongs to the next generation.
    return 0;
  }

  /** Makes the first copy. `own`: the files of this directory. */
  async #first(own: FileList, read: readonly Difference[]): Promise<number | null> {
    const { inventory, installer, first, settings, whole, me, other, name, log, times } = this.#parts;
    // With `sync` other than `full`, the operator has ordered this single copy, and means the active server's files.
    const from = first.from ?? (settings.sync === 'full' ? null : me);
    const isEmpty = own.size === 0;
    const hash = await inventory.keep(own);
    const answer = await this.#offered(hash, filesIn(read), isEmpty || from !== me);
    const { state } = answer;
    if (state === 'other') {
      first.there = 'files';
      if (from !== other && (await hasOwnFiles(this.#parts)))
        throw new Error(undecidedText(name, answer.why));
      const isFilled = await fill(this.#parts, installer, answer, from === other);
      if (!isFilled) return times.settleTime;
      log.say({
        level: 'info',
        text: `Repository ${name}: this directory now has the files from the ${other} (${countText(answer.files, 'file', 'files')})`,
      });
      return 0;
    }
    if (['unknown', 'refused', 'shared'].includes(state)) first.there = 'nothing';
    if (state !== 'held') return this.#laterFor(state);
    this.#gone = 0;
    if (!isEmpty) {
      this.#there = hash;
      await this.#publish(own, hash, read);
      return 0;
    }
    first.there = 'nothing';
    whole.isOpen = false;
    this.#showUncopied(0);
    return null;
  }

  #showUncopied(changes: number): void {
    const { show, settings, name, other } = this.#parts;
    if (changes === 0 || settings.sync === 'none')
      show({
        state: changes === 0 ? 'empty' : 'changed',
        text: uncopiedText(name, settings.sync, settings.path, other),
      });
    else
      show({
        state: 'changed',
        text: `will be copied when it stops changing: ${countText(changes, 'file is', 'files are')} new`,
      });
  }

  /** Returns when to make an offer again that the other server does not hold; null to wait for an event. */
  #laterFor(state: Offered['state']): number | null {
    const { scanInterval, settleTime } = this.#parts.times;
    this.#gone = state === 'gone' ? this.#gone + 1 : 0;
    if (state === 'gone') return Math.min(scanInterval, (settleTime / 4) * 2 ** this.#gone);
    return state === 'stopped' || state === 'refused' ? STOPPED_MS : null;
  }

  /** Completes a generation, because a takeover came before all its files were in place here. */
  async #complete(current: Generation, list: FileList): Promise<void> {
    const { inventory, installer, name, log } = this.#parts;
    // Contents that neither server has can't be recovered. The local file is then kept.
    await installer.install(current.hash, list, await inventory.differences(list), 'leave');
    log.say({ level: 'info', text: `Repository ${name}: generation ${current.number} is complete here` });
  }

  async #offered(hash: string, changes: number, isFirst = false): Promise<Offered> {
    const { questions, turn, show, name, note, settings, folder, other, newId, whole } = this.#parts;
    const waiting =
      changes === 0 ? '' : `: ${countText(changes, 'change is pending', 'changes are pending')}`;
    if (turn.peer === null) {
      show({ state: 'waits', text: `is waiting for the ${other}, which is not connected${waiting}` });
      return { ...NOTHING_SAID, state: 'nobody' };
    }
    const word = newId();
    await folder.leaveWord(word);
    const after = note.read()?.hash ?? null;
    const offer: Offer = {
      repository: name,
      sync: settings.sync,
      hash,
      after,
      word,
      isWhole: whole.isOpen,
      ...(isFirst ? { isFirst } : {}),
    };
    for (let round = 0; ; round += 1) {
      const answer = await turn.of(questions.ask(SUBJECTS.offer, offer));
      if (answer.kind !== 'answered') {
        show({ state: 'waits', text: `is waiting for the ${other}: ${answer.why}${waiting}` });
        return { ...NOTHING_SAID, state: answer.kind === 'silent' ? 'stopped' : answer.kind };
      }
      // The cast is safe: the answer comes from the same program on the other server.
      const found = answer.value as OfferAnswer;
      const { state, files, bytes, why } = found;
      if (state === 'shared')
        show({ state, text: 'is the same directory on both servers, so nothing is copied' });
      if (state === 'stopped')
        show({ state: 'waits', text: `has stopped on the ${other}: ${why}${waiting}` });
      if (state !== 'coming') return found;
      show({
        state: 'copying',
        text:
          isFirst && files === 0
            ? `is being compared with the directory on the ${other}`
            : `has ${countText(files, 'file', 'files')} (${bytesText(bytes)}) left to copy`,
      });
      await turn.rest(ASK_MS[Math.min(round, ASK_MS.length - 1)] ?? 500);
    }
  }

  /** Publishes a list that the other server holds completely. `read`: the changes in it that were made here. */
  async #publish(list: FileList, hash: string, read: readonly Difference[]): Promise<void> {
    const { folder, note, turn, show, name, log, me, settings } = this.#parts;
    // The directory must still match the list after a power failure. Otherwise, lost files would count as removed.
    await folder.settle(read.flatMap(({ path }) => (isFolder(path) ? [] : [path])));
    const current = note.read();
    const next: Generation = { number: (current?.number ?? 0) + 1, hash, by: me };
    // A crash may leave the metadata at either generation, and this directory had all of both.
    await folder.setMark({ whole: [...(current === null ? [] : [current.hash]), next.hash], begun: [] });
    turn.goOn();
    await turn.of(new Promise<void>((done) => note.write(next, done)));
    await folder.setMark({ whole: [next.hash], begun: [] });
    this.#settling.taken();
    await folder.tidy([next.hash]);
    show({
      generation: next.number,
      list,
      different: [],
      state: 'alike',
      text: standingText(name, settings.sync, 0),
    });
    log.say({
      level: 'info',
      text: `Repository ${name}: generation ${next.number} is on both servers (${countText(countOf(list), 'file', 'files')}, ${bytesText(sizeOf(list))})`,
    });
  }
}

const filesIn = (changes: readonly Difference[]): number =>
  changes.filter(({ path }) => !isFolder(path)).length;
