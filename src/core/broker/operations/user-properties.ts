/**
 * The user properties of a message, in the form that `Content` keeps: encoded as in a PUBLISH. Source: MQTT 5.0
 * §2.2.2.2, §3.3.2.3.7.
 */
import { putText, textSize } from '../../../base/index.ts';

/** A user property has two texts, and a payload format is a single byte. All others have one text. */
const [USER_PROPERTY, PAYLOAD_FORMAT] = [0x26, 0x01] as const;

/** Maximum length of a text. */
const TEXT_MAX = 0xffff;

/** Returns the first value of this name; null if there is none. */
export function userProperty(properties: Uint8Array, name: string): string | null {
  if (properties.length === 0) return null;
  const bytes = Buffer.from(properties.buffer, properties.byteOffset, properties.length);
  const wanted = Buffer.from(name);
  for (let at = 0; at < bytes.length; at = endOf(bytes, at))
    if (isNamed(bytes, at, wanted)) return bytes.toString('utf8', at + 5 + wanted.length, endOf(bytes, at));
  return null;
}

/** Sets these user properties and removes others of the same names. An undefined value only removes. */
export function withUserProperties(
  properties: Uint8Array,
  values: Readonly<Record<string, string | undefined>>,
): Uint8Array {
  const names = Object.keys(values);
  let size = properties.length;
  // A character takes at most three bytes.
  for (const name of names) size += 5 + 3 * (name.length + (values[name]?.length ?? 0));
  // One buffer for everything, because a forward does this for each message.
  const result = Buffer.allocUnsafe(size);
  let at = properties.length === 0 ? 0 : copyWithout(properties, names, result);
  for (const name of names) {
    const value = values[name];
    if (value === undefined) continue;
    result[at] = USER_PROPERTY;
    at = writeCut(result, value, writeCut(result, name, at + 1));
  }
  return result.subarray(0, at);
}

/** Returns the size of the copy. A message can have 200,000 properties, so nothing is allocated for each. */
function copyWithout(properties: Uint8Array, names: readonly string[], target: Buffer): number {
  const bytes = Buffer.from(properties.buffer, properties.byteOffset, properties.length);
  const unwanted = names.map((name) => Buffer.from(name));
  let [size, from] = [0, 0];
  for (let at = 0; at < bytes.length; at = endOf(bytes, at))
    for (const name of unwanted) {
      if (!isNamed(bytes, at, name)) continue;
      if (at > from) size += bytes.copy(target, size, from, at);
      from = endOf(bytes, at);
    }
  return size + bytes.copy(target, size, from);
}

const textEnd = (bytes: Buffer, at: number): number =>
  at + 2 + ((bytes[at] ?? 0) << 8) + (bytes[at + 1] ?? 0);

/** Returns the end of the property that starts here. */
function endOf(bytes: Buffer, at: number): number {
  if (bytes[at] === PAYLOAD_FORMAT) return at + 2;
  const end = textEnd(bytes, at + 1);
  return bytes[at] === USER_PROPERTY ? textEnd(bytes, end) : end;
}

function isNamed(bytes: Buffer, at: number, name: Buffer): boolean {
  if (bytes[at] !== USER_PROPERTY || textEnd(bytes, at + 1) !== at + 3 + name.length) return false;
  for (let n = 0; n < name.length; n += 1) if (bytes[at + 3 + n] !== name[n]) return false;
  return true;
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
