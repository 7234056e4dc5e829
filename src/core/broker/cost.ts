/**
 * Estimates the cost of applying an operation, in the same steps as `Broker.steps`. Both servers apply an
 * entry without a pause, so the server that builds the entry adds up the steps of its operations.
 */
import { routedAddress, STEP_BYTES } from '../../base/index.ts';
import { queuedBytes } from './checkpoint/stored-page.ts';
import { readerClientId } from './operations/declared-queue.ts';
import type { MessageContent } from './operations/message.ts';
import type { Op } from './operations/op.ts';
import { countOf, type TransactedWork } from './operations/submission.ts';
import type { SharedFilter } from './operations/subscription.ts';
import { END_MAX } from './queues/durable-queue.ts';
import type { MessageQueue } from './queues/message-queue.ts';
import { GROUP_STEPS, type Router } from './router.ts';
import type { Session } from './sessions/session.ts';
import type { State } from './state.ts';
import { payloadBytesOf } from './xa/stored-branch.ts';

/** One step each for changing a tree, looking up retained messages and answering. */
const SUBSCRIPTION_STEPS = 3;
/** Removing a message from a queue costs less than adding it. */
const SETTLED_STEPS = 0.5;
/** This many steps of a selector count as one. */
const SELECTOR_STEPS = 1_000;

/** For writing the history of a dead letter that goes to an exchange. */
const ROUTED_STEPS = 8;

export function costOf(op: Op, state: State): number {
  const { branches, registry, router, sessions, wills } = state;
  switch (op.type) {
    case 'publish':
    case 'receive':
      return costOfMessage(op, router);
    case 'submit':
      return costOfMessage(op.content, router);
    case 'transact':
    case 'xaPrepare':
      return costOfWork(op, router);
    case 'xaCommitPart':
    case 'xaResolve': {
      const work = branches.workOf(op);
      // Its messages count as if the entry had them, because the next checkpoint writes them.
      return work === null ? 1 : costOfWork(work, router) + payloadBytesOf(work) / STEP_BYTES;
    }
    case 'publishWill':
    case 'fireWill': {
      const held = wills.get(op.clientId);
      return held === null ? 1 : costOfMessage({ ...held.will, expiresAt: null }, router);
    }
    case 'subscribe':
      return costOfFilters(op.subscriptions);
    case 'unsubscribe':
      return costOfFilters(op.filters);
    case 'openSession':
      return op.isClean ? 1 + costOfSessionEnd(sessions.get(op.clientId)) : 1;
    case 'closeSession':
    case 'endSession':
      return 1 + costOfSessionEnd(sessions.get(op.clientId));
    case 'declareQueue':
    case 'defineQueue':
      return 1 + op.settings.filters.length * GROUP_STEPS + costOfEnd(queueNamed(op.name, state));
    case 'endQueue':
      return (
        GROUP_STEPS +
        costOfEnd(queueNamed(op.name, state)) +
        state.exchanges.bindingsTo({ kind: 'queue', name: op.name }).size
      );
    case 'changeRouting':
      return (
        GROUP_STEPS + (op.change.type === 'delete' ? state.exchanges.bindingsFrom(op.change.name).size : 0)
      );
    case 'purgeQueue': {
      const durable = registry.at(op.queue)?.record;
      const removed = durable ? Math.min(durable.queue.length, END_MAX) + durable.failures.size : 0;
      return GROUP_STEPS + removed * SETTLED_STEPS;
    }
    case 'requeue':
    case 'fail':
      return 1 + (op.isFinal ? costOfDeadLetters(op, state) : op.numbers.length);
    case 'trimHistories':
      return 1 + (op.resendIds + op.xaOutcomes) * SETTLED_STEPS;
    case 'recall':
    case 'dropRetained':
      return 1 + op.addresses.length;
    case 'settle':
    case 'complete':
    case 'drop':
    case 'hand':
    case 'settleShared':
      return 1 + op.numbers.length * SETTLED_STEPS;
    default:
      return 1;
  }
}

const costOfMessage = (content: MessageContent, router: Router): number =>
  1 + router.recipientCount(content.address) + router.selectorStepsFor(content) / SELECTOR_STEPS;

const costOfWork = ({ sends, settles, rejects }: TransactedWork, router: Router): number =>
  sends.reduce(
    (sum, { content }) => sum + costOfMessage(content, router),
    1 + countOf(settles) * SETTLED_STEPS + countOf(rejects),
  );

const costOfSessionEnd = (session: Session | null): number =>
  (session?.subscriptions.size ?? 0) + costOfEnd(session?.queue);

/** The messages of a longer queue are deleted little by little. */
const costOfEnd = (queue: MessageQueue | undefined): number =>
  Math.min(queue?.length ?? 0, END_MAX) * SETTLED_STEPS;

/** A message is read and copied when it becomes a dead letter. Those that fail may be the largest of their queue. */
function costOfDeadLetters(op: Extract<Op, { type: 'requeue' | 'fail' }>, state: State): number {
  const found = op.type === 'requeue' ? state.registry.at(op.queue) : state.registry.queue(op.name);
  const queue = op.type === 'requeue' ? found?.messages : queueNamed(op.name, state);
  const average = queue === undefined ? 0 : queue.bytes / Math.max(queue.length, 1);
  const bytesOf = (number: number): number => {
    const unacked = found?.deliveryOf(number);
    if (unacked) return unacked.bytes;
    // It has just been found expired, so its page is in memory.
    const queued = found?.messages.get(number);
    return queued ? queuedBytes(queued) : average;
  };
  const target = found?.declared?.terms?.deadLetterExchange;
  // Without a fixed key, each message has its own route.
  const address = target && routedAddress({ ...target, key: target.key ?? '' });
  const copies =
    address === undefined
      ? 0
      : ROUTED_STEPS +
        state.router.recipientCount(address) +
        state.router.routeSteps(address) / SELECTOR_STEPS;
  return op.numbers.reduce((sum, number) => sum + 2 + copies + bytesOf(number) / STEP_BYTES, 0);
}

const queueNamed = (name: string, { registry, sessions }: State): MessageQueue | undefined =>
  (registry.queue(name) ?? sessions.get(readerClientId(name)))?.messages;

const costOfFilters = (filters: readonly SharedFilter[]): number =>
  filters.reduce((sum, { group }) => sum + (group === null ? SUBSCRIPTION_STEPS : GROUP_STEPS), 1);
