/** Bugs of a pair that receives or fetches the messages of a forward. Source: docs/features/queue-forwards.md. */
import type { IntakeSource } from '../../../runtime/connections/index.ts';
import type { ServerCore } from '../../../runtime/server/index.ts';
import type { Plant } from '../pair/plant.ts';

/** Changes each link when its first message arrives. */
const withSources =
  (change: (source: IntakeSource) => void) =>
  ({ intake }: ServerCore): void => {
    const schedule = intake.schedule.bind(intake);
    const changed = new WeakSet<IntakeSource>();
    intake.schedule = (source) => {
      if (!changed.has(source)) change(source);
      changed.add(source);
      schedule(source);
    };
  };

const positionForgotten = (): Plant => ({
  openedAtDestination: ({ intake }) => {
    const claim = intake.claimPosition.bind(intake);
    intake.claimPosition = (source, key, done) => claim(source, key, () => done(null));
  },
});

const newestStoredFirst = (): Plant => ({
  openedAtDestination: withSources(({ waiting }) => {
    waiting.push = (...messages) => waiting.unshift(...messages);
  }),
});

const fullQueueAccepts = (): Plant => ({
  openedAtDestination: withSources((source) => {
    source.blocked = () => {
      source.stored(source.waiting.splice(0, 1));
      return Infinity;
    };
  }),
});

const fullQueueBlames = (): Plant => ({
  openedAtDestination: withSources((source) => {
    const blocked = source.blocked.bind(source);
    source.blocked = (message) => blocked(message, 'tooLarge');
  }),
});

const fetchAcceptsEarly = (): Plant => ({
  opened: withSources((source) => {
    const { waiting } = source;
    const [stored, push] = [source.stored.bind(source), waiting.push.bind(waiting)];
    source.stored = () => undefined;
    stored(waiting);
    waiting.push = (...messages) => {
      stored(messages);
      return push(...messages);
    };
  }),
});

const fetchNeverAccepts = (): Plant => ({
  opened: withSources((source) => {
    source.stored = () => undefined;
  }),
});

/** Rows of `PLANTED`. */
export const QUEUE_FORWARD_BUGS = {
  positionForgotten: {
    description: 'a receiving pair does not tell a forward its position (docs/features/queue-forwards.md)',
    plant: positionForgotten,
    forwards: 'queue-pair',
  },
  newestStoredFirst: {
    description: 'a receiving pair stores the newest waiting message first (docs/features/queue-forwards.md)',
    plant: newestStoredFirst,
    forwards: 'queue-pair',
  },
  fullQueueAccepts: {
    description:
      'a receiving pair accepts a message for which its queue has no space (docs/features/queue-forwards.md)',
    plant: fullQueueAccepts,
    forwards: 'queue-pair',
  },
  fullQueueBlames: {
    description:
      'a receiving pair with a full queue rejects a message for good (docs/features/queue-forwards.md)',
    plant: fullQueueBlames,
    forwards: 'queue-pair',
  },
  fetchAcceptsEarly: {
    description:
      'a fetched message is accepted on arrival, before it is committed (docs/features/queue-forwards.md)',
    plant: fetchAcceptsEarly,
    forwards: 'queue-amqp',
  },
  fetchNeverAccepts: {
    description: 'a fetched message is stored, but never accepted (docs/features/queue-forwards.md)',
    plant: fetchNeverAccepts,
    forwards: 'queue-amqp',
  },
} as const;
