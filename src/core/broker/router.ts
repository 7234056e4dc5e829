/**
 * Routes messages: it matches subscriptions, applies their options and fills queues. A session gets one copy, however
 * many of its subscriptions match. In addition, each matching queue gets one copy for all of its members. Source: MQTT
 * 5.0 §3.3.4, §3.8.3.1, §4.8.2; MQTT-3.3.5-1 of 3.1.1.
 */
import { isRoutedAddress, publicationAt } from '../../base/index.ts';
import { headersOf, routeOf, ROUTE_STEPS_MAX } from './exchanges/exchange-route.ts';
import type { Headers } from './exchanges/binding-index.ts';
import type { Exchanges } from './exchanges/exchanges.ts';
import type { RoutingChange } from './operations/routing.ts';
import { subscriptionBytes, type StateBytes } from './checkpoint/state-bytes.ts';
import { Queue } from './queues/queue.ts';
import type { QueueRegistry, Subscriber } from './groups/queue-registry.ts';
import type { MessageFilter } from './queues/message-filter.ts';
import {
  hasFilter,
  isReplicated,
  SELECTOR_STEPS_MAX,
  SelectorBudget,
  selectorStepsOf,
} from './selector-budget.ts';
import { NO_IDS, type TransientDelivery } from './operations/delivery.ts';
import type { DeclaredQueue } from './operations/declared-queue.ts';
import {
  lowerQos,
  Message,
  type MessageContent,
  NO_OP_ID,
  type OpId,
  type Qos,
} from './operations/message.ts';
import type { DirectSend } from './operations/submission.ts';
import type { QueueBounds } from './operations/queue-bounds.ts';
import { subscriptionKey, type SharedFilter, type Subscription } from './operations/subscription.ts';
import type { ClientDrops } from './queues/client-drops.ts';
import { type DropCounter, SUBSCRIPTION_DROPS } from './queues/drops.ts';
import { isTooFarBehind, type LocalQueues } from './queues/local-queues.ts';
import type { MessageQueue } from './queues/message-queue.ts';
import type { ReadyMembers } from './queues/ready-members.ts';
import { dropReason, isFullFor, makeSpace, type Limits, type PlannedSpace } from './queues/overflow.ts';
import type { GroupMember } from './queues/unacked-deliveries.ts';
import { RouteCache, type Recipient, type Recipients } from './route-cache.ts';
import type { Session } from './sessions/session.ts';
import type { FilterTree } from './topics/filter-tree.ts';

type Writable<T> = { -readonly [Key in keyof T]: T[Key] };

const NO_SESSIONS: readonly Recipient[] = [];

export type RouteResult = 'matched' | 'unmatched' | 'refused';

/**
 * Steps for a shared subscription that comes or goes. It may start or end a group, which costs this much more
 * than a plain subscription.
 */
export const GROUP_STEPS = 8;

export type RouterDeps = Readonly<{
  tree: FilterTree<Subscriber, Subscription | null>;
  registry: QueueRegistry;
  exchanges: Exchanges;
  ready: ReadyMembers;
  locals: LocalQueues;
  drops: DropCounter;
  clientDrops: ClientDrops;
  stateBytes: StateBytes;
}>;

export class Router {
  /** Gets each message that is published and not refused, and the names of its queues. It must not change the state. */
  observer: ((message: Message, queues: readonly string[]) => void) | null = null;
  readonly selectors = new SelectorBudget();
  readonly #tree: RouterDeps['tree'];
  readonly #registry: QueueRegistry;
  readonly #exchanges: Exchanges;
  readonly #ready: ReadyMembers;
  readonly #locals: LocalQueues;
  readonly #drops: DropCounter;
  readonly #clientDrops: ClientDrops;
  readonly #stateBytes: StateBytes;
  readonly #routeCache = new RouteCache();
  #steps = 0;
  #subscriptions = 0;

  constructor({ tree, registry, exchanges, ready, locals, drops, clientDrops, stateBytes }: RouterDeps) {
    this.#stateBytes = stateBytes;
    this.#tree = tree;
    this.#registry = registry;
    this.#exchanges = exchanges;
    this.#ready = ready;
    this.#locals = locals;
    this.#drops = drops;
    this.#clientDrops = clientDrops;
  }

  /** Number of subscriptions of all clients. */
  get subscriptions(): number {
    return this.#subscriptions;
  }

  /** Work done so far, in steps: messages given to recipients, and subscriptions that came or went. */
  get steps(): number {
    return this.#steps;
  }

  /**
   * Adds a subscription, or replaces one of the same name (MQTT-3.8.4-3). Returns true if it is new. `opId`:
   * see `SharedSubscription.join`.
   */
  subscribe(session: Session, subscription: Subscription, opId: OpId | null): boolean {
    this.#routeCache.clear();
    const isShared = this.#registry.isShared(subscription);
    this.#steps += isShared ? GROUP_STEPS : 1;
    session.subscriptions.set(subscriptionKey(subscription), subscription);
    const isNew = isShared
      ? this.#registry.join(session, subscription, opId)
      : this.#tree.set(subscription.filter, session, subscription);
    if (isNew) this.#countSubscription(session, subscription, 1);
    return isNew;
  }

  /** Returns for each filter whether there was such a subscription. */
  unsubscribe(session: Session, filters: Iterable<SharedFilter>): boolean[] {
    this.#routeCache.clear();
    return [...filters].map((names) => {
      const existed = session.subscriptions.delete(subscriptionKey(names));
      if (existed) this.#countSubscription(session, names, -1);
      const isShared = this.#registry.isShared(names);
      this.#steps += isShared ? GROUP_STEPS : 1;
      if (!isShared) session.replays.end(names.filter);
      if (existed && isShared) this.#registry.leave(session, names);
      else if (existed) this.#tree.delete(names.filter, session);
      return existed;
    });
  }

  #countSubscription(session: Session, names: SharedFilter, change: 1 | -1): void {
    if (session.declared !== null) return;
    this.#subscriptions += change;
    if (session.isDurable) this.#stateBytes.count('subscriptions', change, subscriptionBytes(names));
  }

  /** Removes all subscriptions of a session that ends. */
  leave(session: Session): void {
    this.unsubscribe(session, [...session.subscriptions.values()]);
  }

  /** Starts a queue for consumers of a topic. Only this server knows it. */
  openTopic(names: SharedFilter, filter: MessageFilter | null, bounds: QueueBounds): Queue {
    this.#routeCache.clear();
    return this.#registry.openTopic(names, filter, bounds);
  }

  /** Removes one of these consumers. The queue ends with the last. */
  leaveTopic(queue: Queue, member: GroupMember): void {
    this.#routeCache.clear();
    this.#registry.leaveTopic(queue, member);
  }

  /** Starts or changes a declared queue that clients read. */
  declare(declared: DeclaredQueue, opId: OpId): void {
    this.#routeCache.clear();
    this.#registry.declare(declared, opId);
  }

  /** Removes a declared queue that clients read. Returns false if there is none of this name. */
  endQueue(name: string): boolean {
    this.#routeCache.clear();
    this.#exchanges.onQueueEnded(name);
    return this.#registry.endQueue(name);
  }

  changeRouting(change: RoutingChange, opId: OpId): 'applied' | 'absent' | 'refused' {
    this.#routeCache.clear();
    return this.#exchanges.apply(change, opId);
  }

  /** True if the address is that of an exchange whose bindings are too much work for one message. */
  isRouteTooLong(address: string): boolean {
    return (
      isRoutedAddress(address) && (this.#recipientsOf(address, null).route?.steps ?? 0) > ROUTE_STEPS_MAX
    );
  }

  /** Like `recipientsOf`, but leaves out the queues that a headers exchange does not choose for this message. */
  recipientsFor(content: MessageContent, from: string | null): Recipients {
    const recipients = this.#recipientsOf(content.address, from);
    return recipients.route?.readsHeaders === true && recipients.queues.length > 0
      ? this.#routed(content.address, headersOf(content))
      : recipients;
  }

  /** True if a declared queue gets the messages of this address. */
  isRoutedToQueue(address: string): boolean {
    const { sessions, queues } = this.#recipientsOf(address, null);
    return (
      sessions.some(({ session }) => session.declared !== null) ||
      queues.some(({ declared }) => declared !== null)
    );
  }

  /**
   * Returns the default time to live (ms) for a message of this address; 0 if it has none. All recipients share one copy, so it is
   * the longest of those that would store it.
   */
  timeToLiveAt(address: string): number {
    const { sessions, queues } = this.#recipientsOf(address, null);
    let longest = 0;
    for (const queue of queues) {
      if (!queue.isDurable) continue;
      const { timeToLive } = queue.policy;
      if (timeToLive === 0 || queue.hasDeadLetters) return 0;
      longest = Math.max(longest, timeToLive);
    }
    return longest > 0 && sessions.some(({ session }) => session.isDurable) ? 0 : longest;
  }

  /** See `DeclaredQueues.isTooLarge`. */
  isTooLargeForQueue(content: MessageContent, bytes: number): boolean {
    const { queues } = this.recipientsFor(content, null);
    return queues.some(
      ({ declared }) =>
        declared !== null &&
        declared.terms?.subscription === undefined &&
        bytes > declared.settings.bounds.bytes,
    );
  }

  /** True if a recipient would refuse the message even with an empty queue. */
  isAlwaysRefused(message: Message): boolean {
    const { sessions, queues } = this.#recipientsOf(message.address, null);
    const { bytes } = message;
    return (
      sessions.some(({ session, qos }) => mayRefuse(session, qos) && bytes > session.bounds.bytes) ||
      queues.some(
        (queue) =>
          queue.mayRefuse && bytes > queue.bounds.bytes && (queue.filter?.accepts(message, null) ?? true),
      )
    );
  }

  /** Adds a message to a declared queue that this server reads. */
  send(reader: Session, message: Message): void {
    this.#deliver(reader, message, { granted: 2, isRetained: message.isRetained, ids: NO_IDS });
  }

  /** Number of sessions and queues that would get a message of this address now. */
  recipientCount(address: string): number {
    const { sessions, queues } = this.#recipientsOf(address, null);
    return sessions.length + queues.length;
  }

  /**
   * The work that the selectors of subscriptions would have with this message now, until it exceeds their limit. The work of
   * an exchange counts as such.
   */
  selectorStepsFor(content: MessageContent): number {
    if (isRoutedAddress(content.address)) return this.routeSteps(content.address);
    if (!this.#registry.mayHaveFilters) return 0;
    const { queues } = this.#recipientsOf(content.address, null);
    return queues.some(hasFilter)
      ? selectorStepsOf(queues, new Message(NO_OP_ID, content), SELECTOR_STEPS_MAX)
      : 0;
  }

  /** The work of following the bindings from an exchange, in the steps of selectors. */
  routeSteps(address: string): number {
    return (this.#recipientsOf(address, null).route?.steps ?? 0) * (SELECTOR_STEPS_MAX / ROUTE_STEPS_MAX);
  }

  /** The sessions and queues that would get a message of this address now. */
  recipientsOf(address: string, from: string | null = null): Recipients {
    return this.#recipientsOf(address, from);
  }

  /**
   * `from`: the publisher, if it may have asked not to get its own messages. `container`: the same for a
   * sender without a session. `refused`: no subscriber got the message.
   */
  route(message: Message, from: string | null, container: string | null = null): RouteResult {
    const recipients = this.accepting(message, from, container);
    return recipients === null ? 'refused' : this.fanOut(message, recipients, from);
  }

  /** Gives a message to a consumer of its queue without storing it. Returns false if it must be stored instead. */
  deliverDirect(message: Message, now: number, send: DirectSend | null): boolean {
    const { sessions, queues } = this.#recipientsOf(message.address, null);
    const [queue] = queues;
    // Others get copies only of stored messages.
    if (queue?.names.filter !== message.address || sessions.length + queues.length > 1) return false;
    if (!queue.deliverDirect(message, now, send)) return false;
    this.observer?.(message, [queue.name]);
    this.#steps += 1;
    return true;
  }

  /** Returns the recipients that `route` would give the message to; null if it would be refused. */
  accepting(message: Message, from: string | null, container: string | null): Recipients | null {
    const recipients = this.selectors.select(this.recipientsFor(message, from), message, container);
    const { sessions, queues } = recipients;
    if (isUndecided(recipients, message)) return null;
    if (sessions.some((recipient) => isQueueFull(recipient, message))) return null;
    if (queues.some((queue) => queue.refuses(message))) return null;
    return recipients;
  }

  /**
   * Returns the recipients for `fanOut`, and counts the message in `space`; null if a queue would refuse it after what
   * `space` has counted before.
   */
  plan(
    message: Message,
    container: string,
    space: PlannedSpace,
    from: string | null = null,
  ): Recipients | null {
    const recipients = this.selectors.select(this.recipientsFor(message, from), message, container);
    if (isUndecided(recipients, message)) return null;
    for (const { session, qos } of recipients.sessions)
      if (
        mayRefuse(session, lowerQos(qos, message.qos)) &&
        !space.add(session.queue, session.bounds, message)
      )
        return null;
    for (const queue of recipients.queues)
      if (queue.mayRefuse && !space.add(queue.messages, queue.bounds, message)) return null;
    return recipients;
  }

  /** Adds to `found` the queues of this address that would refuse some of `count` messages with `bytes` in all. */
  findTight(address: string, count: number, bytes: number, found: MessageQueue[]): void {
    const { sessions, queues } = this.#recipientsOf(address, null);
    for (const { session, qos } of sessions)
      if (mayRefuse(session, qos) && isTight(session, count, bytes)) found.push(session.queue);
    for (const queue of queues)
      if (queue.mayRefuse && isTight(queue, count, bytes)) found.push(queue.messages);
  }

  /**
   * Routes the will of the operation `fireWill`. Subscribers with full queues that refuse messages don't get it, all
   * others do.
   */
  routeSkippingFull(message: Message): RouteResult {
    const all = this.selectors.select(this.#recipientsOf(message.address, null), message, null);
    const sessions = all.sessions.filter((recipient) => !isQueueFull(recipient, message));
    const queues: Queue[] = [];
    for (const queue of all.queues)
      if (queue.refuses(message)) queue.countDropped(message, 1);
      else queues.push(queue);
    this.#clientDrops.count('full', all.sessions.length - sessions.length);
    return this.fanOut(message, { sessions, queues, undecided: all.undecided }, null);
  }

  /** Routes a message that was accepted earlier. A full queue that would refuse it takes it above its limits. */
  routeOverfilling(message: Message, container: string | null): RouteResult {
    // Its selectors were within their limit, so other messages of the entry must not use up its budget.
    this.selectors.renew();
    const recipients = this.selectors.select(this.recipientsFor(message, null), message, container);
    return this.fanOut(message, recipients, null, 'overfill');
  }

  /**
   * Delivers a retained message to a new subscriber. If the session's queue is full and refuses messages, the
   * message is dropped and the queue stays as it is, because the publisher can't be told. Source:
   * MQTT-3.3.1-8; MQTT 5.0 §3.3.1.3.
   */
  deliverRetained(session: Session, message: Message, { qos, id }: Subscription, mustBuffer = true): void {
    if (refuses(session, message, lowerQos(qos, message.qos))) {
      this.#clientDrops.count('full', 1, session.clientId);
      return;
    }
    this.#deliver(
      session,
      message,
      { granted: qos, isRetained: true, ids: id === 0 ? NO_IDS : [id] },
      mustBuffer,
    );
    this.#locals.trim();
  }

  /** Counts messages that were dropped when this one arrived at the session's full queue. */
  countDropped({ declared, bounds, clientId }: Session, message: Message, count: number): void {
    if (declared === null) this.#clientDrops.count('full', count, clientId);
    else this.#drops.count(declared.name, dropReason(bounds, message), count);
  }

  /** Ends the queue of a session that is not durable, and has its client disconnected. */
  overflow(session: Session): void {
    this.#clientDrops.count('slow', session.queue.length, session.clientId);
    session.queue.end();
    session.hasOverflowed = true;
    this.#ready.add(session);
  }

  /** Gives the message to recipients that don't refuse it. */
  fanOut(
    message: Message,
    { sessions, queues, undecided }: Recipients,
    from: string | null,
    limits: Limits = 'keep',
  ): RouteResult {
    this.observer?.(
      message,
      queues.flatMap(({ declared }) => declared?.name ?? []),
    );
    for (const { session, qos, isAsPublished, ids } of sessions) {
      // A message that arrived through a forward is not sent back through it.
      if (session.declared !== null && session.clientId === from) continue;
      const isRetained = isAsPublished && message.isRetained;
      this.#deliver(session, message, { granted: qos, isRetained, ids }, false, limits);
    }
    for (const queue of queues) queue.route(message, null, limits);
    if (undecided !== undefined)
      for (const queue of undecided) {
        this.#drops.count(queue.declared?.name ?? SUBSCRIPTION_DROPS, 'selectors', 1);
        if (message.qos > 0) queue.overflow();
      }
    this.#steps += sessions.length + queues.length;
    this.#locals.trim();
    return sessions.length + queues.length === 0 ? 'unmatched' : 'matched';
  }

  /**
   * Returns each matching session once, with the highest QoS of its matching subscriptions and the
   * identifiers of all of them in ascending order. Source: MQTT-3.3.4-2 to -4 of 5.0.
   */
  #recipientsOf(address: string, from: string | null): Recipients {
    const cached = this.#routeCache.get(address);
    if (cached !== undefined) return cached;
    if (isRoutedAddress(address)) {
      const routed = this.#routed(address, null);
      this.#routeCache.set(address, routed);
      return routed;
    }
    const sessions: Writable<Recipient>[] = [];
    const queues: Queue[] = [];
    const bySession = new Map<Session, Writable<Recipient>>();
    let noLocals = 0;
    this.#tree.match(address, (session, subscription) => {
      if (session instanceof Queue) {
        // Several filters of a declared queue may match. Subscriptions have only one, and may be too many to search.
        const hasOneFilter = session.declared === null || session.declared.terms?.subscription !== undefined;
        if (hasOneFilter || !queues.includes(session)) queues.push(session);
        return;
      }
      if (subscription === null) return;
      const { qos, id, isNoLocal, isRetainAsPublished } = subscription;
      if (isNoLocal) noLocals += 1;
      if (isNoLocal && session.clientId === from) return;
      const ids = id === 0 ? NO_IDS : [id];
      const found = bySession.get(session);
      if (found === undefined) {
        const recipient = { session, qos, isAsPublished: isRetainAsPublished, ids };
        bySession.set(session, recipient);
        sessions.push(recipient);
        return;
      }
      if (qos > found.qos) found.qos = qos;
      if (isRetainAsPublished) found.isAsPublished = true;
      // Sorted, because the order of the tree depends on who subscribed first, which may differ between the
      // servers.
      if (id !== 0) found.ids = [...found.ids, id].sort((a, b) => a - b);
    });
    const recipients = { sessions, queues };
    // With "no local" subscriptions, the recipients depend on the publisher, so they can't be reused.
    if (noLocals === 0) this.#routeCache.set(address, recipients);
    return recipients;
  }

  #routed(address: string, headers: Headers | null): Recipients {
    const { queues: names, steps, readsHeaders } = routeOf(this.#exchanges, publicationAt(address), headers);
    const queues: Queue[] = [];
    for (const name of names) {
      const queue = this.#registry.queue(name);
      if (queue !== null) queues.push(queue);
    }
    return { sessions: NO_SESSIONS, queues, route: { steps, readsHeaders } };
  }

  /** Delivers at the lower of the two QoS. Source: MQTT-3.8.4-6. */
  #deliver(
    session: Session,
    message: Message,
    { granted, isRetained, ids }: Readonly<{ granted: Qos }> & Omit<TransientDelivery, 'message'>,
    mustBuffer = false,
    limits: Limits = 'keep',
  ): void {
    const { declared } = session;
    // The other server never gets a message without an op ID.
    if (declared !== null && message.opId === NO_OP_ID) return;
    const qos = declared?.settings.qos ?? lowerQos(granted, message.qos);
    if (qos !== 0 && !session.isDurable) {
      if (isTooFarBehind(session.queue, session.bounds, message)) this.overflow(session);
      if (!session.hasOverflowed) session.queue.add(message, { qos, isRetained, ids });
    } else if (qos !== 0) {
      const overfills = limits === 'overfill' && mayRefuse(session, qos);
      if (!overfills && !this.#makeSpaceInSession(session, message)) return;
      session.queue.add(message, { qos, isRetained, ids });
    } else if (session.isAttached) {
      if (mustBuffer) session.pendingQos0.push({ message, isRetained, ids });
      else session.sendTransient({ message, isRetained, ids });
    }
    this.#ready.add(session);
  }

  /**
   * Makes space in the session's queue. Messages that may be in flight with QoS 2 stay, because the client remembers
   * their packet identifiers and would take the next message under one for a repeat. Returns false if the new message
   * must be dropped.
   */
  #makeSpaceInSession(session: Session, message: Message): boolean {
    const { queue, bounds, qos2 } = session;
    const from = qos2.assignedThrough;
    const { hasSpace, dropped } = makeSpace(message, { queue, bounds, from }, (number) =>
      queue.remove(number),
    );
    this.countDropped(session, message, dropped);
    if (!hasSpace) queue.onOverflow?.(message, false);
    return hasSpace;
  }
}

/**
 * Decides whether to refuse a message, using only state that both servers have. So a session that is not durable
 * overflows instead.
 */
const refuses = (session: Session, message: Message, qos: Qos): boolean =>
  mayRefuse(session, qos) && isFullFor(session.queue, session.bounds, message);

const mayRefuse = ({ isDurable, bounds }: Session, qos: Qos): boolean =>
  isDurable && qos !== 0 && bounds.whenFull === 'refuse';

const isTight = ({ messages, bounds }: Subscriber, count: number, bytes: number): boolean =>
  messages.length + count > bounds.messages || messages.bytes + bytes > bounds.bytes;

/** The publisher is told if a durable subscription would miss the message. */
const isUndecided = ({ undecided }: Recipients, { qos }: Message): boolean =>
  undecided !== undefined && qos !== 0 && undecided.some(isReplicated);

const isQueueFull = ({ session, qos }: Recipient, message: Message): boolean =>
  refuses(session, message, lowerQos(qos, message.qos));
