/** Implements `Destinations` on the active server, and knows which links use which queue. */
import {
  LIMITS,
  virtualTopicOf,
  isTopicFilter,
  QUEUES,
  type PairLimit,
  type VirtualTopics,
} from '../../base/index.ts';
import {
  annotationsCost,
  deadLetterQueueOf,
  isDeadLetterQueue,
  isInternalAddress,
  isSameQueue,
  isSameSelection,
  queueAddress,
  selectorFrom,
  sourceQueueOf,
  type ConsumerOptions,
  type DeclaredQueue,
  type DeclaredQueueView,
  type PendingBranch,
  type QueueConsumer,
  type QueuePolicy,
  type Rejection,
  type Sender,
  type Submission,
  type SubmitOutcome,
} from '../../core/broker/index.ts';
import type { SelectorUse } from '../../core/selector/index.ts';
import {
  liveBoundsOf,
  type BrokerPlugin,
  type ConnectionContext,
  type DestinationOwner,
  type DestinationRefusal,
  type Destinations,
  type MqttOptions,
  type OpenCallbacks,
  type QueueHandle,
  type Resolution,
  type SubscriptionName,
  type TopicSelection,
  type Transaction,
  type TransactionTerms,
} from '../connections/index.ts';
import { BranchResolver } from './branch-resolver.ts';
import { BrokerTransaction } from './broker-transaction.ts';
import { proposeSends } from './refused-sends.ts';
import {
  automaticQueue,
  dropAccountOf,
  isClientOrigin,
  localSubscriptionName,
  selectorOf,
  subscriptionQueue,
  subscriptionQueueName,
  TEMPORARY_PREFIX,
  temporaryQueue,
  UNNAMED_SUBSCRIPTION,
  virtualTopicQueue,
  type ClientQueue,
} from './client-queues.ts';
import { DELAYED_QUEUE, intoDelayedQueue } from './delayed-publisher.ts';
import type { DropTotals } from './drop-totals.ts';
import { DuplicateReporter, withCurrentId } from './duplicate-detection.ts';
import { destinationRefusals as refusals } from './errors.ts';
import type { AutoQueueOptions, DurableSubscriptionOptions } from './options.ts';
import { QueueChanges } from './queue-changes.ts';
import type { SettingsResolver } from './settings-resolver.ts';
import { setSubscriberName, subscriberNameOf } from './subscriber-names.ts';
import { temporaryCountMax } from './temporary-quota.ts';
import { TotalLimit } from './total-limit.ts';
import { UnusedQueues } from './unused-queues.ts';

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

/** `keeps`: the queue does not expire meanwhile. `isExclusive`: no other link may use it. */
type Use = Readonly<{ keeps: boolean; isExclusive: boolean; onDeleted: () => void }>;

const QUEUE_NAME = new RegExp(`^(?!forward/)[^+#\\p{Cc}]{1,${LIMITS.queueNameLength}}$`, 'u');
/** For one new queue. It needs more than one if the limit was lowered. */
const EVICTIONS_MAX = 100;

const COUNT_LIMITS = {
  automatic: ['queues that clients have created', 'countMax'],
  subscription: ['durable subscriptions', 'subscriptionsMax'],
  temporary: ['temporary queues and topics', 'temporaryMax'],
} as const;

export class DestinationManager implements Destinations, BrokerPlugin {
  readonly virtualTopicOf: VirtualTopics;
  readonly #deps: DestinationManagerDeps;
  readonly #context: ConnectionContext;
  readonly #changes: QueueChanges;
  readonly #duplicates: DuplicateReporter;
  readonly #branches: BranchResolver;
  readonly #unused: UnusedQueues;
  readonly #selectors: TotalLimit;
  readonly #annotations: TotalLimit;
  /** By the name of the queue. */
  readonly #uses = new Map<string, Set<Use>>();
  /** The queues that the last entries have deleted, with the links that must be told. */
  #deleted: Readonly<{ queue: DeclaredQueueView; uses: Iterable<Use> }>[] = [];
  /** The size of a queue when it last refused a message. It counts as full until it is smaller. */
  readonly #refusedAt = new WeakMap<DeclaredQueueView, number>();
  /** The queues that are being deleted because their clients did not come back. */
  readonly #abandoned = new Set<string>();
  #unsharedSubscriptions = 0;
  #phase: 'serving' | 'switchingOver' = 'serving';

  constructor(deps: DestinationManagerDeps, context: ConnectionContext) {
    this.virtualTopicOf = deps.virtualTopicOf ?? virtualTopicOf;
    this.#deps = deps;
    this.#context = context;
    this.#changes = new QueueChanges(context);
    this.#duplicates = new DuplicateReporter(context);
    this.#branches = new BranchResolver(context, this.#duplicates, deps.commitPartCopies);
    const { broker, clock } = context;
    this.#selectors = new TotalLimit(LIMITS.selectorsBytes, clock, () =>
      broker.groupDispatch.sizeOf('selectors'),
    );
    this.#annotations = new TotalLimit(LIMITS.allAnnotationsBytes, clock, () =>
      broker.groupDispatch.sizeOf('annotations'),
    );
    this.#unused = new UnusedQueues({
      ...deps,
      context,
      changes: this.#changes,
      isHeld: (name) =>
        [...(this.#uses.get(name) ?? [])].some(({ keeps }) => keeps) || this.#whyPrepared(name) !== null,
      abandon: (name) => {
        const names = [name, deadLetterQueueOf(name)];
        for (const one of names) this.#abandoned.add(one);
        this.remove(name, () => names.forEach((one) => this.#abandoned.delete(one)));
      },
    });
  }

  begin(): void {
    const { queues, drops, groupDispatch } = this.#context.broker;
    groupDispatch.usePolicies((queue) => this.#policyOf(queue));
    queues.onEnded = (queue) => {
      const account = dropAccountOf(queue.name, queues);
      if (account !== null)
        drops.count(account, this.#abandoned.has(queue.name) ? 'abandoned' : 'deleted', queue.queue.length);
      this.#deleted.push({ queue, uses: this.#uses.get(queue.name) ?? [] });
      this.#uses.delete(queue.name);
      this.#unused.forget(queue.name);
    };
  }

  drain(): undefined {
    this.#phase = 'switchingOver';
  }

  /** By now, consumers have had the time to acknowledge what they have got directly. */
  collectSends(): Promise<void> | undefined {
    const { broker, deliverReady, propose } = this.#context;
    if (!broker.groupDispatch.storeDirect(null)) return undefined;
    deliverReady();
    return new Promise((resolve) => propose({ type: 'barrier' }, () => resolve()));
  }

  undrained(): void {
    this.#phase = 'serving';
    this.#branches.resume();
  }

  claimed(): void {
    this.#unused.begin();
    this.#branches.resume();
  }

  delivered(): void {
    if (this.#deleted.length === 0) return;
    for (const { queue, uses } of this.#deleted.splice(0)) {
      for (const { onDeleted } of uses) onDeleted();
      if (isClientOrigin(queue.origin)) this.#deps.drops.ended(queue);
      if (queue.terms?.subscription?.isGlobal === true)
        this.#changes.whenSettled(queue.name, () => {
          if (this.#queueOf(queue.name) === null) setSubscriberName(this.#deps.metadata, queue.name, null);
        });
    }
  }

  end(): void {
    this.#context.broker.queues.onEnded = null;
    this.#phase = 'serving';
    this.#changes.clear();
    this.#branches.clear();
    this.#unused.end();
    this.#selectors.forget();
    this.#annotations.forget();
    this.#uses.clear();
    this.#abandoned.clear();
    this.#deleted = [];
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
    if (isDeadLetterQueue(owner) || owner === name || !this.#changes.willExist(owner)) {
      if (!QUEUE_NAME.test(name)) return refusals.queueName();
      if (!this.#deps.autoQueues.enabled) return refusals.notCreated();
      const noMemory = this.#whyNoMemory(automatic);
      if (noMemory !== null) return noMemory;
      for (let n = 0; n < EVICTIONS_MAX; n += 1)
        if (!this.#isAtLimit('automatic') || !this.#unused.evict()) break;
      const refusal = this.#whyNoMore('automatic');
      if (refusal !== null) return refusal;
    }
    this.#define(
      resolver.resolve(
        from === undefined ? automatic : virtualTopicQueue(name, from, resolver.ownOf(automatic)),
      ),
    );
    // A queue that a program has made before this one now needs the limits of dead letters.
    this.#changes.whenSettled(name, () => {
      const letters = this.#queueOf(deadLetterQueueOf(name));
      if (letters?.origin === 'automatic' && !this.#context.isDraining())
        this.#define(this.#deps.resolver.resolve(letters));
    });
    return null;
  }

  openQueue(name: string, callbacks: OpenCallbacks, from?: string): void {
    const refusal = this.ensureQueue(name, from);
    if (refusal !== null) return callbacks.done(refusal);
    // A client that sends replies must not keep a temporary queue whose owner has left.
    this.#open(name, { keeps: this.#queueOf(name)?.origin !== 'temporary', isExclusive: false }, callbacks);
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
      return this.#open(previous, use, callbacks);
    if (chosen !== null && this.#queueOf(chosen) !== null) return callbacks.done(refusals.nameTaken());
    const quota = temporaryCountMax(this.#deps.autoQueues, this.#context.broker, owner.user);
    const refusal =
      this.#whyNoMore('temporary') ??
      (this.#changes.temporaryCountOf(owner.user) < quota ? null : refusals.quota(quota));
    if (refusal !== null) return callbacks.done(refusal);
    const name = chosen ?? `${TEMPORARY_PREFIX}${this.#context.random.id()}`;
    const queue = this.#deps.resolver.resolve(temporaryQueue(name, owner));
    const noMemory = this.#whyNoMemory(queue);
    if (noMemory !== null) return callbacks.done(noMemory);
    this.#define(queue);
    this.#open(name, use, callbacks);
  }

  admitSelector(text: string | null, use?: SelectorUse): DestinationRefusal | null {
    const selector = selectorFrom(text, use);
    if (selector === null || this.#selectors.admit(selector.size)) return null;
    return this.#refuseAt('selectorsBytes', refusals.selectors());
  }

  admitAnnotations(bytes: number): DestinationRefusal | null {
    return this.#annotations.admit(annotationsCost(bytes))
      ? null
      : this.#refuseAt('allAnnotationsBytes', refusals.annotations(LIMITS.allAnnotationsBytes / 2 ** 20));
  }

  ownerOf(name: string): DestinationOwner | null {
    const found = this.#queueOf(name);
    return found?.origin === 'temporary' ? (found.terms?.owner ?? null) : null;
  }

  openSubscription(
    subscription: SubscriptionName & TopicSelection & Readonly<{ isShared: boolean }>,
    callbacks: OpenCallbacks,
  ): void {
    const { owner, name, filter, isShared, askedAs } = subscription;
    if (!isSubscribable(filter)) return callbacks.done(refusals.topic());
    if (isInternalAddress(filter)) return callbacks.done(refusals.notStored());
    if (owner.container.length + name.length > LIMITS.subscriptionNameLength)
      return callbacks.done(refusals.subscriptionName(LIMITS.subscriptionNameLength));
    const asked = subscriptionQueue(subscription);
    this.#changes.whenSettled(asked.name, () => {
      const found = this.#queueOf(asked.name);
      const uses = [...(this.#uses.get(asked.name) ?? [])];
      const isSame = found !== null && isSameSelection(found, asked);
      // A selector keeps the meaning with which it was stored.
      const isRevised = !isSame || found.terms?.isSelectorRevised === true;
      if (
        !subscription.isGlobal &&
        this.#context.clientAdmission.belongsToOthers(owner.container, owner.user)
      )
        return callbacks.done(refusals.notOwner());
      const wanted = this.#deps.resolver.resolve(subscriptionQueue(subscription, isRevised));
      const refusal =
        found === null
          ? (this.#whyNoMore('subscription') ?? this.#whyNoMemory(wanted))
          : (this.#whyNotOwner(found, subscription) ??
            whyOtherKind(found, isShared) ??
            whyInUse(uses, isShared, isSame) ??
            (isSame ? null : this.#whyPrepared(found.name)));
      const whyNot = refusal ?? (isSame ? null : this.admitSelector(subscription.selector, 'revised'));
      if (whyNot !== null) return callbacks.done(whyNot);
      if (
        askedAs !== undefined &&
        (found === null || askedAs !== subscriberNameOf(this.#deps.metadata, asked.name))
      )
        setSubscriberName(this.#deps.metadata, asked.name, askedAs);
      if (
        !isSame ||
        !isSameQueue(found, wanted) ||
        found.terms?.isSuspended === true ||
        (this.#userOf(found) === null && found.terms?.owner?.user !== owner.user)
      )
        this.#define(wanted);
      this.#open(wanted.name, { keeps: true, isExclusive: !isShared }, callbacks);
    });
  }

  findSubscription(name: SubscriptionName): ReturnType<Destinations['findSubscription']> {
    const found = this.#queueOf(subscriptionQueueName(name));
    if (found === null || this.#whyNotOwner(found, name) !== null) return null;
    const { settings, terms } = found;
    const [filter = ''] = settings.filters;
    return {
      name: found.name,
      filter,
      selector: terms?.selector ?? null,
      isNoLocal: terms?.isNoLocal === true,
      isShared: isSharedSubscription(found),
      askedAs: subscriberNameOf(this.#deps.metadata, found.name),
    };
  }

  unsubscribe(subscription: SubscriptionName, done: (refusal: DestinationRefusal | null) => void): void {
    const name = subscriptionQueueName(subscription);
    this.#changes.whenSettled(name, () => {
      const found = this.#queueOf(name);
      if (found === null) return done(refusals.noSubscription());
      const refusal =
        this.#whyNotOwner(found, subscription) ??
        (this.#uses.has(name) ? refusals.inUse() : this.#whyPrepared(name));
      if (refusal !== null) return done(refusal);
      this.remove(name, () => done(null));
    });
  }

  suspend({ name, opId }: DeclaredQueueView): void {
    this.#changes.whenSettled(name, () => {
      const found = this.#queueOf(name);
      if (found?.opId !== opId) return;
      const terms = { ...found.terms, isSuspended: true };
      this.#define({ name, origin: 'subscription', settings: found.settings, terms });
    });
  }

  isFull(name: string): boolean {
    const { broker } = this.#context;
    const [found, live] = [this.#queueOf(name), broker.queue(name)];
    if (live !== null && broker.space.isBlocked(live)) return true;
    if (found?.settings.bounds.whenFull !== 'refuse') return false;
    const { queue, settings } = found;
    if (queue.length >= settings.bounds.messages) return true;
    if (queue.length > 0 && queue.bytes >= (this.#refusedAt.get(found) ?? settings.bounds.bytes)) return true;
    this.#refusedAt.delete(found);
    return false;
  }

  holdsAutomaticPlace(queue: DeclaredQueueView): boolean {
    return queue.origin === 'automatic' ? !this.#unused.isEvictable(queue) : this.#isVirtualTopicQueue(queue);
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
        (found.origin !== 'automatic' && !this.#isVirtualTopicQueue(found)) ||
        found.terms?.isPaused === true
      )
        return done(refusals.managed());
      if (this.#context.broker.queues.readersOf(name).length > 0) return done(refusals.hasConsumers());
      const prepared = this.#whyPrepared(name);
      if (prepared !== null) return done(prepared);
      this.#changes.end(name, { type: 'endQueue', name });
      this.#changes.whenSettled(name, () => done(null));
    });
  }

  consumeTopic(
    { filter, selector, isNoLocal, container, sharedAs }: Parameters<Destinations['consumeTopic']>[0],
    options: ConsumerOptions,
  ): QueueConsumer | DestinationRefusal {
    if (!isSubscribable(filter)) return refusals.topic();
    const subscription = {
      name:
        sharedAs === null
          ? `consumer#${(this.#unsharedSubscriptions += 1)}`
          : localSubscriptionName(sharedAs),
      filter,
      selector: selectorOf(selector),
      noLocalFor: isNoLocal ? container : null,
      bounds: liveBoundsOf(this.#deps.mqtt),
    } as const;
    return (
      this.#context.broker.consumers.ofTopic(subscription, { ...options, isExclusive: sharedAs === null }) ??
      refusals.otherSelection()
    );
  }

  deliverDirect(sender: Sender, submission: Submission): boolean {
    const { broker, pairClock } = this.#context;
    const { content, duplicateId } = submission;
    const name = content.address.slice(QUEUES.length);
    const send = duplicateId && { sender, address: content.address, text: duplicateId.text };
    return (
      this.#phase === 'serving' &&
      // The last release remembers an ID only with its message.
      (send === null || this.#deps.isCurrent()) &&
      !this.#changes.isPending(name) &&
      !broker.duplicateIds.has(sender, submission) &&
      broker.deliverDirect(content, pairClock.now(), send)
    );
  }

  whyFull(sender: Sender, submission: Submission): Rejection | null {
    const { broker, spaceGate } = this.#context;
    const { qos, payload, properties } = submission.content;
    // A full queue drops a message with QoS 0.
    const full = qos === 0 ? null : spaceGate.whyFull({ sender, sends: [withCurrentId(broker, submission)] });
    if (full !== null) this.#noteRefusal(full.address, payload.length + properties.length);
    return full;
  }

  submit(
    sender: Sender,
    submission: Submission,
    done: (outcome: SubmitOutcome) => void,
    origin: object = submission,
  ): void {
    const at = this.#context.pairClock.now();
    const { content, duplicateId } = withCurrentId(this.#context.broker, submission);
    this.#restoreEvicted([submission]);
    proposeSends(this.#context, { type: 'submit', sender, at, content, duplicateId }, [origin], (outcome) => {
      if (outcome.type === 'accepted' && outcome.duplicates > 0)
        this.#duplicates.report(sender, [submission], 1);
      if (outcome.type === 'rejected' && outcome.why === 'full')
        this.#noteRefusal(outcome.address, content.payload.length + content.properties.length);
      done(outcome);
    });
  }

  publishLater(submission: Submission, container: string): Submission {
    if (!this.#changes.willExist(DELAYED_QUEUE.name))
      this.#define(this.#deps.resolver.resolve(DELAYED_QUEUE));
    return intoDelayedQueue(submission, container, this.#context.pairClock.now());
  }

  beginTransaction(terms: TransactionTerms = {}): Transaction {
    return new BrokerTransaction(this.#context, this.#duplicates, terms, this.#restoreEvicted);
  }

  resolve(
    branch: PendingBranch,
    terms: Resolution,
    done: (isFirst: boolean) => void,
    session?: object,
  ): void {
    this.#branches.resolve(branch, terms, done, session);
  }

  /** A message may have waited, or been in an open transaction, while its empty queue was evicted. */
  readonly #restoreEvicted = (sends: readonly Submission[]): void => {
    if (!this.#unused.hasEvicted) return;
    for (const { content } of sends) {
      const name = content.address.startsWith(QUEUES) ? content.address.slice(QUEUES.length) : '';
      if (this.#unused.takeEvicted(name) && !this.#changes.willExist(name))
        this.#define(this.#deps.resolver.resolve(automaticQueue(name)));
    }
  };

  #queueOf(name: string): DeclaredQueueView | null {
    return this.#context.broker.queues.get(name);
  }

  /** Returns null unless a prepared XA branch needs the queue. */
  #whyPrepared(name: string): DestinationRefusal | null {
    const found = this.#queueOf(name);
    const branch = found && this.#context.broker.branches.using(found);
    return branch && refusals.prepared();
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

  /** Returns null if the subscription has no user, or if its user was removed. */
  #userOf({ terms }: DeclaredQueueView): string | null {
    const user = terms?.owner?.user ?? null;
    return user !== null && this.#context.clientAdmission.access.isKnown(user) ? user : null;
  }

  /** A subscription without a user goes to the first user who opens it. A global one belongs to all. */
  #whyNotOwner(found: DeclaredQueueView, { owner, isGlobal }: SubscriptionName): DestinationRefusal | null {
    const user = this.#userOf(found);
    return isGlobal || user === null || user === owner.user ? null : refusals.notOwner();
  }

  #define(queue: ClientQueue): void {
    this.#changes.define(queue);
    this.#unused.watch();
  }

  #isVirtualTopicQueue({ name, origin }: ClientQueue): boolean {
    return origin === 'operator' && this.virtualTopicOf(name) !== undefined;
  }

  #whyNoMemory(queue: ClientQueue): DestinationRefusal | null {
    const why = this.#context.whyNoMemory({ type: 'defineQueue', ...queue });
    return why === null ? null : refusals.memory(why);
  }

  #whyNoMore(origin: keyof typeof COUNT_LIMITS): DestinationRefusal | null {
    if (!this.#isAtLimit(origin)) return null;
    const [what, key] = COUNT_LIMITS[origin];
    return this.#refuseAt(`autoQueues.${key}`, refusals.limit(what, key, this.#deps.autoQueues[key]));
  }

  #refuseAt(limit: PairLimit, refusal: DestinationRefusal): DestinationRefusal {
    this.#context.broker.refusingLimits.add(limit);
    return refusal;
  }

  #isAtLimit(origin: keyof typeof COUNT_LIMITS): boolean {
    const countMax = this.#deps.autoQueues[COUNT_LIMITS[origin][1]];
    let count =
      this.#changes.countOf(origin) + (origin === 'automatic' ? this.#changes.countOf('operator') : 0);
    // Of the queues with the origin `operator`, only those of virtual topics count.
    if (origin === 'automatic' && count >= countMax && this.#changes.countOf('operator') > 0)
      count -= this.#context.broker.queues
        .all()
        .filter((one) => one.origin === 'operator' && !this.#isVirtualTopicQueue(one)).length;
    return count >= countMax;
  }

  /** The use counts from now on, so that other links and the expiry see it while the queue is being changed. */
  #open(name: string, kind: Omit<Use, 'onDeleted'>, { done, onDeleted }: OpenCallbacks): void {
    const waiting = this.#addUse(name, { ...kind, onDeleted: () => undefined });
    this.#changes.whenSettled(name, () => {
      waiting();
      if (this.#queueOf(name) === null) done(refusals.deleted());
      else done(this.#handleOf(name, { ...kind, onDeleted }));
    });
  }

  /** Returns the function that ends the use. */
  #addUse(name: string, use: Use): () => void {
    this.#uses.set(name, (this.#uses.get(name) ?? new Set<Use>()).add(use));
    return () => {
      const uses = this.#uses.get(name);
      if (uses?.delete(use) !== true) return;
      if (uses.size === 0) this.#uses.delete(name);
      const found = this.#queueOf(name);
      if (found !== null && use.keeps) this.#unused.used(found);
    };
  }

  #handleOf(name: string, use: Use): QueueHandle {
    const isFull = (): boolean => this.isFull(name);
    return {
      name,
      get isFull() {
        return isFull();
      },
      consume: (options, selector) =>
        this.#context.broker.consumers.ofQueue(name, selector, { ...options, isExclusive: use.isExclusive }),
      release: this.#addUse(name, use),
    };
  }

  /** Later operations of the same journal entry may have made space for these `bytes`. */
  #noteRefusal(address: string, bytes: number): void {
    const prefix = queueAddress('');
    const found = address.startsWith(prefix) ? this.#queueOf(address.slice(prefix.length)) : null;
    if (found !== null && found.queue.bytes + bytes > found.settings.bounds.bytes)
      this.#refusedAt.set(found, found.queue.bytes);
  }
}

const isSubscribable = (filter: string): boolean =>
  isTopicFilter(filter) && !/^\$(queue|share)(\/|$)/.test(filter);

const isSharedSubscription = ({ terms }: DeclaredQueueView): boolean =>
  terms?.isShared === true || terms?.subscription?.isGlobal === true;

/** Source: Jakarta Messaging 3.1 §8.3.3, §8.3.4. */
const whyOtherKind = (found: DeclaredQueueView, isShared: boolean): DestinationRefusal | null =>
  isSharedSubscription(found) === isShared ? null : refusals.otherKind(!isShared);

function whyInUse(uses: readonly Use[], isShared: boolean, isSame: boolean): DestinationRefusal | null {
  if (uses.length === 0) return null;
  if (!isShared) return refusals.inUse();
  return isSame ? null : refusals.otherSelection();
}
