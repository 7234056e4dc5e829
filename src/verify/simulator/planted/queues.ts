/**
 * Bugs in declared queues, in requeuing the messages of a reader that has disconnected, and in purging. Source:
 * src/core/broker/queues/dispatcher.ts; src/core/broker/declared-queues.ts.
 */
import type { OpOutcome, Session } from '../../../core/broker/index.ts';
import type { ServerCore } from '../../../runtime/server/index.ts';
import type { Plant } from '../pair/plant.ts';

type Requeued = ReturnType<NonNullable<Session['groupDeliveries']>['takeUnacked']>;

/** Changes which messages return to the queue when a reader's connection ends. */
const withRequeueChanged = (change: (requeued: Requeued, reader: Session) => Requeued): Plant => ({
  opened: ({ broker }) => {
    const detach = broker.detach.bind(broker);
    broker.detach = (session, isLost) => {
      const { groupDeliveries } = session;
      if (groupDeliveries !== null) {
        const end = groupDeliveries.takeUnacked.bind(groupDeliveries);
        groupDeliveries.takeUnacked = () => {
          groupDeliveries.takeUnacked = end;
          return change(end(), session);
        };
      }
      detach(session, isLost);
    };
  },
});

export const lostReaderAcknowledges = (): Plant =>
  withRequeueChanged((requeued) =>
    requeued.filter(({ unacked, wasSent }) => {
      if (wasSent) unacked.owner.settle(unacked);
      return !wasSent;
    }),
  );

export const allReadersLose = (): Plant =>
  withRequeueChanged((requeued, reader) => {
    for (const source of new Set(requeued.map(({ unacked }) => unacked.source)))
      source.requeue(
        source
          .allUnacked()
          .filter(({ member }) => member !== reader)
          .map(({ number }) => ({ number, isRedelivery: true })),
      );
    return requeued;
  });

export const lostReaderKeeps = (): Plant => withRequeueChanged(() => []);

/** Calls `change` when a purge is committed. Its result is the outcome that the operator gets. */
const withPurgeChanged = (change: (outcome: OpOutcome, server: ServerCore) => OpOutcome): Plant => ({
  opened: (server) => {
    const { pipeline } = server.replication;
    const propose = pipeline.propose.bind(pipeline);
    pipeline.propose = (op, done) =>
      propose(op, op.type === 'purgeQueue' ? (outcome) => done?.(change(outcome, server)) : done);
  },
});

export const purgeUncounted = (): Plant => withPurgeChanged(() => ({ type: 'purged', messages: 0 }));

export const purgeForgetsFilters = (): Plant =>
  withPurgeChanged((outcome, { broker, replication }) => {
    for (const { name, origin, settings } of broker.queues.all())
      if (origin === 'operator')
        replication.pipeline.propose(
          { type: 'defineQueue', name, origin, settings: { ...settings, filters: [] } },
          null,
        );
    return outcome;
  });

export const browserFreezesQueue = (): Plant => ({
  opened: ({ broker }) => {
    const ofQueue = broker.consumers.ofQueue.bind(broker.consumers);
    broker.consumers.ofQueue = (name, selector, options) => {
      const dispatcher = broker.queue(name)?.dispatcher;
      if (options.mode === 'browse' && dispatcher?.storeDirect() === true) dispatcher.dispatch = () => false;
      return ofQueue(name, selector, options);
    };
  },
});
