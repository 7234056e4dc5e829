/** The bytes of a TextMessage, as Qpid JMS writes and reads them. Source: AMQP 1.0 §3.2. */
import { amqp, AmqpMessage, AmqpWriter, DESCRIPTOR, type AmqpValue } from '../../../core/amqp/index.ts';
import type { SimRandom } from '../time/sim-random.ts';

const TEXT_MESSAGE = amqp.byte(5);
const FILLER_BYTES = { usual: 60, rare: 3_000 };
/** Fractions of the messages that are long, have a priority, belong to a group, and are delayed. */
const PARTS = { long: 0.02, priority: 0.2, group: 0.1, delay: 0.03 };
const DELAY_MS_MAX = 2_000;

/** `duplicateId`: the value of `_AMQ_DUPL_ID`. */
export type JmsFields = Readonly<{
  id: string;
  to: string;
  replyTo: string | null;
  duplicateId: string | null;
  /** With it, the message has no priority and no delay. */
  groupId?: string;
}>;

export function encodeJmsMessage(
  text: string,
  { id, to, replyTo, duplicateId, groupId: given }: JmsFields,
  random: SimRandom,
): Buffer {
  const writer = new AmqpWriter();
  const section = (descriptor: number, value: AmqpValue): void =>
    void writer.descriptor(descriptor).value(value);
  section(
    DESCRIPTOR.header,
    amqp.list([
      true,
      given === undefined && random.chance(PARTS.priority) ? amqp.ubyte(random.below(10)) : null,
    ]),
  );
  const annotations = new Map([['x-opt-jms-msg-type', TEXT_MESSAGE]]);
  if (given === undefined && random.chance(PARTS.delay))
    annotations.set('x-opt-delivery-delay', amqp.long(random.below(DELAY_MS_MAX)));
  section(DESCRIPTOR.messageAnnotations, amqp.fields(annotations));
  const groupId = given ?? (random.chance(PARTS.group) ? random.oneOf(['a', 'b']) : null);
  section(
    DESCRIPTOR.properties,
    amqp.list([id, null, to, null, replyTo, null, null, null, null, null, groupId]),
  );
  if (duplicateId !== null)
    section(DESCRIPTOR.applicationProperties, amqp.map([['_AMQ_DUPL_ID', duplicateId]]));
  const filler = random.below(random.chance(PARTS.long) ? FILLER_BYTES.rare : FILLER_BYTES.usual);
  section(DESCRIPTOR.amqpValue, `${text}|${'x'.repeat(filler)}`);
  return writer.take();
}

export function decodeJmsMessage(bytes: Buffer): Readonly<{ text: string; deliveryCount: number }> {
  const message = new AmqpMessage(bytes);
  const header = message.reader(message.headerAt, message.bodyStart);
  header.openList();
  for (let field = 0; field < 4; field += 1) header.skipField();
  return { text: textOf(message), deliveryCount: header.uint() ?? 0 };
}

/** `payload`: that of a message in a queue. */
export const textOfStored = (payload: Uint8Array): string => textOf(new AmqpMessage(payload));

function textOf(message: AmqpMessage): string {
  const body = message.reader(message.bodyStart, message.bodyEnd);
  body.descriptor();
  return body.text()?.split('|', 1)[0] ?? '';
}
