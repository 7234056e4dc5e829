/** How a link reads and settles its messages, whether they come from topics or from a queue. */
import { namedActor, type ForwardQueue, type Op } from '../../../core/broker/index.ts';
import { dropMessages, type DropMessagesDeps } from '../../../runtime/queues/index.ts';
import { forwardQueueName } from './flow-meter.ts';
import type { ForwardLinkDeps } from './forward-link.ts';
import type { QueueSource } from './queue-source.ts';
import { resolvingReader } from './resolving-reader.ts';

export type LinkMessages = Pick<
  ForwardLinkDeps,
  'reader' | 'positionOf' | 'propose' | 'proposeLater' | 'onRefused' | 'onExpired'
>;

type Deps = Pick<DropMessagesDeps, 'broker'> &
  Pick<ForwardLinkDeps, 'positionOf' | 'propose' | 'proposeLater' | 'now'> &
  Readonly<{ target: Readonly<{ name: string }> }>;

/** `own`: reads the forward's own queue. `source`: null if the forward reads topics. */
export function linkMessages(deps: Deps, own: ForwardQueue, source: QueueSource | null): LinkMessages {
  const { positionOf, propose, proposeLater, now } = deps;
  const name = forwardQueueName(deps.target.name);
  const actor = namedActor('forward', deps.target.name);
  const noted = (op: Op): Op => {
    if (op.type === 'settle') deps.broker.trail?.noteAll('forwarded', own.opId, op.numbers, actor);
    else if (op.type === 'publish' || op.type === 'receive') deps.broker.trail?.attribute(op, { actor });
    return op;
  };
  const ofTopics: LinkMessages = {
    positionOf,
    propose: (op, done) => propose(noted(op), done),
    proposeLater: (op, done) => proposeLater(noted(op), done),
    reader: resolvingReader(
      own,
      (queued) => queued,
      () => own.messages.next,
    ),
    onRefused: (numbers, why) => {
      if (numbers.length > 0) propose({ type: 'fail', name, numbers, why, isFinal: true, at: now() }, null);
    },
    onExpired: (numbers) => {
      if (numbers.length > 0) dropMessages(deps, { owner: own, reason: 'expired' }, numbers, null);
    },
  };
  if (source === null) return ofTopics;
  return {
    reader: source.reader,
    positionOf: (message) => positionOf(source.referenceOf(message) ?? message),
    propose: (op, done) => (op.type === 'settle' ? source.settle(op, done) : ofTopics.propose(op, done)),
    proposeLater: (op, done) => (op.type === 'settle' ? source.settle(op, done) : proposeLater(op, done)),
    onRefused: (numbers, why) => ofTopics.onRefused(source.reject(numbers, why), why),
    onExpired: (numbers) => ofTopics.onExpired(source.expire(numbers)),
  };
}
