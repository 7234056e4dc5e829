/**
 * Decodes and encodes the properties that are passed on with a message, for operators, selectors and translation.
 * Source: MQTT 5.0 §3.3.2.3.
 */

const PROPERTY = {
  payloadFormat: 0x01,
  contentType: 0x03,
  responseTopic: 0x08,
  correlationData: 0x09,
  userProperty: 0x26,
} as const;

export type NamedProperties = {
  isText: boolean;
  contentType: string | null;
  responseTopic: string | null;
  correlationData: Uint8Array | null;
  user: Readonly<{ name: string; value: string }>[];
};

/** `properties`: as in `MessageContent`. `isCut`: decoding stopped at one of the limits. */
export function decodeMessageProperties(
  properties: Uint8Array,
  limits: Readonly<{ count: number; bytes: number }>,
): NamedProperties & { isCut: boolean } {
  const bytes = Buffer.from(properties.buffer, properties.byteOffset, properties.length);
  const found: NamedProperties = {
    isText: false,
    contentType: null,
    responseTopic: null,
    correlationData: null,
    user: [],
  };
  let at = 0;
  const next = (): Buffer => {
    const start = at + 2;
    at = start + ((bytes[at] ?? 0) << 8) + (bytes[at + 1] ?? 0);
    return bytes.subarray(start, at);
  };
  for (let count = 0; at < bytes.length; count += 1) {
    const id = bytes[at++];
    const first = id === PROPERTY.payloadFormat ? bytes.subarray(at, ++at) : next();
    const second = id === PROPERTY.userProperty ? next() : null;
    if (count === limits.count || at > limits.bytes) return { isCut: true, ...found };
    if (second !== null) found.user.push({ name: first.toString(), value: second.toString() });
    else if (id === PROPERTY.payloadFormat) found.isText = first[0] === 1;
    else if (id === PROPERTY.contentType) found.contentType = first.toString();
    else if (id === PROPERTY.responseTopic) found.responseTopic = first.toString();
    else if (id === PROPERTY.correlationData) found.correlationData = first;
  }
  return { isCut: false, ...found };
}

/** Each value must be valid in MQTT, with at most 65,535 bytes. */
export function encodeMessageProperties(properties: Readonly<NamedProperties>): Uint8Array {
  const { isText, contentType, responseTopic, correlationData, user } = properties;
  const pieces: Uint8Array[] = isText ? [Uint8Array.of(PROPERTY.payloadFormat, 1)] : [];
  const put = (id: number, ...values: readonly (string | Uint8Array)[]): void => {
    pieces.push(Uint8Array.of(id));
    for (const value of values) {
      const bytes = typeof value === 'string' ? Buffer.from(value) : value;
      pieces.push(Uint8Array.of(bytes.length >> 8, bytes.length & 0xff), bytes);
    }
  };
  if (contentType !== null) put(PROPERTY.contentType, contentType);
  if (responseTopic !== null) put(PROPERTY.responseTopic, responseTopic);
  if (correlationData !== null) put(PROPERTY.correlationData, correlationData);
  for (const { name, value } of user) put(PROPERTY.userProperty, name, value);
  return Buffer.concat(pieces);
}
