/** Forwards: which messages go to which other system, in which form, and what its answers mean. Pure. */
export { kindOf, kindOfForward, placeIn } from './address.ts';
export { columnSource, type ColumnSource } from './column.ts';
export { DIALECTS, topicFor, whyNotTaken, type Dialect } from './dialects.ts';
export { comparePositions, positionIn, positionText, type Position } from './position.ts';
export { RoomForecast } from './room.ts';
export { hiding } from './secrets.ts';
export { mappedTopic, strangeField } from './topic.ts';
export { unexpectedError, type Trouble } from './trouble.ts';
