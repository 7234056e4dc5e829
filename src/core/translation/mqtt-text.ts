/**
 * Fits text from AMQP into a field of MQTT. A receiver may close its connection at a control character or a
 * non-character, and would then get the same message again. Source: MQTT 5.0 §1.5.4.
 */
import { textSize } from '../../base/index.ts';

/** Maximum length of a text or of correlation data. */
export const FIELD_BYTES_MAX = 0xffff;

const UNSAFE = /[\p{Cc}\p{Cs}\p{Noncharacter_Code_Point}]/gu;

export const hasUnsafeCharacter = (text: string): boolean => text.search(UNSAFE) !== -1;

/** Replaces tabs and line ends with spaces, and other such characters with U+FFFD. Cuts a text that is too long. */
export function mqttText(text: string): string {
  const safe = text.replace(UNSAFE, (found) => ('\t\r\n'.includes(found) ? ' ' : '\ufffd'));
  if (textSize(safe) <= FIELD_BYTES_MAX) return safe;
  const bytes = Buffer.allocUnsafe(FIELD_BYTES_MAX);
  return bytes.toString('utf8', 0, bytes.write(safe));
}
