/** How a link reads and settles its messages, whether they come from topics or from a queue. */
import type { Session } from '../../../core/broker/index.ts';
import { comparePositions } from '../core/index.ts';
import { dropMessages, type DropMessagesDeps } from './drop-messages.ts';
import { forwardQueueName } from './flow-meter.ts';
import type { ForwardLinkDeps } from './forward-link.ts';
import { isReference } from './message-reference.ts';
import type { QueueSource } from './queue-source.ts';
import { resolvingReader } from './resolving-reader.ts';

export type LinkMessages = Pick<
  ForwardLinkDeps,
  'reader' | 'positionOf' | 'isTrusted' | 'propose' | 'proposeLater' | 'onRefused' | 'onExpired'
>;

type Deps = DropMessagesDeps &
  Pick<ForwardLinkDeps, 'positionOf' | 'proposeLater' | 'now'> &
  Readonly<{ target: Readonly<{ name: string }>; epochs: () => Readonly<{ forced: number }> }>;

/** `own`: reads the forward's own queue. `source`: null if the forward reads topics. */
export function linkMessages(deps: Deps, own: Session, source: QueueSource | null): LinkMessages {
  const { positionOf, propose, proposeLater, now, epochs } = deps;
  const name = forwardQueueName(deps.target.name);
  const ofTopics: LinkMessages = {
    ...{ positionOf, propose, proposeLater },
    reader: resolvingReader(
      own,
      (queued) => queued,
      () => own.queue.next,
    ),
    isTrusted: () => true,
    onRefused: (numbers, why) => {
      if (numbers.length > 0) propose({ type: 'fail', name, numbers, why, isFinal: true, at: now() }, null);
    },
    onExpired: (numbers) => {
      if (numbers.length > 0) dropMessages(deps, { name, reason: 'expired' }, numbers, null);
    },
  };
  if (source === null) return ofTopics;
  return {
    reader: source.reader,
    positionOf: (message) => positionOf(source.referenceOf(message) ?? message),
    // Any other position may come from a clone of this pair, or from the history that a restore has replaced.
    isTrusted: (through) => {
      for (const { message } of ofTopics.reader.queue.since(0)) {
        if (!isReference(message)) return true;
        if (comparePositions(positionOf(message), through) === 0) return through.epoch >= epochs().forced;
      }
      return false;
    },
    propose: (op, done) => (op.type === 'settle' ? source.settle(op, done) : propose(op, done)),
    proposeLater: (op, done) => (op.type === 'settle' ? source.settle(op, done) : proposeLater(op, done)),
    onRefused: (numbers, why) => ofTopics.onRefused(source.reject(numbers, why), why),
    onExpired: (numbers) => ofTopics.onExpired(source.expire(numbers)),
  };
}
