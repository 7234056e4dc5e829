/** Decodes what an AMQP server sends, and checks the rules that hold for its frames whatever a client does. */
import { AmqpFrameDecoder, type Performative, type ProtocolLayer } from '../../../src/core/amqp/index.ts';

export type ServerFrame = (Performative | { type: 'empty' } | { type: 'header'; layer: ProtocolLayer }) & {
  channel: number;
  payload: Buffer;
};

type SessionView = {
  /** For each attached handle: true if the server is the receiver. */
  links: Map<number, boolean>;
  nextTransferId: number;
  nextDeliveryId: number | null;
  /** The delivery-id of each handle's unfinished message. */
  unfinished: Map<number, number | null>;
};

export class FrameChecker {
  readonly #decoder = new AmqpFrameDecoder(512);
  readonly #sessions = new Map<number, SessionView>();
  #expected: 'header' | ProtocolLayer = 'header';
  #state: 'new' | 'open' | 'closed' = 'new';

  /** Call it with the max-frame-size of the client's open. */
  allow(frameSizeMax: number): void {
    this.#decoder.frameSizeMax = Math.max(frameSizeMax, 512);
  }

  /** Returns the frames that these bytes complete. Throws if one breaks a rule. */
  read(bytes: Uint8Array): ServerFrame[] {
    this.#decoder.push(Buffer.from(bytes));
    const frames: ServerFrame[] = [];
    while (this.#decoder.bufferedBytes > 0) {
      demand(this.#state !== 'closed', 'nothing follows close or a failed login');
      if (this.#expected === 'header') {
        const layer = this.#decoder.header();
        if (layer === null) break;
        this.#expected = layer;
        frames.push({ type: 'header', layer, channel: 0, payload: Buffer.alloc(0) });
        continue;
      }
      const frame = this.#decoder.next(this.#expected);
      if (frame === null) break;
      const { channel, body, payload } = frame;
      if (this.#expected === 'amqp') this.#check(channel, body);
      else if (body?.type === 'saslOutcome') {
        this.#expected = 'header';
        if (body.code !== 'ok') this.#state = 'closed';
      }
      frames.push({ ...(body ?? { type: 'empty' }), channel, payload });
    }
    return frames;
  }

  #check(channel: number, body: Performative | null): void {
    demand((body?.type === 'open') === (this.#state === 'new'), 'the first frame is the only open');
    if (body === null || body.type === 'open' || body.type === 'close') {
      demand(channel === 0, 'open, close and empty frames use channel 0');
      this.#state = body?.type === 'close' ? 'closed' : 'open';
      return;
    }
    const session = this.#sessions.get(channel);
    demand((body.type === 'begin') === (session === undefined), 'a channel is used from begin to end');
    if (body.type === 'begin') {
      demand(body.remoteChannel !== null, "begin names the client's channel");
      const nextTransferId = body.nextOutgoingId;
      this.#sessions.set(channel, {
        links: new Map(),
        nextTransferId,
        nextDeliveryId: null,
        unfinished: new Map(),
      });
    } else if (body.type === 'end') this.#sessions.delete(channel);
    else if (session !== undefined) checkLinkFrame(session, body);
  }
}

function checkLinkFrame(session: SessionView, body: Performative): void {
  const { links, unfinished } = session;
  if (body.type === 'attach') {
    demand(!links.has(body.handle), 'attach uses a free handle');
    demand(body.isReceiver || body.initialDeliveryCount !== null, 'a sender names its first delivery-count');
    demand(!body.hasUnsettled && !body.isUnsettledIncomplete, 'no deliveries are resumed');
    links.set(body.handle, body.isReceiver);
  } else if (body.type === 'detach') {
    demand(links.delete(body.handle), 'detach names an attached link');
    unfinished.delete(body.handle);
  } else if (body.type === 'flow') {
    demand(body.nextOutgoingId === session.nextTransferId, 'next-outgoing-id counts the transfers');
    const isOfLink = body.handle !== null;
    demand(body.handle === null || links.has(body.handle), 'flow names an attached link');
    demand((body.deliveryCount !== null) === isOfLink, 'only the flow of a link has a delivery-count');
    demand(
      (body.credit !== null) === isOfLink && (isOfLink || !body.drain),
      'only the flow of a link has credit',
    );
  } else if (body.type === 'disposition') {
    demand(
      body.state?.type !== 'received' && (body.last ?? body.first) >= body.first,
      'a range gets an outcome',
    );
  } else if (body.type === 'transfer') {
    demand(links.get(body.handle) === false, 'transfer names a link on which the server sends');
    demand(!body.isResumed && body.state === null, 'a transfer has no earlier state');
    session.nextTransferId = (session.nextTransferId + 1) >>> 0;
    if (unfinished.has(body.handle))
      demand(body.deliveryId === unfinished.get(body.handle), 'the messages of a link are not interleaved');
    else {
      demand(
        body.deliveryId !== null && body.tag !== null && body.format === 0,
        'a message has ID, tag and format',
      );
      demand(body.deliveryId === (session.nextDeliveryId ?? body.deliveryId), 'delivery-ids have no gaps');
      session.nextDeliveryId = ((body.deliveryId ?? 0) + 1) >>> 0;
    }
    if (body.hasMore) unfinished.set(body.handle, body.deliveryId);
    else unfinished.delete(body.handle);
  }
}

function demand(isKept: boolean, rule: string): void {
  if (!isKept) throw new Error(`the server broke a rule: ${rule}`);
}
