/**
 * Bugs in declared queues, in requeuing the messages of a reader that has disconnected. Source:
 * src/core/broker/queues/dealer.ts.
 */
import type { Session } from '../../core/broker/index.ts';
import type { Plant } from '../pair/plant.ts';

type Returned = ReturnType<NonNullable<Session['membership']>['end']>;

/** Changes which messages return to the queue when a reader's connection ends. */
const returning = (change: (returned: Returned, reader: Session) => Returned): Plant => ({
  opened: ({ broker }) => {
    const detach = broker.detach.bind(broker);
    broker.detach = (session, isLost) => {
      const { membership } = session;
      if (membership !== null) {
        const end = membership.end.bind(membership);
        membership.end = () => {
          membership.end = end;
          return change(end(), session);
        };
      }
      detach(session, isLost);
    };
  },
});

export const lostReaderAcknowledges = (): Plant =>
  returning((returned) =>
    returned.filter(({ lent, wasSent }) => {
      if (wasSent) lent.lender.settle(lent);
      return !wasSent;
    }),
  );

export const allReadersLose = (): Plant =>
  returning((returned, reader) => {
    for (const stock of new Set(returned.map(({ lent }) => lent.stock)))
      stock.free(
        stock
          .lents()
          .filter(({ taker }) => taker !== reader)
          .map(({ number }) => ({ number, isDup: true })),
      );
    return returned;
  });

export const lostReaderKeeps = (): Plant => returning(() => []);
