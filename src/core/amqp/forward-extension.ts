/**
 * The extension with which a forward sends each message to another pair once and in order. Other brokers ignore it.
 * Source: docs/features/queue-forwards.md.
 */
import { DESCRIPTOR } from './descriptors.ts';
import { unlessMalformed } from './message.ts';
import { AmqpReader } from './reader.ts';
import { amqp } from './value.ts';
import { AmqpWriter } from './writer.ts';

/** The capability of a link, and the properties of the sender's and the receiver's attach. */
export const FORWARD_LINK = {
  capability: 'lockstep:forward',
  sender: 'lockstep:sender',
  position: 'lockstep:position',
} as const;

/** For a sender's name and for a position, because the receiver stores them. */
export const FORWARD_TEXT_MAX = 256;
export const HOPS_TEXT_MAX = 1024;

const ANNOTATION = 'x-opt-lockstep-forward';

export type ForwardAnnotation = Readonly<{
  /** The receiver commits it with the message, and does not interpret it. */
  position: string;
  /** The sender has handled the outcomes of all earlier transfers. */
  isFirst: boolean;
  /** The rest of the message's delivery delay. */
  delayMs: number;
  /** See `core/translation/hops.ts`. */
  hops: string;
}>;

const writer = new AmqpWriter(8192);

/** Returns the pieces of a message with this delivery annotation. `head` starts with a header. */
export function withForwardAnnotation(
  [head, rest]: readonly [Buffer, Buffer],
  { position, isFirst, delayMs, hops }: ForwardAnnotation,
): Buffer[] {
  const reader = new AmqpReader(head);
  reader.skip();
  writer.raw(head.subarray(0, reader.at));
  const map = writer.descriptor(DESCRIPTOR.deliveryAnnotations).open();
  const list = writer.symbol(ANNOTATION).open();
  writer.string(position).boolean(isFirst).value(amqp.ulong(delayMs)).string(hops);
  writer.closeList(list, 4).closeMap(map, 1);
  return [writer.take(), head.subarray(reader.at), rest];
}

/** Returns null if the message has none, or a malformed one. */
export const forwardAnnotationOf = (payload: Buffer): ForwardAnnotation | null =>
  unlessMalformed(() => {
    const reader = new AmqpReader(payload);
    reader.skip();
    if (reader.descriptor() !== DESCRIPTOR.deliveryAnnotations) return null;
    reader.openMap();
    if (!reader.skipIfText(ANNOTATION)) return null;
    reader.openList();
    const [position, isFirst, delayMs] = [reader.text(), reader.boolean() === true, reader.number() ?? 0];
    const hops = reader.text() ?? '';
    if (position === null || position.length > FORWARD_TEXT_MAX || hops.length > HOPS_TEXT_MAX) return null;
    return { position, isFirst, delayMs, hops };
  }) ?? null;
