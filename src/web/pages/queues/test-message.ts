/** Reads the headers and properties of a test message, as a user types them. Source: docs/operate/queues.md. */

export const HEADER_LABELS = {
  correlationId: 'JMSCorrelationID',
  replyTo: 'Reply queue',
  subject: 'JMSType',
  groupId: 'JMSXGroupID',
  priority: 'JMSPriority',
  expiry: 'Expiry, in seconds',
} as const;

export type TestMessage = Readonly<
  Partial<Record<keyof typeof HEADER_LABELS | 'text' | 'properties', string>>
>;

const linesIn = (properties = ''): string[] => properties.split('\n').filter((line) => line.trim() !== '');

/** Returns null if the message can be sent. */
export function mistakeIn({ priority = '', expiry = '', properties }: TestMessage): string | null {
  if (!/^\d?$/.test(priority.trim())) return 'Use a priority from 0 to 9';
  if (!/^\d{0,9}$/.test(expiry.trim())) return 'Write the expiry as a whole number of seconds';
  return linesIn(properties).every((line) => /^\s*[^=\s][^=]*=/.test(line))
    ? null
    : 'Write each property as name=value';
}

/** Selectors compare numbers and booleans differently from text. A number keeps its form, so 007 is text. */
function typed(value: string): unknown {
  if (value === 'true' || value === 'false') return value === 'true';
  if (!/^-?(0|[1-9]\d{0,14})(\.\d+)?$/.test(value)) return value.replace(/^(["'])(.*)\1$/, '$2');
  return value.includes('.') ? { double: Number(value) } : Number(value);
}

/** Returns a line for an import. `now`: the server's time. */
export function lineOf(
  { text = '', properties, priority = '', expiry = '', ...headers }: TestMessage,
  now: number,
): string {
  const pairs = linesIn(properties).map(
    (line) => [line.slice(0, line.indexOf('=')).trim(), line.slice(line.indexOf('=') + 1).trim()] as const,
  );
  const given = Object.entries(headers).flatMap(([name, value]) =>
    value.trim() === '' ? [] : [[name, value.trim()] as const],
  );
  return JSON.stringify({
    body: text,
    expiresAt: Number(expiry) > 0 ? new Date(now + 1_000 * Number(expiry)) : undefined,
    priority: priority.trim() === '' ? undefined : Number(priority),
    headers: { ...Object.fromEntries(given), creationTime: new Date(now) },
    properties: Object.fromEntries(pairs.map(([name, value]) => [name, typed(value)])),
  });
}
