/** Finds the durable or shared subscription that a SUBSCRIBE or UNSUBSCRIBE names. Source: docs/clients/stomp.md. */
import { badFrame, type StompFrame } from '../../../core/stomp/index.ts';
import { quoted } from '../jms/errors.ts';
import type { JmsClient } from '../jms/jms-client.ts';
import type { ConsumerRequest } from '../jms/open-link.ts';

/** `filter`: null if an UNSUBSCRIBE does not show its topic. Throws `WireError`. */
export function subscriptionIn(
  frame: StompFrame,
  client: JmsClient,
  filter: string | null,
): ConsumerRequest['subscription'] {
  const { owner, terms } = client;
  const named = frame.get(
    'activemq.subscriptionName',
    'activemq.subcriptionName',
    'durable-subscription-name',
    'durable-subscriber-name',
  );
  const isGlobal = terms.clientId === '';
  if (named !== undefined && isGlobal)
    throw badFrame(
      'the name of a durable subscription, but no client-id',
      'Add the header client-id to CONNECT',
    );
  const durable = { owner, isGlobal, isShared: isGlobal, isDurable: true };
  if (named !== undefined) return { ...durable, name: named };
  const isEnding = frame.command === 'UNSUBSCRIBE';
  const queueName = frame.get('x-queue-name')?.trim() || undefined;
  if (frame.flag('durable', 'persistent') === true && (frame.flag('auto-delete') === false || isEnding)) {
    const id = frame.need('id');
    const askedAs = queueName ?? id;
    const name = isGlobal || queueName !== undefined ? nameForTopic(client, id, askedAs, filter) : id;
    return { ...durable, askedAs, name };
  }
  return queueName === undefined || isEnding
    ? null
    : { owner, name: `${queueName} ${filter}`, isGlobal: true, isShared: true, isDurable: false };
}

/**
 * Many libraries give the first subscription of every program the same `id`, and a program may use one `x-queue-name` for several
 * topics. So the topic tells them apart. The first of them has the plain name. Earlier releases used the `id` even with `x-queue-name`.
 * Such a subscription belongs to the first name that asks for it, unless a client without one does.
 */
function nameForTopic(client: JmsClient, id: string, plain: string, filter: string | null): string {
  const { owner, context } = client;
  const isGlobal = client.terms.clientId === '';
  const find = (name: string) => context.destinations().subscriptions.find({ owner, name, isGlobal });
  const filterOf = (name: string) => find(name)?.filter;
  const earlier = (find(id)?.askedAs ?? plain) === plain ? id : plain;
  if (filter === null) {
    const hasSeveral = context.broker.queues
      .all()
      .some(
        ({ terms }) =>
          terms?.subscription?.isGlobal === isGlobal &&
          (isGlobal || terms.owner?.container === owner.container) &&
          terms.subscription.name.startsWith(`${plain} `),
      );
    if (hasSeveral)
      throw badFrame(
        `UNSUBSCRIBE for ${quoted(plain)}, which several topics have`,
        'Add the header destination',
      );
    return filterOf(plain) === undefined ? earlier : plain;
  }
  const full = `${plain} ${filter}`;
  return (
    [full, plain, earlier].find((name) => filterOf(name) === filter) ??
    (filterOf(plain) === undefined ? plain : full)
  );
}
