/**
 * The publisher of a repository, on the active server, whose directory takes precedence. Changes are first offered
 * to the other server. They become a generation only once that server holds every byte of them, so the metadata never
 * names anything that one server is missing.
 */
import { turnsOf, bytesText, pluralText } from '../../../base/index.ts';
import {
  manifestFileCount,
  isDirectoryPath,
  concernsManifest,
  EMPTY_MANIFEST,
  nextManifest,
  ChangeDebouncer,
  manifestBytes,
  type Difference,
  type Manifest,
  type Generation,
} from '../core/index.ts';
import { fillFromPeer, hasOwnFiles, undecidedText } from './first-copy.ts';
import { enforceRepositoryLimits } from './limits.ts';
import {
  REPOSITORY_SUBJECTS,
  type SyncOffer,
  type OfferResponse,
  type PassDeps,
} from './repository-context.ts';
import { syncStateText, uncopiedText } from './format.ts';

const OFFER_BACKOFF_MS = [20, 50, 100, 250, 500] as const;
/** How often this server asks whether a repository that has stopped on the other server is working again. */
const STOPPED_MS = 5_000;
/** Timers may fire a moment early. */
const SLACK_MS = 5;

/**
 * `nobody`: there is no connection. `unknown`, `refused`: the other server has no repositories, or not
 * this one.
 */
type OfferResult = Readonly<
  Omit<OfferResponse, 'state'> & { state: OfferResponse['state'] | 'nobody' | 'unknown' | 'refused' }
>;
const NO_DETAILS = { files: 0, bytes: 0, why: '' } as const;

export class RepositoryPublisher {
  readonly #deps: PassDeps;
  readonly #debouncer: ChangeDebouncer;
  /** The list that the other server is known to have. */
  #peerManifestHash: string | null = null;
  /** How often in a row the directory had changed before the other server had everything. */
  #staleOffers = 0;

  constructor(deps: PassDeps) {
    this.#deps = deps;
    this.#debouncer = new ChangeDebouncer(deps.times.settleTime);
  }

  /** Returns when to start the next pass; null to wait for an event. */
  async pass(): Promise<number | null> {
    const {
      directory,
      generationStore,
      inventory,
      installer,
      task,
      updateView,
      clock,
      settings,
      fullSync,
      name,
    } = this.#deps;
    const marker = await directory.marker();
    const current = generationStore.read();
    const isComplete = current === null || marker.whole.includes(current.hash);
    // If the list of a complete directory is lost, everything is offered again.
    const list =
      (await inventory.list(current?.hash ?? null)) ??
      (isComplete ? EMPTY_MANIFEST : await installer.list(current.hash));
    if (!isComplete) await this.#complete(current, list);

    const scanStart = clock.now();
    const changes = await inventory.differences(list);
    // Checks the mark again, because a disk that was unmounted in the meantime has no files either.
    await directory.marker();
    task.throwIfEnded();
    const sync = fullSync.isOpen ? 'full' : settings.sync;
    if (sync === 'full') enforceRepositoryLimits(inventory.files);
    const finished = await turnsOf(clock).run(this.#debouncer.stableChanges(changes, clock.now(), scanStart));
    const read = await inventory.read(finished, task.throwIfEnded);
    const next = await turnsOf(clock).run(nextManifest(sync, list, read));
    const unfinished = finished.length < changes.length ? this.#debouncer.remainingMs + SLACK_MS : null;
    // If something is still changing, the other files have not been read yet.
    const different = (unfinished === null ? read : changes).filter(concernsManifest);
    // Without a copy, there is nothing that the files could differ from.
    updateView({ generation: current?.number ?? 0, list, different: current === null ? [] : different });
    if (current === null && sync === 'full') {
      const isEmpty = marker.isFilling === true || inventory.files.size === 0;
      if (isEmpty || next !== null)
        return this.#first(isEmpty ? EMPTY_MANIFEST : (next ?? EMPTY_MANIFEST), read);
    }
    if (next === null && current === null) {
      this.#showUncopied(filesIn(changes));
      return unfinished;
    }
    if (next !== null) enforceRepositoryLimits(next);
    const hash = next === null ? (current?.hash ?? '') : await inventory.storeManifest(next);
    if (next === null && this.#peerManifestHash === hash && !fullSync.isOpen) {
      if (unfinished === null)
        updateView({
          state: different.length === 0 ? 'alike' : 'changed',
          text: syncStateText(name, settings.sync, different.length),
        });
      return unfinished;
    }
    const { state } = await this.#sendOffer(hash, next === null ? 0 : filesIn(read));
    if (state !== 'held') return this.#retryDelayFor(state) ?? unfinished;
    this.#staleOffers = 0;
    this.#peerManifestHash = hash;
    if (next === null) fullSync.isOpen = false;
    else await this.#publish(next, hash, read);
    // Anything that has changed in the meantime belongs to the next generation.
    return 0;
  }

  /** Makes the first copy. `own`: the files of this directory. */
  async #first(own: Manifest, read: readonly Difference[]): Promise<number | null> {
    const { inventory, installer, first, settings, fullSync, me, other, name, log, times } = this.#deps;
    // With `sync` other than `full`, the operator has ordered this single copy, and means the active server's files.
    const from = first.from ?? (settings.sync === 'full' ? null : me);
    const isEmpty = own.size === 0;
    const hash = await inventory.storeManifest(own);
    const response = await this.#sendOffer(hash, filesIn(read), isEmpty || from !== me);
    const { state } = response;
    if (state === 'other') {
      first.there = 'files';
      if (from !== other && (await hasOwnFiles(this.#deps)))
        throw new Error(undecidedText(name, response.why));
      const isFilled = await fillFromPeer(this.#deps, installer, response, from === other);
      if (!isFilled) return times.settleTime;
      log.write({
        level: 'info',
        text: `Repository ${name}: this directory now has the files from the ${other} (${pluralText(response.files, 'file')})`,
      });
      return 0;
    }
    if (['unknown', 'refused', 'shared'].includes(state)) first.there = 'nothing';
    if (state !== 'held') return this.#retryDelayFor(state);
    this.#staleOffers = 0;
    if (!isEmpty) {
      this.#peerManifestHash = hash;
      await this.#publish(own, hash, read);
      return 0;
    }
    first.there = 'nothing';
    fullSync.isOpen = false;
    this.#showUncopied(0);
    return null;
  }

  #showUncopied(changes: number): void {
    const { updateView, settings, name, other } = this.#deps;
    if (changes === 0 || settings.sync === 'none')
      updateView({
        state: changes === 0 ? 'empty' : 'changed',
        text: uncopiedText(name, settings.sync, settings.path, other),
      });
    else
      updateView({
        state: 'changed',
        text: `will be copied when it stops changing: ${pluralText(changes, 'file is', 'files are')} new`,
      });
  }

  /** Returns when to make an offer again that the other server does not hold; null to wait for an event. */
  #retryDelayFor(state: OfferResult['state']): number | null {
    const { scanInterval, settleTime } = this.#deps.times;
    this.#staleOffers = state === 'gone' ? this.#staleOffers + 1 : 0;
    if (state === 'gone') return Math.min(scanInterval, (settleTime / 4) * 2 ** this.#staleOffers);
    return state === 'stopped' || state === 'refused' ? STOPPED_MS : null;
  }

  /** Completes a generation, because a takeover came before all its files were in place here. */
  async #complete(current: Generation, list: Manifest): Promise<void> {
    const { inventory, installer, name, log } = this.#deps;
    // Contents that neither server has can't be recovered. The local file is then kept.
    await installer.install(current.hash, list, await inventory.differences(list), 'leave');
    log.write({ level: 'info', text: `Repository ${name}: generation ${current.number} is complete here` });
  }

  async #sendOffer(hash: string, changes: number, isFirst = false): Promise<OfferResult> {
    const { rpc, task, updateView, name, generationStore, settings, directory, other, newId, fullSync } =
      this.#deps;
    const waiting =
      changes === 0 ? '' : `: ${pluralText(changes, 'change is pending', 'changes are pending')}`;
    if (task.peer === null) {
      updateView({ state: 'waits', text: `is waiting for the ${other}, which is not connected${waiting}` });
      return { ...NO_DETAILS, state: 'nobody' };
    }
    const word = newId();
    await directory.writeToken(word);
    const after = generationStore.read()?.hash ?? null;
    const offer: SyncOffer = {
      repository: name,
      sync: settings.sync,
      hash,
      after,
      word,
      isWhole: fullSync.isOpen,
      ...(isFirst ? { isFirst } : {}),
    };
    for (let round = 0; ; round += 1) {
      const response = await task.race(rpc.request(REPOSITORY_SUBJECTS.offer, offer));
      if (response.kind !== 'answered') {
        updateView({ state: 'waits', text: `is waiting for the ${other}: ${response.why}${waiting}` });
        return { ...NO_DETAILS, state: response.kind === 'silent' ? 'stopped' : response.kind };
      }
      // The cast is safe: the answer comes from the same program on the other server.
      const found = response.value as OfferResponse;
      const { state, files, bytes, why } = found;
      if (state === 'shared')
        updateView({ state, text: 'is the same directory on both servers, so nothing is copied' });
      if (state === 'stopped')
        updateView({ state: 'waits', text: `has stopped on the ${other}: ${why}${waiting}` });
      if (state !== 'coming') return found;
      updateView({
        state: 'copying',
        text:
          isFirst && files === 0
            ? `is being compared with the directory on the ${other}`
            : `has ${pluralText(files, 'file')} (${bytesText(bytes)}) left to copy`,
      });
      await task.sleep(OFFER_BACKOFF_MS[Math.min(round, OFFER_BACKOFF_MS.length - 1)] ?? 500);
    }
  }

  /** Publishes a list that the other server holds completely. `read`: the changes in it that were made here. */
  async #publish(list: Manifest, hash: string, read: readonly Difference[]): Promise<void> {
    const { directory, generationStore, task, updateView, name, log, me, settings } = this.#deps;
    // The directory must still match the list after a power failure. Otherwise, lost files would count as removed.
    await directory.flush(read.flatMap(({ path }) => (isDirectoryPath(path) ? [] : [path])));
    const current = generationStore.read();
    const next: Generation = { number: (current?.number ?? 0) + 1, hash, by: me };
    // A crash may leave the metadata at either generation, and this directory had all of both.
    await directory.setMarker({ whole: [...(current === null ? [] : [current.hash]), next.hash], begun: [] });
    task.throwIfEnded();
    await task.race(new Promise<void>((done) => generationStore.write(next, done)));
    await directory.setMarker({ whole: [next.hash], begun: [] });
    this.#debouncer.reset();
    await directory.cleanUp([next.hash]);
    updateView({
      generation: next.number,
      list,
      different: [],
      state: 'alike',
      text: syncStateText(name, settings.sync, 0),
    });
    log.write({
      level: 'info',
      text: `Repository ${name}: generation ${next.number} is on both servers (${pluralText(manifestFileCount(list), 'file', 'files')}, ${bytesText(manifestBytes(list))})`,
    });
  }
}

const filesIn = (changes: readonly Difference[]): number =>
  changes.filter(({ path }) => !isDirectoryPath(path)).length;
