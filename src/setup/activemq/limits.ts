/**
 * The limits at which a pair refuses or drops what ActiveMQ takes. The import raises those that cost nothing while they are
 * unused, and names the others. test/setup/activemq/limits.test.ts requires a row or a reason for each limit.
 */
import { countText, LIMITS, profileSizeText } from '../../base/index.ts';
import { profileOptions } from '../../profile/index.ts';
import type { ImportContext } from './context.ts';

const { amqp, autoQueues } = profileOptions;

/** Each gets its highest value. */
export const RAISED_LIMITS = [
  ['amqp', 'transactionMessagesMax', amqp.transactionMessagesMax],
  ['autoQueues', 'countMax', autoQueues.countMax],
  ['autoQueues', 'subscriptionsMax', autoQueues.subscriptionsMax],
  ['autoQueues', 'temporaryMax', autoQueues.temporaryMax],
] as const;

/** `limits`: keys of the profile or of `LIMITS`. `isForMqtt`: only clients of MQTT meet them. */
type Row = Readonly<{
  limits: readonly string[];
  text: (context: ImportContext) => string;
  isForMqtt?: true;
}>;

const size = profileSizeText;

export const REPORTED_LIMITS: readonly Row[] = [
  {
    limits: [
      'amqp.transactionSizeMax',
      'amqp.unfinishedSizeMax',
      'copiesPerTransaction',
      'rejectedBytesPerTransaction',
    ],
    text: (pair) =>
      `a transaction is rolled back above ${countText(amqp.transactionMessagesMax.max)} messages, ${size(pair.limitOf('amqp', 'transactionSizeMax'))}, ${countText(LIMITS.copiesPerTransaction)} copies for subscribers or ${size(LIMITS.rejectedBytesPerTransaction)} of rejected messages, after amqp.transactionTimeout, and if all together exceed amqp.unfinishedSizeMax. Let large batches commit more often`,
  },
  {
    limits: ['xaBranches', 'xaBranchesBytes', 'xidBytes'],
    text: () =>
      `an XA branch is rolled back if ${countText(LIMITS.xaBranches)} others or ${size(LIMITS.xaBranchesBytes)} are prepared, or if its XID has more than ${LIMITS.xidBytes} bytes`,
  },
  {
    limits: ['amqp.sessionsMax', 'amqp.linksMax', 'mqtt.subscriptionsMax', 'mqtt.connectionRateMax'],
    text: (pair) =>
      `a connection may have ${countText(pair.limitOf('amqp', 'sessionsMax'))} sessions (amqp.sessionsMax) with ${countText(pair.limitOf('amqp', 'linksMax'))} producers each (amqp.linksMax), and ${countText(pair.limitOf('mqtt', 'subscriptionsMax'))} consumers (mqtt.subscriptionsMax). One address may open ${countText(pair.limitOf('mqtt', 'connectionRateMax'))} connections per second (mqtt.connectionRateMax)`,
  },
  {
    limits: ['autoQueues.temporaryPerUserMax', 'autoQueues.temporaryPerUserSizeMax', 'memory.sizeMax'],
    text: (pair) =>
      `one user may have a share of all temporary queues (autoQueues.temporaryPerUserMax), with ${size(pair.limitOf('autoQueues', 'temporaryPerUserSizeMax'))} of messages. New queues and subscriptions are also refused when the memory is short (docs/reference/limits.md#size-a-machine)`,
  },
  {
    limits: [
      'queueNameLength',
      'jmsClientIdLength',
      'subscriptionNameLength',
      'messageIdLength',
      'messageHeadBytes',
      'mqtt.topicSizeMax',
      'mqtt.topicLevelsMax',
    ],
    text: () =>
      `these are refused: a queue's name of more than ${LIMITS.queueNameLength} characters, a client ID or a message group of more than ${LIMITS.jmsClientIdLength}, a subscription's name of more than ${countText(LIMITS.subscriptionNameLength)}, a topic above mqtt.topicSizeMax or mqtt.topicLevelsMax, and more than ${size(LIMITS.messageHeadBytes)} of properties`,
  },
  {
    limits: ['selectorBytes', 'selectorsBytes'],
    text: () =>
      `the selector of a topic's subscriber may have ${countText(LIMITS.selectorBytes)} bytes, and all selectors together ${countText(LIMITS.selectorsBytes)}`,
  },
  {
    limits: ['mqtt.retainedMessagesMax', 'mqtt.retainedSizeMax', 'mqtt.retainedPerClientMax'],
    text: (pair) =>
      `retained messages are refused above ${countText(pair.limitOf('mqtt', 'retainedMessagesMax'))} or ${size(pair.limitOf('mqtt', 'retainedSizeMax'))}, and above ${countText(pair.limitOf('mqtt', 'retainedPerClientMax'))} from one client (mqtt.retained…Max)`,
    isForMqtt: true,
  },
  {
    limits: ['mqtt.queueMessagesMax', 'mqtt.queueSizeMax', 'mqtt.backlogSizeMax'],
    text: (pair) =>
      `an MQTT session keeps its messages on the disk, and ${pair.request.profile?.mqtt.queueWhenFull === 'dropOldest' ? 'drops the oldest ones' : 'refuses further ones'} when it is full (mqtt.queue…Max). A subscriber that is ${size(pair.limitOf('mqtt', 'backlogSizeMax'))} behind loses messages with QoS 0 (mqtt.backlogSizeMax)`,
    isForMqtt: true,
  },
];

export function importPairLimits(context: ImportContext, hasMqtt: boolean): void {
  const { broker } = context;
  for (const [section, key, { max }] of RAISED_LIMITS) {
    context.set(section, { [key]: max });
    broker.remark(
      'translated',
      `ActiveMQ has no such limit, so ${section}.${key} has its highest value, ${countText(max)}`,
    );
  }
  for (const { text, isForMqtt } of REPORTED_LIMITS)
    if (hasMqtt || isForMqtt !== true) broker.remark('common', text(context));
}
