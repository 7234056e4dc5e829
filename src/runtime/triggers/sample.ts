/** A sample alert of a trigger, made from the examples in the table of events, to test whether it arrives. */
import { eventsIn, eventTable, type Field } from '../../core/events/index.ts';
import { waysOf, type Owed } from '../../core/triggers/index.ts';
import type { Trigger } from '../../core/triggers/options.ts';

export function sampleOf(name: string, trigger: Trigger, now: number): readonly Owed[] {
  const known: Readonly<Record<string, Field>> = eventTable[trigger.on].fields;
  const fields = Object.fromEntries(Object.entries(known).map(([field, { example }]) => [field, example]));
  const events = eventsIn(JSON.stringify({ at: now, server: 'primary', type: trigger.on, fields }));
  return events.flatMap((event) =>
    waysOf(trigger).map((way) => ({
      phase: 'test' as const,
      count: 1,
      event,
      way,
      owedAt: now,
      id: `test-${now}-${name}`,
    })),
  );
}
