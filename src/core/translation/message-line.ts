/** Converts between a message and its line in an export, which is one JSON object. Source: docs/operate/queues.md. */
import { isMqttText, isUtf8, LIMITS } from '../../base/index.ts';
import { AmqpViolation } from '../amqp/index.ts';
import {
  decodeMessageProperties,
  DEFAULT_PRIORITY,
  encodeMessageProperties,
  isInternalAddress,
  type MessageContent,
} from '../broker/index.ts';
import { readAmqpMessage, type IncomingTerms } from './from-amqp.ts';
import { FIELD_BYTES_MAX } from './mqtt-text.ts';
import { PUBLICATION_KEYS, publicationJson, withPublicationFrom } from './publication-json.ts';
import { refuseUnknownKeys, sectionsFrom, sectionsJson } from './sections-json.ts';
import { bufferOf } from './to-amqp.ts';
import {
  bytesFrom,
  expected,
  isObject,
  LineError,
  pairsFrom,
  textFrom,
  timeFrom,
  timeJson,
  type JsonObject,
} from './typed-json.ts';

/** A larger payload is written in base64, in parts of this size. A multiple of 3, so that they can be joined. */
const PART_BYTES = 3 * 128 * 1024;
/** A line is parsed without a pause, which takes long if it has many values. */
const SEPARATORS_MAX = 500_000;
const ALL = { count: Infinity, bytes: Infinity } as const;

const SECTION_KEYS = ['annotations', 'headers', 'properties', 'body'];
const COMMON_KEYS = [
  'number',
  'deadLetter',
  'protocol',
  'address',
  'arrivedAt',
  'expiresAt',
  'responseTopic',
  'encoded',
];
const KEYS = {
  amqp: [...SECTION_KEYS, 'durable', 'priority', 'deliverAt', ...PUBLICATION_KEYS, ...COMMON_KEYS],
  mqtt: [
    'body',
    'qos',
    'retain',
    'isText',
    'contentType',
    'correlationData',
    'userProperties',
    ...COMMON_KEYS,
  ],
};

/** `clock`: converts pair time, because a file has the times of the wall clock. */
export type ExportTerms = Readonly<{
  number: number;
  letter: Readonly<{ why: string; at: number }> | null;
  /** The queue that a dead letter belongs to, if the file may have those of several. */
  origin?: string | null;
  clock: Readonly<{ toWall(at: number): number }>;
}>;

/** Returns the line with its end, in parts. */
export function* exportLine(
  content: MessageContent,
  { number, letter, origin = null, clock }: ExportTerms,
): Generator<string, void> {
  const { header, address } = content;
  const payload = bufferOf(content.payload);
  const time = (at: number | null = null): unknown => (at === null ? undefined : timeJson(clock.toWall(at)));
  const { isText, contentType, responseTopic, correlationData, user } = decodeMessageProperties(
    content.properties,
    ALL,
  );
  const readable =
    payload.length > PART_BYTES ? null : header === undefined ? mqttBodyJson(payload) : sectionsJson(payload);
  const line = JSON.stringify({
    number,
    deadLetter:
      letter === null
        ? undefined
        : { at: timeJson(letter.at > 0 ? letter.at : 0), why: letter.why, queue: origin ?? undefined },
    protocol: header?.format ?? 'mqtt',
    address,
    arrivedAt: time(content.arrivedAt),
    expiresAt: time(content.expiresAt),
    responseTopic: responseTopic ?? undefined,
    ...(header === undefined
      ? {
          qos: content.qos,
          retain: content.isRetained || undefined,
          isText: isText || undefined,
          contentType: contentType ?? undefined,
          correlationData:
            correlationData === null ? undefined : bufferOf(correlationData).toString('base64'),
          userProperties: user.length === 0 ? undefined : user.map(({ name, value }) => [name, value]),
        }
      : {
          deliverAt: time(header.deliverAt),
          durable: header.isDurable,
          priority: header.priority,
          ...publicationJson(content),
        }),
    ...readable,
  });
  if (readable !== null) return yield* [`${line}\n`];
  yield `${line.slice(0, -1)},"encoded":"`;
  for (let at = 0; at < payload.length; at += PART_BYTES)
    yield payload.toString('base64', at, at + PART_BYTES);
  yield '"}\n';
}

const mqttBodyJson = (payload: Buffer): JsonObject => ({
  body: isUtf8(payload) ? payload.toString() : { data: payload.toString('base64') },
});

/** `address`: for a line that has none. `now`: pair time. `id`: for a handwritten message that has none. `packetBytesMax`: that of MQTT, whose properties can be very many. */
export type ImportTerms = Readonly<{
  address: string;
  now: number;
  id?: () => string;
  packetBytesMax?: number;
}> &
  Pick<IncomingTerms, 'naming' | 'clock'>;

/** Throws `LineError`. */
export function importLine(
  line: string,
  terms: ImportTerms,
): Readonly<{ content: MessageContent; letter: ExportTerms['letter']; origin: string | null }> {
  const json = completed(objectIn(line, SEPARATORS_MAX + (terms.packetBytesMax ?? 0)), terms);
  const { deadLetter } = json;
  const letter = isObject(deadLetter)
    ? {
        why: mqttTextFrom(deadLetter['why'], 'deadLetter.why'),
        at: timeFrom(deadLetter['at'], 'deadLetter.at'),
      }
    : null;
  const queue = isObject(deadLetter) ? deadLetter['queue'] : undefined;
  const origin = queue === undefined ? null : mqttTextFrom(queue, 'deadLetter.queue');
  return { content: contentFrom(json, terms), letter, origin };
}

const isExported = (json: JsonObject): boolean => 'number' in json && 'protocol' in json;

/** Gives a handwritten message what a JMS library would add. An exported one stays exactly as it was. */
function completed(json: JsonObject, { id }: ImportTerms): JsonObject {
  const [{ body, protocol }, headers] = [json, json['headers'] ?? {}];
  if (
    id === undefined ||
    isExported(json) ||
    protocol === 'mqtt' ||
    !isObject(headers) ||
    !SECTION_KEYS.some((key) => key in json)
  )
    return json;
  return {
    ...(isObject(body) && 'map' in body && { annotations: { 'x-opt-jms-msg-type': { byte: 2 } } }),
    ...json,
    headers: { ...headers, messageId: headers['messageId'] ?? id() },
  };
}

function contentFrom(json: JsonObject, terms: ImportTerms): MessageContent {
  const optional = <T>(key: string, read: (json: unknown, where: string) => T): T | null =>
    (json[key] ?? null) === null ? null : read(json[key], key);
  const time = (key: string): number | null =>
    optional(key, (at) => Math.max(0, terms.clock.fromWall(timeFrom(at, key))));
  const { protocol = 'amqp', body } = json;
  if (protocol !== 'amqp' && protocol !== 'mqtt') return expected('protocol', '"amqp" or "mqtt"');
  refuseUnknownKeys(json, KEYS[protocol]);
  const encoded = optional('encoded', bytesFrom);
  // An export has neither for a message that is only a header.
  if (SECTION_KEYS.some((key) => key in json) ? encoded !== null : encoded === null && !isExported(json))
    throw new LineError('it must have either a body with its headers and properties, or the key "encoded"');
  const named = {
    isText: optional('isText', flagFrom) ?? false,
    contentType: optional('contentType', mqttTextFrom),
    responseTopic: optional('responseTopic', topicFrom),
    correlationData: optional('correlationData', bytesFrom),
    user: (optional('userProperties', pairsFrom) ?? []).map(([name, value]) => ({
      name: mqttTextFrom(name, 'each name in userProperties'),
      value: mqttTextFrom(value, 'each value in userProperties'),
    })),
  };
  if ((named.correlationData?.length ?? 0) > FIELD_BYTES_MAX)
    return expected('correlationData', 'at most 65,535 bytes');
  if (named.user.length > LIMITS.userPropertiesPerMessage)
    return expected('userProperties', `at most ${LIMITS.userPropertiesPerMessage} pairs`);
  const common = {
    address: optional('address', addressFrom) ?? terms.address,
    qos: ([0, 1, 2] as const)[optional('qos', numberUpTo(2)) ?? 1] ?? 1,
    isRetained: optional('retain', flagFrom) ?? false,
    properties: encodeMessageProperties(named),
    expiresAt: time('expiresAt'),
    arrivedAt: Math.min(time('arrivedAt') ?? Infinity, terms.now),
  };
  if (protocol === 'mqtt') {
    const payload =
      encoded ??
      (isObject(body) ? bytesFrom(body['data'], 'body.data') : Buffer.from(textFrom(body, 'body')));
    return named.isText && !isUtf8(payload)
      ? expected('body', 'UTF-8, because isText is true')
      : { payload, ...common };
  }
  const sent = readAmqpMessage(encoded ?? sectionsFrom(json), terms.now, {
    needsTo: false,
    setsJmsHeaders: false,
    ...terms,
  });
  if (sent instanceof AmqpViolation) throw new LineError(sent.message.replace(/^sent/, 'it has'));
  return {
    payload: sent.payload,
    header: {
      ...sent.header,
      isDurable: optional('durable', flagFrom) ?? true,
      priority: optional('priority', numberUpTo(0xff)) ?? DEFAULT_PRIORITY,
      deliverAt: time('deliverAt'),
    },
    ...common,
    properties: withPublicationFrom(named.responseTopic === null ? sent.properties : common.properties, json),
    expiresAt: common.expiresAt ?? sent.expiresAt,
  };
}

function objectIn(line: string, separatorsMax: number): JsonObject {
  if (line.startsWith('[') || line === '{')
    throw new LineError(
      `each message must be one JSON object on one line. Convert the file with jq -c '${line === '{' ? '.' : '.[]'}'`,
    );
  if (line.length > separatorsMax)
    for (let count = 0, separator = /[,[{]/g; separator.test(line); count += 1)
      if (count === separatorsMax)
        throw new LineError(
          `it has too many values; the limit is ${separatorsMax}. Put a body of this size into base64`,
        );
  let json: unknown;
  try {
    json = JSON.parse(line);
  } catch (error) {
    // The error may quote the message, which must not reach the event log.
    const [, at] = /JSON at position (\d+)/.exec(String(error)) ?? [];
    throw new LineError(`it is not valid JSON${at === undefined ? '' : ` at character ${Number(at) + 1}`}`);
  }
  return isObject(json) ? json : expected('it', 'a JSON object, such as {"body": "three pumps"}');
}

const flagFrom = (json: unknown, where: string): boolean =>
  typeof json === 'boolean' ? json : expected(where, 'true or false');

const numberUpTo =
  (max: number) =>
  (json: unknown, where: string): number =>
    typeof json === 'number' && Number.isInteger(json) && json >= 0 && json <= max
      ? json
      : expected(where, `a whole number from 0 to ${max}`);

function mqttTextFrom(json: unknown, where: string): string {
  const text = textFrom(json, where);
  return isMqttText(text) ? text : expected(where, 'at most 65,535 bytes, without the character U+0000');
}

function topicFrom(json: unknown, where: string): string {
  const topic = mqttTextFrom(json, where);
  return topic === '' || /[+#]/.test(topic) ? expected(where, 'a topic without wildcards') : topic;
}

function addressFrom(json: unknown, where: string): string {
  const address = topicFrom(json, where);
  return isInternalAddress(address) ? expected(where, 'a topic that clients can send to') : address;
}
