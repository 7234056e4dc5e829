/**
 * Routes messages: it matches subscriptions, applies their options and fills queues. A session gets one copy, however
 * many of its subscriptions match. In addition, each matching group gets one copy for all of its members. Source: MQTT
 * 5.0 §3.3.4, §3.8.3.1, §4.8.2; MQTT-3.3.5-1 of 3.1.1.
 */
import { Group } from './groups/group.ts';
import type { Groups, Subscriber } from './groups/groups.ts';
import { NO_IDS, type Passing } from './operations/delivery.ts';
import type { DeclaredQueue } from './operations/declared-queue.ts';
import { lowerQos, type Message, NOWHERE, type Place, type Qos } from './operations/message.ts';
import { nameOf, type SharedFilter, type Subscription } from './operations/subscription.ts';
import type { DropCounter } from './queues/drops.ts';
import type { LocalQueues } from './queues/local-queues.ts';
import type { Ready } from './queues/ready.ts';
import { dropReason, isFullFor, makeRoom } from './queues/room.ts';
import { KnownRecipients, type Recipient, type Recipients } from './recipients.ts';
import type { Session } from './sessions/session.ts';
import type { FilterTree } from './topics/filter-tree.ts';

type Writable<T> = { -readonly [Key in keyof T]: T[Key] };

export type Routed = 'matched' | 'unmatched' | 'refused';

/**
 * Steps for a shared subscription that comes or goes. It may start or end a group, which costs this much more
 * than a plain subscription.
 */
export const GROUP_STEPS = 8;

export type RouterParts = Readonly<{
  tree: FilterTree<Subscriber, Subscription | null>;
  groups: Groups;
  ready: Ready;
  locals: LocalQueues;
  drops: DropCounter;
}>;

export class Router {
  readonly #tree: RouterParts['tree'];
  readonly #groups: Groups;
  readonly #ready: Ready;
  readonly #locals: LocalQueues;
  readonly #drops: DropCounter;
  readonly #known = new KnownRecipients();
  #dropped = 0;
  #steps = 0;
  #subscriptions = 0;

  constructor({ tree, groups, ready, locals, drops }: RouterParts) {
    this.#tree = tree;
    this.#groups = groups;
    this.#ready = ready;
    this.#locals = locals;
    this.#drops = drops;
  }

  /** Messages dropped from the full queues of clients and shared subscriptions. */
  get dropped(): number {
    return this.#dropped + this.#groups.dropped + this.#locals.dropped;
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
   * Adds a subscription, or replaces one of the same name (MQTT-3.8.4-3). Returns true if it is new. `place`:
   * see `Group.join`.
   */
  subscribe(session: Session, subscription: Subscription, place: Place | null): boolean {
    this.#known.forget();
    const isShared = this.#groups.isShared(subscription);
    this.#steps += isShared ? GROUP_STEPS : 1;
    session.subscriptions.set(nameOf(subscription), subscription);
    const isNew = isShared
      ? this.#groups.join(session, subscription, place)
      : this.#tree.set(subscription.filter, session, subscription);
    if (isNew && session.declared === null) this.#subscriptions += 1;
    return isNew;
  }

  /** Returns for each filter whether there was such a subscription. */
  unsubscribe(session: Session, filters: Iterable<SharedFilter>): boolean[] {
    this.#known.forget();
    return [...filters].map((names) => {
      const existed = session.subscriptions.delete(nameOf(names));
      if (existed && session.declared === null) this.#subscriptions -= 1;
      const isShared = this.#groups.isShared(names);
      this.#steps += isShared ? GROUP_STEPS : 1;
      if (!isShared) session.recalls.end(names.filter);
      if (existed && isShared) this.#groups.leave(session, names);
      else if (existed) this.#tree.delete(names.filter, session);
      return existed;
    });
  }

  /** Removes all subscriptions of a session that ends. */
  leave(session: Session): void {
    this.unsubscribe(session, [...session.subscriptions.values()]);
  }

  /** Starts or changes a declared queue that clients read. */
  declare(declared: DeclaredQueue, place: Place): void {
    this.#known.forget();
    this.#groups.declare(declared, place);
  }

  /** Removes a declared queue that clients read. Returns false if there is none of this name. */
  endQueue(name: string): boolean {
    this.#known.forget();
    return this.#groups.endQueue(name);
  }

  /** True if a declared queue gets the messages of this address. */
  isCollected(address: string): boolean {
    const { sessions, groups } = this.#recipientsOf(address, null);
    return (
      sessions.some(({ session }) => session.declared !== null) ||
      groups.some(({ declared }) => declared !== null)
    );
  }

  /** See `DeclaredQueues.isTooLarge`. */
  isTooLargeForQueue(address: string, bytes: number): boolean {
    const { groups } = this.#recipientsOf(address, null);
    return groups.some(({ declared }) => declared !== null && bytes > declared.terms.bounds.bytes);
  }

  /** Adds a message to a declared queue that this server reads. */
  send(reader: Session, message: Message): void {
    this.#deliver(reader, message, { granted: 2, isRetained: message.isRetained, ids: NO_IDS });
  }

  /** Number of sessions and groups that would get a message of this address now. */
  reach(address: string): number {
    const { sessions, groups } = this.#recipientsOf(address, null);
    return sessions.length + groups.length;
  }

  /**
   * `from`: the publisher, if it may have asked not to get its own messages. `refused`: no subscriber got the
   * message.
   */
  route(message: Message, from: string | null): Routed {
    const recipients = this.#recipientsOf(message.address, from);
    const { sessions, groups } = recipients;
    if (sessions.some((recipient) => lacksRoom(recipient, message))) return 'refused';
    if (groups.some((group) => group.refuses(message))) return 'refused';
    return this.#give(message, recipients, from);
  }

  /**
   * Routes a message whose publisher is gone and can't be told that a full queue refuses it. Subscribers with
   * full queues don't get it, all others do.
   */
  routeToRoom(message: Message): Routed {
    const all = this.#recipientsOf(message.address, null);
    const sessions = all.sessions.filter((recipient) => !lacksRoom(recipient, message));
    const groups: Group[] = [];
    for (const group of all.groups)
      if (group.refuses(message)) group.countDropped(message, 1);
      else groups.push(group);
    this.#dropped += all.sessions.length - sessions.length;
    return this.#give(message, { sessions, groups }, null);
  }

  /**
   * Delivers a retained message to a new subscriber. If the session's queue is full and refuses messages, the
   * message is dropped and the queue stays as it is, because the publisher can't be told. Source:
   * MQTT-3.3.1-8; MQTT 5.0 §3.3.1.3.
   */
  deliverRetained(session: Session, message: Message, { qos, id }: Subscription, isOwed = true): void {
    if (refuses(session, message, lowerQos(qos, message.qos))) {
      this.#dropped += 1;
      return;
    }
    this.#deliver(
      session,
      message,
      { granted: qos, isRetained: true, ids: id === 0 ? NO_IDS : [id] },
      isOwed,
    );
    this.#locals.trim();
  }

  #give(message: Message, { sessions, groups }: Recipients, from: string | null): Routed {
    for (const { session, qos, isAsPublished, ids } of sessions) {
      // A message that arrived through a forward is not sent back through it.
      if (session.declared !== null && session.clientId === from) continue;
      this.#deliver(session, message, { granted: qos, isRetained: isAsPublished && message.isRetained, ids });
    }
    for (const group of groups) group.route(message);
    this.#steps += sessions.length + groups.length;
    this.#locals.trim();
    return sessions.length + groups.length === 0 ? 'unmatched' : 'matched';
  }

  /**
   * Returns each matching session once, with the highest QoS of its matching subscriptions and the
   * identifiers of all of them in ascending order. Source: MQTT-3.3.4-2 to -4 of 5.0.
   */
  #recipientsOf(address: string, from: string | null): Recipients {
    const known = this.#known.get(address);
    if (known !== undefined) return known;
    const sessions: Writable<Recipient>[] = [];
    const groups: Group[] = [];
    const bySession = new Map<Session, Writable<Recipient>>();
    let noLocals = 0;
    this.#tree.match(address, (session, subscription) => {
      if (session instanceof Group) {
        // Several filters of a declared queue may match.
        if (session.declared === null || !groups.includes(session)) groups.push(session);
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
    const recipients = { sessions, groups };
    // With "no local" subscriptions, the recipients depend on the publisher, so they can't be reused.
    if (noLocals === 0) this.#known.keep(address, recipients);
    return recipients;
  }

  /** Delivers at the lower of the two QoS. Source: MQTT-3.8.4-6. */
  #deliver(
    session: Session,
    message: Message,
    { granted, isRetained, ids }: Readonly<{ granted: Qos }> & Omit<Passing, 'message'>,
    isOwed = false,
  ): void {
    const { declared } = session;
    // The other server never gets a message without an op ID.
    if (declared !== null && message.place === NOWHERE) return;
    const qos = declared?.terms.qos ?? lowerQos(granted, message.qos);
    if (qos !== 0) {
      if (!this.#makeRoom(session, message)) return;
      session.queue.add(message, { qos, isRetained, ids });
    } else if (session.isAttached) {
      if (isOwed) session.owed.push({ message, isRetained, ids });
      else session.pass({ message, isRetained, ids });
    }
    this.#ready.add(session);
  }

  /**
   * Makes space in the session's queue. Messages that may be in flight with QoS 2 stay, because the client remembers
   * their packet identifiers and would take the next message under one for a repeat. Returns false if the new message
   * must be dropped.
   */
  #makeRoom(session: Session, message: Message): boolean {
    const { queue, bounds, handshakes } = session;
    const from = handshakes.assignedThrough;
    const { hasRoom, gone } = makeRoom(message, { queue, bounds, from }, (number) => queue.remove(number));
    if (session.declared === null) this.#dropped += gone;
    else this.#drops.count(session.declared.name, dropReason(bounds, message), gone);
    return hasRoom;
  }
}

/**
 * Decides whether to refuse a message, using only state that both servers have. So a session that is not durable
 * drops its oldest message instead.
 */
const refuses = ({ isDurable, bounds, queue }: Session, message: Message, qos: Qos): boolean =>
  isDurable && qos !== 0 && bounds.whenFull === 'refuse' && isFullFor(queue, bounds, message);

const lacksRoom = ({ session, qos }: Recipient, message: Message): boolean =>
  refuses(session, message, lowerQos(qos, message.qos));
