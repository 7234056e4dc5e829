/**
 * Two brokers that apply the same entries. One is active and has clients in groups, with real windows and the
 * functions of `Connections`, but without bytes. Proposed operations are committed when the test says so.
 */
import { expect } from 'vitest';
import {
  Broker,
  UnackedDelivery,
  plainSubscription,
  type Delivery,
  type Op,
  type OpOutcome,
  type Qos,
  type Session,
  type Subscription,
} from '../../../src/core/broker/index.ts';
import { InflightWindow, type WindowSettings } from '../../../src/core/mqtt/index.ts';
import {
  bodyOf,
  MemoryStore,
  open,
  openLocally,
  publish,
  TINY_PAGES,
} from '../../support/memory/broker-harness.ts';

export const sharedSubscription = (
  group: string,
  filter: string,
  more: Partial<Subscription> = {},
): Subscription => ({ ...plainSubscription(filter, 1), group, ...more });

export const textOf = ({ message }: Pick<Delivery, 'message'>): string =>
  Buffer.from(message.payload).toString();

/** A message on its way to a client. */
export type Packet = Readonly<{
  text: string;
  qos: Qos;
  packetId: number;
  isDup: boolean;
  delivery: Delivery;
}>;

export type MemberSettings = Readonly<{
  isDurable: boolean;
  capacity: number;
  sizeMax: number;
  more: Partial<Extract<Op, { type: 'openSession' }>>;
}>;

const SETTINGS: MemberSettings = { isDurable: true, capacity: 100, sizeMax: 1e6, more: {} };

/** A connection. */
class Line {
  readonly session: Session;
  readonly window: InflightWindow;
  readonly settings: MemberSettings;
  readonly inbox: Packet[] = [];
  /** Messages that were sent on this connection and are not fully acknowledged. */
  readonly open = new Map<number, Packet>();
  /** False if the client does not read. */
  isReading = true;
  isAssigning = false;

  constructor(session: Session, window: InflightWindow, settings: MemberSettings) {
    this.session = session;
    this.window = window;
    this.settings = settings;
  }
}

export class GroupHarness {
  #brokers: readonly [serving: Broker, other: Broker];
  readonly #stores = new WeakMap<Broker, MemoryStore>();
  readonly #lines = new Map<string, Line>();
  #windows = new WeakMap<Session, InflightWindow>();
  #pending: { op: Op; done: (outcome: OpOutcome) => void }[] = [];
  #seq = 0;
  now = 1000;
  #asked = 0;
  /** Its committed messages, in order. */
  readonly published: Readonly<{ text: string; qos: Qos }>[] = [];

  constructor() {
    this.#brokers = [this.#paged(), this.#paged()];
  }

  /** The active broker. */
  get broker(): Broker {
    return this.#brokers[0];
  }

  get digests(): readonly [string, string] {
    const [serving, other] = this.#brokers;
    return [serving.digest(), other.digest()];
  }

  /** Operations that wait for their commit. */
  get proposed(): readonly Op[] {
    return this.#pending.map(({ op }) => op);
  }

  /** Returns how many groups were searched for messages since the last call. */
  takeAsked(): number {
    const asked = this.#asked;
    this.#asked = 0;
    return asked;
  }

  isConnected(clientId: string): boolean {
    return this.#lines.has(clientId);
  }

  propose(op: Op, done: (outcome: OpOutcome) => void = () => undefined): void {
    this.#pending.push({ op, done });
  }

  /** Commits an operation that was proposed before all waiting ones. */
  proposeFirst(op: Op): void {
    this.#pending.unshift({ op, done: () => undefined });
  }

  /** Commits all proposed operations in one entry, with their consequences. */
  commitOnce(): void {
    const batch = this.#pending;
    const outcomes = this.commitSilently();
    batch.forEach(({ done }, n) => {
      const outcome = outcomes[n];
      if (outcome !== undefined) done(outcome);
    });
    this.deliver();
  }

  /** Commits until no operations are left. */
  commit(...ops: readonly Op[]): void {
    for (const op of ops) this.propose(op);
    while (this.#pending.length > 0) this.commitOnce();
  }

  /** The same, but the proposers get no answer because the server fails first. */
  commitSilently(): readonly OpOutcome[] {
    const body = bodyOf(...this.proposed);
    for (const op of this.proposed)
      if (op.type === 'publish')
        this.published.push({ text: Buffer.from(op.payload).toString(), qos: op.qos });
    this.#pending = [];
    this.#seq += 1;
    const [outcomes] = this.#brokers.map((broker) => broker.apply(body, this.#seq));
    return outcomes ?? [];
  }

  publish(text: string, qos: Qos = 1, address = 't'): void {
    this.commit(publish(address, text, { qos }));
  }

  /** Connects a client. A durable client continues its session. */
  connect(clientId: string, more: Partial<MemberSettings> = {}): void {
    const settings = { ...SETTINGS, ...more };
    this.lose(clientId);
    const op = settings.isDurable ? open(clientId, settings.more) : openLocally(clientId);
    if (op.type !== 'openSession') throw new Error('a CONNECT opens a session');
    this.propose(op, () => this.#attach(clientId, op, settings));
    this.commit();
  }

  #attach(clientId: string, op: Extract<Op, { type: 'openSession' }>, settings: MemberSettings): void {
    const { broker } = this;
    const session = settings.isDurable ? broker.attach(clientId) : broker.openLocal(clientId, op.queue);
    const windowSettings: WindowSettings = {
      level: 5,
      inFlightMax: settings.capacity,
      fits: (delivery) => fits(delivery, settings),
    };
    const former = this.#windows.get(session);
    former?.begin(windowSettings);
    const window = former ?? new InflightWindow(session, windowSettings);
    this.#windows.set(session, window);
    const line = new Line(session, window, settings);
    this.#lines.set(clientId, line);
    broker.groupDispatch.consume(session, {
      hasCapacity: (granted) =>
        line.isReading &&
        (granted === 0 ? (session.groupDeliveries?.pending ?? 0) < settings.capacity : window.hasCapacity()),
      fits: (delivery) => fits(delivery, settings),
    });
    this.#send(line);
  }

  /** Publishes to one member of each of these, by default of `$share/g/t`. */
  subscribe(clientId: string, ...each: readonly Partial<Subscription>[]): void {
    const { session } = this.#line(clientId);
    const subscriptions = (each.length === 0 ? [{}] : each).map((more) => sharedSubscription('g', 't', more));
    if (session.isDurable) this.propose({ type: 'subscribe', clientId, subscriptions });
    else this.broker.subscribeLocal(session, subscriptions);
    this.commit();
    this.deliver();
  }

  unsubscribe(clientId: string, group = 'g', filter = 't'): void {
    const filters = [{ group, filter }];
    const { session } = this.#line(clientId);
    if (session.isDurable) this.propose({ type: 'unsubscribe', clientId, filters });
    else this.broker.unsubscribeLocal(session, filters);
    this.commit();
    this.deliver();
  }

  /** Closes the client's connection. `isLost`: without a DISCONNECT. */
  lose(clientId: string, isLost = false): void {
    const line = this.#lines.get(clientId);
    if (line === undefined) return;
    this.#lines.delete(clientId);
    this.broker.detach(line.session, isLost);
    this.deliver();
  }

  /** The active server fails, and proposed operations are lost. The other one becomes active. */
  failOver(): void {
    for (const clientId of [...this.#lines.keys()]) {
      const line = this.#line(clientId);
      this.#lines.delete(clientId);
      this.broker.detach(line.session);
    }
    this.broker.groupDispatch.reset();
    this.#pending = [];
    this.#windows = new WeakMap();
    const [serving, other] = this.#brokers;
    this.#brokers = [other, serving];
    this.commit({ type: 'claimed', at: this.now });
  }

  /** Both brokers store their changes. */
  checkpoint(): void {
    for (const broker of this.#brokers) this.#storeOf(broker).checkpoint(broker);
  }

  /** The other server gets the complete state, as stored by the active one. */
  synchronise(): void {
    this.checkpoint();
    const store = new MemoryStore();
    store.take(this.#storeOf(this.broker).entries());
    this.#brokers = [this.broker, this.#paged(store)];
  }

  /** Most queued messages are not in memory. */
  #paged(store = new MemoryStore()): Broker {
    const broker = new Broker(TINY_PAGES);
    broker.load(store);
    this.#stores.set(broker, store);
    return broker;
  }

  #storeOf(broker: Broker): MemoryStore {
    return this.#stores.get(broker) ?? expect.unreachable('each has a store');
  }

  reads(clientId: string, isReading: boolean): void {
    const line = this.#line(clientId);
    line.isReading = isReading;
    this.#send(line);
    this.deliver();
  }

  windowOf(clientId: string): InflightWindow {
    return this.#line(clientId).window;
  }

  sessionOf(clientId: string): Session {
    return this.#line(clientId).session;
  }

  /** Returns what was sent to the client since the last call, up to this many messages. */
  taken(clientId: string, count = Infinity): readonly Packet[] {
    return this.#lines.get(clientId)?.inbox.splice(0, count) ?? [];
  }

  /** Returns the same as text: `payload`, with q2 or q0, and with `r` and `d` if these flags are set. */
  sent(clientId: string): readonly string[] {
    return this.taken(clientId).map(({ text, qos, isDup, delivery }) => {
      const ids = delivery.ids.length === 0 ? '' : ` ${delivery.ids.join(',')}`;
      return `${text}${qos === 1 ? '' : ` q${qos}`}${delivery.isRetained ? ' r' : ''}${ids}${isDup ? ' d' : ''}`;
    });
  }

  /** Sends a PUBACK. */
  acknowledge(clientId: string, packetId: number): void {
    const { window, session, open } = this.#line(clientId);
    open.delete(packetId);
    const taken = window.settle(packetId);
    if (typeof taken === 'number') this.#settle(session, taken);
    else if (taken !== null) this.broker.groupDispatch.settle(taken);
    this.#afterPackets(clientId);
  }

  /** Sends a PUBACK that refuses the message. */
  refuse(clientId: string, packetId: number): void {
    const { window, open } = this.#line(clientId);
    open.delete(packetId);
    const taken = window.settle(packetId);
    if (taken instanceof UnackedDelivery) this.broker.groupDispatch.refuse(taken, 'it makes no sense');
    this.#afterPackets(clientId);
  }

  /** Sends a PUBREC. `released` sends the PUBREL. */
  receive(clientId: string, packetId: number, released: () => void): void {
    const { window, session } = this.#line(clientId);
    const number = window.release(packetId);
    if (number === null) released();
    else if (session.isDurable) this.propose({ type: 'settle', clientId, numbers: [number] }, released);
    else {
      this.broker.settleLocal(session, number);
      released();
    }
    this.#afterPackets(clientId);
  }

  /** Sends a PUBCOMP. */
  complete(clientId: string, packetId: number): void {
    const { window, session, open } = this.#line(clientId);
    open.delete(packetId);
    const number = window.complete(packetId);
    if (number !== null && session.isDurable) this.propose({ type: 'complete', clientId, numbers: [number] });
    this.#afterPackets(clientId);
  }

  /** Acknowledges all QoS 1 messages that were sent to the client, and returns them. */
  acknowledgeAll(clientId: string): readonly string[] {
    this.taken(clientId);
    const packets = [...this.#line(clientId).open.values()];
    for (const { packetId } of packets) this.acknowledge(clientId, packetId);
    return packets.map(({ text }) => text);
  }

  /** As in `Connections` after each packet and each entry. */
  deliver(): void {
    for (;;) {
      this.#asked += this.broker.groupDispatch.dispatch(this.now);
      for (const op of this.broker.groupDispatch.takeOps()) this.propose(op);
      const ready = this.broker.takeReady();
      if (ready.length === 0) return;
      for (const session of ready) {
        const line = this.#lines.get(session.clientId);
        if (line?.session === session) this.#send(line);
      }
    }
  }

  #send(line: Line): void {
    const { session, window } = line;
    for (const passing of [...session.pendingQos0.splice(0), ...session.takeTransient()])
      line.inbox.push(packetOf({ delivery: { ...passing, qos: 0 }, packetId: 0, isDup: false }));
    while (line.isReading) {
      const next = window.next(this.now);
      if (next === null) break;
      if ('assignThrough' in next) {
        this.#assign(line, next.assignThrough);
        break;
      }
      const packet = packetOf(next);
      line.inbox.push(packet);
      if (line.open.has(packet.packetId)) throw new Error(`${packet.packetId} is under way already`);
      line.open.set(packet.packetId, packet);
      if (line.open.size > line.settings.capacity) throw new Error('more is under way than the client takes');
    }
    const dropped = window.takeDropped();
    const { clientId } = session;
    if (dropped.length > 0 && session.isDurable) this.propose({ type: 'drop', clientId, numbers: dropped });
    const count = window.toReserve();
    if (count > 0)
      this.propose({ type: 'reserve', clientId, count }, (outcome) => {
        if (outcome.type !== 'reserved') return;
        window.reserved(outcome.from, count);
        this.broker.groupDispatch.offer(session);
      });
    this.broker.groupDispatch.offer(session);
  }

  #assign(line: Line, through: number): void {
    if (line.isAssigning) return;
    line.isAssigning = true;
    this.propose({ type: 'assign', clientId: line.session.clientId, through }, () => {
      line.isAssigning = false;
      if (this.#lines.get(line.session.clientId) === line) this.#send(line);
    });
  }

  #settle(session: Session, number: number): void {
    if (session.isDurable) this.propose({ type: 'settle', clientId: session.clientId, numbers: [number] });
    else this.broker.settleLocal(session, number);
  }

  #afterPackets(clientId: string): void {
    this.#send(this.#line(clientId));
    this.deliver();
  }

  #line(clientId: string): Line {
    const line = this.#lines.get(clientId);
    if (line === undefined) throw new Error(`${clientId} is not connected`);
    return line;
  }
}

const fits = ({ message }: Delivery, { sizeMax }: MemberSettings): boolean =>
  message.payload.length <= sizeMax;

const packetOf = ({
  delivery,
  packetId,
  isDup,
}: Readonly<{ delivery: Delivery; packetId: number; isDup: boolean }>): Packet => ({
  text: textOf(delivery),
  qos: delivery.qos,
  packetId,
  isDup,
  delivery,
});
