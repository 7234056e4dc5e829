/** The terms that a declared queue has besides its settings, since format 4: who has created it, and what for. */
import { ByteReader, ByteWriter, required, type QueueDeclaration } from '../../../base/index.ts';
import { decodeOptionalFields, encodeOptionalFields } from './optional-fields.ts';
import { readArguments, writeArguments } from './routing.ts';

const ORIGINS = ['profile', 'operator', 'automatic', 'subscription', 'temporary', 'client'] as const;

/**
 * Who has created a queue, and so may change it. `profile`: it is or was in the profile. Forwards have this origin too,
 * and so has a dead-letter queue that began with its first dead letter. `operator`: a command created it. `automatic`: a
 * client used it first. `subscription`: it is a durable subscription. `temporary`: it ends with its owner's connection.
 * `client`, since format 8: an AMQP 0-9-1 client has declared it. Its exclusive queues are `temporary`.
 */
export type QueueOrigin = (typeof ORIGINS)[number];

/** A client: its container ID, and its user or null. */
export type QueueOwner = Readonly<{ container: string; user: string | null }>;

/**
 * The first `immediate` retries of a failed message don't wait. The next one waits `delayMs`, and each further one
 * `multiplier` times as long, up to `delayMaxMs`. The multiplier is stored in thousandths.
 */
type Backoff = Readonly<{
  immediate: number;
  delayMs: number;
  multiplier: number;
  delayMaxMs: number;
}>;

type Codec<T> = { encode(value: T): Uint8Array | undefined; decode(field: Buffer): T };

const flag: Codec<boolean> = {
  encode: (isSet) => (isSet ? new Uint8Array(0) : undefined),
  decode: () => true,
};
const text: Codec<string> = { encode: (value) => Buffer.from(value), decode: (field) => field.toString() };
const fields = <T>(
  write: (writer: ByteWriter, value: T) => ByteWriter,
  read: (reader: ByteReader) => T,
): Codec<T> => ({
  encode: (value) => write(new ByteWriter(64), value).take(),
  decode: (field) => read(new ByteReader(field)),
});

/**
 * `setting`: the queue's settings decide it, so the operation `configureQueue` replaces it. `adopted`: it stays when the
 * profile takes the queue over.
 */
type Trait = 'setting' | 'adopted';

/** `tag`: see optional-fields.ts. */
const term = <T>(tag: number, codec: Codec<T>, ...traits: Trait[]) => ({ tag, traits, ...codec });

const TERMS = {
  /** The client that has created a subscription or a temporary queue. */
  owner: term(
    1,
    fields<QueueOwner>(
      (writer, { container, user }) => writer.text(container).text(user ?? ''),
      (reader) => ({ container: reader.text(), user: reader.text() || null }),
    ),
  ),
  /** The owner's name for a subscription. `isGlobal`: all containers share the name. */
  subscription: term(
    2,
    fields<Readonly<{ name: string; isGlobal: boolean }>>(
      (writer, { name, isGlobal }) => writer.text(name).u8(isGlobal ? 1 : 0),
      (reader) => ({ name: reader.text(), isGlobal: reader.u8() === 1 }),
    ),
  ),
  /** Only messages that match go to the queue. */
  selector: term(3, text),
  /** Messages from the owner's container don't go to the queue. */
  isNoLocal: term(4, flag),
  /** Expired messages become dead letters. */
  keepsExpired: term(5, flag, 'setting'),
  /** Pair time (ms) since which no client has used the queue. See the operation `markUnused`. */
  unusedSince: term(
    6,
    fields<number>(
      (writer, at) => writer.u64(at),
      (reader) => reader.u64(),
    ),
  ),
  /** The subscription keeps its messages, but collects no more, because the rules did not allow its topic. */
  isSuspended: term(7, flag),
  /** Several consumers of the owner may share the subscription. A global one is shared without this. */
  isShared: term(8, flag),
  /** Absent: a failed message is delivered again at once. Since format 5, like all that follow. */
  redelivery: term(
    9,
    fields<Backoff>(
      (writer, { immediate, delayMs, multiplier, delayMaxMs }) =>
        writer
          .u16(immediate)
          .u32(delayMs)
          .u32(Math.round(multiplier * 1000))
          .u32(delayMaxMs),
      (reader) => ({
        immediate: reader.u16(),
        delayMs: reader.u32(),
        multiplier: reader.u32() / 1000,
        delayMaxMs: reader.u32(),
      }),
    ),
    'setting',
    'adopted',
  ),
  /** No message passes one that waits for its redelivery. */
  keepsOrder: term(10, flag, 'setting', 'adopted'),
  /** Consumers get no messages. Once the queue exists, only the operation `pauseQueue` changes this. */
  isPaused: term(11, flag, 'adopted'),
  /** The settings that an operator has given to this very queue, as JSON. The broker only compares it. */
  ownSettings: term(12, text, 'setting'),
  /** The selector has the meaning `revised`: see `SelectorUse`. */
  isSelectorRevised: term(13, flag),
  /** The setting of this name, unless it has its default. Since format 7. */
  deadLetterQueue: term(14, text, 'setting', 'adopted'),
  /** `dropOldest` passes over the messages that prepared XA branches have locked. Since format 8. */
  keepsPrepared: term(15, flag, 'setting', 'adopted'),
  /** The flags and arguments with which an AMQP 0-9-1 client has created the queue. */
  declaration: term(
    16,
    fields<QueueDeclaration>(
      (writer, { isDurable, isAutoDelete, arguments: all }) => {
        writeArguments(writer.u8(isDurable ? 1 : 0).u8(isAutoDelete ? 1 : 0), all);
        return writer;
      },
      (reader) => ({
        isDurable: reader.u8() === 1,
        isAutoDelete: reader.u8() === 1,
        arguments: readArguments(reader),
      }),
    ),
  ),
  /** An auto-delete queue has had a consumer, so it ends without one. */
  hadConsumer: term(17, flag),
  /** Dead letters go to this exchange. `key`: null if they keep their own. */
  deadLetterExchange: term(
    18,
    fields<Readonly<{ exchange: string; key: string | null }>>(
      (writer, { exchange, key }) => (key === null ? writer.text(exchange) : writer.text(exchange).text(key)),
      (reader) => ({ exchange: reader.text(), key: reader.left === 0 ? null : reader.text() }),
    ),
    'setting',
    'adopted',
  ),
  /** See ready-limits.ts. 0: no limit. */
  readyLimits: term(
    19,
    fields<Readonly<{ ttlMs: number; messages: number; bytes: number }>>(
      (writer, { ttlMs, messages, bytes }) => writer.u64(ttlMs).u32(messages).u64(bytes),
      (reader) => ({ ttlMs: reader.u64(), messages: reader.u32(), bytes: reader.u64() }),
    ),
    'setting',
    'adopted',
  ),
};

export type QueueTerms = {
  readonly [K in keyof typeof TERMS]?: ReturnType<(typeof TERMS)[K]['decode']> | undefined;
};

const ALL_TERMS = Object.entries(TERMS) as [keyof QueueTerms, ReturnType<typeof term<unknown>>][]; // Its own keys.

export const hasTerms = (terms: QueueTerms = {}): boolean =>
  Object.values(terms).some((value) => value !== undefined && value !== false);

/** Returns all terms with this trait, also those that are undefined. */
export const termsWith = (trait: Trait, terms: QueueTerms = {}): QueueTerms =>
  Object.fromEntries(
    ALL_TERMS.filter(([, { traits }]) => traits.includes(trait)).map(([key]) => [key, terms[key]]),
  );

/** Writes u8 origin, then the terms as optional fields. */
export function encodeTerms(writer: ByteWriter, origin: QueueOrigin, terms: QueueTerms = {}): void {
  const encoded: (Uint8Array | undefined)[] = [];
  for (const [key, one] of ALL_TERMS)
    if (terms[key] !== undefined) encoded[one.tag - 1] = one.encode(terms[key]);
  encodeOptionalFields(writer.u8(ORIGINS.indexOf(origin)), encoded);
}

export function decodeTerms(reader: ByteReader): Readonly<{ origin: QueueOrigin; terms?: QueueTerms }> {
  const origin = required(ORIGINS[reader.u8()], 'a known origin of a queue');
  const encoded = decodeOptionalFields(reader, ALL_TERMS.length);
  if (encoded.length === 0) return { origin };
  const decoded = ALL_TERMS.map(([key, one]) => {
    const field = encoded[one.tag - 1];
    return [key, field && one.decode(field)] as const;
  });
  return { origin, terms: Object.fromEntries(decoded) };
}
