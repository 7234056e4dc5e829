/** The methods with their fields, in both directions. It includes RabbitMQ's extensions. Source: AMQP 0-9-1 §4.2.4. */
import type { AmqpWriter } from '../amqp/index.ts';
import { badFrame } from './errors.ts';
import { FieldReader, writeLongBytes, writeShortText, writeU16, writeU64 } from './fields.ts';

/** `bytes`: a long string, or a table that is still encoded. `text`: like `name`, but it need not be UTF-8. */
type Values = {
  bit: boolean;
  u8: number;
  u16: number;
  u32: number;
  u64: number;
  name: string;
  text: string;
  bytes: Buffer;
};

const CLOSE = { code: 'u16', text: 'text', classId: 'u16', methodId: 'u16' } as const;
const TUNE = { channelMax: 'u16', frameMax: 'u32', heartbeat: 'u16' } as const;
const EXCHANGE_BIND = {
  ticket: 'u16',
  destination: 'name',
  source: 'name',
  key: 'name',
  noWait: 'bit',
  arguments: 'bytes',
} as const;
const QUEUE_BIND = { ticket: 'u16', queue: 'name', exchange: 'name', key: 'name' } as const;
const DELIVERY = { tag: 'u64', isRedelivered: 'bit', exchange: 'name', key: 'name' } as const;

/** Each has the numbers of its class and its method. A field that is left out is written as zero or empty. */
const METHODS = {
  'connection.start': [
    10,
    10,
    { major: 'u8', minor: 'u8', properties: 'bytes', mechanisms: 'bytes', locales: 'bytes' },
  ],
  'connection.start-ok': [
    10,
    11,
    { properties: 'bytes', mechanism: 'text', response: 'bytes', locale: 'text' },
  ],
  'connection.secure': [10, 20, { challenge: 'bytes' }],
  'connection.secure-ok': [10, 21, { response: 'bytes' }],
  'connection.tune': [10, 30, TUNE],
  'connection.tune-ok': [10, 31, TUNE],
  'connection.open': [10, 40, { virtualHost: 'text', capabilities: 'text', insist: 'bit' }],
  'connection.open-ok': [10, 41, { knownHosts: 'text' }],
  'connection.close': [10, 50, CLOSE],
  'connection.close-ok': [10, 51, {}],
  'connection.blocked': [10, 60, { reason: 'text' }],
  'connection.unblocked': [10, 61, {}],
  'connection.update-secret': [10, 70, { secret: 'bytes', reason: 'text' }],
  'channel.open': [20, 10, { outOfBand: 'text' }],
  'channel.open-ok': [20, 11, { id: 'bytes' }],
  'channel.flow': [20, 20, { isActive: 'bit' }],
  'channel.flow-ok': [20, 21, { isActive: 'bit' }],
  'channel.close': [20, 40, CLOSE],
  'channel.close-ok': [20, 41, {}],
  'access.request': [30, 10, { realm: 'text', flags: 'u8' }],
  'access.request-ok': [30, 11, { ticket: 'u16' }],
  'exchange.declare': [
    40,
    10,
    {
      ticket: 'u16',
      exchange: 'name',
      type: 'text',
      isPassive: 'bit',
      isDurable: 'bit',
      isAutoDelete: 'bit',
      isInternal: 'bit',
      noWait: 'bit',
      arguments: 'bytes',
    },
  ],
  'exchange.declare-ok': [40, 11, {}],
  'exchange.delete': [40, 20, { ticket: 'u16', exchange: 'name', ifUnused: 'bit', noWait: 'bit' }],
  'exchange.delete-ok': [40, 21, {}],
  'exchange.bind': [40, 30, EXCHANGE_BIND],
  'exchange.bind-ok': [40, 31, {}],
  'exchange.unbind': [40, 40, EXCHANGE_BIND],
  'exchange.unbind-ok': [40, 51, {}],
  'queue.declare': [
    50,
    10,
    {
      ticket: 'u16',
      queue: 'name',
      isPassive: 'bit',
      isDurable: 'bit',
      isExclusive: 'bit',
      isAutoDelete: 'bit',
      noWait: 'bit',
      arguments: 'bytes',
    },
  ],
  'queue.declare-ok': [50, 11, { queue: 'name', messages: 'u32', consumers: 'u32' }],
  'queue.bind': [50, 20, { ...QUEUE_BIND, noWait: 'bit', arguments: 'bytes' }],
  'queue.bind-ok': [50, 21, {}],
  'queue.purge': [50, 30, { ticket: 'u16', queue: 'name', noWait: 'bit' }],
  'queue.purge-ok': [50, 31, { messages: 'u32' }],
  'queue.delete': [50, 40, { ticket: 'u16', queue: 'name', ifUnused: 'bit', ifEmpty: 'bit', noWait: 'bit' }],
  'queue.delete-ok': [50, 41, { messages: 'u32' }],
  'queue.unbind': [50, 50, { ...QUEUE_BIND, arguments: 'bytes' }],
  'queue.unbind-ok': [50, 51, {}],
  'basic.qos': [60, 10, { size: 'u32', count: 'u16', isGlobal: 'bit' }],
  'basic.qos-ok': [60, 11, {}],
  'basic.consume': [
    60,
    20,
    {
      ticket: 'u16',
      queue: 'name',
      consumerTag: 'name',
      noLocal: 'bit',
      noAck: 'bit',
      isExclusive: 'bit',
      noWait: 'bit',
      arguments: 'bytes',
    },
  ],
  'basic.consume-ok': [60, 21, { consumerTag: 'name' }],
  'basic.cancel': [60, 30, { consumerTag: 'name', noWait: 'bit' }],
  'basic.cancel-ok': [60, 31, { consumerTag: 'name' }],
  'basic.publish': [
    60,
    40,
    { ticket: 'u16', exchange: 'name', key: 'name', isMandatory: 'bit', isImmediate: 'bit' },
  ],
  'basic.return': [60, 50, { code: 'u16', text: 'text', exchange: 'name', key: 'name' }],
  'basic.deliver': [60, 60, { consumerTag: 'name', ...DELIVERY }],
  'basic.get': [60, 70, { ticket: 'u16', queue: 'name', noAck: 'bit' }],
  'basic.get-ok': [60, 71, { ...DELIVERY, messages: 'u32' }],
  'basic.get-empty': [60, 72, { clusterId: 'text' }],
  'basic.ack': [60, 80, { tag: 'u64', isMultiple: 'bit' }],
  'basic.reject': [60, 90, { tag: 'u64', requeue: 'bit' }],
  'basic.recover-async': [60, 100, { requeue: 'bit' }],
  'basic.recover': [60, 110, { requeue: 'bit' }],
  'basic.recover-ok': [60, 111, {}],
  'basic.nack': [60, 120, { tag: 'u64', isMultiple: 'bit', requeue: 'bit' }],
  'confirm.select': [85, 10, { noWait: 'bit' }],
  'confirm.select-ok': [85, 11, {}],
  'tx.select': [90, 10, {}],
  'tx.select-ok': [90, 11, {}],
  'tx.commit': [90, 20, {}],
  'tx.commit-ok': [90, 21, {}],
  'tx.rollback': [90, 30, {}],
  'tx.rollback-ok': [90, 31, {}],
} as const satisfies Record<string, readonly [number, number, Record<string, keyof Values>]>;

type Name = keyof typeof METHODS;
type Fields<N extends Name> = {
  readonly [Field in keyof (typeof METHODS)[N][2]]: Values[(typeof METHODS)[N][2][Field] & keyof Values];
};

export type MethodOf<N extends Name> = { [One in N]: Readonly<{ name: One }> & Fields<One> }[N];
export type Method = MethodOf<Name>;
export type MethodDraft = { [One in Name]: Readonly<{ name: One }> & Partial<Fields<One>> }[Name];

type Layout = Readonly<{ name: string; id: number; fields: readonly (readonly [string, keyof Values])[] }>;

const LAYOUTS = Object.entries(METHODS).map(([name, [classId, methodId, fields]]): Layout => ({
  name,
  id: classId * 0x1_0000 + methodId,
  fields: Object.entries<keyof Values>(fields),
}));
const BY_ID = new Map(LAYOUTS.map((layout) => [layout.id, layout]));
const BY_NAME = Object.fromEntries(LAYOUTS.map((layout) => [layout.name, layout])) as Record<Name, Layout>; // All names.

const NO_BYTES = Buffer.alloc(0);

/** Returns the fields with which a `close` names the method that has caused it. */
export const idsOf = (name: Name | null): Readonly<{ classId: number; methodId: number }> =>
  name === null ? { classId: 0, methodId: 0 } : { classId: METHODS[name][0], methodId: METHODS[name][1] };

/** Fields of the type `bytes` are views. Throws `WireError`. */
export function readMethod(payload: Buffer): Method {
  const reader = new FieldReader(payload);
  const id = reader.u32();
  const layout = BY_ID.get(id);
  if (layout === undefined) throw badFrame(`the unknown method ${id >>> 16}.${id & 0xffff}`);
  const method: Record<string, unknown> = { name: layout.name };
  // Bits that follow each other share a byte.
  let [bits, bit] = [0, 0];
  for (const [field, type] of layout.fields) {
    if (type === 'bit' && bit === 0) bits = reader.u8();
    if (type === 'bit') method[field] = (bits & (1 << bit)) !== 0;
    else if (type === 'bytes') method[field] = reader.longBytes();
    else method[field] = type === 'text' ? reader.shortText() : reader[type]();
    bit = type === 'bit' ? bit + 1 : 0;
  }
  return method as Method; // It has the fields of its layout.
}

export function writeMethod(writer: AmqpWriter, method: MethodDraft): void {
  const { id, fields } = BY_NAME[method.name];
  const values: Readonly<Record<string, string | number | boolean | Buffer | undefined>> = method;
  let [bits, bit] = [0, 0];
  writer.u32(id);
  for (const [field, type] of fields) {
    const value = values[field];
    if (type === 'bit') {
      if (value === true) bits |= 1 << bit;
      bit += 1;
      continue;
    }
    if (bit > 0) writer.u8(bits);
    bits = bit = 0;
    if (type === 'name' || type === 'text') writeShortText(writer, typeof value === 'string' ? value : '');
    else if (type === 'bytes') writeLongBytes(writer, typeof value === 'object' ? value : NO_BYTES);
    else if (type === 'u16') writeU16(writer, Number(value ?? 0));
    else if (type === 'u64') writeU64(writer, Number(value ?? 0));
    else writer[type](Number(value ?? 0));
  }
  if (bit > 0) writer.u8(bits);
}
