/** Formats a message as lines for a terminal. Nothing in a message can control the terminal or imitate a heading. */
import { Option } from 'commander';
import { bytesFromBase64, PAYLOAD_FORMATS, payloadText, type PayloadFormat } from '../../base/index.ts';
import { messageFacts, payloadCutText, type MessageView } from '../../reports/index.ts';

const [MQTT_WIDTH, JMS_WIDTH] = [14, 18] as const;

/** The flag that chooses the `format` of `messageLines`. */
export const payloadFormatOption = (): Option =>
  new Option('--format <format>', 'how to show payloads').choices(PAYLOAD_FORMATS).default('auto');

/**
 * Returns one line for each fact, and then the payload. `more`: the caller's own facts, which come first. They must
 * be safe to print (see `visibleText`). For a single line, use `messagePreview`.
 */
export function messageLines(
  message: MessageView,
  format: PayloadFormat = 'auto',
  more: readonly (readonly [name: string, value: string])[] = [],
): string[] {
  const payload = payloadText(bytesFromBase64(message.payload), format, message.isCut);
  const [width, heading] = message.jms === undefined ? [MQTT_WIDTH, 'payload'] : [JMS_WIDTH, 'body'];
  const cut = payloadCutText(message);
  return [
    ...[...more, ...messageFacts(message)].map(([name, value]) => name.padEnd(width) + value),
    ...(message.bytes === 0 ? ['(empty)'] : payload.split('\n')).map(
      (line, n) => (n === 0 ? heading : '').padEnd(width) + line,
    ),
    ...(cut === null ? [] : [cut]),
  ];
}
