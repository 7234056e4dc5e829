/**
 * Gives existing queues the settings that they must have, also after an upgrade has changed a default. Clients are served
 * meanwhile. `QueueDeclarer` looks after the queues of the profile.
 */
import { sourceQueueOf, turnsOf, type Cancel, type SlicedWork } from '../../base/index.ts';
import { isDeadLetterQueue, type DeclaredQueueView, type Op } from '../../core/broker/index.ts';
import type { BrokerPlugin, ConnectionContext } from '../connections/index.ts';
import type { SettingsResolver } from './settings-resolver.ts';
import { hasSameSettings } from './stored-settings.ts';

const SWEEP_MS = 5_000;
const RESOLVE_STEPS = 20;
/** The number of queues whose changes share an entry. */
const BATCH_MAX = 50;

export type SettingsSweepDeps = Readonly<{
  resolver: SettingsResolver;
  isInProfile: (name: string) => boolean;
  /** As in `QueueDeclarer`. */
  redeclare: () => Promise<void>;
}>;

export class SettingsSweep implements BrokerPlugin {
  readonly #deps: SettingsSweepDeps;
  readonly #context: ConnectionContext;
  /** The queues that were checked since the profile last changed. Null if this server is not active. */
  #checked: WeakSet<DeclaredQueueView> | null = null;
  readonly #callers: (() => void)[] = [];
  /** The names of the queues in the last proposal, until that is decided. */
  #batch: string[] | null = null;
  #cancelTimer: Cancel | null = null;
  /** The settings of a queue also depend on whether others name it for their dead letters. */
  #deadLetterVersion = 0;

  constructor(deps: SettingsSweepDeps, context: ConnectionContext) {
    this.#deps = deps;
    this.#context = context;
  }

  claimed(): void {
    const { broker, clock, isDraining } = this.#context;
    // Its first settings would let a burst of dead letters push out the earlier ones.
    broker.queues.onFirstDeadLetter = (name) =>
      clock.after(0, () => {
        const queue = broker.queues.get(name);
        if (queue !== null && this.#checked !== null && !isDraining()) this.#check(queue);
      });
    void this.#start(false);
  }

  /** Call this when the profile has changed. Resolves when the queues have their settings, or if this server is not active. */
  changed(): Promise<void> {
    return new Promise((resolve) => {
      if (this.#checked === null) return resolve();
      this.#callers.push(resolve);
      void this.#start(true);
    });
  }

  end(): void {
    this.#context.broker.queues.onFirstDeadLetter = null;
    this.#cancelTimer?.();
    this.#checked = this.#batch = null;
    this.#answerCallers();
  }

  async #start(hasChanged: boolean): Promise<void> {
    const checked = (this.#checked = new WeakSet());
    this.#cancelTimer?.();
    if (hasChanged) await this.#deps.redeclare();
    this.#deadLetterVersion = this.#context.broker.queues.deadLetterQueues.version;
    turnsOf(this.#context.clock).start(this.#sweep(checked));
  }

  /** Repeats, because a queue may have been created or changed by an operation that was still in flight. */
  *#sweep(checked: WeakSet<DeclaredQueueView>): SlicedWork<void> {
    const context = this.#context;
    const { broker, clock } = context;
    for (const { name } of broker.queues.all()) {
      if (checked !== this.#checked) return;
      if (context.isOverloaded()) {
        context.throttled.add(this.#resume);
        break;
      }
      const queue = broker.queues.get(name);
      const isDue = queue !== null && !checked.has(queue);
      if (isDue) {
        // The limits of these depend on whether another queue exists.
        if (queue.origin !== 'automatic' || !isDeadLetterQueue(name)) checked.add(queue);
        this.#check(queue);
      }
      yield isDue ? RESOLVE_STEPS : 1;
    }
    if (checked !== this.#checked) return;
    this.#cancelTimer?.();
    this.#cancelTimer = clock.after(SWEEP_MS, () => {
      if (this.#deadLetterVersion !== broker.queues.deadLetterQueues.version) void this.#start(true);
      else turnsOf(clock).start(this.#sweep(checked));
    });
    if (this.#callers.length === 0 || context.isDraining()) return this.#answerCallers();
    context.propose({ type: 'barrier' }, () => {
      if (checked === this.#checked) this.#answerCallers();
    });
  }

  /** Comes before the clients that have waited, so that their messages meet the new settings. */
  readonly #resume = (): void => {
    this.#context.throttled.delete(this.#resume);
    if (this.#checked !== null) turnsOf(this.#context.clock).start(this.#sweep(this.#checked));
  };

  /** The change is decided on the state that it will meet. Otherwise it could undo an operator's command that is in flight. */
  #check({ name }: DeclaredQueueView): void {
    if (this.#changesFor(name).length === 0) return;
    if (this.#batch !== null && this.#batch.length < BATCH_MAX) return void this.#batch.push(name);
    const batch = (this.#batch = [name]);
    const decide = (): Op[] => {
      if (this.#batch === batch) this.#batch = null;
      return batch.flatMap((one) => this.#changesFor(one));
    };
    this.#context.proposeExclusive(decide, () => undefined);
  }

  #changesFor(name: string): Op[] {
    const { resolver, isInProfile } = this.#deps;
    const queue = this.#context.broker.queues.get(name);
    if (queue === null || sourceQueueOf(name).startsWith('forward/') || isInProfile(name)) return [];
    const wanted = resolver.resolve(queue);
    return hasSameSettings(queue, wanted) ? [] : [{ type: 'configureQueue', ...wanted }];
  }

  #answerCallers(): void {
    for (const resolve of this.#callers.splice(0)) resolve();
  }
}
