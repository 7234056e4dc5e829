/**
 * The destinations of JMS clients, as a protocol uses them: queues, subscriptions and temporary queues, with their
 * consumers, sends and transactions. `runtime/queues` implements this. It checks no access rules. Use it only while this
 * server is active. Callbacks that wait for a commit are not called if the server stops being
 * active first.
 */
import type { QueueDeclaration, VirtualTopics } from '../../base/index.ts';
import type {
  BranchTerms,
  Op,
  PendingBranch,
  ConsumerOptions,
  DeclaredQueueView,
  Queue,
  QueueConsumer,
  QueueOwner,
  Rejection,
  RoutingChange,
  Sender,
  Submission,
  SubmitOutcome,
  UnackedDelivery,
} from '../../core/broker/index.ts';
import type { SelectorUse } from '../../core/selector/index.ts';

/**
 * `invalid`: no queue can have this name. `unknown`: it does not exist and is not created. `limit`: there are too many.
 * `inUse`: other consumers have the subscription. `notOwner`: it belongs to another client. `text`: a sentence for the
 * client, which names the option.
 */
export type DestinationRefusal = Readonly<{
  refusal: 'invalid' | 'unknown' | 'limit' | 'inUse' | 'notOwner';
  text: string;
}>;

/** A client: its container ID, and its user or null. */
export type DestinationOwner = QueueOwner;

/** Names a subscription. `isGlobal`: all containers share the name. */
export type SubscriptionName = Readonly<{
  owner: DestinationOwner;
  name: string;
  isGlobal: boolean;
  /** The client's own name for a subscription, which is remembered with it. See `subscriber-names.ts`. */
  askedAs?: string;
}>;

/** `filter`: an MQTT topic filter. `selector`: a text that `parseSelector` accepts; null: none. */
export type TopicSelection = Readonly<{ filter: string; selector: string | null; isNoLocal: boolean }>;

/** A link's use of a queue. A queue that is in use does not expire. */
export interface QueueHandle {
  /** The name of the queue: `temp/<id>` for a temporary one. */
  readonly name: string;
  /** True while the queue refuses messages because it is full. Check it again in `BrokerPlugin.delivered`. */
  readonly isFull: boolean;
  /** Adds a consumer or browser. `selector`: as in `TopicSelection`; null for a subscription, which has its own. */
  consume(options: ConsumerOptions, selector: string | null): QueueConsumer;
  /** Ends the use; close the consumer first. Can be repeated. A temporary queue stays for 60 s after its last use. */
  release(): void;
}

export type OpenCallbacks = Readonly<{
  /** Called immediately if nothing has to be committed. If the link has ended meanwhile, release the handle. */
  done: (result: QueueHandle | DestinationRefusal) => void;
  /** The queue was deleted, and the handle is released. Close its consumer. */
  onDeleted: () => void;
}>;

/** Work that takes effect as a whole or not at all. An empty transaction costs nothing. Use it once. */
export interface Transaction {
  /** Number of sends and outcomes, for the protocol's limit. */
  readonly size: number;
  /** The content's bytes must not change until the commit. Call `Destinations.ensureQueue` as for `submit`. */
  send(submission: Submission): void;
  /** Counts a message to a temporary destination that has ended as dropped, if the transaction is committed. */
  dropReply(): void;
  /** These are like the methods of `QueueConsumer`, but take effect with the commit. */
  acknowledge(unacked: UnackedDelivery): void;
  reject(unacked: UnackedDelivery, why: string, annotations?: Uint8Array): void;
  /** `why`: as in `QueueConsumer.fail`. Null is also for a release. */
  fail(unacked: UnackedDelivery, why: string | null, annotations?: Uint8Array): void;
  /**
   * Proposes one operation, if the queues have space for it. If it is rejected, the transaction is rolled back. `done` is
   * immediate if nothing is proposed.
   */
  commit(sender: Sender, done: (outcome: SubmitOutcome) => void, terms?: CommitTerms): void;
  /** Call this when its prepared branch is committed. */
  committed(): void;
  /** Rejects the commit if it waits or would have to. */
  stopWaiting(): void;
  /**
   * Forgets the sends, and requeues each message with an outcome as a redelivery. Unless `isFailure` is false, it has
   * failed once more. `refusal`: why the server has refused the work, if it has.
   */
  rollback(isFailure?: boolean, refusal?: string): void;
}

/**
 * `keepsDeliveries`: after a rollback or a refusal, messages stay with their consumers. `alwaysWaits`: the commit waits for
 * space even if the transaction has only sent.
 */
export type TransactionTerms = Readonly<{ keepsDeliveries?: boolean; alwaysWaits?: boolean }>;

export interface Subscriptions {
  /**
   * Finds or creates a durable subscription. Another selection empties it. It is `inUse` if `isShared` differs, and
   * if it has handles and is not shared or the selection differs.
   */
  open(
    subscription: SubscriptionName & TopicSelection & Readonly<{ isShared: boolean }>,
    callbacks: OpenCallbacks,
  ): void;
  /** Returns a durable subscription with the name of its queue; null if there is none, or it is another user's. */
  find(
    name: SubscriptionName,
  ): (TopicSelection & Readonly<{ name: string; isShared: boolean; askedAs: string | null }>) | null;
  /** Deletes a durable subscription. Release the link's own handle first: with any handle, it is `inUse`. */
  unsubscribe(name: SubscriptionName, done: (refusal: DestinationRefusal | null) => void): void;
  /** Stops a durable subscription from collecting until it is opened again. It keeps its messages. */
  suspend(subscription: DeclaredQueueView): void;
  /**
   * Adds a consumer of a topic, with a subscription that is not durable and takes effect immediately. `sharedAs`: the
   * consumers with this name share it, and it ends with the last; it is `inUse` if they have another selection.
   */
  consumeTopic(
    selection: TopicSelection & Readonly<{ container: string; sharedAs: SubscriptionName | null }>,
    options: ConsumerOptions,
  ): QueueConsumer | DestinationRefusal;
}

export interface DestinationSends {
  /** Gives a message for a queue to a waiting consumer, if the queue allows that. Returns false if it must be submitted. */
  deliverDirect(sender: Sender, submission: Submission): boolean;
  /** The same as `QueueHandle.isFull`, by the name of the queue. */
  isFull(name: string): boolean;
  /** Asks the gate about one message. A queue that refuses it counts as full until it is smaller. */
  whyFull(sender: Sender, submission: Submission): Rejection | null;
  /**
   * Proposes one message. Outcomes come in the order of the calls. `origin`: an object that is the same in all attempts
   * for this message, if `submission` is not.
   */
  submit(
    sender: Sender,
    submission: Submission,
    done: (outcome: SubmitOutcome) => void,
    origin?: object,
  ): void;
  /** Returns what to submit instead of a delayed message for a topic, so that it is published when it is due. */
  publishLater(submission: Submission, container: string): Submission;
  /** Proposes the queue in which such messages wait, unless it exists. */
  ensureDelayedQueue(): void;
}

export interface DestinationQuotas {
  /** Call this before `consume` and `consumeTopic`. Returns null if the selectors of the pair have space for this one. */
  admitSelector(text: string | null, use?: SelectorUse): DestinationRefusal | null;
  /** The same before an outcome with annotations of this size. */
  admitAnnotations(bytes: number): DestinationRefusal | null;
  /** Returns true if the queue counts towards `autoQueues.countMax`, and a new one could not replace it. */
  holdsAutomaticPlace(queue: DeclaredQueueView): boolean;
}

/** When the queues of AMQP 0-9-1 clients end. Each is named as in the broker. */
export interface Lifetimes {
  /**
   * The client's exclusive queues last until the result is called. `onBehind`: one of them is full, so the client must be
   * disconnected.
   */
  addOwner(owner: DestinationOwner, onBehind: (queue: string) => void): () => void;
  /** Starts the time of `x-expires` again. */
  used(name: string): void;
  /** Deletes an auto-delete queue if that was its last consumer. */
  consumerLeft(name: string): void;
  /** Call this when the server has closed consumers, which then have time to come back. */
  expectReturn(): void;
  /** Call this if a message would have to wait for this queue. */
  onFull(name: string): void;
}

/** As in `RoutingChange`. */
export type RoutingOutcome = 'applied' | 'absent' | 'refused';

/** What AMQP 0-9-1 clients declare. Only a current pair may use this. Decide about a queue in the callback of `find`. */
export interface Declarations {
  readonly lifetimes: Lifetimes;
  /** Calls `then` when no change of the queue is pending. An exclusive queue without its connection is deleted first. */
  find(name: string, then: (queue: DeclaredQueueView | null) => void): void;
  /** Proposes a queue that is missing, or that was created on first use and must now last. `owner`: null unless it is exclusive. */
  create(
    name: string,
    declaration: QueueDeclaration,
    owner: DestinationOwner | null,
  ): DestinationRefusal | null;
  /** Call this before a consumer is opened. It may propose a change. */
  expectConsumer(queue: DeclaredQueueView): void;
  /** Proposes to delete a queue that clients have created. With `ifEmpty`, it stays if a message arrives first. */
  delete(queue: DeclaredQueueView, ifEmpty: boolean): DestinationRefusal | null;
  /** Removes the messages that no consumer has. */
  purge(queue: Queue, done: (messages: number) => void): void;
  /** Writes nothing, and calls `done` at once, if it would have no effect or exceed a limit. */
  changeRouting(change: RoutingChange, done: (outcome: RoutingOutcome | DestinationRefusal) => void): void;
}

export interface Destinations {
  readonly declarations: Declarations;
  readonly subscriptions: Subscriptions;
  readonly sends: DestinationSends;
  readonly quotas: DestinationQuotas;
  readonly virtualTopicOf: VirtualTopics;
  /**
   * Proposes to create the queue if it is missing and `autoQueues` allows it. Returns null if a message that is
   * submitted from now on will find it. Cheap enough for each message of an anonymous link. `from`: the filter of
   * a virtual topic, which a new queue collects.
   */
  ensureQueue(name: string, from?: string): DestinationRefusal | null;
  /** Finds or creates a queue, for a producer, consumer or browser. It also finds a temporary one: see `ownerOf`. */
  openQueue(name: string, callbacks: OpenCallbacks, from?: string): void;
  /**
   * Creates a temporary queue with a random name. `previous`: the name of one that the client asks to have again; it
   * gets that if it exists and has this owner. A temporary topic is such a queue that stays empty: its ID is the
   * topic's, and it records the owner. `isNamed`: the client has chosen the name `previous`, and can use no other.
   */
  openTemporary(
    owner: DestinationOwner,
    previous: string | null,
    callbacks: OpenCallbacks,
    isNamed?: boolean,
  ): void;
  /** The owner of a temporary queue; null if there is no such queue. Only the owner may consume. */
  ownerOf(name: string): DestinationOwner | null;
  /** Returns the pair time (ms) at which a link last had this subscription. Also for the standby, which knows less. */
  lastUseOf(queue: DeclaredQueueView): number;
  /** Deletes a temporary queue or a subscription by the name of its queue, even if it is in use. */
  remove(name: string, done: () => void): void;
  /** Deletes a queue that clients have created, if it has no consumers. Its dead letters stay. */
  removeUnread(name: string, done: (refusal: DestinationRefusal | null) => void): void;
  beginTransaction(terms?: TransactionTerms): Transaction;
  /** Ends a prepared branch, unless that has begun already. At the end, `done` learns if this call has decided it. */
  resolve(branch: PendingBranch, terms: Resolution, done: (isFirst: boolean) => void, by?: Decider): void;
}

export type CommitTerms = Readonly<{
  /** A transaction that has received messages waits this long for a full queue, so that they keep their order. */
  waitMs?: number;
  /** Only prepares it, as this XA branch. If that is accepted, `committed` or `rollback` must follow. */
  branch?: BranchTerms | undefined;
  onWait?: ((full: Rejection) => void) | undefined;
  /** Words the rejection. If it `isPermanent`, it counts as a failure of the messages that were received. */
  explain?: (outcome: Rejection) => Readonly<{ text: string; isPermanent: boolean }>;
}>;

export type Resolution = Pick<Extract<Op, { type: 'xaResolve' }>, 'decision' | 'isHeuristic' | 'keepsSends'>;

/** Who ends a branch. Both are as in `Sender`. */
export type Decider = Readonly<{ session?: object | undefined; client?: Sender['client'] }>;
