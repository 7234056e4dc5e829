/**
 * The user properties of a message, in the form that `Content` keeps: encoded as in a PUBLISH. Source: MQTT 5.0
 * §2.2.2.2, §3.3.2.3.7.
 */
import { putText, textSize } from '../../../base/index.ts';

/** A user property has two texts, and a payload format is a single byte. All others have one text. */
const [USER_PROPERTY, PAYLOAD_FORMAT] = [0x26, 0x01] as const;

/** Maximum length of a text. */
const TEXT_MAX = 0xffff;

export type UserProperty = readonly [name: string, value: string];

export function userProperties(properties: Uint8Array): readonly UserProperty[] {
  const found: UserProperty[] = [];
  for (const { pair } of each(properties)) if (pair !== null) found.push(pair);
  return found;
}

/** Sets these user properties and removes others of the same names. An undefined value only removes. */
export function withUserProperties(
  properties: Uint8Array,
  values: Readonly<Record<string, string | undefined>>,
): Uint8Array {
  const kept = properties.length === 0 ? [] : [...each(properties)];
  const names = Object.keys(values);
  let size = properties.length;
  // A character takes at most three bytes.
  for (const name of names) size += 5 + 3 * (name.length + (values[name]?.length ?? 0));
  // One buffer for everything, because a forward does this for each message.
  const result = Buffer.allocUnsafe(size);
  let at = 0;
  for (const { pair, bytes } of kept) {
    if (pair !== null && Object.hasOwn(values, pair[0])) continue;
    result.set(bytes, at);
    at += bytes.length;
  }
  for (const name of names) {
    const value = values[name];
    if (value === undefined) continue;
    result[at] = USER_PROPERTY;
    at = writeCut(result, value, writeCut(result, name, at + 1));
  }
  return result.subarray(0, at);
}

function* each(properties: Uint8Array): Iterable<{ pair: UserProperty | null; bytes: Uint8Array }> {
  const bytes = Buffer.from(properties.buffer, properties.byteOffset, properties.length);
  const endOf = (at: number): number => at + 2 + bytes.readUInt16BE(at);
  for (let at = 0; at < bytes.length;) {
    const [start, id] = [at, bytes[at]];
    if (id === PAYLOAD_FORMAT) at += 2;
    else {
      const middle = endOf(start + 1);
      at = id === USER_PROPERTY ? endOf(middle) : middle;
      if (id === USER_PROPERTY) {
        const pair = [
          bytes.toString('utf8', start + 3, middle),
          bytes.toString('utf8', middle + 2, at),
        ] as const;
        yield { pair, bytes: bytes.subarray(start, at) };
        continue;
      }
    }
    yield { pair: null, bytes: bytes.subarray(start, at) };
  }
}

/**
 * Writes a text with its length before it, and returns its end. A text that is too long is cut between two characters.
 * Source: MQTT 5.0 §1.5.4.
 */
function writeCut(bytes: Buffer, text: string, at: number): number {
  const end = putText(bytes, text, Math.min(textSize(text), TEXT_MAX), at + 2);
  bytes.writeUInt16BE(end - at - 2, at);
  return end;
}
