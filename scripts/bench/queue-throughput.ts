/** Measures the throughput of queues: with AMQP beside MQTT and RabbitMQ, and with transactions beside none. */
import type { AmqpShape } from './amqp-load.ts';
import { withAmqpLoad } from './amqp-sockets.ts';
import { startedAmqpPair, type Subject } from './brokers.ts';
import { costOf, isLossless, watchedLoad } from './load.ts';
import { watch } from './processes.ts';
import type { Sample } from './report.ts';
import { sleep, type Point, type Session } from './session.ts';
import { quantile } from './statistics.ts';

const WARM_UP_MS = 1_000;

const PLAIN: AmqpShape = { payload: 256, producers: 16, window: 64, batch: null };
/** Other brokers are measured with these too. */
const SHAPES = [{ ...PLAIN, producers: 1, window: 1 }, { ...PLAIN, window: 1 }, PLAIN];
const nameOf = (subject: string, { producers, window }: AmqpShape): string =>
  `${subject}: queues 256 B ${producers}×${window} AMQP`;
const NAMES = {
  mqtt: 'pair: queues 256 B 16×64 MQTT',
  ten: 'pair: queues 256 B 16×10 AMQP',
  transacted: 'pair: queues 256 B 16×10 AMQP in transactions',
} as const;

/** Uses a pair of its own, which has an AMQP listener. */
export async function measureQueues(session: Session, seconds: number): Promise<void> {
  if (
    ![...Object.values(NAMES), ...SHAPES.map((shape) => nameOf('pair', shape))].some((name) =>
      session.isWanted(name),
    )
  )
    return;
  const pair = await startedAmqpPair(session);
  const amqpPoint = (name: string, subject: Subject, shape: AmqpShape): Point => ({
    name,
    measure: () => measureAmqp(subject, shape, seconds, (n) => `/queue/amqp-${n}`),
  });
  // MQTT clients create no queues.
  await measureAmqp(pair, PLAIN, 0, (n) => `/queue/mqtt/p${n}`);
  await session.warmedUp([
    { name: NAMES.mqtt, measure: () => measureMqtt(session, pair, PLAIN, seconds, '$queue/mqtt') },
    ...SHAPES.map((shape) => amqpPoint(nameOf('pair', shape), pair, shape)),
    amqpPoint(NAMES.ten, pair, { ...PLAIN, window: 10 }),
    amqpPoint(NAMES.transacted, pair, { ...PLAIN, batch: 10 }),
  ]);
  await pair.end();
}

export function measurePeerQueues(session: Session, peer: Subject, seconds: number): Promise<void> {
  // This form of address creates no queue, so it reaches only the quorum queues that run-peer.sh has declared.
  return session.warmedUp(
    SHAPES.map((shape) => ({
      name: nameOf(peer.name, shape),
      measure: () => measureAmqp(peer, shape, seconds, (n) => `/queues/amqp-${n}`),
    })),
  );
}

export async function measureMqtt(
  session: Session,
  { endpoints, roles }: Subject,
  { producers, window, payload }: AmqpShape,
  seconds: number,
  prefix: string,
): Promise<Sample> {
  const traffic = { endpoints, seconds, window, payload, publishers: producers, subscribers: producers };
  const { found, costs } = await watchedLoad(
    session,
    { ...traffic, more: ['--prefix', prefix] },
    await roles(),
  );
  if (!isLossless(found)) process.exitCode = 1;
  return withActiveCpu({
    figures: {
      acknowledged: found.acksPerSec,
      delivered: found.delivPerSec,
      'ack p50': found.ackMs.p50,
      'ack p99': found.ackMs.p99,
      lost: found.drainTimedOut === 1 ? NaN : found.lost,
    },
    processes: { ...costs, load: costOf(found) },
    messages: found.acksPerSec * found.seconds,
  });
}

export async function measureAmqp(
  subject: Subject,
  shape: AmqpShape,
  seconds: number,
  addressOf: (n: number) => string,
): Promise<Sample> {
  const roles = { ...(await subject.roles()), load: [process.pid] };
  return withAmqpLoad(subject.amqpPort ?? 0, shape, addressOf, async (load, waitUntil) => {
    if (!(await waitUntil(() => load.counts.received > 0))) throw new Error('no message arrives');
    await sleep(WARM_UP_MS);
    load.latenciesMs.length = 0;
    const [before, startedAt, cost] = [{ ...load.counts }, performance.now(), watch(roles)];
    await sleep(seconds * 1000);
    const [after, took, processes] = [{ ...load.counts }, (performance.now() - startedAt) / 1000, cost()];
    const latencies = [...load.latenciesMs];
    load.stopSending();
    const isDrained = await waitUntil(() => load.isDrained);
    const { accepted, received, outOfOrder } = load.counts;
    if ((outOfOrder > 0 || !isDrained) && subject.name === 'pair') process.exitCode = 1;
    const messages = after.accepted - before.accepted;
    const figures = {
      acknowledged: messages / took,
      delivered: (after.received - before.received) / took,
      'ack p50': quantile(latencies, 0.5),
      'ack p99': quantile(latencies, 0.99),
      lost: Math.max(0, accepted - received),
    };
    return withActiveCpu({ figures, processes, messages });
  });
}

function withActiveCpu(sample: Sample & Readonly<{ messages: number }>): Sample {
  const active = sample.processes?.['active'];
  if (active === undefined) return sample;
  return {
    ...sample,
    figures: { ...sample.figures, 'active CPU': (active.cpuSeconds / sample.messages) * 1e6 },
  };
}
