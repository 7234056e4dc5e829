/** A sample alert of a trigger, made from the examples in the table of events, to test whether it arrives. */
import { parseEvents, eventTypes, type EventField } from '../../../core/events/index.ts';
import { alertMethodsOf, type PendingAlert } from '../core/index.ts';
import type { Trigger } from '../options.ts';

export function sampleAlerts(name: string, trigger: Trigger, now: number): readonly PendingAlert[] {
  const known: Readonly<Record<string, EventField>> = eventTypes[trigger.on].fields;
  const fields = Object.fromEntries(Object.entries(known).map(([field, { example }]) => [field, example]));
  const events = parseEvents(JSON.stringify({ at: now, server: 'primary', type: trigger.on, fields }));
  return events.flatMap((event) =>
    alertMethodsOf(trigger).map((way) => ({
      phase: 'test' as const,
      count: 1,
      event,
      way,
      owedAt: now,
      id: `test-${now}-${name}`,
    })),
  );
}
