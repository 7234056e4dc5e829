/** Which rows share a pair, and with which settings. */
import { CONFIGURATION_ROWS, MOST_QUEUES } from './configuration.ts';
import { LARGEST_DECLARATIONS, LONGEST_HOST, MOST_DECLARATIONS } from './exchanges.ts';
import { JMS_SIZE_ROWS, JMS_TOTAL_ROWS } from './jms.ts';
import type { Life } from './life.ts';
import {
  FORWARDED_QUEUES,
  LARGEST_AMQP,
  MESSAGE_ROWS,
  PROPERTY_ROWS,
  queueForwards,
  SMALL_THRESHOLDS,
} from './messages.ts';
import { maxOf } from './options.ts';
import { TOPIC_ROWS } from './topics.ts';
import { limitedForwards, LOWERED, TOTAL_ROWS } from './totals.ts';
import { LARGEST_BRANCHES, MOST_BRANCHES } from './xa.ts';

const highest = (...keys: string[]): string[] => keys.map((key) => `${key}=${maxOf(key)}`);

const HIGHEST = [
  ...highest('mqtt.packetSizeMax', 'mqtt.topicSizeMax', 'mqtt.topicLevelsMax', 'mqtt.inFlightMax'),
  ...highest(
    'amqp.messageSizeMax',
    'amqp.frameSizeMax',
    'amqp.transactionSizeMax',
    'amqp.transactionMessagesMax',
  ),
  ...highest('amqp.credit'),
];

/** The part that CI runs. */
export const SHORT_LIFE: Life = {
  settings: [...HIGHEST, 'journal.segmentSize=1 MiB'],
  rows: [LARGEST_AMQP, SMALL_THRESHOLDS],
};

export const LIVES: Readonly<Record<string, Life>> = {
  'the largest messages': {
    settings: [...HIGHEST, FORWARDED_QUEUES, ...highest('journal.segmentSize')],
    limits: ['journal.segmentSize', 'messages that no checkpoint', 'the checkpoint in progress'],
    rows: MESSAGE_ROWS,
    forwards: queueForwards,
  },
  'the largest properties': {
    settings: [...HIGHEST, FORWARDED_QUEUES],
    rows: PROPERTY_ROWS,
    forwards: queueForwards,
  },
  'the largest topics and sessions': {
    settings: [...HIGHEST, ...highest('journal.retain')],
    limits: ['journal.retain'],
    rows: TOPIC_ROWS,
  },
  'the largest transactions and subscriptions': { settings: HIGHEST, rows: JMS_SIZE_ROWS },
  'the largest XA branches': { settings: HIGHEST, rows: [LARGEST_BRANCHES] },
  'the most XA branches': { settings: [], rows: [MOST_BRANCHES] },
  'the largest declarations': {
    settings: [`amqp.virtualHosts=${LONGEST_HOST}`],
    rows: [LARGEST_DECLARATIONS],
  },
  'the most declarations': { settings: [`amqp.virtualHosts=${LONGEST_HOST}`], rows: [MOST_DECLARATIONS] },
  'the fixed totals': { settings: [], rows: JMS_TOTAL_ROWS },
  'the lowered totals': { settings: LOWERED, rows: TOTAL_ROWS, forwards: limitedForwards },
  'the most users, rules, operators and queues': { settings: [MOST_QUEUES], rows: CONFIGURATION_ROWS },
};
