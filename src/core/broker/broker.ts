/**
 * The broker: holds the state that committed operations add up to (sessions, their queues, retained messages,
 * wills, users and access rules) and answers the server's queries about it. It uses no clock and no random
 * numbers and never waits, so the same operations give the same state on both servers. Only the active server
 * knows clients without durable sessions. They get committed messages and leave no trace. Source: PROTOCOL.md
 * §1 (state), §2 Ack.
 */
import { assert, isBug, type PairLimit, type SlicedWork } from '../../base/index.ts';
import type { AccessState } from '../access/index.ts';
import { DamagedQueues } from './damaged-queues.ts';
import { Observation, type QueueObserver } from './operations/observer.ts';
import { OpApplier } from './op-applier.ts';
import { ConsumerFactory } from './consumer-factory.ts';
import { costOf } from './cost.ts';
import type { KeyChange } from './checkpoint/keys.ts';
import type { DeclaredQueues } from './declared-queues.ts';
import { PAGING, type PagingSizes } from './checkpoint/paging.ts';
import { EMPTY_STATE, type StateReader } from './checkpoint/state-reader.ts';
import type { GroupDispatch } from './groups/group-dispatch.ts';
import type { SharedSubscription } from './groups/shared-subscription.ts';
import { type MessageContent, Message, NO_OP_ID, type OpId, type Qos } from './operations/message.ts';
import { QUEUE_PREFIX, readerClientId } from './operations/declared-queue.ts';
import { GeneratedHeaders } from './operations/generated-headers.ts';
import { decodeOps } from './operations/op-codec.ts';
import { type Op, type OpOutcome, opIdCount, type ReplayBatch } from './operations/op.ts';
import { OperationError } from './operations/operation-error.ts';
import type { QueueBounds } from './operations/queue-bounds.ts';
import type { DirectSend } from './operations/submission.ts';
import { type SharedFilter, type Subscription, wantsRetained } from './operations/subscription.ts';
import type { Trail } from './operations/trail.ts';
import type { Backlog } from './queues/backlog.ts';
import type { Queue } from './queues/queue.ts';
import type { ClientDrops } from './queues/client-drops.ts';
import type { DropCounter } from './queues/drops.ts';
import type { GroupMember } from './queues/unacked-deliveries.ts';
import { restore } from './load-checkpoint.ts';
import { isPartOfReplay, type RetainedReplay } from './retained/retained-replays.ts';
import type {
  RetainedBounds,
  RetainedCandidate,
  RetainedEntry,
  RetainedStore,
} from './retained/retained-store.ts';
import { type ForwardQueue, Session } from './sessions/session.ts';
import type { HeldWill } from './sessions/wills.ts';
import { digestOf } from './state-digest.ts';
import { StateMemory } from './state-memory.ts';
import { emptyState, type MemorySizes, type State } from './state.ts';
import type { TreeBrowser } from './topics/tree-browser.ts';

/** Higher than the index of any operation. */
const LAST_INDEX = 0xffff_ffff;
const [SELECTOR_STEPS_PER_STEP, LOCAL_REMOVALS_PER_STEP] = [200, 8] as const;

export type BrokerStats = Readonly<{
  durableSessions: number;
  /** Durable sessions whose clients are disconnected. */
  detachedSessions: number;
  queuedMessages: number;
  /** Payloads and properties of queued messages. A message in several queues counts once for each. */
  queuedBytes: number;
  /**
   * Approximate memory used by messages in the queues of durable sessions and groups, and by retained
   * messages that are not stored yet. The other queued messages are only in the store.
   */
  queuedMemoryBytes: number;
  retainedMessages: number;
  /** Includes topics, payloads and properties. */
  retainedBytes: number;
  /** Subscriptions of all clients that this server knows. */
  subscriptions: number;
}>;

export class Broker {
  /** The limits that have refused a client since the monitor last emptied this. It is not part of the state. */
  readonly refusingLimits = new Set<PairLimit>();
  readonly headers = new GeneratedHeaders();
  /** Called when `load` has dropped a state of this size, before it reads the next one. */
  onDropped: ((bytes: number) => void) | undefined;
  /** Called when there may be something to dispatch, propose or deliver. It must not call the broker. */
  onWork: (() => void) | undefined;
  #sizes: MemorySizes;
  #state: State;
  #applier: OpApplier;
  #consumers: ConsumerFactory;
  #memory: StateMemory;
  #local = new Map<Session, { compactThrough: number }>();
  #appliedSeq = 0;
  #steps = 0;
  #earlierWork = 0;

  /**
   * `localBytesMax`: approximate memory limit, in bytes, for all messages queued for clients without durable
   * sessions.
   */
  constructor(paging: PagingSizes = PAGING, localBytesMax = Infinity) {
    this.#sizes = { paging, localBytesMax };
    this.#state = emptyState(EMPTY_STATE, this.#sizes, this.headers, () => this.onWork?.());
    this.#applier = new OpApplier(this.#state);
    this.#consumers = new ConsumerFactory(this.#state);
    this.#memory = new StateMemory(this.#state, this.#applier.queues);
  }

  /** Changes `localBytesMax`, on which no durable state depends. */
  setLocalBytesMax(localBytesMax: number): void {
    this.#sizes = { ...this.#sizes, localBytesMax };
    this.#state.locals.bytesMax = localBytesMax;
  }

  /** Null unless an archive wants notes. Only the active server makes any. */
  get trail(): Trail | null {
    return this.#state.registry.dispatch.context.trail;
  }

  set trail(trail: Trail | null) {
    this.#state.registry.dispatch.context.trail = trail;
  }

  /** The latest pair time (ms) named by an operation; 0 if none was. */
  get latestTime(): number {
    return this.#state.time.latest;
  }

  /** Users and rules. `load` replaces this object. */
  get access(): AccessState {
    return this.#state.access;
  }

  /** `load` replaces this object. */
  get damage(): State['checkpoints']['damage'] {
    return this.#state.checkpoints.damage;
  }

  /** `load` replaces this object. */
  get memory(): StateMemory {
    return this.#memory;
  }

  /** `load` replaces this object. */
  get branches(): Pick<
    State['branches'],
    'get' | 'unresolved' | 'use' | 'limitFor' | 'using' | 'committedBy'
  > {
    return this.#state.branches;
  }

  /** `load` replaces this object. */
  get exchanges(): Omit<State['exchanges'], 'apply' | 'onQueueEnded' | 'restore'> {
    return this.#state.exchanges;
  }

  get damagedQueues(): DamagedQueues {
    return new DamagedQueues(this.#state);
  }

  /** The last applied entry; 0 if none was applied since `load`. */
  get appliedSeq(): number {
    return this.#appliedSeq;
  }

  /** Cost of applying so far, in steps: one for each operation, plus the work that the operation caused. */
  get steps(): number {
    return this.#steps + this.#state.router.steps;
  }

  /** All work so far, for the budget of a turn: `steps`, removed messages, dispatch and selectors. */
  get work(): number {
    const { checkpoints, locals, registry } = this.#state;
    const removed = checkpoints.totals.removals + locals.totals.removals / LOCAL_REMOVALS_PER_STEP;
    return (
      this.steps +
      this.#earlierWork +
      removed +
      registry.dispatch.steps +
      this.selectorSteps / SELECTOR_STEPS_PER_STEP
    );
  }

  /** The work of the selectors of subscriptions since `load`: see `Selector.stepsFor`. */
  get selectorSteps(): number {
    return this.#state.router.selectors.spent;
  }

  /** See `Router.selectorStepsFor`. */
  selectorStepsFor(content: MessageContent): number {
    return this.#state.router.selectorStepsFor(content);
  }

  /** Estimated cost of applying this operation, in the same steps. */
  costOf(op: Op): number {
    return costOf(op, this.#state);
  }

  /** Roughly the number of copies that the commits of prepared branches in this batch would make now. */
  copiesOfCommits(body: Buffer): number {
    if (this.#state.branches.use.count === 0) return 0;
    let copies = 0;
    try {
      for (const op of decodeOps(body))
        if (this.#state.branches.committedBy(op) !== null) copies += this.costOf(op);
    } catch {
      // `apply` reports an operation that can't be read.
    }
    return copies;
  }

  /**
   * Replaces the whole state with a stored one. Later entries follow with `apply`. Queued messages stay in
   * the store: until the next `load`, the broker reads them from `reader` when it needs them.
   */
  load(reader: StateReader): void {
    const { resendIds, xaOutcomes } = this.#memory.histories();
    const { trail } = this;
    const dropped = this.#memory.bytes + resendIds.bytes + xaOutcomes.bytes;
    this.#earlierWork = this.work - this.steps;
    this.#steps += this.#state.router.steps;
    const state = (this.#state = emptyState(reader, this.#sizes, this.headers, () => this.onWork?.()));
    this.#applier = new OpApplier(state);
    this.#consumers = new ConsumerFactory(state);
    this.#memory = new StateMemory(state, this.#applier.queues);
    this.#local = new Map();
    this.#appliedSeq = 0;
    this.onDropped?.(dropped);
    state.registry.dispatch.context.trail = trail;
    restore(state, this.#applier.queues);
  }

  /**
   * Applies the operations of one committed entry and returns one outcome for each, in order. Entries must
   * come in order, each once. Payloads stay views into `body` until the next checkpoint. After an error, only `load` may
   * follow. A bug is thrown as an `OperationError`.
   */
  apply(body: Uint8Array, at: number): readonly OpOutcome[] {
    assert(at > this.#appliedSeq, 'an entry is applied again or too late', at);
    this.#state.router.selectors.renew();
    const outcomes: OpOutcome[] = [];
    let index = 0;
    let op: Op | null = null;
    const { observation } = this.#state.checkpoints;
    this.damage.isApplying = true;
    try {
      for (op of observation?.begin(at, decodeOps(body)) ?? decodeOps(body)) {
        const opId = { seq: at, index };
        outcomes.push(
          observation?.apply(op, opId, outcomes.length, this.#applier) ?? this.#applier.apply(op, opId),
        );
        index += opIdCount(op);
        op = null;
      }
    } catch (error) {
      throw isBug(error) ? new OperationError(op, outcomes.length, error) : error;
    } finally {
      this.damage.isApplying = false;
    }
    this.#appliedSeq = at;
    this.#steps += outcomes.length;
    return outcomes;
  }

  /**
   * Returns what has changed in the durable state since the last call (or `load`), to be stored together with
   * `appliedSeq`. Anything that came and went in between is left out. Values are computed on first access.
   * They show the state at the time of this call, whatever is applied meanwhile. Once all values have been
   * read, no message in memory refers to its journal entry any more. Call `markStored` when the changes are
   * durable, and only then call this again.
   */
  changes(): readonly KeyChange[] {
    this.#state.sessions.collect();
    this.#state.retained.collect();
    this.#state.wills.collect();
    this.#state.time.collect();
    this.#state.access.collect();
    this.#state.duplicateIds.collect();
    for (const [session, progress] of this.#local) {
      if (session.queue.next === progress.compactThrough) continue;
      Message.compactTogether(session.queue.since(progress.compactThrough));
      progress.compactThrough = session.queue.next;
    }
    this.#state.registry.compact();
    return this.#state.checkpoints.takeChanges();
  }

  /**
   * Call this once the reader passed to `load` returns all changes from `changes`. Queued messages in the
   * store can then be dropped from memory.
   */
  markStored(): void {
    this.#state.checkpoints.markStored();
  }

  /** Approximate memory, in bytes, of queued and retained messages that `changes` has not returned yet. */
  get freshBytes(): number {
    return this.#state.checkpoints.freshBytes;
  }

  /** See `SharedBodies.changedCount`. */
  get changedBodies(): number {
    return this.#state.checkpoints.bodies.changedCount;
  }

  /**
   * True if the store still has data that is no longer in the state. Further calls of `changes` delete it.
   */
  get hasOrphanedPages(): boolean {
    return !this.#state.checkpoints.orphanedPages.isEmpty;
  }

  /** True if `changes` would mostly return messages that wait far back in their queues. */
  get isMostlyBacklog(): boolean {
    return this.#state.checkpoints.isMostlyBacklog;
  }

  /**
   * Returns equal digests for equal durable states, however much of them is stored. Reads the whole state, so
   * use it for checks only.
   */
  digest(): string {
    return digestOf(this.#state, this.#applier.queues);
  }

  stats(): BrokerStats {
    const { checkpoints, locals, retained, router, sessions } = this.#state;
    return {
      durableSessions: sessions.count,
      detachedSessions: sessions.detachedCount,
      queuedMessages: checkpoints.totals.messages + locals.totals.messages,
      queuedBytes: checkpoints.totals.bytes + locals.totals.bytes,
      queuedMemoryBytes: checkpoints.memoryBytes,
      retainedMessages: retained.count,
      retainedBytes: retained.bytes,
      subscriptions: router.subscriptions,
    };
  }

  /** Changes whenever a durable queue may have got a message that expires. */
  get expiryVersion(): number {
    return this.#state.checkpoints.expiryVersion;
  }

  /** The part of `clientDrops` that raises an alert. Expiry, QoS 0 and the end of a session are the clients' own choice. */
  get droppedMessages(): number {
    return this.#state.clientDrops.total(['full', 'slow', 'tooLarge', 'failed']);
  }

  /** Another object after each `load`. */
  get clientDrops(): ClientDrops {
    return this.#state.clientDrops;
  }

  /** Messages that declared queues have dropped. `load` replaces this object. */
  get drops(): DropCounter {
    return this.#state.drops;
  }

  /** Wills of disconnected clients, with the pair time (ms) at which to publish each. */
  dueWills(): readonly (HeldWill & Readonly<{ dueAt: number }>)[] {
    const due: (HeldWill & { dueAt: number })[] = [];
    for (const held of this.#state.wills.all()) {
      const { dueAt } = held;
      if (dueAt !== null) due.push({ ...held, dueAt });
    }
    return due;
  }

  get willCount(): number {
    return [...this.#state.wills.all()].length;
  }

  /** The client's will and when it is due; null if it has none. */
  willOf(clientId: string): HeldWill | null {
    return this.#state.wills.get(clientId);
  }

  /** The durable sessions. Sessions may start and end during the iteration. */
  sessions(): Iterable<Session> {
    return clientsIn(this.#state.sessions.all());
  }

  /** All durable backlogs. They may start and end during the iteration. */
  *backlogs(): Iterable<Backlog> {
    yield* this.#state.sessions.all();
    yield* this.#state.registry.durable();
  }

  /** The durable sessions that began after `opId`. */
  sessionsAfter(opId: OpId): Iterable<Session> {
    return clientsIn(this.#state.sessions.after(opId));
  }

  /** `load` replaces this object. */
  get overflow(): OpApplier['overflow'] {
    return this.#applier.overflow;
  }

  /** `load` replaces this object. */
  get submissions(): Pick<OpApplier['submissions'], 'whyFull' | 'canEverFit' | 'planner'> {
    return this.#applier.submissions;
  }

  /** `load` replaces this object. */
  get space(): OpApplier['space'] {
    return this.#applier.space;
  }

  /** Opens consumers that have no session. */
  get consumers(): ConsumerFactory {
    return this.#consumers;
  }

  /** The declared queues. `load` replaces this object. */
  get queues(): Pick<
    DeclaredQueues,
    | 'get'
    | 'all'
    | 'countOf'
    | 'readersOf'
    | 'isTooLarge'
    | 'onEnded'
    | 'onFirstDeadLetter'
    | 'bursts'
    | 'deadLetterQueues'
    | 'owners'
    | 'topicsVersion'
    | 'isTemporaryAddress'
  > {
    return this.#applier.queues;
  }

  /** True if a declared queue gets the messages of this address, so that both servers must have them. */
  isRoutedToQueue(address: string): boolean {
    return this.#applier.queues.isRoutedToQueue(address);
  }

  /** Returns the expiry of a new message that goes to a queue: its own, or that of the setting `timeToLive`. */
  expiryOf({ address, expiresAt, isRetained, header }: MessageContent, now: number): number | null {
    if (expiresAt !== null || isRetained) return expiresAt;
    const timeToLive = this.#timeToLiveAt(address);
    return timeToLive === 0 ? null : Math.max(now, header?.deliverAt ?? 0) + timeToLive;
  }

  /** A JMS client may send before the queue that it creates is committed. */
  #timeToLiveAt(address: string): number {
    const { router, registry } = this.#state;
    if (!this.#applier.queues.isMissing(address)) return router.timeToLiveAt(address);
    const name = address.slice(QUEUE_PREFIX.length);
    return this.queues.deadLetterQueues.has(name) ? 0 : registry.dispatch.policyOfNew(name).timeToLive;
  }

  /** True if a client, a group or a queue would get a message of this address. */
  hasRecipients(address: string): boolean {
    return this.#state.router.recipientCount(address) > 0;
  }

  /** See `Router.isAlwaysRefused`. */
  isAlwaysRefused(content: MessageContent): boolean {
    return this.#state.router.isAlwaysRefused(new Message(NO_OP_ID, content));
  }

  /** `load` replaces this object. */
  get duplicateIds(): Pick<State['duplicateIds'], 'has' | 'hasExplicit' | 'explicitAt'> {
    return this.#state.duplicateIds;
  }

  /** Those that would get a message of this address now. */
  *recipientsOf(address: string): Iterable<Backlog | Queue> {
    const { sessions, queues } = this.#state.router.recipientsOf(address);
    yield* queues;
    for (const { session } of sessions) yield session;
  }

  /** Their number. */
  recipientCount(address: string): number {
    return this.#state.router.recipientCount(address);
  }

  /** True if a queue of this address leaves out the messages of its own client. */
  hasNoLocalAt(address: string): boolean {
    return this.#state.router.recipientsOf(address).queues.some(({ filter }) => filter?.isNoLocal === true);
  }

  /** See `Router.observer`. Null and `load` remove it. */
  observe(observer: ((message: Message, queues: readonly string[]) => void) | null): void {
    this.#state.router.observer = observer;
  }

  /** Null and `load` remove it. */
  observeQueues(observer: QueueObserver | null): void {
    this.#state.checkpoints.observation = observer && new Observation(observer);
  }

  /** The retained messages as a tree, without internal addresses. `load` replaces this object. */
  get retainedTree(): TreeBrowser<RetainedEntry> {
    return this.#state.retained.browser;
  }

  /** Number of retained messages with an expiry time. */
  get expiringRetainedCount(): number {
    return this.#state.retained.expiringCount;
  }

  /** See `RetainedStore.exceededLimit`. The caller must refuse the message, or not retain it. */
  retainedExcess(candidate: RetainedCandidate, bounds: RetainedBounds): keyof RetainedBounds | null {
    const excess = this.#state.retained.exceededLimit(candidate, bounds);
    if (excess === 'messages') this.refusingLimits.add('mqtt.retainedMessagesMax');
    if (excess === 'bytes') this.refusingLimits.add('mqtt.retainedSizeMax');
    return excess;
  }

  get retainedUse(): RetainedStore['use'] {
    return this.#state.retained.use;
  }

  /** The memory that the queues of clients without durable sessions take, and may take. */
  get localQueuesUse(): Readonly<{ used: number; max: number }> {
    return { used: this.#state.locals.bytes, max: this.#sizes.localBytesMax };
  }

  /** See `RetainedStore.expired`: addresses for `dropRetained`. */
  expiredRetained(now: number, count: number): readonly string[] {
    return this.#state.retained.expired(now, count);
  }

  /** The client's durable session; null if it has none. */
  sessionOf(clientId: string): Session | null {
    const session = this.#state.sessions.get(clientId);
    return session?.declared === null ? session : null;
  }

  /** Lets this server read a declared queue. Returns null if there is none of this name that it may read. */
  attachReader(name: string): ForwardQueue | null {
    const reader = this.#state.sessions.get(readerClientId(name));
    if (reader !== null) reader.isAttached = true;
    return reader;
  }

  /** Distributes the messages of all queues on the active server. */
  get groupDispatch(): GroupDispatch {
    return this.#state.registry.dispatch;
  }

  /** The declared queue of this name that clients read; null if there is none. `queues` has its declaration. */
  queue(name: string): Queue | null {
    return this.#state.registry.queue(name);
  }

  /** The queue that operations name with this op ID; null if it was purged or has ended. */
  queueAt(opId: OpId): Queue | null {
    return this.#state.registry.at(opId);
  }

  /** The queues that clients share and both servers have. They may start and end during the iteration. */
  durableQueues(): Iterable<Queue> {
    return this.#state.registry.durable();
  }

  /** Null if there is none. */
  sharedSubscription(names: SharedFilter): Pick<SharedSubscription, 'queue'> | null {
    return this.#state.registry.subscription(names);
  }

  /** Attaches a connection to the client's durable session, which must exist. */
  attach(clientId: string): Session {
    const session = this.sessionOf(clientId);
    assert(session !== null, `no durable session of ${clientId} to attach to`);
    session.isAttached = true;
    return session;
  }

  /** Starts a session that is not durable and attaches a connection to it. */
  openLocal(clientId: string, bounds: QueueBounds): Session {
    const queue = this.#state.locals.create(() => this.#state.router.overflow(session));
    const settings = { clientId, user: null, bounds, expirySeconds: 0, detachedAt: null };
    const session: Session = new Session(settings, null, queue);
    session.isAttached = true;
    this.#local.set(session, { compactThrough: 0 });
    return session;
  }

  /**
   * Detaches the connection that has ended. A session that is not durable ends with it. `isLost`: the client sent
   * no DISCONNECT. `isSilent`: its keep-alive has run out.
   */
  detach(session: Session, isLost = false, isSilent = false): void {
    session.isAttached = false;
    session.takeTransient();
    session.pendingQos0.length = 0;
    this.#state.registry.dispatch.detach(session, isLost, isSilent);
    if (!this.#local.delete(session)) return;
    this.#state.router.leave(session);
    session.queue.end();
  }

  /**
   * Subscribes a session that is not durable, effective immediately. Returns the subscriptions that need
   * retained messages: pass these to `replayRetained`.
   */
  subscribeLocal(session: Session, subscriptions: readonly Subscription[]): readonly Subscription[] {
    assert(this.#local.has(session), `${session.clientId} has no local session`);
    return subscriptions.filter((subscription) =>
      wantsRetained(subscription, this.#state.router.subscribe(session, subscription, null)),
    );
  }

  /** Returns for each filter whether there was such a subscription. */
  unsubscribeLocal(session: Session, filters: readonly SharedFilter[]): readonly boolean[] {
    assert(this.#local.has(session), `${session.clientId} has no local session`);
    return this.#state.router.unsubscribe(session, filters);
  }

  /**
   * Delivers retained messages for these subscriptions to a session that is not durable. It skips messages
   * published after entry `through`, because the session received them when they were published. For filters
   * with wildcards, `replayLocal` delivers the messages.
   */
  replayRetained(session: Session, subscriptions: readonly Subscription[], through: number): void {
    if (!this.#local.has(session)) return;
    for (const subscription of subscriptions)
      if (session.subscriptions.has(subscription.filter))
        this.#applier.replayRetained(session, subscription, { seq: through, index: LAST_INDEX });
  }

  /**
   * Returns the addresses of the next `countMax` retained messages that the replay has yet to deliver, in order of
   * publication. `granted`: QoS of the subscription.
   */
  retainedAddresses(
    replay: RetainedReplay,
    granted: Qos,
    countMax = Infinity,
  ): SlicedWork<readonly string[]> {
    const isWanted = (message: Message): boolean => isPartOfReplay(message, replay, granted);
    return this.#state.retained.search(replay.filter, isWanted, countMax);
  }

  /** Returns the addresses of up to `countMax` retained messages that match the filter, in order of publication. */
  retainedMatching(filter: string, countMax: number): SlicedWork<readonly string[]> {
    return this.#state.retained.search(filter, () => true, countMax);
  }

  /** The retained message of this address; null if there is none. */
  retainedAt(address: string): Message | null {
    return this.#state.retained.at(address);
  }

  /**
   * Delivers a batch of a replay to a session that is not durable. For durable sessions, the operation `'recall'`
   * does this.
   */
  replayLocal(session: Session, batch: ReplayBatch): void {
    this.#applier.applyReplayBatch(session, batch);
  }

  settleLocal(session: Session, number: number): void {
    session.queue.remove(number);
  }

  /**
   * Sends a message with QoS 0 to all connected subscribers, without the journal. `from`: as in `publish`.
   * `container`: that of a sender without a session. Returns false if there was no subscriber.
   */
  publishTransient(content: MessageContent, from: string | null, container: string | null = null): boolean {
    this.#state.router.selectors.renew();
    return this.#state.router.route(new Message(NO_OP_ID, content), from, container) === 'matched';
  }

  /** See `Router.deliverDirect`. `now`: pair time. */
  deliverDirect(content: MessageContent, now: number, send: DirectSend | null = null): boolean {
    return this.#state.router.deliverDirect(new Message(NO_OP_ID, content), now, send);
  }

  /**
   * Sends such a message to one session, marked as retained. A client that is not reading at the moment
   * doesn't get it.
   */
  sendTransientTo(session: Session, content: MessageContent, subscription: Subscription): void {
    this.#state.router.deliverRetained(session, new Message(NO_OP_ID, content), subscription, false);
  }

  /** Returns the attached sessions and other group members that have had something new since the last call. */
  takeReady(): readonly GroupMember[] {
    return this.#state.ready.take();
  }
}

/** Leaves out the sessions from which this server reads declared queues. */
function* clientsIn(sessions: Iterable<Session>): Iterable<Session> {
  for (const session of sessions) if (session.declared === null) yield session;
}
