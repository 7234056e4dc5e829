/**
 * A simulated pair with an AMQP listener, and a client that sends single frames as Qpid JMS does. It shows the server's
 * frames as lines, in which `h1` is the client's handle and `#2` a delivery.
 */
import rhea from 'rhea';
import { required } from '../../../src/base/index.ts';
import {
  ACCEPTED,
  amqp,
  amqpCoordinator,
  AmqpFrameDecoder,
  amqpSource,
  amqpTarget,
  encodeAmqpFrame,
  encodeTransactionRequest,
  NO_FIELDS,
  OUTCOME_SYMBOLS,
  PROTOCOL_HEADER,
  type AmqpAttach,
  type AmqpError,
  type AmqpFields,
  type AmqpOpen,
  type AmqpOutcome,
  type AmqpSource,
  type DeliveryState,
  type Performative,
  type PerformativeDraft,
  type PerformativeOf,
  type ProtocolLayer,
} from '../../../src/core/amqp/index.ts';
import type { Op } from '../../../src/core/broker/index.ts';
import type { AmqpOptions } from '../../../src/runtime/connections/index.ts';
import type { ServerCore } from '../../../src/runtime/server/index.ts';
import type { ClientSocket } from '../../../src/verify/simulator/network/sim-listener.ts';
import type { SimMachine } from '../../../src/verify/simulator/pair/sim-machine.ts';
import { defaultAmqp, type SimPairOptions } from '../../../src/verify/simulator/pair/sim-pair.ts';
import { LONG_MS, TestPair } from './test-pair.ts';

/** Simulated time in which the pair commits and answers everything that it has received. */
const ANSWER_MS = 400;
const FRAME_BYTES = 1024 * 1024;
const OUTCOMES = Object.values(OUTCOME_SYMBOLS);

export const modified = (
  isFailed: boolean,
  isUndeliverableHere = false,
  annotations = NO_FIELDS,
): AmqpOutcome => ({
  type: 'modified',
  ...{ isFailed, isUndeliverableHere, annotations },
});
export const inTransaction = (
  transactionId: Buffer,
  outcome: AmqpOutcome | null = ACCEPTED,
): DeliveryState => ({
  type: 'transactionalState',
  ...{ transactionId, outcome },
});
export const selectorFilter = (text: string): AmqpFields =>
  new Map([['jms-selector', amqp.described(0x468c_0000_0004, text)]]);

/** A message in the form of rhea. */
export type MessageFields = Readonly<Record<string, unknown>>;

/** Returns a persistent TextMessage. */
export const textMessage = (body: string, fields: MessageFields = {}): MessageFields => ({
  durable: true,
  message_annotations: { 'x-opt-jms-msg-type': rhea.types.wrap_byte(5) },
  body,
  ...fields,
});

export type AmqpPairOptions = Omit<Partial<SimPairOptions>, 'amqp'> &
  Readonly<{ amqp?: Partial<AmqpOptions> }>;

export class AmqpPair extends TestPair {
  #containers = 0;

  constructor(options: AmqpPairOptions = {}) {
    super({ ...options, amqp: { ...defaultAmqp, ...options.amqp } });
  }

  static async start(options: AmqpPairOptions = {}): Promise<AmqpPair> {
    const pair = new AmqpPair(options);
    pair.primary.start();
    pair.secondary.start();
    await pair.waitForStates('ACTIVE/PASSIVE');
    await pair.until(() => pair.primary.port.isOpen, LONG_MS);
    return pair;
  }

  /** For tests that let a message fail many times in a row. */
  static async startWithoutBackoff(): Promise<AmqpPair> {
    const pair = await AmqpPair.start();
    for (const { server } of [pair.primary, pair.secondary])
      void server?.setQueues([], { '*': { redeliveryDelay: 0 } });
    return pair;
  }

  /** The machine that accepts clients. */
  get serving(): SimMachine {
    return this.primary.port.isOpen ? this.primary : this.secondary;
  }

  get server(): ServerCore {
    return required(this.serving.server, 'the active server');
  }

  /** Returns the number of messages in a queue; null if it does not exist. */
  lengthOf(queue: string): number | null {
    return this.server.broker.queues.get(queue)?.queue.length ?? null;
  }

  /** Opens a connection, and sends nothing. */
  dial(): FrameClient {
    return new FrameClient(this);
  }

  /** Returns an anonymous client with a session. By default it has a container ID of its own. */
  async connect(open: Partial<AmqpOpen> = {}): Promise<FrameClient> {
    const client = this.dial();
    client.login('ANONYMOUS');
    client.open({ containerId: `ID:container-${(this.#containers += 1)}`, ...open });
    client.begin();
    const lines = await client.answers();
    if (lines.at(-1) !== 'begin') throw new Error(`not connected: ${lines.join(', ')}`);
    return client;
  }

  /** Sends text messages on a connection of its own. */
  async fill(address: string, ...messages: readonly (string | MessageFields)[]): Promise<void> {
    const client = await this.connect();
    await client.sendAll(await client.sender(address), messages);
    client.close();
    await client.answers();
  }

  async commit(...ops: readonly Op[]): Promise<void> {
    for (const op of ops) this.server.replication.pipeline.propose(op, null);
    await this.run(ANSWER_MS);
  }

  /** Ends when the other server accepts clients. After a crash, the pair has only that one. */
  async takeOver(how: 'crash' | 'switchover'): Promise<void> {
    const from = this.serving;
    if (how === 'crash') from.crash();
    else this.server.pair.requestSwitchover('a test');
    const to = from === this.primary ? this.secondary : this.primary;
    if (!(await this.until(() => to.port.isOpen, LONG_MS))) throw new Error(`no takeover: ${this.states}`);
  }
}

export type Received = Readonly<{ id: number; handle: number; message: MessageFields }>;
type SendOptions = Readonly<{ transactionId?: Buffer; isSettled?: boolean }>;
type LinkState = {
  name: string;
  isReceiver: boolean;
  count: number;
  credit: number;
  answer: AmqpAttach | null;
};

export class FrameClient {
  /** All frames from the server, except for empty ones, and all complete messages. */
  readonly frames: Performative[] = [];
  readonly received: Received[] = [];
  emptyFrames = 0;
  /** The server has closed the socket. */
  isEnded = false;
  /** While this is true, the client sends no empty frames. */
  isSilent = false;
  onMessage: (received: Received) => void = () => undefined;
  readonly #pair: AmqpPair;
  readonly #socket: ClientSocket;
  readonly #decoder = new AmqpFrameDecoder(FRAME_BYTES);
  readonly #links: LinkState[] = [];
  /** The client's handles by those of the server. */
  readonly #handles = new Map<number, number>();
  #lines: string[] = [];
  #layer: ProtocolLayer | null = null;
  #parts: Buffer[] = [];
  #coordinator: number | null = null;
  #session = { window: 0, nextIncomingId: 0, nextOutgoingId: 1, nextDeliveryId: 0 };

  constructor(pair: AmqpPair) {
    this.#pair = pair;
    const closed = (): void => void (this.isEnded = true);
    this.#socket = pair.serving.port.connect({ data: (bytes) => this.#receive(bytes), closed }, 'amqp');
  }

  /** The bodies of all messages. */
  get bodies(): unknown[] {
    return this.received.map(({ message }) => message['body']);
  }

  /** Lets the server answer, and returns its frames since the last call. */
  async answers(ms = ANSWER_MS): Promise<string[]> {
    await this.#pair.run(ms);
    return this.#lines.splice(0);
  }

  last<T extends Performative['type']>(type: T): PerformativeOf<T> {
    return required(
      this.frames.findLast((frame): frame is PerformativeOf<T> => frame.type === type),
      type,
    );
  }

  /** Returns the server's attach for this link. */
  answerTo(handle: number): AmqpAttach {
    return required(this.#link(handle).answer, 'the answer to an attach');
  }

  writeBytes(bytes: Buffer): void {
    this.#socket.send(bytes);
  }

  write(body: PerformativeDraft, payload?: Uint8Array): void {
    this.writeBytes(encodeAmqpFrame(0, body, payload));
  }

  login(mechanism: string, response: string | null = null): void {
    this.writeBytes(PROTOCOL_HEADER.sasl);
    this.write({ type: 'saslInit', mechanism, response: response === null ? null : Buffer.from(response) });
  }

  open(fields: Partial<AmqpOpen> = {}): void {
    const desired = ['sole-connection-for-container', 'DELAYED_DELIVERY', 'ANONYMOUS-RELAY', 'SHARED-SUBS'];
    const properties = new Map([['product', 'QpidJMS']]);
    const own = {
      containerId: 'ID:container',
      frameSizeMax: FRAME_BYTES,
      idleTimeout: 30_000,
      desired,
      properties,
    };
    this.writeBytes(PROTOCOL_HEADER.amqp);
    this.write({ ...own, ...fields, type: 'open' });
    this.#beat();
  }

  begin(window = 2047): void {
    this.#session = { window, nextIncomingId: 0, nextOutgoingId: 1, nextDeliveryId: 0 };
    this.#coordinator = null;
    this.write({ type: 'begin', nextOutgoingId: 1, incomingWindow: window, outgoingWindow: 0x7fff_ffff });
  }

  /** Returns the handle. */
  attach(isReceiver: boolean, fields: Partial<AmqpAttach>): number {
    const handle = this.#links.length;
    const { name = `link-${handle}` } = fields;
    this.#links.push({ name, isReceiver, count: 0, credit: 0, answer: null });
    const own = isReceiver
      ? { target: amqpTarget() }
      : { source: amqpSource({ outcomes: OUTCOMES }), initialDeliveryCount: 0 };
    this.write({
      senderSettleMode: 'unsettled',
      ...own,
      ...fields,
      type: 'attach',
      name,
      handle,
      isReceiver,
    });
    return handle;
  }

  /** Attaches a producer, and skips the answers. */
  async sender(address: string | null, fields: Partial<AmqpAttach> = {}): Promise<number> {
    const handle = this.attach(false, { target: amqpTarget({ address }), ...fields });
    await this.answers();
    return handle;
  }

  /** Attaches a consumer, and skips the answers. It has no credit yet. */
  async receiver(
    address: string,
    source: Partial<AmqpSource> = {},
    fields: Partial<AmqpAttach> = {},
  ): Promise<number> {
    const own = { address, expiryPolicy: 'link-detach', outcomes: OUTCOMES, defaultOutcome: modified(true) };
    const handle = this.attach(true, { source: amqpSource({ ...own, ...source }), ...fields });
    await this.answers();
    return handle;
  }

  /** Attaches a consumer with credit, and returns what it gets. */
  async consume(
    address: string,
    source: Partial<AmqpSource> = {},
    fields: Partial<AmqpAttach> = {},
  ): Promise<string[]> {
    this.flow(await this.receiver(address, source, fields), 1000);
    return this.answers();
  }

  /** Also renews the session's window. `handle`: null for only that. */
  flow(handle: number | null, credit = 0, drain = false): void {
    const { window, nextIncomingId, nextOutgoingId } = this.#session;
    const link = handle === null ? {} : { handle, deliveryCount: this.#link(handle).count, credit, drain };
    this.write({
      type: 'flow',
      nextIncomingId,
      incomingWindow: window,
      nextOutgoingId,
      outgoingWindow: 0x7fff_ffff,
      ...link,
    });
  }

  /** Returns the ID of the delivery. It ignores credit. */
  send(
    handle: number,
    message: string | MessageFields | Buffer,
    { transactionId, isSettled = false }: SendOptions = {},
  ): number {
    const bytes = Buffer.isBuffer(message)
      ? message
      : rhea.message.encode(typeof message === 'string' ? textMessage(message) : message);
    const deliveryId = this.#session.nextDeliveryId;
    const state = transactionId === undefined ? null : inTransaction(transactionId, null);
    const step = FRAME_BYTES - 100;
    this.#session.nextDeliveryId += 1;
    this.#link(handle).count += 1;
    this.#link(handle).credit -= 1;
    for (let at = 0; at < bytes.length; at += step) {
      this.#session.nextOutgoingId += 1;
      const hasMore = at + step < bytes.length;
      const fields = { handle, deliveryId, tag: Buffer.of(0), format: 0, isSettled, hasMore, state };
      this.write({ type: 'transfer', ...fields }, bytes.subarray(at, at + step));
    }
    return deliveryId;
  }

  /** Sends as fast as the credit allows, and returns the answers. */
  async sendAll(handle: number, messages: readonly (string | MessageFields)[]): Promise<string[]> {
    const link = this.#link(handle);
    for (const message of messages) {
      if (link.credit <= 0 && !(await this.#pair.until(() => link.credit > 0, LONG_MS)))
        throw new Error('no credit');
      this.send(handle, message);
    }
    return this.answers();
  }

  dispose(first: number, state: DeliveryState | null = ACCEPTED, isSettled = true): void {
    this.write({ type: 'disposition', isReceiver: true, first, isSettled, state });
  }

  /** Declares a transaction, skips the answers, and returns its ID. */
  async declare(): Promise<Buffer> {
    this.#coordinator ??= await this.sender(null, { target: amqpCoordinator(['amqp:local-transactions']) });
    this.send(this.#coordinator, encodeTransactionRequest({ type: 'declare', globalId: null }));
    await this.answers();
    const { state } = this.last('disposition');
    if (state?.type !== 'declared') throw new Error(`not declared: ${stateText(state)}`);
    return state.transactionId;
  }

  discharge(transactionId: Buffer, how: 'commit' | 'rollback'): number {
    const request = encodeTransactionRequest({
      type: 'discharge',
      transactionId,
      isRollback: how === 'rollback',
    });
    return this.send(required(this.#coordinator, 'a coordinator'), request);
  }

  detach(handle: number, isClosed = true): void {
    this.write({ type: 'detach', handle, isClosed });
  }

  close(): void {
    this.write({ type: 'close' });
  }

  /** Closes the socket without a frame. */
  cut(): void {
    this.isEnded = true;
    this.#socket.close();
  }

  #link(handle: number): LinkState {
    return required(this.#links[handle], `the link ${handle}`);
  }

  #beat(): void {
    this.#pair.clock.after(5_000, () => {
      if (!this.isSilent) this.writeBytes(Buffer.of(0, 0, 0, 8, 2, 0, 0, 0));
      if (!this.isEnded) this.#beat();
    });
  }

  #receive(bytes: Buffer): void {
    this.#decoder.push(bytes);
    for (;;) {
      this.#layer ??= this.#decoder.header();
      const frame = this.#layer === null ? null : this.#decoder.next(this.#layer);
      if (frame === null) return;
      if (frame.body === null) this.emptyFrames += 1;
      else this.#onFrame(frame.body, frame.payload);
    }
  }

  #onFrame(frame: Performative, payload: Buffer): void {
    this.frames.push(frame);
    if (frame.type === 'saslOutcome') this.#layer = null;
    if (frame.type === 'attach') {
      const handle = this.#links.findIndex(({ name, answer }) => name === frame.name && answer === null);
      this.#handles.set(frame.handle, handle);
      this.#link(handle).answer = frame;
    }
    const handle = 'handle' in frame ? (this.#handles.get(frame.handle ?? -1) ?? -1) : -1;
    if (frame.type === 'transfer') return this.#onTransfer(frame, handle, payload);
    if (frame.type === 'flow' && handle >= 0) {
      const link = this.#link(handle);
      if (link.isReceiver) link.count = frame.deliveryCount ?? 0;
      else link.credit = (frame.deliveryCount ?? 0) + (frame.credit ?? 0) - link.count;
    }
    if (frame.type !== 'disposition') return void this.#lines.push(lineOf(frame, handle));
    // One line for each delivery, because their ranges depend on the batches of the journal.
    for (let id = frame.first; id <= (frame.last ?? frame.first); id += 1)
      this.#lines.push(`disposition #${id} ${stateText(frame.state)}`);
  }

  #onTransfer(
    { deliveryId, hasMore, isSettled }: PerformativeOf<'transfer'>,
    handle: number,
    payload: Buffer,
  ): void {
    this.#session.nextIncomingId += 1;
    this.#parts.push(payload);
    if (hasMore) return;
    const message: MessageFields = { ...rhea.message.decode(Buffer.concat(this.#parts.splice(0))) };
    const { body, delivery_count: count } = message;
    const shown = typeof body === 'string' ? JSON.stringify(body.slice(0, 20)) : 'bytes';
    const marks = `${typeof count === 'number' && count > 0 ? ` delivery-count=${count}` : ''}${isSettled ? ' settled' : ''}`;
    this.#lines.push(`transfer h${handle} #${deliveryId} ${shown}${marks}`);
    this.#link(handle).count += 1;
    const received = { id: deliveryId ?? 0, handle, message };
    this.received.push(received);
    this.onMessage(received);
  }
}

const conditionOf = (error: AmqpError | null): string => (error === null ? '' : ` ${error.condition}`);

function stateText(state: DeliveryState | null): string {
  if (state?.type === 'transactionalState') return `txn ${stateText(state.outcome)}`;
  return state?.type === 'rejected' ? `rejected${conditionOf(state.error)}` : (state?.type ?? 'none');
}

function lineOf(frame: Performative, handle: number): string {
  switch (frame.type) {
    case 'saslMechanisms':
      return `mechanisms ${frame.mechanisms.join(' ')}`;
    case 'saslOutcome':
      return `outcome ${frame.code}`;
    case 'open':
      return frame.properties.has('amqp:connection-establishment-failed') ? 'open failed' : 'open';
    case 'attach':
      return `attach h${handle}${(frame.isReceiver ? frame.target : frame.source) === null ? ' refused' : ''}`;
    case 'flow':
      return handle < 0
        ? 'flow'
        : `flow h${handle} count=${frame.deliveryCount} credit=${frame.credit}${frame.drain ? ' drain' : ''}`;
    case 'detach':
      return `detach h${handle}${frame.isClosed ? ' closed' : ''}${conditionOf(frame.error)}`;
    case 'end':
    case 'close':
      return frame.type + conditionOf(frame.error);
    default:
      return frame.type;
  }
}

/** For `connect`: a client that is neither Qpid JMS nor NMS. */
export const NOT_JMS: Partial<AmqpOpen> = {
  properties: new Map(),
  desired: ['sole-connection-for-container'],
};
