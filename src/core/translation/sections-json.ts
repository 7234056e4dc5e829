/** Converts between the sections of a stored AMQP message and the keys of its line in an export. Source: AMQP 1.0 §3.2. */
import { visibleText } from '../../base/index.ts';
import {
  amqp,
  AmqpReader,
  AmqpWriter,
  DESCRIPTOR,
  encodeAmqpValue,
  unlessMalformed,
  type AmqpValue,
} from '../amqp/index.ts';
import {
  entriesJson,
  expected,
  isObject,
  LineError,
  mapFrom,
  plainJson,
  typedJson,
  valueFrom,
  valueOfType,
  type JsonObject,
} from './typed-json.ts';

/** The fields of the section `properties` in order, with their types; null: it may have several. */
const HEADERS = Object.entries({
  ...{
    messageId: null,
    userId: 'binary',
    to: 'string',
    subject: 'string',
    replyTo: 'string',
    correlationId: null,
  },
  ...{
    contentType: 'symbol',
    contentEncoding: 'symbol',
    absoluteExpiryTime: 'timestamp',
    creationTime: 'timestamp',
  },
  ...{ groupId: 'string', groupSequence: 'uint', replyToGroupId: 'string' },
});
const HEADER_NAMES = HEADERS.map(([name]) => name);

type Section = readonly [code: number, value: AmqpValue];

/** Limits the work for one message. */
const VALUES_MAX = 5_000;

export function refuseUnknownKeys(json: JsonObject, known: readonly string[], prefix = ''): void {
  const unknown = Object.keys(json).find((key) => !known.includes(key));
  if (unknown !== undefined)
    throw new LineError(
      `the key "${prefix}${visibleText(unknown.slice(0, 100))}" is not known. Use ${known.join(', ')}`,
    );
}

/** Returns null if `sectionsFrom` would not give the same values again. */
export function sectionsJson(payload: Buffer): JsonObject | null {
  const json: Record<string, unknown> = {};
  const reader = new AmqpReader(payload, 0, payload.length, VALUES_MAX);
  const original: Section[] = [];
  try {
    const isSame = unlessMalformed(() => {
      while (reader.left > 0) {
        const [code, value] = [reader.descriptor(), reader.value()];
        const isHeaders =
          code === DESCRIPTOR.properties && typeof value === 'object' && value?.type === 'list';
        original.push([code, isHeaders ? withoutLastNulls(value.value) : value]);
        Object.assign(json, isHeaders ? { headers: headersJson(value.value) } : sectionJson(code, value));
      }
      return areSame(original, sectionValuesFrom(json), (a, b) => a[0] === b[0] && isSameValue(a[1], b[1]));
    });
    return isSame === true ? json : null;
  } catch (error) {
    if (error instanceof LineError) return null;
    throw error;
  }
}

const areSame = <T>(a: readonly T[], b: readonly T[], isSame: (a: T, b: T) => boolean): boolean =>
  a.length === b.length && a.every((item, n) => b[n] !== undefined && isSame(item, b[n]));

/** Returns true if both have the same encoding. It encodes only those that it can't compare directly. */
function isSameValue(a: AmqpValue, b: AmqpValue): boolean {
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return a === b;
  if (a.type === 'list' && b.type === 'list') return areSame(a.value, b.value, isSameValue);
  if (a.type === 'map' && b.type === 'map')
    return areSame(a.value, b.value, (one, other) => areSame(one, other, isSameValue));
  if (a.type === 'binary' && b.type === 'binary') return a.value.equals(b.value);
  if (
    a.type === b.type &&
    typeof a.value !== 'object' &&
    a.type !== 'described' &&
    Object.is(a.value, b.value)
  )
    return true;
  return encodeAmqpValue(a).equals(encodeAmqpValue(b));
}

function sectionJson(code: number, value: AmqpValue): JsonObject {
  if (code === DESCRIPTOR.amqpValue) return { body: typedJson(value) };
  if (value === null || typeof value !== 'object') return {};
  if (value.type !== 'map')
    return { body: { [code === DESCRIPTOR.data ? 'data' : 'sequence']: plainJson(value) } };
  return code === DESCRIPTOR.messageAnnotations
    ? { annotations: entriesJson(value.value, 'symbol') }
    : { properties: entriesJson(value.value, 'string') };
}

function headersJson(fields: readonly AmqpValue[]): JsonObject {
  const json: Record<string, unknown> = {};
  HEADERS.forEach(([name, type], n) => {
    const value = fields[n] ?? null;
    if (value !== null)
      json[name] = type !== null && typeof value === 'object' ? plainJson(value) : typedJson(value);
  });
  return json;
}

const withoutLastNulls = (fields: readonly AmqpValue[]): AmqpValue =>
  amqp.list(fields.slice(0, fields.findLastIndex((field) => field !== null) + 1));

/** Throws `LineError`. */
export function sectionsFrom(json: JsonObject): Buffer {
  const writer = new AmqpWriter();
  for (const [code, value] of sectionValuesFrom(json)) writer.descriptor(code).value(value);
  return writer.take();
}

function sectionValuesFrom({
  annotations = null,
  headers = null,
  properties = null,
  body,
}: JsonObject): Section[] {
  const sections: Section[] = [];
  const write = (section: keyof typeof DESCRIPTOR, value: AmqpValue): void =>
    void sections.push([DESCRIPTOR[section], value]);
  if (annotations !== null) write('messageAnnotations', mapFrom(annotations, 'annotations', 'symbol'));
  if (headers !== null) write('properties', headersFrom(headers));
  if (properties !== null) write('applicationProperties', mapFrom(properties, 'properties', 'string'));
  const { data, sequence } = isObject(body) && Object.keys(body).length === 1 ? body : ({} as JsonObject);
  if (data !== undefined) write('data', valueOfType('binary', data, 'body.data'));
  else if (sequence !== undefined) write('amqpSequence', valueOfType('list', sequence, 'body.sequence'));
  else if (body !== undefined) write('amqpValue', valueFrom(body, 'body'));
  return sections;
}

function headersFrom(json: unknown): AmqpValue {
  if (!isObject(json)) return expected('headers', 'an object');
  refuseUnknownKeys(json, HEADER_NAMES, 'headers.');
  return withoutLastNulls(
    HEADERS.map(([name, type]) => {
      const value = json[name] ?? null;
      if (value === null) return null;
      const where = `headers.${name}`;
      // The only numeric type that an ID may have.
      return type === null && typeof value !== 'number'
        ? valueFrom(value, where)
        : valueOfType(type ?? 'ulong', value, where);
    }),
  );
}
