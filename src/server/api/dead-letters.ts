/** Shows dead letters, which are messages that a reader could not process. */
import * as z from 'zod';
import { timestamp } from '../../admin/index.ts';
import { shownAddress, STEP_BYTES, type SlicedWork } from '../../base/index.ts';
import { fromDeadLetter, type Broker } from '../../core/broker/index.ts';
import { jmsViewOf, toMqtt } from '../../core/translation/index.ts';

/** Maximum number of dead letters in one answer. */
export const DEAD_LETTERS_SHOWN_MAX = 100;
/** Longer payloads and topics are cut. */
const SHOWN_MAX = 200;

export const deadLetterSchema = z.object({
  at: timestamp,
  topic: z.string(),
  why: z.string(),
  jms: z
    .object({ type: z.string(), messageId: z.string().nullable() })
    .optional()
    .describe('Only for an AMQP message.'),
  payload: z.string().describe(`The first ${SHOWN_MAX} bytes as text.`),
  bytes: z.number(),
  isHidden: z
    .literal(true)
    .optional()
    .describe('`payload` and `why` are empty, because of `admin.previews`.'),
});

/** Returns the oldest dead letters of a queue. `isShown`: with their previews, and their reasons, which may quote a body. */
export function* listDeadLetters(
  broker: Pick<Broker, 'queues'>,
  name: string,
  isShown: boolean,
): SlicedWork<z.infer<typeof deadLetterSchema>[]> {
  const found: z.infer<typeof deadLetterSchema>[] = [];
  // The queue is looked up after each pause, because a standby may have replaced its store.
  const letters = broker.queues.deadLetterQueues.countedFor(name);
  const from = (number: number) => broker.queues.get(letters)?.queue.from(number) ?? null;
  for (let queued = from(0); queued !== null; queued = from(queued.number + 1)) {
    const { message } = queued;
    if (letters !== name && broker.queues.deadLetterQueues.originOf(letters, message) !== name) {
      yield 1 + message.bytes / STEP_BYTES;
      continue;
    }
    const { content, letter } = fromDeadLetter(message.content);
    const { address, payload } = toMqtt(content);
    const jms = content.header && jmsViewOf(content, { count: 0, bytes: 0 });
    found.push({
      ...(jms && { jms: { type: jms.type, messageId: jms.messageId } }),
      at: letter?.at ?? message.arrivedAt ?? 0,
      topic: shownAddress(address).slice(0, SHOWN_MAX),
      why: letter?.why ?? '',
      payload: Buffer.from(payload.subarray(0, SHOWN_MAX)).toString(),
      bytes: payload.length,
      ...(!isShown && { why: '', payload: '', isHidden: true }),
    });
    if (found.length === DEAD_LETTERS_SHOWN_MAX) break;
    yield 1 + message.bytes / STEP_BYTES;
  }
  return found;
}
