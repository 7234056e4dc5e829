/** Creates and deletes the queues of clients on the active server, and joins the other parts of `Destinations`. */
import { countWithNoun, LIMITS, virtualTopicOf, type VirtualTopics } from '../../base/index.ts';
import {
  deadLetterQueueOf,
  isDeadLetterQueue,
  sourceQueueOf,
  type DeclaredQueue,
  type DeclaredQueueView,
  type PendingBranch,
  type QueuePolicy,
} from '../../core/broker/index.ts';
import type {
  BrokerPlugin,
  ConnectionContext,
  DestinationOwner,
  DestinationRefusal,
  Destinations,
  MqttOptions,
  OpenCallbacks,
  Decider,
  Resolution,
  Transaction,
  TransactionTerms,
} from '../connections/index.ts';
import { BranchResolver } from './branch-resolver.ts';
import { BrokerTransaction } from './broker-transaction.ts';
import {
  automaticQueue,
  DROP_ACCOUNTS,
  dropAccountOf,
  isClientOrigin,
  TEMPORARY_PREFIX,
  temporaryQueue,
  UNNAMED_SUBSCRIPTION,
  virtualTopicQueue,
} from './client-queues.ts';
import type { DropTotals } from './drop-totals.ts';
import { DuplicateReporter } from './duplicate-detection.ts';
import { destinationRefusals as refusals } from './errors.ts';
import type { AutoQueueOptions, DurableSubscriptionOptions } from './options.ts';
import { QueueChanges } from './queue-changes.ts';
import type { SettingsResolver } from './settings-resolver.ts';
import { subscriberNameOf } from './subscriber-names.ts';
import { UnusedQueues } from './unused-queues.ts';
import { QueueDeclarations } from './queue-declarations.ts';
import { QueueQuotas } from './queue-quotas.ts';
import { QueueSends } from './queue-sends.ts';
import { QueueUses } from './queue-uses.ts';
import { TopicSubscriptions } from './topic-subscriptions.ts';

/** The objects with the options get new values while the server runs. */
export type DestinationManagerDeps = Readonly<{
  autoQueues: AutoQueueOptions;
  mqtt: MqttOptions;
  durableSubscriptions: Pick<DurableSubscriptionOptions, 'deleteAfter'>;
  resolver: SettingsResolver;
  virtualTopicOf?: VirtualTopics | undefined;
  /** See `FormatsInUse.isCurrent`. */
  isCurrent: () => boolean;
  /** Absent: `COMMIT_PART_COPIES`. */
  commitPartCopies?: number | undefined;
  drops: Pick<DropTotals, 'ended'>;
  metadata: Parameters<typeof subscriberNameOf>[0];
}>;

const QUEUE_NAME = new RegExp(`^(?!forward/)[^+#\\p{Cc}]{1,${LIMITS.queueNameLength}}$`, 'u');
export class DestinationManager implements Destinations, BrokerPlugin {
  readonly inQuarantine = 'runs';
  readonly virtualTopicOf: VirtualTopics;
  readonly subscriptions: TopicSubscriptions;
  readonly sends: QueueSends;
  readonly quotas: QueueQuotas;
  readonly declarations: QueueDeclarations;
  readonly #deps: DestinationManagerDeps;
  readonly #context: ConnectionContext;
  readonly #changes: QueueChanges;
  readonly #duplicates: DuplicateReporter;
  readonly #branches: BranchResolver;
  readonly #unused: UnusedQueues;
  readonly #uses: QueueUses;
  /** The queues that are being deleted because their clients did not come back. */
  readonly #abandoned = new Set<string>();

  constructor(deps: DestinationManagerDeps, context: ConnectionContext) {
    this.virtualTopicOf = deps.virtualTopicOf ?? virtualTopicOf;
    this.#deps = deps;
    this.#context = context;
    this.#changes = new QueueChanges(context, () => this.#unused.watch());
    this.#duplicates = new DuplicateReporter(context);
    this.#branches = new BranchResolver(context, this.#duplicates, deps.commitPartCopies);
    this.#unused = new UnusedQueues({
      ...deps,
      context,
      changes: this.#changes,
      isHeld: (name) =>
        this.#uses.isHeld(name) || context.broker.exchanges.bindingsTo({ kind: 'queue', name }).size > 0,
      checkDeclared: (queue) => this.declarations.lifetimes.check(queue),
      abandon: (name) => {
        const names = [name, deadLetterQueueOf(name)];
        for (const one of names) this.#abandoned.add(one);
        this.remove(name, () => names.forEach((one) => this.#abandoned.delete(one)));
      },
    });
    const parts = { ...deps, changes: this.#changes, unused: this.#unused };
    this.quotas = new QueueQuotas({ ...parts, virtualTopicOf: this.virtualTopicOf }, context);
    this.sends = new QueueSends({ ...parts, duplicates: this.#duplicates }, context);
    this.#uses = new QueueUses(
      {
        ...parts,
        isFull: (name) => this.sends.isFull(name),
        onReleased: (queue) => this.#unused.used(queue),
      },
      context,
    );
    this.declarations = new QueueDeclarations({ ...parts, uses: this.#uses, quotas: this.quotas }, context);
    this.subscriptions = new TopicSubscriptions(
      { ...parts, uses: this.#uses, quotas: this.quotas, remove: (name, done) => this.remove(name, done) },
      context,
    );
  }

  begin(): void {
    const { queues, drops, groupDispatch } = this.#context.broker;
    groupDispatch.usePolicies((queue) => this.#policyOf(queue));
    queues.onEnded = (queue) => {
      const account =
        queue.terms?.declaration === undefined ? dropAccountOf(queue.name, queues) : DROP_ACCOUNTS.temporary;
      if (account !== null)
        drops.count(account, this.#abandoned.has(queue.name) ? 'abandoned' : 'deleted', queue.queue.length);
      // The account does not show the name of a queue that was meant to last.
      if (queue.terms?.declaration?.isDurable === true && queue.queue.length > 0)
        this.#context.log.write({
          level: 'info',
          text: `Queue ${JSON.stringify(queue.name)} was deleted with ${countWithNoun(queue.queue.length, 'message')}`,
        });
      this.#uses.onEnded(queue);
      this.#unused.forget(queue.name);
      this.declarations.lifetimes.forget(queue.name);
    };
  }

  drain(): undefined {
    this.sends.phase = 'switchingOver';
  }

  /** By now, consumers have had the time to acknowledge what they have got directly. */
  collectSends(): Promise<void> | undefined {
    const { broker, flushAcknowledgements, propose } = this.#context;
    if (!broker.groupDispatch.storeDirect(null)) return undefined;
    flushAcknowledgements();
    return new Promise((resolve) => propose({ type: 'barrier' }, () => resolve()));
  }

  undrained(): void {
    this.sends.phase = 'serving';
    this.#branches.resume();
  }

  claimed(): void {
    this.#context.broker.groupDispatch.beginReadyLimits();
    this.declarations.lifetimes.begin();
    this.#unused.begin();
    this.#branches.resume();
  }

  delivered(): void {
    this.#uses.reportDeleted(this.#onDeleted);
  }

  end(): void {
    this.#context.broker.queues.onEnded = null;
    this.sends.phase = 'serving';
    this.#changes.clear();
    this.#branches.clear();
    this.#unused.end();
    this.declarations.end();
    this.quotas.clear();
    this.#uses.clear();
    this.#abandoned.clear();
  }

  ensureQueue(name: string, from?: string): DestinationRefusal | null {
    const found = this.#queueOf(name);
    if (name.includes('#') || found?.settings.readers === 'server') return refusals.queueName();
    if (this.#changes.willExist(name)) return null;
    const owner = sourceQueueOf(name);
    if (owner.startsWith(TEMPORARY_PREFIX)) return refusals.deleted();
    const { resolver } = this.#deps;
    const automatic = automaticQueue(name);
    // A program may wait for the first dead letter of any queue.
    const isAwaited =
      (owner !== name && !isDeadLetterQueue(owner) && this.#changes.willExist(owner)) ||
      this.#context.broker.queues.deadLetterQueues.isChosen(name);
    if (!isAwaited) {
      if (!QUEUE_NAME.test(name)) return refusals.queueName();
      if (!this.#deps.autoQueues.enabled) return refusals.notCreated();
      const noMemory = this.quotas.whyNoMemory(automatic);
      if (noMemory !== null) return noMemory;
      this.quotas.evictAtLimit();
      const refusal = this.quotas.whyNoMore('automatic');
      if (refusal !== null) return refusal;
    }
    this.#changes.define(
      resolver.resolve(
        from === undefined ? automatic : virtualTopicQueue(name, from, resolver.ownOf(automatic)),
      ),
    );
    // A queue that a program has made before this one now needs the limits of dead letters.
    this.#changes.whenSettled(name, () => {
      const letters = this.#queueOf(deadLetterQueueOf(name));
      if (letters?.origin === 'automatic' && !this.#context.isDraining())
        this.#changes.define(this.#deps.resolver.resolve(letters));
    });
    return null;
  }

  openQueue(name: string, callbacks: OpenCallbacks, from?: string): void {
    const refusal = this.ensureQueue(name, from);
    if (refusal !== null) return callbacks.done(refusal);
    // A client that sends replies must not keep a temporary queue whose owner has left.
    this.#uses.open(
      name,
      { keeps: this.#queueOf(name)?.origin !== 'temporary', isExclusive: false },
      callbacks,
    );
  }

  openTemporary(
    owner: DestinationOwner,
    previous: string | null,
    callbacks: OpenCallbacks,
    isNamed = false,
  ): void {
    const chosen = isNamed ? previous : null;
    if (chosen !== null && this.#changes.isPending(chosen))
      return this.#changes.whenSettled(chosen, () => this.openTemporary(owner, chosen, callbacks, true));
    const known = previous !== null && this.#changes.willExist(previous) ? this.ownerOf(previous) : null;
    const use = { keeps: true, isExclusive: false };
    if (previous !== null && known?.container === owner.container && known.user === owner.user)
      return this.#uses.open(previous, use, callbacks);
    if (chosen !== null && this.#queueOf(chosen) !== null) return callbacks.done(refusals.nameTaken());
    const refusal = this.quotas.whyNoTemporary(owner.user);
    if (refusal !== null) return callbacks.done(refusal);
    const name = chosen ?? `${TEMPORARY_PREFIX}${this.#context.random.id()}`;
    const queue = this.#deps.resolver.resolve(temporaryQueue(name, owner));
    const noMemory = this.quotas.whyNoMemory(queue);
    if (noMemory !== null) return callbacks.done(noMemory);
    this.#changes.define(queue);
    this.#uses.open(name, use, callbacks);
  }

  ownerOf(name: string): DestinationOwner | null {
    const found = this.#queueOf(name);
    return found?.origin === 'temporary' ? (found.terms?.owner ?? null) : null;
  }

  lastUseOf(queue: DeclaredQueueView): number {
    return this.#unused.usedAt(queue);
  }

  remove(name: string, done: () => void): void {
    this.#changes.whenSettled(name, () => {
      const origin = this.#queueOf(name)?.origin;
      // An operation in flight may still create its dead-letter queue, so that comes second.
      if (origin === 'subscription' || origin === 'temporary')
        for (const one of [name, deadLetterQueueOf(name)])
          this.#changes.end(one, { type: 'endQueue', name: one });
      this.#changes.whenSettled(name, () => this.#changes.whenSettled(deadLetterQueueOf(name), done));
    });
  }

  removeUnread(name: string, done: (refusal: DestinationRefusal | null) => void): void {
    this.#changes.whenSettled(name, () => {
      const found = this.#queueOf(name);
      if (found === null) return done(null);
      if (
        (found.origin !== 'automatic' && !this.quotas.isVirtualTopicQueue(found)) ||
        found.terms?.isPaused === true
      )
        return done(refusals.managed());
      if (this.#context.broker.queues.readersOf(name).length > 0) return done(refusals.hasConsumers());
      const prepared = this.#uses.whyPrepared(name);
      if (prepared !== null) return done(prepared);
      this.#changes.end(name, { type: 'endQueue', name });
      this.#changes.whenSettled(name, () => done(null));
    });
  }

  beginTransaction(terms: TransactionTerms = {}): Transaction {
    return new BrokerTransaction(this.#context, this.#duplicates, terms, this.sends.restoreEvicted);
  }

  resolve(branch: PendingBranch, terms: Resolution, done: (isFirst: boolean) => void, by?: Decider): void {
    this.#branches.resolve(branch, terms, done, by);
  }

  readonly #onDeleted = (queue: DeclaredQueueView): void => {
    if (isClientOrigin(queue.origin)) this.#deps.drops.ended(queue);
    this.subscriptions.onDeleted(queue);
  };

  #queueOf(name: string): DeclaredQueueView | null {
    return this.#context.broker.queues.get(name);
  }

  #policyOf(queue: Pick<DeclaredQueue, 'name'> | null): QueuePolicy {
    const { resolver } = this.#deps;
    if (queue === null) return resolver.policyOf(UNNAMED_SUBSCRIPTION);
    const ofName = (name: string): QueuePolicy =>
      resolver.policyOf(this.#queueOf(name) ?? automaticQueue(name));
    if (!isDeadLetterQueue(queue.name)) return ofName(queue.name);
    // Dead letters keep the order of their queue.
    return {
      ...ofName(queue.name),
      prioritizedMessages: ofName(sourceQueueOf(queue.name)).prioritizedMessages,
    };
  }
}
