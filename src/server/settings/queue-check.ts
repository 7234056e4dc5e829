/** Checks what an apply would do to existing queues. */
import { sourceQueueOf, QUEUE_SETTING_KEYS, queueSettingText, countWithNoun } from '../../base/index.ts';
import { forwardQueues, forwardQueueName } from '../../features/forwards/runtime/index.ts';
import type { Profile } from '../../profile/index.ts';
import { profileQueues, dropWarning } from '../../runtime/queues/index.ts';
import type { ServerCore } from '../../runtime/server/index.ts';

const NAMED_MAX = 50;

/** Returns warnings. */
export function checkQueueChanges(
  { broker, resolver: present }: Pick<ServerCore, 'broker' | 'resolver'>,
  next: Profile,
): string[] {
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
  return [...losses, ...drops];
}
