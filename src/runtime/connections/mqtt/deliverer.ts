/**
 * Delivers messages to one client as fast as it reads and acknowledges, and handles its acknowledgements. All
 * acknowledgements that arrive together become one proposal. Source: MQTT 3.1.1 §4.3, §4.4; MQTT 5.0 §4.3,
 * §4.4, §4.9; PROTOCOL.md §2 Ack.
 */
import {
  DROPPED_BECAUSE,
  type ClientDropReason,
  type Delivery,
  type NoteKind,
  type TransientDelivery,
  type Qos,
  type Session,
} from '../../../core/broker/index.ts';
import type {
  DeliveryEncoder,
  NegotiatedSettings,
  InflightWindow,
  WindowSettings,
} from '../../../core/mqtt/index.ts';
import type { Connection } from '../connection.ts';
import { ConsumerAccount } from '../delivery/consumer-account.ts';
import { DeliveryQuota } from '../delivery-quota.ts';
import { SLOW_CONSUMER } from '../disconnect-reason.ts';
import { REPLAY_PART, RetainedSender } from './retained-sender.ts';
import type { MqttContext } from './context.ts';

/** A socket with a smaller backlog may never report that it has drained. */
const DRAIN_BYTES = 64 * 1024;

export type DelivererDeps = Readonly<{
  connection: Connection;
  context: MqttContext;
  session: Session;
  encoder: DeliveryEncoder;
  settings: NegotiatedSettings;
}>;

export class Deliverer {
  readonly session: Session;
  /** Number of messages sent so far. */
  delivered = 0;
  readonly #deps: DelivererDeps;
  readonly #window: InflightWindow;
  readonly #windowSettings: WindowSettings & { inFlightMax: number };
  readonly #quota: DeliveryQuota;
  readonly #memory: ConsumerAccount;
  readonly #retainedSender: RetainedSender;
  /** Numbers of messages that the client has acknowledged, to be settled in one proposal. */
  #settled: number[] = [];
  /** Packet identifiers that get a PUBREL when this is committed. */
  #released: number[] = [];
  /** Numbers of QoS 2 messages that are complete. */
  #completed: number[] = [];
  /** A QoS 2 message is waiting for its assignment. */
  #isAssigning = false;
  /** See `Consumer.progress`. */
  #acknowledged = 0;
  #acknowledgedAt: number | null = null;
  #holdsSince = 0;
  #hasNewAcks = false;

  constructor(deps: DelivererDeps) {
    const { context, session, settings } = deps;
    this.#deps = deps;
    this.session = session;
    this.#quota = new DeliveryQuota(context, deps.connection);
    this.#memory = new ConsumerAccount({
      budget: context.deliveryBudget,
      output: deps.connection.output,
      unsettled: () => session.groupDeliveries?.unsettled ?? 0,
      retry: this.#quota.continueLater,
    });
    this.#windowSettings = {
      hasMemoryFor: ({ message }) => this.#memory.admits(message),
      level: settings.level,
      inFlightMax: this.#inFlightMax,
      fits: (delivery) => this.#mayGet(delivery),
      onDropped: (unfit, number) => {
        if (unfit === null) this.#note('expired', number);
        else this.#note('dropped', number, DROPPED_BECAUSE.unfit);
        this.#countDropped(unfit === null ? 'expired' : 'tooLarge', unfit);
      },
    };
    this.#window = context.windowOf(session, this.#windowSettings);
    this.#retainedSender = new RetainedSender({
      memory: this.#memory,
      context,
      session,
      isRead: (through) =>
        !this.#deps.connection.isBacklogged &&
        this.#deps.connection.backlog < Math.max(REPLAY_PART * context.options.backlogSizeMax, DRAIN_BYTES) &&
        session.pendingQos0.length === 0 &&
        this.#window.hasSent(through),
      onQueued: () => this.deliver(),
    });
  }

  /**
   * Called after the CONNACK. First redelivers what the client has not fully acknowledged. Source:
   * MQTT-4.4.0-1.
   */
  begin(): void {
    const { context, encoder } = this.#deps;
    for (const packetId of this.#window.releasing()) this.#write(encoder.pubrel(packetId, true));
    context.broker.groupDispatch.consume(this.session, {
      hasCapacity: (granted) => this.#hasCapacity(granted) && !this.#memory.isFull && this.#memory.credit > 0,
      takesTransient: () => this.#hasCapacity(0),
      obeysPrefetchMax: true,
      identity: this.#deps.connection,
      memory: this.#memory,
      progress: () => ({
        inFlight: this.#window.inFlight,
        acknowledged: this.#acknowledged,
        acknowledgedAt: this.#acknowledgedAt,
        holdsSince: this.#holdsSince,
      }),
      fits: (delivery) => this.#mayGet(delivery),
    });
    this.deliver();
  }

  /** See `ProtocolHandler`. */
  get undelivered(): number {
    const { queue, groupDeliveries } = this.session;
    return Math.min(queue.length, queue.next - this.#window.cursor) + (groupDeliveries?.undelivered ?? 0);
  }

  /** Stops sending. */
  end(): void {
    this.#retainedSender.end();
    this.#memory.end();
    this.#window.end(this.#windowSettings);
  }

  /** Sends what is ready, as far as the client reads and acknowledges. */
  deliver(): void {
    const { connection } = this.#deps;
    if (!connection.isOpen) return;
    if (this.session.hasOverflowed) connection.close(SLOW_CONSUMER);
    else this.#quota.run(this.#deliverNow);
  }

  readonly #deliverNow = (): void => {
    const { context } = this.#deps;
    const now = context.pairClock.now();
    if (this.#hasNewAcks) this.#acknowledgedAt = now;
    if (this.#hasNewAcks || this.#window.inFlight === 0 || this.delivered === 0) this.#holdsSince = now;
    this.#hasNewAcks = false;
    // The options may have changed.
    this.#windowSettings.inFlightMax = this.#inFlightMax;
    this.#retainedSender.sendNext();
    this.#deliverDeferred(now);
    this.#deliverTransient(now);
    // A stream of messages with QoS 0 must not keep out the others.
    this.#quota.renew();
    while (!this.#deps.connection.isBacklogged) {
      const next = this.#window.next(now);
      if (next === null) break;
      if ('assignThrough' in next) {
        this.#assign(next.assignThrough);
        break;
      }
      if ('number' in next.delivery) this.#note('delivered', next.delivery.number);
      this.#send(next.delivery, next, now);
      if (!this.#quota.allowsMore()) break;
    }
    this.#drop();
    // Nobody acknowledges messages that were left out, so check here whether more can follow.
    this.#retainedSender.sendNext();
    this.#reserve();
    const { groupDeliveries: assigned, pendingQos0 } = this.session;
    if (assigned !== null && assigned.waiting + assigned.pending + pendingQos0.length === 0)
      this.#memory.sentAll();
    context.broker.groupDispatch.offer(this.session);
  };

  /** Handles a PUBACK. */
  settle(packetId: number): void {
    const acked = this.#window.settle(packetId);
    if (typeof acked === 'number') this.#conclude(acked, 'acknowledged');
    else if (acked !== null) this.#deps.context.broker.groupDispatch.settle(acked);
  }

  /** Handles a PUBACK that refuses the message. A declared queue keeps it as a dead letter. */
  refuse(packetId: number, why: string): void {
    const acked = this.#window.settle(packetId);
    if (typeof acked === 'number') {
      this.#conclude(acked, 'rejected', `a client answered ${why}`);
      this.#countDropped('failed', null);
    } else if (acked !== null)
      this.#deps.context.broker.groupDispatch.refuse(acked, `a client answered ${why}`);
  }

  /** Handles a PUBREC. Unknown packet identifiers are answered too, so that the client can release them. */
  release(packetId: number): void {
    const number = this.#window.release(packetId);
    if (number !== null) this.#conclude(number, 'acknowledged');
    if (number !== null || this.#isReleasing(packetId)) this.#released.push(packetId);
    else this.#write(this.#deps.encoder.pubrel(packetId, false));
  }

  /** Handles a PUBREC that refuses the message. No PUBREL follows. Source: MQTT 5.0 §4.3.3. */
  abandon(packetId: number): void {
    const number = this.#window.refuse(packetId);
    if (number === null) return;
    this.#countDropped('failed', null);
    this.#conclude(number, 'rejected');
    this.#completed.push(number);
  }

  /** Handles a PUBCOMP. */
  complete(packetId: number): void {
    const number = this.#window.complete(packetId);
    if (number !== null) this.#completed.push(number);
  }

  /** Proposes the acknowledgements since the last call. */
  flush(): void {
    const { clientId, isDurable } = this.session;
    if (this.#settled.length > 0 || this.#released.length > 0) this.#settleAcked();
    if (this.#completed.length === 0) return;
    const numbers = this.#completed;
    this.#completed = [];
    if (isDurable) this.#deps.context.proposeLater({ type: 'complete', clientId, numbers }, null);
  }

  /** Source: MQTT5-3.3.4-9: the lower limit applies, that of the server or that of the client. */
  get #inFlightMax(): number {
    const { context, settings } = this.#deps;
    return Math.min(context.options.inFlightMax, settings.receiveMax);
  }

  #conclude(number: number, outcome: NoteKind, why?: string): void {
    this.#settled.push(number);
    this.#note(outcome, number, why);
  }

  /** For a message of the session's own queue. */
  #note(kind: NoteKind, number: number, why?: string): void {
    const { trail } = this.#deps.context.broker;
    if (trail === null) return;
    const { opId, clientId } = this.session;
    if (opId !== null && !trail.excludes(clientId))
      trail.note(kind, opId, number, this.#deps.connection.actor, why);
  }

  /** A wildcard also matches temporary destinations. Routing is part of the journal's format, so their messages end here. */
  #mayGet(delivery: Delivery): boolean {
    const { encoder, context } = this.#deps;
    return encoder.fits(delivery) && !context.clientAdmission.isPrivate(delivery.message.address);
  }

  #hasCapacity(granted: Qos): boolean {
    const { groupDeliveries } = this.session;
    if (!this.#deps.connection.isOpen || this.#deps.connection.isBacklogged || groupDeliveries === null)
      return false;
    return granted === 0 ? groupDeliveries.pending < this.#inFlightMax : this.#window.hasCapacity();
  }

  /** Sends messages that wait until the client reads. Source: MQTT-3.3.1-6. */
  #deliverDeferred(now: number): void {
    const { pendingQos0 } = this.session;
    let done = 0;
    for (const transient of pendingQos0) {
      if (this.#deps.connection.isBacklogged) break;
      done += 1;
      this.#sendTransient(transient, now);
    }
    pendingQos0.splice(0, done);
  }

  /** Sends QoS 0 messages. A client that does not read in time misses them. */
  #deliverTransient(now: number): void {
    for (const transient of this.session.takeTransient())
      if (!this.#deps.connection.isBacklogged) this.#sendTransient(transient, now);
      else if (!this.#deps.connection.isLeaving) this.#countDropped('backlog', transient);
  }

  #sendTransient({ message, isRetained, ids }: TransientDelivery, now: number): void {
    const delivery = { message, qos: 0, isRetained, ids } as const;
    if (message.hasExpired(now)) this.#countDropped('expired', delivery);
    else if (!this.#mayGet(delivery)) this.#countDropped('tooLarge', delivery);
    else this.#send(delivery, { packetId: 0, isDup: false }, now);
  }

  /** A message of a temporary destination was never meant for this client. */
  #countDropped(reason: ClientDropReason, delivery: Pick<Delivery, 'message'> | null): void {
    const { broker, clientAdmission } = this.#deps.context;
    if (delivery === null || !clientAdmission.isPrivate(delivery.message.address))
      broker.clientDrops.count(reason, 1, this.session.clientId);
  }

  #send(delivery: Delivery, sent: Parameters<DeliveryEncoder['publish']>[1], now: number): void {
    const { context, encoder, connection } = this.#deps;
    const { traffic } = context;
    traffic.packetsOut += 1;
    this.delivered += 1;
    traffic.messagesOut += 1;
    traffic.payloadOut += delivery.message.payload.length;
    connection.traffic.delivered(delivery.message.payload.length, now);
    this.#quota.sent(delivery.message.bytes);
    if (this.session.groupDeliveries !== null) this.#memory.lent();
    for (const piece of encoder.publish(delivery, sent, now)) connection.write(piece);
  }

  /** Writes one packet. */
  #write(bytes: Uint8Array): void {
    const { context, connection } = this.#deps;
    context.traffic.packetsOut += 1;
    connection.write(bytes);
  }

  /**
   * Proposes that QoS 2 messages may be sent. They are sent for the first time only when this is committed
   * (PROTOCOL.md §2 Ack; REASONS.md C4).
   */
  #assign(through: number): void {
    const { context } = this.#deps;
    if (this.#isAssigning || context.isOverloaded()) return;
    this.#isAssigning = true;
    context.propose({ type: 'assign', clientId: this.session.clientId, through }, () => {
      this.#isAssigning = false;
      this.deliver();
    });
  }

  /**
   * Reserves numbers for messages from groups. The session itself does not use these numbers, whichever
   * server is active: see `InflightWindow`.
   */
  #reserve(): void {
    const { context } = this.#deps;
    if (context.isOverloaded()) return;
    const count = this.#window.toReserve();
    if (count === 0) return;
    const { clientId } = this.session;
    context.propose({ type: 'reserve', clientId, count }, (outcome) => {
      if (outcome.type !== 'reserved') return;
      this.#window.reserved(outcome.from, count);
      // The client may have connected again meanwhile.
      context.broker.groupDispatch.offer(this.session);
      this.deliver();
    });
  }

  /**
   * Settles acknowledged messages. A PUBREL is sent only when it is committed that its message will not be
   * sent again. Source: MQTT-4.3.3-1.
   */
  #settleAcked(): void {
    const { context } = this.#deps;
    const { clientId, isDurable } = this.session;
    const numbers = this.#settled;
    const released = this.#released;
    this.#acknowledged += numbers.length;
    this.#hasNewAcks = true;
    // Use new arrays. If the proposed ones changed, a PUBREL could be sent before its message is settled.
    this.#settled = [];
    this.#released = [];
    if (isDurable) {
      const op = { type: 'settle', clientId, numbers } as const;
      if (released.length === 0) context.proposeLater(op, () => this.#retainedSender.sendNext());
      else
        context.propose(op, () => {
          this.#sendReleases(released);
          this.#retainedSender.sendNext();
        });
      return;
    }
    for (const number of numbers) context.broker.settleLocal(this.session, number);
    this.#sendReleases(released);
  }

  /** Removes messages that the client will not get, because they have expired or are too large for it. */
  #drop(): void {
    const { context } = this.#deps;
    if (context.isThrottling()) return;
    const hasMore = this.#window.hasDroppedMany;
    const numbers = this.#window.takeDropped();
    if (numbers.length === 0) return;
    const { clientId, isDurable } = this.session;
    const op = { type: 'drop', clientId, numbers } as const;
    if (isDurable && hasMore) context.propose(op, () => this.deliver());
    else if (isDurable) context.proposeLater(op, () => this.#retainedSender.sendNext());
    else for (const number of numbers) context.broker.settleLocal(this.session, number);
    if (!isDurable && hasMore) this.#quota.continueLater();
  }

  #sendReleases(packetIds: readonly number[]): void {
    if (!this.#deps.connection.isOpen) return;
    for (const packetId of packetIds) this.#write(this.#deps.encoder.pubrel(packetId, true));
  }

  #isReleasing(packetId: number): boolean {
    for (const releasing of this.#window.releasing()) if (releasing === packetId) return true;
    return false;
  }
}
