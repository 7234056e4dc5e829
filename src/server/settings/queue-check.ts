/** Checks what an apply would do to the stores and to existing queues. */
import {
  includesFeature,
  sourceQueueOf,
  QUEUE_SETTING_KEYS,
  queueSettingText,
  countWithNoun,
  type Feature,
} from '../../base/index.ts';
import { formatWarning } from '../../core/verdict/index.ts';
import { readsQueues } from '../../features/forwards/core/index.ts';
import { forwardQueues, forwardQueueName } from '../../features/forwards/runtime/index.ts';
import type { Profile } from '../../profile/index.ts';
import { featureOfQueues, profileQueues, queuesFrom, dropWarning } from '../../runtime/queues/index.ts';
import type { ServerCore } from '../../runtime/server/index.ts';
import { queueApiErrors } from '../errors.ts';
import { SaveError } from './save-error.ts';

const NAMED_MAX = 50;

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
  const feature = featureOf(next);
  const had = featureOf(before);
  const raises =
    feature !== null && !formats.has(feature) && (had === null || !includesFeature(had, feature));
  const whyNot = raises ? formats.whyNotRaise(feature) : null;
  if (raises && whyNot !== null)
    throw new SaveError('LS_QUEUE_RELEASES', queueApiErrors.LS_QUEUE_RELEASES(feature, whyNot));
  const resolver = present.withProfile(next);
  const losses = profileQueues(next).flatMap((queue) => {
    const found = broker.queues.get(queue.name);
    if (found === null || found.origin === 'profile') return [];
    const { values, sources } = resolver.explain(resolver.resolve({ ...queue, origin: 'profile' }));
    const previous = resolver.explain(found).values;
    const lost = QUEUE_SETTING_KEYS.filter(
      (key) => previous[key] !== values[key] && sources[key] !== `queues.${queue.name}`,
    ).map((key) => `${key}: ${queueSettingText(key, previous[key])}`);
    return lost.length === 0
      ? []
      : [
          `the profile takes over the queue ${JSON.stringify(queue.name)}, which loses ${lost.join('; ')}. To keep that, add it to the queue in the profile`,
        ];
  });
  const declared = new Map(
    [
      ...profileQueues(next).map((queue) => resolver.resolve({ ...queue, origin: 'profile' })),
      ...forwardQueues(next.forwards),
    ].map((queue) => [queue.name, queue]),
  );
  const drops = broker.queues.all().flatMap((found) => {
    if (found.queue.length === 0) return [];
    const isOfForward = sourceQueueOf(found.name).startsWith(forwardQueueName(''));
    return (
      dropWarning(found, declared.get(found.name) ?? (isOfForward ? found : resolver.resolve(found))) ?? []
    );
  });
  const more = drops.splice(NAMED_MAX).length;
  if (more > 0) drops.push(`${countWithNoun(more, 'more queue')} will also drop messages`);
  return [...losses, ...drops, ...(raises ? [formatWarning(feature)] : [])];
}

function featureOf(profile: Profile): Feature | null {
  const { queues, queueSettings, forwards } = profile;
  return (
    featureOfQueues(queuesFrom(queues), queueSettings) ?? (readsQueues(forwards) ? 'queueForwards' : null)
  );
}
