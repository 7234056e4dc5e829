/** The import raises or reports each limit that ActiveMQ does not have. Source: docs/setup/from-activemq.md. */
import { expect, test } from 'vitest';
import { LIMITS } from '../../../src/base/index.ts';
import { RAISED_LIMITS, REPORTED_LIMITS } from '../../../src/setup/activemq/limits.ts';
import { connectorsXml } from '../../support/activemq-conf.ts';
import { LIMIT_OPTIONS } from '../../system/limits/options.ts';
import { imported } from './imported.ts';

/** A name also stands for the keys below it. */
const REASONS: Readonly<Record<string, string>> = {
  'The import translates it from the file, and reports the result.': `mqtt.connectionsMax mqtt.packetSizeMax amqp.messageSizeMax
    mqtt.localQueuesSizeMax queues queueSettings autoQueues.limits virtualTopics listeners.more`,
  'It delays messages, or is agreed with the client, and loses none.': `mqtt.inFlightMax mqtt.pendingSizeMax amqp.credit amqp.frameSizeMax`,
  "ActiveMQ's clients can't reach it.": `mqtt.qosMax mqtt.receiveMax mqtt.topicAliasMax userPropertiesPerMessage
    amqp.virtualHosts autoQueues.declaredMax autoQueues.exchangesMax autoQueues.bindingsMax virtualHostBytes argumentsBytes deathsPerMessage`,
  'Only old records are forgotten, and messages are still accepted.': `duplicateIds duplicateIdsLength explicitIdsPerAddress
    xaHistoryBytes annotationsBytes allAnnotationsBytes`,
  'A command or the profile is refused with its name, before any client depends on it.': `users rules memberships operators
    managedQueues familiesPerUser groupsPerUser patternsPerOperator userNameBytes groupNameBytes ruleFilterBytes rulePatternBytes
    access ldap amqp.xaRecoveryUsers`,
  'It does not concern clients.': `enterprise store journal web log timing services addresses mail triggers
    archives forwards repositories swaps synchronisation`,
};

const KEYS = [...LIMIT_OPTIONS.keys(), ...Object.keys(LIMITS)];
const NAMED = [
  ...RAISED_LIMITS.map(([section, key]) => `${section}.${key}`),
  ...REPORTED_LIMITS.flatMap(({ limits }) => limits),
  ...Object.values(REASONS).flatMap((names) => names.split(/\s+/)),
];
const covers = (name: string, key: string): boolean => key === name || key.startsWith(`${name}.`);

test('each limit has a row or a reason, and these name only limits that exist', () => {
  expect(
    KEYS.filter((key) => !NAMED.some((name) => covers(name, key))),
    'add a row to src/setup/activemq/limits.ts, or a reason here',
  ).toEqual([]);
  expect(NAMED.filter((name) => !KEYS.some((key) => covers(name, key)))).toEqual([]);
});

test('the report ends with the limits of the protocols that the site uses', async () => {
  const commonOf = async (uri: string) =>
    (await imported(connectorsXml(uri))).report.differences.join('\n').split('The same for every site:')[1];
  expect(await commonOf('tcp://0.0.0.0:1')).toMatch(
    /^(?![^]*retained)[^]*a transaction is rolled back above 100,000 messages, 32 MiB/,
  );
  expect(await commonOf('mqtt://0.0.0.0:1')).toContain('retained messages are refused above 1,000,000');
});
