/**
 * Checks that a QoS 2 message reaches each durable QoS 2 consumer exactly once, unless it was refused for lack of
 * space. Source: MQTT-4.3.3-1, MQTT-4.3.3-2.
 */
import type { Checker, CheckerView } from './checker.ts';

export function exactlyOnce({ traffic }: CheckerView): Checker {
  return {
    guarantee: 'a message with QoS 2 arrives exactly once',
    onReceived: ({ consumer, message, qos, isRetained, isFirst }) => {
      // A client that subscribes again because it got no SUBACK receives the retained messages again.
      const isRepeat = !isFirst && !isRetained && message?.qos === 2;
      return isRepeat && consumer.isDurable && qos === 2
        ? `${message.id} has reached ${consumer.name} twice`
        : null;
    },
    onEnd: () => {
      for (const { name, isDurable, qos, subscribedAt, received } of traffic.consumers) {
        if (!isDurable || qos !== 2 || subscribedAt === null) continue;
        for (const message of traffic.messages.values())
          if (
            message.qos === 2 &&
            !message.isRefused &&
            (message.sentAt ?? -1) >= subscribedAt &&
            !received.has(message.id)
          )
            return `${message.id} never reached ${name}`;
      }
      return null;
    },
  };
}
