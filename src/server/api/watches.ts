/** Starts, reads and stops watches, which show the messages of a filter as they are published. */
import * as z from 'zod';
import { CLIENT_BYTES_MAX, listOf, resultSchema } from '../../admin/index.ts';
import { WATCH_LIMITS } from '../../runtime/topics/index.ts';
import { messageSchema } from '../../reports/index.ts';
import { doneResult, endpoint } from './admin-endpoint.ts';
import { messageViewOf, quotedTopic } from './message-view.ts';

const PAYLOAD_BYTES = 64 * 1024;

export const watchesEndpoint = endpoint({
  role: 'decide',
  meaning: `Watches a topic filter. \`start\` returns an ID. \`read\` returns the messages since the last \`read\`, and waits up to ${WATCH_LIMITS.waitMs / 1000} s for the first. \`stop\`, or ${WATCH_LIMITS.idleMs / 1000} s without a \`read\`, ends the watch.`,
  requestSchema: z.discriminatedUnion('type', [
    z.strictObject({ type: z.literal('start'), filter: z.string() }),
    z.strictObject({ type: z.enum(['read', 'stop']), id: z.string() }),
  ]),
  expectedBody: 'type start with a filter, or type read or stop with an id',
  bodyBytesMax: () => CLIENT_BYTES_MAX,
  responseSchema: resultSchema({
    id: z.string(),
    messages: listOf(messageSchema).describe('Oldest first, each with up to 64 KiB of its payload.'),
    dropped: z
      .number()
      .describe('Number of messages after these that had no space in the buffer of the watch.'),
  }),
  needsActive: () => true,
  event: (body) => (body.type === 'start' ? { order: 'watch', why: quotedTopic(body.filter) } : null),
  handle: async ({ broker, watches }, body) => {
    if (body.type === 'start') {
      // A watch shares nothing, so the name of a group makes no difference.
      const filter = body.filter.replace(/^\$share\/[^/]+\//, '');
      const started = watches.start(filter, (content) =>
        messageViewOf(content, PAYLOAD_BYTES, broker.headers.toWall),
      );
      return started.kind === 'done' ? { messages: [], dropped: 0, ...started } : started;
    }
    const { id } = body;
    if (body.type === 'stop') {
      watches.stop(id);
      return doneResult({ id, messages: [], dropped: 0 });
    }
    const batch = await watches.read(id);
    return batch.kind === 'done' ? { id, ...batch } : batch;
  },
});
