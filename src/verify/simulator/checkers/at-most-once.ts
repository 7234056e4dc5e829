/**
 * Checks that a QoS 0 message reaches a consumer at most once, because it is never sent again. Source:
 * MQTT-4.3.1-1.
 */
import type { Checker } from './checker.ts';

export function atMostOnce(): Checker {
  return {
    guarantee: 'a message with QoS 0 arrives at most once',
    onReceived: ({ consumer, message, qos, isRetained, isFirst }) =>
      qos === 0 && !isRetained && !isFirst && message !== null
        ? `${consumer.name} received ${message.id} once more, with QoS 0`
        : null,
  };
}
