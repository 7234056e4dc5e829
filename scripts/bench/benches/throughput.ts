/** Measures the number of messages per second, for several brokers in one run. */
import type { Bench } from '../bench.ts';
import { startedAlone, startedPair, type Subject } from '../brokers.ts';
import { barePair } from '../baseline/bare.ts';
import { costOf, isLossless, load, type Traffic } from '../load.ts';
import { withEachPeer } from '../peers.ts';
import { watch } from '../processes.ts';
import { measurePeerQueues, measureQueues } from '../queue-throughput.ts';
import type { Point, Session } from '../session.ts';

type Shape = Readonly<{ payload: number; publishers: number; window: number; to: Readers }>;
/**
 * Who reads: each subscriber gets the messages of its own publisher, or one gets all of them, or eight share
 * them.
 */
type Readers = 'each' | 'one' | 'fan-out 10' | 'fan-out 100' | 'shared by 8';

const PAYLOADS = [256, 1024, 16_384];
const PUBLISHERS = [1, 16, 200];
const WINDOWS = [1, 10, 100];
const READERS: readonly Readers[] = ['one', 'fan-out 10', 'fan-out 100', 'shared by 8'];

export const SINGLE: Shape = { payload: 256, publishers: 1, window: 1, to: 'each' };
export const BUSY: Shape = { payload: 256, publishers: 16, window: 64, to: 'each' };

/** The shapes for the comparison with other brokers. */
const COMPARED: readonly Shape[] = [
  SINGLE,
  { payload: 256, publishers: 1, window: 64, to: 'each' },
  BUSY,
  { payload: 1024, publishers: 16, window: 64, to: 'each' },
];

/** Each of these shapes changes one thing. */
const CHOSEN: readonly Shape[] = [
  ...PUBLISHERS.map((publishers) => ({ payload: 256, publishers, window: 10, to: 'one' as const })),
  ...WINDOWS.map((window) => ({ payload: 256, publishers: 16, window, to: 'one' as const })),
  ...PAYLOADS.map((payload) => ({ payload, publishers: 16, window: 100, to: 'one' as const })),
  ...READERS.map((to) => ({ payload: 256, publishers: 16, window: 10, to })),
];

const ALL: readonly Shape[] = PAYLOADS.flatMap((payload) =>
  PUBLISHERS.flatMap((publishers) =>
    WINDOWS.flatMap((window) => READERS.map((to) => ({ payload, publishers, window, to }))),
  ),
);

const nameOf = ({ payload, publishers, window, to }: Shape): string =>
  `${payload} B ${publishers}×${window} ${to === 'each' ? 'one reader each' : to === 'one' ? 'one reader' : to}`;

const shapes = ({ options }: Session): readonly Shape[] => {
  if (options.against.length > 0) return COMPARED;
  const wanted = [...COMPARED, ...(options.isAll ? ALL : CHOSEN)];
  const named = new Map(wanted.map((shape) => [nameOf(shape), shape]));
  return [...named.values()];
};

function trafficOf({ payload, publishers, window, to }: Shape): Omit<Traffic, 'endpoints' | 'seconds'> {
  const common = { payload, publishers, window };
  switch (to) {
    case 'each':
      return { ...common, subscribers: publishers };
    case 'one':
      return { ...common, subscribers: 1, topics: 'shared' };
    case 'fan-out 10':
      return { ...common, subscribers: 10, topics: 'shared' };
    case 'fan-out 100':
      return { ...common, subscribers: 100, topics: 'shared' };
    case 'shared by 8':
      return { ...common, subscribers: 8, topics: 'group' };
  }
}

export const ownSubjects = async (session: Session): Promise<Subject[]> => [
  await startedPair(session),
  await startedAlone(session),
];

export const throughput: Bench = {
  name: 'throughput',
  question: 'How many messages per second are acknowledged and delivered, and at what cost?',
  setup:
    'MQTT 3.1.1, QoS 1, durable subscribers. A name such as 16×64 means 16 publishers with up to 64 unacknowledged messages each. In a pair, both servers fsync before the acknowledgement; a single server does so alone. Each broker is warmed up first. The load generator and the brokers share the machine. `bare Node, twice` does only what a pair must do at 1×1: two processes write each message to a file each, and then one of them acknowledges and delivers it. The points `queues` give each publisher a queue with one reader, on a pair with an AMQP listener, and on the quorum queues of RabbitMQ 4. Their AMQP messages are durable and have the IDs of Qpid JMS, so the pair checks them for duplicates. With transactions, each publisher commits ten messages and waits for the outcome. The load generator for AMQP is written in TypeScript, and needs more CPU time than the one for MQTT.',
  unit: 'messages per second; CPU seconds per 100,000 acknowledged messages; MiB',
  columns: {
    acknowledged: '1/s',
    delivered: '1/s',
    'ack p50': 'ms',
    'ack p99': 'ms',
    lost: '',
    'active CPU': 'µs per message',
  },
  needsBuild: true,
  takesOthers: true,
  runs: 5,
  options: { seconds: { default: '8', text: 'measured seconds of each run, after a warm-up of one second' } },
  async run(session) {
    await measureShapes(session, await ownSubjects(session), await barePair(session));
    await session.clear();
    await measureQueues(session, secondsOf(session));
    await withEachPeer(session, async (peer) => {
      await measureShapes(session, [peer]);
      if (peer.amqpPort !== undefined) await measurePeerQueues(session, peer, secondsOf(session));
    });
  },
};

const secondsOf = (session: Session): number => session.either(session.number('seconds'), 1);

/** `bare` gets only single messages. */
async function measureShapes(session: Session, found: readonly Subject[], bare?: Subject): Promise<void> {
  const warmUp = async ({ name, endpoints }: Subject, shape: Shape): Promise<void> => {
    if (!shapes(session).some((each) => session.isWanted(`${name}: ${nameOf(each)}`))) return;
    session.progress(`warming up ${name}`);
    await load(session, { ...trafficOf(shape), endpoints, seconds: session.either(6, 1) });
  };
  for (const subject of found) await warmUp(subject, BUSY);
  if (bare !== undefined && session.isWanted(`${bare.name}: ${nameOf(SINGLE)}`)) await warmUp(bare, SINGLE);
  for (const shape of shapes(session)) {
    const measured = shape === SINGLE && bare !== undefined ? [...found, bare] : found;
    await session.alternate(measured.map((subject) => throughputPoint(session, subject, shape)));
  }
}

export const throughputPoint = (session: Session, subject: Subject, shape: Shape): Point => ({
  name: `${subject.name}: ${nameOf(shape)}`,
  measure: async () => {
    const cost = watch(await subject.roles());
    const found = await load(session, {
      ...trafficOf(shape),
      endpoints: subject.endpoints,
      seconds: secondsOf(session),
    });
    const processes = { ...cost(), load: costOf(found) };
    if (!isLossless(found) && !session.options.against.includes(subject.name)) process.exitCode = 1;
    return {
      figures: {
        acknowledged: found.acksPerSec,
        delivered: found.delivPerSec,
        'ack p50': found.ackMs.p50,
        'ack p99': found.ackMs.p99,
        lost: found.drainTimedOut === 1 ? NaN : found.lost,
      },
      processes,
      messages: found.acked,
    };
  },
});
