/**
 * Detects loops in forwards between pairs. A user property records which pairs a message has passed through, and a
 * message that returns to a pair goes no further. MQTT 3.1.1 has no user properties.
 */
import { userProperty, withUserProperties } from '../broker/index.ts';

const PATH = 'lockstep-path';

/** Returns the labels of the pairs, in order. */
export function pairsPassed(properties: Uint8Array): readonly string[] {
  const { buffer, byteOffset, length } = properties;
  // Most messages have no properties, and few have this one.
  if (length === 0 || !Buffer.from(buffer, byteOffset, length).includes(PATH)) return [];
  return userProperty(properties, PATH)?.split(',') ?? [];
}

/** Adds this pair, unless it is the last one already, and other user properties. An undefined value only removes. */
export function withPair(
  properties: Uint8Array,
  pair: string,
  more: Readonly<Record<string, string | undefined>> = {},
): Uint8Array {
  const passed = pairsPassed(properties);
  const path = passed.at(-1) === pair ? passed : [...passed, pair];
  return withUserProperties(properties, { [PATH]: path.join(','), ...more });
}
