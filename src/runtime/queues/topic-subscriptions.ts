/** Opens, finds and deletes the subscriptions of JMS clients to topics, durable or not. */
import { LIMITS, isTopicFilter } from '../../base/index.ts';
import {
  isInternalAddress,
  isSameQueue,
  isSameSelection,
  type ConsumerOptions,
  type DeclaredQueueView,
  type QueueConsumer,
} from '../../core/broker/index.ts';
import {
  liveBoundsOf,
  type ConnectionContext,
  type DestinationRefusal,
  type Destinations,
  type Subscriptions,
  type MqttOptions,
  type OpenCallbacks,
  type SubscriptionName,
  type TopicSelection,
} from '../connections/index.ts';
import {
  localSubscriptionName,
  selectorOf,
  subscriptionQueue,
  subscriptionQueueName,
} from './client-queues.ts';
import { destinationRefusals as refusals } from './errors.ts';
import type { QueueChanges } from './queue-changes.ts';
import type { SettingsResolver } from './settings-resolver.ts';
import { setSubscriberName, subscriberNameOf } from './subscriber-names.ts';
import type { QueueQuotas } from './queue-quotas.ts';
import type { QueueUses, Use } from './queue-uses.ts';

/** The object with the options gets new values while the server runs. */
export type TopicSubscriptionsDeps = Readonly<{
  mqtt: MqttOptions;
  resolver: SettingsResolver;
  metadata: Parameters<typeof subscriberNameOf>[0];
  changes: QueueChanges;
  uses: QueueUses;
  quotas: QueueQuotas;
  remove: Destinations['remove'];
}>;

export class TopicSubscriptions implements Subscriptions {
  readonly #deps: TopicSubscriptionsDeps;
  readonly #context: ConnectionContext;
  #unsharedSubscriptions = 0;

  constructor(deps: TopicSubscriptionsDeps, context: ConnectionContext) {
    this.#deps = deps;
    this.#context = context;
  }

  /** Call this with each queue that was deleted. */
  onDeleted({ name, terms }: DeclaredQueueView): void {
    if (terms?.subscription?.isGlobal !== true) return;
    this.#deps.changes.whenSettled(name, () => {
      if (this.#context.broker.queues.get(name) === null) setSubscriberName(this.#deps.metadata, name, null);
    });
  }

  open(
    subscription: SubscriptionName & TopicSelection & Readonly<{ isShared: boolean }>,
    callbacks: OpenCallbacks,
  ): void {
    const { owner, name, filter, isShared, askedAs } = subscription;
    if (!isSubscribable(filter)) return callbacks.done(refusals.topic());
    if (isInternalAddress(filter)) return callbacks.done(refusals.notStored());
    if (owner.container.length + name.length > LIMITS.subscriptionNameLength)
      return callbacks.done(refusals.subscriptionName(LIMITS.subscriptionNameLength));
    const asked = subscriptionQueue(subscription);
    this.#deps.changes.whenSettled(asked.name, () => {
      const found = this.#context.broker.queues.get(asked.name);
      const uses = this.#deps.uses.of(asked.name);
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
          ? (this.#deps.quotas.whyNoMore('subscription') ?? this.#deps.quotas.whyNoMemory(wanted))
          : (this.#whyNotOwner(found, subscription) ??
            whyOtherKind(found, isShared) ??
            whyInUse(uses, isShared, isSame) ??
            (isSame ? null : this.#deps.uses.whyPrepared(found.name)));
      const whyNot =
        refusal ?? (isSame ? null : this.#deps.quotas.admitSelector(subscription.selector, 'revised'));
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
        this.#deps.changes.define(wanted);
      this.#deps.uses.open(wanted.name, { keeps: true, isExclusive: !isShared }, callbacks);
    });
  }

  find(name: SubscriptionName): ReturnType<Subscriptions['find']> {
    const found = this.#context.broker.queues.get(subscriptionQueueName(name));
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
    this.#deps.changes.whenSettled(name, () => {
      const found = this.#context.broker.queues.get(name);
      if (found === null) return done(refusals.noSubscription());
      const refusal =
        this.#whyNotOwner(found, subscription) ??
        (this.#deps.uses.of(name).length > 0 ? refusals.inUse() : this.#deps.uses.whyPrepared(name));
      if (refusal !== null) return done(refusal);
      this.#deps.remove(name, () => done(null));
    });
  }

  suspend({ name, opId }: DeclaredQueueView): void {
    this.#deps.changes.whenSettled(name, () => {
      const found = this.#context.broker.queues.get(name);
      if (found?.opId !== opId) return;
      const terms = { ...found.terms, isSuspended: true };
      this.#deps.changes.define({ name, origin: 'subscription', settings: found.settings, terms });
    });
  }

  consumeTopic(
    { filter, selector, isNoLocal, container, sharedAs }: Parameters<Subscriptions['consumeTopic']>[0],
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
