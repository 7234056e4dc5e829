/** Bugs in counting failures, in redelivery, and in an operator's commands. Source: docs/reference/queues.md. */
import { queueAddress, type Op, type UnackedDelivery } from '../../../core/broker/index.ts';
import type { ServerCore } from '../../../runtime/server/index.ts';
import { textOfStored } from '../jms/message-bytes.ts';
import { ORDERS, POSTPONED } from '../orders/order-log.ts';
import type { Plant } from '../pair/plant.ts';
import { withConsumers, withSubmit } from './jms.ts';

export const prefetchedCounted = (): Plant =>
  withConsumers((consumer) => {
    const fail = consumer.fail.bind(consumer);
    consumer.release = consumer.fail = (unacked: UnackedDelivery) => fail(unacked, 'planted');
  });

export const takeoverCounted = (): Plant =>
  afterTakeover(({ broker, connections }) => {
    const found = broker.queues.get(ORDERS);
    if (found === null) return null;
    const numbers = Array.from(found.queue.since(0), ({ number }) => number);
    return {
      type: 'requeue',
      queue: found.opId,
      numbers,
      why: 'planted',
      isCounted: true,
      isFinal: false,
      at: connections.now(),
    };
  });

export const pauseForgotten = (): Plant =>
  afterTakeover(({ broker }) =>
    broker.queues.get(ORDERS)?.terms?.isPaused === true
      ? { type: 'pauseQueue', name: ORDERS, isPaused: false }
      : null,
  );

/** Proposes an operation when a server starts to accept clients. */
const afterTakeover = (opOf: (server: ServerCore) => Op | null): Plant => ({
  opened: (server) => {
    const { queueMessages, replication } = server;
    const begin = queueMessages.begin.bind(queueMessages);
    queueMessages.begin = () => {
      begin();
      const op = opOf(server);
      if (op !== null) replication.pipeline.propose(op, null);
    };
  },
});

export const sentOnTakenForResend = (): Plant =>
  withSubmit((submit) => {
    const seen = new Set<string>();
    return (sender, submission, done) => {
      const { address, payload } = submission.content;
      const text = textOfStored(payload);
      if (address !== queueAddress(POSTPONED)) return submit(sender, submission, done);
      if (seen.has(text)) return done({ type: 'accepted', duplicates: 1 });
      seen.add(text);
      submit(sender, submission, done);
    };
  });

/** Changes how the queue of a message that a consumer has taken postpones messages. */
const withDelay = (delayMs: number): Plant =>
  withConsumers((consumer) => {
    const take = consumer.take.bind(consumer);
    consumer.take = () => {
      const taken = take();
      const source = taken?.unacked?.source;
      if (source !== undefined && !Object.hasOwn(source, 'postpone')) {
        const postpone = source.postpone.bind(source);
        source.postpone = (number) => postpone(number, delayMs);
      }
      return taken;
    };
  });

export const backoffIgnored = (): Plant => withDelay(1);

export const retryNeverDue = (): Plant => withDelay(86_400_000);

export const moveInTwoSteps = (): Plant => ({
  opened: ({ replication: { pipeline } }) => {
    const proposeExclusive = pipeline.proposeExclusive.bind(pipeline);
    pipeline.proposeExclusive = (decide, done) => {
      let ops: readonly Op[] = [];
      proposeExclusive(
        () => (ops = decide()).slice(0, -1),
        () => proposeExclusive(() => ops.slice(-1), done),
      );
    };
  },
});
