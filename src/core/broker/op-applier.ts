/**
 * Applies operations to the state. It uses no clock, no connection and no random numbers, so the same
 * operations on the same state give the same state on both servers. The outcomes are the same too, except for
 * what only the active server knows. Source: PROTOCOL.md §1 (state).
 */
import { QUEUES, unreachable } from '../../base/index.ts';
import { DeclaredQueues } from './declared-queues.ts';
import type { Queue } from './queues/queue.ts';
import { type MessageContent, Message, type OpId } from './operations/message.ts';
import { NEVER_EXPIRES, type Op, type OpOutcome, type ReplayBatch, type Will } from './operations/op.ts';
import { hasWildcard, type Subscription, wantsRetained } from './operations/subscription.ts';
import { OverflowForecast } from './overflow-forecast.ts';
import { isAfter, isPartOfReplay } from './retained/retained-replays.ts';
import type { RouteResult } from './router.ts';
import type { Session } from './sessions/session.ts';
import { SpaceLimits } from './space-limits.ts';
import type { State } from './state.ts';
import { Submissions } from './submissions.ts';
import { TwoPhaseCommit } from './two-phase-commit.ts';

type SessionOp = Extract<
  Op,
  {
    type:
      | 'configureSession'
      | 'endSession'
      | 'subscribe'
      | 'unsubscribe'
      | 'recall'
      | 'settle'
      | 'drop'
      | 'reserve'
      | 'receive'
      | 'release'
      | 'assign'
      | 'complete';
  }
>;

type QueueOp = Extract<Op, { type: 'hand' | 'settleShared' | 'bring' | 'endShared' }>;

const APPLIED: OpOutcome = { type: 'applied' };
const ABSENT: OpOutcome = { type: 'absent' };
const MATCHED: OpOutcome = { type: 'published', isMatched: true };
const UNMATCHED: OpOutcome = { type: 'published', isMatched: false };
const REFUSED: OpOutcome = { type: 'refused' };

export class OpApplier {
  readonly #state: State;
  readonly #xa: TwoPhaseCommit;
  readonly queues: DeclaredQueues;
  readonly overflow: OverflowForecast;
  readonly space: SpaceLimits;
  readonly submissions: Submissions;

  constructor(state: State) {
    this.#state = state;
    this.queues = new DeclaredQueues(state);
    this.space = new SpaceLimits(state, this.queues);
    this.submissions = new Submissions(state, this.queues, this.space);
    this.#xa = new TwoPhaseCommit(state, this.queues, this.submissions);
    this.overflow = new OverflowForecast(state, this.submissions);
  }

  /** `opId`: the operation's position in the journal. */
  apply(op: Op, opId: OpId): OpOutcome {
    const isTakeover = op.type === 'claimed' && this.#state.time.latest > 0;
    if ('at' in op) this.#state.time.advanceTo(op.at);
    switch (op.type) {
      case 'publish':
        return this.#publish(new Message(opId, op), { from: op.from, publisher: op.from });
      case 'submit':
        return this.submissions.submit(op, opId);
      case 'transact':
        return this.submissions.transact(op, opId);
      case 'rememberSend':
        this.#state.duplicateIds.addResend(op, opId, op.at);
        this.#state.registry.queue(op.address.slice(QUEUES.length))?.dispatcher.onRemembered(op.text);
        return APPLIED;
      case 'changeRouting':
        return { type: this.#state.router.changeRouting(op.change, opId) };
      case 'trimHistories':
        this.#state.duplicateIds.forgetResends(op.resendIds);
        this.#state.branches.forgetOutcomes(op.xaOutcomes);
        return APPLIED;
      case 'xaJoin':
      case 'xaPrepare':
      case 'xaCommitPart':
      case 'xaResolve':
      case 'xaForget':
        return this.#xa.apply(op, opId);
      case 'openSession':
        return this.#openSession(op, opId);
      case 'closeSession':
        return this.#closeSession(op);
      case 'claimed':
        return this.#applyClaim(op.at, opId, isTakeover);
      case 'publishWill':
      case 'fireWill': {
        const will = this.#state.wills.take(op.clientId);
        if (will === null) return ABSENT;
        const content = contentOf(will, op.at);
        const isTimed = this.queues.isRoutedToQueue(will.address);
        const message = new Message(opId, isTimed ? { ...content, arrivedAt: op.at } : content);
        const { router } = this.#state;
        const routed =
          op.type === 'fireWill' ? router.routeSkippingFull(message) : router.routeOverfilling(message, null);
        return this.#finishPublish(message, routed, op.clientId);
      }
      case 'dropWill':
        return this.#state.wills.take(op.clientId) === null ? ABSENT : APPLIED;
      case 'dropRetained':
        for (const address of op.addresses) this.#state.retained.expire(address, op.at);
        return APPLIED;
      case 'access':
      case 'adopt':
        return this.#state.access.apply(op.change, opId) ? APPLIED : ABSENT;
      case 'barrier':
        return APPLIED;
      case 'declareQueue':
        this.queues.declare(op, opId);
        return APPLIED;
      case 'defineQueue':
        return this.queues.define(op, opId) ? APPLIED : REFUSED;
      case 'purgeQueue': {
        const purged = this.queues.purge(op.queue, opId);
        return typeof purged === 'number' ? { type: 'purged', messages: purged } : { type: purged };
      }
      case 'requeue':
        return this.queues.applyRequeue(op, opId) ? APPLIED : ABSENT;
      case 'endIdleQueue':
        return { type: this.queues.endIdle(op.queue) };
      case 'boundDeliveries': {
        const queue = this.#state.registry.at(op.queue);
        if (!queue?.declared) return ABSENT;
        queue.record?.deliveryBounds.apply(op.bounds);
        queue.dispatcher.onBoundsCommitted();
        return APPLIED;
      }
      case 'pauseQueue':
        return this.queues.pause(op.name, op.isPaused) ? APPLIED : ABSENT;
      case 'configureQueue':
        return this.queues.configure(op) ? APPLIED : REFUSED;
      case 'markUnused':
        return this.queues.markUnused(op.queue, op.since) ? APPLIED : ABSENT;
      case 'endQueue':
        return this.queues.end(op.name) ? APPLIED : ABSENT;
      case 'send':
        return { added: APPLIED, full: REFUSED, absent: ABSENT }[
          this.queues.send(op.name, new Message(opId, op))
        ];
      case 'fail':
        return this.queues.applyFail(op, opId) ? APPLIED : ABSENT;
      case 'hand':
      case 'settleShared':
      case 'bring':
      case 'endShared': {
        const queue = this.#state.registry.at(op.group);
        return queue === null ? ABSENT : this.#changeQueue(queue, op, opId);
      }
      case 'configureSession':
      case 'endSession':
      case 'subscribe':
      case 'unsubscribe':
      case 'recall':
      case 'settle':
      case 'drop':
      case 'reserve':
      case 'receive':
      case 'release':
      case 'assign':
      case 'complete': {
        const session = this.#state.sessions.get(op.clientId);
        return session === null ? ABSENT : this.#changeSession(session, op, opId);
      }
      default:
        return unreachable(op);
    }
  }

  #openSession(op: Extract<Op, { type: 'openSession' }>, opId: OpId): OpOutcome {
    const previous = this.#state.sessions.get(op.clientId);
    if (previous !== null && op.isClean) this.#endSession(previous);
    this.#state.wills.take(op.clientId);
    if (op.will !== null) this.#state.wills.set(opId, op.clientId, op.will);
    const resumed = op.isClean ? null : previous;
    if (resumed !== null) {
      resumed.user = op.user;
      resumed.bounds = op.queue;
      resumed.expirySeconds = op.expirySeconds;
      // The client was still recorded as connected, so everything queued may have been sent to it.
      if (resumed.detachedAt === null) resumed.unsentFrom = resumed.queue.next;
      this.#state.sessions.setDetachedAt(resumed, null);
      resumed.replays.onReconnect(opId);
      this.#state.registry.adoptBounds(resumed);
    } else if (op.expirySeconds > 0) {
      const { clientId, user, expirySeconds, queue } = op;
      this.#state.sessions.begin({ clientId, user, bounds: queue, expirySeconds, detachedAt: null }, opId);
    }
    return {
      type: 'opened',
      isPresent: resumed !== null,
      isDurable: resumed !== null || op.expirySeconds > 0,
    };
  }

  /**
   * Publishes the will after its delay or when the session ends, whichever comes first. Source: MQTT 5.0
   * §3.1.3.2.2.
   */
  #closeSession({ clientId, at, expirySeconds }: Extract<Op, { type: 'closeSession' }>): OpOutcome {
    const session = this.#state.sessions.get(clientId);
    const expiry = expirySeconds ?? session?.expirySeconds ?? 0;
    const will = this.#state.wills.get(clientId)?.will;
    if (will !== undefined) this.#state.wills.schedule(clientId, at + delayOf(will, expiry));
    if (session === null || session.declared !== null) return ABSENT;
    session.expirySeconds = expiry;
    this.#markDetached(session, at);
    return APPLIED;
  }

  /**
   * Treats every connected client as disconnected since `at`. Clients may come back, so each gets its full
   * will delay and session expiry.
   */
  #applyClaim(at: number, { seq }: OpId, isTakeover: boolean): OpOutcome {
    for (const { clientId, will } of this.#state.wills.all()) {
      const expiry = this.#state.sessions.get(clientId)?.expirySeconds ?? 0;
      this.#state.wills.scheduleAfterFailover(
        clientId,
        at + Math.max(delayOf(will, expiry), will.failoverDelayMs),
        seq,
      );
    }
    for (const session of [...this.#state.sessions.all()])
      // The previous active server may have sent any message in a declared queue.
      if (session.declared !== null) session.unsentFrom = session.queue.next;
      else if (session.detachedAt === null) this.#markDetached(session, at);
    this.#state.registry.applyClaim(isTakeover ? at : null);
    return APPLIED;
  }

  #markDetached(session: Session, at: number): void {
    if (session.expirySeconds === 0) return this.#endSession(session);
    session.unsentFrom = session.queue.next;
    this.#state.sessions.setDetachedAt(session, at);
  }

  #endSession(session: Session): void {
    this.#state.clientDrops.count('ended', session.queue.length, session.clientId);
    this.#state.router.leave(session);
    this.#state.sessions.end(session);
  }

  #changeSession(session: Session, op: SessionOp, opId: OpId): OpOutcome {
    switch (op.type) {
      case 'configureSession':
        if (session.declared !== null) return ABSENT;
        session.bounds = op.queue;
        this.#state.sessions.markChanged(session);
        this.#state.registry.adoptBounds(session);
        return APPLIED;
      case 'endSession':
        if (session.detachedAt !== op.detachedAt) return ABSENT;
        this.#endSession(session);
        return APPLIED;
      case 'subscribe':
        this.#subscribe(session, op.subscriptions, opId);
        return APPLIED;
      case 'unsubscribe': {
        const existed = this.#state.router.unsubscribe(session, op.filters);
        this.#state.sessions.markChanged(session);
        return { type: 'unsubscribed', existed };
      }
      case 'recall':
        if (!this.applyReplayBatch(session, op)) return ABSENT;
        this.#state.sessions.markChanged(session);
        return APPLIED;
      case 'settle':
        for (const number of op.numbers) this.#state.sessions.settle(session, number);
        return APPLIED;
      case 'drop':
        for (const number of op.numbers) session.queue.remove(number);
        return APPLIED;
      case 'reserve':
        return { type: 'reserved', from: session.queue.skip(op.count) };
      case 'receive':
        return this.#receive(session, op, opId);
      case 'release':
        return this.#state.sessions.release(session, op.packetId) ? APPLIED : ABSENT;
      case 'assign':
        this.#state.sessions.assign(session, op.through);
        return APPLIED;
      case 'complete':
        this.#state.sessions.complete(session, op.numbers);
        return APPLIED;
      default:
        return unreachable(op);
    }
  }

  #subscribe(session: Session, subscriptions: readonly Subscription[], opId: OpId): void {
    for (const [n, subscription] of subscriptions.entries()) {
      const itsOpId = { seq: opId.seq, index: opId.index + n };
      const isNew = this.#state.router.subscribe(session, subscription, itsOpId);
      if (wantsRetained(subscription, isNew)) this.replayRetained(session, subscription, itsOpId);
    }
    this.#state.sessions.markChanged(session);
  }

  /**
   * Delivers the retained messages that were published up to `through`. A filter without wildcards has at most one,
   * which is delivered immediately. For other filters, a replay begins.
   */
  replayRetained(session: Session, subscription: Subscription, through: OpId): void {
    const { retained, router, ready, registry } = this.#state;
    const { filter } = subscription;
    // A queue's address may have a retained message from before the queue. Every reader would get it each time
    // it subscribes, and with QoS 2 if it asks for that.
    if (registry.isShared(subscription)) return;
    if (!hasWildcard(filter)) {
      const message = retained.at(filter);
      if (message !== null && !isAfter(message.opId, through))
        router.deliverRetained(session, message, subscription);
    } else if (retained.count > 0) {
      session.replays.begin(filter, through);
      ready.add(session);
    }
  }

  /** Returns false if no replay in progress matches the batch. */
  applyReplayBatch(session: Session, batch: ReplayBatch): boolean {
    const replay = session.replays.forBatch(batch);
    const subscription = session.subscriptions.get(batch.filter);
    if (replay === null || subscription === undefined) return false;
    const { retained, router } = this.#state;
    for (const address of batch.addresses) {
      const message = retained.at(address);
      if (message !== null && isPartOfReplay(message, replay, subscription.qos))
        router.deliverRetained(session, message, subscription);
    }
    session.replays.advance(replay, batch.after);
    return true;
  }

  #changeQueue(queue: Queue, op: QueueOp, opId: OpId): OpOutcome {
    switch (op.type) {
      case 'hand':
        return queue.applyHand(this.#state.sessions.get(op.clientId), op.numbers) ? APPLIED : ABSENT;
      case 'settleShared':
        queue.applySettle(op.numbers);
        return APPLIED;
      case 'bring':
        queue.applyBring(new Message(opId, op));
        return APPLIED;
      case 'endShared':
        return queue.applyEnd() ? APPLIED : ABSENT;
      default:
        return unreachable(op);
    }
  }

  /**
   * Keeps no packet identifier for a refused message, because the client may send it again. Source: MQTT 5.0
   * §4.3.3.
   */
  #receive(session: Session, op: Extract<Op, { type: 'receive' }>, opId: OpId): OpOutcome {
    if (session.qos2.received.has(op.packetId)) return MATCHED;
    const { clientId } = session;
    const outcome = this.#publish(new Message(opId, op), { from: clientId, publisher: clientId });
    if (outcome.type !== 'refused') this.#state.sessions.receive(session, op.packetId);
    return outcome;
  }

  /** `from`: see `Router.route`. `publisher`: the client that a retained message counts for. */
  #publish(
    message: Message,
    { from, publisher }: Readonly<{ from: string | null; publisher: string | null }>,
  ): OpOutcome {
    return this.#finishPublish(message, this.#state.router.route(message, from), publisher);
  }

  #finishPublish(message: Message, routed: RouteResult, publisher: string | null): OpOutcome {
    if (routed === 'refused') return REFUSED;
    // A message in a queue goes to one client, so later subscribers must not get it.
    // A message retained before the queue was declared can still be deleted.
    const isQueued =
      message.payload.length > 0 && this.#state.registry.isShared({ group: null, filter: message.address });
    if (message.isRetained && !isQueued) this.#state.retained.set(message, publisher);
    return routed === 'matched' ? MATCHED : UNMATCHED;
  }
}

const delayOf = ({ delaySeconds }: Will, expirySeconds: number): number =>
  1000 * (expirySeconds === NEVER_EXPIRES ? delaySeconds : Math.min(delaySeconds, expirySeconds));

const contentOf = (will: Will, at: number): MessageContent => ({
  ...will,
  expiresAt: will.expirySeconds === null ? null : at + will.expirySeconds * 1000,
});
