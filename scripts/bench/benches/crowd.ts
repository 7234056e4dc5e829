/**
 * Measures many devices that each send little. This shows the cost of a connection, which a few fast
 * publishers would hide.
 */
import type { Bench } from '../bench.ts';
import { startedPair, type Subject } from '../brokers.ts';
import { arrivals } from '../clients.ts';
import { bareNode } from '../baseline/bare.ts';
import { isLossless, watchedLoad, type Traffic } from '../load.ts';
import { withEachPeer } from '../peers.ts';
import { watch } from '../processes.ts';
import type { Cost, Sample } from '../report.ts';
import type { Point, Session } from '../session.ts';
import { ownSubjects } from './throughput.ts';

/** More than are ever in flight, so that messages are sent on time even if the server is late. */
const WINDOW = 64;
const FRESH_SECONDS = 10;
/** Time at the start of a run that is not measured, because its connections are still new. */
const SETTLING_SECONDS = 2;

type Scenario = Readonly<{
  name: string;
  traffic: Readonly<Pick<Traffic, 'publishers' | 'subscribers' | 'topics' | 'rate'>>;
  /** Makes the runs this many times as long. */
  times?: number;
  /** Bare Node is measured too, with this many subscribers. */
  bareSubscribers?: number;
}>;

/**
 * The scenarios for which MQTT brokers publish figures, in the largest size that two cores can handle
 * together with the load.
 */
const scenariosFor = (publishers: number): readonly Scenario[] => [
  ...[1, 5, 10].map((each) => ({
    name: `${publishers} × ${each}/s`,
    traffic: { publishers, subscribers: 1, topics: 'shared' as const, rate: publishers * each },
    // A server that falls behind only now and then needs time to show it.
    times: each === 10 ? 3 : 1,
    bareSubscribers: 0,
  })),
  {
    name: `${publishers} × 5/s, shared by 10`,
    traffic: { publishers, subscribers: 10, topics: 'group', rate: publishers * 5 },
  },
  {
    name: `5 × 2/s, each to ${publishers / 2}`,
    traffic: { publishers: 5, subscribers: publishers / 2, topics: 'shared', rate: 10 },
    bareSubscribers: publishers / 2,
  },
  {
    name: `${publishers / 2} × 5/s, each to one of its own`,
    traffic: {
      publishers: publishers / 2,
      subscribers: publishers / 2,
      topics: 'per-pub',
      rate: (publishers / 2) * 5,
    },
  },
];

export const crowd: Bench = {
  name: 'crowd',
  question: 'What do many connections cost that each send a message now and then?',
  setup:
    'MQTT 3.1.1, QoS 1, 256 B, durable subscribers. Publishers keep to their schedule even if the server is late, and the clock for a message starts when it is due. Each broker is warmed up first, and the time in which clients connect is left out. `fresh pair` is the first ten seconds of a new pair. New connections arrive at a steady rate, with one CONNECT each. `CPU` is the sum for all processes of the broker, and `each` is the same for one delivery or CONNECT. `bare Node` only answers packets and passes messages on. It has no subscriber, except where each message goes to many. It shows the cost of Node itself.',
  unit: 'ms; CPU seconds per 100,000 acknowledged messages, or connections; MiB',
  columns: {
    rate: '1/s',
    delivered: '1/s',
    'ack p50': 'ms',
    'ack p99': 'ms',
    'ack max': 'ms',
    lost: '',
    CPU: 's per 100,000',
    each: 'ms',
  },
  needsBuild: true,
  takesOthers: true,
  runs: 3,
  options: {
    publishers: { default: '2000', text: 'number of publishers' },
    seconds: {
      default: '10',
      text: 'measured seconds of each run; three times as many at ten messages per second',
    },
    connects: { default: '500', text: 'new connections per second' },
  },
  async run(session) {
    await measureAll(session, await ownSubjects(session), await bareNode(session));
    await withEachPeer(session, (peer) => measureAll(session, [peer]));
  },
};

/** `bare`: only in the turn of Lockstep. */
async function measureAll(session: Session, found: readonly Subject[], bare?: Subject): Promise<void> {
  const publishers = session.either(session.number('publishers'), 50);
  for (const scenario of scenariosFor(publishers)) {
    const { traffic, bareSubscribers: subscribers } = scenario;
    const points = found.map((subject) => point(session, subject, scenario));
    if (bare !== undefined && subscribers !== undefined)
      points.push(point(session, bare, { ...scenario, traffic: { ...traffic, subscribers } }));
    await session.warmedUp(
      points,
      bare !== undefined && traffic.rate === publishers ? [fresh(session, scenario)] : [],
    );
  }
  await session.warmedUp(found.concat(bare ?? []).map((subject) => arriving(session, subject)));
}

const point = (session: Session, subject: Subject, { name, traffic, times = 1 }: Scenario): Point => ({
  name: `${subject.name}: ${name}`,
  measure: () =>
    published(session, subject, {
      ...traffic,
      seconds: session.either(session.number('seconds') * times, 1),
      more: ['--warmup', session.either(SETTLING_SECONDS, 0)],
    }),
});

const fresh = (session: Session, { name, traffic }: Scenario): Point => ({
  name: `fresh pair: ${name}`,
  measure: async () => {
    const pair = await startedPair(session);
    const seconds = session.either(FRESH_SECONDS, 1);
    return published(session, pair, { ...traffic, seconds, more: ['--warmup', 0] }).finally(pair.end);
  },
});

export async function published(
  session: Session,
  subject: Subject,
  traffic: Omit<Traffic, 'endpoints'>,
): Promise<Sample> {
  const { found, costs } = await watchedLoad(
    session,
    {
      ...traffic,
      endpoints: subject.endpoints,
      window: WINDOW,
      more: ['--open', ...(traffic.more ?? [])],
    },
    await subject.roles(),
  );
  const isOurs = traffic.subscribers !== 0 && !session.options.against.includes(subject.name);
  if (isOurs && !isLossless(found)) process.exitCode = 1;
  const { p50, p99, max } = found.ackMs;
  const messages = found.acksPerSec * found.seconds;
  return {
    figures: {
      rate: found.acksPerSec,
      delivered: found.delivPerSec,
      'ack p50': p50,
      'ack p99': p99,
      'ack max': max,
      lost: traffic.subscribers === 0 || found.drainTimedOut === 1 ? NaN : found.lost,
      CPU: (secondsOf(costs) / messages) * 100_000,
      each: (secondsOf(costs) / (found.delivPerSec * found.seconds)) * 1_000,
    },
    processes: costs,
    messages,
  };
}

const secondsOf = (costs: Readonly<Record<string, Cost>>): number =>
  Object.values(costs).reduce((sum, { cpuSeconds }) => sum + cpuSeconds, 0);

const arriving = (session: Session, subject: Subject): Point => {
  const rate = session.either(session.number('connects'), 50);
  return {
    name: `${subject.name}: ${rate} connections a second`,
    measure: async (): Promise<Sample> => {
      const [endpoint = ''] = subject.endpoints;
      const count = rate * session.either(session.number('seconds'), 1);
      const cost = watch(await subject.roles());
      const { perSecond, p50, p99, max } = await arrivals(Number(endpoint.split(':')[1]), count, rate);
      const costs = cost();
      return {
        figures: {
          rate: perSecond,
          delivered: NaN,
          'ack p50': p50,
          'ack p99': p99,
          'ack max': max,
          lost: NaN,
          each: (secondsOf(costs) / count) * 1_000,
        },
        processes: costs,
        messages: count,
      };
    },
  };
};
