/** Each kind of thing that holds messages for a reader who is away: how it begins, and how its messages come back. */
import { deadLetterQueueOf, queueAddress, type Broker, type Backlog } from '../../../core/broker/index.ts';
import { forwardQueueName } from '../../../features/forwards/runtime/index.ts';
import type { ShapeClient } from '../shapes/shape-clients.ts';
import type { ShapeRun } from '../shapes/shape-run.ts';

export const FORWARD = { name: 'office', topic: 'forward' } as const;
const QUEUE = 'orders';
const SHARED = { group: 'g', filter: 'shared' };

type Holder = Readonly<{
  topic: string;
  ownerIn: (broker: Broker) => Backlog | null;
  /** Connects its reader. Absent if that never comes back. */
  read?: (run: ShapeRun) => ShapeClient;
  /** Follows each burst of messages. */
  work?: (run: ShapeRun) => Promise<void>;
}>;

export const HOLDERS = {
  session: {
    topic: 'session',
    ownerIn: (broker) => broker.sessionOf('device'),
    read: (run) => run.mqtt('device').subscribe('session'),
  },
  'shared subscription': {
    topic: SHARED.filter,
    ownerIn: (broker) => broker.sharedSubscription(SHARED)?.queue ?? null,
    read: (run) => run.mqtt('member').subscribe(`$share/${SHARED.group}/${SHARED.filter}`),
  },
  'durable subscription': {
    topic: 'prices',
    ownerIn: (broker) => broker.queue('subscription#billing#prices'),
    read: (run) => run.amqp('billing').consume('topic://prices', 'prices'),
  },
  forward: {
    topic: FORWARD.topic,
    ownerIn: (broker) =>
      [...broker.backlogs()].find(({ declared }) => declared?.name === forwardQueueName(FORWARD.name)) ??
      null,
  },
  'dead letters': {
    topic: queueAddress(QUEUE),
    ownerIn: (broker) => broker.queue(deadLetterQueueOf(QUEUE)),
    read: (run) => run.amqp('clerk').consume(deadLetterQueueOf(QUEUE)),
    async work(run) {
      const worker = Object.assign(run.amqp('worker'), { isAcknowledging: false }).consume(QUEUE);
      await run.until('the worker has rejected all orders', () => {
        worker.settleAll({ type: 'rejected', error: null });
        return run.active.broker.queues.get(QUEUE)?.queue.length === 0;
      });
      worker.socket.close();
    },
  },
} as const satisfies Record<string, Holder>;

export type HolderKind = keyof typeof HOLDERS;

export const holderEntries = Object.entries(HOLDERS) as readonly (readonly [HolderKind, Holder])[]; // Its own keys.
