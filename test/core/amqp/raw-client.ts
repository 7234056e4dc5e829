/** An AMQP client that sends exactly the frames that a test names. A `FrameChecker` sees all answers. */
import {
  amqpSource,
  amqpTarget,
  encodeAmqpFrame,
  OUTCOME_SYMBOLS,
  PROTOCOL_HEADER,
  type AmqpAttach,
  type AmqpOpen,
  type DeliveryState,
  type PerformativeDraft,
  type PerformativeOf,
} from '../../../src/core/amqp/index.ts';
import { FrameChecker, type ServerFrame } from './frame-checker.ts';

export const OUTCOMES = Object.values(OUTCOME_SYMBOLS);

/** Its helpers use channel 0. */
export class RawAmqpClient {
  /** The incoming-window in the next begin and flows. */
  window = 100_000;
  readonly #write: (bytes: Buffer) => void;
  readonly #checker = new FrameChecker();
  #frames: ServerFrame[] = [];
  #nextIncomingId: number | null = null;
  #nextOutgoingId = 0;
  #nextDeliveryId = 0;

  constructor(write: (bytes: Buffer) => void) {
    this.#write = write;
  }

  /** Gets the server's bytes. */
  receive(bytes: Uint8Array): void {
    for (const frame of this.#checker.read(bytes)) {
      this.#frames.push(frame);
      if (frame.channel !== 0) continue;
      if (frame.type === 'begin') this.#nextIncomingId = frame.nextOutgoingId;
      if (frame.type === 'transfer') this.#nextIncomingId = ((this.#nextIncomingId ?? 0) + 1) >>> 0;
    }
  }

  /** Returns the server's frames since the last call. */
  take(): ServerFrame[] {
    return this.#frames.splice(0);
  }

  sendBytes(bytes: Buffer): this {
    this.#write(bytes);
    return this;
  }

  send(body: PerformativeDraft, payload?: Uint8Array, channel = 0): this {
    if (body.type === 'open') this.#checker.allow(body.frameSizeMax ?? Infinity);
    if (body.type === 'transfer' && channel === 0) this.#nextOutgoingId += 1;
    return this.sendBytes(encodeAmqpFrame(channel, body, payload));
  }

  /** Sends the header and open, without SASL. */
  open(fields: Partial<AmqpOpen> = {}): this {
    return this.sendBytes(PROTOCOL_HEADER.amqp).send({ containerId: 'client', ...fields, type: 'open' });
  }

  begin(fields: Partial<PerformativeOf<'begin'>> = {}, channel = 0): this {
    const windows = { nextOutgoingId: 0, incomingWindow: this.window, outgoingWindow: 100_000 };
    return this.send({ ...windows, ...fields, type: 'begin' }, undefined, channel);
  }

  sender(handle: number, address: string | null, fields: Partial<AmqpAttach> = {}): this {
    const termini = { source: amqpSource({ outcomes: OUTCOMES }), target: amqpTarget({ address }) };
    const name = `sender-${handle}`;
    return this.send({
      name,
      handle,
      isReceiver: false,
      initialDeliveryCount: 0,
      ...termini,
      ...fields,
      type: 'attach',
    });
  }

  receiver(handle: number, address: string | null, fields: Partial<AmqpAttach> = {}): this {
    const termini = { source: amqpSource({ address, outcomes: OUTCOMES }), target: amqpTarget() };
    return this.send({
      name: `receiver-${handle}`,
      handle,
      isReceiver: true,
      ...termini,
      ...fields,
      type: 'attach',
    });
  }

  /** Without a `deliveryCount`, credit counts from the start of the link. */
  flow(fields: Partial<PerformativeOf<'flow'>> = {}): this {
    const ids = { nextIncomingId: this.#nextIncomingId, nextOutgoingId: this.#nextOutgoingId };
    return this.send({
      ...ids,
      incomingWindow: this.window,
      outgoingWindow: 100_000,
      ...fields,
      type: 'flow',
    });
  }

  /** Sends the first frame of a message. Deliveries are numbered from 0. */
  transfer(handle: number, payload: Buffer | string, fields: Partial<PerformativeOf<'transfer'>> = {}): this {
    const deliveryId = this.#nextDeliveryId;
    this.#nextDeliveryId += 1;
    const tag = Buffer.from(String(deliveryId));
    return this.send(
      { handle, deliveryId, tag, format: 0, ...fields, type: 'transfer' },
      Buffer.from(payload),
    );
  }

  /** Sends a further frame of a message. */
  more(handle: number, payload: Buffer | string, fields: Partial<PerformativeOf<'transfer'>> = {}): this {
    return this.send({ handle, ...fields, type: 'transfer' }, Buffer.from(payload));
  }

  /** Settles messages that were received. */
  settle(
    first: number,
    state: DeliveryState | null,
    fields: Partial<PerformativeOf<'disposition'>> = {},
  ): this {
    return this.send({ isReceiver: true, first, isSettled: true, state, ...fields, type: 'disposition' });
  }

  detach(handle: number, isClosed = true): this {
    return this.send({ type: 'detach', handle, isClosed });
  }
}

/** Returns the frames of one type. */
export const only = <T extends ServerFrame['type']>(
  type: T,
  frames: readonly ServerFrame[],
): Extract<ServerFrame, { type: T }>[] =>
  frames.filter((frame): frame is Extract<ServerFrame, { type: T }> => frame.type === type);

/** Matches a detach, end or close with this condition. */
export const failed = (type: 'detach' | 'end' | 'close', condition: string): object => ({
  type,
  error: { condition },
});
