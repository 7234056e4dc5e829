/** The terms that a declared queue has besides its settings, since format 4: who has created it, and what for. */
import { ByteReader, ByteWriter, required } from '../../../base/index.ts';
import { decodeOptionalFields, encodeOptionalFields } from './optional-fields.ts';

const ORIGINS = ['profile', 'operator', 'automatic', 'subscription', 'temporary'] as const;

/**
 * Who has created a queue, and so may change it. `profile`: it is or was in the profile. Forwards have this origin too,
 * and so has a dead-letter queue that began with its first dead letter. `operator`: a command created it. `automatic`: a
 * client used it first. `subscription`: it is a durable subscription. `temporary`: it ends with its owner's connection.
 */
export type QueueOrigin = (typeof ORIGINS)[number];

/** A client: its container ID, and its user or null. */
export type QueueOwner = Readonly<{ container: string; user: string | null }>;

export type QueueTerms = Readonly<{
  /** The client that has created a subscription or a temporary queue. */
  owner?: QueueOwner | undefined;
  /** The owner's name for a subscription. `isGlobal`: all containers share the name. */
  subscription?: Readonly<{ name: string; isGlobal: boolean }> | undefined;
  /** Only messages that match go to the queue. */
  selector?: string | undefined;
  /** Messages from the owner's container don't go to the queue. */
  isNoLocal?: boolean | undefined;
  /** Expired messages become dead letters. */
  keepsExpired?: boolean | undefined;
  /** Pair time (ms) since which no client has used the queue. See the operation `markUnused`. */
  unusedSince?: number | undefined;
  /** The subscription keeps its messages, but collects no more, because the rules did not allow its topic. */
  isSuspended?: boolean | undefined;
  /** Several consumers of the owner may share the subscription. A global one is shared without this. */
  isShared?: boolean | undefined;
}>;

const FLAG = new Uint8Array(0);

/**
 * Writes u8 origin, then optional fields (see optional-fields.ts): 1 container, user (empty: none); 2 name of the
 * subscription, u8 1: global; 3 the selector in UTF-8; 4 no-local; 5 keeps expired messages; 6 u64 unusedSince; 7
 * suspended; 8 shared.
 */
export function encodeTerms(writer: ByteWriter, origin: QueueOrigin, terms: QueueTerms = {}): void {
  const { owner, subscription, selector, isNoLocal, keepsExpired, unusedSince, isSuspended, isShared } =
    terms;
  const field = (): ByteWriter => new ByteWriter(64);
  encodeOptionalFields(writer.u8(ORIGINS.indexOf(origin)), [
    owner &&
      field()
        .text(owner.container)
        .text(owner.user ?? '')
        .take(),
    subscription &&
      field()
        .text(subscription.name)
        .u8(subscription.isGlobal ? 1 : 0)
        .take(),
    selector === undefined ? undefined : Buffer.from(selector),
    isNoLocal === true ? FLAG : undefined,
    keepsExpired === true ? FLAG : undefined,
    unusedSince === undefined ? undefined : field().u64(unusedSince).take(),
    isSuspended === true ? FLAG : undefined,
    isShared === true ? FLAG : undefined,
  ]);
}

export function decodeTerms(reader: ByteReader): Readonly<{ origin: QueueOrigin; terms?: QueueTerms }> {
  const origin = required(ORIGINS[reader.u8()], 'a known origin of a queue');
  const fields = decodeOptionalFields(reader, 8);
  if (fields.length === 0) return { origin };
  const [owner, subscription, selector, isNoLocal, keepsExpired, unusedSince, isSuspended, isShared] = fields;
  const terms: QueueTerms = {
    owner: read(owner, (field) => ({ container: field.text(), user: field.text() || null })),
    subscription: read(subscription, (field) => ({ name: field.text(), isGlobal: field.u8() === 1 })),
    selector: selector?.toString(),
    isNoLocal: read(isNoLocal, () => true),
    keepsExpired: read(keepsExpired, () => true),
    unusedSince: read(unusedSince, (field) => field.u64()),
    isSuspended: read(isSuspended, () => true),
    isShared: read(isShared, () => true),
  };
  return { origin, terms };
}

const read = <T>(field: Buffer | undefined, decode: (reader: ByteReader) => T): T | undefined =>
  field && decode(new ByteReader(field));
