/** The events of a pair: their table, a single event, and its line in the event log. */
export {
  eventFrom,
  eventLine,
  eventsIn,
  isEnd,
  sentenceOf,
  subjectOf,
  type Happening,
  type PairEvent,
} from './event.ts';
export {
  CAUSE_WORDS,
  eventTable,
  FORWARD_HOURS_MAX,
  WORDS,
  type Cause,
  type EventFields,
  type EventType,
  type Field,
} from './table.ts';
export { statesSeen, withoutRepeats } from './both-servers.ts';
export { partsOf, type Part } from './parts.ts';
export {
  historyOf,
  kindOf,
  lastCause,
  lengthOf,
  switchoverReason,
  type History,
  type Interruption,
  type Stretch,
  type Takeover,
} from './history.ts';
