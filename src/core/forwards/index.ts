/** Forwards: which messages go to which other system, in which form, and what its answers mean. Pure. */
export { destinationKindOf, kindOfForward, addressOrigin } from './address.ts';
export { columnSource, type ColumnSource } from './column.ts';
export { CLOUD_LIMITS, remoteTopicFor, whyOverCloudLimits, type CloudLimits } from './dialects.ts';
export { comparePositions, parsePosition, positionText, type ForwardPosition } from './position.ts';
export { CapacityForecast } from './room.ts';
export { secretRedactor } from './secrets.ts';
export { mappedTopic, unknownTopicField } from './topic.ts';
export { unexpectedFailure, type ForwardFailure } from './trouble.ts';
