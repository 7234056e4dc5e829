/** Reports the settings of one queue, and where each comes from. */
import * as z from 'zod';
import { listOf } from '../../admin/index.ts';
import { mapQueueSettings, QUEUE_SETTINGS } from '../../base/index.ts';
import type { DeclaredQueueView } from '../../core/broker/index.ts';
import type { ServerContext } from '../context.ts';

const VALUES = { number: z.number(), choice: z.string(), text: z.string(), flag: z.boolean() };

export const queueSettingsShape = {
  from: listOf(z.string()).describe('Filters of the topics whose messages also go to the queue.'),
  ...mapQueueSettings((key) => VALUES[QUEUE_SETTINGS[key].kind]),
  sources: z
    .record(z.string(), z.string())
    .describe(
      'Where each setting comes from: `default`, `queue create or set`, or a place in the profile. Times are in ms.',
    ),
};

export function queueSettingsOf({ resolver }: Pick<ServerContext, 'resolver'>, queue: DeclaredQueueView) {
  const { settings } = queue;
  const { values, sources } = resolver.explain(queue);
  // The queue of a forward has a third value for `whenFull`.
  return { from: settings.filters, ...values, whenFull: settings.bounds.whenFull, sources };
}
