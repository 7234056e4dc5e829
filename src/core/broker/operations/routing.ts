/** Exchanges and bindings, the changes that the operation `changeRouting` makes to them, and their encoding. Since format 8. */
import { required, type Arguments, type ByteReader, type ByteWriter } from '../../../base/index.ts';
import { readList, writeList } from './content-codec.ts';

export const EXCHANGE_TYPES = ['direct', 'fanout', 'topic', 'headers'] as const;
export type ExchangeType = (typeof EXCHANGE_TYPES)[number];

/** Names are as in base/exchange-names.ts. An exchange is stored even if it is not durable. */
export type Exchange = Readonly<{
  name: string;
  type: ExchangeType;
  isDurable: boolean;
  /** It ends when it loses the last binding whose source it is. */
  isAutoDelete: boolean;
  /** Clients can't publish to it. */
  isInternal: boolean;
  /** The exchange that gets the messages which match no binding; null: none. */
  alternate: string | null;
  arguments: Arguments;
}>;

export type BindingTarget = Readonly<{ kind: 'queue' | 'exchange'; name: string }>;

/** All of its fields identify a binding. */
export type Binding = Readonly<{ source: string; target: BindingTarget; key: string; arguments: Arguments }>;

/**
 * `declare` is `refused` if the exchange exists with other terms. `delete` removes the exchange with its bindings; with
 * `ifUnused`, it is `refused` while the exchange is the source of one. `bind` is `absent` if an end is missing.
 */
export type RoutingChange = Readonly<
  | { type: 'declare'; exchange: Exchange }
  | { type: 'delete'; name: string; ifUnused: boolean }
  | { type: 'bind' | 'unbind'; binding: Binding }
>;

/** Returns the first term in which two declarations of an exchange differ, under RabbitMQ's name; null if they agree. */
export function exchangeDifference(
  a: Exchange,
  b: Exchange,
): readonly [term: string, inA: string | boolean | null, inB: string | boolean | null] | null {
  const terms = [
    ['type', a.type, b.type],
    ['durable', a.isDurable, b.isDurable],
    ['auto_delete', a.isAutoDelete, b.isAutoDelete],
    ['internal', a.isInternal, b.isInternal],
    ['alternate-exchange', a.alternate, b.alternate],
  ] as const;
  return terms.find(([, one, other]) => one !== other) ?? null;
}

export const writeArguments = (writer: ByteWriter, all: Arguments): void =>
  writeList(writer, all, ([name, json]) => writer.text(name).text(json));

export const readArguments = (reader: ByteReader): Arguments =>
  readList(reader, () => [reader.text(), reader.text()] as const);

const [DURABLE, AUTO_DELETE, INTERNAL] = [1, 2, 4] as const;

/** Writes name, u8 type, flags (1: durable, 2: auto-delete, 4: internal), alternate (empty: none), list of arguments. */
export function encodeExchange(writer: ByteWriter, exchange: Exchange): void {
  const { name, type, isDurable, isAutoDelete, isInternal, alternate } = exchange;
  const flags = (isDurable ? DURABLE : 0) + (isAutoDelete ? AUTO_DELETE : 0) + (isInternal ? INTERNAL : 0);
  writer
    .text(name)
    .u8(EXCHANGE_TYPES.indexOf(type))
    .u8(flags)
    .text(alternate ?? '');
  writeArguments(writer, exchange.arguments);
}

export function decodeExchange(reader: ByteReader): Exchange {
  const name = reader.text();
  const type = required(EXCHANGE_TYPES[reader.u8()], 'a known type of an exchange');
  const flags = reader.u8();
  return {
    name,
    type,
    isDurable: (flags & DURABLE) !== 0,
    isAutoDelete: (flags & AUTO_DELETE) !== 0,
    isInternal: (flags & INTERNAL) !== 0,
    alternate: reader.text() || null,
    arguments: readArguments(reader),
  };
}

/** Writes source, u8 1: the target is an exchange, target, key, list of arguments. */
export function encodeBinding(writer: ByteWriter, binding: Binding): void {
  const { source, target, key } = binding;
  writer
    .text(source)
    .u8(target.kind === 'exchange' ? 1 : 0)
    .text(target.name)
    .text(key);
  writeArguments(writer, binding.arguments);
}

export const decodeBinding = (reader: ByteReader): Binding => ({
  source: reader.text(),
  target: { kind: reader.u8() === 1 ? 'exchange' : 'queue', name: reader.text() },
  key: reader.text(),
  arguments: readArguments(reader),
});

const CHANGES = ['declare', 'delete', 'bind', 'unbind'] as const;

/** Writes u8 kind, then the exchange, or name and u8 1: if unused, or the binding. */
export function encodeRoutingChange(writer: ByteWriter, change: RoutingChange): void {
  writer.u8(CHANGES.indexOf(change.type));
  if (change.type === 'declare') encodeExchange(writer, change.exchange);
  else if (change.type === 'delete') writer.text(change.name).u8(change.ifUnused ? 1 : 0);
  else encodeBinding(writer, change.binding);
}

export function decodeRoutingChange(reader: ByteReader): RoutingChange {
  const type = required(CHANGES[reader.u8()], 'a known change of the routing');
  if (type === 'declare') return { type, exchange: decodeExchange(reader) };
  if (type === 'delete') return { type, name: reader.text(), ifUnused: reader.u8() === 1 };
  return { type, binding: decodeBinding(reader) };
}
