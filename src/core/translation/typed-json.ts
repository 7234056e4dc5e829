/**
 * Converts between AMQP values and JSON that keeps their types: `{"int": 3}`. Strings, booleans and null stand for
 * themselves. Source: docs/operate/queues.md.
 */
import { visibleText } from '../../base/index.ts';
import {
  amqp,
  amqpIdText,
  decodeAmqpValue,
  encodeAmqpValue,
  unlessMalformed,
  type AmqpValue,
} from '../amqp/index.ts';

/** A line of an import is not valid. The message says why. */
export class LineError extends Error {
  override name = 'LineError';
}

export type JsonObject = Readonly<Record<string, unknown>>;

/** `where`: the path of the value in its line. */
export function expected(where: string, what: string): never {
  throw new LineError(`${visibleText(where.slice(0, 200))} must be ${what}`);
}

const NESTING_MAX = 32;
const BITS = {
  byte: 8,
  short: 16,
  int: 32,
  long: 64,
  ubyte: 8,
  ushort: 16,
  uint: 32,
  ulong: 64,
  timestamp: 64,
} as const;

export const isObject = (json: unknown): json is JsonObject =>
  typeof json === 'object' && json !== null && !Array.isArray(json);

export const textFrom = (json: unknown, where: string): string =>
  typeof json === 'string' && json.isWellFormed() ? json : expected(where, 'text in quotation marks');

const listFrom = (json: unknown, where: string): readonly unknown[] =>
  Array.isArray(json) ? json : expected(where, 'a list');

export function bytesFrom(json: unknown, where: string): Buffer {
  const bytes = typeof json === 'string' ? Buffer.from(json, 'base64') : null;
  // The decoder skips what it does not know.
  return typeof json === 'string' &&
    bytes?.length === Buffer.byteLength(json, 'base64') &&
    !/[^\w+/=-]/.test(json)
    ? bytes
    : expected(where, 'text in base64');
}

const DAY_MS = 86_400_000;
/** Formatting a date is slow, and the messages of a queue share few days. */
let lastDay = { number: 0, text: '1970-01-01' };

const digits = (value: number, length = 2): string => String(Math.floor(value)).padStart(length, '0');

export function timeJson(ms: number): string | number {
  if (!(ms >= 0 && ms < 2.5e14)) return ms;
  const [number, time] = [Math.floor(ms / DAY_MS), Math.floor(ms) % DAY_MS];
  if (number !== lastDay.number) lastDay = { number, text: new Date(ms).toISOString().slice(0, 10) };
  return `${lastDay.text}T${digits(time / 3_600_000)}:${digits((time / 60_000) % 60)}:${digits((time / 1_000) % 60)}.${digits(time % 1_000, 3)}Z`;
}

/** `Date` takes 30 February for a day in March. */
const isRealDay = (day: string): boolean =>
  day === lastDay.text || new Date(day).getUTCDate() === Number(day.slice(8));

/** A time without a zone would depend on the server. */
export function timeFrom(json: unknown, where: string): number {
  const isTime = typeof json === 'string' && /^\d{4}-\d\d-\d\d[T ][\d:.]+(?:Z|[+-]\d\d:?\d\d)$/.test(json);
  const ms = isTime && isRealDay(json.slice(0, 10)) ? Date.parse(json) : json;
  return typeof ms === 'number' && ms >= 0 && new Date(ms).getTime() === ms
    ? ms
    : expected(where, 'a valid time with its zone, such as "2030-01-31T08:00:00Z"');
}

export function typedJson(value: AmqpValue): unknown {
  if (value === null || typeof value !== 'object') return value;
  const plain = plainJson(value);
  return plain === undefined
    ? { encoded: encodeAmqpValue(value).toString('base64') }
    : { [value.type]: plain };
}

/** Returns the value without its type; undefined for the types that JMS does not have. */
export function plainJson(value: Extract<AmqpValue, object>): unknown {
  switch (value.type) {
    case 'list':
      return value.value.map(typedJson);
    case 'map':
      return entriesJson(value.value, 'string');
    case 'binary':
      return value.value.toString('base64');
    case 'uuid':
      return amqpIdText(value);
    case 'char':
      return String.fromCodePoint(value.value);
    case 'long':
    case 'ulong':
    case 'timestamp': {
      const number = Number(value.value);
      if (!Number.isSafeInteger(number)) return String(value.value);
      return value.type === 'timestamp' ? timeJson(number) : number;
    }
    case 'float':
    case 'double':
      if (Object.is(value.value, -0)) return '-0';
      return Number.isFinite(value.value) ? value.value : String(value.value);
    default:
      return value.type === 'described' || typeof value.value === 'object' ? undefined : value.value;
  }
}

type KeyType = 'string' | 'symbol';

/** Returns an object if that keeps the keys and their order, and otherwise a list of pairs. */
export function entriesJson(entries: readonly (readonly [AmqpValue, AmqpValue])[], keys: KeyType): unknown {
  const nameOf = (key: AmqpValue): unknown =>
    keys === 'string' ? key : typeof key === 'object' && key?.type === 'symbol' && key.value;
  const names = entries.map(([key]) => nameOf(key));
  return names.every((name) => typeof name === 'string' && !/^\d+$/.test(name)) &&
    new Set(names).size === names.length
    ? Object.fromEntries(entries.map(([, item], n) => [String(names[n]), typedJson(item)]))
    : entries.map((pair) => pair.map(typedJson));
}

export function mapFrom(json: unknown, where: string, keys: KeyType, depth = 0): AmqpValue {
  if (isObject(json))
    return amqp.map(
      Object.entries(json).map(([name, item]) => [
        keys === 'string' ? name : amqp.symbol(name),
        valueFrom(item, `${where}.${name}`, depth + 1),
      ]),
    );
  return amqp.map(
    pairsFrom(json, where).map(([key, item]) => [
      valueFrom(key, where, depth + 1),
      valueFrom(item, where, depth + 1),
    ]),
  );
}

export function pairsFrom(json: unknown, where: string): (readonly unknown[])[] {
  const isPair = (item: unknown): item is unknown[] => Array.isArray(item) && item.length === 2;
  if (isObject(json)) return Object.entries(json);
  return Array.isArray(json) && json.every(isPair) ? json : expected(where, 'an object, or a list of pairs');
}

/** A number without a type is an `int`, a `long` or a `double`: the first that can hold it. */
export function valueFrom(json: unknown, where: string, depth = 0): AmqpValue {
  if (depth > NESTING_MAX) return expected(where, `nested at most ${NESTING_MAX} levels deep`);
  if (json === null || typeof json === 'boolean') return json;
  if (typeof json === 'string') return textFrom(json, where);
  if (typeof json === 'number')
    return valueOfType(
      Number.isInteger(json) ? ((json | 0) === json ? 'int' : 'long') : 'double',
      json,
      where,
    );
  const [only, ...others] = isObject(json) ? Object.entries(json) : [];
  return valueOfType(only !== undefined && others.length === 0 ? only[0] : '', only?.[1], where, depth);
}

export function valueOfType(type: string, json: unknown, where: string, depth = 0): AmqpValue {
  switch (type) {
    case 'byte':
    case 'short':
    case 'int':
    case 'ubyte':
    case 'ushort':
    case 'uint':
      return { type, value: Number(integerFrom(type, json, where)) };
    case 'long':
    case 'ulong':
      return { type, value: integerFrom(type, json, where) };
    case 'timestamp':
      return amqp.timestamp(
        typeof json === 'string' && !/^-?\d+$/.test(json)
          ? timeFrom(json, where)
          : integerFrom(type, json, where),
      );
    case 'float':
    case 'double':
      return typeof json === 'number' || (typeof json === 'string' && /^(?:NaN|-0|-?Infinity)$/.test(json))
        ? { type, value: Number(json) }
        : expected(where, 'a number');
    case 'char':
      return typeof json === 'string' && /^.$/su.test(json)
        ? { type, value: json.codePointAt(0) ?? 0 }
        : expected(where, 'one character');
    case 'uuid': {
      const hex = textFrom(json, where).replaceAll('-', '');
      return /^[\da-f]{32}$/i.test(hex)
        ? { type, value: Buffer.from(hex, 'hex') }
        : expected(where, 'a UUID');
    }
    case 'string':
      return textFrom(json, where);
    case 'symbol':
      return amqp.symbol(textFrom(json, where));
    case 'binary':
      return amqp.binary(bytesFrom(json, where));
    case 'list':
      return amqp.list(listFrom(json, where).map((item) => valueFrom(item, where, depth + 1)));
    case 'map':
      return mapFrom(json, where, 'string', depth);
    case 'encoded':
      return (
        unlessMalformed(() => decodeAmqpValue(bytesFrom(json, where))) ??
        expected(where, 'an encoded AMQP value')
      );
    default:
      return expected(
        where,
        'text, a number, true, false, null, or a value with its type, such as {"long": 3} or {"map": {…}}',
      );
  }
}

function integerFrom(type: keyof typeof BITS, json: unknown, where: string): bigint {
  const size = 2n ** BigInt(BITS[type]);
  const min = type.startsWith('u') ? 0n : -size / 2n;
  if (Number.isInteger(json) && !Number.isSafeInteger(json))
    return expected(where, 'in quotation marks, because a number of this size loses digits');
  const isWhole = (typeof json === 'number' || typeof json === 'string') && /^-?\d{1,20}$/.test(String(json));
  const value = isWhole ? BigInt(json) : null;
  return value !== null && value >= min && value < min + size
    ? value
    : expected(where, `a whole number from ${min} to ${min + size - 1n}`);
}
