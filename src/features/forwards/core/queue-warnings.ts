/** Warns about the settings of forwards from a queue or to AMQP that may not mean what was typed. */
import { placeholderIn } from '../../../base/index.ts';
import type { ForwardIssue } from './check.ts';
import { kindOfForward } from './destination-address.ts';
import { fetchQueueOf, forwardedQueue, QUEUE_PREFIX, remoteAddressOf } from './effective-settings.ts';
import type { Forward, Forwards } from './forward-options.ts';

/** `isSet`: returns true if the forward has this key. `queues`: the names of the profile's queues. */
export function queueWarnings(
  forward: Forward,
  all: Forwards,
  isSet: (key: string) => boolean,
  queues: readonly string[],
): ForwardIssue[] {
  const { from, expired, retained, fetch, user, passwordFile, certificateFile } = forward;
  const [kind, queue] = [kindOfForward(forward), forwardedQueue(forward)];
  const warnings: ForwardIssue[] = [];
  const warn = (key: string, wanted: string): void => void warnings.push({ path: key.split('.'), wanted });
  if (kind === 'amqp' && isSet('topic') && remoteAddressOf(forward) !== null)
    warn('topic', 'no such key, because all messages go to one address. Write that to amqp.address');
  if (kind === 'amqp' && user !== '' && passwordFile + certificateFile === '')
    warn('user', 'passwordFile too');
  if (queue === null) {
    for (const found of from) {
      const name = found.replace(/^(?:queue:\/*|\$queues?[/:.]|\/queues?\/)/i, '');
      const wanted = `${QUEUE_PREFIX}${name} if you mean the queue. This is read as a topic`;
      if (name !== found || queues.includes(name) || (kind === 'amqp' && !/[/+#]/.test(name)))
        warnings.push({ path: ['from'], found, wanted });
    }
    return warnings;
  }
  const similar = queues.find((name) => name.toLowerCase() === queue.toLowerCase());
  const [firstName, first] = Object.entries(all).find(([, one]) => forwardedQueue(one) === queue) ?? [];
  if (!queues.includes(queue)) {
    if (similar !== undefined) warn('from', `${QUEUE_PREFIX}${similar}, because case matters`);
    else if (/[*>,;]|^\s|\s$/.test(queue) || placeholderIn(queue) !== null)
      warn('from', 'the exact name of one queue. Wildcards, separators and spaces are read as part of it');
  }
  if (first !== forward)
    warn(
      'from',
      `a queue of its own, unless it should share the messages with forwards.${firstName ?? ''}. Each goes to only one of them`,
    );
  if (isSet('limits')) warn('limits', `no such key, because only the limits of the queue ${queue} apply`);
  if (expired === 'send') warn('expired', 'no such key, because a queue never delivers expired messages');
  if (retained === 'all') warn('retained', 'no such key, because a queue has no retained messages');
  if (kind === 'mqtt' && !isSet('topic'))
    warn(
      'from',
      `the key topic too. Without it, messages go to ${QUEUE_PREFIX}${queue}, and other brokers may discard topics that start with $`,
    );
  if (fetchQueueOf(forward) === queue && fetch.from === remoteAddressOf(forward))
    warn(
      'fetch.from',
      'another queue than the one to which this forward sends, because the messages would loop',
    );
  return warnings;
}
