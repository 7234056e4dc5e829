/** The properties with which a client's message or will is stored. */
import { isUtf8 } from '../../../base/index.ts';
import { PROPERTY } from '../property-table.ts';
import type { TopicPermissions } from '../permissions.ts';
import type { SessionLimits } from './deps.ts';

const MARKED_AS_TEXT = Uint8Array.of(PROPERTY.payloadFormat, 1);

export function storedProperties(
  { properties: sent, payload }: Readonly<{ properties: Uint8Array; payload: Uint8Array }>,
  level: number,
  { untypedPayload }: SessionLimits,
  stamp: TopicPermissions['stamp'],
): Uint8Array {
  const properties = untypedPayload === 'text' && level !== 5 && isUtf8(payload) ? MARKED_AS_TEXT : sent;
  return stamp?.(properties) ?? properties;
}
