/**
 * Declares the queues of the profile while this server is active. Clients wait meanwhile, so that no acknowledged
 * message misses a queue.
 */
import { isSameQueue, type Broker, type DeclaredQueue, type Op } from '../../core/broker/index.ts';
import type { BrokerPlugin } from '../connections/index.ts';
import { hasSameSettings } from './stored-settings.ts';

export type QueueDeclarerDeps = Readonly<{
  /** Returns the queues that must be declared now. */
  queues: () => readonly DeclaredQueue[];
  broker: Pick<Broker, 'queues'>;
  propose: (op: Op, done: (() => void) | null) => void;
  /** All queues are declared. Called each time this server has become active, and after each `redeclare`. */
  onDeclared: () => void;
}>;

/** The queues of plugins don't have this term. */
const isConfigured = ({ terms }: DeclaredQueue): boolean => terms?.ownSettings !== undefined;

export class QueueDeclarer implements BrokerPlugin {
  readonly #deps: QueueDeclarerDeps;
  /** Changes when this server stops being active, and with each `redeclare`. */
  #generation = 0;
  /** `beginning`: this server is becoming active, and its claim is not committed yet. */
  #role: 'standby' | 'beginning' | 'active' = 'standby';
  /** The callers of `redeclare` that are still waiting. */
  #callers: (() => void)[] = [];
  /** The queues that are new or have changed. */
  #missing: readonly DeclaredQueue[] = [];

  constructor(deps: QueueDeclarerDeps) {
    this.#deps = deps;
  }

  isThrottling(): boolean {
    return this.#missing.length > 0;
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
   * Call this when `queues` returns other queues. Resolves when they are declared, or if
   * this server is not active. A queue that is no longer among them stays.
   */
  redeclare(): Promise<void> {
    if (this.#role === 'standby') return Promise.resolve();
    const generation = (this.#generation += 1);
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
  }

  #declareMissing(): void {
    this.#findMissing();
    if (this.#missing.length === 0) this.#declared();
    else this.#declare(this.#generation);
  }

  #declared(): void {
    this.#missing = [];
    this.#deps.onDeclared();
    this.#answerCallers();
  }

  #answerCallers(): void {
    for (const resolve of this.#callers.splice(0)) resolve();
  }

  #declare(generation: number): void {
    const { propose } = this.#deps;
    for (const queue of this.#missing) {
      propose({ type: 'declareQueue', name: queue.name, settings: queue.settings }, null);
      if (isConfigured(queue)) propose({ type: 'configureQueue', ...queue, origin: 'profile' }, null);
    }
    propose({ type: 'barrier' }, () => {
      if (generation === this.#generation) this.#declared();
    });
  }
}
