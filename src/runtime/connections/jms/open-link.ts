/** Opens what a link needs: a queue, a temporary destination, or a subscription that is durable, shared, both or neither. */
import { checkSelector, parseSelector, CONVERT_PREFIX } from '../../../core/selector/index.ts';
import { temporaryDestination, type Destination } from '../../../core/translation/index.ts';
import type { OpenCallbacks, QueueHandle, SubscriptionName, TopicSelection } from '../destinations.ts';
import { isQueue, temporaryAt, temporaryQueueOf } from './addressing.ts';
import type { JmsConsumer } from './consumer.ts';
import { destinationRefusal, overLimit, quoted, Refusal } from './errors.ts';
import type { JmsClient } from './jms-client.ts';
import type { NamedNode } from './link.ts';

/** The protocol's side of a link that is being opened. The answer may wait for a commit. */
export type Opening = Readonly<{
  /** False if the link has ended meanwhile. */
  isWanted: () => boolean;
  /** Logs the refusal, and tells the client. */
  refuse: (why: Refusal) => void;
  /** The queue was deleted after the link was accepted. */
  onDeleted: () => void;
}>;

/** Returns false if the link has ended. */
type Accept = (node: NamedNode) => boolean;

export type ConsumerRequest = Pick<TopicSelection, 'selector' | 'isNoLocal'> &
  Readonly<{
    destination: Destination;
    /** It counts only for a topic, and only if it is durable or shared. */
    subscription: (SubscriptionName & Readonly<{ isDurable: boolean; isShared: boolean }>) | null;
    create: (node: NamedNode) => JmsConsumer;
  }>;

const callbacksFor = (
  client: JmsClient,
  opening: Opening,
  accept: (handle: QueueHandle) => boolean,
): OpenCallbacks => ({
  done: (result) => {
    if ('refusal' in result) opening.refuse(destinationRefusal(result));
    else if (!opening.isWanted() || !accept(result)) result.release();
    client.answered();
  },
  onDeleted: opening.onDeleted,
});

function openQueue(client: JmsClient, destination: Destination, opening: Opening, accept: Accept): void {
  client.context.destinations().openQueue(
    temporaryQueueOf(destination) ?? destination.name,
    callbacksFor(client, opening, (handle) => accept({ destination, handle })),
    client.addressing.virtualTopicOf(destination),
  );
}

export function openProducer(
  client: JmsClient,
  destination: Destination,
  opening: Opening,
  accept: Accept,
): void {
  // A producer must not keep another client's temporary queue alive.
  if (isQueue(destination) && temporaryQueueOf(destination) === null)
    openQueue(client, destination, opening, accept);
  else accept({ destination, handle: null });
}

/** `previous` and `isNamed`: as in `Destinations.openTemporary`. */
export function openTemporary(
  client: JmsClient,
  {
    kind,
    previous,
    isNamed,
  }: Readonly<{ kind: 'temporaryQueue' | 'temporaryTopic'; previous: Destination | null; isNamed?: boolean }>,
  opening: Opening,
  accept: Accept,
): void {
  const denied = client.addressing.checkTemporary(temporaryDestination(kind, 'new'), 'receive');
  if (denied !== null) return opening.refuse(denied);
  const callbacks = callbacksFor(client, opening, (handle) =>
    accept({ destination: temporaryAt(handle.name, kind), handle, isDynamic: true }),
  );
  client.context
    .destinations()
    .openTemporary(client.owner, previous && temporaryQueueOf(previous), callbacks, isNamed);
}

/** Returns null if the client may have another consumer. */
export function whyNoConsumer({ context, consumers }: JmsClient): Refusal | null {
  const max = context.options.subscriptionsMax;
  return consumers < max
    ? null
    : overLimit(`the connection has ${max} consumers (mqtt.subscriptionsMax). Close some`);
}

/** Returns the checked selector; null for a blank one. `address`: as the client has written it. */
export function readSelector(
  { context, addressing }: JmsClient,
  text: string,
  { destination, subscription }: Pick<ConsumerRequest, 'destination' | 'subscription'>,
  address: string,
  convertsText = false,
): string | Refusal | null {
  if (text.trim() === '') return null;
  // The selector that a durable subscription has stays valid.
  const isStored =
    subscription?.isDurable === true &&
    context.destinations().subscriptions.find(subscription)?.selector === text;
  const parsed = (isStored ? parseSelector : checkSelector)(text, isQueue(destination) ? 'queue' : 'revised');
  if ('why' in parsed) return new Refusal(parsed.code, 'invalid', parsed.why);
  if (parsed.mistake) addressing.warn(`a selector for ${quoted(address)}`, parsed.mistake.why);
  return convertsText && parsed.mayConvert && !isStored ? CONVERT_PREFIX + text : parsed.text;
}

export function openConsumer(client: JmsClient, request: ConsumerRequest, opening: Opening): void {
  const { destination, subscription } = request;
  const accept: Accept = (node) => consume(client, request, node, opening);
  if (destination.kind !== 'topic') openQueue(client, destination, opening, accept);
  else if (subscription?.isDurable === true) subscribe(client, request, subscription, opening);
  else accept({ destination, handle: null });
}

/** Starts the consumer of an open queue, or of a topic without a durable subscription. Returns false if the link has ended. */
export function consume(
  client: JmsClient,
  request: ConsumerRequest,
  node: NamedNode,
  opening: Opening,
): boolean {
  const { destination, selector, isNoLocal, subscription } = request;
  const consumer = request.create(node);
  const sharedAs = subscription?.isShared === true ? subscription : null;
  const selection = {
    filter: destination.address,
    selector,
    isNoLocal,
    container: client.owner.container,
    sharedAs,
  };
  const destinations = client.context.destinations();
  const member =
    destinations.quotas.admitSelector(selector, isQueue(destination) ? 'queue' : 'revised') ??
    (isQueue(destination) && node.handle !== null
      ? node.handle.consume(consumer.options, selector)
      : destinations.subscriptions.consumeTopic(selection, consumer.options));
  if (!('refusal' in member)) return consumer.start(member, selector);
  opening.refuse(destinationRefusal(member));
  return false;
}

function subscribe(
  client: JmsClient,
  { destination, selector, isNoLocal, create }: ConsumerRequest,
  subscription: NonNullable<ConsumerRequest['subscription']>,
  opening: Opening,
): void {
  const destinations = client.context.destinations();
  // All users share a global subscription, and another topic would empty it.
  const stored = destinations.subscriptions.find(subscription);
  const denied = stored === null ? null : client.addressing.checkStored(stored.filter);
  // The owner may move its own subscription to a topic that the rules allow.
  const mayMove =
    denied?.code === 'LS_AMQP_DENIED' && !subscription.isGlobal && stored?.filter !== destination.address;
  if (denied !== null && !mayMove) return opening.refuse(denied);
  destinations.subscriptions.open(
    { ...subscription, filter: destination.address, selector, isNoLocal },
    callbacksFor(client, opening, (handle) => {
      const consumer = create({ destination, handle, subscription });
      return consumer.start(handle.consume(consumer.options, null), selector);
    }),
  );
}

/** Deletes a durable subscription. Close its consumer first. */
export function unsubscribe(
  { context, addressing }: JmsClient,
  name: SubscriptionName,
  done: (refused: Refusal | null) => void,
): void {
  const stored = context.destinations().subscriptions.find(name);
  const denied = stored && addressing.checkStored(stored.filter);
  if (denied !== null) done(denied);
  else
    context
      .destinations()
      .subscriptions.unsubscribe(name, (refused) => done(refused && destinationRefusal(refused)));
}
