/**
 * Makes the trigger for an alert that an operator adds to a queue. It takes its recipient from a trigger in the same file,
 * because only the file may name programs and addresses.
 */
import * as z from 'zod/mini';
import { isRecord, valueAt } from './parse-yaml.ts';
import { plainYaml } from './write-leaves.ts';
import type { ProfileChange } from './write.ts';

const requestSchema = z.strictObject({
  queue: z.string(),
  field: z.enum(['messages', 'age']),
  above: z.string(),
  like: z.string(),
  way: z.enum(['email', 'script', 'webhook', 'message']),
});

/** These may name fields that only the other trigger's event has. */
const TEMPLATES = ['subject', 'text', 'payload'];

export const isTriggerKey = (key: string): boolean => /^triggers\.[^.]+$/.test(key);

/** `values`: the profile as written. Returns the trigger as YAML, or why it is refused, as a phrase that follows its key. */
export function queueAlertOf(
  { key, value }: ProfileChange,
  values: unknown,
): Readonly<{ yaml: string } | { why: string }> {
  const request = requestIn(value);
  if (request === undefined) return { why: 'can only be changed in the file' };
  if (valueAt(values, key.split('.')) !== undefined) return { why: 'exists already. Choose another name' };
  const { queue, field, above, like, way } = request;
  const found = valueAt(values, ['triggers', like, way]);
  if (found === undefined)
    return { why: `needs a recipient, and this profile has no triggers.${like}.${way}` };
  const recipient = isRecord(found)
    ? Object.fromEntries(Object.entries(found).filter(([name]) => !TEMPLATES.includes(name)))
    : found;
  return {
    yaml: plainYaml({
      on: 'named-queue',
      when: { queue, [field]: { above: /^\d{1,15}$/.test(above) ? Number(above) : above } },
      [way]: recipient,
    }),
  };
}

function requestIn(value: string): z.infer<typeof requestSchema> | undefined {
  try {
    return requestSchema.parse(JSON.parse(value));
  } catch {
    return undefined;
  }
}
