/**
 * Handles one MQTT connection: it turns bytes into packets, packets into proposals, and answers into
 * bytes. An answer that depends on the state leaves only after that state is committed. Source: PROTOCOL.md
 * §2 Ack; MQTT 3.1.1 §4; MQTT 5.0 §4.
 */
import { assert, present, unreachable } from '../../../base/index.ts';
import {
  nameOf,
  wantsRetained,
  type Content,
  type Op,
  type Outcome,
  type Subscription,
} from '../../../core/broker/index.ts';
import {
  Decoder,
  MqttSession,
  MqttViolation,
  pairsPassed,
  reasonName,
  type Answer,
  type Ask,
  type Effect,
  type Packet,
} from '../../../core/mqtt/index.ts';
import type { Connection } from '../connection.ts';
import type { Conversation } from '../conversation.ts';
import type { Ending, Fault, Parting } from '../ending.ts';
import { Deliverer } from './deliverer.ts';
import { departureOf, WITHOUT_FAREWELL, type Farewell } from './departure.ts';
import { ENDING_REASONS } from './endings.ts';
import { mqttConnectionFaults } from './faults.ts';
import { mechanismsFor, REFUSAL_REASONS } from './mechanisms.ts';
import { OwnOrder } from './own-order.ts';
import { Parked } from './parked.ts';
import type { MqttSurroundings } from './surroundings.ts';

type Opening = Extract<Effect, { type: 'open' }>;

/**
 * If a client has published nothing for this long, its next message can share a journal entry with others.
 */
const SELDOM_MS = 50;

export class MqttConversation implements Conversation {
  readonly #connection: Connection;
  readonly #around: MqttSurroundings;
  readonly #peerReference: (connection: Connection) => string | null;
  readonly #decoder: Decoder;
  readonly #protocol: MqttSession;
  /** The operation for the client's CONNECT; null if it has no name yet. */
  #opening: Opening['op'] | null = null;
  #deliverer: Deliverer | null = null;
  readonly #parked: Parked;
  readonly #order = new OwnOrder();
  #farewell: Farewell = WITHOUT_FAREWELL;
  /** Number of answers that the client is waiting for. */
  #unanswered = 0;
  /** The client has left, and gets only these answers. */
  #isAnswering = false;
  #publishedAt = -Infinity;

  constructor(
    connection: Connection,
    around: MqttSurroundings,
    peerReference: (connection: Connection) => string | null,
  ) {
    const { options, limits, queue, copies, entrance, random } = around;
    this.#connection = connection;
    this.#around = around;
    this.#peerReference = peerReference;
    this.#decoder = new Decoder(options.packetSizeMax);
    this.#protocol = new MqttSession({
      spareClientId: `auto-${random.id()}`,
      topicPrefix: connection.listener.topicPrefix,
      queue,
      limits,
      mechanisms: mechanismsFor(entrance, connection.login),
      retainedExcess: (retaining, bounds) => around.broker.retainedExcess(retaining, bounds),
      lacksRoom: () => around.lacksRoom(),
      queueRefusal: around.queueRefusal,
      warn: (code, text) => around.warn(connection, { code, text }),
      copies,
    });
    this.#parked = new Parked(around.parked, options.backlogSizeMax);
  }

  get mustWait(): boolean {
    return (
      this.#protocol.mustWait || this.#order.mustWait || (this.#parked.isFull && this.#around.lacksRoom())
    );
  }

  get held(): number {
    return this.#decoder.held + this.#parked.bytes;
  }

  take(bytes: Buffer): void {
    this.#decoder.push(bytes);
  }

  read(): void {
    const connection = this.#connection;
    try {
      this.#enter();
      while (connection.isOpen && !connection.mustWait) {
        const effect = this.#order.take() ?? this.#step();
        if (effect === null) break;
        if (!this.#order.holds(effect)) this.#obey(effect);
      }
    } catch (failure) {
      if (!(failure instanceof MqttViolation)) throw failure;
      if (!connection.isOpen) return;
      const fault = { code: failure.code, text: failure.message };
      connection.end({ lastWord: this.#protocol.violated(failure), fault });
    }
    this.#deliverer?.flush();
  }

  deliver(): void {
    this.#deliverer?.deliver();
  }

  /**
   * Returns the client's last packet. If the client did nothing wrong, it is at most told which server to use.
   * Otherwise it is told what was wrong, if its MQTT version supports this.
   */
  partingAt(ending: Ending): Parting {
    switch (ending.type) {
      case 'lost':
        return this.#lastAnswers();
      case 'serverStops':
      case 'takenOver':
      case 'sessionEnded':
      case 'disconnected':
        return { lastWord: this.#protocol.farewell(ENDING_REASONS[ending.type]), fault: null };
      case 'movedToPeer': {
        const place = this.#peerReference(this.#connection);
        return { lastWord: this.#protocol.farewell(ENDING_REASONS.movedToPeer, place), fault: null };
      }
      case 'silent':
        return this.#silent(ending.ms);
      case 'accessRevoked':
      case 'stalled':
        return this.#blame(ending.type, ending.fault);
      default:
        return unreachable(ending);
    }
  }

  /**
   * Publishes the will, unless the client has sent a DISCONNECT. If this server is no longer active, the will
   * stays for the next one.
   */
  ended(): void {
    this.#parked.clear();
    this.#deliverer?.end();
    if (this.#opening === null) return;
    const isDurable = this.#deliverer?.session.isDurable ?? null;
    const departure = departureOf(this.#opening, isDurable, this.#farewell);
    this.#around.absentees.departed(this.#opening.clientId, departure);
  }

  /**
   * Sends the remaining acknowledgements to a client that has left, if it can still receive them. Source:
   * MQTT 3.1.1 §4.3.
   */
  #lastAnswers(): Parting {
    this.#isAnswering = this.#unanswered > 0;
    return { lastWord: this.#isAnswering ? 'answers' : Buffer.alloc(0), fault: null };
  }

  #blame(why: 'accessRevoked' | 'stalled' | 'silent', fault: Fault): Parting {
    const reasonString = `the client ${fault.text}`;
    return { lastWord: this.#protocol.lastWord(ENDING_REASONS[why], { reasonString }), fault };
  }

  #silent(ms: number): Parting {
    if (this.#opening !== null)
      return this.#blame('silent', { code: 'LS_KEEP_ALIVE', text: mqttConnectionFaults.LS_KEEP_ALIVE(ms) });
    const text = mqttConnectionFaults.LS_CONNECT_TIMEOUT(ms);
    return { lastWord: null, fault: { code: 'LS_CONNECT_TIMEOUT', text } };
  }

  /** Returns the effect of the next packet; null if it has not arrived yet. */
  #step(): Effect | null {
    const packet = this.#next();
    if (packet === null) return null;
    this.#around.traffic.packetsIn += 1;
    return this.#protocol.step(packet, this.#around.pairClock.now());
  }

  /**
   * Returns the next packet. If disk space is short, MQTT 3.1.1 has no answer that would keep the connection,
   * and the client could not read any more. So its messages wait here for their acknowledgement until there
   * is space. Other packets are processed normally.
   */
  #next(): Packet | null {
    const lacksRoom = this.#around.lacksRoom();
    if (!lacksRoom && !this.#parked.isEmpty) return this.#parked.take();
    for (;;) {
      const packet = this.#decoder.next();
      const mustPark = lacksRoom && packet?.type === 'publish' && packet.qos !== 0;
      if (!mustPark || this.#protocol.level === 5) return packet;
      this.#parked.add(packet);
      if (this.#parked.isFull) return null;
    }
  }

  #obey(effect: Effect): void {
    switch (effect.type) {
      case 'reply':
      case 'close':
        return this.#answer(effect);
      case 'nothing':
        return;
      case 'authenticate':
        return this.#authenticate(effect);
      case 'open':
        return this.#open(effect);
      case 'propose':
        return this.#propose(effect.op, effect.ask);
      case 'pass':
        if (this.#hasComeBack(effect.content)) return;
        // Messages for a declared queue must be stored on both servers.
        if (this.#around.broker.isCollected(effect.content.address))
          return this.#propose({ type: 'publish', ...effect.content, from: effect.from }, null);
        this.#countIn(effect.content);
        this.#around.broker.pass(effect.content, effect.from);
        return;
      case 'subscribeLocal':
        return this.#subscribeLocal(effect);
      case 'unsubscribeLocal': {
        const existed = this.#around.broker.unsubscribeLocal(this.#attached().session, effect.filters);
        return this.#propose({ type: 'barrier' }, { ...effect.ask, existed });
      }
      case 'settle':
        return this.#attached().settle(effect.packetId);
      case 'refuse':
        return this.#attached().refuse(effect.packetId, reasonName('puback', effect.reason));
      case 'release':
        return this.#attached().release(effect.packetId);
      case 'abandon':
        return this.#attached().abandon(effect.packetId);
      case 'complete':
        return this.#attached().complete(effect.packetId);
      case 'depart':
        return this.#leave(effect);
      default:
        return unreachable(effect);
    }
  }

  #answer(answer: Answer): void {
    if (answer.type === 'reply') {
      this.#write(answer.bytes);
      return;
    }
    this.#connection.end({ lastWord: answer.lastWord, fault: answer });
  }

  #propose(given: Op, ask: Ask | null): void {
    const op = this.#adapted(given);
    if (op.type === 'publish' || op.type === 'receive') this.#countIn(op);
    const sys = op.type === 'subscribe' ? this.#sysOf(op.subscriptions) : [];
    this.#order.proposed(op);
    if (ask !== null) this.#unanswered += 1;
    const done = (outcome: Outcome): void => {
      const goesOn = this.#order.committed(op);
      if (ask !== null) this.#committed(ask, outcome);
      this.#tellSys(sys);
      if (goesOn) this.#connection.read();
    };
    if (op.type === 'publish' && this.#isSeldom()) this.#around.proposeWithOthers(op, done);
    else this.#around.propose(op, done);
  }

  /**
   * Adds the time to a message that will be forwarded. One that another pair has forwarded back to this one is
   * acknowledged but not published.
   */
  #adapted(op: Op): Op {
    if (op.type !== 'publish' && op.type !== 'receive') return op;
    if (this.#hasComeBack(op)) return { type: 'barrier' };
    const isTimed = this.#around.broker.isCollected(op.address);
    return isTimed ? { arrivedAt: this.#around.pairClock.now(), ...op } : op;
  }

  #hasComeBack({ properties }: Pick<Content, 'properties'>): boolean {
    const passed = pairsPassed(properties);
    return passed.length > 0 && passed.includes(this.#around.pair());
  }

  /** Returns true if the client publishes rarely. Must be called once per message. */
  #isSeldom(): boolean {
    const now = this.#around.clock.now();
    const isSeldom = now - this.#publishedAt >= SELDOM_MS;
    this.#publishedAt = now;
    return isSeldom;
  }

  #countIn({ payload }: Pick<Content, 'payload'>): void {
    this.#around.traffic.messagesIn += 1;
    this.#around.traffic.payloadIn += payload.length;
  }

  /**
   * Returns the subscriptions that get the server's own topics as retained messages, once per filter. Must be
   * called before they are in effect.
   */
  #sysOf(subscriptions: readonly Subscription[]): readonly Subscription[] {
    const { session } = this.#attached();
    const wanted = subscriptions.filter((each) =>
      wantsRetained(each, !session.subscriptions.has(nameOf(each))),
    );
    return [...new Map(wanted.map((each) => [each.filter, each])).values()];
  }

  #tellSys(subscriptions: readonly Subscription[]): void {
    if (!this.#connection.isOpen) return;
    const { broker } = this.#around;
    for (const each of subscriptions)
      for (const content of this.#around.sysMatching(each.filter))
        broker.passTo(this.#attached().session, content, each);
  }

  #committed(ask: Ask, outcome: Outcome): void {
    this.#unanswered -= 1;
    if (this.#connection.isOpen) return this.#answer(this.#protocol.committed(ask, outcome));
    if (!this.#isAnswering) return;
    const answer = this.#protocol.committed(ask, outcome);
    if (answer.type === 'reply') this.#write(answer.bytes);
    if (this.#unanswered === 0) this.#connection.hangUp();
  }

  #authenticate({
    clientId,
    userName,
    password,
    willTopic,
  }: Extract<Effect, { type: 'authenticate' }>): void {
    this.#connection.login.ask({ clientId, userName, password }, willTopic);
    this.#enter();
  }

  /** Accepts the client or tells it why not, unless this server currently accepts nothing from clients. */
  #enter(): void {
    if (!this.#connection.isOpen || this.#around.isHoldingBack()) return;
    const found = this.#connection.login.take();
    if (found === null) return;
    if (found.type === 'entered') return this.#obey(this.#protocol.admitted(found.permissions));
    const { reason, code, text } = found;
    this.#answer(this.#protocol.refused({ reason: REFUSAL_REASONS[reason], code, text }));
  }

  #open(opening: Opening): void {
    const { op, terms } = opening;
    if (!this.#connection.isOpen) return;
    // A client can return before everything from its last connection was processed.
    this.#around.clients.get(op.clientId)?.readFirst();
    const former = this.#around.clients.get(op.clientId);
    if (former !== null && former.isLeaving) return former.afterwards(() => this.#open(opening));
    this.#opening = op;
    // Source: MQTT-3.1.4-2, MQTT5-3.1.4-3: a client that connects again ends its previous connection.
    this.#connection.claim(op.clientId);
    this.#around.absentees.returned(op);
    const recognised = this.#around.absentees.recognise(op);
    this.#around.proposeInCrowd(op, (outcome) => {
      if (!this.#connection.isOpen) return;
      assert(outcome.type === 'opened', 'a CONNECT opens a session');
      this.#connection.allowSilence(terms.silenceMsMax);
      this.#attach(opening, outcome);
      this.#connection.read();
    });
    recognised();
  }

  /** Sends the CONNACK, then messages that the client has not fully acknowledged, then new ones. */
  #attach({ op, terms }: Opening, opened: Extract<Outcome, { type: 'opened' }>): void {
    const { broker } = this.#around;
    const session = opened.isDurable ? broker.attach(op.clientId) : broker.openLocal(op.clientId, op.queue);
    const connack = this.#protocol.opened(opened, session);
    this.#deliverer = new Deliverer({
      connection: this.#connection,
      around: this.#around,
      session,
      outgoing: this.#protocol.outgoing(),
      terms,
    });
    this.#connection.attach(session, {
      protocol: terms.level === 5 ? 'MQTT 5' : 'MQTT 3',
      keepAliveSeconds: terms.silenceMsMax / 1500,
    });
    this.#answer(connack);
    this.#around.traffic.connects += 1;
    if (this.#connection.isOpen) this.#deliverer.begin();
  }

  #subscribeLocal({ subscriptions, ask }: Extract<Effect, { type: 'subscribeLocal' }>): void {
    const { broker } = this.#around;
    const { session } = this.#attached();
    const through = broker.appliedSeq;
    const sys = this.#sysOf(subscriptions);
    const wanted = broker.subscribeLocal(session, subscriptions);
    this.#unanswered += 1;
    this.#around.propose({ type: 'barrier' }, (outcome) => {
      this.#committed(ask, outcome);
      if (!this.#connection.isOpen) return;
      broker.bringRetained(session, wanted, through);
      this.#tellSys(sys);
    });
  }

  #leave(farewell: Farewell): void {
    this.#deliverer?.flush();
    this.#farewell = farewell;
    this.#connection.end(this.#lastAnswers());
  }

  /** Writes one packet. */
  #write(bytes: Buffer): void {
    this.#around.traffic.packetsOut += 1;
    this.#connection.write(bytes);
  }

  #attached(): Deliverer {
    return present(this.#deliverer, 'the session of a connected client');
  }
}
