/** The events of a pair: their table, a single event, and its line in the event log. */
export {
  parseEvent,
  eventLine,
  parseEvents,
  endsCondition,
  describeEvent,
  subjectOf,
  type EventPayload,
  type PairEvent,
} from './event.ts';
export {
  TAKEOVER_CAUSES,
  eventTypes,
  FORWARD_HOURS_MAX,
  PAIR_CONDITIONS,
  type TakeoverCause,
  type EventFields,
  type EventType,
  type EventField,
} from './event-types.ts';
export { observedStates, withoutRepeatedVerdicts } from './merge.ts';
export { timelineOf } from './timeline.ts';
export {
  historyOf,
  takeoverKind,
  lastTakeoverCause,
  totalDuration,
  switchoverReason,
  type PairHistory,
  type TimeRange,
} from './history.ts';
