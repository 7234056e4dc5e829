/** Shows dead letters, which are messages that a reader could not process. */
import * as z from 'zod';
import { timestamp } from '../../admin/index.ts';
import { deadLetterQueueOf, fromDeadLetter, type Broker } from '../../core/broker/index.ts';
import { toMqtt } from '../../core/translation/index.ts';

/** Maximum number of dead letters in one answer. */
export const DEAD_LETTERS_SHOWN_MAX = 100;
/** Longer payloads and topics are cut. */
const SHOWN_MAX = 200;

export const deadLetterSchema = z.object({
  at: timestamp,
  topic: z.string(),
  why: z.string(),
  payload: z.string().describe(`The first ${SHOWN_MAX} bytes as text.`),
  bytes: z.number(),
});

/** Returns the oldest dead letters of a queue. */
export function listDeadLetters(
  { queues }: Pick<Broker, 'queues'>,
  name: string,
): z.infer<typeof deadLetterSchema>[] {
  const found: z.infer<typeof deadLetterSchema>[] = [];
  for (const { message } of queues.get(deadLetterQueueOf(name))?.queue.since(0) ?? []) {
    const { content, letter } = fromDeadLetter(message.content);
    const { address, payload } = toMqtt(content);
    found.push({
      at: letter?.at ?? 0,
      topic: address.slice(0, SHOWN_MAX),
      why: letter?.why ?? '',
      payload: Buffer.from(payload.subarray(0, SHOWN_MAX)).toString(),
      bytes: payload.length,
    });
    if (found.length === DEAD_LETTERS_SHOWN_MAX) break;
  }
  return found;
}
