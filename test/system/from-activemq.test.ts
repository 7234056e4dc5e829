/**
 * The whole migration with Debian's ActiveMQ: import, rehearsal, the move through a kill, and the way back. Source:
 * docs/setup/from-activemq.md.
 *
 * @module-tag long
 */
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { otherServer, SERVERS } from '../../src/base/index.ts';
import {
  authorizationXml,
  CERTIFICATE_MODULE,
  connectorsXml,
  policiesXml,
  PROPERTIES_MODULE,
  virtualXml,
  writeConf,
} from '../support/activemq-conf.ts';
import { freePorts } from '../support/free-ports.ts';
import {
  ActiveMqSite,
  bodies,
  filledQueues,
  runMove,
  siteXml,
  startMove,
} from '../support/processes/activemq-site.ts';
import { freshPair } from '../support/processes/traffic.ts';

const run = promisify(execFile);
const STORE_PASSWORD = 'store-secret';
const ORDERS = 1_200;
const SUBJECTS = {
  broker: 'CN=localhost',
  admin: 'CN=admin, OU=Operations, O=Example',
  press: 'CN=press, OU=Plant, O=Example',
  stranger: 'CN=press, OU=Elsewhere, O=Example',
};

const entry = (destination: string, read: string, write = read): string =>
  `<authorizationEntry ${destination} read="${read}" write="${write}" admin="${read},${write}"/>`;

const BROKER = [
  virtualXml(`<virtualTopic name="Events.>" prefix="Team.*."/>
    <compositeTopic name="sales" forwardOnly="false"><forwardTo><queue physicalName="orders.audit"/></forwardTo></compositeTopic>`),
  policiesXml(`<policyEntry queue=">" memoryLimit="1mb"/>
    <policyEntry queue="invoices.>"><deadLetterStrategy><individualDeadLetterStrategy queuePrefix="" queueSuffix=".dead"/></deadLetterStrategy></policyEntry>`),
  '<destinations><queue physicalName="orders.audit"/></destinations>',
  '<persistenceAdapter><kahaDB directory="${activemq.conf}/kahadb" journalMaxFileLength="4mb"/></persistenceAdapter>',
  '<plugins><jaasDualAuthenticationPlugin configuration="passwords" sslConfiguration="certificates"/>',
  authorizationXml(
    [
      ...['queue=">"', 'topic=">"'].map((all) => entry(all, 'admins')),
      ...['queue="orders.>"', 'queue="invoices.*"'].map((one) => entry(one, 'shop')),
      ...['topic="prices.>"', 'topic="Events.>"', 'topic="sales"'].map((one) =>
        entry(one, 'shop,plant', 'plant'),
      ),
      ...['queue="orders.audit"', 'queue="Team.>"'].map((one) => entry(one, 'shop', 'shop,plant')),
      entry('topic="ActiveMQ.Advisory.>"', 'shop,plant'),
    ].join('\n'),
  ),
  '</plugins>',
  `<sslContext><sslContext keyStore="\${activemq.conf}/broker.ks" keyStorePassword="\${store.password}"
    trustStore="\${activemq.conf}/all.ts" trustStorePassword="\${store.password}"/></sslContext>`,
  connectorsXml('tcp://127.0.0.1:${plain.port}', 'ssl://127.0.0.1:${tls.port}?needClientAuth=true'),
].join('\n');

/** The trust store has all certificates, so only its subject keeps the stranger out. */
async function prepareSite(port: number) {
  const conf = await writeConf({
    'activemq.xml': siteXml(
      BROKER,
      'populateJMSXUserID="true" useAuthenticatedPrincipalForJMSXUserID="true" dataDirectory="${activemq.conf}/data"',
      `<bean class="org.springframework.beans.factory.config.PropertyPlaceholderConfigurer">
        <property name="locations"><value>file:\${activemq.conf}/site.properties</value></property></bean>`,
    ),
    'site.properties': `plain.port=${port}\ntls.port=${port + 1}\nstore.password=${STORE_PASSWORD}\n`,
    'login.config': `passwords { ${PROPERTIES_MODULE} };\ncertificates { ${CERTIFICATE_MODULE} };\n`,
    'users.properties': 'ann=ann-secret\nbob=bob-secret\n',
    'subjects.properties': `admin=${SUBJECTS.admin}\npress=${SUBJECTS.press}\n`,
    'groups.properties': 'admins=admin\nshop=ann,bob\nplant=press\n',
  });
  const site = new ActiveMqSite(conf);
  await Promise.all(
    Object.entries(SUBJECTS).map(([name, subject]) =>
      run('keytool', [
        ...[
          '-J-XX:TieredStopAtLevel=1',
          '-genkeypair',
          '-keystore',
          join(conf, `${name}.ks`),
          '-storetype',
          'JKS',
        ],
        ...['-alias', name, '-dname', subject, '-keyalg', 'EC', '-ext', 'san=ip:127.0.0.1'],
        ...['-storepass', STORE_PASSWORD, '-keypass', STORE_PASSWORD],
      ]),
    ),
  );
  await site.step('trust', conf, { names: Object.keys(SUBJECTS).join(), storePassword: STORE_PASSWORD });
  return { conf, site };
}

test('a site moves to a pair through kill -9, works there with its logins and certificates, and moves back', async () => {
  const port = await freePorts(6);
  const [{ conf, site }, pair] = await Promise.all([
    prepareSite(port),
    freshPair(['access.jmsxUserIdTrusted=admin']),
  ]);
  const started = site.step('broker', join(conf, 'activemq.xml'));
  const made = join(pair.home, 'made');
  pair.usesListenersOfProfile = true;
  const importer = [pair.hosts.primary.main, 'import', 'activemq', conf, '--directory', made];
  await run(process.execPath, importer, { env: pair.environment });
  for (const [n, name] of SERVERS.entries()) {
    pair.serverSettings[name].push(
      `listeners.openwire.port=${port + 2 + 2 * n}`,
      `listeners.openwires.port=${port + 3 + 2 * n}`,
    );
    pair.start(name, ['--profile', made]);
  }
  const [{ active }] = await Promise.all([pair.waitUntilProtected(), started]);
  const added = await pair.run('access add', active, [join(made, 'access.yaml'), '--profile', made]);
  expect(added.code, added.output).toBe(0);

  const urlOf = (scheme: string, ...ports: number[]): string =>
    `failover:(${ports.map((one) => `${scheme}://127.0.0.1:${one + Number(scheme === 'ssl')}`).join()})?maxReconnectAttempts=3`;
  const [ofActiveMq, ofPair] = [[port], [port + 2, port + 4]];
  const stores = (name: string) => ({ keyStore: join(conf, `${name}.ks`), trustStore: join(conf, 'all.ts') });
  const withPassword = (at: number[], user: string, more = {}) =>
    site.step('connect', urlOf('tcp', ...at), { user, password: `${user}-secret`, ...more });
  const withCertificate = (at: number[], name: string) =>
    site.step('connect', urlOf('ssl', ...at), { ...stores(name), storePassword: STORE_PASSWORD });
  const north = { durable: 'north', selector: "JMSXGroupID = 'north'" };

  // The programs leave a backlog of each kind.
  await withPassword(ofActiveMq, 'bob', { clientId: 'reports' });
  await site.step('receive', 'topic://prices.>', { durable: 'all' });
  await withPassword(ofActiveMq, 'ann', { clientId: 'billing' });
  await site.step('receive', 'topic://prices.>', north);
  for (const queue of ['Team.crm.Events.new', 'Team.idle.Events.old', 'Team.all.Events.>'])
    await site.step('receive', queue);
  const orders = await site.step('send', 'orders', { count: ORDERS, size: 600, ttl: 3_600_000, show: true });
  await site.step('send', 'orders.web', { count: 6, mixed: true, JMSXGroupID: 'web' });
  await site.step('send', 'orders.web', { priority: 9, last: 'urgent' });
  const web = await site.step('browse', 'orders.web');
  for (const queue of ['orders.failing', 'invoices.failing']) {
    await site.step('send', queue, { last: queue });
    await site.step('reject', queue, { count: 1 });
  }
  await withCertificate(ofActiveMq, 'press');
  const prices = await site.step('send', 'topic://prices.tin', {
    count: 3,
    JMSXGroupID: 'north',
    show: true,
  });
  await site.step('send', 'topic://prices.zinc', { JMSXGroupID: 'south', last: 'south' });
  await site.step('send', 'topic://Events.new', { count: 2 });
  await site.step('send', 'topic://sales');
  await withPassword(ofActiveMq, 'ann');
  await site.step('reject', 'Team.crm.Events.new', { count: 2 });
  await withCertificate(ofActiveMq, 'press');
  await site.step('send', 'topic://Events.new', { count: 2 });
  await withPassword(ofActiveMq, 'ann');
  const dueAt = Date.now() + 3_600_000;
  await site.step('send', 'orders.later', { AMQ_SCHEDULED_DELAY: 3_600_000 });
  await site.step('close', 'all');

  const login = { ...stores('admin'), keyStorePassword: STORE_PASSWORD, trustStorePassword: STORE_PASSWORD };
  const file = {
    ...parse(await readFile(join(made, 'move.yaml'), 'utf8')),
    activemq: { url: urlOf('ssl', ...ofActiveMq), ...login },
    lockstep: { url: urlOf('ssl', ...ofPair), ...login, trustStore: join(pair.home, 'made', 'broker.crt') },
    jmx: site.jmx,
    subscriptions: [
      { clientId: 'billing', name: 'north', user: 'ann' },
      { clientId: 'reports', name: 'all', user: 'bob' },
    ],
  };
  const closed = { ...file, activemq: { ...file.activemq, trustStorePassword: undefined } };
  expect((await runMove(pair, closed, '--profile', made)).output).toMatch(
    /activemq\.trustStore: .*PKCS#12 needs trustStorePassword/,
  );
  expect(
    (
      await runMove(
        pair,
        { ...file, deadLetters: [], queues: ['invoices.>'] },
        '--dry-run',
        '--profile',
        made,
      )
    ).output,
  ).toMatch(
    /failing\.dead has former dead letters[^]*from the queue invoices\.failing\.dead to invoices\.failing\.dead/,
  );
  const rehearsal = await runMove(pair, file, '--dry-run', '--profile', made);
  expect(rehearsal.code, rehearsal.output).toBe(0);
  expect(rehearsal.output).toMatch(/^would move 3 messages from the subscription north of billing/m);
  expect(rehearsal.output).toMatch(
    /^would move 1,200 messages from the queue orders [^]*^A move would take 1,226 /m,
  );
  expect(await filledQueues(pair, active)).toEqual({});

  const moving = await startMove(pair, file, '--profile', made);
  await pair.until('the first orders', async () => (await filledQueues(pair, active))['orders'] ?? null);
  pair.server(active).kill('SIGKILL');
  const [{ code, output }, survivor] = [await moving.result, otherServer(active)];
  expect(code, output).toBe(0);
  expect(output).toMatch(
    /^lost the connection to the pair[^]*^Moved 1,226 messages to the pair\. The counts agree/m,
  );
  expect(output + rehearsal.output).not.toContain('secret');
  expect(await filledQueues(pair, survivor)).toEqual({
    orders: [ORDERS, 0],
    'orders.web': [7, 0],
    'orders.audit': [1, 0],
    'orders.later': [1, 0],
    'ActiveMQ.DLQ': [3, 3],
    'invoices.failing.dead': [1, 1],
    'Team.crm.Events.new': [2, 0],
    'Team.all.Events.>': [4, 0],
    'subscription#billing#north': [3, 0],
    'subscription#reports#all': [4, 0],
  });
  const exported = await pair.run('queue export orders.later --on', survivor, ['--profile', made]);
  const deliverAt = Date.parse(/"deliverAt":"(.*?)"/.exec(exported.output)?.[1] ?? '');
  expect(Math.abs(deliverAt - dueAt)).toBeLessThan(3_000);
  for (const name of ['orders.failing', 'invoices.failing.dead'])
    await pair.client(survivor).post('/declared-queues', { type: 'return', name });

  const wanted = { clientId: 'reports', name: 'all', topic: 'prices.>', selector: null, isNoLocal: false };
  for (const [change, why] of [
    [{ user: 'eve' }, /does not exist/],
    [{ user: null }, /no rule allows/],
    [{ user: 'ann' }, /another user\. .*queue export.*clients unsubscribe/],
    [{ user: 'bob', selector: 'n = 1' }, /another topic or selector/],
  ] as const)
    expect(await pair.client(survivor).post('/subscriptions', { ...wanted, ...change })).toMatchObject({
      why: expect.stringMatching(why),
    });

  // The same programs work with the pair.
  await expect(withCertificate(ofPair, 'stranger')).rejects.toThrow(/LS_JMS_LOGIN/);
  await withCertificate(ofPair, 'press');
  for (const topic of ['Events.old', 'sales']) await site.step('send', `topic://${topic}`);
  await site.step('send', 'topic://prices.zinc', { JMSXGroupID: 'south' });
  await expect(site.step('send', 'orders')).rejects.toThrow(/LS_AMQP_DENIED/);
  await expect(withPassword(ofPair, 'bob', { clientId: 'billing' })).rejects.toThrow(/another user/);
  await withPassword(ofPair, 'ann', { clientId: 'billing' });
  const sentBy = (user: string, lines: readonly string[]) => lines.map((line) => line.replace(/null$/, user));
  expect(await site.step('receive', 'topic://prices.>', { ...north, count: 3 })).toEqual(
    sentBy('press', prices),
  );
  expect(await site.step('receive', 'orders.web', { count: 7 })).toEqual(web);
  expect(await site.step('receive', 'Team.idle.Events.old', { count: 1 })).toHaveLength(1);
  expect(await site.step('receive', 'orders.audit', { count: 2 })).toHaveLength(2);
  for (const queue of ['orders.failing', 'invoices.failing'])
    expect(await site.step('receive', queue, { count: 1 })).toEqual([
      expect.stringMatching(`^${queue}0 to=queue://${queue} .*dlqDeliveryFailureCause`),
    ]);
  await site.step('send', 'invoices.failing');
  await site.step('reject', 'invoices.failing', { count: 1 });
  await withPassword(ofPair, 'bob', { clientId: 'reports' });
  const all = await site.step('receive', 'topic://prices.>', { durable: 'all', count: 5 });
  expect(bodies(all)).toEqual(['m0', 'm1', 'm2', 'south0', 'm0']);

  const back = await runMove(pair, file, '--back', '--profile', made);
  expect(back.code, back.output).toBe(5);
  expect(back.output).toMatch(
    /^not complete: the queue orders\.later\n {2}it keeps 1 message\. They are delayed/m,
  );
  expect(await filledQueues(pair, survivor)).toEqual({ 'orders.later': [1, 0] });
  await withCertificate(ofActiveMq, 'admin');
  expect(await site.step('receive', 'orders', { count: ORDERS })).toEqual(sentBy('admin', orders));
  expect(await site.step('browse', 'ActiveMQ.DLQ')).toHaveLength(2);
  expect(await site.step('browse', 'invoices.failing.dead')).toEqual([
    expect.stringContaining('dlqDeliveryFailureCause'),
  ]);
});
