/** What ActiveMQ's connectors, destinations and policies become. Source: docs/setup/from-activemq.md. */
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { refusedKeys } from '../../../src/setup/profile-values.ts';
import { importActiveMq } from '../../../src/setup/index.ts';
import {
  authorizationXml,
  brokerXml,
  connectorsXml,
  policiesXml,
  virtualXml,
  writeConf,
} from '../../support/activemq-conf.ts';
import { imported, importedFiles } from './imported.ts';

const LOGINS =
  '<simpleAuthenticationPlugin><users><authenticationUser username="ann" password="her password" groups="desk"/></users></simpleAuthenticationPlugin>';

test("a broker without settings gets ActiveMQ's defaults", async () => {
  const { sections, access, rights } = await imported(
    connectorsXml('tcp://0.0.0.0:1?wireFormat.maxFrameSize=1048576'),
  );
  const limits = { sizeMax: '100000 GiB', messagesMax: 4_000_000_000 };
  expect(sections).toEqual({
    access: {
      anonymous: 'allow',
      temporaryRights: 'open',
      withoutRules: 'allow',
      anonymousName: '',
      passwordless: 'deny',
      certificateNames: 'ignore',
      virtualTopicRights: 'queue',
      jmsxUserId: 'sender',
    },
    tls: { clientCertificates: 'none' },
    amqp: { topicNames: 'activemq', messageSizeMax: 2 ** 20, transactionMessagesMax: 100_000 },
    stomp: { messageTypes: 'activemq' },
    queueSettings: {
      '*': {
        ...limits,
        whenFull: 'refuse',
        whenExpired: 'deadLetter',
        deadLetterQueue: 'ActiveMQ.DLQ',
        prioritizedMessages: false,
      },
      'DLQ.*': limits,
    },
    autoQueues: { countMax: 100_000, subscriptionsMax: 100_000, temporaryMax: 100_000, deleteAfter: 0 },
  });
  expect(access).toEqual({ users: [], members: [], rules: [] });
  expect(rights).toContain('Add no user until all programs have one');
});

test.each(['', '<transportConnectors><transportConnector name="openwire"/></transportConnectors>'])(
  'a file whose logins may be kept elsewhere opens nothing: %j',
  async (inside) => {
    const { sections, rights } = await imported(inside);
    expect([sections['access']?.['anonymous'], rights]).toEqual([
      'deny',
      expect.stringContaining('Amazon MQ'),
    ]);
  },
);

test('a slow subscriber is a possible loss unless ActiveMQ dropped its messages too', async () => {
  const limited = '<policyEntry topic=">"><pendingMessageLimitStrategy/></policyEntry>';
  expect((await imported(policiesXml(limited))).losses).toBe('');
  expect((await imported(policiesXml(`${limited}\n<policyEntry topic="images"/>`))).losses).toMatch(
    /:4: .*slow subscriber/,
  );
});

const SLOW = '<policyEntry topic=">"><pendingMessageLimitStrategy/></policyEntry>';
const strategyXml = (inside: string): string =>
  policiesXml(
    `${SLOW}<policyEntry queue=">"><deadLetterStrategy>${inside}</deadLetterStrategy></policyEntry>`,
  );
const pluginXml = (inside: string): string => `${policiesXml(SLOW)}<plugins>${inside}</plugins>`;

test.each([
  [strategyXml('<sharedDeadLetterStrategy/>'), '', []],
  [strategyXml('<sharedDeadLetterStrategy processExpired="false"/>'), '', ['whenExpired']],
  [strategyXml('<discarding/>'), '', ['whenExpired']],
  [pluginXml('<discardingDLQBrokerPlugin/>'), '', ['whenExpired']],
  [pluginXml('<discardingDLQBrokerPlugin dropAll="false"/>'), '', []],
  [pluginXml('<timeStampingBrokerPlugin zeroExpirationOverride="60000"/>'), '', ['timeToLive']],
  [policiesXml(SLOW), 'offlineDurableSubscriberTimeout="60000"', ['sessionExpiryMax']],
])(
  'only a policy that the file states drops messages, and it is among the losses: %#',
  async (inside, attributes, keys) => {
    const { sections, losses } = await imported(inside, attributes);
    const dropping = /\w+(?=":"drop)|timeToLive|ageMax|\w+ExpiryMax/g;
    expect([...new Set(JSON.stringify(sections).match(dropping))]).toEqual(keys);
    for (const key of keys) expect(losses).toContain(key);
  },
);

test('the report says what the move will lack', async () => {
  const lacks = async (uri: string, queue: string): Promise<string[]> => {
    const entry = `<authorizationEntry queue="${queue}" read="*" write="*" admin="*"/>`;
    const { losses } = await imported(
      `${connectorsXml(uri)}<plugins>${LOGINS}${authorizationXml(entry)}</plugins>`,
    );
    return losses.match(/needs OpenWire|retained|restart ActiveMQ/g) ?? [];
  };
  expect(await lacks('tcp://0.0.0.0:1', '>')).toEqual([]);
  expect(await lacks('mqtt://0.0.0.0:1', 'shop.>')).toEqual(['needs OpenWire', 'retained']);
  expect(await lacks('tcp://0.0.0.0:1', 'shop.orders')).toEqual(['restart ActiveMQ']);
});

test('the file of the move has a queue for receipts that one user may use, and the names of dead letters', async () => {
  const entries = `<authorizationEntry queue="hr.>" read="hr" write="shop" admin="shop"/>
    <authorizationEntry queue="shop.>" read="shop" write="shop"/><authorizationEntry queue="*.eu.*" admin="shop"/>`;
  const policy = (queue: string, strategy: string): string =>
    `<policyEntry queue="${queue}"><deadLetterStrategy>${strategy}</deadLetterStrategy></policyEntry>`;
  const { moveFile, losses, differences } = await imported(
    `<plugins>${LOGINS.replace('desk', 'shop')}${authorizationXml(entries)}</plugins>${policiesXml(
      policy('shop.>', '<individualDeadLetterStrategy queuePrefix="DLQ_"/>') +
        policy(
          '>',
          '<sharedDeadLetterStrategy><deadLetterQueue><queue physicalName="failed"/></deadLetterQueue></sharedDeadLetterStrategy>',
        ),
    )}`,
    'useJmx="false" schedulerSupport="true"',
  );
  expect(parse(moveFile)).toMatchObject({
    receipts: 'shop.eu.lockstep-move',
    deadLetters: [{ of: 'shop.>', prefix: 'DLQ_', suffix: '' }, 'failed'],
  });
  expect(differences).toMatch(/needs --unchecked[^]*Run it as ann/);
  expect(losses).toMatch(/can't list the queues[^]*read ActiveMQ\.DLQ[^]*Scheduler\.Management/);
});

test("the move's permissions are checked for users, whatever groups they come from", async () => {
  const reportFor = async (groups: Readonly<Record<string, string>>, more = '') => {
    const users = Object.entries(groups).map(
      ([name, of]) => `<authenticationUser username="${name}" password="a password" groups="${of}"/>`,
    );
    const entries = `<authorizationEntry queue="lockstep.>" read="r" write="w" admin="a"/>
      <authorizationEntry queue="ActiveMQ.DLQ" read="audit"/>`;
    const logins = `<simpleAuthenticationPlugin><users>${users.join('')}</users></simpleAuthenticationPlugin>`;
    return imported(`${policiesXml(SLOW)}<plugins>${logins}${more || authorizationXml(entries)}</plugins>`);
  };
  const able = await reportFor({ bob: 'r,w', ann: 'r,w,a,audit' });
  expect([able.losses, able.report.whole]).toEqual(['', expect.stringContaining('if it runs as ann')]);
  expect((await reportFor({ ann: 'r,w,a', bob: 'audit' })).losses).toMatch(
    /: ann may not read ActiveMQ.DLQ[^\n]*$/,
  );
  expect((await reportFor({ ann: 'r,w', bob: 'a' })).losses).toMatch(
    /no imported user may read ActiveMQ.DLQ[^]*restart ActiveMQ/,
  );
  const ldap = '<authorizationPlugin><map><cachedLDAPAuthorizationMap/></map></authorizationPlugin>';
  const unknown = await reportFor({ ann: 'r' }, ldap);
  expect([unknown.losses, unknown.differences]).toEqual([
    '',
    expect.stringContaining('does not know the permissions'),
  ]);
});

const STRATEGIES = [
  '<sharedDeadLetterStrategy/>',
  '<sharedDeadLetterStrategy processExpired="false"/>',
  '<individualDeadLetterStrategy/>',
  '<discarding/>',
];
const PLUGINS = [
  '',
  '<discardingDLQBrokerPlugin/>',
  '<discardingDLQBrokerPlugin dropAll="false" dropOnly="pings"/>',
];

test.each(STRATEGIES.flatMap((strategy) => PLUGINS.map((plugin) => [strategy, plugin])))(
  'the remarks on %s beside "%s" say what the profile has',
  async (strategy, plugin) => {
    const { sections, report } = await imported(`${strategyXml(strategy)}<plugins>${plugin}</plugins>`);
    const { whenExpired, deadLetterQueue } = sections['queueSettings']['*'];
    const said = (key: string): string[] => [
      ...new Set(
        Array.from(report.whole.matchAll(new RegExp(`${key}: ([^\\s)]+)`, 'g')), ([, value]) => value),
      ),
    ];
    expect(said('whenExpired')).toEqual([whenExpired]);
    expect([deadLetterQueue]).toEqual(expect.arrayContaining(said('deadLetterQueue')));
    if (whenExpired === 'drop')
      expect(report.whole).not.toMatch(/expired messages (become|as) dead letters/i);
  },
);

test('an entry whose settings no destination gets is not reported as translated', async () => {
  const { report } = await imported(
    policiesXml(`<policyEntry topic="prices.>" queuePrefetch="5">
      <deadLetterStrategy><individualDeadLetterStrategy processExpired="false"/></deadLetterStrategy></policyEntry>`),
  );
  expect(report.whole).not.toMatch(/whenExpired: drop|prefetchMax: 5|deadLetterQueue: ActiveMQ.DLQ.Queue/);
  expect(report.whole).toContain('dead letters are now in ActiveMQ.DLQ.');
});

test('the report names the anonymous access and the limits that the new profiles have', async () => {
  expect((await imported(connectorsXml('tcp://127.0.0.1:1'))).rights).toContain('access.anonymous: loopback');
  expect((await imported(connectorsXml('tcp://0.0.0.0:1'))).rights).toContain('access.anonymous: allow');
  const { report } = await importActiveMq(await writeConf({ 'activemq.xml': brokerXml('') }), {
    ...{ directory: '/new', hasCertificate: false, environment: {} },
    profile: { mqtt: { subscriptionsMax: 77 }, durableSubscriptions: { deleteAfter: 60 } },
  });
  expect(report.whole).toMatch(/stays away too long[^]*and 77 consumers/);
});

test('the static queues of a network connector become forwards that are off, and the rest is reported', async () => {
  const { sections, files, losses, report } = await imported(
    `<networkConnectors>
      <networkConnector uri="masterslave:(ssl://ann:hunter2@a:61617?password=hunter2, ssl://b:61617)" userName="ann" password="hunter2" duplex="true">
        <staticallyIncludedDestinations><queue physicalName="ORDERS.EU,ORDERS-EU,stock.>,hr.pay"/><topic physicalName="prices"/></staticallyIncludedDestinations>
        <excludedDestinations><queue physicalName="hr.>"/></excludedDestinations>
      </networkConnector>
      <networkConnector uri="multicast://default"><staticallyIncludedDestinations><queue physicalName="a"/></staticallyIncludedDestinations></networkConnector>
    </networkConnectors>`,
  );
  const common = { enabled: false, to: ['amqps://a:5671', 'amqps://b:5671'], user: 'ann' };
  expect(sections['forwards']).toEqual({
    'bridge-orders-eu': {
      ...common,
      from: '$queue/ORDERS.EU',
      passwordFile: '/new/bridge-orders-eu-password',
    },
    'bridge-orders-eu-2': {
      ...common,
      from: '$queue/ORDERS-EU',
      passwordFile: '/new/bridge-orders-eu-2-password',
    },
  });
  expect(files.map(({ text }) => text)).toEqual(['hunter2\n', 'hunter2\n']);
  expect(losses).toMatch(
    /forwards\.bridge-orders-eu\.enabled: true[^]*queue stock\.> has no[^]*topic prices has no[^]*other destinations[^]*duplex[^]*:8: networkConnector: no messages pass/,
  );
  expect(report.whole).not.toContain('hunter2');
});

test('connectors become listeners, and their options limits', async () => {
  const limits = '?maximumConnections=100&wireFormat.maxFrameSize=1048576';
  const found = await imported(
    connectorsXml(
      `nio://0.0.0.0:1${limits}&odd=secret`,
      `auto+nio://localhost:2${limits}`,
      `mqtt+nio://10.0.0.7:3${limits}`,
      `ws://[::]:4${limits}`,
      'http://0.0.0.0:5',
      'vm://here',
    ),
  );
  expect(found.enabled).toEqual({
    openwire: { enabled: true, host: '0.0.0.0', port: 1 },
    mqtt: { enabled: true, host: '127.0.0.1', port: 3 },
    stompws: { enabled: true, host: '::', port: 4 },
  });
  expect(found.further).toEqual({ port2: { kind: 'openwire', host: '127.0.0.1', port: 2 } });
  expect(found.sections).toMatchObject({
    mqtt: { connectionsMax: 400, packetSizeMax: 2 ** 20 },
    amqp: { messageSizeMax: 2 ** 20 },
  });
  expect(found.losses).not.toContain('maxFrameSize');
  expect(found.rights).toContain(':5: transportConnector: it listened only on 10.0.0.7');
  expect(found.unknown).toContain(':3: uri: the option odd has');
  expect(found.differences).toMatch(/:4: .*only OpenWire[^]*:6: .*only STOMP[^]*:7: .*no http:/);
});

test("without its stores, a TLS connector uses the pair's certificate, unless it must check those of clients", async () => {
  const files = {
    'activemq.xml': brokerXml(
      connectorsXml('ssl://0.0.0.0:1', 'stomp+ssl://0.0.0.0:2?transport.needClientAuth=true'),
    ),
  };
  const { enabled, rights } = await importedFiles(files, {}, true);
  expect(Object.keys(enabled)).toEqual(['openwires']);
  expect(rights).toMatch(
    /clients must trust the pair's ca.crt[^]*port 2 was left out, because the trust store/,
  );
  expect((await importedFiles(files)).rights).toContain('port 1 was left out, because the key store');
});

test('a policy inherits nothing from a wider one, and memoryLimit limits no queue', async () => {
  const { sections, unneeded } = await imported(
    policiesXml(`<policyEntry queue=">" memoryLimit="1mb" prioritizedMessages="true"/>
      <policyEntry queue="ticks.>"><deadLetterStrategy><sharedDeadLetterStrategy processExpired="false"/></deadLetterStrategy></policyEntry>
      <policyEntry queue="ticks.kept"/>`) +
      '<systemUsage><systemUsage><storeUsage><storeUsage limit="2 gb"/></storeUsage></systemUsage></systemUsage>',
  );
  const [kept, dropped] = ['deadLetter', 'drop'].map((whenExpired) => ({
    whenExpired,
    deadLetterQueue: 'ActiveMQ.DLQ',
    prioritizedMessages: false,
  }));
  expect(sections['queueSettings']).toEqual({
    '*': expect.objectContaining({ sizeMax: '2 GiB', prioritizedMessages: true }),
    'DLQ.*': expect.objectContaining({ sizeMax: '2 GiB' }),
    'subscription#*': kept,
    ticks: dropped,
    'ticks.*': dropped,
    'ticks.kept': kept,
  });
  expect(unneeded).toContain(':3: memoryLimit');
});

test.each([
  ['<individualDeadLetterStrategy/>', 'ActiveMQ.DLQ.Queue.*'],
  ['<individualDeadLetterStrategy queuePrefix="DLQ."/>', 'DLQ.*'],
  ['<individualDeadLetterStrategy queuePrefix="" queueSuffix=".dead"/>', '*.dead'],
  ['<individualDeadLetterStrategy queuePrefix="a#"/>', 'DLQ.*'],
  [
    '<sharedDeadLetterStrategy><deadLetterQueue><queue physicalName="failed"/></deadLetterQueue></sharedDeadLetterStrategy>',
    'failed',
  ],
  ['<discarding/>', 'DLQ.*'],
])('%s keeps its dead letters in %s', async (strategy, deadLetterQueue) => {
  const { sections, unknown } = await imported(
    policiesXml(
      `<policyEntry queue=">" queuePrefetch="0"><deadLetterStrategy>${strategy}</deadLetterStrategy></policyEntry>`,
    ),
  );
  expect([sections['queueSettings'], unknown]).toMatchObject([
    { '*': { deadLetterQueue, prefetchMax: 1 }, 'subscription#*': { prefetchMax: 0 } },
    '',
  ]);
});

test.each([
  ['', [6, 20, '1 s', 1, '1 s']],
  [
    'maximumRedeliveries="-1" initialRedeliveryDelay="5000" redeliveryDelay="10000"',
    [65_535, 0, '5 s', 2, '10 s'],
  ],
  [
    'maximumRedeliveries="30" useExponentialBackOff="true" maximumRedeliveryDelay="60000"',
    [30, 31, '1 s', 5, '1 min'],
  ],
])('the redelivery policy "%s" becomes a backoff', async (attributes, values) => {
  const { sections, unknown } =
    await imported(`<plugins><timeStampingBrokerPlugin zeroExpirationOverride="86400000"/>
    <redeliveryPlugin fallbackToDeadLetter="true"><redeliveryPolicyMap><redeliveryPolicyMap><redeliveryPolicyEntries>
    <redeliveryPolicy queue="orders.>" ${attributes}/></redeliveryPolicyEntries></redeliveryPolicyMap></redeliveryPolicyMap></redeliveryPlugin></plugins>`);
  const patterns = sections['queueSettings'] as Record<string, Record<string, unknown>>;
  expect([Object.values(patterns['orders.*'] ?? {}), patterns['*']?.['timeToLive'], unknown]).toEqual([
    values,
    '1 d',
    '',
  ]);
  expect(await refusedKeys('queueSettings', patterns)).toEqual([]);
});

test('the report says how the retries differ for a killed worker, a NACK and a pattern', async () => {
  const { differences } =
    await imported(`<plugins><redeliveryPlugin><redeliveryPolicyMap><redeliveryPolicyMap>
    <redeliveryPolicyEntries><redeliveryPolicy queue="orders.*"/></redeliveryPolicyEntries>
    </redeliveryPolicyMap></redeliveryPolicyMap></redeliveryPlugin></plugins>`);
  for (const part of ['worker was killed', 'NACK', 'orders.* also gives'])
    expect(differences).toContain(part);
});

test.each([
  ['>', 'schedulePeriodForDestinationPurge="1000"', 300],
  ['>', '', 0],
  ['replies.>', 'schedulePeriodForDestinationPurge="1000"', 0],
])('inactive queues of %s with "%s" are deleted after %i s', async (pattern, attributes, deleteAfter) => {
  const entry = `<policyEntry queue="${pattern}" gcInactiveDestinations="true" inactiveTimoutBeforeGC="300000"/>`;
  expect((await imported(policiesXml(entry), attributes)).sections['autoQueues']).toMatchObject({
    deleteAfter,
  });
});

test('destinations become queues, and each target that gets no messages is a possible loss', async () => {
  const { sections, losses, differences } = await imported(
    `<destinations><queue physicalName="a, b"/><topic physicalName="t"/></destinations>${virtualXml(`
      <virtualTopic name="Events.>" prefix="Readers.*."/><virtualTopic name="Events.>"/>
      <virtualTopic name="Late.>" postfix=".*"/>
      <compositeTopic name="orders.*"><forwardTo><queue physicalName="a"/>
        <topic physicalName="copy"/>
        <filteredDestination selector="x = 1" queue="some"/></forwardTo></compositeTopic>
      <compositeQueue name="in"><forwardTo><queue physicalName="b"/></forwardTo></compositeQueue>`)}`,
  );
  expect(sections['queues']).toEqual({ a: { from: ['orders/+'] }, b: {} });
  expect(sections['virtualTopics']).toEqual({ 'Events.>': { prefixes: ['Readers.*.', 'Consumer.*.'] } });
  expect(losses.match(/:\d+: \w+/g)).toEqual([
    ':2: broker',
    ':5: virtualTopic',
    ':7: topic',
    ':8: filteredDestination',
    ':9: compositeQueue',
  ]);
  expect(differences).toContain('consumers of orders.* now get its messages');
});

test('the report starts with losses and permissions, has the line of each unknown setting, and no values', async () => {
  const { report, unknown } = await imported(
    `<destinationPolicy><policyMap><policyEntries><policyEntry queue=">"
      novel="hunter2"><novelty password="hunter2"/></policyEntry></policyEntries></policyMap></destinationPolicy>
    <networkConnectors><networkConnector uri="static:(tcp://ann:hunter2@other:61616)" password="hunter2"/></networkConnectors>`,
    'schedulerSupport="hunter2"',
  );
  expect(report.differences.filter((line) => /^\w/.test(line))).toEqual([
    'Messages can be lost or stay behind:',
    'Logins and permissions differ:',
    'Not understood, and not imported:',
    'Other differences:',
    'The same for every site:',
  ]);
  expect(report.differences[1]).toMatch(/^ {2}activemq.xml:2: broker: ActiveMQ kept everything/);
  expect(unknown.match(/:\d+: \w+/g)).toEqual([':2: schedulerSupport', ':4: novel', ':4: novelty']);
  expect(report.whole).not.toContain('hunter2');
});
