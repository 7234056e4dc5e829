/**
 * Checks that each accepted request gets a reply in its temporary queue, unless one of the two is a dead letter, or the
 * requester was away for a minute. Source: docs/clients/amqp.md.
 */
import type { Checker, CheckerView } from './checker.ts';

export function jmsRepliesArrive({ jms }: Pick<CheckerView, 'jms'>): Checker {
  return {
    guarantee: 'replies to a temporary queue arrive',
    onJmsEnd: (queued) => {
      if (jms === null) return null;
      const answered = new Set(
        jms.messages
          .filter(({ kind }) => kind === 'reply')
          .filter((reply) => reply.isAcknowledged || queued.get(reply) === 'deadLetter')
          .map(({ source }) => source),
      );
      const request = jms.messages
        .filter(
          ({ kind, isAccepted, replyTo }) =>
            kind === 'request' && isAccepted && !jms.abandoned.has(replyTo ?? ''),
        )
        .find((one) => !answered.has(one) && queued.get(one) !== 'deadLetter');
      return request === undefined ? null : `${request.id} got no reply in ${request.replyTo}`;
    },
  };
}
