/**
 * Checks the keys of a forward against each other. Settings that the other system would refuse are found before
 * the server starts, because afterwards only the log would show them.
 */
import { isMqttText, isTopicFilter, textSize, type AnyOption } from '../../base/index.ts';
import { isOverlap, levelsOf } from '../access/index.ts';
import { addressFault, kindOf, kindOfForward, shownAddress, type Kind } from './address.ts';
import { columnSource } from './column.ts';
import { DIALECTS } from './dialects.ts';
import { forwardsOption, type Forward, type Forwards } from './forward-options.ts';
import { mappedFilter } from './mapped-filter.ts';
import { strangeField } from './topic.ts';

/** `path`: from the top of the profile. */
export type ForwardFault = Readonly<{
  path: readonly string[];
  found?: unknown;
  wanted: string;
  isWarning?: boolean;
}>;

const FIELDS = 'the fields {{topic}}, {{level.2}} and {{rest.3}}, with any numbers';
const FILTER =
  'topic filters such as plant/# or plant/+/value, where + and # are alone in their level and # is the last one';

/** Source: RFC 7301 §3.1. */
const ALPN_BYTES_MAX = 255;

const SYSTEMS: Readonly<Record<Kind, string>> = {
  mqtt: 'an MQTT broker',
  sql: 'a database',
  http: 'an HTTP service',
};
/** The sections that only one kind of system has. */
const SECTIONS = { mqtt: 'mqtt', back: 'mqtt', sql: 'sql', http: 'http' } as const satisfies Record<
  string,
  Kind
>;

export const checkForwards = (forwards: Forwards): ForwardFault[] => [
  ...Object.entries(forwards).flatMap(([name, forward]) =>
    faultsOf(forward).map((fault) => ({ ...fault, path: ['forwards', name, ...fault.path] })),
  ),
  ...sharedClients(forwards),
];

function faultsOf(forward: Forward): ForwardFault[] {
  const addresses = addressFaults(forward);
  const kind = kindOfForward(forward);
  // Without a valid address, the rules for the other keys are not known.
  if (kind === null || addresses.length > 0) return [...addresses, ...sourceFaults(forward)];
  return [
    ...sourceFaults(forward),
    ...foreignKeys(forward, kind),
    ...fileFaults(forward),
    ...(kind === 'mqtt' ? [...mqttFaults(forward), ...cloudFaults(forward), ...backFaults(forward)] : []),
    ...(kind === 'sql' ? tableFaults(forward) : []),
  ];
}

function addressFaults({ to }: Forward): ForwardFault[] {
  const path = ['to'];
  const [first] = to;
  if (first === undefined)
    return [{ path, found: null, wanted: 'an address, for example mqtts://broker.example.org:8883' }];
  const wrong = to.flatMap((address) => {
    const fault = addressFault(address);
    return fault === null ? [] : [{ path, ...fault }];
  });
  const other = to.find((address) => kindOf(address) !== kindOf(first));
  return wrong.length > 0 || other === undefined
    ? wrong
    : [
        {
          path,
          found: shownAddress(other),
          wanted: `addresses of the same system as ${shownAddress(first)}. Use one forward for each system`,
        },
      ];
}

/** Checks the choice of messages to forward, for any kind of system. */
function sourceFaults({ from, back, topic }: Forward): ForwardFault[] {
  const strange = strangeField(topic);
  return [
    ...(from.length === 0 && back.from.length === 0
      ? [{ path: ['from'], found: null, wanted: 'at least one topic filter, for example plant/#' }]
      : []),
    ...from.flatMap((found) => {
      const wanted = /^\$(share|SYS|queue)(\/|$)/.test(found)
        ? 'topic filters without $share, $SYS and $queue. A forward always gets its own copy of each message'
        : isTopicFilter(found)
          ? null
          : FILTER;
      return wanted === null ? [] : [{ path: ['from'], found, wanted }];
    }),
    ...from
      .filter((filter) => isTopicFilter(filter) && /,\s/.test(filter))
      .map((found) => ({
        path: ['from'],
        found,
        wanted: `one topic filter. Write several as a list: [${found}]`,
        isWarning: true,
      })),
    ...(strange === null ? [] : [{ path: ['topic'], found: strange, wanted: FIELDS }]),
    ...(/\p{Cs}/u.test(topic)
      ? [{ path: ['topic'], wanted: 'whole characters, without half a surrogate pair' }]
      : []),
  ];
}

/** Finds settings that have no effect, because they are for another kind of system. */
const foreignKeys = (forward: Forward, kind: Kind): ForwardFault[] =>
  Object.entries(SECTIONS).flatMap(([section, its]) => {
    if (its === kind) return [];
    const options: Readonly<Record<string, AnyOption>> = forwardsOption.of[section as keyof typeof SECTIONS];
    const values: Readonly<Record<string, unknown>> = forward[section as keyof typeof SECTIONS];
    return Object.entries(values)
      .filter(([key, value]) => JSON.stringify(value) !== JSON.stringify(options[key]?.default))
      .map(([key]) => ({
        path: [section, key],
        wanted: `no such key, because \`to\` is the address of ${SYSTEMS[kind]} and this key is for ${SYSTEMS[its]}`,
      }));
  });

function fileFaults({ to: [first = ''], certificateFile, keyFile, caFile }: Forward): ForwardFault[] {
  const secured = { 'mqtt:': 'mqtts', 'http:': 'https' }[/^\w+:/.exec(first)?.[0] ?? ''];
  const files = Object.entries({ certificateFile, keyFile, caFile }).filter(([, file]) => file !== '');
  if (secured !== undefined)
    return files.map(([key]) => ({
      path: [key],
      wanted: `no certificates, because ${shownAddress(first)} is used without TLS. For TLS, write ${secured}://`,
    }));
  if ((certificateFile === '') === (keyFile === '')) return [];
  return [
    keyFile === ''
      ? { path: ['keyFile'], found: '', wanted: 'the private key of certificateFile' }
      : { path: ['certificateFile'], found: '', wanted: 'the certificate for keyFile' },
  ];
}

function mqttFaults({ topic, user, passwordFile, mqtt, back, to }: Forward): ForwardFault[] {
  const { login, clientId, status, alpn } = mqtt;
  const faults: ForwardFault[] = [];
  const wrong = (path: readonly string[], found: unknown, wanted: string): void =>
    void faults.push({ path, found, wanted });
  const texts = { topic, user, 'mqtt.clientId': clientId, 'mqtt.status': status, 'back.topic': back.topic };
  for (const [key, text] of Object.entries(texts))
    if (!isMqttText(text))
      wrong(key.split('.'), text, 'text that MQTT can carry: up to 65,535 bytes, without the character NUL');
  if (textSize(alpn) > ALPN_BYTES_MAX) wrong(['mqtt', 'alpn'], alpn, `up to ${ALPN_BYTES_MAX} bytes`);
  if (/[+#]/.test(topic)) wrong(['topic'], topic, 'a topic without the wildcards + and #');
  if (/[+#]|\{\{/.test(status)) wrong(['mqtt', 'status'], status, 'a topic without wildcards and fields');
  if (login !== 'password' && passwordFile === '')
    wrong(['passwordFile'], passwordFile, `a file with the key, because mqtt.login is ${login}`);
  if (login !== 'password' && clientId === '')
    wrong(['mqtt', 'clientId'], clientId, `the name of the device, because mqtt.login is ${login}`);
  if (login === 'password' && passwordFile !== '' && user === '' && isOld(mqtt))
    wrong(['user'], user, 'a user name, because MQTT 3.1.1 allows no password without one');
  if (alpn !== '' && to.some((address) => address.startsWith('mqtt:')))
    wrong(['mqtt', 'alpn'], alpn, 'nothing, because it is part of TLS. For TLS, write mqtts://');
  return faults;
}

export const isOld = ({ version, dialect }: Forward['mqtt']): boolean =>
  version === '3.1.1' || !DIALECTS[dialect].hasMqtt5;

/** Finds what a cloud service would refuse, often without a reason. */
function cloudFaults({ to, topic, mqtt, back }: Forward): ForwardFault[] {
  const { dialect, qos, clientId, keepAlive, status } = mqtt;
  const { name, hasQos2, hasWill, clientIdMax, keepAliveSecondsMax, slashesMax, topicMax } =
    DIALECTS[dialect];
  const faults: ForwardFault[] = [];
  const wrong = (path: readonly string[], found: unknown, wanted: string, isWarning = false): void =>
    void faults.push({ path, found, wanted: `${wanted}, because mqtt.dialect is ${dialect}`, isWarning });
  if (!hasQos2 && qos === '2') wrong(['mqtt', 'qos'], 2, `1, the highest QoS of ${name}`);
  if (!hasQos2 && back.qos === '2') wrong(['back', 'qos'], 2, `1, the highest QoS of ${name}`);
  if (clientId.length > clientIdMax) wrong(['mqtt', 'clientId'], clientId, `up to ${clientIdMax} characters`);
  if (keepAlive > keepAliveSecondsMax * 1000)
    wrong(['mqtt', 'keepAlive'], keepAlive, `at most ${keepAliveSecondsMax} s`);
  if (!hasWill && status !== '') wrong(['mqtt', 'status'], status, `nothing: ${name} has no such topics`);
  const fixed = topic.replaceAll(/\{\{.*?\}\}/g, '');
  if (fixed.split('/').length - 1 > slashesMax) wrong(['topic'], topic, `up to ${slashesMax} slashes`);
  else if (fixed.length > topicMax) wrong(['topic'], topic, `up to ${topicMax} characters`);
  if (dialect === 'azure-iot-hub') {
    if (clientId === '') wrong(['mqtt', 'clientId'], '', 'the name of the device');
    if (!topic.startsWith('devices/'))
      wrong(['topic'], topic, `devices/${clientId || '<device>'}/messages/events/`);
  }
  if (dialect !== 'plain' && to.some((address) => !address.startsWith('mqtts:')))
    wrong(['to'], shownAddress(to[0] ?? ''), 'an address that starts with mqtts://', true);
  return faults;
}

function backFaults({ from, topic, mqtt, back }: Forward): ForwardFault[] {
  const faults: ForwardFault[] = [];
  const wrong = (key: string, found: unknown, wanted: string): void =>
    void faults.push({ path: ['back', key], found, wanted });
  const strange = strangeField(back.topic);
  if (strange !== null) wrong('topic', strange, FIELDS);
  else if (/[+#]/.test(back.topic)) wrong('topic', back.topic, 'a topic without the wildcards + and #');
  else if (back.from.length === 0 && back.topic !== forwardsOption.of.back.topic.default)
    wrong('from', null, 'the topics of the other broker, for example cmd/#');
  if (faults.length > 0) return faults;
  const sent = from.map((filter) => mappedFilter(topic, filter));
  for (const filter of back.from) {
    const [start = ''] = mappedFilter(back.topic, filter);
    if (filter.startsWith('$share/')) wrong('from', filter, 'topic filters without $share');
    else if (!isTopicFilter(filter)) wrong('from', filter, FILTER);
    else if (start === '+' || start === '#' || start.startsWith('$'))
      wrong(
        'topic',
        back.topic,
        `a topic with a fixed start that is not $, so that ${filter} can't replace other messages here. For example cloud/{{topic}}`,
      );
    else if (isOld(mqtt) && sent.some((one) => isOverlap(one, levelsOf(filter))))
      wrong(
        'from',
        filter,
        'topics to which this forward sends nothing. With MQTT 3.1.1, they would come back. Give `topic` a prefix, for example site/{{topic}}',
      );
  }
  return faults;
}

function tableFaults({ sql: { table, columns } }: Forward): ForwardFault[] {
  const faults: ForwardFault[] = [];
  const wrong = (path: readonly string[], found: unknown, wanted: string): void =>
    void faults.push({ path: ['sql', ...path], found, wanted });
  if (table === '') wrong(['table'], null, 'a table of the database, for example readings');
  else if (/["'`;\s]/.test(table)) wrong(['table'], table, 'the name of a table without quotes and spaces');
  if (Object.keys(columns).length === 0)
    wrong(['columns'], null, 'at least one column, for example { time: time, topic: topic, value: text }');
  for (const [column, value] of Object.entries(columns))
    if (columnSource(value) === null)
      wrong(
        ['columns', column],
        value,
        'time, id, topic, level.3, payload, text, json, json.a.b or property.name',
      );
  return faults;
}

/** Two forwards with the same client ID would keep disconnecting each other. */
function sharedClients(forwards: Forwards): ForwardFault[] {
  const all = Object.entries(forwards).filter(([, { mqtt }]) => mqtt.clientId !== '');
  return all.flatMap(([name, { to, mqtt }], n) => {
    const other = all
      .slice(0, n)
      .find(
        ([, one]) => one.mqtt.clientId === mqtt.clientId && one.to.some((address) => to.includes(address)),
      );
    return other === undefined
      ? []
      : [
          {
            path: ['forwards', name, 'mqtt', 'clientId'],
            wanted: `a client ID of its own, because forwards.${other[0]} uses this one at the same broker`,
          },
        ];
  });
}
