/** Measures a pair whose backlog is much larger than its memory. */
import { rm } from 'node:fs/promises';
import { SERVERS, type ServerName } from '../../../src/base/index.ts';
import type { PairUnderTest } from '../../../test/support/processes/pair.ts';
import type { AmqpShape } from '../amqp-load.ts';
import { withAmqpLoad } from '../amqp-sockets.ts';
import type { Bench } from '../bench.ts';
import { addListener, unstartedPair } from '../brokers.ts';
import { memoryLimit } from '../memory-limit.ts';
import { memoryMiB } from '../processes.ts';
import type { Session } from '../session.ts';

/** Filling and draining are reported in this many parts. */
const PARTS = 5;
const STEADY_PER_MS = 1;
const COPY_MS_MAX = 3_600_000;
const SHAPE: AmqpShape = { producers: 1, window: 2_000, payload: 256, batch: null };
const STEADY: AmqpShape = { ...SHAPE, isPaced: true, backlog: Infinity };

export const queueBacklog: Bench = {
  name: 'queue-backlog',
  question: 'Can a pair with little memory queue, copy and deliver the messages of a long weekend?',
  setup:
    'Needs root. Each server has a memory limit, which includes its cached files. An AMQP producer fills a queue with messages of 256 B. Then it goes on with 1,000 per second, while the active server is killed, returns without its store, and a consumer drains the queue. The benchmark fails if a message is lost or out of order, or if a server changes its state while the queue is filled or drained.',
  unit: 'seconds; the highest private memory of each server, in MiB',
  columns: { took: 's', primary: 'MiB', secondary: 'MiB', 'state changes': '' },
  needsBuild: true,
  takesOthers: false,
  runs: 1,
  options: {
    messages: { default: '10000000', text: 'number of messages' },
    memory: { default: '1024', text: 'memory limit of each server, in MiB' },
  },
  async run(session) {
    for (let run = 1; run <= session.options.runs; run += 1) {
      await session.passTurn();
      await measure(session).finally(() => session.clear());
    }
  },
};

async function measure(session: Session): Promise<void> {
  const messages = session.either(session.number('messages'), 20_000);
  const limits = SERVERS.map((name) => [name, memoryLimit(session, session.number('memory'))] as const);
  const { pair } = await unstartedPair(session, [
    `queues.backlog.messagesMax=${10 * messages}`,
    'queues.backlog.sizeMax=1024 GiB',
  ]);
  for (const [name, command] of limits) pair.hosts[name] = { ...pair.hosts[name], command };
  const portOf = await addListener(pair, 'amqp');
  const { active, passive } = await pair.startBoth();
  const earlier = { accepted: 0, connections: 0 };

  const withLoad = (
    server: ServerName,
    shape: AmqpShape,
    use: Parameters<typeof withAmqpLoad>[3],
  ): Promise<void> =>
    withAmqpLoad(
      portOf(server),
      shape,
      () => 'queue://backlog',
      async (load, waitUntil) => {
        const startedAt = performance.now();
        const pace = setInterval(() => load.offerUpTo((performance.now() - startedAt) * STEADY_PER_MS), 10);
        await use(
          load,
          async (isSo) => (await waitUntil(isSo)) || fail(pair, 'messages are missing'),
        ).finally(() => clearInterval(pace));
        earlier.accepted += load.counts.accepted;
        earlier.connections += 1;
      },
    );
  const inParts = async (name: string, reach: (count: number) => Promise<unknown>): Promise<void> => {
    for (let part = 1; part <= PARTS; part += 1) {
      const changes = await measureStep(session, pair, `${name}, part ${part} of ${PARTS}`, () =>
        reach((messages * part) / PARTS),
      );
      if (changes > 0) fail(pair, 'a server has changed its state');
    }
  };

  await withLoad(active, { ...SHAPE, backlog: messages }, ({ counts }, waitUntil) =>
    inParts('fill', (count) => waitUntil(() => counts.accepted >= count)),
  );
  await withLoad(active, STEADY, async ({ counts }, waitUntil) => {
    await waitUntil(() => counts.accepted >= 1_000);
    await measureStep(session, pair, 'fail over', async () => {
      const standby = pair.server(passive);
      pair.server(active).kill('SIGKILL');
      await standby.line(/switched to STANDALONE/, standby.lines.length);
    });
  });
  await pair.server(active).ended;
  await withLoad(passive, STEADY, async ({ counts }, waitUntil) => {
    await rm(pair.storePath(active), { recursive: true });
    pair.start(active);
    await measureStep(session, pair, 'copy to an empty standby', () => pair.waitUntilProtected(COPY_MS_MAX));
    const { accepted } = counts;
    await waitUntil(() => counts.accepted > accepted);
  });
  await withLoad(passive, { ...SHAPE, isPaced: true }, async ({ counts }, waitUntil) => {
    await inParts('drain', (count) => waitUntil(() => counts.received >= count));
    // Each connection numbers its messages from 0, which counts as one message out of order.
    await waitUntil(() => counts.received >= earlier.accepted);
    if (counts.outOfOrder > earlier.connections) fail(pair, 'messages are missing or out of order');
  });
}

/** Reports a step, and returns how often the servers changed their states. */
async function measureStep(
  session: Session,
  pair: PairUnderTest,
  name: string,
  step: () => Promise<unknown>,
): Promise<number> {
  session.progress(name);
  const countStates = (): number => SERVERS.flatMap((server) => pair.server(server).states()).length;
  const [startedAt, statesBefore, peaks] = [performance.now(), countStates(), { primary: 0, secondary: 0 }];
  const sample = (): void => {
    for (const server of SERVERS)
      peaks[server] = Math.max(peaks[server], memoryMiB(pair.server(server).pid, 'RssAnon'));
  };
  const timer = setInterval(sample, 200);
  await step().finally(() => clearInterval(timer));
  sample();
  const changes = countStates() - statesBefore;
  session.report.add(name, {
    figures: { took: (performance.now() - startedAt) / 1000, ...peaks, 'state changes': changes },
  });
  return changes;
}

function fail(pair: PairUnderTest, why: string): never {
  throw new Error(`${why}\n${pair.transcript()}`);
}
