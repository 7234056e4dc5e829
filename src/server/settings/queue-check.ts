/** Checks what an apply would do to the stores and to existing queues. */
import { QUEUE_SETTING_KEYS, queueSettingText } from '../../base/index.ts';
import { covers, FIFTH_FORMATS } from '../../core/pair/index.ts';
import { formatWarning } from '../../core/verdict/index.ts';
import { readsQueues } from '../../features/forwards/core/index.ts';
import type { Profile } from '../../profile/index.ts';
import { needsFifthFormat, queuesFrom } from '../../runtime/queues/index.ts';
import type { ServerCore } from '../../runtime/server/index.ts';
import { queueApiErrors } from '../errors.ts';
import { SaveError } from './save-error.ts';

/** Returns warnings. Throws `SaveError` if the new profile needs a format that the pair can't use now. */
export function checkQueueChanges(
  {
    broker,
    resolver: present,
    replication: { formats },
  }: Pick<ServerCore, 'broker' | 'resolver' | 'replication'>,
  before: Profile,
  next: Profile,
): string[] {
  const raises = !covers(formats.current, FIFTH_FORMATS) && needsFormat(next) && !needsFormat(before);
  const whyNot = raises ? formats.whyNotRaise(FIFTH_FORMATS) : null;
  if (whyNot !== null) throw new SaveError('LS_QUEUE_RELEASES', queueApiErrors.LS_QUEUE_RELEASES(5, whyNot));
  const resolver = present.withPatterns(next.queueSettings);
  const losses = queuesFrom(next.queues).flatMap((queue) => {
    const found = broker.queues.get(queue.name);
    if (found === null || found.origin === 'profile') return [];
    const { values, sources } = resolver.explain(resolver.resolve({ ...queue, origin: 'profile' }));
    const had = resolver.explain(found).values;
    const lost = QUEUE_SETTING_KEYS.filter(
      (key) => had[key] !== values[key] && sources[key] !== `queues.${queue.name}`,
    ).map((key) => `${key}: ${queueSettingText(key, had[key])}`);
    return lost.length === 0
      ? []
      : [
          `the profile takes over the queue ${JSON.stringify(queue.name)}, which loses ${lost.join('; ')}. To keep that, add it to the queue in the profile`,
        ];
  });
  return raises ? [...losses, formatWarning(5)] : losses;
}

const needsFormat = ({ queues, queueSettings, forwards }: Profile): boolean =>
  needsFifthFormat(queuesFrom(queues), queueSettings) || readsQueues(forwards);
