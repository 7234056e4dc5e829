/**
 * The clients of two declared queues. They send to the first queue by its address, and it refuses messages when it
 * is full. The second one also gets what the usual publishers send.
 */
import { required } from '../../../base/index.ts';
import { queueAddress } from '../../../core/broker/index.ts';
import { queuesFrom } from '../../../runtime/queues/index.ts';
import type { SimRandom } from '../time/sim-random.ts';
import { SimPublisher } from './publisher.ts';
import { QueueLog, type QueueReadEvent } from './queue-log.ts';
import { QueueReader } from './queue-reader.ts';
import type { Mqtt5Settings } from './mqtt-bytes.ts';
import type { SimClientDeps } from './sim-client.ts';
import type { SimTraffic } from './traffic.ts';

/** Readers fail so often that some messages reach this number without a fault of their own. */
const FAILURES_MAX = 4;

/** Low enough to be reached while the readers are away. */
const SHARED = { messagesMax: 30, sizeMax: 32 * 1024, whenFull: 'refuse' } as const;
const FILLED = { messagesMax: 1_000_000, sizeMax: 1024 ** 3, whenFull: 'dropOldest' } as const;

export const SIM_QUEUES = queuesFrom({
  shared: { from: [], ...SHARED, failuresMax: FAILURES_MAX },
  filled: { from: ['plain/+', 'plain/#'], ...FILLED, failuresMax: FAILURES_MAX },
});

const READERS = 3;
const FIRST_MESSAGES = 3;
/** Average time between two messages to the first queue. */
const INTERVAL_MS = { min: 150, factor: 20 };

export type QueueClients = Readonly<{
  queues: readonly QueueLog[];
  publisher: SimPublisher;
  readers: readonly QueueReader[];
}>;

export function queueClients(
  random: SimRandom,
  deps: Readonly<{
    client: (clientId: string, isClean: boolean) => SimClientDeps;
    expirySeconds: number;
    /** What the usual publishers send. */
    traffic: SimTraffic;
    /** What is sent to the address of the first queue. */
    queued: SimTraffic;
    read: (reading: QueueReadEvent) => void;
  }>,
): QueueClients {
  const { client, expirySeconds, traffic, queued, read } = deps;
  const drawn = (clientId: string): SimClientDeps => {
    const mqtt5: Mqtt5Settings = { receiveMax: 1 + random.below(10), expirySeconds };
    return { ...client(clientId, random.chance(0.5)), mqtt5: random.chance(0.7) ? mqtt5 : null };
  };
  const queues = SIM_QUEUES.map((declared) =>
    declared.settings.filters.length === 0
      ? new QueueLog(declared, queued, (topic) => topic === queueAddress(declared.name))
      : new QueueLog(declared, traffic, (topic) => topic.startsWith('plain/')),
  );
  const [shared] = SIM_QUEUES;
  const intervalMs = INTERVAL_MS.min * INTERVAL_MS.factor ** random.unit();
  const topic = queueAddress(required(shared, 'the first queue').name);
  const publisher = new SimPublisher(drawn('sender'), queued, intervalMs, () => ({ topic }));
  // These are sent as soon as the new pair accepts clients.
  publisher.burst(FIRST_MESSAGES);
  return {
    queues,
    publisher,
    readers: queues.flatMap((queue) =>
      Array.from(
        { length: READERS },
        (_, n) => new QueueReader(drawn(`${queue.name}-${n}`), queue, queued, read),
      ),
    ),
  };
}
