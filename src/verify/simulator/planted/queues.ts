/**
 * Bugs in declared queues, in requeuing the messages of a reader that has disconnected. Source:
 * src/core/broker/queues/dispatcher.ts.
 */
import type { Session } from '../../../core/broker/index.ts';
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
