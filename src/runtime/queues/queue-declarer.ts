/**
 * Declares the queues of the profile while this server is active. Clients wait meanwhile, so that no acknowledged
 * message misses a queue. Earlier releases do not know such queues. So in an older pair, the first one is declared
 * when the other server is connected and knows them; from then on, an earlier release can't join this pair. Until
 * then, clients are served and nothing is collected. Source: PROTOCOL.md §2 Formats.
 */
import type { Clock, Feature, Log } from '../../base/index.ts';
import {
  isDeadLetterQueue,
  isSameQueue,
  type Broker,
  type DeclaredQueue,
  type Op,
} from '../../core/broker/index.ts';
import type { BrokerPlugin } from '../connections/index.ts';
import { FormatGate, type FeatureFormats } from '../format-gate.ts';
import { hasSameSettings } from './stored-settings.ts';

export type QueueDeclarerDeps = Readonly<{
  /** Returns the queues that must be declared now. */
  queues: () => readonly DeclaredQueue[];
  broker: Pick<Broker, 'queues'>;
  clock: Clock;
  log: Log;
  formats: FeatureFormats;
  /** Returns the feature that the settings in the profile need. */
  neededFeature: () => Feature | null;
  propose: (op: Op, done: (() => void) | null) => void;
  /** Clients need not wait any more, although nothing was committed. */
  onReleased: () => void;
  /** All queues are declared. Called each time this server has become active, and after each `redeclare`. */
  onDeclared: () => void;
}>;

/** `SettingsResolver` gives a queue this term only if the pair has `inheritedSettings`. */
const isConfigured = ({ terms }: DeclaredQueue): boolean => terms?.ownSettings !== undefined;

export class QueueDeclarer implements BrokerPlugin {
  readonly #deps: QueueDeclarerDeps;
  /** Changes when this server stops being active, and with each `redeclare`. */
  #generation = 0;
  /** `beginning`: this server is becoming active, and its claim is not committed yet. */
  #role: 'standby' | 'beginning' | 'active' = 'standby';
  /** The callers of `redeclare` that are still waiting. */
  #callers: (() => void)[] = [];
  readonly #gate: FormatGate;
  /** The queues that are new or have changed. */
  #missing: readonly DeclaredQueue[] = [];
  /** The gate has refused since the missing queues were last looked for. */
  #isRefused = false;

  constructor(deps: QueueDeclarerDeps) {
    this.#deps = deps;
    this.#gate = new FormatGate({
      ...deps,
      // Otherwise, a queue whose limits have moved to a pattern would have the default ones for a moment.
      feature: () => {
        const needed = deps.neededFeature();
        return needed !== null && deps.formats.whyNotRaise(needed, true) === null ? needed : 'declaredQueues';
      },
      warning: (whyNot) => ({
        code: 'LS_QUEUES_WAIT',
        text: `Messages are not collected yet for ${this.#names}: ${whyNot}`,
      }),
      onRefused: () => {
        this.#isRefused = true;
        deps.onReleased();
        this.#answerCallers();
      },
    });
  }

  /** Why the queues are not declared yet; null if they are, or if this server is not active. */
  get whyNot(): string | null {
    return this.#gate.whyNot;
  }

  isThrottling(): boolean {
    return this.#missing.length > 0 && (!this.#isRefused || this.#gate.isImminent);
  }

  begin(): void {
    this.#role = 'beginning';
    this.#findMissing();
  }

  claimed(): void {
    this.#role = 'active';
    this.#declareMissing();
  }

  /**
   * Call this when `queues` returns other queues. Resolves when they are declared, when `whyNot` has the reason why
   * they can't be yet, or if this server is not active. A queue that is no longer among them stays.
   */
  redeclare(): Promise<void> {
    if (this.#role === 'standby') return Promise.resolve();
    const generation = (this.#generation += 1);
    this.#gate.cancel();
    this.#findMissing();
    return new Promise((resolve) => {
      this.#callers.push(resolve);
      if (this.#role === 'beginning') return;
      // Operations that are not committed yet may change a queue.
      this.#deps.propose({ type: 'barrier' }, () => {
        if (generation === this.#generation) this.#declareMissing();
      });
    });
  }

  end(): void {
    this.#generation += 1;
    this.#role = 'standby';
    this.#missing = [];
    this.#gate.clear();
    this.#answerCallers();
  }

  #findMissing(): void {
    const { queues, broker } = this.#deps;
    this.#missing = queues().filter((queue) => {
      const existing = broker.queues.get(queue.name);
      // The profile takes over a queue that an operator has created.
      if (existing?.origin !== 'profile' || !isSameQueue(existing, queue)) return true;
      return (
        isConfigured(queue) &&
        (existing.terms?.ownSettings !== queue.terms?.ownSettings || !hasSameSettings(existing, queue))
      );
    });
    this.#isRefused = false;
  }

  #declareMissing(): void {
    this.#findMissing();
    if (this.#missing.length === 0) this.#declared();
    else void this.#gate.open(() => this.#declare(this.#generation));
  }

  #declared(text?: string): void {
    this.#gate.clear(text);
    this.#missing = [];
    this.#deps.onDeclared();
    this.#answerCallers();
  }

  #answerCallers(): void {
    for (const resolve of this.#callers.splice(0)) resolve();
  }

  get #names(): string {
    return this.#missing.flatMap(({ name }) => (isDeadLetterQueue(name) ? [] : name)).join(', ');
  }

  #declare(generation: number): void {
    const { propose } = this.#deps;
    // The settings depend on the format.
    this.#findMissing();
    for (const queue of this.#missing) {
      propose({ type: 'declareQueue', name: queue.name, settings: queue.settings }, null);
      if (isConfigured(queue)) propose({ type: 'configureQueue', ...queue, origin: 'profile' }, null);
    }
    propose({ type: 'barrier' }, () => {
      if (generation === this.#generation) this.#declared(`Messages are now collected for ${this.#names}`);
    });
  }
}
