/**
 * Delivers messages to one client as fast as it reads and acknowledges, and handles its acknowledgements. All
 * acknowledgements that arrive together become one proposal. Source: MQTT 3.1.1 §4.3, §4.4; MQTT 5.0 §4.3,
 * §4.4, §4.9; PROTOCOL.md §2 Ack.
 */
import type { Delivery, Passing, Qos, Session } from '../../../core/broker/index.ts';
import type { Outgoing, Terms, Window, WindowTerms } from '../../../core/mqtt/index.ts';
import type { Connection } from '../connection.ts';
import { Recaller } from './recaller.ts';
import type { MqttSurroundings } from './surroundings.ts';

export type DelivererParts = Readonly<{
  connection: Connection;
  around: MqttSurroundings;
  session: Session;
  outgoing: Outgoing;
  terms: Terms;
}>;

export class Deliverer {
  readonly session: Session;
  readonly #parts: DelivererParts;
  readonly #window: Window;
  readonly #windowTerms: WindowTerms;
  readonly #recaller: Recaller;
  /** Numbers of messages that the client has acknowledged, to be settled in one proposal. */
  #settled: number[] = [];
  /** Packet identifiers that get a PUBREL when this is committed. */
  #released: number[] = [];
  /** Numbers of QoS 2 messages that are complete. */
  #completed: number[] = [];
  /** A QoS 2 message is waiting for its assignment. */
  #isAssigning = false;

  constructor(parts: DelivererParts) {
    const { around, session, outgoing, terms } = parts;
    this.#parts = parts;
    this.session = session;
    this.#windowTerms = {
      level: terms.level,
      inFlightMax: this.#inFlightMax,
      fits: (delivery) => outgoing.fits(delivery),
    };
    this.#window = around.windowOf(session, this.#windowTerms);
    this.#recaller = new Recaller({
      around,
      session,
      isRead: (through) =>
        !this.#parts.connection.isBacklogged && session.owed.length === 0 && this.#window.hasSent(through),
      brought: () => this.deliver(),
    });
  }

  /**
   * Called after the CONNACK. First redelivers what the client has not fully acknowledged. Source:
   * MQTT-4.4.0-1.
   */
  begin(): void {
    const { around, outgoing } = this.#parts;
    for (const packetId of this.#window.releasing()) this.#write(outgoing.pubrel(packetId, true));
    around.broker.lending.consume(this.session, {
      hasRoom: (granted) => this.#hasRoom(granted),
      fits: (delivery) => outgoing.fits(delivery),
    });
    this.deliver();
  }

  /** Stops sending. */
  end(): void {
    this.#recaller.end();
    this.#window.end(this.#windowTerms);
  }

  /** Sends what is ready, as far as the client reads and acknowledges. */
  deliver(): void {
    if (!this.#parts.connection.isOpen) return;
    const { around } = this.#parts;
    const now = around.pairClock.now();
    this.#recaller.go();
    this.#deliverOwed(now);
    this.#deliverPassing(now);
    while (!this.#parts.connection.isBacklogged) {
      const next = this.#window.next(now);
      if (next === null) break;
      if ('assignThrough' in next) {
        this.#assign(next.assignThrough);
        break;
      }
      this.#send(next.delivery, next, now);
    }
    this.#drop();
    // Nobody acknowledges messages that were left out, so check here whether more can follow.
    this.#recaller.go();
    this.#reserve();
    around.broker.lending.offer(this.session);
  }

  /** Handles a PUBACK. */
  settle(packetId: number): void {
    const taken = this.#window.settle(packetId);
    if (typeof taken === 'number') this.#settled.push(taken);
    else if (taken !== null) this.#parts.around.broker.lending.settle(taken);
  }

  /** Handles a PUBACK that refuses the message. A declared queue keeps it as a dead letter. */
  refuse(packetId: number, why: string): void {
    const taken = this.#window.settle(packetId);
    if (typeof taken === 'number') this.#settled.push(taken);
    else if (taken !== null) this.#parts.around.broker.lending.refuse(taken, `a client answered ${why}`);
  }

  /** Handles a PUBREC. Unknown packet identifiers are answered too, so that the client can release them. */
  release(packetId: number): void {
    const number = this.#window.release(packetId);
    if (number !== null) this.#settled.push(number);
    if (number !== null || this.#isReleasing(packetId)) this.#released.push(packetId);
    else this.#write(this.#parts.outgoing.pubrel(packetId, false));
  }

  /** Handles a PUBREC that refuses the message. No PUBREL follows. Source: MQTT 5.0 §4.3.3. */
  abandon(packetId: number): void {
    const number = this.#window.refuse(packetId);
    if (number === null) return;
    this.#settled.push(number);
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
    if (this.#settled.length > 0 || this.#released.length > 0) this.#settleTaken();
    if (this.#completed.length === 0) return;
    const numbers = this.#completed;
    this.#completed = [];
    if (isDurable) this.#parts.around.proposeLater({ type: 'complete', clientId, numbers }, null);
  }

  /** Source: MQTT5-3.3.4-9: the lower limit applies, that of the server or that of the client. */
  get #inFlightMax(): number {
    const { around, terms } = this.#parts;
    return Math.min(around.options.inFlightMax, terms.receiveMax);
  }

  #hasRoom(granted: Qos): boolean {
    const { membership } = this.session;
    if (!this.#parts.connection.isOpen || this.#parts.connection.isBacklogged || membership === null)
      return false;
    return granted === 0 ? membership.pending < this.#inFlightMax : this.#window.hasRoom();
  }

  /** Sends messages that wait until the client reads. Source: MQTT-3.3.1-6. */
  #deliverOwed(now: number): void {
    const { owed } = this.session;
    let done = 0;
    for (const passing of owed) {
      if (this.#parts.connection.isBacklogged) break;
      done += 1;
      this.#pass(passing, now);
    }
    owed.splice(0, done);
  }

  /** Sends QoS 0 messages. A client that does not read in time misses them. */
  #deliverPassing(now: number): void {
    for (const passing of this.session.takePassing())
      if (!this.#parts.connection.isBacklogged) this.#pass(passing, now);
  }

  #pass({ message, isRetained, ids }: Passing, now: number): void {
    const delivery = { message, qos: 0, isRetained, ids } as const;
    if (message.hasExpired(now) || !this.#parts.outgoing.fits(delivery)) return;
    this.#send(delivery, { packetId: 0, isDup: false }, now);
  }

  #send(delivery: Delivery, sent: Parameters<Outgoing['publish']>[1], now: number): void {
    const { around, outgoing, connection } = this.#parts;
    const { traffic } = around;
    traffic.packetsOut += 1;
    traffic.messagesOut += 1;
    traffic.payloadOut += delivery.message.payload.length;
    for (const piece of outgoing.publish(delivery, sent, now)) connection.write(piece);
  }

  /** Writes one packet. */
  #write(bytes: Uint8Array): void {
    const { around, connection } = this.#parts;
    around.traffic.packetsOut += 1;
    connection.write(bytes);
  }

  /**
   * Proposes that QoS 2 messages may be sent. They are sent for the first time only when this is committed
   * (PROTOCOL.md §2 Ack; REASONS.md C4).
   */
  #assign(through: number): void {
    const { around } = this.#parts;
    if (this.#isAssigning || around.isHoldingBack()) return;
    this.#isAssigning = true;
    around.propose({ type: 'assign', clientId: this.session.clientId, through }, () => {
      this.#isAssigning = false;
      this.deliver();
    });
  }

  /**
   * Reserves numbers for messages from groups. The session itself does not use these numbers, whichever
   * server is active: see `Window`.
   */
  #reserve(): void {
    const { around } = this.#parts;
    if (around.isHoldingBack()) return;
    const count = this.#window.toReserve();
    if (count === 0) return;
    const { clientId } = this.session;
    around.propose({ type: 'reserve', clientId, count }, (outcome) => {
      if (outcome.type !== 'reserved') return;
      this.#window.reserved(outcome.from, count);
      // The client may have connected again meanwhile.
      around.broker.lending.offer(this.session);
      this.deliver();
    });
  }

  /**
   * Settles acknowledged messages. A PUBREL is sent only when it is committed that its message will not be
   * sent again. Source: MQTT-4.3.3-1.
   */
  #settleTaken(): void {
    const { around } = this.#parts;
    const { clientId, isDurable } = this.session;
    const numbers = this.#settled;
    const released = this.#released;
    // Use new arrays. If the proposed ones changed, a PUBREL could be sent before its message is settled.
    this.#settled = [];
    this.#released = [];
    if (isDurable) {
      const op = { type: 'settle', clientId, numbers } as const;
      if (released.length === 0) around.proposeLater(op, () => this.#recaller.go());
      else
        around.propose(op, () => {
          this.#sendReleases(released);
          this.#recaller.go();
        });
      return;
    }
    for (const number of numbers) around.broker.settleLocal(this.session, number);
    this.#sendReleases(released);
  }

  /** Removes messages that the client will not get, because they have expired or are too large for it. */
  #drop(): void {
    const { around } = this.#parts;
    if (around.isHoldingBack()) return;
    const goesOn = this.#window.hasDroppedMany;
    const numbers = this.#window.takeDropped();
    if (numbers.length === 0) return;
    const { clientId, isDurable } = this.session;
    const op = { type: 'drop', clientId, numbers } as const;
    if (isDurable && goesOn) around.propose(op, () => this.deliver());
    else if (isDurable) around.proposeLater(op, () => this.#recaller.go());
    else for (const number of numbers) around.broker.settleLocal(this.session, number);
    if (!isDurable && goesOn) around.clock.soon(() => this.deliver());
  }

  #sendReleases(packetIds: readonly number[]): void {
    if (!this.#parts.connection.isOpen) return;
    for (const packetId of packetIds) this.#write(this.#parts.outgoing.pubrel(packetId, true));
  }

  #isReleasing(packetId: number): boolean {
    for (const releasing of this.#window.releasing()) if (releasing === packetId) return true;
    return false;
  }
}
