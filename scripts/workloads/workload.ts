/**
 * Draws a workload from a seed. Each dimension is drawn on its own and favours its extremes. The counts are then lowered
 * until the product fits `BOUNDS`, which keeps the run short. Pure functions.
 */
import { SimRandom } from '../../src/verify/simulator/time/sim-random.ts';

const JMS = ['amqp', 'openwire', 'stomp'] as const;
const MQTT = ['mqtt3', 'mqtt5'] as const;
export type Protocol = (typeof JMS | typeof MQTT)[number] | 'amqp091';

export type Workload = Readonly<{
  seed: number;
  producerProtocol: Protocol;
  consumerProtocol: Protocol;
  hasTls: boolean;
  producers: number;
  /** The number of messages of each producer. */
  count: number;
  size: number;
  /** The number of messages in a transaction; null without transactions. */
  transaction: number | null;
  /** The workers of a queue, or the durable subscribers of a topic. */
  audience: 'workers' | 'connected' | 'absent';
  consumers: number;
  prefetch: number;
  /** Consumers acknowledge nothing until the producers have finished. */
  holds: boolean;
  givesBack: boolean;
  hasSlowReaders: boolean;
  hasSlowUploads: boolean;
  /** `at`: the share of the work that is done by then. */
  takeover: Readonly<{ kind: 'kill' | 'switchover'; at: number }> | null;
}>;

/** No server sends more ahead. */
export const UNLIMITED = 100_000;
/** The number of absent subscribers who return and read their messages. */
export const SAMPLE = 2;

const MB = 1_000_000;
const BOUNDS = {
  messages: 100_000,
  /** A message has one for each subscriber. */
  copies: 16_000_000,
  deliveries: 200_000,
  /** How often a consumer empties its prefetch. */
  roundTrips: 1_000,
  bytesIn: 300 * MB,
  bytesOut: 1_500 * MB,
};
/** These are within the defaults of a server. */
const LIMITS = { mqttSize: MB, transactionCopies: 500_000, transactionSize: 30 * MB };

const CONSUMERS = {
  workers: [1, 4, 50, 500],
  connected: [4, 100, 100, 100, 1_000],
  absent: [50, 500, 500, 500, 2_000],
};

export function drawWorkload(seed: number): Workload {
  const random = new SimRandom(seed);
  const audience = random.oneOf(['workers', 'connected', 'connected', 'absent'] as const);
  const size = random.oneOf([4, 4, 4, 1_000, 60_000, MB, 5 * MB, 15 * MB, 15 * MB, 15 * MB]);
  const isTransacted = random.chance(0.5);
  const fitsMqtt = !isTransacted && size <= LIMITS.mqttSize;
  const producerProtocol = random.oneOf<Protocol>(fitsMqtt ? [...JMS, ...MQTT, ...MQTT] : JMS);
  const consumerProtocol = random.oneOf<Protocol>([...JMS, ...JMS, ...MQTT]);
  const prefetch = random.oneOf([1, 100, 1_000, UNLIMITED, UNLIMITED]);
  const givesBack = random.chance(0.2);
  const rounds = givesBack ? 2 : 1;

  const drawn = random.oneOf(CONSUMERS[audience]);
  const consumers = audience === 'connected' ? within(drawn, BOUNDS.bytesOut / size / rounds) : drawn;
  const copies = audience === 'workers' ? 1 : consumers;
  const deliveries = rounds * (audience === 'absent' ? SAMPLE : copies);
  const messages = within(
    BOUNDS.messages,
    BOUNDS.copies / copies,
    BOUNDS.deliveries / deliveries,
    (BOUNDS.roundTrips * prefetch * (audience === 'workers' ? consumers : 1)) / rounds,
    BOUNDS.bytesIn / size,
    BOUNDS.bytesOut / size / deliveries,
  );
  const producers = within(random.oneOf([1, 8, 32, 32, 32, 200]), messages);
  const count = within(random.oneOf([1, 1_000, 1_000, 1_000, Infinity]), messages / producers);
  const transaction = within(
    count,
    10_000,
    LIMITS.transactionCopies / copies,
    LIMITS.transactionSize / (size + 500),
  );
  const kind = random.chance(1 / 3) ? random.oneOf(['kill', 'switchover'] as const) : null;
  const workload = {
    seed,
    producerProtocol,
    consumerProtocol,
    hasTls: random.chance(0.25),
    producers,
    count,
    size,
    transaction: isTransacted ? transaction : null,
    audience,
    consumers,
    prefetch,
    holds: random.chance(0.3),
    givesBack,
    hasSlowReaders: random.chance(0.6),
    hasSlowUploads: random.chance(0.2),
    takeover: kind === null ? null : { kind, at: (1 + random.below(9)) / 10 },
  };
  // Its messages meet the other protocols only in queues.
  const sends091 = random.chance(0.25);
  const reads091 = audience === 'workers' ? random.chance(0.25) : sends091;
  return {
    ...workload,
    ...(sends091 && { producerProtocol: 'amqp091' }),
    ...(reads091 && { consumerProtocol: 'amqp091' }),
  };
}

/** Returns the highest whole number within all of these, but at least 1. */
export const within = (...limits: number[]): number => Math.max(1, Math.floor(Math.min(...limits)));

export function workloadText(workload: Workload): string {
  const { producers, count, size, transaction, consumers, audience, prefetch, takeover } = workload;
  const bytes = size >= MB ? `${size / MB} MB` : size >= 1_000 ? `${size / 1_000} kB` : `${size} B`;
  return [
    `${producers} ${workload.producerProtocol} × ${count} × ${bytes} to ${consumers} ${workload.consumerProtocol} ${audience}`,
    transaction !== null && `transactions of ${transaction}`,
    `prefetch ${prefetch === UNLIMITED ? 'unlimited' : prefetch}`,
    workload.hasTls && 'TLS',
    workload.holds && 'holding',
    workload.givesBack && 'giving back',
    workload.hasSlowReaders && 'slow readers',
    workload.hasSlowUploads && 'slow uploads',
    takeover !== null && `${takeover.kind} at ${takeover.at * 100} %`,
  ]
    .filter((part) => part !== false)
    .join(', ');
}
