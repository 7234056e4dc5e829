/** Merges the events of both servers: replaces those that can't be read, and removes those that both report. */
import type { PairEvent } from './event.ts';

/** The states of `server` as the other one saw them. They show when it was active if its own events are missing. */
export const observedStates = (events: readonly PairEvent[], server: PairEvent['server']): PairEvent[] =>
  events.flatMap((event) =>
    event.type === 'peer' && event.server !== server && event.fields.present !== 'DEAD'
      ? [{ at: event.at, server, type: 'state', fields: { ...event.fields, why: '' } }]
      : [],
  );

/** Keeps the first of several equal verdicts in a row. `events`: sorted by time. */
export function withoutRepeatedVerdicts(events: readonly PairEvent[]): readonly PairEvent[] {
  let last = '';
  let hasStarted = false;
  return events.filter((event) => {
    if (event.type === 'server' && event.fields.what === 'started') hasStarted = true;
    if (event.type !== 'verdict') return true;
    // After both servers were off, the first verdict is new even if it is the same as before.
    const isNew = event.fields.word !== last || (hasStarted && event.fields.former === 'NO ANSWER');
    last = event.fields.word;
    hasStarted = false;
    return isNew;
  });
}
