/** Creates, empties and deletes the queues of AMQP 0-9-1 clients, and changes exchanges and bindings. */
import { assert, isServerNamed, turnsOf, type QueueDeclaration, type SlicedWork } from '../../base/index.ts';
import {
  deadLetterQueueOf,
  type DeclaredQueueView,
  type Queue,
  type RoutingChange,
} from '../../core/broker/index.ts';
import type {
  ConnectionContext,
  Declarations,
  DestinationOwner,
  DestinationRefusal,
  RoutingOutcome,
} from '../connections/index.ts';
import { removeMessages } from './drop-messages.ts';
import { destinationRefusals as refusals } from './errors.ts';
import type { AutoQueueOptions } from './options.ts';
import { QueueLifetimes, type QueueLifetimesDeps } from './queue-lifetimes.ts';
import type { QueueQuotas } from './queue-quotas.ts';
import type { SettingsResolver } from './settings-resolver.ts';
import { plainQueue } from './stored-settings.ts';

/** The messages that a purge removes with one operation, if it must leave others. */
const PURGED_MAX = 1_000;

export type QueueDeclarationsDeps = QueueLifetimesDeps &
  Readonly<{ autoQueues: AutoQueueOptions; resolver: SettingsResolver; quotas: QueueQuotas }>;

export class QueueDeclarations implements Declarations {
  readonly lifetimes: QueueLifetimes;
  readonly #deps: QueueDeclarationsDeps;
  readonly #context: ConnectionContext;
  /** The changes of each kind that are not committed yet. */
  #pending = { declare: 0, delete: 0, bind: 0, unbind: 0 };

  constructor(deps: QueueDeclarationsDeps, context: ConnectionContext) {
    this.#deps = deps;
    this.#context = context;
    this.lifetimes = new QueueLifetimes(deps, context);
  }

  /** Call this when this server is no longer active. */
  end(): void {
    this.lifetimes.end();
    this.#pending = { declare: 0, delete: 0, bind: 0, unbind: 0 };
  }

  find(name: string, then: (queue: DeclaredQueueView | null) => void): void {
    this.#deps.changes.whenSettled(name, () => {
      const queue = this.#context.broker.queues.get(name);
      if (queue === null || !this.lifetimes.isAbandoned(queue)) return then(queue);
      this.lifetimes.remove(queue);
      this.find(name, then);
    });
  }

  create(
    name: string,
    declaration: QueueDeclaration,
    owner: DestinationOwner | null,
  ): DestinationRefusal | null {
    const { autoQueues, changes, quotas, resolver } = this.#deps;
    const { queues } = this.#context.broker;
    const adopted = queues.get(name);
    assert(adopted?.origin === 'automatic' || !changes.willExist(name), 'only a missing queue is created');
    // They would end with the connection.
    if (owner !== null && (queues.get(deadLetterQueueOf(name))?.queue.length ?? 0) > 0)
      return refusals.hasDeadLetters();
    if (
      !autoQueues.enabled &&
      adopted === null &&
      owner === null &&
      !(isServerNamed(name) && declaration.isAutoDelete)
    )
      return refusals.notCreated();
    const queue = resolver.resolve({
      name,
      settings: (adopted ?? plainQueue(name)).settings,
      origin: owner === null ? 'client' : 'temporary',
      terms: { declaration, owner: owner ?? undefined },
    });
    const refusal =
      (owner === null ? quotas.whyNoMore('client') : quotas.whyNoTemporary(owner.user)) ??
      quotas.whyNoMemory(queue);
    if (refusal === null) changes.define(queue, adopted !== null);
    return refusal;
  }

  expectConsumer(queue: DeclaredQueueView): void {
    const { terms } = queue;
    if (terms?.declaration?.isAutoDelete === true && terms.hadConsumer !== true)
      this.#deps.changes.define({ ...queue, terms: { ...terms, hadConsumer: true } });
  }

  delete(queue: DeclaredQueueView, ifEmpty: boolean): DestinationRefusal | null {
    const { name, origin, opId, terms } = queue;
    if ((origin !== 'automatic' && terms?.declaration === undefined) || terms?.isPaused === true)
      return refusals.managed();
    const prepared = this.#deps.uses.whyPrepared(name);
    if (prepared !== null) return prepared;
    // Another client's message may be on its way to it.
    if (ifEmpty && queue.queue.length === 0)
      this.#deps.changes.end(name, { type: 'endIdleQueue', queue: opId });
    else this.lifetimes.remove(queue);
    return null;
  }

  purge(queue: Queue, done: (messages: number) => void): void {
    const { broker, clock, flushAcknowledgements, propose } = this.#context;
    const { opId, source, name } = queue;
    const counted = (messages: number): void => {
      broker.drops.count(name, 'purged', messages);
      done(messages);
    };
    flushAcknowledgements();
    // The operation would also remove the messages that consumers have, or get before its commit.
    if (opId === null || source.undelivered < source.queue.length || queue.members.size > 0)
      turnsOf(clock).start(this.#removeReady(queue, counted));
    else
      propose({ type: 'purgeQueue', queue: opId }, (outcome) =>
        counted(outcome.type === 'purged' ? outcome.messages : 0),
      );
  }

  changeRouting(change: RoutingChange, done: (outcome: RoutingOutcome | DestinationRefusal) => void): void {
    const { broker, propose } = this.#context;
    const pending = this.#pending;
    const known = broker.exchanges.outcomeWithoutEffect(change);
    const outcome = known ?? this.#deps.quotas.whyNoRouting(change, pending[change.type]);
    // An operation that is not committed yet may end an auto-delete exchange.
    const mayEnd =
      known === 'applied' &&
      change.type === 'declare' &&
      change.exchange.isAutoDelete &&
      (!this.#deps.changes.isEmpty || pending.unbind + pending.delete > 0);
    if (outcome !== null && !mayEnd) return done(outcome);
    pending[change.type] += 1;
    propose({ type: 'changeRouting', change }, ({ type }) => {
      assert(
        type === 'applied' || type === 'absent' || type === 'refused',
        'the outcome of a change of the routing',
      );
      pending[change.type] -= 1;
      done(type);
    });
  }

  *#removeReady(queue: Queue, done: (messages: number) => void): SlicedWork<void> {
    const { propose } = this.#context;
    const { source } = queue;
    const through = source.queue.next;
    let [from, removed] = [0, 0];
    while (from < through && queue.source === source && this.lifetimes.isActive) {
      const numbers: number[] = [];
      let [next, visited] = [through, 0];
      for (const { number } of source.queue.since(from)) {
        if (number >= through) break;
        if ((visited += 1) > PURGED_MAX) {
          next = number;
          break;
        }
        if (queue.withdraw(number)) numbers.push(number);
      }
      if (numbers.length > 0) removeMessages(propose, queue, numbers, null);
      [from, removed] = [next, removed + numbers.length];
      yield visited;
    }
    propose({ type: 'barrier' }, () => done(removed));
  }
}
