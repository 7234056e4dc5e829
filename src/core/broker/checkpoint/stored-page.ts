/**
 * A page of a queue as bytes: its messages one after the other, oldest first.
 *
 *     flags (1: retained, 2: QoS 2, 4: the message has a key of its own, 8: subscription ids), u16 number minus the
 *     page's first, message's op ID (u64 seq, u32 index), list of u32 subscription ids if any, then content (see
 *     content-codec.ts), or, if the message has a key of its own, u32 size of its payload and properties
 *
 * Source: PROTOCOL.md §1 (state).
 */
import { ByteReader, ByteWriter, present } from '../../../base/index.ts';
import { decodeContent, encodeContent, list, writeList } from '../operations/content-codec.ts';
import { type Marks, NO_IDS, type Queued, type QueuedQos } from '../operations/delivery.ts';
import { Message, type Place } from '../operations/message.ts';
import type { Bodies } from './bodies.ts';

const [RETAINED, QOS_2, SHARED, IDS] = [1, 2, 4, 8] as const;

/** One message of a page. */
export class PagedMessage implements Queued {
  readonly number: number;
  readonly isRetained: boolean;
  readonly qos: QueuedQos;
  readonly ids: readonly number[];
  readonly place: Place;
  /** Size of the message. */
  readonly bytes: number;
  /** True if the message is stored under a key of its own. */
  isShared = false;
  readonly #bodies: Bodies | null;
  #message: Message | null;

  /** `of`: the message, or its op ID for reading it when it is needed. */
  constructor(
    number: number,
    { isRetained, qos, ids }: Marks,
    of: Message | Readonly<{ place: Place; bytes: number; bodies: Bodies }>,
  ) {
    this.number = number;
    this.isRetained = isRetained;
    this.qos = qos;
    this.ids = ids;
    this.place = of.place;
    this.bytes = of.bytes;
    this.#message = of instanceof Message ? of : null;
    this.#bodies = of instanceof Message ? null : of.bodies;
  }

  get message(): Message {
    if (this.#message === null && this.#bodies !== null) this.#message = this.#bodies.get(this.place);
    return present(this.#message, 'the message stored in a page');
  }

  /** Releases the journal entry that the message came with. */
  compact(): void {
    this.#message?.compact();
  }
}

/**
 * Maximum size of the fields before the content, including the content's own header. Used to size a writer.
 */
export const PAGED_HEAD_BYTES = 48;

export function packPage(first: number, slots: readonly (PagedMessage | null)[], bytes: number): Buffer {
  const writer = new ByteWriter(bytes);
  for (const paged of slots) if (paged !== null) packOne(writer, paged, paged.number - first);
  return writer.taken();
}

function packOne(writer: ByteWriter, paged: PagedMessage, offset: number): void {
  const { isRetained, qos, ids, isShared, place } = paged;
  const bits =
    (isRetained ? RETAINED : 0) +
    (qos === 2 ? QOS_2 : 0) +
    (isShared ? SHARED : 0) +
    (ids.length > 0 ? IDS : 0);
  writer.u8(bits).u16(offset).u64(place.seq).u32(place.index);
  if (ids.length > 0) writeList(writer, ids, (id) => writer.u32(id));
  if (isShared) writer.u32(paged.bytes);
  else encodeContent(writer, paged.message);
}

/** Returns the messages in order. Payloads are views into `packed`. */
export function* unpackPage(first: number, packed: Buffer, bodies: Bodies): Iterable<PagedMessage> {
  const reader = new ByteReader(packed);
  while (reader.left > 0) {
    const bits = reader.u8();
    const number = first + reader.u16();
    const place = { seq: reader.u64(), index: reader.u32() };
    const ids = (bits & IDS) === 0 ? NO_IDS : list(reader, () => reader.u32());
    const marks: Marks = { isRetained: (bits & RETAINED) !== 0, qos: (bits & QOS_2) === 0 ? 1 : 2, ids };
    if ((bits & SHARED) === 0)
      yield new PagedMessage(number, marks, new Message(place, decodeContent(reader)));
    else {
      const paged = new PagedMessage(number, marks, { place, bytes: reader.u32(), bodies });
      paged.isShared = true;
      yield paged;
    }
  }
}
