/**
 * Applies changed users and rules to existing clients and sessions. Clients of a removed user are
 * disconnected at once. Sessions lose the subscriptions that are no longer allowed, whether their clients are
 * connected or not. Their clients are disconnected, so that they subscribe again and get the refusal. Only a change
 * that can take something away leads to a review. Each turn does a limited part of it, because a million sessions
 * must not stop the messages.
 */
import { turnsOf, type Cancel, type Clock, type SlicedWork } from '../../base/index.ts';
import {
  hasLossMark,
  hasQos2InFlight,
  LOSS_MARK,
  type Broker,
  type Op,
  type Session,
  type Subscription,
} from '../../core/broker/index.ts';
import { accessErrors, describeClient, type Access, type ClientIdentity } from '../access/index.ts';
import type { Connection } from './connection.ts';

/** Maximum number of subscriptions that one operation removes. */
const UNSUBSCRIBE_MAX = 500;
/** Interval between the attempts to disconnect a client that has lost a subscription. */
const DISCONNECT_MS = 100;

export type AccessReviewDeps = Readonly<{
  access: Access;
  broker: Broker;
  clock: Clock;
  /** Returns all current connections. */
  connections: () => readonly Connection[];
  /** The connections that deliver from a session. */
  bySession: ReadonlyMap<Session, Connection>;
  /** Returns the steps of the protocols' own reviews. */
  reviewProtocols: (warn: AccessReviewDeps['warn']) => readonly Iterable<number>[];
  /** Returns true while nothing may be proposed. */
  isDraining: () => boolean;
  propose: (op: Op, done: (() => void) | null) => void;
  /** `text` continues the sentence "A client …". */
  warn: (code: string, text: string) => void;
}>;

/** Each step returns its work, without the rules that were checked. */
type Steps = Iterator<number, unknown>;

export class AccessReview {
  readonly #deps: AccessReviewDeps;
  #lastUsersLost: object | null = null;
  #lastPermissionsLost: object | null = null;
  /** The work in progress, in order. */
  #work: Steps[] = [];
  #cancel: Cancel | null = null;
  /** Changes when all work is abandoned. */
  #generation = 0;
  /** The review of all sessions that has not started yet. It also serves later changes. */
  #nextReview: Steps | null = null;
  /** The connections that have lost a subscription and are still open, with their sessions. */
  readonly #uninformed = new Map<Connection, Session>();
  #cancelDisconnect: Cancel | null = null;

  constructor(deps: AccessReviewDeps) {
    this.#deps = deps;
  }

  /**
   * Called after every entry. Starts a review only if a client may have lost a permission since the last call.
   */
  check(): void {
    const { access, propose, isDraining } = this.#deps;
    if (isDraining()) return;
    this.#disconnectSoon();
    if (access.userRevocation !== this.#lastUsersLost) {
      this.#lastUsersLost = access.userRevocation;
      this.#begin(this.#reviewClients());
    }
    if (access.permissionRevocation === this.#lastPermissionsLost) return;
    this.#lastPermissionsLost = access.permissionRevocation;
    if (!access.mayDeny) return;
    const generation = this.#generation;
    // A subscription that was granted before the change may not be committed yet. When this barrier is
    // committed, everything proposed earlier is too.
    propose({ type: 'barrier' }, () => {
      if (generation === this.#generation && this.#nextReview === null)
        this.#begin((this.#nextReview = this.#reviewSessions()));
    });
  }

  /** Checks the session of a client that has just connected, because it may have belonged to another user. */
  checkSession(session: Session): void {
    // Its CONNACK can't tell it yet.
    if (hasLossMark(session) && hasQos2InFlight(session)) this.#inform(session);
    if (this.#deps.access.mayDeny && session.subscriptions.size > 0)
      this.#begin(this.#reviewSession(session));
  }

  /** Abandons all work. The next `check` starts again. */
  clear(): void {
    this.#cancel?.();
    this.#cancel = null;
    this.#cancelDisconnect?.();
    this.#cancelDisconnect = null;
    this.#nextReview = null;
    this.#work = [];
    this.#generation += 1;
    this.#lastUsersLost = null;
    this.#lastPermissionsLost = null;
  }

  #begin(steps: Steps): void {
    this.#work.push(steps);
    if (this.#work.length === 1) this.#cancel = turnsOf(this.#deps.clock).start(this.#proceed());
  }

  /**
   * Stops during a drain, when nothing may be proposed. The review is repeated after an `undrain`, or by the
   * next active server.
   */
  *#proceed(): SlicedWork<void> {
    const { access, isDraining } = this.#deps;
    const work = this.#work;
    for (let [first] = work; first !== undefined && !isDraining(); [first] = work) {
      const before = access.rulesChecked;
      const step = first.next();
      if (step.done === true) work.shift();
      else yield step.value + access.rulesChecked - before;
    }
  }

  *#reviewClients(): Generator<number> {
    const { access, connections } = this.#deps;
    for (const connection of connections()) {
      const { identity } = connection;
      const isRevoked = identity !== null && !access.isCurrent(identity);
      if (isRevoked) {
        const code = identity.loginMethod.kind === 'directory' ? 'LS_LDAP_ENDED' : 'LS_ACCESS_REVOKED';
        const text = accessErrors[code](describeClient(identity.user, identity.clientId));
        connection.close({ type: 'accessRevoked', error: { code, text } });
      }
      yield 1;
    }
    yield* this.#reviewProtocols();
  }

  *#reviewSessions(): Generator<number> {
    const { broker, bySession } = this.#deps;
    this.#nextReview = null;
    for (const session of broker.sessions()) yield* this.#reviewSession(session);
    for (const session of bySession.keys()) if (!session.isDurable) yield* this.#reviewSession(session);
    yield* this.#reviewProtocols();
  }

  *#reviewProtocols(): Generator<number> {
    const { reviewProtocols, warn } = this.#deps;
    for (const steps of reviewProtocols(warn)) yield* steps;
  }

  *#reviewSession(session: Session): Generator<number> {
    const { access, bySession } = this.#deps;
    const { user, clientId } = session;
    const owner = { type: 'admitted', user, clientId, loginMethod: { kind: 'none' } } as const;
    const identity = bySession.get(session)?.identity ?? owner;
    let denied: Subscription[] = [];
    yield 1;
    for (const subscription of session.subscriptions.values()) {
      const { filter } = subscription;
      if (filter !== LOSS_MARK.filter && !access.maySubscribe(identity, filter)) denied.push(subscription);
      if (denied.length === UNSUBSCRIBE_MAX) {
        this.#unsubscribe(session, identity, denied);
        denied = [];
      }
      yield 1;
    }
    this.#unsubscribe(session, identity, denied);
  }

  /** The session may have ended since the first check. */
  #unsubscribe(session: Session, identity: ClientIdentity, filters: readonly Subscription[]): void {
    const { broker, bySession, propose, warn } = this.#deps;
    const { clientId, isDurable } = session;
    const [first] = filters;
    const exists = isDurable ? broker.sessionOf(clientId) === session : bySession.has(session);
    if (first === undefined || !exists) return;
    const who = describeClient(identity.user, clientId);
    warn('LS_ACCESS_UNSUBSCRIBED', accessErrors.LS_ACCESS_UNSUBSCRIBED(who, first.filter));
    if (isDurable) {
      propose({ type: 'subscribe', clientId, subscriptions: [LOSS_MARK] }, null);
      propose({ type: 'unsubscribe', clientId, filters }, () => this.#inform(session));
    } else {
      broker.unsubscribeLocal(session, filters);
      this.#inform(session);
    }
  }

  #inform(session: Session): void {
    const connection = this.#deps.bySession.get(session);
    if (connection !== undefined) this.#uninformed.set(connection, session);
    this.#disconnectSoon();
  }

  #disconnectSoon(): void {
    if (this.#uninformed.size > 0)
      this.#cancelDisconnect ??= this.#deps.clock.after(DISCONNECT_MS, () => this.#begin(this.#disconnect()));
  }

  /** A session that ends with its connection first delivers its messages. */
  *#disconnect(): Generator<number> {
    for (const [connection, session] of this.#uninformed) {
      const isKept = session.isDurable && session.expirySeconds > 0;
      if (connection.isOpen && (isKept || session.queue.length === 0) && !hasQos2InFlight(session)) {
        const who = describeClient(connection.identity?.user ?? null, session.clientId);
        const error = { code: 'LS_ACCESS_RESUBSCRIBE', text: accessErrors.LS_ACCESS_RESUBSCRIBE(who) };
        connection.close({ type: 'accessRevoked', error });
      }
      if (!connection.isOpen) this.#uninformed.delete(connection);
      yield 1;
    }
    this.#cancelDisconnect = null;
    this.#disconnectSoon();
  }
}
