/**
 * Finds the sections of a message by their lengths, and decodes single sections on request. The broker checks only the
 * structure of a message when it arrives, so the methods that decode never throw: they leave out what is malformed.
 * Selectors depend on that, so their results are part of journal format 4. Source: AMQP 1.0 §3.2.
 */
import { LIMITS } from '../../base/index.ts';
import { DESCRIPTOR } from './descriptors.ts';
import { AmqpViolation, CONDITION, malformedAmqp, overAmqpLimit } from './errors.ts';
import { AmqpReader } from './reader.ts';
import { amqpText, type AmqpValue } from './value.ts';

/** These limit the work for a selector or a translation. */
const [SECTIONS_MAX, VALUES_MAX] = [10_000, 100_000] as const;

/** Exceptions are slow, so after this many malformed values the rest of a section counts as null. */
const FAILURES_MAX = 16;

/** The fields of the section `properties`, in order. Source: AMQP 1.0 §3.2.4. */
const PROPERTY_NAMES = [
  ...(['messageId', 'userId', 'to', 'subject', 'replyTo', 'correlationId', 'contentType'] as const),
  ...(['contentEncoding', 'absoluteExpiryTime', 'creationTime', 'groupId', 'groupSequence'] as const),
];

export type AmqpProperties = Readonly<Partial<Record<(typeof PROPERTY_NAMES)[number], AmqpValue>>>;

/** The place in the order of sections for a footer before the body, where rhea writes it. */
const EARLY_FOOTER = DESCRIPTOR.data - 0.5;

/** Stands for the position of a section that the message doesn't have. */
export const NO_SECTION = -1;

export class AmqpMessage {
  readonly bytes: Buffer;
  /** The positions of the sections' values, after their descriptors. */
  readonly headerAt: number = NO_SECTION;
  readonly annotationsAt: number = NO_SECTION;
  readonly propertiesAt: number = NO_SECTION;
  readonly applicationPropertiesAt: number = NO_SECTION;
  readonly footerAt: number = NO_SECTION;
  /** Where the sections start that a broker passes on: after the header and the delivery-annotations. */
  readonly passedStart: number = 0;
  /** Where the bare message starts: after the message-annotations. */
  readonly bareStart: number = 0;
  readonly bodyStart: number = 0;
  readonly bodyEnd: number = 0;
  /** The descriptor of the body's sections; null: it has no body. */
  readonly bodyKind: number | null = null;
  /** Number of malformed values in the section that is being decoded. */
  #failures = 0;

  /** Throws `AmqpViolation` if the sections are malformed, out of order or too many. It doesn't look into them. */
  constructor(bytes: Uint8Array) {
    this.bytes = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    const reader = new AmqpReader(this.bytes);
    for (let count = 1, last = 0; reader.left > 0; count += 1) {
      const descriptor = reader.descriptor();
      const kind = descriptor === DESCRIPTOR.footer && this.bodyKind === null ? EARLY_FOOTER : descriptor;
      const { at } = reader;
      checkOrder(last, kind, count);
      if (kind === DESCRIPTOR.data && reader.left > 0) reader.skipBinary();
      else reader.skip();
      if (kind === DESCRIPTOR.header) this.headerAt = at;
      else if (kind === DESCRIPTOR.messageAnnotations) this.annotationsAt = at;
      else if (kind === DESCRIPTOR.properties) this.propertiesAt = at;
      else if (kind === DESCRIPTOR.applicationProperties) this.applicationPropertiesAt = at;
      else if (descriptor === DESCRIPTOR.footer) this.footerAt = at;
      else if (isBody(kind)) this.bodyKind = kind;
      if (kind <= DESCRIPTOR.deliveryAnnotations) this.passedStart = reader.at;
      if (kind <= DESCRIPTOR.messageAnnotations) this.bareStart = reader.at;
      if (kind < DESCRIPTOR.data) this.bodyStart = reader.at;
      if (kind < DESCRIPTOR.footer) this.bodyEnd = reader.at;
      last = kind;
    }
    if (this.bodyStart > LIMITS.messageHeadBytes)
      throw overAmqpLimit(
        CONDITION.messageSizeExceeded,
        `sent a message with ${this.bodyStart} bytes of annotations and properties`,
        `the limit is ${LIMITS.messageHeadBytes}`,
        'Put large values into the body',
      );
  }

  /** Returns a reader for a part of the message. It refuses arrays that have far more items than bytes. */
  reader(start: number, end: number): AmqpReader {
    return new AmqpReader(this.bytes, start, end, Math.min(2 * (end - start) + 16, VALUES_MAX));
  }

  properties(): AmqpProperties {
    const found: Partial<Record<keyof AmqpProperties, AmqpValue>> = {};
    this.#read(this.propertiesAt, (reader) => {
      reader.openList();
      for (const name of PROPERTY_NAMES) found[name] = this.#field(reader);
    });
    return found;
  }

  /** Of a key that occurs twice, the first value counts. */
  applicationProperties(): ReadonlyMap<string, AmqpValue> {
    const found = new Map<string, AmqpValue>();
    this.#read(this.applicationPropertiesAt, (reader) => {
      for (reader.openMap(); reader.left > 0;) {
        const [key, value] = [amqpText(this.#field(reader)), this.#field(reader)];
        if (key !== null && !found.has(key)) found.set(key, value);
      }
    });
    return found;
  }

  /** Decodes the next value. Returns null if it is malformed, so that it doesn't hide those after it. */
  #field(reader: AmqpReader): AmqpValue {
    if (reader.skipNull()) return null;
    const { at } = reader;
    reader.skip();
    if (this.#failures > FAILURES_MAX) return null;
    const value = unlessMalformed(() => this.reader(at, reader.at).value());
    if (value === undefined) this.#failures += 1;
    return value ?? null;
  }

  #read(at: number, read: (reader: AmqpReader) => void): void {
    this.#failures = 0;
    if (at !== NO_SECTION) unlessMalformed(() => read(this.reader(at, this.bodyStart)));
  }
}

const isBody = (kind: number): boolean => kind >= DESCRIPTOR.data && kind <= DESCRIPTOR.amqpValue;

function checkOrder(last: number, kind: number, count: number): void {
  if (kind < DESCRIPTOR.header || kind > DESCRIPTOR.footer)
    throw malformedAmqp('3.2', 'a message with an unknown section');
  const isRepeated = kind === last && (kind === DESCRIPTOR.data || kind === DESCRIPTOR.amqpSequence);
  if (!isRepeated && (kind <= last || (isBody(kind) && isBody(last))))
    throw malformedAmqp('3.2', 'a message whose sections are repeated or out of order');
  if (count > SECTIONS_MAX)
    throw overAmqpLimit(
      CONDITION.messageSizeExceeded,
      'sent a message with too many sections',
      `the limit is ${SECTIONS_MAX}`,
      'Join the sections of its body',
    );
}

/** Returns the result of `read`, or undefined if it finds malformed bytes or passes a limit. */
export function unlessMalformed<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof AmqpViolation) return undefined;
    throw error;
  }
}

/** Returns a message-id or correlation-id as text; null if it has another type than the specification allows. */
export function amqpIdText(id: AmqpValue | undefined): string | null {
  if (typeof id !== 'object' || id === null) return amqpText(id);
  if (id.type === 'ulong') return String(id.value);
  if (id.type === 'binary') return id.value.toString('hex').toUpperCase();
  if (id.type === 'uuid')
    return id.value.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
  return amqpText(id);
}
