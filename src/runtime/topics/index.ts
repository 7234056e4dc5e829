/** What operators do with topics, without an MQTT connection: publish messages, and watch filters. */
export { topicErrors } from './errors.ts';
export { OperatorPublisher, type OperatorMessage } from './mqtt/operator-publisher.ts';
export { branchRefusal, filterRefusal } from './topic-refusals.ts';
export { WATCH_LIMITS, Watches } from './watches.ts';
