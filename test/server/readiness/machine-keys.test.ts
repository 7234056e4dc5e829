/** Each key with a text has a row in the table of machine keys, or a reason why it needs none. */
import { expect, test } from 'vitest';
import { MACHINE_KEYS } from '../../../src/server/readiness/machine-keys.ts';
import { ALL_OPTIONS } from '../../system/limits/options.ts';

const REASONS: Readonly<Record<string, readonly string[]>> = {
  'It is a name, a topic or a text, and means the same on any machine.': [
    ...['pair.name', 'listeners.*.path', 'listeners.more.*.path', 'listeners.more.*.topicPrefix'],
    ...['access.anonymousName', 'access.certificateUsers.*.subjects', 'access.jmsxUserIdTrusted'],
    ...[
      'ldap.bindDn',
      'ldap.base',
      'ldap.nameAttribute',
      'ldap.userFilter',
      'ldap.domains',
      'ldap.groupBase',
    ],
    ...['ldap.roles.*', 'ldap.queues.*.read', 'ldap.queues.*.manage'],
    ...['services.*.topic', 'services.*.needs', 'registry.name', 'mail.user', 'mail.from'],
    ...['triggers.*.email.*', 'triggers.*.webhook.text', 'triggers.*.message.*'],
    ...['amqp.xaRecoveryUsers', 'queues.*.from', 'virtualTopics.*.prefixes'],
    ...['amqp.virtualHosts', 'queues.*.deadLetterExchange', 'queues.*.deadLetterRoutingKey'],
    ...['queueSettings.*.deadLetterExchange', 'queueSettings.*.deadLetterRoutingKey'],
    ...['queues.*.deadLetterQueue', 'queueSettings.*.deadLetterQueue'],
    ...[
      'forwards.*.from',
      'forwards.*.topic',
      'forwards.*.user',
      'forwards.*.sql.table',
      'forwards.*.back.*',
    ],
    ...['forwards.*.mqtt.clientId', 'forwards.*.mqtt.alpn', 'forwards.*.mqtt.status'],
    ...[
      'forwards.*.amqp.address',
      'forwards.*.amqp.virtualHost',
      'forwards.*.fetch.from',
      'forwards.*.fetch.queue',
    ],
    'archives.*.trailExcludes',
    ...['repositories.*.ignore', 'repositories.*.swap', 'repositories.*.swapIn', 'swaps.*.*'],
  ],
  'A server does not start, or does not join, with a wrong one.': [
    'archives.*.secret',
    ...['pair.secret', 'pair.otherSecret', 'tls.keyPassphrase', 'listeners.more.*.keyPassphrase'],
  ],
  'It is used only at the start, and a takeover does not need it.': [
    ...['enterprise.primaryUrl', 'enterprise.backupUrls', 'enterprise.secret'],
  ],
  'It is for operators, and the standby uses it as the active server does.': [
    ...['admin.host', 'web.host', 'web.address', 'web.proxies', 'peer.webAddress', 'log.file'],
  ],
  'Only clients connect to it, and a proxy or NAT may be between them and the server.': [
    'listeners.more.*.failover',
  ],
};

const KEYS = [...ALL_OPTIONS]
  .filter(([, { kind }]) => kind === 'text' || kind === 'list')
  .map(([key]) => key);
const PATTERNS = [...Object.keys(MACHINE_KEYS), ...Object.values(REASONS).flat()];

function matches(pattern: string, key: string): boolean {
  const [wanted, parts] = [pattern.split('.'), key.split('.')];
  return wanted.length === parts.length && wanted.every((part, n) => part === '*' || part === parts[n]);
}

test('each key with a text has a row or a reason', () => {
  const missing = KEYS.filter((key) => !PATTERNS.some((pattern) => matches(pattern, key)));
  expect(missing, 'add a row to src/server/readiness/machine-keys.ts, or a reason here').toEqual([]);
});

test('rows and reasons name only keys that exist', () => {
  expect(PATTERNS.filter((pattern) => !KEYS.some((key) => matches(pattern, key)))).toEqual([]);
});
