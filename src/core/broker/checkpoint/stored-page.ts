/**
 * A page of a queue as bytes: its messages one after the other, oldest first.
 *
 *     flags (1: retained, 2: QoS 2, 4: the message has a key of its own, 8: subscription ids), u16 number minus the
 *     page's first, message's op ID (u64 seq, u32 index), list of u32 subscription ids if any, then content (see
 *     content-codec.ts), or, if the message has a key of its own, u32 size of its payload and properties
 *
 * Source: PROTOCOL.md §1 (state).
 */
import { ByteReader, ByteWriter, required, damageIn } from '../../../base/index.ts';
import { decodeContent, encodeContent, readList, writeList } from '../operations/content-codec.ts';
import { type DeliveryFlags, NO_IDS, type QueuedMessage, type QueuedQos } from '../operations/delivery.ts';
import { Message, type MessageTimes, type OpId } from '../operations/message.ts';
import type { SharedBodies } from './shared-bodies.ts';

const [RETAINED, QOS_2, SHARED, IDS] = [1, 2, 4, 8] as const;

type BodyReader = Pick<SharedBodies, 'get' | 'timesOf'>;

/** One message of a page. */
export class PagedMessage implements QueuedMessage {
  readonly number: number;
  readonly isRetained: boolean;
  readonly qos: QueuedQos;
  readonly ids: readonly number[];
  readonly opId: OpId;
  /** Size of the message. */
  readonly bytes: number;
  /** True if the message is stored under a key of its own, or is certain to get one. */
  isShared = false;
  readonly #bodies: BodyReader | null;
  #message: Message | null;

  /** `of`: the message, or its op ID for reading it when it is needed. */
  constructor(
    number: number,
    { isRetained, qos, ids }: DeliveryFlags,
    of: Message | Readonly<{ opId: OpId; bytes: number; bodies: BodyReader }>,
  ) {
    this.number = number;
    this.isRetained = isRetained;
    this.qos = qos;
    this.ids = ids;
    this.opId = of.opId;
    this.bytes = of.bytes;
    this.#message = of instanceof Message ? of : null;
    this.#bodies = of instanceof Message ? null : of.bodies;
  }

  get message(): Message {
    if (this.#message === null && this.#bodies !== null) this.#message = this.#bodies.get(this.opId);
    return required(this.#message, 'the message stored in a page');
  }

  /** What its page must hold of the message. */
  get inlineBytes(): number {
    return this.isShared ? 0 : this.bytes + this.message.address.length;
  }

  /** Returns it for a reader. A body that is read from its own key then stays with that reader, not with the page. */
  forReader(): PagedMessage {
    const bodies = this.#bodies;
    return bodies === null
      ? this
      : new PagedMessage(this.number, this, { opId: this.opId, bytes: this.bytes, bodies });
  }

  /** See `SharedBodies.timesOf`. */
  times(mustBeVerified: boolean): MessageTimes {
    return this.#bodies?.timesOf(this.opId, mustBeVerified) ?? this.message;
  }

  /** Releases the journal entries that the messages of a page came with. */
  static compact(slots: readonly (PagedMessage | null)[]): void {
    Message.compactTogether(
      slots.filter((paged): paged is PagedMessage => paged !== null && paged.#message !== null),
    );
  }
}

/** Returns the message; null if its body turns out to be damaged. Its queue leaves it out from then on. */
export function readMessage(queued: QueuedMessage | null): Message | null {
  try {
    return queued?.message ?? null;
  } catch (error) {
    damageIn(error);
    return null;
  }
}

/** Returns the size of a message without reading its body. */
export const queuedBytes = (queued: QueuedMessage): number =>
  queued instanceof PagedMessage ? queued.bytes : queued.message.bytes;

/** Returns the times of a message without reading its body. Only `isOverdue` may decide to drop it. */
export const queuedTimes = (queued: QueuedMessage): MessageTimes =>
  queued instanceof PagedMessage ? queued.times(false) : queued.message;

/**
 * Returns true if `at` has reached this time of the message. If the time is not in memory then, the body is read for its
 * checksum, so that a damaged disk can't cause a drop.
 */
export const isOverdue = (queued: QueuedMessage, time: keyof MessageTimes, at: number): boolean =>
  (queuedTimes(queued)[time] ?? Infinity) <= at &&
  (!(queued instanceof PagedMessage) || (queued.times(true)[time] ?? Infinity) <= at);

/**
 * Maximum size of the fields before the content, including the content's own header. Used to size a writer.
 */
export const PAGED_HEAD_BYTES = 48;

export function packPage(first: number, slots: readonly (PagedMessage | null)[], bytes: number): Buffer {
  const writer = new ByteWriter(bytes);
  for (const paged of slots) if (paged !== null) packOne(writer, paged, paged.number - first);
  return writer.take();
}

function packOne(writer: ByteWriter, paged: PagedMessage, offset: number): void {
  const { isRetained, qos, ids, isShared, opId } = paged;
  const bits =
    (isRetained ? RETAINED : 0) +
    (qos === 2 ? QOS_2 : 0) +
    (isShared ? SHARED : 0) +
    (ids.length > 0 ? IDS : 0);
  writer.u8(bits).u16(offset).u64(opId.seq).u32(opId.index);
  if (ids.length > 0) writeList(writer, ids, (id) => writer.u32(id));
  if (isShared) writer.u32(paged.bytes);
  else encodeContent(writer, paged.message);
}

/** Returns the messages in order. Payloads are views into `packed`. */
export function* unpackPage(first: number, packed: Buffer, bodies: SharedBodies): Iterable<PagedMessage> {
  const reader = new ByteReader(packed);
  while (reader.left > 0) {
    const bits = reader.u8();
    const number = first + reader.u16();
    const opId = { seq: reader.u64(), index: reader.u32() };
    const ids = (bits & IDS) === 0 ? NO_IDS : readList(reader, () => reader.u32());
    const flags: DeliveryFlags = {
      isRetained: (bits & RETAINED) !== 0,
      qos: (bits & QOS_2) === 0 ? 1 : 2,
      ids,
    };
    if ((bits & SHARED) === 0)
      yield new PagedMessage(number, flags, new Message(opId, decodeContent(reader)));
    else {
      const paged = new PagedMessage(number, flags, { opId, bytes: reader.u32(), bodies });
      paged.isShared = true;
      yield paged;
    }
  }
}
