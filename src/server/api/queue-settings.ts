/** Reports the settings of one queue, and where each comes from. */
import * as z from 'zod';
import { listOf } from '../../admin/index.ts';
import { mapQueueSettings, QUEUE_SETTINGS } from '../../base/index.ts';
import type { DeclaredQueueView } from '../../core/broker/index.ts';
import { queuesFrom } from '../../runtime/queues/index.ts';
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

export function queueSettingsOf(
  { resolver, profile }: Pick<ServerContext, 'resolver' | 'profile'>,
  queue: DeclaredQueueView,
) {
  const { name, origin, settings, terms } = queue;
  // Before format 5, only the profile knows which defaults it has written out.
  const given =
    origin === 'profile' && Object.hasOwn(profile.queues, name) ? profile.queues[name] : undefined;
  const ownSettings = (given && queuesFrom({ [name]: given })[0]?.terms?.ownSettings) ?? terms?.ownSettings;
  const { values, sources } = resolver.explain({ ...queue, terms: { ...terms, ownSettings } });
  // The queue of a forward has a third value for `whenFull`.
  return { from: settings.filters, ...values, whenFull: settings.bounds.whenFull, sources };
}
