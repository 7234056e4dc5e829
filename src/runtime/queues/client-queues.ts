/** The queues that clients create: automatic ones, subscriptions and temporary ones. `SettingsResolver` adds their settings. */
import {
  DEAD_LETTER_SETTINGS,
  isDeadLetterQueue,
  sourceQueueOf,
  SUBSCRIPTION_DROPS,
  TEMPORARY_DROPS,
  type Broker,
  type DeclaredQueue,
  type QueueOrigin,
} from '../../core/broker/index.ts';
import type { DestinationOwner, SubscriptionName, TopicSelection } from '../connections/index.ts';
import { plainQueue, ownSettingsText, type SomeSettings } from './stored-settings.ts';

/** A queue as the operation `defineQueue` needs it. */
export type ClientQueue = DeclaredQueue & Readonly<{ origin: QueueOrigin }>;

export const TEMPORARY_PREFIX = 'temp/';

/**
 * The names under which drops are counted that no listed queue can show: those of all temporary queues, and those of
 * subscriptions that have ended or are not durable. No queue can have these names.
 */
export const DROP_ACCOUNTS = { subscription: SUBSCRIPTION_DROPS, temporary: TEMPORARY_DROPS } as const;

/** Returns the account of a subscription, a temporary queue or their dead letters, even after their end; otherwise null. */
export function dropAccountOf(queue: string, queues: Pick<Broker['queues'], 'get'>): string | null {
  const name = sourceQueueOf(queue);
  if (name.startsWith(DROP_ACCOUNTS.subscription)) return DROP_ACCOUNTS.subscription;
  // An operator can give an ordinary queue the name of a temporary one.
  const isTemporary =
    name.startsWith(TEMPORARY_PREFIX) && (queues.get(name)?.origin ?? 'temporary') === 'temporary';
  return isTemporary ? DROP_ACCOUNTS.temporary : null;
}

export const isClientOrigin = (origin: QueueOrigin): boolean => origin !== 'profile' && origin !== 'operator';

export const automaticQueue = (name: string): ClientQueue => ({
  ...(isDeadLetterQueue(name) ? { name, settings: DEAD_LETTER_SETTINGS } : plainQueue(name)),
  origin: 'automatic',
});

/** It has the origin `operator`, because an automatic queue would expire. */
export const virtualTopicQueue = (name: string, from: string, limits: SomeSettings): ClientQueue => ({
  ...plainQueue(name, [from]),
  origin: 'operator',
  terms: { ownSettings: ownSettingsText(limits) },
});

/** Stands for the subscriptions that are not durable, so that patterns for all subscriptions apply to them. */
export const UNNAMED_SUBSCRIPTION: ClientQueue = { ...plainQueue('subscription##'), origin: 'subscription' };

export const temporaryQueue = (name: string, owner: DestinationOwner): ClientQueue => ({
  ...plainQueue(name),
  origin: 'temporary',
  terms: { owner },
});

export function subscriptionQueue(
  subscription: SubscriptionName & TopicSelection & Readonly<{ isShared: boolean }>,
  isSelectorRevised = false,
): ClientQueue {
  const { owner, name, isGlobal, filter, selector, isNoLocal, isShared } = subscription;
  return {
    ...plainQueue(subscriptionQueueName(subscription), [filter]),
    origin: 'subscription',
    terms: {
      owner,
      subscription: { name, isGlobal },
      selector: selectorOf(selector) ?? undefined,
      isSelectorRevised: isSelectorRevised && selectorOf(selector) !== null,
      isNoLocal,
      isShared: isShared && !isGlobal,
    },
  };
}

/** No topic and no filter can contain such a name, so no client can address the queue. */
export const subscriptionQueueName = ({ owner, name, isGlobal }: SubscriptionName): string =>
  `subscription#${isGlobal ? '' : escaped(owner.container) || '%'}#${escaped(name)}`;

/** Names a shared subscription that is not durable. Users who have the same client ID don't share it. */
export const localSubscriptionName = (name: SubscriptionName): string =>
  subscriptionQueueName(name) +
  (name.isGlobal || name.owner.user === null ? '' : `#${escaped(name.owner.user)}`);

/** Returns the name that a program has given to such a subscription; null for the name of another group. */
export const sharedNameIn = (local: string): string | null =>
  local.startsWith('subscription#') ? decodeURIComponent(local.split('#')[2] ?? '') : null;

/** A blank selector selects everything, as none does. */
export const selectorOf = (text: string | null): string | null => (text?.trim() === '' ? null : text);

const escaped = (text: string): string => text.replace(/[%#/+\p{Cc}]/gu, encodeURIComponent);

/** The client ID under which operators find a durable subscription. A global one has none, so it is the name of its queue. */
export const subscriberOf = ({ name, terms }: Pick<DeclaredQueue, 'name' | 'terms'>): string =>
  terms?.subscription?.isGlobal === true ? name : (terms?.owner?.container ?? name);
