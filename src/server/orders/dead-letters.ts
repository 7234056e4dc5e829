/** Shows dead letters, which are messages that a reader could not process. */
import * as z from 'zod';
import { time } from '../../admin/index.ts';
import { deadLettersOf, fromDeadLetter, type Broker } from '../../core/broker/index.ts';

/** Maximum number of dead letters in one answer. */
export const LETTERS_MAX = 100;
/** Longer payloads and topics are cut. */
const SHOWN_MAX = 200;

export const deadLetter = z.object({
  at: time,
  topic: z.string(),
  why: z.string(),
  payload: z.string().describe(`The first ${SHOWN_MAX} bytes as text.`),
  bytes: z.number(),
});

/** Returns the oldest dead letters of a queue. */
export function lettersOf({ queues }: Pick<Broker, 'queues'>, name: string): z.infer<typeof deadLetter>[] {
  const found: z.infer<typeof deadLetter>[] = [];
  for (const { message } of queues.get(deadLettersOf(name))?.queue.since(0) ?? []) {
    const { content, letter } = fromDeadLetter(message.content);
    const { address, payload } = content;
    found.push({
      at: letter?.at ?? 0,
      topic: address.slice(0, SHOWN_MAX),
      why: letter?.why ?? '',
      payload: Buffer.from(payload.subarray(0, SHOWN_MAX)).toString(),
      bytes: payload.length,
    });
    if (found.length === LETTERS_MAX) break;
  }
  return found;
}
