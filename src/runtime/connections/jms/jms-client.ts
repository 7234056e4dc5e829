/** A connected client in any protocol of the JMS layer: its links, and what they share. */
import type { QueueConsumer, Sender } from '../../../core/broker/index.ts';
import type { UserIdRule } from '../../../core/translation/index.ts';
import { describeClient, type ClientIdentity } from '../../access/index.ts';
import type { Connection } from '../connection.ts';
import { DeliveryQuota } from '../delivery-quota.ts';
import type { DestinationOwner } from '../destinations.ts';
import { Addressing, temporaryQueueOf } from './addressing.ts';
import type { JmsContext } from './context.ts';
import { overLimit, type Refusal } from './errors.ts';
import type { Link, LinkView } from './link.ts';
import type { MemoryBudget } from '../memory-budget.ts';

export type ClientTerms = Readonly<{
  /** Empty: the server chooses one. */
  clientId: string;
  /** No other connection may have its client ID. */
  isSole: boolean;
  /** See `Addressing`. */
  isActiveMq?: boolean;
  /** Stays the same when the client reconnects, so that it can replace its own connection. */
  connectionId?: string;
  /** The time between its heartbeats, if that does not follow `amqp.idleTimeout`. Infinity: it sends none. */
  heartbeatMs?: number;
}>;

export type JmsClientDeps = Readonly<{
  context: JmsContext;
  connection: Connection;
  identity: ClientIdentity;
  budget: MemoryBudget;
  terms: ClientTerms;
}>;

/** A link keeps its command, both as bytes and as text. */
const linkBytes = (commandBytes: number): number => 2048 + 3 * commandBytes;

export class JmsClient {
  readonly context: JmsContext;
  readonly connection: Connection;
  /** The client ID of JMS. Several connections may have the same one. */
  readonly containerId: string;
  readonly owner: DestinationOwner;
  readonly addressing: Addressing;
  readonly userIdRule: UserIdRule | null;
  readonly budget: MemoryBudget;
  readonly quota: DeliveryQuota;
  readonly terms: ClientTerms;
  /** Its transactions whose commits have no outcome yet. */
  readonly committing = new Set<Readonly<{ stopWaiting(): void }>>();
  sender: Sender;
  /** Number of the links on which the client receives. */
  consumers = 0;
  /** Number of the client's messages and transactions that are proposed and not committed yet. */
  uncommitted = 0;
  /** True once it has begun a transaction. The server can't tell which of its consumers have them. */
  hasUsedTransactions = false;
  hasUsedXa = false;
  /** Number of messages sent to the client so far. */
  delivered = 0;
  /** The consumer for which most messages were waiting when it last delivered. */
  furthestBehind: QueueConsumer | null = null;
  /** When the client last sent anything, on this process's clock. */
  heardAt: number;
  /** What its messages wait for, if so many do that the server has stopped reading from it. */
  whyNotRead: () => string | null = () => null;
  /** With the memory that is counted for each. */
  readonly #links = new Map<Link, number>();
  readonly #scheduled = new Set<Readonly<{ deliver(): void }>>();
  readonly #afterRead: (() => void)[] = [];
  readonly #whenCommitted: (() => void)[] = [];
  #isReading = false;

  constructor({ context, connection, identity, budget, terms }: JmsClientDeps) {
    this.context = context;
    this.connection = connection;
    this.containerId = identity.clientId;
    this.owner = { container: identity.clientId, user: identity.user };
    this.addressing = new Addressing(
      context,
      identity,
      connection.listener.topicPrefix,
      terms.isActiveMq === true,
    );
    this.userIdRule = context.clientAdmission.access.userIdRule(identity);
    this.budget = budget;
    this.quota = new DeliveryQuota(context, connection);
    this.terms = terms;
    this.sender = {
      container: identity.clientId,
      connection: parseInt(context.random.id().slice(0, 12), 16),
      window: 0,
      client: connection,
    };
    this.heardAt = context.clock.now();
  }

  get producers(): number {
    return this.#links.size - this.consumers;
  }

  links(): readonly LinkView[] {
    return Array.from(this.#links.keys(), (link) => link.view());
  }

  /** The topics of its links, as filters of the broker. Leaves out durable subscriptions, which are queues. */
  *topicUses(): Iterable<Readonly<{ filter: string; role: LinkView['role'] }>> {
    for (const link of this.#links.keys()) {
      const { destination, handle } = link.node;
      if (destination?.kind === 'topic' && handle === null)
        yield { filter: destination.address, role: link.view().role };
    }
  }

  /** The addresses of its links. Temporary destinations have permissions of their own. */
  *uses(): Iterable<Readonly<{ address: string; use: Link['use']; isTemporary: boolean }>> {
    for (const {
      node: { destination },
      use,
    } of this.#links.keys())
      if (destination !== null)
        yield { address: destination.address, use, isTemporary: temporaryQueueOf(destination) !== null };
  }

  /** Number of messages that its consumers have not acknowledged. Visits every link. */
  get unsettled(): number {
    return this.links().reduce((sum, { role, unsettled }) => sum + (role === 'producer' ? 0 : unsettled), 0);
  }

  /** Ends the links that the rules no longer allow. */
  *reviewAccess(): Generator<number> {
    for (const link of this.#links.keys()) {
      const { destination } = link.node;
      const refused = destination && this.addressing.check(destination, link.use);
      if (refused?.code === 'LS_AMQP_DENIED') link.end(refused);
      yield 1;
    }
  }

  /** Call this before the connection is closed for its silence. The program may hang in the message that it got first. */
  onTimedOut(): void {
    this.#busyConsumers()[0]?.onLost?.('only');
  }

  /** Call this before the links of a lost connection end. */
  onLost(): void {
    const busy = this.#busyConsumers();
    if (busy.length > 1) busy.forEach((consumer, n) => consumer.onLost?.(n === 0 ? 'first' : 'later'));
  }

  /** Returns those with unsettled messages, the one with the oldest first. */
  #busyConsumers(): Link[] {
    return [...this.#links.keys()]
      .map((consumer) => ({ consumer, order: consumer.oldestOrder ?? Infinity }))
      .filter(({ order }) => order < Infinity)
      .toSorted((a, b) => a.order - b.order)
      .map(({ consumer }) => consumer);
  }

  beginRead(): void {
    this.#isReading = true;
  }

  /** Called after a series of frames, and when the connection has ended. */
  endRead(): void {
    this.#isReading = false;
    for (const action of this.#afterRead.splice(0)) action();
    if (this.#whenCommitted.length === 0) return;
    const waiting = this.#whenCommitted.splice(0);
    this.context.flushAcknowledgements();
    this.context.propose({ type: 'barrier' }, () => waiting.forEach((done) => done()));
  }

  /** Serves the consumers that have messages, in turn, as far as the client reads. */
  deliver(): void {
    if (this.#scheduled.size > 0) this.quota.run(this.#deliverScheduled);
  }

  readonly #deliverScheduled = (): void => {
    for (const consumer of this.#scheduled) {
      if (this.connection.isBacklogged || !this.quota.allowsMore()) return;
      this.#scheduled.delete(consumer);
      consumer.deliver();
    }
  };

  /** Returns null if there is memory for a link that a command of this size asks for. */
  whyNoLink(commandBytes: number): Refusal | null {
    const limit = this.budget.whyNoLink(linkBytes(commandBytes));
    return limit === null
      ? null
      : overLimit(`its producers and consumers take too much memory: ${limit}. Close some`);
  }

  /** Avoids a spread, which is slow, because this runs for each message. */
  senderIn(session: object): Required<Sender> {
    const { container, connection, window, client } = this.sender;
    return { container, connection, window, session, client };
  }

  /** `commandBytes`: null in AMQP, whose engine counts its links. */
  add(link: Link, commandBytes: number | null = null): void {
    const bytes = commandBytes === null ? 0 : linkBytes(commandBytes);
    this.#links.set(link, bytes);
    this.budget.addLink(bytes);
    if (link.use === 'receive') this.consumers += 1;
  }

  remove(link: Link): void {
    this.budget.addLink(-(this.#links.get(link) ?? 0));
    if (this.#links.delete(link) && link.use === 'receive') this.consumers -= 1;
  }

  /** `text` continues the sentence "A client …". */
  warn(code: string, text: string): void {
    this.context.warn(this.connection, {
      code,
      text: `(${describeClient(this.owner.user, this.containerId)}) ${text}`,
    });
  }

  /** Logs the refusal. */
  report({ code, text }: Refusal): void {
    this.warn(code, `was refused: ${text}`);
  }

  /** The same for a message outside of a transaction, whose sender is not told. */
  discard(why: Refusal): void {
    this.context.traffic.discarded += 1;
    this.report(why);
  }

  /** Call this after an answer that may have waited for a commit, so that the client's next frames are read. */
  answered(): void {
    if (!this.#isReading && this.connection.isOpen) this.connection.read();
  }

  /** Runs `action` when the frames that have arrived are processed, or when the connection has ended. */
  afterRead(action: () => void): void {
    this.#afterRead.push(action);
    // The server can also end a link, when nothing is being read.
    if (!this.#isReading) this.context.clock.soon(() => this.answered());
  }

  /** Calls `done` when the outcomes that were read so far are committed. Call it only while frames are read. */
  whenCommitted(done: () => void): void {
    this.#whenCommitted.push(done);
  }

  /** Calls the consumer's `deliver` as soon as the client's backlog is not full. */
  schedule(consumer: Readonly<{ deliver(): void }>): void {
    this.#scheduled.add(consumer);
  }
}
