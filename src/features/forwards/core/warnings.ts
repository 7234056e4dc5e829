/** Warns about the settings of a forward that a server accepts, but that may not mean what was typed. */
import { filterWarning, placeholderIn, textSize } from '../../../base/index.ts';
import {
  addressIssue,
  destinationKindOf,
  mayHavePassword,
  parseDestination,
  redactedAddress,
  tryParseUrl,
  WITHOUT_PASSWORD,
} from './destination-address.ts';
import { usesMqtt311, type ForwardIssue } from './check.ts';
import { columnSource } from './column-source.ts';
import type { Forward, Forwards } from './forward-options.ts';
import { forwardedQueue } from './effective-settings.ts';
import { exposedLogin } from './exposed-login.ts';
import { queueWarnings } from './queue-warnings.ts';
import { levelFields } from './topic-template.ts';

/** PostgreSQL cuts longer names. */
const NAME_BYTES_MAX = 63;
/** Mosquitto's default for `max_inflight_messages`. */
const QOS_2_IN_FLIGHT_MAX = 20;

/** The scheme that usually belongs to a port, by the other scheme with that port. */
const USUAL_SCHEMES: Readonly<Record<string, string>> = {
  'mqtt:8883': 'mqtts',
  'mqtts:1883': 'mqtt',
  'amqp:5671': 'amqps',
  'amqps:5672': 'amqp',
  'http:443': 'https',
  'https:80': 'http',
};

/** `isSet`: returns true if the profile contains the key. `queues`: the names of its queues. */
export const forwardWarnings = (
  forwards: Forwards,
  isSet: (path: readonly string[]) => boolean,
  topicNames?: string,
  queues: readonly string[] = [],
): ForwardIssue[] =>
  Object.entries(forwards).flatMap(([name, forward]) =>
    [
      ...addressWarnings(forward),
      ...queueWarnings(forward, forwards, (key) => isSet(['forwards', name, key]), queues),
      ...filterWarnings(
        ['from'],
        topicsOf(forward).filter((filter) => !/^queue:/i.test(filter)),
        topicNames,
      ),
      ...filterWarnings(['back', 'from'], forward.back.from),
      ...textWarnings(forward),
      ...prefixWarnings(forward),
      ...levelWarnings(forward),
      ...keepAliveWarnings(forward),
      ...columnWarnings(forward),
      ...userWarnings(forward),
      ...(isSet(['forwards', name, 'inFlightMax']) ? inFlightWarnings(forward) : []),
    ].map((warning) => ({ ...warning, path: ['forwards', name, ...warning.path] })),
  );

const topicsOf = (forward: Forward): readonly string[] =>
  forwardedQueue(forward) === null ? forward.from : [];

const filterWarnings = (
  path: readonly string[],
  filters: readonly string[],
  topicNames?: string,
): ForwardIssue[] =>
  filters.flatMap((found) => {
    const wanted = filterWarning(found, topicNames);
    return wanted === null ? [] : [{ path, found, wanted }];
  });

const addressWarnings = (forward: Forward): ForwardIssue[] =>
  forward.to
    .filter((address) => addressIssue(address) === null)
    .flatMap((address) => {
      // The other warnings would show parts of the password.
      const all = mayHavePassword(address)
        ? [`${WITHOUT_PASSWORD}. If the @ is part of the path, write %40`]
        : [
            hostWanted(address),
            portWanted(address),
            restWanted(address),
            exposedLogin(forward, address) === null
              ? null
              : 'an address with TLS, or passwordWithoutTls: true. Until then, the forward keeps its messages, because its password would cross the network unencrypted',
            ...(destinationKindOf(address) === 'sql' ? databaseWanted(new URL(address), forward) : []),
          ];
      return all.flatMap((wanted) =>
        wanted === null ? [] : [{ path: ['to'], found: redactedAddress(address), wanted }],
      );
    });

function hostWanted(address: string): string | null {
  const { host } = parseDestination(address);
  const { hostname } = new URL(address);
  // IPv6 has several forms for one address, and PostgreSQL takes the directory of its socket as a host.
  if (host.startsWith('[') || (destinationKindOf(address) === 'sql' && /^%2f/i.test(host))) return null;
  // `URL` reads numbers as an IPv4 address only for HTTP. For the others, the system's resolver does the same.
  const read = tryParseUrl(`http://${host}`)?.hostname;
  if (read === undefined || host.includes('\\') || !/^[\w.-]+$/.test(read))
    return 'one host name or IP address, with a colon before the port';
  if (/^[\d.]+$/.test(read) && read !== host)
    return `an IP address with four decimal numbers and no leading zeros. This one is read as ${read}`;
  return hostname.toLowerCase() === read ? null : `the name in the form that DNS uses: ${read}`;
}

function portWanted(address: string): string | null {
  const { scheme, port } = parseDestination(address);
  if (destinationKindOf(address) === 'amqp' && /^(1883|8883|1567[12])$/.test(port))
    return "the port for AMQP, usually 5672, or 5671 with TLS. This one is usually for MQTT or RabbitMQ's web pages";
  const other = USUAL_SCHEMES[`${scheme}:${port}`];
  if (other === undefined) return null;
  return `${other}:// or another port, because port ${port} is usually ${other.endsWith('s') ? 'for TLS' : 'without TLS'}`;
}

function restWanted(address: string): string | null {
  const { login, rest } = parseDestination(address);
  if (placeholderIn(`${login ?? ''}${rest}`) !== null)
    return 'an address without fields or variables, because they are not replaced here';
  if (rest.includes('#'))
    return 'an address without #, because what follows it is not sent. Write %23 for # itself';
  return /[\s\\]/.test(rest.trimEnd())
    ? 'an address without spaces, line ends and backslashes. Write %20 for a space'
    : null;
}

/** Source: the library pg-connection-string; PostgreSQL's manual, "SSL Support". */
function databaseWanted(
  { searchParams, pathname }: URL,
  { caFile, certificateFile }: Forward,
): (string | null)[] {
  const last = (name: string): string => searchParams.getAll(name).at(-1) ?? '';
  const mode = last('sslmode');
  const isLikePsql = last('uselibpqcompat') === 'true';
  const ignored = ['schema', 'currentSchema', 'search_path'].find((name) => searchParams.has(name));
  return [
    ['', 'disable', 'verify-full', 'no-verify'].includes(mode) || isLikePsql
      ? null
      : `sslmode=verify-full or sslmode=disable. Unlike in psql, ${['allow', 'prefer', 'require', 'verify-ca'].includes(mode) ? `sslmode=${mode}` : 'this mode'} always uses TLS, and verifies the certificate and its name`,
    mode === '' && !['', '0', '1', 'true', 'no-verify'].includes(last('ssl'))
      ? 'sslmode=verify-full or sslmode=disable, because this value of ssl turns TLS on'
      : null,
    mode === 'disable' && caFile + certificateFile !== ''
      ? 'no sslmode=disable, because the connection is then not encrypted, despite the certificates'
      : null,
    ignored === undefined
      ? null
      : `no parameter ${ignored}, because it has no effect. Write the schema to sql.table, for example history.readings`,
    /.\/./.test(pathname)
      ? 'only the name of the database after the host. Write the schema and the table to sql.table'
      : null,
  ];
}

function textWarnings({ topic, user, back, mqtt, amqp, fetch, sql }: Forward): ForwardIssue[] {
  const templates = { topic, 'back.topic': back.topic };
  const texts = {
    user,
    'mqtt.clientId': mqtt.clientId,
    'mqtt.status': mqtt.status,
    'amqp.address': amqp.address,
    'amqp.virtualHost': amqp.virtualHost,
    'fetch.from': fetch.from,
    'fetch.queue': fetch.queue,
    'sql.table': sql.table,
  };
  return Object.entries({ ...templates, ...texts }).flatMap(([key, text]): ForwardIssue[] => {
    const path = key.split('.');
    const isTemplate = key in templates;
    const found = placeholderIn(isTemplate ? text.replaceAll(/(?<![${])\{\{.*?\}\}/g, '') : text);
    if (found !== null) {
      const wanted = isTemplate
        ? 'a field in two braces without $, for example {{topic}}. Anything else is sent as it is'
        : 'no field or variable, because they are not replaced here';
      return [{ path, found, wanted }];
    }
    return /\p{Cc}/u.test(text)
      ? [{ path, wanted: 'text without line ends and control characters, which other systems may refuse' }]
      : [];
  });
}

/** Mosquitto's bridges take a prefix in this place. The topic of Azure IoT Hub always ends with a slash. */
const prefixWarnings = ({ topic, back, mqtt }: Forward): ForwardIssue[] =>
  Object.entries({ ...(mqtt.dialect === 'azure-iot-hub' ? {} : { topic }), 'back.topic': back.topic })
    .filter(([, text]) => text.endsWith('/') && !text.includes('{'))
    .map(([key, text]) => ({
      path: key.split('.'),
      wanted: `"${text}{{topic}}" for a prefix. Without a field, all messages get the same topic`,
    }));

/** Finds levels that none of the forwarded topics can have. */
function levelWarnings(forward: Forward): ForwardIssue[] {
  const { topic, back, sql } = forward;
  const from = topicsOf(forward);
  const beyond = (
    filters: readonly string[],
    path: string[],
    found: string,
    level: number,
  ): ForwardIssue[] => {
    const most = Math.max(...filters.map((one) => (one.endsWith('#') ? Infinity : one.split('/').length)));
    if (filters.length === 0 || level <= most) return [];
    const key = path[0] === 'back' ? 'back.from' : 'from';
    const wanted = `a level up to ${most}, because the topics in ${key} have no more. This one is always empty`;
    return [{ path, found, wanted }];
  };
  return [
    ...levelFields(topic).flatMap((field) => beyond(from, ['topic'], ...field)),
    ...levelFields(back.topic).flatMap((field) => beyond(back.from, ['back', 'topic'], ...field)),
    ...Object.entries(sql.columns).flatMap(([column, value]) => {
      const source = columnSource(value);
      return source?.kind === 'level' ? beyond(from, ['sql', 'columns', column], value, source.level) : [];
    }),
  ];
}

const keepAliveWarnings = ({ mqtt: { keepAlive } }: Forward): ForwardIssue[] =>
  keepAlive % 1000 === 0
    ? []
    : [
        {
          path: ['mqtt', 'keepAlive'],
          wanted: `whole seconds with their unit, for example 60 s. A number without a unit means milliseconds, so the broker gets ${Math.floor(keepAlive / 1000)} s`,
        },
      ];

const columnWarnings = ({ sql }: Forward): ForwardIssue[] =>
  Object.keys(sql.columns)
    .filter((column) => textSize(column) > NAME_BYTES_MAX)
    .map((column) => ({
      path: ['sql', 'columns', column],
      found: column,
      wanted: `a name of up to ${NAME_BYTES_MAX} characters, because PostgreSQL cuts longer ones`,
    }));

function userWarnings({ to, user, passwordFile }: Forward): ForwardIssue[] {
  const [first = ''] = to;
  if (user === '') return [];
  if (destinationKindOf(first) === 'http' && passwordFile === '')
    return [
      { path: ['user'], wanted: 'passwordFile too, because without it no Authorization header is sent' },
    ];
  const isOverridden = (address: string): boolean =>
    ![null, '', user, user.replaceAll('@', '%40')].includes(parseDestination(address).login);
  return destinationKindOf(first) === 'sql' && to.every(isOverridden)
    ? [{ path: ['user'], wanted: 'no such key, because the user in `to` takes precedence' }]
    : [];
}

const inFlightWarnings = ({ inFlightMax, mqtt }: Forward): ForwardIssue[] =>
  usesMqtt311(mqtt) && mqtt.qos === '2' && inFlightMax > QOS_2_IN_FLIGHT_MAX
    ? [
        {
          path: ['inFlightMax'],
          wanted: `at most ${QOS_2_IN_FLIGHT_MAX}, which is used instead. With MQTT 3.1.1, Mosquitto silently drops QoS 2 messages above its max_inflight_messages`,
        },
      ]
    : [];
