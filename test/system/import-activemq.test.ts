/**
 * A pair from `lockstep import activemq` behaves as the old broker did. Source: docs/setup/from-activemq.md.
 *
 * @module-tag integration
 */
import { execFile } from 'node:child_process';
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { connect } from 'node:tls';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { importActiveMq } from '../../src/setup/index.ts';
import {
  authorizationXml,
  brokerXml,
  CERTIFICATE_MODULE,
  connectorsXml,
  policiesXml,
  virtualXml,
  writeConf,
} from '../support/activemq-conf.ts';
import { importedPair } from '../support/processes/imported-pair.ts';
import { StompSocket } from '../support/processes/stomp-socket.ts';
import { BASE, passwordOf, Slapd } from '../support/servers/slapd.ts';

const STOMP = connectorsXml('stomp://127.0.0.1:61613');
const login = (name: string) => ({ 'accept-version': '1.2', login: name, passcode: `${name}-password` });

test('names go unchecked, memoryLimit is no capacity, virtual topics collect, and messages keep their order or expire into dead letters', async () => {
  const inside = [
    policiesXml('<policyEntry queue=">" memoryLimit="1mb"/>'),
    '<destinations><queue physicalName="Readers.crm.VirtualTopic.events"/></destinations>',
    virtualXml(`<virtualTopic name="VirtualTopic.>" prefix="Readers.*."/>
      <compositeTopic name="prices.>"><forwardTo><queue physicalName="audit"/></forwardTo></compositeTopic>`),
    STOMP,
  ];
  const { pair, active, port } = await importedPair(
    await writeConf({ 'activemq.xml': brokerXml(inside.join('')) }),
    'stomp',
  );
  const client = await StompSocket.connect(port, login('unchecked'));
  const send = async (destination: string, body = '', headers = {}): Promise<void> =>
    expect(await client.ask('SEND', { destination, persistent: 'true', ...headers }, body)).toBe(true);
  for (let n = 0; n < 20; n += 1) await send('/queue/large', 'x'.repeat(100_000));
  await send('/topic/VirtualTopic.events');
  await send('/topic/prices.tin');
  await send('/queue/late', '', { expiration: 100 });
  for (const priority of [1, 9]) await send('/queue/ordered', `priority ${priority}`, { priority });
  await client.ask('SUBSCRIBE', { destination: '/queue/ordered', id: 1 });
  await client.until(({ body }) => body === 'priority 9');
  expect(client.frames.flatMap(({ body }) => (body === '' ? [] : body))).toEqual([
    'priority 1',
    'priority 9',
  ]);
  const counts = await pair.until('a dead letter', async () => {
    const { queues } = await pair.client(active).get('/declared-queues', {});
    return queues.some(({ name, deadLetters }) => name === 'ActiveMQ.DLQ' && deadLetters === 1)
      ? queues
      : null;
  });
  expect(Object.fromEntries(counts.map(({ name, messages }) => [name, messages]))).toMatchObject({
    large: 20,
    'Readers.crm.VirtualTopic.events': 1,
    audit: 1,
    late: 0,
  });
});

test('orders.> includes orders but no dead letters, and invoices.* is one segment', async () => {
  const plugins = `<plugins><simpleAuthenticationPlugin><users><authenticationUser username="ann" password="ann-password" groups="shop"/></users></simpleAuthenticationPlugin>
    ${authorizationXml('<authorizationEntry queue="orders.>,invoices.*" write="shop" admin="shop"/>')}</plugins>`;
  const { port } = await importedPair(
    await writeConf({ 'activemq.xml': brokerXml(plugins + STOMP) }),
    'stomp',
  );
  const allowed: string[] = [];
  for (const name of [
    'orders',
    'orders.new.eu',
    'DLQ.orders.new',
    'invoices',
    'invoices.eu',
    'invoices.hr.salaries',
  ])
    if (await (await StompSocket.connect(port, login('ann'))).ask('SEND', { destination: `/queue/${name}` }))
      allowed.push(name);
  expect(allowed).toEqual(['orders', 'orders.new.eu', 'invoices.eu']);
});

test('accounts of the directory log in, and have the permissions of their groups', async () => {
  const slapd = await Slapd.create();
  const { bindDn, base, caFile } = slapd.settings;
  const entry = '<authorizationEntry queue="orders.>" write="orders" admin="orders"/>';
  const conf = await writeConf({
    'activemq.xml': brokerXml(
      `<plugins><jaasAuthenticationPlugin/>${authorizationXml(entry)}</plugins>${STOMP}`,
    ),
    'login.config': `activemq-domain { org.apache.activemq.jaas.LDAPLoginModule required connectionURL="${slapd.urls.ldap}"
      connectionUsername="${bindDn}" connectionPassword="${passwordOf('lockstep')}" userBase="${base}" userSearchMatching="(&(objectClass=*)(uid={0}))"
      roleBase="ou=groups,${BASE}" roleName=cn roleSearchMatching="(member={0})"; };`,
  });
  const { port } = await importedPair(conf, 'stomp', [`ldap.caFile=${caFile}`]);
  const maySend = async (name: string): Promise<boolean> =>
    (await StompSocket.connect(port, { ...login(name), passcode: passwordOf(name) })).ask('SEND', {
      destination: '/queue/orders',
    });
  expect([await maySend('ann'), await maySend('bob')]).toEqual([true, false]);
});

const PASSWORD = 'store-secret';

const keytool = (directory: string, store: string, ...args: string[]): Promise<unknown> =>
  promisify(execFile)(
    'keytool',
    ['-J-XX:TieredStopAtLevel=1', '-noprompt', '-keystore', store, '-storepass', PASSWORD, ...args],
    { cwd: directory },
  );
const newKey = (directory: string, store: string, subject: string, ...args: string[]): Promise<unknown> =>
  keytool(directory, store, '-genkeypair', '-keyalg', 'EC', '-alias', store, '-dname', subject, ...args);

test('clients log in with their whole subject, and trust the certificate of the old broker', async () => {
  const conf = await writeConf({
    'activemq.xml': brokerXml(`<plugins><jaasCertificateAuthenticationPlugin/></plugins>
      <sslContext><sslContext keyStore="file:/elsewhere/broker.p12" keyStorePassword="${PASSWORD}" trustStore="trust.jks" trustStorePassword="${PASSWORD}"/></sslContext>
      ${connectorsXml('stomp+ssl://127.0.0.1:61612?needClientAuth=true')}`),
    'login.config': `activemq-domain { ${CERTIFICATE_MODULE} };`,
    'subjects.properties': 'press=CN=ann, OU=Shop, O=Example',
    'groups.properties': '',
  });
  await Promise.all([
    newKey(conf, 'broker.p12', 'CN=localhost'),
    ...['Shop', 'Other'].map((unit) => newKey(conf, unit, `CN=ann, OU=${unit}, O=Example`)),
  ]);
  for (const unit of ['Shop', 'Other'])
    await keytool(
      conf,
      'trust.jks',
      '-importkeystore',
      '-srckeystore',
      unit,
      '-srcstorepass',
      PASSWORD,
      '-deststoretype',
      'JKS',
    );
  const { port, made, output } = await importedPair(conf, 'stomps');
  const ca = await readFile(join(made, 'broker.crt'));
  const answerFor = async (unit: string): Promise<string> => {
    const socket = connect({
      host: '127.0.0.1',
      servername: 'localhost',
      port,
      ca,
      pfx: await readFile(join(conf, unit)),
      passphrase: PASSWORD,
    });
    onTestFinished(() => void socket.destroy());
    socket.write('CONNECT\naccept-version:1.2\n\n\0');
    return new Promise((resolve, reject) =>
      socket.once('data', (bytes: Buffer) => resolve(bytes.toString())).on('error', reject),
    );
  };
  expect([await answerFor('Shop'), await answerFor('Other')]).toEqual([
    expect.stringMatching(/^CONNECTED/),
    expect.stringMatching(/^ERROR/),
  ]);
  expect((await stat(join(made, 'broker.key'))).mode & 0o777).toBe(0o600);
  expect(output + (await readFile(join(made, 'report.txt'), 'utf8'))).not.toContain(PASSWORD);
});

test('a JKS needs no keytool, and a store that stays closed is reported', async () => {
  const conf = await writeConf({
    'activemq.xml': brokerXml(connectorsXml('ssl://0.0.0.0:61617')),
    'cut.jks': Buffer.from('feedfeed0000000200000001', 'hex'),
  });
  await Promise.all([
    newKey(conf, 'broker.jks', 'CN=broker', '-storetype', 'JKS', '-keypass', 'key-secret'),
    newKey(conf, 'broker.p12', 'CN=broker'),
    newKey(
      conf,
      'old.jks',
      'CN=old',
      '-storetype',
      'JKS',
      '-keypass',
      'key-secret',
      '-startdate',
      '2001/01/01',
    ),
  ]);
  const importWith = (store: string, password: string, PATH = '') =>
    importActiveMq(conf, {
      directory: conf,
      hasCertificate: false,
      environment: {
        PATH,
        ACTIVEMQ_SSL_OPTS: `-Djavax.net.ssl.keyStore=${store} -Djavax.net.ssl.keyStorePassword=${password}`,
      },
    });
  const [certificate = '', key = ''] = (await importWith('broker.jks', 'key-secret', conf)).files.map(
    ({ text }) => text,
  );
  expect(new X509Certificate(certificate).checkPrivateKey(createPrivateKey(key))).toBe(true);
  for (const [store, password, path, why] of [
    ['broker.jks', 'wrong', conf, 'it has no key that its password opens'],
    ['old.jks', 'key-secret', conf, 'the certificate of CN=old has expired on '],
    ['cut.jks', PASSWORD, conf, 'it is incomplete'],
    ['broker.p12', PASSWORD, conf, 'keytool was not found'],
    ['broker.p12', 'wrong', process.env['PATH'], "keytool can't open it"],
  ] as const)
    expect((await importWith(store, password, path)).report.whole).toContain(why);
});
