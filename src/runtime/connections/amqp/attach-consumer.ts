/**
 * Attaches a consumer: decides by the client's source whether it reads or browses a queue, or has a subscription that
 * is durable, shared, both or neither. The answer shows what really applies. Source: AMQP 1.0 §2.6.3, §3.5.3; the
 * names and capabilities of subscriptions are those of Qpid JMS.
 */
import { amqpSource, OUTCOME_SYMBOLS, type AmqpSource, type OutgoingLink } from '../../../core/amqp/index.ts';
import {
  addressText,
  DESTINATION_CAPABILITIES,
  kindOfCapabilities,
  type Destination,
} from '../../../core/translation/index.ts';
import { isQueue, topicAt } from '../jms/addressing.ts';
import type { LinkNode } from '../jms/link.ts';
import {
  consume,
  openConsumer,
  readSelector,
  whyNoConsumer,
  type ConsumerRequest,
} from '../jms/open-link.ts';
import { errorOf } from './conditions.ts';
import { Consumer, type ConsumerDeps, type Sent } from './consumer.ts';
import { notFound, quoted, Refusal } from '../jms/errors.ts';
import { detachNode, nodePropertiesFor, openDynamic, openingOf } from './link-node.ts';
import { filtersOf, readFilters, type SourceFilters } from './source-filters.ts';

const OUTCOMES = Object.values(OUTCOME_SYMBOLS);

const NO_ADDRESS = new Refusal(
  'LS_AMQP_ADDRESS',
  'invalid',
  'the source of the link has no address. Write queue://NAME or topic://NAME',
);

/** What a client wants to receive. `sharing`: its capabilities `shared` and `global`. */
type Request = Readonly<{
  link: OutgoingLink<Sent>;
  destination: Destination;
  /** As the client writes it. */
  address: string;
  filters: SourceFilters;
  sharing: readonly string[];
}>;

/** Answers the attach of a client that wants to receive. */
export function attachConsumer(link: OutgoingLink<Sent>, deps: ConsumerDeps): void {
  const { host } = deps;
  const { source } = link.attach;
  const opening = openingOf(host, link);
  const { refuse } = opening;
  const tooMany = whyNoConsumer(host);
  if (tooMany !== null) return refuse(tooMany);
  if (source === null) return resumeSubscription(link, deps);
  const kind = kindOfCapabilities(source.capabilities);
  const requestFor = (destination: Destination, address: string): ConsumerRequest | null => {
    const sharing = sharingIn(source.capabilities);
    const subscription = subscriptionOf(link, sharing, isDurable(source), deps);
    const filters = readFilters(source.filters, !isQueue(destination), (text) =>
      readSelector(host, text, { destination, subscription }, address),
    );
    if (!(filters instanceof Refusal))
      return consumerRequest({ link, destination, address, filters, sharing }, subscription, deps);
    refuse(filters);
    return null;
  };
  if (source.isDynamic)
    return openDynamic(host, link, source.capabilities, (node) => {
      const request = requestFor(
        node.destination,
        addressText(node.destination.address, host.addressing.naming),
      );
      return request !== null && consume(host, request, node, opening);
    });
  if (source.address === null) return refuse(NO_ADDRESS);
  const destination = host.addressing.resolve(source.address, kind, 'receive');
  if (destination instanceof Refusal) return refuse(destination);
  const request = requestFor(destination, source.address);
  if (request !== null) openConsumer(host, request, opening);
}

const isDurable = ({ durable, expiryPolicy }: AmqpSource): boolean => durable > 0 || expiryPolicy === 'never';

function consumerRequest(
  request: Request,
  subscription: ConsumerRequest['subscription'],
  deps: ConsumerDeps,
): ConsumerRequest {
  const { link, destination, filters } = request;
  const isBrowser = isQueue(destination) && link.attach.source?.distributionMode === 'copy';
  const create = (node: LinkNode): Consumer =>
    new Consumer(link, node, { isBrowser, source: answerFor(request, node, isBrowser) }, deps);
  return { ...filters, destination, subscription, create };
}

/** A link without a source asks for the durable subscription of its name, mostly in order to close it. */
function resumeSubscription(link: OutgoingLink<Sent>, deps: ConsumerDeps): void {
  const { host } = deps;
  const subscription = subscriptionOf(link, sharingIn(link.attach.desired), true, deps);
  const stored = host.context.destinations().subscriptions.find(subscription);
  if (stored === null)
    return link.close(errorOf(notFound(`there is no durable subscription ${quoted(subscription.name)}`)));
  const destination = topicAt(stored.filter);
  const address = addressText(stored.filter, host.addressing.naming);
  const sharing = subscription.isGlobal ? ['shared', 'global'] : stored.isShared ? ['shared'] : [];
  const request = { link, destination, address, filters: filtersOf(stored), sharing };
  const node = { destination, handle: null, subscription };
  // Clients expect the refusal in the answer to their detach.
  const refuseLater = (why: Refusal): void =>
    void link.accept(
      { source: answerFor(request, node, false) },
      {
        flow: () => (link.credit > 0 ? link.close(host.report(why)) : undefined),
        outcome: () => undefined,
        detaching: (isClosed) => detachNode(host, link, node, isClosed),
        detached: () => undefined,
      },
    );
  const opening = openingOf(host, link);
  openConsumer(host, consumerRequest(request, { ...subscription, isShared: stored.isShared }, deps), {
    ...opening,
    refuse: (why) => (why.reason === 'inUse' ? refuseLater(why) : opening.refuse(why)),
  });
}

const sharingIn = (capabilities: readonly string[]): readonly string[] =>
  capabilities.includes('shared') ? ['shared', 'global'].filter((name) => capabilities.includes(name)) : [];

/** The links of a shared subscription tell themselves apart after a `|`. */
function subscriptionOf(
  { attach }: OutgoingLink<Sent>,
  sharing: readonly string[],
  durable: boolean,
  { host }: ConsumerDeps,
): NonNullable<ConsumerRequest['subscription']> {
  const [name = ''] = sharing.includes('shared') ? attach.name.split('|', 1) : [attach.name];
  return {
    owner: host.owner,
    name,
    isGlobal: sharing.includes('global'),
    isShared: sharing.includes('shared'),
    isDurable: durable,
  };
}

const answerFor = (
  { destination, address, filters, sharing }: Request,
  { isDynamic = false, subscription }: LinkNode,
  isBrowser: boolean,
): AmqpSource =>
  amqpSource({
    address,
    isDynamic,
    nodeProperties: nodePropertiesFor(isDynamic),
    durable: subscription === undefined ? 0 : 1,
    expiryPolicy: subscription === undefined ? 'link-detach' : 'never',
    distributionMode: isQueue(destination) && !isBrowser ? 'move' : 'copy',
    filters: filters.applied,
    outcomes: OUTCOMES,
    capabilities: [DESTINATION_CAPABILITIES[destination.kind], ...(isQueue(destination) ? [] : sharing)],
  });
