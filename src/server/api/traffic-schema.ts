/** The fields that say how much a client or user sends and receives. */
import * as z from 'zod';

export const flowSchema = z.object({
  messages: z.number(),
  bytes: z.number(),
  messagesPerSecond: z.number(),
  bytesPerSecond: z.number(),
});

export const trafficSchema = z
  .object({ in: flowSchema, out: flowSchema })
  .describe(
    'What the server has received from it and sent to it, since it became active. The rates cover the last 10 to 20 s.',
  );

export const TRAFFIC_SORTS_TEXT =
  '`in`, `out`, `bytes-in`, `bytes-out`: the highest rate first. With `total-` before them: the highest count first';
