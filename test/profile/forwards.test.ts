/**
 * Forwards in a profile: what is accepted. Forwards that the other system would refuse are refused here, with their
 * line. Source: docs/features/forwards.md.
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { validateProfile, loadProfile, pairIssues, type Profile } from '../../src/profile/index.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

const HEAD = `server: primary
pair: { name: test, secret: not-for-anybody-else }
peer: { host: 127.0.0.1 }
lock: { file: share/lock.lck }
gateway: { host: 127.0.0.1 }
store: { path: store }
forwards:
`;

async function load(forwards: string, sets: readonly string[] = []): Promise<Profile> {
  const home = await scratchDirectory('forwards');
  const file = join(home, 'peer.yaml');
  await writeFile(file, HEAD + forwards);
  return loadProfile({ file, server: 'primary', home, sets, purpose: 'look' });
}

async function faults(forwards: string, purpose: 'look' | 'run' = 'look'): Promise<string> {
  const home = await scratchDirectory('forwards');
  const file = join(home, 'peer.yaml');
  await writeFile(file, HEAD + forwards);
  const found = await validateProfile({ file, server: 'primary', home, sets: [], purpose });
  return found.issues.map(({ where, text }) => `${where.replace(/^.*peer\.yaml:/, '')} ${text}`).join('\n');
}

test('a forward takes numbers, single topics and units as people write them', async () => {
  const { forwards } = await load(`  cloud:
    from: plant/#
    to: mqtts://a.example.com:8883
    topic: site7/{{topic}}
    ackTimeout: 45 s
    limits: { sizeMax: 2 GiB, ageMax: 3 d }
    mqtt: { version: 5, qos: 2, keepAlive: 60 s }
    back: { from: cmd/site7/#, qos: 1 }
  historian:
    from: [plant/+/+/value]
    to: [postgres://lockstep@db1.example.org/site, postgres://lockstep@db2.example.org:5433/site]
    sql: { table: history.readings, columns: { time: time, machine: level.3, value: json.value } }
  rest:
    from: plant/#
    to: https://api.example.org/messages?site=7
    http: { body: single }
`);
  expect(forwards['cloud']).toMatchObject({
    from: ['plant/#'],
    to: ['mqtts://a.example.com:8883'],
    ackTimeout: 45_000,
    limits: { messagesMax: 0, sizeMax: 2 * 1024 ** 3, ageMax: 3 * 86_400_000, full: 'refuse' },
    mqtt: { version: '5', qos: '2', keepAlive: 60_000, dialect: 'plain' },
    back: { from: ['cmd/site7/#'], topic: '{{topic}}', qos: '1' },
  });
  expect(forwards['historian']?.sql.columns).toEqual({
    time: 'time',
    machine: 'level.3',
    value: 'json.value',
  });
  expect(forwards['rest']?.http.body).toBe('single');
});

test('--set takes a whole section with numbers', async () => {
  const { forwards } = await load('  {}\n', [
    'forwards={ a: { from: "a/#", to: "mqtt://127.0.0.1:9", mqtt: { qos: 2, version: 5 } } }',
  ]);
  expect(forwards['a']?.mqtt).toMatchObject({ qos: '2', version: '5' });
});

const MQTT = 'from: a/#, to: "mqtt://b:1883"';
const TLS = 'from: a/#, to: "mqtts://b:8883"';
const SQL = 'from: a/#, to: "postgres://u@b/site"';
const HUB = `${TLS}, topic: "devices/d/messages/events/"`;

test.each([
  [
    'no address',
    'from: a/#',
    /^8:\d+ forwards\.x\.to: found nothing, expected an address, for example mqtts:/,
  ],
  ['no topics', 'to: "mqtt://b"', /forwards\.x\.from: found nothing, expected at least one topic filter/],
  [
    'no scheme',
    'from: a/#, to: "b.example.org:1883"',
    /found "b\.example\.org:1883", expected an address that starts with mqtt:\/\/, mqtts:\/\//,
  ],
  [
    'the scheme of another program',
    'from: a/#, to: "ssl://b:8883"',
    /found "ssl:\/\/b:8883", expected an address that starts with mqtts:\/\//,
  ],
  ['capital letters', 'from: a/#, to: "MQTT://b:1883"', /expected an address that starts with mqtt:\/\/$/],
  [
    'an unknown scheme',
    'from: a/#, to: "kafka://b:9092"',
    /starts with mqtt:\/\/, mqtts:\/\/, amqp:\/\/, amqps:\/\/, postgres:\/\/, http:\/\/ or https:/,
  ],
  [
    'a wrong port',
    'from: a/#, to: "mqtt://b:99999"',
    /expected mqtt:\/\/, a host and perhaps a port, for example mqtt:\/\/broker\.example\.org:1883/,
  ],
  ['a path of an MQTT broker', 'from: a/#, to: "mqtt://b:1883/mqtt"', /expected an address without a path/],
  [
    'a user in an MQTT address',
    'from: a/#, to: "mqtt://plant@b"',
    /expected an address without a user name\. Write it to the key user/,
  ],
  [
    'no database',
    'from: a/#, to: "postgres://u@b", sql: { table: t, columns: { a: time } }',
    /the name of the database at the end/,
  ],
  [
    'two kinds of systems',
    'from: a/#, to: ["mqtt://b", "https://c"]',
    /forwards\.x\.to: found "https:\/\/c", expected addresses of the same system as mqtt:\/\/b/,
  ],
  [
    'two addresses in one text',
    'from: a/#, to: "mqtt://u:geheim@b, mqtt://c"',
    /to: found "mqtt:\/\/…", expected one address\. Write several as a list: \[mqtt:\/\/a, mqtt:\/\/b\]/,
  ],
  [
    'two filters in one text',
    'from: "a/b, c/d", to: "mqtt://b"',
    /from: found "a\/b, c\/d", expected one topic filter\. Write several as a list: \[a\/b, c\/d\]/,
  ],
  [
    'a broken filter',
    'from: "a/b#", to: "mqtt://b"',
    /forwards\.x\.from: found "a\/b#", expected topic filters such as plant\/#/,
  ],
  [
    'a filter with + in a word',
    'from: [a/#, "a+/b"], to: "mqtt://b"',
    /found "a\+\/b", expected topic filters/,
  ],
  ['a shared subscription', 'from: "$share/g/a/#", to: "mqtt://b"', /without \$share and \$SYS/],
  ["the server's own topics", 'from: "$SYS/#", to: "mqtt://b"', /without \$share and \$SYS/],
  [
    'a strange field',
    `${MQTT}, topic: "x/{{levle.2}}"`,
    /forwards\.x\.topic: found "\{\{levle\.2\}\}", expected the fields \{\{topic\}\}/,
  ],
  ['an open field', `${MQTT}, topic: "x/{{topic"`, /topic: found "\{\{topic", expected the fields/],
  [
    'a wildcard at the other broker',
    `${MQTT}, topic: "x/#"`,
    /topic: found "x\/#", expected a topic without the wildcards/,
  ],
  [
    'a table for a broker',
    `${MQTT}, sql: { table: t }`,
    /forwards\.x\.sql\.table: found "t", expected no such key, because `to` is the address of an MQTT broker and this key is for a database/,
  ],
  [
    'MQTT keys for a database',
    `${SQL}, sql: { table: t, columns: { a: time } }, mqtt: { qos: 2 }`,
    /forwards\.x\.mqtt\.qos: found "2", expected no such key/,
  ],
  [
    'back from a database',
    `${SQL}, sql: { table: t, columns: { a: time } }, back: { from: a }`,
    /forwards\.x\.back\.from: .*an MQTT broker/,
  ],
  ['http keys for a broker', `${MQTT}, http: { body: single }`, /forwards\.x\.http\.body: .*an HTTP service/],
  [
    'no table',
    `${SQL}, sql: { columns: { a: time } }`,
    /forwards\.x\.sql\.table: found nothing, expected a table/,
  ],
  [
    'no columns',
    `${SQL}, sql: { table: t }`,
    /forwards\.x\.sql\.columns: found nothing, expected at least one column/,
  ],
  [
    'a quoted table',
    `${SQL}, sql: { table: '"T"', columns: { a: time } }`,
    /the name of a table without quotes/,
  ],
  [
    'an unknown value',
    `${SQL}, sql: { table: t, columns: { a: valeu } }`,
    /sql\.columns\.a: found "valeu", expected time, id, topic, level\.3/,
  ],
  ['level 0', `${SQL}, sql: { table: t, columns: { a: level.0 } }`, /columns\.a: found "level\.0"/],
  [
    'a certificate without a key',
    `${TLS}, certificateFile: c.pem`,
    /forwards\.x\.keyFile: found "", expected the private key of certificateFile/,
  ],
  [
    'a key without a certificate',
    `${TLS}, keyFile: k.pem`,
    /forwards\.x\.certificateFile: .*the certificate for keyFile/,
  ],
  [
    'certificates without TLS',
    `${MQTT}, caFile: ca.pem`,
    /caFile: .*no certificates, because mqtt:\/\/b:1883 is used without TLS\. For TLS, write mqtts:/,
  ],
  [
    'a password without a user',
    `${MQTT}, passwordFile: p, mqtt: { version: 3.1.1 }`,
    /forwards\.x\.user: .*MQTT 3\.1\.1 allows no password without one/,
  ],
  [
    'a token without a key',
    `${TLS}, mqtt: { login: jwt, clientId: d }`,
    /forwards\.x\.passwordFile: .*a file with the key, because mqtt\.login is jwt/,
  ],
  [
    'a token without a device',
    `${TLS}, passwordFile: p, mqtt: { login: sas }`,
    /mqtt\.clientId: .*the name of the device, because mqtt\.login is sas/,
  ],
  [
    'a status with wildcards',
    `${MQTT}, mqtt: { status: "a/+" }`,
    /mqtt\.status: .*without wildcards and fields/,
  ],
  [
    'commands to everywhere',
    `${MQTT}, back: { from: "#" }`,
    /forwards\.x\.back\.topic: found "\{\{topic\}\}", expected a topic with a fixed start that is not \$.*cloud\/\{\{topic\}\}/,
  ],
  [
    'commands to $SYS',
    `${MQTT}, back: { from: "b/#", topic: "$SYS/{{topic}}" }`,
    /back\.topic: .*a fixed start that is not \$/,
  ],
  [
    'a topic for nothing',
    `${MQTT}, back: { topic: "c/{{topic}}" }`,
    /back\.from: found nothing, expected the topics of the other broker/,
  ],
  [
    'a loop',
    `${MQTT}, mqtt: { version: 3.1.1 }, back: { from: "a/b" }`,
    /back\.from: found "a\/b", expected topics to which this forward sends nothing\. With MQTT 3\.1\.1/,
  ],
  [
    'QoS 2 to AWS',
    `${TLS}, mqtt: { dialect: aws-iot, qos: 2 }`,
    /mqtt\.qos: found 2, expected 1, the highest QoS of AWS IoT Core, because mqtt\.dialect is aws-iot/,
  ],
  [
    'QoS 2 from Event Grid',
    `${TLS}, mqtt: { dialect: azure-event-grid }, back: { from: "b/#", qos: 2 }`,
    /back\.qos: found 2, expected 1/,
  ],
  [
    'a long client ID',
    `${TLS}, mqtt: { dialect: aws-iot, clientId: ${'x'.repeat(129)} }`,
    /mqtt\.clientId: found "x+\.\.\., expected up to 128 characters/,
  ],
  [
    'a long keep-alive',
    `${HUB}, mqtt: { dialect: azure-iot-hub, clientId: d, keepAlive: 20 min }`,
    /mqtt\.keepAlive: found 1200000, expected at most 1177 s/,
  ],
  [
    'another topic at IoT Hub',
    `${TLS}, mqtt: { dialect: azure-iot-hub, clientId: d }`,
    /topic: found "\{\{topic\}\}", expected devices\/d\/messages\/events\//,
  ],
  [
    'no device at IoT Hub',
    `${HUB}, mqtt: { dialect: azure-iot-hub }`,
    /mqtt\.clientId: .*the name of the device/,
  ],
  [
    'a status at IoT Hub',
    `${HUB}, mqtt: { dialect: azure-iot-hub, clientId: d, status: s }`,
    /mqtt\.status: .*nothing: Azure IoT Hub has no such topics/,
  ],
  [
    'many levels for AWS',
    `${TLS}, topic: "1/2/3/4/5/6/7/8/{{topic}}", mqtt: { dialect: aws-iot }`,
    /topic: .*up to 7 slashes/,
  ],
  [
    'a cloud without TLS',
    `${MQTT}, mqtt: { dialect: aws-iot }`,
    /to: found "mqtt:\/\/b:1883", expected an address that starts with mqtts:/,
  ],
])('%s', async (_, forward, text) => {
  expect(await faults(`  x: { ${forward} }\n`)).toMatch(text);
});

test('a forward without faults has none, and a name can have no spaces', async () => {
  expect(await faults(`  x: { ${MQTT}, back: { from: "cmd/#" } }\n`)).toBe('');
  expect(
    await faults(`  x: { ${MQTT}, topic: "s/{{topic}}", mqtt: { version: 3.1.1 }, back: { from: "a/b" } }\n`),
  ).toBe('');
  expect(await faults(`  x y: { ${MQTT} }\n`)).toMatch(
    /forwards\.x y: found that name, expected up to 64 letters/,
  );
});

test.each([
  'mqtt://plant:geheim@b:1883',
  'postgres://u:ge/heim@b/site',
  'postgres://u@b/site?password=geheim',
])('a password in %s is refused, and not shown', async (address) => {
  const found = await faults(`  x: { from: a/#, to: "${address}" }\n`);
  expect(found).toMatch(
    /expected an address without a password\. Write it to a file, and its path to passwordFile/,
  );
  expect(found).not.toMatch(/geheim|heim/);
});

test('two forwards with one client ID at one broker are refused', async () => {
  const found = await faults(
    `  x: { ${MQTT}, mqtt: { clientId: c } }\n  y: { ${MQTT}, mqtt: { clientId: c } }\n`,
  );
  expect(found).toMatch(
    /forwards\.y\.mqtt\.clientId: found "c", expected a client ID of its own, because forwards\.x/,
  );
});

test('missing files are reported at the start', async () => {
  const found = await faults(`  x: { ${TLS}, certificateFile: c.pem, keyFile: k.pem }\n`, 'run');
  expect(found).toMatch(/forwards\.x\.certificateFile: found "c\.pem", expected an existing file/);
  expect(found).toMatch(/forwards\.x\.keyFile: found "k\.pem", expected an existing file/);
});

test('files may be elsewhere on the other server, and everything else must be the same', async () => {
  const home = await scratchDirectory('forwards');
  const differing = async (primary: string, secondary: string): Promise<string> => {
    await writeFile(join(home, 'primary'), `${HEAD}  x: { ${TLS}, ${primary} }\n`);
    await writeFile(
      join(home, 'secondary'),
      `${HEAD.replace('server: primary', 'server: secondary')}  x: { ${TLS}, ${secondary} }\n`,
    );
    const found = await pairIssues((server) => join(home, server), { home, purpose: 'look' });
    return found.map(({ text }) => text).join('\n');
  };
  expect(await differing('passwordFile: /a', 'passwordFile: /b')).not.toContain('forwards');
  expect(await differing('rateMax: 1', 'rateMax: 2')).toMatch(/forwards: found others/);
  expect(await differing('passwordFile: /a', 'passwordFile: ""')).toMatch(/forwards: found others/);
});

const AMQP = 'to: [amqps://a, amqps://b]';
const QUEUE = `from: $queue/ORDERS.NEW, ${AMQP}`;

test.each([
  [QUEUE, /^$/],
  [`from: plant/#, ${AMQP}`, /^$/],
  [`${AMQP}, fetch: { from: /amq/queue/orders, queue: ORDERS }`, /^$/],
  [`from: [$queue/A, a/#], ${AMQP}`, /one queue and nothing else/],
  [`from: $queue/#, ${AMQP}`, /the name of one queue/],
  [`from: $queue/DLQ.A, ${AMQP}`, /does not start with DLQ\./],
  [`from: $queue/ORDERS.*, ${AMQP}`, /the exact name of one queue/],
  [`from: $queue/billing, ${AMQP}`, /\$queue\/BILLING, because case matters/],
  [`from: ORDERS, ${AMQP}`, /\$queue\/ORDERS if you mean the queue/],
  [`from: queue://ORDERS, ${AMQP}`, /^.*\$queue\/ORDERS if you mean the queue.*$/],
  ['from: BILLING, to: http://a', /\$queue\/BILLING if you mean the queue/],
  ['from: $queue/A, to: mqtt://a', /the key topic too/],
  ['from: $queue/A, to: amqp://a/orders', /Write the queue to amqp\.address/],
  ['from: $queue/A, to: "failover:(amqp://a,amqp://b)"', /a list of addresses/],
  ['from: $queue/A, to: amqp://a:15672', /the port for AMQP/],
  [`${QUEUE}, limits: { ageMax: 1 h }`, /only the limits of the queue ORDERS\.NEW apply/],
  [`${QUEUE}, topic: orders`, /Write that to amqp\.address/],
  [`${QUEUE}, fetch: { from: ORDERS.NEW }`, /would loop/],
  [`${QUEUE} }\n  y: { ${QUEUE}`, /forwards\.y\.from: .*share the messages with forwards\.x/],
  [`${AMQP}, fetch: { from: /amq/queue/orders }`, /fetch\.queue: .*the queue here/],
  [`${MQTT}, fetch: { from: A }`, /this key is for an AMQP broker/],
])('queues and AMQP: %s', async (forward, text) => {
  expect(await faults(`  x: { ${forward} }\nqueues: { BILLING: {} }\n`)).toMatch(text);
});
