/** Makes rows of messages, as JSON that contains only the values that the columns take. */
import type { OutboundMessage } from '../ports.ts';
import { ForwardRequestBody, type ByteChunks } from './request-body.ts';
import { JsonPaths, kindOfValue, type JsonPathsResult, type JsonPart } from './json-paths.ts';
import { bomLength, NESTING_MAX } from './json-scan.ts';
import { payloadBuffer, type PayloadEncoder } from './payload-encoder.ts';
import type { SqlColumn, SqlTable } from './sql-table.ts';
import { unixTimeIn } from './sql-time.ts';
import { zonedTimeIn, type TimeType } from './sql-time-zone.ts';
import { SLICE_BYTES, awaitCpuBudget } from './cpu-budget.ts';

/** A message that can't become a row. */
export class BadMessageError extends Error {
  override name = 'BadMessageError';
}

const DEFECTS: Readonly<Record<NonNullable<JsonPart['defect']>, string>> = {
  nul: "a NUL character (\\u0000), which PostgreSQL can't store in text",
  surrogate: 'half a surrogate pair (\\ud800 to \\udfff), which is no character',
  control: 'a control character that is not escaped, for example a line end',
  encoding: 'bytes that are not UTF-8, perhaps Latin-1',
};

/** The strings and numbers in JSON. */
const SCALARS = /"(?:[^"\\]|\\.)*"|-?\d[\d.e+-]*/gi;
/** Shorter values are copied into the row. */
const SHORT = 1024;
const ZEROS = Buffer.alloc(SLICE_BYTES);

/** JSON, as text or in parts. */
type Value = string | readonly (string | ByteChunks)[];

export class RowEncoder {
  readonly #table: SqlTable;
  readonly #payloads: PayloadEncoder;
  /** The columns that take JSON, in the order of `#paths`. */
  readonly #jsonColumns: readonly SqlColumn[];
  readonly #paths: JsonPaths;
  /** A row with the whole payload has lost nothing, even if it has no JSON value. */
  readonly #keepsPayload: boolean;

  constructor(table: SqlTable, payloads: PayloadEncoder) {
    const { columns } = table;
    this.#table = table;
    this.#payloads = payloads;
    this.#jsonColumns = columns.filter(({ source }) => source.kind === 'json');
    this.#paths = new JsonPaths(
      columns.flatMap(({ source }) => (source.kind === 'json' ? [source.path] : [])),
    );
    this.#keepsPayload = columns.some(({ source }) => source.kind === 'text' || source.kind === 'payload');
  }

  /** Returns a JSON list of objects. Rejects with `BadMessageError`. */
  async of(batch: readonly OutboundMessage[]): Promise<ForwardRequestBody> {
    const { columns } = this.#table;
    const keys = columns.map(({ name }, n) => `${n === 0 ? '{' : ','}${JSON.stringify(name)}:`);
    const body = new ForwardRequestBody().add('[');
    for (const [row, message] of batch.entries()) {
      await awaitCpuBudget(64 * columns.length + message.topic.length);
      const parts = this.#jsonColumns.length === 0 ? [] : await this.#partsOf(message);
      if (row > 0) body.add(',');
      let next = 0;
      for (const [n, column] of columns.entries()) {
        const made = this.#valueOf(column, message, column.source.kind === 'json' ? parts[next++] : null);
        const value = typeof made === 'string' ? made : await made;
        if (typeof value === 'string') body.add(keys[n] ?? '', withTimes(value, column, message));
        else body.add(keys[n] ?? '', ...value);
      }
      body.add('}');
    }
    return body.add(']');
  }

  async #partsOf(message: OutboundMessage): Promise<readonly (JsonPart | null)[]> {
    const found = await this.#payloads.partsOf(message, this.#paths);
    if (found.kind !== 'json') throw new BadMessageError(whyNotJson(found, payloadBuffer(message)));
    if (this.#keepsPayload || found.parts.some((part) => part !== null)) return found.parts;
    const kind = kindOfValue(message.payload[found.root.start]);
    const names = this.#jsonColumns.map(({ value }) => value).join(', ');
    throw new BadMessageError(`the payload is ${kind} that has none of the values in sql.columns: ${names}`);
  }

  #valueOf(
    column: SqlColumn,
    message: OutboundMessage,
    part: JsonPart | null = null,
  ): string | Promise<Value> {
    const { source } = column;
    switch (source.kind) {
      case 'time':
        return `"${new Date(message.at).toISOString()}"`;
      case 'id':
        return JSON.stringify(message.id);
      case 'topic':
        return JSON.stringify(message.mapped);
      case 'level':
        return JSON.stringify(message.topic.split('/')[source.level - 1] ?? null);
      case 'property':
        return JSON.stringify(message.properties.find(([name]) => name === source.name)?.[1] ?? null);
      case 'payload':
        return this.#payloads.encoded(message, 'hex').then((hex) => ['"\\\\x', hex, '"']);
      case 'text':
        return this.#textOf(column, message);
      case 'json':
        return part === null ? 'null' : this.#jsonOf(column, message, part);
    }
  }

  #jsonOf(column: SqlColumn, message: OutboundMessage, part: JsonPart): string | Promise<Value> {
    if (part.defect !== null) throw new BadMessageError(`${column.value} has ${DEFECTS[part.defect]}`);
    const bytes = payloadBuffer(message).subarray(part.start, part.end);
    // A database with the encoding SQL_ASCII stores any character, but can't convert its escape.
    if (!this.#table.isUtf8 && bytes.includes('\\u'))
      return this.#payloads.encoded(message, 'unescaped', part).then((pieces) => [pieces]);
    return bytes.length <= (isTime(column.type) ? SLICE_BYTES : SHORT)
      ? bytes.toString()
      : Promise.resolve([[bytes]]);
  }

  async #textOf(column: SqlColumn, message: OutboundMessage): Promise<Value> {
    const bytes = payloadBuffer(message);
    if ((await this.#payloads.formatOf(message)) === 'base64')
      throw new BadMessageError('the payload is not text (UTF-8)');
    // Text keeps a byte order mark. It is no part of a number or a time.
    const start = column.type === 'text' ? 0 : bomLength(bytes);
    const nul = bytes.indexOf(0);
    const end = nul < 0 ? bytes.length : nul;
    for (let at = end; at < bytes.length; at += SLICE_BYTES) {
      const rest = bytes.subarray(at, at + SLICE_BYTES);
      if (!rest.equals(ZEROS.subarray(0, rest.length)))
        throw new BadMessageError(`the payload has ${DEFECTS.nul}`);
    }
    if (end - start <= SHORT) return JSON.stringify(bytes.toString('utf8', start, end));
    return ['"', await this.#payloads.encoded(message, 'text', { start, end }), '"'];
  }
}

const isTime = (type: SqlColumn['type']): type is TimeType => type !== 'text' && type !== 'other';

/** Replaces Unix times and times with an offset in the value for a column of times. */
function withTimes(json: string, column: SqlColumn, { at }: OutboundMessage): string {
  const { type, source } = column;
  if (!isTime(type) || source.kind === 'time') return json;
  return json.replaceAll(SCALARS, (scalar) => {
    const text = scalar.startsWith('"') ? (JSON.parse(scalar) as string) : scalar;
    const reading = unixTimeIn(text, at) ?? zonedTimeIn(text, type);
    if (reading === null) return scalar;
    if ('time' in reading) return JSON.stringify(reading.time);
    throw new BadMessageError(`${scalar.slice(0, 40)} in ${column.value} ${reading.why}`);
  });
}

function whyNotJson({ kind, at }: Exclude<JsonPathsResult, { kind: 'json' }>, bytes: Buffer): string {
  if (kind === 'deep') return `the JSON of the payload is nested more than ${NESTING_MAX} levels deep`;
  if (bytes.length === 0) return 'the payload is not JSON: it is empty';
  if (['fffe', 'feff'].includes(bytes.toString('hex', 0, 2)))
    return 'the payload is not JSON in UTF-8: it starts with the byte order mark of UTF-16';
  return `the payload is not JSON: ${at < bytes.length ? `the error is at byte ${at + 1}` : 'it ends too early'}`;
}
