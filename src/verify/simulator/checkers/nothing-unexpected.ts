/** Checks that a consumer receives only messages that a publisher has sent, and receives them unchanged. */
import type { Checker } from './checker.ts';

export function nothingUnexpected(): Checker {
  return {
    guarantee: 'a consumer receives only what was sent',
    onReceived: ({ consumer, message, payload, topic }) => {
      if (message?.payload !== payload || message.topic !== topic || message.sentAt === null)
        return `${consumer.name} received a message on ${topic} that was never sent: ${payload.slice(0, 40)}`;
      return null;
    },
  };
}
