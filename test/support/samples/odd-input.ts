/** Generates forwards, queues and messages as careless people and odd devices write them, and a destination for them. */
import { once } from 'node:events';
import { createServer as httpServer } from 'node:http';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import * as fc from 'fast-check';
import { generate, parser } from 'mqtt-packet';
import pg from 'pg';
import { onTestFinished } from 'vitest';
import { validateProfile } from '../../../src/profile/index.ts';
import type { ValidatedSource } from '../../../src/profile/load.ts';

/** Stands for a password or a token in an address. Nothing may show it. */
export const TOKEN = 't0ken';

/** Mostly the first value, so that many profiles are accepted. */
const mostly = <T>(usual: T, ...odd: readonly T[]): fc.Arbitrary<T> =>
  fc.oneof({ weight: 3, arbitrary: fc.constant(usual) }, { weight: 1, arbitrary: fc.constantFrom(...odd) });

const joined = (...parts: readonly fc.Arbitrary<string>[]): fc.Arbitrary<string> =>
  fc.tuple(...parts).map((texts) => texts.join(''));

const ODD = [
  ...[
    'a',
    'ü',
    '😀',
    ' ',
    '\n',
    '\t',
    '\0',
    '\ud800',
    '\uffff',
    '/',
    '+',
    '#',
    '$',
    '%',
    '*',
    ',',
    '.',
    '"',
    "'",
    '\\',
  ],
  ...[
    '{{topic}}',
    '{{rest.2}}',
    '{{level.99}}',
    '${topic}',
    '$&',
    '__proto__',
    'constructor',
    'DLQ.',
    '0815',
  ],
];
const oddText = fc.oneof(
  {
    weight: 12,
    arbitrary: fc.array(fc.constantFrom(...ODD), { minLength: 1, maxLength: 3 }).map((all) => all.join('')),
  },
  {
    weight: 1,
    arbitrary: fc.constantFrom('x'.repeat(65_535), 'ü'.repeat(32_768), 'a/'.repeat(300), 'x'.repeat(256)),
  },
);
const textOr = (...usual: readonly string[]): fc.Arbitrary<string> =>
  fc.oneof({ weight: 2, arbitrary: fc.constantFrom(...usual) }, { weight: 1, arbitrary: oddText });

/** This machine in odd forms, and typing errors for it. Tests connect only where `isOwn` allows it. */
const host = mostly(
  '127.0.0.1',
  ...[
    '127.1',
    '0177.0.0.1',
    '0x7f.1',
    '2130706433',
    '127.0.0.1.',
    '127.0.0.256',
    '127.0.0.09',
    '127.0.0.1.8080',
  ],
  ...['[::1]', '[::1', '[:::1]', '<localhost>', '%LOCALHOST%', 'localhost%ff', 'local|host', '127,0,0,1', ''],
);
const login = mostly(
  '',
  'ann@',
  '100%@',
  '%ff@',
  '%e4%@',
  'ü@',
  '@',
  `ann:${TOKEN}@`,
  `ann:24/${TOKEN}@`,
  `ann:24#${TOKEN}@`,
);
const query = mostly(
  `?code=${TOKEN}`,
  ...['', '?', `?password=${TOKEN}`, `?a=%&b=${TOKEN}`, `#${TOKEN}`, `?a=\n ${TOKEN}`, `?a=\0\ud800${TOKEN}`],
  ...[
    '?sslmode=require',
    '?ssl=false',
    '?port=x',
    '?sslnegotiation=x',
    '?options=%00',
    '?statement_timeout=x',
  ],
);

function addresses(port: number): Record<'mqtt' | 'http' | 'sql', fc.Arbitrary<string>> {
  const place = joined(host, mostly(`:${port}`, ':', ':0', ':65536', ':x', ':-1'));
  return {
    mqtt: joined(mostly('mqtt://', 'mqtts://', 'MQTT://', 'mqtt:/', ''), place, mostly('', '/', `/${TOKEN}`)),
    http: joined(
      mostly('http://', 'https://', 'http:///', 'constructor://'),
      fc.oneof(fc.constant(''), login),
      place,
      mostly(`/${TOKEN}`, '', `/%/${TOKEN}`, `\\${TOKEN}`, `/{{topic}}/ü ${TOKEN}`),
      query,
    ),
    sql: joined(
      mostly('postgres://', 'postgresql://', 'jdbc:postgresql://', `Password=${TOKEN};Host=`),
      login,
      place,
      mostly('/site', '', '/site/', '/100%', '/a%zz', '/%ff', '/%c3%a4', '/%00', '/a b', '/..'),
      query,
    ),
  };
}

const filters = fc.array(textOr('#', 'plant/#', '+/+', '+'), { minLength: 1, maxLength: 2 });
type Keys = Record<string, fc.Arbitrary<unknown>>;
const keys = (required: Keys, optional: Keys = {}): fc.Arbitrary<unknown> =>
  fc.record({ ...required, ...optional }, { requiredKeys: Object.keys(required) });

/** `port`: that of `destination`. */
export function oddForward(port: number): fc.Arbitrary<unknown> {
  const { mqtt, http, sql } = addresses(port);
  const common = {
    topic: textOr('site/{{topic}}', '{{topic}}{{topic}}', '{{level.3}}'),
    user: textOr('ann'),
    inFlightMax: fc.constantFrom(1, 21, 10_000),
    retained: fc.constantFrom('all', 'none'),
  };
  const column = fc.oneof(
    fc.constantFrom('time', 'text', 'payload', 'json', 'json.values[0]', 'level.999'),
    joined(fc.constantFrom('json.', 'property.'), oddText),
  );
  const session = keys(
    {},
    {
      version: fc.constantFrom('5', '3.1.1'),
      qos: fc.constantFrom(1, 2),
      clientId: textOr('', ''),
      status: textOr('online'),
      dialect: mostly('plain', 'aws-iot', 'azure-event-grid'),
    },
  );
  const back = keys({ from: textOr('cmd/#'), topic: joined(fc.constant('back/'), textOr('{{topic}}')) });
  const columns = fc.dictionary(mostly('value', 'constructor', 'c'.repeat(64), 'select'), column, {
    minKeys: 1,
    maxKeys: 2,
  });
  return fc.oneof(
    keys({ from: filters, to: mqtt }, { ...common, mqtt: session, back }),
    keys(
      { from: filters, to: http },
      { ...common, http: keys({ body: fc.constantFrom('single', 'kafka') }) },
    ),
    keys({ from: filters, to: sql, sql: keys({ table: textOr('readings'), columns }) }, common),
  );
}

/** A name and its settings. */
export const oddQueue = fc.tuple(
  joined(fc.constantFrom('', 'q', 'DLQ.q'), oddText),
  keys({ whenFull: fc.constant('dropOldest') }, { from: filters }),
);

export const oddMessage = fc.record({
  topic: fc.constantFrom(
    'plant/a/value',
    '/',
    'plant//',
    'plant/a\r\nb',
    'plant/😀 100%',
    'plant/$&',
    `plant/${'x'.repeat(40_000)}`,
  ),
  payload: fc.oneof(
    fc.uint8Array().map((bytes) => Buffer.from(bytes)),
    fc
      .constantFrom(
        '',
        '21.5',
        '\ufeff{"value":1}\0',
        '{"value":"\\ud800\\u0000"}',
        '{"__proto__":1e999}',
        '{"a":',
      )
      .map((text) => Buffer.from(text)),
    fc
      .constantFrom('[', '{"a":')
      .map((open) => Buffer.from(`${open.repeat(20_000)}1${(open === '[' ? ']' : '}').repeat(20_000)}`)),
  ),
});

/** JSON is YAML. The other keys suit `PairUnderTest`, which sets the ports. */
export const profileWith = (sections: object, server = 'primary'): string =>
  JSON.stringify({
    server,
    pair: { name: 'test', secret: 'not-for-anybody-else' },
    peer: { host: '127.0.0.1' },
    lock: { file: 'share/lock.lck' },
    gateway: { host: '127.0.0.1' },
    store: { path: `${server}/store` },
    ...sections,
  });

export const checked = (sections: object): Promise<ValidatedSource> =>
  validateProfile({
    file: 'peer.yaml',
    server: 'primary',
    home: '/',
    sets: [],
    purpose: 'look',
    text: profileWith(sections),
  });

/** Returns true if every parser finds the test's own destination in the address. */
export function isOwn(address: string, port: number): boolean {
  if (!URL.canParse(address)) return false;
  const url = new URL(address);
  const isHere = url.hostname === '127.0.0.1' && url.port === String(port);
  return isHere && (!address.startsWith('postgres') || databaseAt(address) === `127.0.0.1:${port}`);
}

function databaseAt(address: string): string | null {
  try {
    const { host: name, port } = new pg.Client({ connectionString: new URL(address).href });
    return `${name}:${port}`;
  } catch {
    return null;
  }
}

/** One port on 127.0.0.1 that accepts everything over MQTT and HTTP, and closes other connections. */
export async function destination(): Promise<
  Readonly<{ port: number; taken: Record<'mqtt' | 'http', number> }>
> {
  const taken = { mqtt: 0, http: 0 };
  const web = httpServer({ maxHeaderSize: 1024 ** 2 }, (request, response) => {
    taken.http += 1;
    request.resume().on('end', () => response.end());
  });
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on('error', () => undefined).on('close', () => sockets.delete(socket));
    socket.once('data', (bytes: Buffer) => {
      socket.pause().unshift(bytes);
      if (bytes[0] === 0x10) speakMqtt(socket, () => (taken.mqtt += 1));
      else if (bytes.toString('latin1', 0, 4) === 'POST') web.emit('connection', socket);
      else socket.destroy();
      socket.resume();
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return { port: (server.address() as AddressInfo).port, taken };
}

function speakMqtt(socket: Socket, published: () => void): void {
  const packets = parser().on('error', () => socket.destroy());
  const options = { protocolVersion: 4 };
  const send = (packet: Parameters<typeof generate>[0]): void => void socket.write(generate(packet, options));
  packets.on('packet', (packet) => {
    const { messageId = 0 } = packet;
    if (packet.cmd === 'connect') {
      options.protocolVersion = packet.protocolVersion ?? 4;
      send({ cmd: 'connack', sessionPresent: false, returnCode: 0, reasonCode: 0 });
    } else if (packet.cmd === 'subscribe')
      send({ cmd: 'suback', messageId, granted: packet.subscriptions.map(() => 1) });
    else if (packet.cmd === 'pubrel') send({ cmd: 'pubcomp', messageId });
    else if (packet.cmd === 'pingreq') send({ cmd: 'pingresp' });
    else if (packet.cmd === 'publish' && packet.qos > 0) {
      published();
      send({ cmd: packet.qos === 1 ? 'puback' : 'pubrec', messageId });
    }
  });
  socket.on('data', (bytes: Buffer) => packets.parse(bytes));
}
