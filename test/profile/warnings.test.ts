/** Values that work keep their meaning, and get a warning if they may not mean what was typed. No message shows a secret. */
import { expect, test } from 'vitest';
import { validateProfile, profileIn } from '../../src/profile/index.ts';
import type { ValidatedSource } from '../../src/profile/load.ts';

const HEAD = `server: primary
pair: { name: test, secret: not-for-anybody-else }
peer: { host: 127.0.0.1 }
lock: { file: share/lock.lck }
gateway: { host: 127.0.0.1 }
store: { path: store }
`;

const read = (text: string): Promise<ValidatedSource> =>
  validateProfile({
    file: 'p',
    server: 'primary',
    home: '/',
    sets: [],
    purpose: 'look',
    text: `${HEAD}${text}\n`,
  });

const forward = (keys: string): string => `forwards: { x: { from: a/#, ${keys} } }`;
const TABLE = 'sql: { table: t, columns: { a: time } }';
const to = (address: string, more = ''): string =>
  forward(`to: ${JSON.stringify(address)}, ${address.startsWith('postgres') ? `${TABLE}, ` : ''}${more}`);
const broker = (keys: string): string => to('mqtt://b', keys);
const database = (keys: string): string => forward(`to: "postgres://b/site", sql: { ${keys} }`);

test.each([
  [to('http://b/x?token=s3cret'), /found "http:\/\/b", .*passwordWithoutTls: true/],
  [to('https://010.1/x?code=s3cret'), /found "https:\/\/010\.1", .* read as 8\.0\.0\.1$/],
  [to('mqtt://127.1'), /read as 127\.0\.0\.1$/],
  [to('postgres://192.168.001.010/site'), /read as 192\.168\.1\.8$/],
  [to('mqtt://127.0.0.1.1883'), /with a colon before the port/],
  [to('postgres://a,b/site'), /one host name/],
  [to('http://${HOST}/s3cret'), /one host name/],
  [to('http://b\\s3cret'), /one host name/],
  [to('mqtt://b;password=s3cret'), /found "mqtt:\/\/b…", expected one host name/],
  [to('mqtt://büro.example'), /xn--bro-hoa\.example/],
  [
    to('postgres://l:2024/s3cret@localhost/site'),
    /found "postgres:\/\/…", expected an address without a password/,
  ],
  [to('http://ann:2024#s3cret@localhost/x'), /found "http:\/\/…", expected an address without a password/],
  [to('https://b/{{topic}}?code=s3cret'), /without fields or variables/],
  [to('https://b/x?code=a#s3cret'), /what follows it is not sent/],
  [to('http://b/x s3cret'), /without spaces/],
  [to('postgres://b/site?sslmode=prefer'), /Unlike in psql, sslmode=prefer always uses TLS/],
  [to('postgres://b/site?sslmode=allow'), /Unlike in psql, sslmode=allow/],
  [to('postgres://b/site?sslmode=require'), /verifies the certificate/],
  [to('postgres://b/site?sslmode=s3cret'), /this mode always uses TLS/],
  [to('postgres://b/site?ssl=false'), /turns TLS on/],
  [to('postgres://b/site?sslmode=disable', 'caFile: ca.pem'), /not encrypted/],
  [to('postgres://b/site?currentSchema=s3cret'), /no parameter currentSchema/],
  [to('postgres://b/site/readings'), /only the name of the database/],
  [to('postgres://ann@b/site', 'user: bob'), /x\.user: .* takes precedence/],
  [to('http://b', 'user: ann'), /x\.user: .*no Authorization header/],
  [broker('topic: "site7/${topic}"'), /x\.topic: found "\$\{topic\}", expected a field in two braces/],
  [broker('topic: "site7/${{topic}}"'), /x\.topic: found "\$\{\{topic\}\}"/],
  [broker('back: { from: c/#, topic: "c/{topic}" }'), /back\.topic: found "\{topic\}"/],
  [broker('back: { from: c/* }'), /back\.from: found "c\/\*", expected the wildcards of MQTT/],
  [broker('mqtt: { clientId: "${HOSTNAME}" }'), /clientId: .*not replaced here/],
  [broker('mqtt: { status: "on\\nline" }'), /status: .*without line ends/],
  [
    broker('inFlightMax: 100, mqtt: { version: 3.1.1, qos: 2 }'),
    /inFlightMax: found 100, expected at most 20/,
  ],
  [broker('limits: { ageMax: 1M }'), /ageMax: found 1M, which is read as minutes, expected 1 min if/],
  ['mqtt: { sessionExpiryMax: 6 M }', /found 6 M, which is read as minutes/],
  [database('table: "r_{{level.2}}", columns: { a: time }'), /table: found "\{\{level\.2\}\}"/],
  [database(`table: t, columns: { ${'c'.repeat(64)}: time }`), /up to 63 characters/],
  [database('table: t, columns: { TRUE: time }'), /found the name TRUE, which YAML reads as true/],
  ['queues: { 0815: {} }', /queues: found the name 0815, which YAML reads as 815, .* quotes: "0815"$/],
  ['queues: { __proto__: {} }', /which is ignored/],
  ['queues: { 3.10: {} }', /reads as 3\.1,/],
  ['queues: { DLQ.orders: {} }', /also gets the dead letters of a queue orders$/],
  ['queues: { $queue/orders: {} }', /would have to use \$queue\/\$queue\/orders$/],
  ['queues: { "a\\u200bb": {} }', /zero-width space/],
  ['queues: { q: { from: "a/+/b,c/+/b" } }', /Write several as a list/],
  ['queues: { q: { from: "a/{id}/b" } }', /\+ for a level with any value/],
  ['queues: { q: { from: "a/ b" } }', /without spaces around its levels/],
  ['queues:\n  q:\n    from: |\n      a/b\n      c/d', /without line ends/],
  [
    'queues:\n  q:\n    from: plant/ #',
    /found "plant\/", because a # after a space .* expected plant\/# without/,
  ],
  ['forwards:\n  x:\n    to: mqtt://b\n    from:\n      - plant #', /expected plant\/# without/],
  [
    broker('limits: { ageMax: 3600 }'),
    /ageMax: found 3600, .* milliseconds \(3\.6 s\), expected a unit: 3600 s/,
  ],
  [broker('limits: { ageMax: "2592000" }'), /a unit: 2592000 s/],
  [broker('mqtt: { keepAlive: 1200 }'), /keepAlive: found 1200, .* gets 1 s$/],
  ['forwards:\n  x:\n    to: mqtt://b\n    from:\n      a/x\n      b', /expected a list: \[a\/x, b\]/],
  [broker('back: { from: c/x d/y }'), /back\.from: found "c\/x d\/y", which is read as one topic filter/],
  ['queues: { q: { from: [a/x b/+/y] } }', /a list: \[a\/x, b\/\+\/y\]/],
  [
    `forwards: { x: { from: [a, a/+], to: "postgres://b/site", sql: { table: t, columns: { m: level.3 } } } }`,
    /columns\.m: found "level\.3", expected a level up to 2/,
  ],
  ['forwards: { x: { from: a/+, to: "http://b", topic: "s/{{level.5}}" } }', /found "\{\{level\.5\}\}"/],
  [broker('back: { from: c/+, topic: "s/{{rest.3}}" }'), /back\.topic: .*the topics in back\.from/],
  [broker('topic: site7/'), /x\.topic: found "site7\/", expected "site7\/\{\{topic\}\}" for a prefix/],
  [broker('back: { from: c/#, topic: office/ }'), /back\.topic: .*for a prefix/],
  [to('mqtt://b:8883'), /expected mqtts:\/\/ or another port, because port 8883 is usually for TLS/],
  [to('mqtts://b:1883'), /expected mqtt:\/\/ or another port/],
  [to('http://b:443/s3cret'), /expected https:\/\/ or another port/],
])('%s gets a warning', async (text, warning) => {
  const { issues } = await read(text);
  expect(issues).toMatchObject([
    { code: 'LS_PROFILE_MEANING', isWarning: true, text: expect.stringMatching(warning) as unknown },
  ]);
  expect(JSON.stringify(issues)).not.toMatch(/s3cret|2024/);
});

test.each([
  to('https://büro.example:8443/users/a%40b?mail=a@b'),
  to('mqtt://[0:0::1]:1883'),
  to('mqtt://My_Broker.example.'),
  to('postgres://ann@b:5432/site?sslmode=verify-full&user=ann@b'),
  to('postgres://b/site?sslmode=require&uselibpqcompat=true'),
  to('postgres://%2Fvar%2Frun%2Fpostgresql/site'),
  broker('topic: "a/{{level.1}}/{{rest.2}}", limits: { ageMax: 1m, sizeMax: 1M }'),
  broker('mqtt: { version: 3.1.1, qos: 2 }'),
  broker('inFlightMax: 20, mqtt: { version: 3.1.1, qos: 2 }'),
  database('table: t, columns: { a: "json.values[0]" }'),
  'queues: { 815: {}, "0815 ä": {} }',
  'queues:\n  q:\n    from:\n      - hall 1/# # all\n      - a/b # one',
  broker('topic: all, limits: { ageMax: 3600000 }, back: { from: [c, c/+/+], topic: "s/{{level.3}}" }'),
  broker('topic: "s/{{level.9}}/", limits: { ageMax: 3600 ms }'),
  to('mqtts://b:8883', 'topic: devices/d/messages/events/, mqtt: { dialect: azure-iot-hub, clientId: d }'),
  'queues: { q: { from: ["home/living room/lamp", plant/line 1] } }',
])('%s gets none', async (text) => {
  expect((await read(text)).issues).toEqual([]);
});

test('a value with a warning keeps its meaning', async () => {
  const { queues, forwards } = profileIn(
    await read(`queues: { 0815: {} }\n${broker('limits: { ageMax: 1M }')}`),
    '/',
  );
  expect([Object.keys(queues), forwards['x']?.limits.ageMax]).toEqual([['815'], 60_000]);
});

test.each([
  ...['127.0.0.1.8080', '127.0.0.256', '127.0.0.09', '<your-endpoint>', '%HOST%', '[:::1]'].map(
    (host) => [to(`http://${host}/x?code=s3cret`), /x\.to: .*a host and perhaps a port/] as const,
  ),
  [to('mqtt://<broker>'), /found "mqtt:\/\/<broker>", expected mqtt:\/\/, a host/],
  [to('mqtt://ann:2024/s3cret@b'), /without a password/],
  [to('postgres://%ff@b/site'), /each % starts a character/],
  [to('postgres://b/100%'), /each % starts a character/],
  [to('Host=localhost;Username=l;Password=s3cret'), /not a connection string/],
  [to('password=s3cret host=b'), /not a connection string/],
  [to('jdbc:postgresql://b:5432/site?password=s3cret'), /found "jdbc:postgresql:\/\/b:5432", .*remove jdbc:/],
  [to('constructor://b'), /starts with mqtt:\/\/, mqtts/],
  [to('http://b', 'topic: "a\\ud800"'), /x\.topic: .*whole characters/],
  [broker('user: "a\\0"'), /x\.user: .*text that MQTT can carry/],
  [broker(`mqtt: { clientId: ${'ü'.repeat(32_768)} }`), /clientId: .*up to 65,535 bytes/],
  [`queues: { q: { from: ${'a'.repeat(65_536)} } }`, /q\.from: .*expected topic filters/],
  [`queues: { q: { from: [${'a, '.repeat(101)}] } }`, /found a list of 101, expected at most 100$/],
  // An address in the wrong place.
  [forward('to: http://b/x?a=1,auth=s3cret'), /x\.auth=…: unknown key/],
  [forward('to:http://b/s3cret'), /unknown key/],
  ['forwards: { x: "postgres://l:2024/s3cret@b/site" }', /expected a section/],
  ['forwards: { x: "Host=b;Password=s3cret" }', /expected a section/],
  ['forwards: { "https://b/s3cret": {} }', /found that name/],
  [to('https://b', 'caFile: "https://b/s3cret"'), /this is an address/],
  ['forwards:\n  x:\n    to: >https://b/s3cret', /invalid YAML/],
] as const)('error %#', async (text, error) => {
  const { issues } = await read(text);
  expect(issues.find(({ isWarning }) => isWarning !== true)?.text).toMatch(error);
  expect(JSON.stringify(issues)).not.toMatch(/s3cret|2024/);
});

const textsOf = async (text: string): Promise<string> =>
  (await read(text)).issues.map((one) => one.text).join('\n');

test.each([
  'listeners: { stomp: { enabled: true } }',
  'listeners: { more: { old: { kind: openwire, port: 61616 } } }',
])('a topic with dots gets a warning with %s', async (listeners) => {
  const queue = 'queues: { erp: { from: stock.changed } }';
  expect(await textsOf(`${listeners}\n${queue}`)).toMatch(/^queues\.erp\.from: found "stock\.changed"/);
  expect(await textsOf(queue)).toBe('');
});

test('a listener with settings gets a warning if it is off only by default', async () => {
  expect(await textsOf('listeners: { stomp: { host: 0.0.0.0, port: 61613 } }')).toMatch(
    /^listeners\.stomp\.enabled: found nothing, so this listener stays off/,
  );
  expect(await textsOf('listeners: { mqtt: { port: 1 }, stomp: { enabled: false, port: 2 } }')).toBe('');
});

test.each([
  ['queueSettings: { "b*": { messagesMax: 10,000 } }', /`messagesMax`\. Write the number without commas/],
  ['queues: { a: { messagesMax: 1,000,000, sizeMax: 1,5 GB } }', /`messagesMax`\. Write the number/],
  ['queues: { a: { from: a/b, c/d } }', /`from`\. Put a list in \[brackets\]/],
])('the comma in %s is named as the cause', async (text, cause) => {
  expect((await textsOf(text)).split('\n')).toEqual([expect.stringMatching(cause)]);
});
