/**
 * The kinds of fields in OpenWire's loose encoding, from which `commands.ts` builds each structure. A field names the
 * structures that it may contain, so input can't nest deeper than those tables do.
 */
import type { DataReader, DataWriter, Pieces } from './data-stream.ts';
import { malformed } from './errors.ts';

/** `Draft`: what may be written. A field that is left out is written as 0, false or null. */
export interface Field<Value, Draft = Value> {
  read(reader: DataReader): Value;
  write(writer: DataWriter, value?: Draft): unknown;
}

export type ValueOf<F> = F extends { read(reader: DataReader): infer Value } ? Value : never;
export type DraftOf<F> = F extends Field<unknown, infer Draft> ? Draft : never;

type Fields = Readonly<Record<string, Field<unknown, never>>>;
type Named = Readonly<{ kind: string; code: number }>;
export type Structure<Kind, F> = Named &
  Field<
    { readonly kind: Kind } & { readonly [N in keyof F]: ValueOf<F[N]> },
    { readonly kind: Kind } & { readonly [N in keyof F]?: DraftOf<F[N]> }
  >;

export const boolean: Field<boolean> = {
  read: (reader) => reader.boolean(),
  write: (writer, value = false) => writer.boolean(value),
};
export const byte: Field<number> = {
  read: (reader) => reader.byte(),
  write: (writer, value = 0) => writer.byte(value),
};
export const int: Field<number> = {
  read: (reader) => reader.int(),
  write: (writer, value = 0) => writer.int(value),
};
export const long: Field<number> = {
  read: (reader) => reader.long(),
  write: (writer, value = 0) => writer.long(value),
};

/** Starts with a byte that says whether the value is present. */
export const optional = <Value, Draft>(field: Field<Value, Draft>): Field<Value | null, Draft | null> => ({
  read: (reader) => (reader.boolean() ? field.read(reader) : null),
  write: (writer, value = null) =>
    value === null ? writer.boolean(false) : field.write(writer.boolean(true), value),
});

/** Has that byte too, but the value must be present. */
export const present = <Value, Draft>(field: Field<Value, Draft>): Field<Value, Draft> => ({
  ...optional(field),
  read: (reader) => {
    if (!reader.boolean()) throw malformed('a command without one of its IDs or names');
    return field.read(reader);
  },
});

const chars: Field<string> = {
  read: (reader) => reader.text(),
  write: (writer, value = '') => writer.text(value),
};
export const [text, name] = [optional(chars), present(chars)];
export const bytes = optional<Buffer, Pieces>({
  read: (reader) => reader.raw(),
  write: (writer, value) => value && writer.sized(value),
});

type JavaException = Readonly<{ className: string | null; message: string | null }>;

export const exception = optional<JavaException, JavaException>({
  read: (reader) => ({ className: text.read(reader), message: text.read(reader) }),
  write: (writer, value) => [value?.className, value?.message].forEach((one) => text.write(writer, one)),
});

export const array = <Value, Draft>(
  item: Field<Value, Draft>,
): Field<readonly Value[], readonly Draft[]> => ({
  read: (reader) => Array.from({ length: reader.boolean() ? reader.ushort() : 0 }, () => item.read(reader)),
  write: (writer, items = []) => {
    writer.boolean(true).short(items.length);
    for (const one of items) item.write(writer, one);
  },
});

/** An array that only networks of brokers use. It is read and forgotten. */
export const ignoredArray = (item: Field<unknown, never>): Field<null> => ({
  read: (reader) => {
    for (let left = reader.boolean() ? reader.ushort() : 0; left > 0; left -= 1) item.read(reader);
    return null;
  },
  write: (writer) => writer.boolean(false),
});

/**
 * Compiles a reader and a writer for these fields. A loop that all structures share is several times slower, because V8 can't
 * specialise it. Only the keys of `commands.ts` become code, and never any input.
 */
export function structure<const Kind extends string, F extends Fields>(
  code: number,
  kind: Kind,
  fields: F,
): Structure<Kind, F> {
  const keys = Object.keys(fields);
  const source = `
    const { ${keys.join()} } = fields;
    return {
      code: ${code},
      kind: '${kind}',
      read: (reader) => ({ kind: '${kind}', ${keys.map((key) => `${key}: ${key}.read(reader)`).join()} }),
      write: (writer, draft) => { ${keys.map((key) => `${key}.write(writer, draft?.${key});`).join('')} },
    };`;
  // oxlint-disable-next-line typescript/no-implied-eval
  const build = new Function('fields', source) as (fields: F) => Structure<Kind, F>; // It has every field.
  return build(fields);
}

/** One of these structures, after the byte for its type. */
export function oneOf<S extends readonly (Named & Field<unknown, never>)[]>(
  ...structures: S
): Field<ValueOf<S[number]>, DraftOf<S[number]>> {
  const byCode = new Map(structures.map((one) => [one.code, one]));
  const byKind = new Map(structures.map((one) => [one.kind, one]));
  return {
    read: (reader) => {
      const code = reader.byte();
      const found = byCode.get(code);
      if (found === undefined) throw malformed(`a structure of type ${code} where it does not belong`);
      return found.read(reader) as never; // It is one of them.
    },
    write: (writer, value: unknown) => {
      const found = byKind.get((value as Named).kind); // Each draft has its kind.
      return found?.write(writer.byte(found.code), value as never); // The draft of that kind.
    },
  };
}
