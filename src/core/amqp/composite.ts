/**
 * Composite types: described lists whose fields have a fixed order. One table of fields gives a type's reader, its
 * writer and its TypeScript type. Source: AMQP 1.0 §1.3.2, §1.4.
 */
import { DESCRIPTOR } from './descriptors.ts';
import { CONDITION, malformedAmqp } from './errors.ts';
import type { AmqpReader } from './reader.ts';
import { amqp, amqpText, NO_FIELDS, type AmqpFields, type AmqpValue } from './value.ts';
import type { AmqpWriter } from './writer.ts';

/** `read` returns null, and `write` is not called, for a field that is null or omitted. */
export type FieldCodec<T> = Readonly<{
  read(reader: AmqpReader): T | null;
  write(writer: AmqpWriter, value: T): unknown;
}>;

/** `absent`: the value of a field that is null or omitted; undefined if it is mandatory. */
type Field<T> = FieldCodec<T> & Readonly<{ absent: T | undefined }>;
type Table = Readonly<Record<string, Field<unknown>>>;
type Name = keyof typeof DESCRIPTOR;

export type Composite<N extends Name, V> = Readonly<{
  name: N;
  /** Reads what follows the descriptor. */
  read(reader: AmqpReader): V;
  /** Fields that `value` omits are written as null. */
  write(writer: AmqpWriter, value: Partial<V>): void;
  /** Returns a value whose other fields have their defaults. */
  create(fields?: Partial<V>): V;
}>;

export type CompositeValue<C> =
  C extends Readonly<{ read(reader: AmqpReader): infer V }> ? NonNullable<V> : never;

export const mandatory = <T>(codec: FieldCodec<T>): Field<T> => ({ absent: undefined, ...codec });
export const optional = <T>(codec: FieldCodec<T>): Field<T | null> => ({ absent: null, ...codec });
export const withDefault = <T>(codec: FieldCodec<T>, absent: T): Field<T> => ({ absent, ...codec });

/** Returns the value of a mandatory field, or throws if the peer has omitted it. */
export function present<T>(value: T | null, composite: string, field: string): T {
  if (value !== null) return value;
  throw malformedAmqp('1.3.2', `${composite} without its mandatory field ${field}`, CONDITION.invalidField);
}

export function composite<N extends Name, T extends Table>(
  name: N,
  table: T,
): Composite<N, Readonly<{ type: N } & { [K in keyof T]: Exclude<T[K]['absent'], undefined> }>> {
  type Value = Readonly<{ type: N } & { [K in keyof T]: Exclude<T[K]['absent'], undefined> }>;
  const fields = Object.entries(table);
  const defaults = Object.fromEntries(fields.map(([key, { absent }]) => [key, absent]));
  return {
    name,
    read(reader) {
      const outerEnd = reader.openList();
      const value: Record<string, unknown> = { type: name, ...defaults };
      for (const [key, field] of fields)
        value[key] =
          field.read(reader) ?? (field.absent === undefined ? present(null, name, key) : field.absent);
      reader.close(outerEnd);
      return value as Value;
    },
    write(writer, value: Readonly<Record<string, unknown>>) {
      const position = writer.descriptor(DESCRIPTOR[name]).open();
      let count = 0;
      for (const [index, [key, field]] of fields.entries()) {
        const item = value[key];
        if (item === undefined || item === null || item === field.absent) continue;
        for (; count < index; count += 1) writer.null();
        field.write(writer, item);
        count += 1;
      }
      writer.closeList(position, count);
    },
    create: (given) => ({ type: name, ...defaults, ...given }) as Value,
  };
}

type AnyComposite = Readonly<{
  name: Name;
  read(reader: AmqpReader): Readonly<{ type: Name }>;
  write(writer: AmqpWriter, value: object): void;
}>;

/** A field that holds one of several composite types. `what` names them in an error. */
export function oneOf<const C extends readonly AnyComposite[]>(
  what: string,
  composites: C,
): FieldCodec<CompositeValue<C[number]>> {
  const byCode = new Map<number, AnyComposite>(composites.map((one) => [DESCRIPTOR[one.name], one]));
  return {
    read(reader) {
      if (reader.skipNull()) return null;
      const found = byCode.get(reader.descriptor());
      if (found === undefined) throw malformedAmqp('1.3', `another described value in place of ${what}`);
      return found.read(reader) as CompositeValue<C[number]>;
    },
    write: (writer, value: Readonly<{ type: Name }>) =>
      byCode.get(DESCRIPTOR[value.type])?.write(writer, value),
  };
}

/** A `ubyte` that stands for one of several names. */
export const enumerated = <const T extends string>(what: string, names: readonly T[]): FieldCodec<T> => ({
  read(reader) {
    const index = reader.uint();
    if (index === null) return null;
    const name = names[index];
    if (name === undefined)
      throw malformedAmqp('1.3.3', `the unknown ${what} ${index}`, CONDITION.invalidField);
    return name;
  },
  write: (writer, name) => writer.ubyte(names.indexOf(name)),
});

const codec = <T>(read: FieldCodec<T>['read'], write: FieldCodec<T>['write']): FieldCodec<T> => ({
  read,
  write,
});
const readUint = (reader: AmqpReader): number | null => reader.uint();
const readText = (reader: AmqpReader): string | null => reader.text();

/** A field that may have several values holds one, or an array. Some libraries send a list. */
function readSymbols(reader: AmqpReader): readonly string[] | null {
  const value = reader.field();
  if (value === null) return null;
  const isSeveral = typeof value === 'object' && (value.type === 'array' || value.type === 'list');
  return (isSeveral ? value.value : [value]).map((item) => {
    const text = amqpText(item);
    if (text === null) throw malformedAmqp('1.3', 'another value in place of a symbol');
    return text;
  });
}

/** Omits entries whose key is no text: the specification defines none. */
function readFields(reader: AmqpReader): AmqpFields | null {
  const map = reader.field();
  if (map === null) return null;
  if (typeof map !== 'object' || map.type !== 'map')
    throw malformedAmqp('1.3', 'another value in place of a map');
  const fields = new Map<string, AmqpValue>();
  for (const [key, value] of map.value) {
    const name = amqpText(key);
    if (name !== null) fields.set(name, value);
  }
  return fields;
}

const BOOLEAN = codec(
  (reader) => reader.boolean(),
  (writer, value) => writer.boolean(value),
);

export const FIELD = {
  boolean: BOOLEAN,
  ushort: codec(readUint, (writer, value) => writer.value(amqp.ushort(value))),
  uint: codec(readUint, (writer, value) => writer.uint(value)),
  /** Rounds beyond 2^53. */
  ulong: codec(
    (reader) => reader.number(),
    (writer, value) => writer.value(amqp.ulong(Math.min(Math.max(value, 0), Number.MAX_SAFE_INTEGER))),
  ),
  string: codec(readText, (writer, value) => writer.string(value)),
  symbol: codec(readText, (writer, value) => writer.symbol(value)),
  binary: codec<Buffer>(
    (reader) => reader.binary(),
    (writer, value) => writer.binary(value),
  ),
  any: codec<AmqpValue>(
    (reader) => reader.field(),
    (writer, value) => writer.value(value),
  ),
  flag: withDefault(BOOLEAN, false),
  symbols: withDefault(
    codec(readSymbols, (writer, names) => writer.value(amqp.array('symbol', names.map(amqp.symbol)))),
    [],
  ),
  fields: withDefault(
    codec(readFields, (writer, fields) => writer.value(amqp.fields(fields))),
    NO_FIELDS,
  ),
} as const;
