/** Starts the tasks of operators on the messages of queues. A task ends when this server stops being active. */
import type { Op } from '../../../core/broker/index.ts';
import type { BrokerPlugin, ConnectionContext } from '../../connections/index.ts';
import type { ReplicatedMetadata } from '../../metadata/index.ts';
import { MessageChange, type ChangeAction } from './message-change.ts';
import { MessageExport } from './message-export.ts';
import { MessageImport, type ImportHost, type ImportOptions } from './message-import.ts';
import { MessageSearch, type MessageChoice } from './message-search.ts';
import { MessageTally, TALLY_NOTES, type TalliedCommand, type TallyNote } from './message-tally.ts';

/** How long a batch waits while clients are slowed down, and how often it checks. */
const [WAIT_MS_MAX, CHECK_MS] = [1_000, 5] as const;
/** The count of an ended command stays this long, for a caller that did not get the response. */
const ENDED_NOTE_MS = 10 * 60_000;

type Deps = Pick<ImportHost, 'drops' | 'admission'> &
  Readonly<{ metadata: Pick<ReplicatedMetadata, 'read' | 'operation' | 'namesBelow'> }>;

export class QueueMessages implements BrokerPlugin {
  readonly inQuarantine = 'runs';
  /** Called when this server stops being active. */
  onEnded: (() => void) | null = null;
  /** Records a command that the previous active server had not finished. */
  onInterrupted: ((note: TallyNote) => Promise<void>) | null = null;
  /** The notes of the commands since this server became active. */
  readonly #tallies = new Set<string>();
  readonly #context: ConnectionContext;
  readonly #deps: Deps;
  /** Gives up waiting for each commit. A new set each time this server becomes active; null while it is not. */
  #pending: Set<(isCommitted: false) => void> | null = null;

  constructor(context: ConnectionContext, deps: Deps) {
    this.#context = context;
    this.#deps = deps;
  }

  begin(): void {
    this.#pending = new Set();
    this.#tallies.clear();
  }

  claimed(): void {
    if (this.onInterrupted !== null) void this.#reportInterrupted(this.onInterrupted);
  }

  end(): void {
    for (const giveUp of this.#pending ?? []) giveUp(false);
    this.#pending = null;
    this.onEnded?.();
  }

  /** Returns a function that returns true as long as this server stays active. */
  whileActive(): () => boolean {
    const pending = this.#pending;
    return () => pending !== null && pending === this.#pending;
  }

  startTally(command: TalliedCommand): MessageTally {
    const { broker, random } = this.#context;
    const tally = new MessageTally({ broker, ...this.#deps }, random.id(), command);
    this.#tallies.add(tally.note);
    return tally;
  }

  async storeTally(tally: MessageTally): Promise<void> {
    await this.#commit(() => tally.noteOps(), this.whileActive());
  }

  /** Call this when both servers have the command's event. */
  async endTally({ id, note, messages }: MessageTally): Promise<void> {
    if (this.#tallies.has(note) && (messages > 0 || this.committed(id) !== null))
      await this.#markRecorded(id);
    this.#tallies.delete(note);
  }

  /** Returns what a command has committed so far; null if that is not known. */
  committed(id: string): TallyNote | null {
    const text = this.#deps.metadata.read(TALLY_NOTES + id);
    return text === null ? null : (JSON.parse(text) as TallyNote); // Written by `MessageTally`.
  }

  /** The same, but only if the command has ended, on either server. */
  finalTally(id: string): TallyNote | null {
    return this.#pending === null || this.#tallies.has(TALLY_NOTES + id) ? null : this.committed(id);
  }

  search(choice: MessageChoice): MessageSearch {
    return new MessageSearch(this.#context, choice);
  }

  change(action: ChangeAction, choice: MessageChoice, tally?: MessageTally): MessageChange {
    return new MessageChange(this.#host(), action, this.search(choice), tally);
  }

  export(choice: MessageChoice): MessageExport {
    return new MessageExport(this.#context, this.search(choice));
  }

  import(options: ImportOptions): MessageImport {
    return new MessageImport(this.#host(), options);
  }

  async #reportInterrupted(report: (note: TallyNote) => Promise<void>): Promise<void> {
    const [{ metadata }, isActive] = [this.#deps, this.whileActive()];
    for (const id of await metadata.namesBelow(TALLY_NOTES)) {
      const note = this.finalTally(id);
      if (note === null || note.isRecorded === true || !isActive()) continue;
      await report(note);
      await this.#markRecorded(id);
    }
  }

  #markRecorded(id: string): Promise<boolean> {
    return this.#commit(() => {
      const note = this.committed(id);
      if (note === null) return [];
      const ended: TallyNote = { ...note, why: '', publicWhy: '', text: '', briefText: '', isRecorded: true };
      return [this.#deps.metadata.operation(TALLY_NOTES + id, JSON.stringify(ended), ENDED_NOTE_MS)];
    }, this.whileActive());
  }

  #host(): ImportHost {
    const isActive = this.whileActive();
    return {
      context: this.#context,
      isActive,
      ...this.#deps,
      commit: (decide) => this.#commit(decide, isActive),
    };
  }

  async #commit(decide: () => readonly Op[], isActive: () => boolean): Promise<boolean> {
    const context = this.#context;
    const { clock } = context;
    const end = clock.now() + WAIT_MS_MAX;
    while (isActive() && (context.isDraining() || (context.isThrottling() && clock.now() < end)))
      await new Promise<void>((resolve) => void clock.after(CHECK_MS, resolve));
    if (!isActive()) return false;
    return new Promise((resolve) => {
      this.#pending?.add(resolve);
      context.proposeExclusive(decide, () => {
        this.#pending?.delete(resolve);
        resolve(true);
      });
    });
  }
}
