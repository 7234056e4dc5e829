/**
 * Removes a user with its rules, sessions, durable subscriptions and temporary queues. Otherwise the next user with the
 * same name would get their messages. Uses only operations that every release with such queues supports.
 */
import type { UserRemovalResult } from '../../admin/index.ts';
import { isTopicFilter, QUEUES, turnsOf, type Clock } from '../../base/index.ts';
import { isRuleOfUser, type Rule } from '../../core/access/index.ts';
import {
  deadLetterQueueOf,
  type Broker,
  type DeclaredQueueView,
  type Session,
} from '../../core/broker/index.ts';
import type { AccessOptions } from '../../runtime/access/index.ts';
import type { Connections, Destinations } from '../../runtime/connections/index.ts';
import { DeletedMessages } from './deleted-messages.ts';

/** Number of sessions to end at a time. */
const END_BATCH = 200;
const STAYS_LISTED_MAX = 20;
/** No user can have this name. */
const SOMEBODY_ELSE = '\u0001';

export type UserRemovalDeps = Readonly<{
  broker: Broker;
  connections: Pick<Connections, 'endSessions'>;
  destinations: Pick<Destinations, 'remove'>;
  options: Pick<AccessOptions, 'certificateNames' | 'anonymousName'>;
  clock: Clock;
}>;

export class UserRemoval {
  readonly #deps: UserRemovalDeps;
  /** Users that no longer exist but still have sessions. */
  #unknown: Readonly<{ since: object; owners: ReadonlySet<string> }> | null = null;

  constructor(deps: UserRemovalDeps) {
    this.#deps = deps;
  }

  /** Returns the rules that go with a user. Those that allow come first, so that the user never gets more permissions. */
  rulesOf(name: string): Rule[] {
    const { access } = this.#deps.broker;
    const own = this.#isStillUsed(name) ? [] : access.rules().filter((rule) => isRuleOfUser(rule, name));
    return ['allow', 'deny'].flatMap((effect) => own.filter((rule) => rule.effect === effect));
  }

  /** Yields what `endSessions` would delete, and null for everything else that it visits. */
  *belongingsOf(
    name: string,
  ): Generator<Readonly<{ kind: 'session' | 'queue'; name: string; messages: number }> | null> {
    const { broker } = this.#deps;
    if (this.#isStillUsed(name)) return;
    const deleted = new DeletedMessages(broker);
    for (const session of broker.sessions())
      yield session.user === name
        ? { kind: 'session', name: session.clientId, messages: deleted.add(session) }
        : null;
    for (const queue of broker.queues.all())
      yield ownerOf(queue) === name
        ? {
            kind: 'queue',
            name: queue.terms?.subscription?.name ?? queue.name,
            messages: this.#messagesIn(queue),
          }
        : null;
  }

  /**
   * Ends the sessions of a removed user. The queues of one client ID count as one session. Must be called when the removal is committed, because until then the user
   * may open more. Never fulfils if this server stops being active first.
   */
  async endSessions(name: string): Promise<Pick<UserRemovalResult, 'sessions' | 'messages'>> {
    const { broker, clock, destinations } = this.#deps;
    const ended = { sessions: 0, messages: 0 };
    if (this.#isStillUsed(name) || broker.access.user(name) !== null) return ended;
    const found: Session[] = [];
    await turnsOf(clock).each(broker.sessions(), (session) => {
      if (session.user === name) found.push(session);
    });
    for (let at = 0; at < found.length; at += END_BATCH) {
      // Another user may have taken a client ID meanwhile.
      const batch = found
        .slice(at, at + END_BATCH)
        .filter(({ clientId }) => broker.sessionOf(clientId)?.user === name);
      ended.sessions += batch.length;
      const deleted = new DeletedMessages(broker);
      for (const session of batch) ended.messages += deleted.add(session);
      await this.#end(batch.map(({ clientId }) => clientId));
    }
    const queues = broker.queues.all().filter((queue) => ownerOf(queue) === name);
    ended.sessions += new Set(queues.map(({ terms }) => terms?.owner?.container)).size;
    for (let at = 0; at < queues.length; at += END_BATCH) {
      // Another user may have adopted a subscription meanwhile.
      const batch = queues
        .slice(at, at + END_BATCH)
        .filter((one) => ownerOf(broker.queues.get(one.name)) === name);
      for (const queue of batch) ended.messages += this.#messagesIn(queue);
      await Promise.all(batch.map((one) => new Promise<void>((done) => destinations.remove(one.name, done))));
    }
    return ended;
  }

  /**
   * Returns the first of the queues and retained topics that stay, although a removed user has made them or a rule with
   * `%u` gives them to its name.
   */
  async leftBehind(name: string): Promise<string[]> {
    const { broker, clock } = this.#deps;
    const [own, other] = [name, SOMEBODY_ELSE].map((user) => broker.access.aclOf({ user, clientId: '' }));
    const isByName = (address: string): boolean =>
      own?.maySubscribe(address) === true && other?.maySubscribe(address) === false;
    const found: string[] = [];
    await turnsOf(clock).each(broker.queues.all(), ({ name: queue, terms }) => {
      const isShared = terms?.subscription?.isGlobal === true && terms.owner?.user === name;
      if (isShared || (terms?.owner === undefined && isByName(QUEUES + queue)))
        found.push(`the queue ${queue}`);
    });
    for (const { filter, effect, action } of broker.access.rules()) {
      if (effect !== 'allow' || action === 'publish' || !filter.includes('%u') || /[+#/]/.test(name))
        continue;
      const topics = filter
        .split('/')
        .map((level) => (level.includes('%c') ? '+' : level.replaceAll('%u', () => name)));
      if (!isTopicFilter(topics.join('/'))) continue;
      for (const topic of await turnsOf(clock).run(
        broker.retainedMatching(topics.join('/'), STAYS_LISTED_MAX),
      ))
        if (other?.maySubscribe(topic) === false) found.push(`the retained message of ${topic}`);
    }
    return [...new Set(found)].slice(0, STAYS_LISTED_MAX);
  }

  /**
   * Ends sessions that an older release left behind when it removed a user with this name. Must be called before the
   * new user is added. If names can come from certificates, the sessions may belong to the new user and stay.
   */
  async endOrphanedSessions(name: string): Promise<void> {
    if (this.#deps.options.certificateNames !== 'ignore') return;
    if ((await this.#unknownOwners()).has(name)) await this.endSessions(name);
  }

  /** Finds the owners once for all users of a file, because only a removal adds to them. */
  async #unknownOwners(): Promise<ReadonlySet<string>> {
    const { broker, clock } = this.#deps;
    const { userRevocation } = broker.access;
    if (this.#unknown?.since === userRevocation) return this.#unknown.owners;
    const owners = new Set<string>();
    const note = (user: string | null): void => {
      if (user !== null && broker.access.user(user) === null) owners.add(user);
    };
    await turnsOf(clock).each(broker.sessions(), ({ user }) => note(user));
    await turnsOf(clock).each(broker.queues.all(), (queue) => note(ownerOf(queue)));
    this.#unknown = { since: userRevocation, owners };
    return owners;
  }

  #messagesIn({ name, queue }: DeclaredQueueView): number {
    return queue.length + (this.#deps.broker.queues.get(deadLetterQueueOf(name))?.queue.length ?? 0);
  }

  #end(clientIds: readonly string[]): Promise<void> {
    return new Promise((resolve) => this.#deps.connections.endSessions(clientIds, resolve));
  }

  /**
   * Returns true if clients can still have this name: from their certificate, or because it stands for anonymous
   * clients.
   */
  #isStillUsed(name: string): boolean {
    const { certificateNames, anonymousName } = this.#deps.options;
    return certificateNames === 'any' || (anonymousName !== '' && anonymousName === name);
  }
}

/** A global subscription belongs to all users. */
const ownerOf = (queue: DeclaredQueueView | null): string | null =>
  queue?.terms?.subscription?.isGlobal === true ? null : (queue?.terms?.owner?.user ?? null);
