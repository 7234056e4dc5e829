/**
 * Measures how long clients wait for the next acknowledgement when the active server fails or stops, by
 * cause.
 */
import { otherServer, type ServerName } from '../../../src/base/index.ts';
import { Backchannel } from '../../../test/support/machines/network.ts';
import type { PairUnderTest } from '../../../test/support/processes/pair.ts';
import type { Bench } from '../bench.ts';
import { endpoint, endpointsFrom, pairRoles, unstartedPair } from '../brokers.ts';
import { costOf, isLossless, startLoad, type LoadReport } from '../load.ts';
import { publishAll, subscribed } from '../mqtt-load.ts';
import { withEachPeer, type Peer } from '../peers.ts';
import { watch } from '../processes.ts';
import type { Sample } from '../report.ts';
import { sleep, type Session } from '../session.ts';

type Pair = Readonly<{ pair: PairUnderTest; backchannel: Backchannel; end: () => Promise<void> }>;
type Cause = Readonly<{
  name: string;
  /** How long clients wait for a silent server. */
  timeout?: (sessions: number) => readonly (string | number)[];
  befalls: (pair: Pair, active: ServerName) => Promise<void>;
  /** Restores the pair, so that it can be protected again. */
  undone: (pair: Pair, active: ServerName) => Promise<void>;
}>;

/** Starts the server again, if it has stopped. */
async function back({ pair }: Pair, name: ServerName): Promise<void> {
  const { process } = pair.server(name);
  if (process.exitCode === null && process.signalCode === null && (await pair.state(name)) !== null) return;
  await pair.server(name).ended;
  pair.start(name);
}

const CAUSES: readonly Cause[] = [
  {
    name: 'kill -9',
    befalls: async ({ pair }, active) => pair.server(active).kill('SIGKILL'),
    undone: back,
  },
  {
    name: 'SIGTERM',
    befalls: async ({ pair }, active) => pair.server(active).kill('SIGTERM'),
    undone: async ({ pair }, active) => {
      await pair.server(active).ended;
      pair.start(active);
    },
  },
  {
    name: 'switchover',
    befalls: async ({ pair }, active) => {
      await pair.client(active).post('/switchover', { why: 'benchmark' });
    },
    undone: async () => undefined,
  },
  {
    name: 'frozen',
    // The kernel of a frozen server accepts connections that get no answer.
    timeout: (sessions) => ['--ack-timeout', 200, '--connect-ms', 20 + sessions / 10],
    befalls: async ({ pair }, active) => pair.server(active).kill('SIGSTOP'),
    undone: async (all, active) => {
      await all.pair.waitForState(otherServer(active), 'STANDALONE');
      all.pair.server(active).kill('SIGCONT');
      // The server detects that it was replaced, and then joins or stops.
      await sleep(WAKING_MS);
      await back(all, active);
    },
  },
  {
    name: 'cut channel',
    befalls: async ({ backchannel }) => backchannel.cut('primary', 'secondary'),
    undone: async ({ backchannel }) => backchannel.heal(),
  },
];

const RATE = 500;
const WAKING_MS = 2_000;
const BEFORE_MS = 1_500;
const QUEUED_WINDOW = 500;

/** What the pair has in addition to the traffic. */
const LOADS = [
  { name: 'nothing queued', queued: 0, sessions: 0 },
  { name: '100k queued', queued: 100_000, sessions: 0 },
  { name: '1M queued', queued: 1_000_000, sessions: 0 },
  { name: '1k sessions', queued: 0, sessions: 1_000 },
] as const;

export const gap: Bench = {
  name: 'gap',
  question:
    'How long do clients wait between two acknowledgements when the active server fails or stops, by cause?',
  setup:
    'A pair with the default timing. One publisher with QoS 1 (500 messages of 256 B per second, at most 64 unacknowledged) and one durable subscriber know both servers. They replace a broken connection immediately. If the server is frozen, they give up a connection after 200 ms without an acknowledgement. Each run has traffic, then the cause, then traffic again. It compares acknowledged with delivered messages, and ends when the pair is protected again. "Queued" messages wait for a durable session that is offline; "sessions" are durable and connected. The causes take turns. With `--against`, the node that has the clients and has created their queue is killed. A single node is started again immediately, and one of a cluster after the run.',
  unit: 'ms, the longest time between two acknowledgements (or deliveries) of a run',
  columns: { gap: 'ms', 'delivery gap': 'ms', lost: '', 'out of order': '' },
  needsBuild: true,
  takesOthers: true,
  runs: 30,
  options: {
    seconds: {
      default: '6',
      text: 'seconds of traffic in each run, including timing.peerTimeout if the server is frozen',
    },
  },
  async run(session) {
    for (const { name, queued, sessions } of LOADS) {
      const point = (cause: Cause): string => `${cause.name}: ${name}`;
      const causes = CAUSES.filter((cause) => session.isWanted(point(cause)));
      if (causes.length === 0) continue;
      const all = await made(session);
      const { active } = await all.pair.startBoth();
      await fill(all.pair, active, Math.min(queued, session.either(queued, 10_000)));
      await session.alternate(
        causes.map((cause) => ({
          name: point(cause),
          measure: () => round(session, all, cause, sessions),
        })),
      );
      await all.end();
    }
    await withEachPeer(session, (peer) =>
      session.alternate([
        { name: `kill -9: nothing queued, ${peer.name}`, measure: () => peerRound(session, peer) },
      ]),
    );
  },
};

async function made(session: Session): Promise<Pair> {
  const { pair, end } = await unstartedPair(session);
  const backchannel = await Backchannel.between(pair);
  const endLine = session.closeLater(() => backchannel.close());
  return {
    pair,
    backchannel,
    end: async () => {
      await end();
      await endLine();
    },
  };
}

/** Queues this many messages for a durable session that is offline. */
async function fill(pair: PairUnderTest, active: ServerName, count: number): Promise<void> {
  if (count === 0) return;
  const port = pair.ports[active].mqtt;
  await subscribed(port, 'away', 'backlog');
  await publishAll(port, { topic: 'backlog', size: 256, count, window: QUEUED_WINDOW }, () => undefined);
}

async function round(session: Session, all: Pair, cause: Cause, sessions: number): Promise<Sample> {
  const { pair } = all;
  const { active, passive } = await pair.waitUntilProtected(120_000);
  const cost = watch(await pairRoles(pair, { active, passive }));
  const traffic = startLoad(session, {
    mode: 'failover',
    endpoints: endpointsFrom(pair, active),
    seconds: session.number('seconds'),
    rate: RATE,
    more: ['--idle', sessions, ...(cause.timeout?.(sessions) ?? [])],
  });
  await flowing(pair, active, sessions);
  await cause.befalls(all, active);
  const found = await traffic.report;
  const processes = { ...cost(), load: costOf(found) };
  await cause.undone(all, active);
  if (!isLossless(found)) process.exitCode = 1;
  return { figures: figuresOf(found), processes };
}

async function peerRound(session: Session, { endpoints, run }: Peer): Promise<Sample> {
  await run('start');
  let onFlow = (): void => undefined;
  const flow = new Promise<void>((resolve) => (onFlow = resolve));
  // It runs until `finish`, and then waits for the acknowledgements of a broker that is not back yet.
  const traffic = startLoad(
    session,
    { mode: 'failover', endpoints, seconds: 600, rate: RATE, more: ['--drain', 30] },
    onFlow,
  );
  await Promise.race([flow, traffic.report]);
  await sleep(BEFORE_MS);
  await run('kill');
  if (endpoints.length === 1) await run('start');
  await sleep(session.number('seconds') * 1000);
  const found = await traffic.finish();
  if (found.acked < found.sent) throw new Error('the broker has not acknowledged all messages');
  return { figures: figuresOf(found) };
}

const figuresOf = (found: LoadReport): Sample['figures'] => ({
  gap: found.gapAckMs ?? NaN,
  'delivery gap': found.gapDelivMs ?? NaN,
  lost: found.lost,
  'out of order': found.order,
});

/** The clients of these sessions are connected, and have been for a while. */
async function flowing(pair: PairUnderTest, active: ServerName, sessions: number): Promise<void> {
  const has = async (): Promise<true | null> => {
    const status = await pair.status(active);
    return (status?.clients ?? 0) >= sessions + 2 ? true : null;
  };
  await pair.until(`clients at ${endpoint(pair, active)}`, has, 60_000);
  await sleep(BEFORE_MS);
}
