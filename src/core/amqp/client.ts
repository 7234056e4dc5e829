/**
 * A small AMQP client without sockets or clock, for tests, the simulator and the benchmark. It has one session, and
 * sends its login, open and begin without waiting for the answers. The caller passes the server's bytes to `receive`,
 * and calls `flush` after its own commands.
 */
import { IntMap } from '../../base/index.ts';
import { ACCEPTED, amqpError, OUTCOME_SYMBOLS, type AmqpError, type AmqpOutcome } from './delivery-state.ts';
import { CONDITION } from './errors.ts';
import { AmqpFrameDecoder, type AmqpFrame, type ProtocolLayer } from './frame-decoder.ts';
import { AmqpFrameWriter, type FrameOutput, type OutgoingTransfer } from './frame-writer.ts';
import type { AmqpAttach, AmqpFlow, AmqpOpen, AmqpTransfer, Performative } from './performatives.ts';
import { amqpCoordinator, amqpSource, amqpTarget } from './terminus.ts';
import { encodeTransactionRequest, type TransactionRequest } from './transaction-request.ts';

const FRAME_BYTES_MAX = 1024 * 1024;
const WINDOW = 0x7fff_ffff;
const OUTCOMES = Object.values(OUTCOME_SYMBOLS);

export type AmqpClientDeps = FrameOutput &
  Readonly<{
    containerId: string;
    /** For SASL PLAIN. Without it, the client uses SASL ANONYMOUS. */
    login?: Readonly<{ user: string; password: string }>;
    /** Further fields of the open. */
    open?: Partial<AmqpOpen>;
    onOpen?: (open: AmqpOpen) => void;
    /** The server has refused the login, ended the session or closed the connection. Called at most once. */
    onClose?: (error: AmqpError | null) => void;
  }>;

export type ClientLinkEvents = Readonly<{
  /** The server's attach. If it refuses the link, its terminus is null, and `onDetach` follows. */
  onAttach?: (attach: AmqpAttach) => void;
  onDetach?: (error: AmqpError | null) => void;
  /** A sender has new credit, or a receiver's drain is complete. */
  onFlow?: () => void;
  /** `id`: the argument for `settle`. */
  onMessage?: (payload: Buffer, id: number, isSettled: boolean) => void;
}>;

/** Gets the server's outcome, without its transaction. It is never called if the link or connection ends first. */
type OnOutcome = (outcome: AmqpOutcome | null) => void;
type Unsent = Readonly<{ payload: Uint8Array; onOutcome: OnOutcome | null; transactionId: Buffer | null }>;

/** Only the client changes it. */
export type AmqpClientLink = {
  readonly handle: number;
  readonly isReceiver: boolean;
  readonly events: ClientLinkEvents;
  credit: number;
  /** Null until a receiver has the server's attach. */
  deliveryCount: number | null;
  isDetached: boolean;
  /** A sender's messages that wait for credit. */
  readonly unsent: Unsent[];
  /** A receiver's frames of an unfinished message. */
  unfinished: { first: AmqpTransfer; parts: Buffer[] } | null;
};

export class AmqpClient {
  readonly #deps: AmqpClientDeps;
  readonly #decoder = new AmqpFrameDecoder(FRAME_BYTES_MAX);
  readonly #writer: AmqpFrameWriter;
  /** Links by name until the server attaches, and then by the server's handle. */
  readonly #attaching = new Map<string, AmqpClientLink>();
  readonly #links = new Map<number, AmqpClientLink>();
  readonly #onOutcomes = new IntMap<OnOutcome>();
  /** Messages that have credit and wait for the server's window. */
  readonly #transfers: OutgoingTransfer[] = [];
  #coordinator: AmqpClientLink | null = null;
  #expected: 'header' | ProtocolLayer | 'nothing' = 'header';
  #isCloseSent = false;
  #nextHandle = 0;
  #nextDeliveryId = 0;
  #nextOutgoingId = 0;
  #nextIncomingId: number | null = null;
  #window = 0;

  constructor(deps: AmqpClientDeps) {
    const { containerId, login } = deps;
    this.#deps = deps;
    const writer = (this.#writer = new AmqpFrameWriter(deps));
    writer.frameSizeMax = FRAME_BYTES_MAX;
    writer.header('sasl');
    const response = Buffer.from(login === undefined ? '' : `\0${login.user}\0${login.password}`);
    writer.frame(0, { type: 'saslInit', mechanism: login === undefined ? 'ANONYMOUS' : 'PLAIN', response });
    writer.header('amqp');
    writer.frame(0, { containerId, frameSizeMax: FRAME_BYTES_MAX, ...deps.open, type: 'open' });
    writer.frame(0, { type: 'begin', nextOutgoingId: 0, incomingWindow: WINDOW, outgoingWindow: WINDOW });
  }

  /** Handles the server's bytes, and flushes. Throws `AmqpViolation` if they are malformed. */
  receive(bytes: Buffer): void {
    this.#decoder.push(bytes);
    while (this.#expected !== 'nothing') {
      if (this.#expected === 'header') {
        const layer = this.#decoder.header();
        if (layer === null) break;
        this.#expected = layer;
      }
      const frame = this.#decoder.next(this.#expected);
      if (frame === null) break;
      this.#onFrame(frame);
    }
    this.flush();
  }

  flush(): void {
    this.#writer.flush();
  }

  /** Sends an empty frame, so that the server's idle time-out does not end the connection. */
  heartbeat(): void {
    this.#writer.empty();
    this.flush();
  }

  /** Attaches a sender to an address, or an anonymous one. `fields` replace those of the attach. */
  sender(
    address: string | null,
    events: ClientLinkEvents = {},
    fields: Partial<AmqpAttach> = {},
  ): AmqpClientLink {
    const [source, target] = [amqpSource({ outcomes: OUTCOMES }), amqpTarget({ address })];
    return this.#attach(false, events, { source, target, initialDeliveryCount: 0, ...fields });
  }

  /** Attaches a receiver. It gets nothing before `flow`. */
  receiver(
    address: string | null,
    events: ClientLinkEvents,
    fields: Partial<AmqpAttach> = {},
  ): AmqpClientLink {
    const [source, target] = [amqpSource({ address, outcomes: OUTCOMES }), amqpTarget()];
    return this.#attach(true, events, { source, target, senderSettleMode: 'unsettled', ...fields });
  }

  /** Sends the sections of a message, as soon as there is credit. Without `onOutcome`, it is sent settled. */
  send(
    link: AmqpClientLink,
    payload: Uint8Array,
    onOutcome: OnOutcome | null,
    transactionId: Buffer | null = null,
  ): void {
    link.unsent.push({ payload, onOutcome, transactionId });
    this.#sendUnsent(link);
  }

  /** Sets a receiver's credit. */
  flow(link: AmqpClientLink, credit: number, drain = false): void {
    link.credit = credit;
    this.#writer.frame(0, {
      type: 'flow',
      nextIncomingId: this.#nextIncomingId,
      incomingWindow: WINDOW,
      nextOutgoingId: this.#nextOutgoingId,
      outgoingWindow: WINDOW,
      handle: link.handle,
      deliveryCount: link.deliveryCount,
      credit,
      drain,
    });
  }

  /** Settles a message that was received. */
  settle(id: number, outcome: AmqpOutcome = ACCEPTED, transactionId: Buffer | null = null): void {
    const state =
      transactionId === null ? outcome : ({ type: 'transactionalState', transactionId, outcome } as const);
    this.#writer.disposition(0, true, id, true, state);
  }

  /** Starts a transaction. `onOutcome` gets `declared` with its ID. */
  declare(onOutcome: OnOutcome): void {
    this.#request({ type: 'declare', globalId: null }, onOutcome);
  }

  /** Ends a transaction. It does not wait for the transaction's messages that have no credit yet. */
  discharge(transactionId: Buffer, isRollback: boolean, onOutcome: OnOutcome): void {
    this.#writer.endDispositions();
    this.#request({ type: 'discharge', transactionId, isRollback }, onOutcome);
  }

  detach(link: AmqpClientLink, isClosed = true): void {
    if (!link.isDetached) this.#writer.frame(0, { type: 'detach', handle: link.handle, isClosed });
    link.isDetached = true;
  }

  /** Sends close, and flushes. */
  close(): void {
    if (!this.#isCloseSent) this.#writer.frame(0, { type: 'close' });
    this.#isCloseSent = true;
    this.flush();
  }

  #attach(isReceiver: boolean, events: ClientLinkEvents, fields: Partial<AmqpAttach>): AmqpClientLink {
    const handle = this.#nextHandle;
    this.#nextHandle += 1;
    const name = fields.name ?? `link-${handle}`;
    const deliveryCount = isReceiver ? null : 0;
    const link = {
      handle,
      isReceiver,
      events,
      credit: 0,
      deliveryCount,
      isDetached: false,
      unsent: [],
      unfinished: null,
    };
    this.#attaching.set(`${isReceiver} ${name}`, link);
    this.#writer.frame(0, { ...fields, type: 'attach', name, handle, isReceiver });
    return link;
  }

  #request(request: TransactionRequest, onOutcome: OnOutcome): void {
    if (this.#coordinator?.isDetached !== false)
      this.#coordinator = this.sender(null, {}, { target: amqpCoordinator(['amqp:local-transactions']) });
    this.send(this.#coordinator, encodeTransactionRequest(request), onOutcome);
  }

  #sendUnsent(link: AmqpClientLink): void {
    while (link.credit > 0 && !link.isDetached) {
      const next = link.unsent.shift();
      if (next === undefined) break;
      const { payload, onOutcome, transactionId } = next;
      const id = this.#nextDeliveryId;
      this.#nextDeliveryId = (id + 1) >>> 0;
      advance(link, 1);
      if (onOutcome !== null) this.#onOutcomes.set(id, onOutcome);
      const state =
        transactionId === null
          ? null
          : ({ type: 'transactionalState', transactionId, outcome: null } as const);
      const isSettled = onOutcome === null;
      this.#transfers.push({
        handle: link.handle,
        id,
        isSettled,
        state,
        parts: [payload],
        size: payload.length,
        sent: 0,
      });
    }
    this.#writeTransfers();
  }

  #writeTransfers(): void {
    for (let next = this.#transfers[0]; next !== undefined && this.#window > 0; next = this.#transfers[0]) {
      this.#window -= 1;
      this.#nextOutgoingId = (this.#nextOutgoingId + 1) >>> 0;
      if (this.#writer.transfer(0, next)) this.#transfers.shift();
    }
  }

  #onFrame({ body, payload }: AmqpFrame): void {
    switch (body?.type) {
      case 'saslOutcome':
        this.#expected = 'header';
        if (body.code === 'ok') return;
        return this.#onClose(amqpError(CONDITION.unauthorizedAccess, `SASL outcome ${body.code}`));
      case 'open':
        this.#writer.frameSizeMax = Math.min(body.frameSizeMax, FRAME_BYTES_MAX);
        if (body.properties.has('amqp:connection-establishment-failed')) return;
        return this.#deps.onOpen?.(body);
      case 'begin':
        this.#nextIncomingId = body.nextOutgoingId;
        this.#window = body.incomingWindow;
        return;
      case 'attach':
        return this.#onAttach(body);
      case 'flow':
        return this.#onFlow(body);
      case 'transfer':
        return this.#onTransfer(body, payload);
      case 'disposition':
        return this.#onDisposition(body);
      case 'detach': {
        const link = this.#links.get(body.handle);
        if (link !== undefined) this.detach(link, body.isClosed);
        return link?.events.onDetach?.(body.error);
      }
      case 'end':
      case 'close':
        this.close();
        return this.#onClose(body.error);
      default:
    }
  }

  #onAttach(attach: AmqpAttach): void {
    const key = `${!attach.isReceiver} ${attach.name}`;
    const link = this.#attaching.get(key);
    if (link === undefined) return;
    this.#attaching.delete(key);
    this.#links.set(attach.handle, link);
    link.deliveryCount ??= attach.initialDeliveryCount;
    link.events.onAttach?.(attach);
  }

  #onFlow(flow: AmqpFlow): void {
    this.#window = flow.incomingWindow - ((this.#nextOutgoingId - (flow.nextIncomingId ?? 0)) | 0);
    const link = flow.handle === null ? undefined : this.#links.get(flow.handle);
    if (link === undefined) return this.#writeTransfers();
    const ahead = ((flow.deliveryCount ?? 0) - (link.deliveryCount ?? 0)) | 0;
    if (link.isReceiver) advance(link, ahead);
    else link.credit = ahead + (flow.credit ?? 0);
    this.#sendUnsent(link);
    link.events.onFlow?.();
  }

  #onTransfer(transfer: AmqpTransfer, payload: Buffer): void {
    this.#nextIncomingId = ((this.#nextIncomingId ?? 0) + 1) >>> 0;
    const link = this.#links.get(transfer.handle);
    if (link === undefined) return;
    if (transfer.hasMore) {
      link.unfinished ??= { first: transfer, parts: [] };
      link.unfinished.parts.push(payload);
      return;
    }
    const { unfinished } = link;
    const { deliveryId, isSettled } = unfinished?.first ?? transfer;
    link.unfinished = null;
    advance(link, 1);
    const whole = unfinished === null ? payload : Buffer.concat([...unfinished.parts, payload]);
    if (!link.isDetached) link.events.onMessage?.(whole, deliveryId ?? 0, isSettled);
  }

  #onDisposition({ isReceiver, first, last, state }: Extract<Performative, { type: 'disposition' }>): void {
    if (!isReceiver || state?.type === 'received') return;
    const outcome = state?.type === 'transactionalState' ? state.outcome : state;
    for (let id = first; id <= (last ?? first); id += 1) {
      const onOutcome = this.#onOutcomes.get(id);
      this.#onOutcomes.delete(id);
      onOutcome?.(outcome);
    }
  }

  #onClose(error: AmqpError | null): void {
    this.#expected = 'nothing';
    this.#deps.onClose?.(error);
  }
}

/** Uses up credit. */
function advance(link: AmqpClientLink, messages: number): void {
  link.credit = Math.max(link.credit - messages, 0);
  link.deliveryCount = ((link.deliveryCount ?? 0) + messages) >>> 0;
}
