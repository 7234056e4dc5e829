/**
 * Sends the messages of a forward to the other broker, and settles those that it has taken. Packet identifiers follow
 * from the numbers in the queue, which both servers know. So after a takeover the other broker recognises a message
 * with QoS 2 that it already has. Source: MQTT 3.1.1 §4.3, §4.4; MQTT 5.0 §4.3, §4.4, §4.9.
 */
import type { QueuedMessage } from '../../../../core/broker/index.ts';
import { dropsExpired, type CloudLimits, type ForwardFailure } from '../../core/index.ts';
import {
  packetIdOf,
  REASON,
  InflightWindow,
  type PacketWriter,
  type ServerAck,
} from '../../../../core/mqtt/index.ts';
import { BacklogThrottle } from '../backlog-throttle.ts';
import type { ForwardLinkDeps } from '../forward-link.ts';
import { RateLimiter } from '../rate-limiter.ts';
import { whyNotConfirmed } from './reason-codes.ts';
import { qos1Session } from './qos1-session.ts';
import type { PublishEncoder } from './publish-encoder.ts';
import { InflightPublishes, type InflightPublish } from './inflight-publishes.ts';
import type { UnreleasedPacketIds } from './unreleased-packet-ids.ts';

/** Maximum number of bytes that wait for the network. */
const BACKLOG_MAX = 1024 * 1024;
/** Messages in one turn of the event loop. Clients wait for the end of a turn, and new ones get in one by one. */
const TURN_MAX = 50;
/** A throttled forward waits until it may send this many messages, or all that are left. They share one write. */
const THROTTLED_BATCH = 30;
/** A broker that ends the connection because of a message does so within this time. */
const SUSPECT_MS = 2_000;
/** A large message gets more time to be confirmed, for lines that carry at least this many bytes per millisecond. */
const BYTES_PER_MS_MIN = 10;

/** The next message, which may have to wait because of its size. */
type PreparedPublish = Readonly<{ queued: QueuedMessage; packetId: number; packet: Uint8Array }>;

export type ForwardSenderDeps = Readonly<{
  link: ForwardLinkDeps;
  /** The other broker, for display. */
  where: string;
  encoder: PublishEncoder;
  writer: PacketWriter;
  inFlightMax: number;
  /** Null if messages are sent with QoS 1. */
  unreleased: UnreleasedPacketIds | null;
  /** Messages per second; 0: no limit. */
  rateMax: number;
  limits: Pick<CloudLimits, 'rateSizeMax' | 'inFlightSizeMax'>;
  write: (bytes: Uint8Array) => void;
  backlog: () => number;
  /** Ends the link. Null: it only has to connect again. */
  end: (failure: ForwardFailure | null) => void;
}>;

export class ForwardSender {
  readonly #deps: ForwardSenderDeps;
  readonly #window: InflightWindow;
  readonly #rateLimiter: RateLimiter;
  readonly #byteRateLimiter: RateLimiter;
  readonly #throttle: BacklogThrottle;
  #ready: PreparedPublish | null = null;
  readonly #sent = new InflightPublishes();
  /** Since when the oldest of them has been the oldest. */
  #oldestSince = 0;
  /**
   * How many messages may be in flight. It starts at one and rises with each message that is taken. So it is clear
   * which message ends connections, and few are repeated if the line is bad.
   */
  #slowStartMax = 1;
  /** Numbers in the queue for the next proposal: taken by the broker, complete, and expired. */
  #settled: number[] = [];
  #completed: number[] = [];
  #expired: number[] = [];
  /** Packet identifiers that get a PUBREL when this is committed. */
  #released: number[] = [];
  /** Messages that the broker has taken with QoS 1, and that the other server would still send again. */
  #unsettled = 0;
  /** Messages with an unclear answer since the last time that nothing was in flight. */
  #unclear: number[] = [];
  #isDue = false;
  #isAssigning = false;
  /** True while messages that will not be sent again are leaving the queue. */
  #isRewinding = false;
  /** The time of the next `deliver` that is due without a commit or an answer. */
  #wakesAt = Infinity;
  #isDraining = false;
  #drainWaiters: (() => void)[] = [];
  #isStopped = false;

  /** Everything that earlier links have proposed must be committed. */
  constructor(deps: ForwardSenderDeps) {
    const { link, encoder, rateMax, writer } = deps;
    const { reader } = link;
    this.#deps = deps;
    this.#rateLimiter = new RateLimiter(rateMax);
    this.#byteRateLimiter = new RateLimiter(deps.limits.rateSizeMax);
    this.#throttle = new BacklogThrottle(link);
    // These are from before a change to QoS 1. Each gets one PUBREL, because the broker may not support QoS 2.
    for (const number of this.#isQos2 ? [] : reader.qos2.releasing) {
      this.#completed.push(number);
      this.#release(packetIdOf(number));
    }
    this.#window = new InflightWindow(this.#isQos2 ? reader : qos1Session(reader), {
      level: writer.level,
      inFlightMax: link.target.forward.inFlightMax,
      fits: (delivery) => {
        // Only messages of this queue are in the window.
        const queued = delivery as QueuedMessage;
        return !link.retries.isDelayed(queued) && encoder.whyRefused(queued) === null;
      },
    });
    this.#releaseAll(this.#window.releasing());
  }

  /** True if the broker must answer messages. */
  get isBusy(): boolean {
    return this.#sent.size > 0;
  }

  /**
   * Sends what is ready, and proposes what the broker has taken. This happens once at the end of the turn, so that
   * clients get their acknowledgements first.
   */
  deliver(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#deps.link.clock.soon(() => {
      this.#isDue = false;
      if (!this.#isStopped) this.#deliverNow();
    });
  }

  #deliverNow(): void {
    const { link, backlog } = this.#deps;
    // At pair time 0, nothing has expired.
    const now = dropsExpired(link.target.forward) ? link.now() : 0;
    const { queue } = link.reader;
    const allowed = this.#throttle.allowance();
    const capacity = allowed < Math.min(THROTTLED_BATCH, queue.length - this.#repeatable) ? 0 : allowed;
    const planned = this.#planned();
    if (this.#isStopped) return;
    let sent = 0;
    while (
      sent < Math.min(capacity, planned) &&
      this.#sent.size < Math.min(this.#slowStartMax, this.#deps.inFlightMax) &&
      this.#repeatable < link.target.forward.inFlightMax &&
      backlog() < BACKLOG_MAX &&
      this.#isWithinRateLimit(this.#rateLimiter, 1)
    ) {
      this.#ready ??= this.#next(now);
      if (this.#ready === null || !this.#isWithinSizeLimits(this.#ready.packet.length)) break;
      if (this.#releaseSkipped(this.#ready.queued.number)) break;
      this.#send(this.#ready);
      this.#ready = null;
      sent += 1;
    }
    if (sent === capacity && queue.length > this.#sent.size)
      this.#deliverAfter(this.#throttle.waitMs(THROTTLED_BATCH));
    if (sent === TURN_MAX || this.#window.hasDroppedMany) this.deliver();
    const leftOut = this.#window.takeDropped();
    this.#leaveOut(leftOut);
    if (leftOut.length > 0 && link.retries.isActive) this.deliver();
    this.#propose();
    if (this.#isDraining && this.#sent.size === 0)
      for (const settle of this.#drainWaiters.splice(0)) settle();
  }

  /** Returns how many messages may be sent in this turn. After a failure, `MessageRetryPolicy` decides which ones. */
  #planned(): number {
    const { link, end } = this.#deps;
    if (this.#isDraining || this.#isRewinding) return 0;
    if (!link.retries.isActive) return TURN_MAX;
    if (this.#ready !== null) return 1;
    if (this.#sent.size > 0 || this.#isAssigning || link.isHoldingBack()) return 0;
    this.#unclear = [];
    const plan = link.retries.plan(this.#window.cursor);
    if (plan.type === 'stop') end(plan.failure);
    else if (plan.type === 'wait') this.#deliverAfter(plan.ms);
    else if (plan.from >= this.#window.cursor) {
      this.#window.cursor = plan.from;
      return plan.isAlone ? 1 : TURN_MAX;
    } else {
      this.#isRewinding = true;
      this.#propose();
      link.propose({ type: 'barrier' }, () => {
        this.#window.cursor = plan.from;
        this.#isRewinding = false;
        this.deliver();
      });
    }
    return 0;
  }

  /** Sends nothing more. Fulfils when everything is acknowledged, or the link has ended. */
  drain(): Promise<void> {
    this.#isDraining = true;
    return new Promise((resolve) => {
      this.#drainWaiters.push(resolve);
      this.deliver();
    });
  }

  end(): void {
    if (this.#isStopped) return;
    this.#propose();
    this.#isStopped = true;
    for (const settle of this.#drainWaiters.splice(0)) settle();
  }

  onAck(ack: ServerAck): void {
    const { type, packetId } = ack;
    if (type === 'pubcomp') {
      const number = this.#window.complete(packetId);
      if (number !== null) this.#completed.push(number);
      this.#deps.unreleased?.completed(packetId);
      return this.#forget(packetId);
    }
    const { where, unreleased } = this.#deps;
    const failure = whyNotConfirmed(where, ack);
    if (unreleased !== null) unreleased.isOverQuota = ack.reason === REASON.quotaExceeded;
    if (failure === null) this.#onConfirmed(type, packetId);
    else this.#refused(type, packetId, failure);
  }

  /**
   * The broker has closed the connection, or it is not responding. A message in flight may be the reason. Returns why
   * the forward must back off; null if it connects again now.
   */
  onClosed(failure: ForwardFailure): ForwardFailure | null {
    const { retries } = this.#deps.link;
    const unconfirmed = this.#sent.messages();
    const [first, last] = [unconfirmed[0], unconfirmed.at(-1)];
    const { oldest } = this.#sent;
    if (first === undefined || last === undefined || oldest === undefined) return failure;
    const isSuspect = failure.kind === 'unclear' && this.#waitedMs(oldest) < SUSPECT_MS;
    if (this.#sent.size > 1) {
      if (!isSuspect) return failure;
      retries.isolate(first.number, last.number);
      return null;
    }
    if (!isSuspect && failure.kind !== 'timeout') return failure;
    // The broker may have the message, so with QoS 2, the next connection releases its packet identifier.
    if (retries.onFailed(first, failure)) this.#deps.link.onRefused([first.number], failure.why);
    return retries.stop;
  }

  /** Returns a reason to end the link if the broker has not answered for too long. */
  ackTimeoutFailure(): ForwardFailure | null {
    const { link, where } = this.#deps;
    const { ackTimeout } = link.target.forward;
    const { oldest } = this.#sent;
    const extraMs = (oldest?.queued?.message.bytes ?? 0) / BYTES_PER_MS_MIN;
    if (oldest === undefined || this.#waitedMs(oldest) <= ackTimeout + extraMs) return null;
    return {
      kind: 'timeout',
      why: `${where} has not confirmed a message for ${ackTimeout / 1000} s`,
      todo: '',
    };
  }

  /** Number of messages that may arrive twice if this server fails now. */
  get #repeatable(): number {
    return this.#sent.size + this.#unsettled;
  }

  /** True if messages are sent with QoS 2. */
  get #isQos2(): boolean {
    return this.#deps.link.target.forward.mqtt.qos === '2';
  }

  /** How long the broker has kept the oldest message waiting. The broker handles messages in order. */
  #waitedMs(oldest: InflightPublish): number {
    return this.#deps.link.clock.now() - Math.max(oldest.at, this.#oldestSince);
  }

  #onConfirmed(type: ServerAck['type'], packetId: number): void {
    const { link } = this.#deps;
    const number = type === 'puback' ? this.#window.settle(packetId) : this.#window.release(packetId);
    if (type === 'puback') this.#forget(packetId);
    else {
      this.#sent.set(packetId, { queued: null, at: link.clock.now(), bytes: 0 });
      this.#released.push(packetId);
    }
    if (typeof number !== 'number') return;
    this.#settled.push(number);
    if (!this.#isQos2) this.#unsettled += 1;
    this.#slowStartMax += 1;
    link.onConfirmed(1);
    link.retries.onAccepted(number);
    if (this.#unclear.length > 0)
      for (const failed of this.#unclear.splice(0)) link.retries.failedAmongOthers(failed);
  }

  #refused(type: ServerAck['type'], packetId: number, failure: ForwardFailure): void {
    const queued = this.#sent.get(packetId)?.queued;
    if (queued === undefined || queued === null) return;
    if (type === 'puback') this.#window.settle(packetId);
    else this.#window.refuse(packetId);
    this.#deps.unreleased?.completed(packetId);
    this.#forget(packetId);
    if (this.#deps.link.retries.onFailed(queued, failure)) this.#setAside([queued.number], failure.why);
    else if (failure.kind === 'unclear') this.#unclear.push(queued.number);
  }

  #setAside(numbers: readonly number[], why: string): void {
    this.#deps.link.onRefused(numbers, why);
    // The broker does not have them, so their packet identifiers need no PUBREL.
    if (this.#isQos2) this.#completed.push(...numbers);
  }

  #propose(): void {
    const { reader, target, propose, proposeLater, onExpired, isHoldingBack } = this.#deps.link;
    if (isHoldingBack()) return;
    const { clientId, queue } = reader;
    const [settled, released] = [this.#settled, this.#released];
    this.#settled = [];
    this.#released = [];
    // A message that was queued with QoS 2 and sent with QoS 1 has no second half.
    if (!this.#isQos2)
      for (const number of settled) if (queue.get(number)?.qos === 2) this.#completed.push(number);
    const settle = { type: 'settle', clientId, numbers: settled } as const;
    // A PUBREL is sent when it is committed that its message will not be sent again. Source: MQTT-4.3.3-1.
    if (released.length > 0) propose(settle, () => released.forEach((packetId) => this.#release(packetId)));
    else if (settled.length > 0) {
      // An entry of its own is worth its cost only if it frees a good part of the window.
      const { inFlightMax } = target.forward;
      const isUrgent = this.#repeatable > inFlightMax / 2 && this.#unsettled > inFlightMax / 4;
      (isUrgent ? propose : proposeLater)(settle, () => {
        if (!this.#isQos2) this.#unsettled -= settled.length;
        this.deliver();
      });
    }
    if (this.#completed.length > 0)
      proposeLater({ type: 'complete', clientId, numbers: this.#completed.splice(0) }, null);
    if (this.#expired.length > 0) onExpired(this.#expired.splice(0));
  }

  /**
   * Releases the messages that were dropped or skipped before the message `next`. Returns true if there were any.
   * A skipped message may then arrive twice. So with MQTT 5, they are released only if the broker is over its quota.
   */
  #releaseSkipped(next: number): boolean {
    const { unreleased, inFlightMax, writer } = this.#deps;
    if (unreleased === null || (writer.level === 5 && !unreleased.isOverQuota)) return false;
    const skipped = unreleased.except(next, inFlightMax).filter((id) => this.#sent.get(id) === undefined);
    this.#releaseAll(skipped);
    return skipped.length > 0;
  }

  #releaseAll(packetIds: Iterable<number>): void {
    for (const packetId of packetIds) {
      this.#sent.set(packetId, { queued: null, at: this.#deps.link.clock.now(), bytes: 0 });
      this.#release(packetId);
    }
  }

  #release(packetId: number): void {
    const { write, writer } = this.#deps;
    if (!this.#isStopped) write(writer.pubrel(packetId, REASON.success));
  }

  /** Null if no message may be sent now. */
  #next(now: number): PreparedPublish | null {
    const next = this.#window.next(now);
    if (next === null) return null;
    if ('assignThrough' in next) {
      this.#assign(next.assignThrough);
      return null;
    }
    const queued = next.delivery as QueuedMessage; // Only messages of this queue are in the window.
    return { queued, packetId: next.packetId, packet: this.#deps.encoder.packet(queued, next) };
  }

  #send({ queued, packetId, packet }: PreparedPublish): void {
    const { link, write } = this.#deps;
    const now = link.clock.now();
    this.#sent.set(packetId, { queued, at: now, bytes: packet.length });
    this.#deps.unreleased?.sent(packetId);
    this.#throttle.recordSent(1);
    this.#rateLimiter.sent(now, 1);
    this.#byteRateLimiter.sent(now, packet.length);
    // The next link marks it as a repetition.
    link.reader.unsentFrom = Math.max(link.reader.unsentFrom, queued.number + 1);
    write(packet);
  }

  /** Handles messages that the window leaves out: they have expired, or the broker would not take them. */
  #leaveOut(numbers: readonly number[]): void {
    const { link, encoder } = this.#deps;
    const aside = new Map<string, number[]>();
    for (const number of numbers) {
      const queued = link.reader.queue.get(number);
      if (queued === null || link.retries.isDelayed(queued)) continue;
      const why = encoder.whyRefused(queued);
      if (why === null) this.#expired.push(number);
      else aside.set(why, [...(aside.get(why) ?? []), number]);
    }
    for (const [why, unfit] of aside) this.#setAside(unfit, why);
  }

  /** Messages with QoS 2 are sent for the first time only when both servers know that they may be in flight. */
  #assign(through: number): void {
    const { reader, propose, isHoldingBack } = this.#deps.link;
    if (this.#isAssigning || isHoldingBack()) return;
    this.#isAssigning = true;
    propose({ type: 'assign', clientId: reader.clientId, through }, () => {
      this.#isAssigning = false;
      this.deliver();
    });
  }

  /** Returns false if a packet of this size would exceed a limit of the other broker. */
  #isWithinSizeLimits(size: number): boolean {
    const { inFlightSizeMax } = this.#deps.limits;
    const isTooMuch = this.#sent.size > 0 && this.#sent.bytes + size > inFlightSizeMax;
    return !isTooMuch && this.#isWithinRateLimit(this.#byteRateLimiter, size);
  }

  /** Returns false if this much more would exceed the rate. */
  #isWithinRateLimit(rateLimiter: RateLimiter, more: number): boolean {
    const { clock } = this.#deps.link;
    if (rateLimiter.allows(clock.now(), more)) return true;
    this.#deliverAfter(rateLimiter.waitMs(clock.now()));
    return false;
  }

  #deliverAfter(ms: number): void {
    const { clock } = this.#deps.link;
    const at = clock.now() + ms;
    if (at >= this.#wakesAt - 1) return;
    this.#wakesAt = at;
    clock.after(ms, () => {
      if (this.#wakesAt === at) this.#wakesAt = Infinity;
      this.deliver();
    });
  }

  #forget(packetId: number): void {
    if (this.#sent.delete(packetId)) this.#oldestSince = this.#deps.link.clock.now();
  }
}
