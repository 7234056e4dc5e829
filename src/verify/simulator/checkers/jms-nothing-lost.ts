/** Checks that no AMQP message is lost: each accepted one was acknowledged by a consumer, is queued, or is a dead letter. */
import type { Checker, CheckerView } from './checker.ts';

export function jmsNothingLost({ jms }: Pick<CheckerView, 'jms'>): Checker {
  return {
    guarantee: 'no accepted AMQP message is lost',
    onJmsEnd: (queued) => {
      // A reply ends with its temporary queue: see jms-replies-arrive.ts.
      const lost = jms?.messages.find(
        (message) =>
          message.isAccepted && !message.isAcknowledged && !queued.has(message) && message.kind !== 'reply',
      );
      return lost === undefined ? null : `${lost.id} to ${lost.to} was accepted, but is gone`;
    },
  };
}
