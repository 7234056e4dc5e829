/**
 * A consumer of a queue, a subscription or a topic. It sends as far as its credit, the socket and the memory allow, and
 * decides whose fault a failure is. Each protocol extends it with its frames.
 */
import {
  DEAD_BECAUSE,
  type ConsumedMessage,
  type ConsumerEnd,
  type ConsumerOptions,
  type LostConsumer,
  type Message,
  type QueueConsumer,
  type UnackedDelivery,
} from '../../../core/broker/index.ts';
import { mqttText } from '../../../core/translation/index.ts';
import { ConsumerAccount } from '../delivery/consumer-account.ts';
import { SLOW_CONSUMER } from '../disconnect-reason.ts';
import type { ClientSession } from './client-session.ts';
import { quoted, type Refusal } from './errors.ts';
import type { JmsClient } from './jms-client.ts';
import type { Link, LinkNode, LinkView } from './link.ts';

/** A consumer with this many unsettled messages gets no more, whatever its credit. */
const UNSETTLED_MAX = 100_000;

export const NOT_PROCESSED = 'its consumers could not process it';

/** Returns the reason for a dead letter. `cause`: the client's own words. */
export const rejectionText = (cause?: string): string =>
  cause === undefined ? DEAD_BECAUSE.rejected : `${DEAD_BECAUSE.rejected}: ${mqttText(quoted(cause))}`;

export type ConsumerTerms = Pick<
  ConsumerOptions,
  'mode' | 'isSingleActive' | 'isSole' | 'isPolling' | 'expectsOrder' | 'obeysPrefetchMax'
> &
  Pick<LinkView, 'name' | 'address'> &
  Readonly<{ commandBytes?: number }>;

export abstract class JmsConsumer implements Link {
  readonly use = 'receive';
  readonly node: LinkNode;
  readonly session: ClientSession;
  /** For the broker's consumer, which `start` takes. */
  readonly options: ConsumerOptions;
  protected readonly client: JmsClient;
  /** Null before `start` and after `stop`. */
  protected member: QueueConsumer | null = null;
  protected isAtUnsettledMax = false;
  readonly #memory: ConsumerAccount;
  #shown: Pick<LinkView, 'name' | 'address' | 'selector'>;
  /** See `JmsClient.add`. */
  readonly #commandBytes: number | null;

  constructor(
    client: JmsClient,
    session: ClientSession,
    node: LinkNode,
    { name, address, commandBytes, ...terms }: ConsumerTerms,
  ) {
    const { owner, connection } = client;
    this.client = client;
    this.session = session;
    this.node = node;
    this.#commandBytes = commandBytes ?? null;
    this.#shown = { name, address, selector: null };
    const deliverLater = (): void => {
      client.schedule(this);
      client.quota.continueLater();
    };
    this.#memory = new ConsumerAccount({
      budget: client.context.deliveryBudget,
      output: connection.output,
      unsettled: () => this.unsettled,
      retry: deliverLater,
      onWait: () => (this.#mustAnswerDrain ? deliverLater() : undefined),
    });
    this.options = {
      obeysPrefetchMax: true,
      ...terms,
      clientId: owner.container,
      identity: connection,
      client: {
        user: owner.user,
        address: connection.remote,
        protocol: connection.listener.protocol,
        whyNotRead: () => client.whyNotRead(),
        usesXa: () => client.hasUsedXa,
      },
      credit: () => this.#usableCredit(),
      fits: (message) => this.fits(message),
      takesDirect: () => this.takesDirect,
      memory: this.#memory,
      onReady: () => {
        if (this.member?.hasOverflowed === true) return connection.close(SLOW_CONSUMER);
        client.schedule(this);
        connection.deliver();
      },
    };
  }

  abstract end(why: Refusal): void;
  /** Number of further messages that the client asks for, and of those that it has not acknowledged. */
  protected abstract get credit(): number;
  protected abstract get unsettled(): number;
  /** True if the client wants to be told when no more messages are there. `drained` does that. */
  protected abstract get isDraining(): boolean;
  protected abstract drained(): void;
  protected abstract send(consumed: ConsumedMessage, now: number): void;

  /** Returns false if the link has ended. */
  protected accept(): boolean {
    return true;
  }

  /** Called when it can deliver. */
  protected started(): void {}

  protected get canSend(): boolean {
    return this.credit > 0;
  }

  /** Returns how many deliveries the client's library needs before it acknowledges any. Called while memory allows no more. */
  protected batchSize(): number {
    return 0;
  }

  /** See `Consumer.takesDirect`. */
  protected get takesDirect(): boolean {
    return !this.client.hasUsedTransactions;
  }

  /** See `ConsumerOptions.fits`. */
  protected fits(_: Message): boolean {
    return true;
  }

  /** If the link has ended, it closes `member` and returns false. */
  start(member: QueueConsumer, selector: string | null): boolean {
    if (!this.accept()) {
      member.close('clean');
      return false;
    }
    this.member = member;
    this.#shown = { ...this.#shown, selector };
    this.client.add(this, this.#commandBytes);
    this.started();
    return true;
  }

  view(): LinkView {
    const { credit, unsettled } = this;
    const role = this.options.mode === 'browse' ? 'browser' : 'consumer';
    return { role, queue: this.node.handle?.name ?? null, credit, unsettled, ...this.#shown };
  }

  get oldestOrder(): number {
    return this.member?.oldestOrder ?? Infinity;
  }

  onLost(which: LostConsumer): void {
    this.stop('lost', which);
  }

  /** Sends what the broker has assigned, and asks for more. */
  deliver(): void {
    const { member, client } = this;
    if (member === null) return;
    const { pairClock, traffic } = client.context;
    const now = pairClock.now();
    while (this.#usableCredit() > 0) {
      if (!client.quota.allowsMore()) {
        client.schedule(this);
        break;
      }
      const next = member.take();
      if (next === null) break;
      client.delivered += 1;
      traffic.messagesOut += 1;
      traffic.payloadOut += next.message.payload.length;
      client.connection.traffic.delivered(next.message.payload.length, now);
      client.quota.sent(next.message.bytes);
      this.send(next, now);
      if (next.unacked !== null) this.#memory.lent();
    }
    if (member.isDrained || (this.#mustAnswerDrain && (this.isAtUnsettledMax || this.#memory.isWaiting)))
      this.drained();
    if (this.member === null) return;
    member.offer(this.isDraining);
    if (member.undelivered >= (client.furthestBehind?.undelivered ?? 0)) client.furthestBehind = member;
  }

  /** Ends the link. Can be repeated. */
  close(end: ConsumerEnd): void {
    this.stop(end);
    this.client.remove(this);
    this.node.handle?.release();
  }

  /** Gives its messages back to the queue. */
  protected stop(end: ConsumerEnd, which?: LostConsumer): void {
    const { session, client } = this;
    this.member?.close(
      end === 'lost' && (session.isHeldUp || session.hasTimedOut) ? 'interrupted' : end,
      which,
    );
    if (client.furthestBehind === this.member) client.furthestBehind = null;
    this.member = null;
    this.#memory.end();
  }

  /** As `QueueConsumer.fail`, but the message is not to blame if the server has held up or refused the program's work. */
  protected fail(
    unacked: UnackedDelivery,
    why: string | null,
    fault: 'own' | 'shared',
    annotations?: Uint8Array,
  ): void {
    const { isHeldUp, sendRefusal } = this.session;
    if (why !== null && sendRefusal?.isPermanent === false)
      this.member?.fail(unacked, sendRefusal.text, annotations, 'refused');
    else this.member?.fail(unacked, why, annotations, isHeldUp ? 'none' : fault);
  }

  /** A client that asks for what is there can't wait for memory. But a browser would take the answer for the end of its queue. */
  get #mustAnswerDrain(): boolean {
    return this.isDraining && (this.options.mode !== 'browse' || this.unsettled >= UNSETTLED_MAX);
  }

  /** Waiting for memory would not end before the batch is complete. A memory alarm ends without it. */
  #restOfBatch(): number {
    return this.client.context.memoryAlarm.isOn ? 0 : Math.max(this.batchSize() - this.unsettled, 0);
  }

  #usableCredit(): number {
    if (!this.canSend) return 0;
    const free = Math.min(UNSETTLED_MAX - this.unsettled, this.#memory.credit || this.#restOfBatch());
    this.isAtUnsettledMax = free <= 0;
    if (!this.client.connection.isBacklogged) return Math.min(this.credit, free);
    this.client.schedule(this);
    return 0;
  }
}
