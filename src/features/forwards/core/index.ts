/** Forwards: which messages go to which other system, in which form, and what its answers mean. Pure. */
export { destinationKindOf, kindOfForward, addressOrigin } from './destination-address.ts';
export { columnSource, type ColumnSource } from './column-source.ts';
export { CLOUD_LIMITS, remoteTopicFor, whyOverCloudLimits, type CloudLimits } from './cloud-limits.ts';
export { comparePositions, parsePosition, positionText, type ForwardPosition } from './position.ts';
export { CapacityForecast } from './capacity-forecast.ts';
export { secretRedactor, withoutWordsOf } from './redact-secrets.ts';
export { mappedTopic, unknownTopicField } from './topic-template.ts';
export { mainFailure, unexpectedFailure, type ForwardFailure } from './forward-failure.ts';
export {
  dropsExpired,
  fetchQueueOf,
  forwardedQueue,
  inFlightMaxOf,
  readsQueues,
  remoteAddressOf,
} from './effective-settings.ts';
export { exposedLogin } from './exposed-login.ts';
