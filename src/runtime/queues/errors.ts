/** The texts for clients whose destination is refused, and for operators about queues that have expired. */
import { countWithNoun, LIMITS } from '../../base/index.ts';
import type { DestinationRefusal } from '../connections/index.ts';

const refusal = (kind: DestinationRefusal['refusal'], text: string): DestinationRefusal => ({
  refusal: kind,
  text,
});

export const destinationRefusals = {
  queueName: () =>
    refusal(
      'invalid',
      `the name of a queue must have 1 to ${LIMITS.queueNameLength} characters, no + or #, and must not start with forward/`,
    ),
  subscriptionName: (lengthMax: number) =>
    refusal(
      'invalid',
      `the client ID and the name of the subscription have more than ${lengthMax} characters together. Shorten them`,
    ),
  topic: () => refusal('invalid', 'a subscription needs a topic that does not start with $queue or $share'),
  notStored: () =>
    refusal('invalid', 'messages below $SYS are not stored. Use a subscription that is not durable'),
  notCreated: () =>
    refusal(
      'unknown',
      'the queue does not exist, and autoQueues.enabled is false. Create it with `lockstep queue create`',
    ),
  deleted: () => refusal('unknown', 'the queue has been deleted'),
  noSubscription: () => refusal('unknown', 'there is no durable subscription of this name'),
  limit: (what: string, key: string, count: number) =>
    refusal('limit', `the pair already has ${count} ${what}. Delete some, or raise autoQueues.${key}`),
  memory: (why: string) => refusal('limit', why),
  quota: (count: number) =>
    refusal(
      'limit',
      `its user already has ${count} temporary queues and topics. Delete those that are no longer needed, or raise autoQueues.temporaryPerUserMax`,
    ),
  selectors: () =>
    refusal(
      'limit',
      'the selectors of all consumers and subscriptions are too long together. Close or shorten some',
    ),
  annotations: (mib: number) =>
    refusal('limit', `the pair already keeps ${mib} MiB of annotations. Consume the messages that have them`),
  nameTaken: () =>
    refusal('notOwner', 'another client has a temporary destination of this name. Use a new connection'),
  managed: () =>
    refusal('notOwner', 'an operator manages this queue. Delete it with `lockstep queue delete`'),
  hasDeadLetters: () =>
    refusal(
      'inUse',
      'an earlier queue of this name has left dead letters, so it cannot be exclusive. Use another name, or remove them',
    ),
  hasConsumers: () => refusal('inUse', 'the queue has consumers. Close them first'),
  prepared: () =>
    refusal(
      'inUse',
      'a prepared XA branch needs the queue. Let its transaction manager finish it first; `lockstep transaction list` shows it',
    ),
  inUse: () => refusal('inUse', 'another consumer is using the subscription. Close it first'),
  otherSelection: () =>
    refusal(
      'inUse',
      'other consumers are using the subscription with another topic or selector. Use the same ones, or another name',
    ),
  otherKind: (isShared: boolean) =>
    refusal(
      'inUse',
      `${isShared ? 'a shared' : 'an unshared'} durable subscription has this name and client ID. Unsubscribe it first, or use another name`,
    ),
  notOwner: () =>
    refusal('notOwner', 'the client ID or the subscription belongs to another user. Use another client ID'),
} as const;

export const queueErrors = {
  LS_ACCESS_LITERAL: (rule: string, why: string) =>
    `The rule ${rule} may not do what was meant: ${why}. \`lockstep rule list\` shows all such rules`,
  LS_QUEUE_LITERAL: (name: string, why: string) =>
    `The queue ${JSON.stringify(name)} may not do what was meant: ${why}`,
  LS_QUEUE_ABANDONED: (name: string, messages: number, why: string) =>
    `The queue ${JSON.stringify(name)} was deleted with ${countWithNoun(messages, 'message')}, because ${why}`,
} as const;
