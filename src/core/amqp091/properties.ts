/** The properties of a message: flags that say which are there, and then their values. Source: AMQP 0-9-1 §4.2.6.1. */
import { AmqpWriter } from '../amqp/index.ts';
import { badField } from './errors.ts';
import {
  FieldReader,
  readTable,
  writeLongBytes,
  writeShortText,
  writeU16,
  writeU64,
  type Table,
} from './fields.ts';

/** In their order. */
const TYPES = {
  contentType: 'text',
  contentEncoding: 'text',
  headers: 'table',
  deliveryMode: 'u8',
  priority: 'u8',
  correlationId: 'text',
  replyTo: 'text',
  expiration: 'text',
  messageId: 'text',
  timestamp: 'u64',
  type: 'text',
  userId: 'text',
  appId: 'text',
  clusterId: 'text',
} as const;

type Name = keyof typeof TYPES;
/** A table is still encoded. */
type Values = {
  -readonly [N in Name]?: { text: string; table: Buffer; u8: number; u64: number }[(typeof TYPES)[N]];
};
type Changes = { readonly [N in Name]?: Values[N] | null };

const FIELDS = Object.entries(TYPES).map(([name, type], n) => ({
  name: name as Name,
  type,
  flag: 0x8000 >> n,
})); // Its own keys.
const NO_HEADERS: Table = new Map();

const writeU8 = (writer: AmqpWriter, value: number): AmqpWriter => writer.u8(value);

function readValue(reader: FieldReader, type: (typeof TYPES)[Name]): string | Buffer | number {
  return type === 'text' ? reader.shortText() : type === 'table' ? reader.longBytes() : reader[type]();
}

export class Properties {
  static readonly NONE = new Properties(Buffer.alloc(2));
  readonly bytes: Buffer;
  readonly values: Readonly<Values>;
  readonly headers: Table;

  /** Throws `WireError`. */
  constructor(bytes: Buffer) {
    const reader = new FieldReader(bytes);
    const flags = reader.u16();
    const values: Record<string, unknown> = {};
    for (const { name, type, flag } of FIELDS)
      if ((flags & flag) !== 0) values[name] = readValue(reader, type);
    if ((flags & 3) !== 0 || reader.left > 0) throw badField('a message with unknown properties');
    this.bytes = bytes;
    this.values = values;
    this.headers = this.values.headers === undefined ? NO_HEADERS : readTable(this.values.headers);
  }

  /** Returns the encoded properties with these changes; null removes one. All others keep their bytes. */
  with(changes: Changes): Buffer {
    const [reader, writer] = [new FieldReader(this.bytes), new AmqpWriter(this.bytes.length + 256)];
    const flags = reader.u16();
    const isSet = ({ name, flag }: (typeof FIELDS)[number]): boolean =>
      changes[name] === undefined ? (flags & flag) !== 0 : changes[name] !== null;
    writeU16(
      writer,
      FIELDS.reduce((sum, field) => sum + (isSet(field) ? field.flag : 0), 0),
    );
    for (const { name, type, flag } of FIELDS) {
      const [start, value] = [reader.at, changes[name]];
      if ((flags & flag) !== 0) readValue(reader, type);
      if (value === undefined) writer.raw(reader.since(start));
      else if (typeof value === 'string') writeShortText(writer, value);
      else if (typeof value === 'number') (type === 'u8' ? writeU8 : writeU64)(writer, value);
      else if (value !== null) writeLongBytes(writer, value);
    }
    return writer.take();
  }
}
