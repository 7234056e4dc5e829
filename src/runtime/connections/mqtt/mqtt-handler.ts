/**
 * Handles one MQTT connection: it turns bytes into packets, packets into proposals, and answers into
 * bytes. An answer that depends on the state leaves only after that state is committed. Source: PROTOCOL.md
 * §2 Ack; MQTT 3.1.1 §4; MQTT 5.0 §4.
 */
import { NO_LIMIT, assert, ownCopy, required, unreachable } from '../../../base/index.ts';
import {
  hasLossMark,
  hasQos2InFlight,
  LOSS_MARK,
  subscriptionKey,
  wantsRetained,
  type MessageContent,
  type Op,
  type OpOutcome,
  type Subscription,
} from '../../../core/broker/index.ts';
import {
  Decoder,
  MqttSession,
  MqttViolation,
  pairsPassed,
  reasonName,
  type ClientReply,
  type PendingAck,
  type SessionEffect,
  type Packet,
} from '../../../core/mqtt/index.ts';
import type { Connection } from '../connection.ts';
import type { ProtocolHandler } from '../protocol-handler.ts';
import type { DisconnectReason, ConnectionError, CloseAction } from '../disconnect-reason.ts';
import { SendBuffer } from '../send-buffer.ts';
import type { Waiter } from '../space-gate.ts';
import { ClientMemory } from './client-memory.ts';
import { Deliverer } from './deliverer.ts';
import { disconnectionOf, WITHOUT_DISCONNECT, type DisconnectOptions } from './disconnection.ts';
import { DISCONNECT_CODES } from './disconnect-codes.ts';
import { mqttConnectionErrors } from './errors.ts';
import { mechanismsFor, REFUSAL_REASONS } from './scram-mechanism.ts';
import { OperationSequencer } from './operation-sequencer.ts';
import type { MqttContext } from './context.ts';

type Opening = Extract<SessionEffect, { type: 'open' }>;

/**
 * If a client has published nothing for this long, its next message can share a journal entry with others.
 */
const INFREQUENT_MS = 50;

/** Memory for a waiting message in addition to its bytes. */
const MESSAGE_BYTES = 256;

export class MqttHandler implements ProtocolHandler, Waiter {
  readonly #connection: Connection;
  readonly #context: MqttContext;
  readonly #peerReference: (connection: Connection) => string | null;
  readonly #decoder: Decoder;
  readonly #memory: ClientMemory;
  readonly #protocol: MqttSession;
  /** The operation for the client's CONNECT; null if it has no name yet. */
  #opening: Opening['op'] | null = null;
  #deliverer: Deliverer | null = null;
  /** Messages that wait for disk space; null if there are none. They are not acknowledged, so the client has them too. */
  #blocked: SendBuffer<Packet> | null = null;
  /** The end of their wait, while the client is not read. */
  #giveUpAt = Infinity;
  /** Messages of the present read that a full queue refuses. They count as pending. */
  #refused: PendingAck[] | null = null;
  /** A refusal ends a connection of MQTT 3.1.1. Later messages must not overtake the one that the client will repeat. */
  #refusesAll = false;
  readonly #sequencer = new OperationSequencer();
  #disconnectOptions: DisconnectOptions = WITHOUT_DISCONNECT;
  /** Number of answers that the client is waiting for. */
  #pendingAcks = 0;
  /** The client has left, and gets only these answers. */
  #isSendingLastAcks = false;
  /** The client was told that it has no session, because the rules had removed a subscription. */
  #mustSubscribe = false;
  #publishedAt = -Infinity;
  /** Pair time (ms) of the last read. Asking the clock for each packet would cost 2 % of the CPU time. */
  #readAt = 0;

  constructor(
    connection: Connection,
    context: MqttContext,
    peerReference: (connection: Connection) => string | null,
  ) {
    const { options, limits, queue, publishCache, clientAdmission, random } = context;
    this.#connection = connection;
    this.#context = context;
    this.#peerReference = peerReference;
    this.#decoder = new Decoder(options.packetSizeMax);
    this.#memory = new ClientMemory(context, connection);
    this.#protocol = new MqttSession({
      memory: this.#memory,
      spareClientId: `auto-${random.id()}`,
      topicPrefix: connection.listener.topicPrefix,
      queue,
      limits,
      mechanisms: mechanismsFor(clientAdmission, connection.login),
      admission: context.admission,
      whyNoMemory: context.whyNoMemory,
      onDiscarded: () => void (context.traffic.discarded += 1),
      onDenied: (topic, isDropped) => {
        connection.traffic.habits.deniedTopic = topic;
        if (!isDropped)
          context.deniedPublishers.record(
            required(connection.identity, 'the identity of a publisher'),
            topic,
          );
      },
      warn: (code, text) => context.warn(connection, { code, text }),
      publishCache,
    });
  }

  get clientId(): string | null {
    return this.#opening?.clientId ?? null;
  }

  get mustWait(): boolean {
    return this.#protocol.mustWait || this.#sequencer.mustWait || this.#hasTooManyBlocked;
  }

  get bufferedBytes(): number {
    return this.#decoder.bufferedBytes + (this.#blocked?.bytes ?? 0);
  }

  get uploadBytes(): number {
    return this.#decoder.bufferedBytes;
  }

  get nextInput(): 'message' | 'control' | 'other' {
    return this.#blocked === null || this.#context.isDiskFull() ? this.#decoder.peek() : 'message';
  }

  get delivered(): number {
    return this.#deliverer?.delivered ?? 0;
  }

  get undelivered(): number {
    return this.#deliverer?.undelivered ?? 0;
  }

  receive(bytes: Buffer): void {
    this.#decoder.push(bytes);
  }

  read(): void {
    const connection = this.#connection;
    this.#readAt = this.#context.pairClock.now();
    try {
      this.#admit();
      while (connection.isOpen && !connection.mustWait) {
        const effect = this.#sequencer.take() ?? this.#step();
        if (effect === null) break;
        if (!this.#sequencer.holds(effect)) this.#execute(effect);
      }
    } catch (failure) {
      if (!(failure instanceof MqttViolation)) throw failure;
      if (!connection.isOpen) return;
      const error = { code: failure.code, text: failure.message };
      connection.end({ finalBytes: this.#protocol.violated(failure), error });
    }
    this.#deliverer?.flush();
    this.#answerRefused();
    if (this.#blocked !== null && connection.isOpen) this.#limitWait();
  }

  retry(): void {
    if (!this.#context.isDiskFull()) this.#connection.read();
  }

  giveUp(): void {
    const text = mqttConnectionErrors.LS_MQTT_DISK_FULL(this.#context.memory.amqp.transactionTimeout);
    this.#connection.end({ finalBytes: null, error: { code: 'LS_MQTT_DISK_FULL', text } });
  }

  deliver(): void {
    this.#deliverer?.deliver();
  }

  /**
   * Returns the client's last packet. If the client did nothing wrong, it is at most told which server to use.
   * Otherwise it is told what was wrong, if its MQTT version supports this.
   */
  closeActionFor(reason: DisconnectReason): CloseAction {
    switch (reason.type) {
      case 'lost':
        return this.#closeAfterAcks();
      case 'serverStops':
      case 'takenOver':
      case 'sessionEnded':
      case 'disconnected':
        return { finalBytes: this.#protocol.disconnectPacket(DISCONNECT_CODES[reason.type]), error: null };
      case 'movedToPeer': {
        const serverReference = this.#peerReference(this.#connection);
        return {
          finalBytes: this.#protocol.disconnectPacket(DISCONNECT_CODES.movedToPeer, serverReference),
          error: null,
        };
      }
      case 'silent':
        return this.#closeForTimeout(reason.ms);
      case 'accessRevoked':
      case 'stalled':
        return this.#closeWithError(reason.type, reason.error);
      default:
        return unreachable(reason);
    }
  }

  /**
   * Publishes the will, unless the client has sent a DISCONNECT. If this server is no longer active, the will
   * stays for the next one.
   */
  ended(): void {
    this.#takeBlocked(Infinity);
    this.#memory.end();
    this.#deliverer?.end();
    if (this.#opening === null) return;
    const isDurable = this.#deliverer?.session.isDurable ?? null;
    const disconnection = disconnectionOf(this.#opening, isDurable, this.#disconnectOptions);
    this.#context.willsAndExpiry.disconnected(this.#opening.clientId, disconnection);
  }

  /**
   * Sends the remaining acknowledgements to a client that has left, if it can still receive them. Source:
   * MQTT 3.1.1 §4.3.
   */
  #closeAfterAcks(): CloseAction {
    this.#isSendingLastAcks = this.#pendingAcks > 0;
    return { finalBytes: this.#isSendingLastAcks ? 'answers' : Buffer.alloc(0), error: null };
  }

  #closeWithError(why: 'accessRevoked' | 'stalled' | 'silent', error: ConnectionError): CloseAction {
    const reasonString = `the client ${error.text}`;
    return { finalBytes: this.#protocol.errorPacket(DISCONNECT_CODES[why], { reasonString }), error };
  }

  #closeForTimeout(ms: number): CloseAction {
    if (this.#opening !== null)
      return this.#closeWithError('silent', {
        code: 'LS_KEEP_ALIVE',
        text: mqttConnectionErrors.LS_KEEP_ALIVE(ms),
      });
    const text = mqttConnectionErrors.LS_CONNECT_TIMEOUT(ms);
    return { finalBytes: null, error: { code: 'LS_CONNECT_TIMEOUT', text } };
  }

  /** Returns the effect of the next packet; null if it has not arrived yet. */
  #step(): SessionEffect | null {
    const packet = this.#next();
    if (packet === null) return null;
    this.#context.traffic.packetsIn += 1;
    if (this.#mustSubscribe && packet.type === 'subscribe') this.#removeLossMark();
    if (packet.type === 'publish') {
      const { traffic } = this.#connection;
      traffic.received(packet.payload.length, this.#readAt);
      traffic.habits.published(packet);
    }
    return this.#protocol.step(packet, this.#readAt);
  }

  /** Only a SUBSCRIBE shows that the CONNACK has arrived. */
  #removeLossMark(): void {
    this.#mustSubscribe = false;
    const { clientId } = this.#attached().session;
    this.#context.propose({ type: 'unsubscribe', clientId, filters: [LOSS_MARK] }, null);
  }

  /**
   * Returns the next packet. If disk space is short, MQTT 3.1.1 has no answer that would keep the connection,
   * and the client could not read any more. So its messages wait here for their acknowledgement until there
   * is space. Other packets are processed normally.
   */
  #next(): Packet | null {
    const isDiskFull = this.#context.isDiskFull();
    if (!isDiskFull && this.#blocked !== null) return this.#takeBlocked(1);
    while (!this.#hasTooManyBlocked) {
      const packet = this.#decoder.next();
      const mustBlock = isDiskFull && packet?.type === 'publish' && packet.qos !== 0;
      if (!mustBlock || this.#protocol.level === 5) return packet;
      // A view would keep all bytes that arrived with it in memory.
      const [payload, properties] = [ownCopy(packet.payload), ownCopy(packet.properties)];
      this.#blocked ??= new SendBuffer(this.#memory.budget);
      this.#blocked.add(
        { ...packet, payload, properties },
        payload.length + packet.topic.length + MESSAGE_BYTES,
      );
    }
    return null;
  }

  /** True if the next packet is a message that can't wait in memory. */
  get #hasTooManyBlocked(): boolean {
    const blocked = this.#blocked;
    return (
      blocked !== null &&
      (blocked.isFull || blocked.bytes >= this.#context.options.backlogSizeMax) &&
      this.#decoder.bufferedBytes > 0 &&
      this.#decoder.peek() === 'message' &&
      this.#context.isDiskFull()
    );
  }

  #limitWait(): void {
    const { clock, memory, spaceGate } = this.#context;
    if (this.#hasTooManyBlocked)
      this.#giveUpAt = Math.min(this.#giveUpAt, clock.now() + memory.amqp.transactionTimeout);
    if (this.#giveUpAt < Infinity) spaceGate.wait(this, null, this.#giveUpAt);
  }

  /** Removes the oldest, and returns the first of them. */
  #takeBlocked(count: number): Packet | null {
    const [first] = this.#blocked?.take(count) ?? [];
    if (this.#blocked?.entries.length === 0) this.#blocked = null;
    this.#context.spaceGate.leave(this);
    this.#giveUpAt = Infinity;
    return first?.item ?? null;
  }

  /** See `Proposer`. */
  get actor(): Connection['actor'] {
    return this.#connection.actor;
  }

  #execute(effect: SessionEffect): void {
    switch (effect.type) {
      case 'reply':
      case 'close':
        return this.#reply(effect);
      case 'nothing':
        return;
      case 'authenticate':
        return this.#authenticate(effect);
      case 'open':
        return this.#open(effect);
      case 'propose':
        return this.#propose(effect.op, effect.pendingAck);
      case 'pass':
        if (this.#hasLooped(effect.content)) return;
        // Messages for a declared queue must be stored on both servers.
        if (effect.content.arrivedAt !== undefined)
          return this.#propose(
            { type: 'publish', ...effect.content, isRetained: false, from: effect.from },
            null,
          );
        this.#countIn(effect.content);
        this.#context.broker.publishTransient(effect.content, effect.from);
        return;
      case 'subscribeLocal':
        return this.#subscribeLocal(effect);
      case 'unsubscribeLocal': {
        const existed = this.#context.broker.unsubscribeLocal(this.#attached().session, effect.filters);
        return this.#propose({ type: 'barrier' }, { ...effect.pendingAck, existed });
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
        return this.#onDisconnect(effect);
      default:
        return unreachable(effect);
    }
  }

  #reply(reply: ClientReply): void {
    if (reply.type === 'reply') {
      this.#write(reply.bytes);
      return;
    }
    this.#connection.end({ finalBytes: reply.finalBytes, error: reply });
  }

  #propose(given: Op, pendingAck: PendingAck | null): void {
    const isMessage = given.type === 'publish' || given.type === 'receive';
    const op: Op = isMessage && this.#hasLooped(given) ? { type: 'barrier' } : given;
    if (op.type === 'publish' || op.type === 'receive') this.#countIn(op);
    if (pendingAck !== null && this.#isFullFor(op)) return this.#refuse(pendingAck);
    const sys = op.type === 'subscribe' ? this.#sysOf(op.subscriptions) : [];
    this.#sequencer.proposed(op);
    if (pendingAck !== null) this.#pendingAcks += 1;
    const done = (outcome: OpOutcome): void => {
      const shouldContinue = this.#sequencer.committed(op);
      if (pendingAck !== null) this.#committed(pendingAck, outcome);
      this.#sendSys(sys);
      if (shouldContinue) this.#connection.read();
    };
    if (op.type === 'publish' && this.#isInfrequent()) this.#context.proposeBatched(op, done, this);
    else this.#context.propose(op, done, this);
  }

  #isFullFor(op: Op): boolean {
    if (op.type !== 'publish' && op.type !== 'receive') return false;
    if (this.#refusesAll) return true;
    const { spaceGate, broker, queue } = this.#context;
    // Most messages go only to sessions, which have no fixed limits, and are far from their share of the disk.
    const hasLimits =
      queue.whenFull === 'refuse' && (queue.messages < NO_LIMIT.messages || queue.bytes < NO_LIMIT.bytes);
    if (op.arrivedAt === undefined && !hasLimits && !broker.space.isTight) return false;
    // A repeat is not published again.
    if (op.type === 'receive' && this.#attached().session.qos2.received.has(op.packetId)) return false;
    return spaceGate.isFullFor(op, op.type === 'receive' ? op.clientId : op.from);
  }

  /** The answer follows those to earlier messages. It can end the connection, so the rest of the read comes first. */
  #refuse(pendingAck: PendingAck): void {
    this.#refusesAll = this.#protocol.level !== 5;
    const refused = (this.#refused ??= []);
    if (this.#pendingAcks === refused.length) refused.push(pendingAck);
    else
      this.#context.propose(
        { type: 'barrier' },
        () => this.#committed(pendingAck, { type: 'refused' }),
        this,
      );
    this.#pendingAcks += 1;
  }

  #answerRefused(): void {
    const refused = this.#refused;
    if (refused === null) return;
    this.#refused = null;
    for (const pendingAck of refused) this.#committed(pendingAck, { type: 'refused' });
  }

  /** A message that another pair has forwarded back to this one is acknowledged but not published. */
  #hasLooped({ properties }: Pick<MessageContent, 'properties'>): boolean {
    const passed = pairsPassed(properties);
    return passed.length > 0 && passed.includes(this.#context.pair());
  }

  /** Returns true if the client publishes rarely. Must be called once per message. */
  #isInfrequent(): boolean {
    const isInfrequent = this.#readAt - this.#publishedAt >= INFREQUENT_MS;
    this.#publishedAt = this.#readAt;
    return isInfrequent;
  }

  #countIn({ address, payload, arrivedAt }: MessageContent): void {
    this.#connection.traffic.admitted(address, arrivedAt !== undefined, this.#readAt);
    this.#context.traffic.messagesIn += 1;
    this.#context.traffic.payloadIn += payload.length;
  }

  /**
   * Returns the subscriptions that get the server's own topics as retained messages, once per filter. Must be
   * called before they are in effect.
   */
  #sysOf(subscriptions: readonly Subscription[]): readonly Subscription[] {
    const { session } = this.#attached();
    const wanted = subscriptions.filter((each) =>
      wantsRetained(each, !session.subscriptions.has(subscriptionKey(each))),
    );
    return [...new Map(wanted.map((each) => [each.filter, each])).values()];
  }

  #sendSys(subscriptions: readonly Subscription[]): void {
    if (!this.#connection.isOpen) return;
    const { broker } = this.#context;
    for (const each of subscriptions)
      for (const content of this.#context.sysMatching(each.filter))
        broker.sendTransientTo(this.#attached().session, content, each);
  }

  #committed(pendingAck: PendingAck, outcome: OpOutcome): void {
    this.#pendingAcks -= 1;
    if (this.#connection.isOpen) return this.#reply(this.#protocol.committed(pendingAck, outcome));
    if (!this.#isSendingLastAcks) return;
    const reply = this.#protocol.committed(pendingAck, outcome);
    if (reply.type === 'reply') this.#write(reply.bytes);
    if (this.#pendingAcks === 0) this.#connection.endStream();
  }

  #authenticate({
    clientId,
    userName,
    password,
    willTopic,
  }: Extract<SessionEffect, { type: 'authenticate' }>): void {
    this.#connection.login.authenticate({ clientId, userName, password }, willTopic);
    this.#admit();
  }

  /** Accepts the client or tells it why not, unless this server currently accepts nothing from clients. */
  #admit(): void {
    if (!this.#connection.isOpen || this.#context.isThrottling()) return;
    const found = this.#connection.login.takeResult();
    if (found === null) return;
    if (found.type === 'entered') return this.#execute(this.#protocol.admitted(found.permissions));
    const { reason, code, text } = found;
    this.#reply(this.#protocol.refused({ reason: REFUSAL_REASONS[reason], code, text }));
  }

  #open(opening: Opening): void {
    const { op, settings } = opening;
    if (!this.#connection.isOpen) return;
    // A client can return before everything from its last connection was processed.
    this.#context.clients.get(op.clientId)?.readFirst();
    const previous = this.#context.clients.get(op.clientId);
    if (previous !== null && previous.isLeaving) return previous.afterClose(() => this.#open(opening));
    this.#opening = op;
    // Source: MQTT-3.1.4-2, MQTT5-3.1.4-3: a client that connects again ends its previous connection.
    this.#connection.claim(op.clientId);
    this.#context.willsAndExpiry.reconnected(op);
    const dropPreviousWill = this.#context.willsAndExpiry.matchPreviousId(op);
    this.#context.proposeConnect(op, (outcome) => {
      if (!this.#connection.isOpen) return;
      assert(outcome.type === 'opened', 'a CONNECT opens a session');
      this.#connection.setKeepAliveTimeout(settings.keepAliveTimeoutMs);
      this.#attach(opening, outcome);
      this.#connection.read();
    });
    dropPreviousWill();
  }

  /** Sends the CONNACK, then messages that the client has not fully acknowledged, then new ones. */
  #attach({ op, settings }: Opening, opened: Extract<OpOutcome, { type: 'opened' }>): void {
    const { broker } = this.#context;
    const session = opened.isDurable ? broker.attach(op.clientId) : broker.openLocal(op.clientId, op.queue);
    this.#mustSubscribe = hasLossMark(session) && !hasQos2InFlight(session);
    const connack = this.#protocol.opened(
      this.#mustSubscribe ? { ...opened, isPresent: false } : opened,
      session,
    );
    for (const name of session.subscriptions.keys()) this.#memory.add(name);
    this.#deliverer = new Deliverer({
      connection: this.#connection,
      context: this.#context,
      session,
      encoder: this.#protocol.createEncoder(),
      settings,
    });
    this.#connection.attach(session, {
      protocol: settings.level === 5 ? 'MQTT 5' : this.#decoder.isV31 ? 'MQTT 3.1' : 'MQTT 3.1.1',
      keepAliveSeconds: settings.keepAliveTimeoutMs / 1500,
    });
    const { habits } = this.#connection.traffic;
    habits.isIdAssigned = this.#protocol.isIdAssigned;
    if (op.will !== null) habits.published(op.will);
    this.#reply(connack);
    this.#context.traffic.connects += 1;
    if (this.#connection.isOpen) this.#deliverer.begin();
  }

  #subscribeLocal({ subscriptions, pendingAck }: Extract<SessionEffect, { type: 'subscribeLocal' }>): void {
    const { broker } = this.#context;
    const { session } = this.#attached();
    const through = broker.appliedSeq;
    const sys = this.#sysOf(subscriptions);
    const wanted = broker.subscribeLocal(session, subscriptions);
    this.#pendingAcks += 1;
    this.#context.propose({ type: 'barrier' }, (outcome) => {
      this.#committed(pendingAck, outcome);
      if (!this.#connection.isOpen) return;
      broker.replayRetained(session, wanted, through);
      this.#sendSys(sys);
    });
  }

  #onDisconnect(disconnectOptions: DisconnectOptions): void {
    this.#deliverer?.flush();
    this.#disconnectOptions = disconnectOptions;
    this.#connection.end(this.#closeAfterAcks());
  }

  /** Writes one packet. */
  #write(bytes: Buffer): void {
    this.#context.traffic.packetsOut += 1;
    this.#connection.write(bytes);
  }

  #attached(): Deliverer {
    return required(this.#deliverer, 'the session of a connected client');
  }
}
