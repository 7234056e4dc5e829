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

type Deps = Required<Pick<ImportHost, 'drops' | 'admission'>> &
  Readonly<{ metadata: Pick<ReplicatedMetadata, 'read' | 'operation' | 'namesBelow'> }>;

export class QueueMessages implements BrokerPlugin {
  /** Called when this server stops being active. */
  onEnded: (() => void) | null = null;
  /** Records a command that the previous active server had not finished. */
  onInterrupted: ((note: TallyNote) => Promise<void>) | null = null;
  /** The notes of the commands since this server became active. */
  readonly #tallies = new Set<string>();
  /** The notes that this server has found when it became active, by their IDs. */
  readonly #interrupted = new Map<string, string>();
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
    this.#interrupted.clear();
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

  /** Call this when both servers have the command's event. */
  async endTally({ note, messages }: MessageTally): Promise<void> {
    if (messages > 0 && this.#tallies.has(note)) await this.#removeNote(note);
    this.#tallies.delete(note);
  }

  /** Returns what a command of the previous active server had committed. Null if nothing, or if it had ended. */
  interrupted(id: string): TallyNote | null {
    if (this.#pending === null || this.#tallies.has(TALLY_NOTES + id)) return null;
    const text = this.#interrupted.get(id) ?? this.#deps.metadata.read(TALLY_NOTES + id);
    return text === null ? null : (JSON.parse(text) as TallyNote); // Written by `MessageTally`.
  }

  search(choice: MessageChoice): MessageSearch {
    return new MessageSearch(this.#context, choice);
  }

  /** To return dead letters, move them to their queue. */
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
      const note = this.interrupted(id);
      if (note === null || !isActive()) continue;
      this.#interrupted.set(id, JSON.stringify(note));
      await report(note);
      await this.#removeNote(TALLY_NOTES + id);
    }
  }

  #removeNote(note: string): Promise<boolean> {
    return this.#commit(() => [this.#deps.metadata.operation(note, '', null)], this.whileActive());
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
