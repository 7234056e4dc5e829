/** Measures what a large pair costs while it is idle, and what its commands, reports and new clients cost. */
import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { ARCHIVE, lockstep, startedArchive, succeed } from '../archive-process.ts';
import type { Bench } from '../bench.ts';
import { startedPair } from '../brokers.ts';
import { CommandPoints } from '../command-points.ts';
import { shapesProgram } from '../jms/shapes.ts';
import { declarationsFile, largePair, type LargePair } from '../large-pair.ts';
import type { Sample } from '../report.ts';
import { ROUND_TRIPS } from '../round-trips.ts';
import { sleep, type Point, type Session } from '../session.ts';

/** The slowest monitors poll once in this time. */
const IDLE_MS = 20_000;
const CLIENTS = 100;
const PATHS = '/status /problems /events /history /clients /user-traffic /declared-queues /profile'.split(
  ' ',
);
const SWITCHOVER = 'the longest purge during a switchover of an empty pair';
const SWITCHOVER_CODES = ['LS_ACCESS_ELSEWHERE', 'LS_ACCESS_UNCONFIRMED'];
const PURGE = { type: 'purge', name: 'purged' } as const;
const CALLERS = 16;

export const commands: Bench = {
  name: 'commands',
  question: 'What does a large pair cost while it is idle, and how long do its commands and reports take?',
  setup:
    'A pair has 10,000 queues with one message each, 100,000 durable MQTT sessions that are offline, and one queue with a million AMQP messages of 256 B. `server` is the CPU time of the active server, and `command` that of `lockstep`. `wait` is the longest time for a small request meanwhile. The requests accept gzip, as Prometheus and browsers do. `--all` adds the commands that change many messages, an exchange with ten bindings for each queue, an archive, and clients of each protocol. One after the other, each client connects and sends a message.',
  unit: 'seconds; per cent of a core; kB on the wire',
  columns: { time: 's', server: 's', command: 's', core: '%', answer: 'kB', wait: 'ms' },
  needsBuild: true,
  takesOthers: false,
  runs: 3,
  options: {
    queues: { default: '10000', text: 'number of queues with one message' },
    sessions: { default: '100000', text: 'number of MQTT sessions' },
    messages: { default: '1000000', text: 'number of messages in the long queue' },
  },
  async run(session) {
    const { isAll } = session.options;
    const large = await largePair(session, isAll ? [ARCHIVE] : []);
    const points = await CommandPoints.of(large.pair, large.active);
    const idle = (): Promise<void> => sleep(session.either(IDLE_MS, 100));
    // The last checkpoint, and the collection of the garbage.
    if (session.isWanted('idle')) await idle();
    await session.alternate([points.timed('idle', idle)]);
    await session.alternate([
      points.command('status'),
      points.command('queue list'),
      points.command('queue pause small.7'),
      points.command('queue find small.* --text', 'number 7.'),
      points.command('queue find long --id none'),
      points.command('queue find long --anywhere none'),
      points.timed('queue export long', () => points.run('queue export long --file', newFile(large))),
      ...['/metrics', '/pair', '/declared-queues?search=small.77'].map((path) => points.request(path)),
    ]);
    if (isAll) {
      await session.alternate([
        ...PATHS.map((path) => points.request(path)),
        ...clientPoints(session, large, points),
        ...exchangePoints(session, large, points),
      ]);
      await session.alternate(await archivePoints(session, large, points));
      await session.alternate(await changePoints(large, points));
    }
    await session.clear();
    await session.alternate([{ name: SWITCHOVER, measure: () => duringSwitchover(session) }]);
  },
};

const newFile = ({ pair }: LargePair): string => join(pair.home, randomUUID());

function clientPoints(session: Session, { portOf }: LargePair, points: CommandPoints): Point[] {
  let openWire: ReturnType<typeof shapesProgram> | undefined;
  return [
    ...ROUND_TRIPS.map(({ protocol, listener, run }) =>
      points.timed(`${CLIENTS} clients of ${protocol}`, async () => {
        for (let n = 0; n < CLIENTS; n += 1) await run(portOf(listener), randomUUID());
      }),
    ),
    {
      name: `${CLIENTS} clients of OpenWire`,
      measure: async () => {
        openWire ??= shapesProgram(session, `tcp://127.0.0.1:${portOf('openwire')}`);
        return { figures: { time: CLIENTS / (await openWire('connection-per-send', 1)) } };
      },
    },
  ];
}

const exchangePoints = (session: Session, large: LargePair, points: CommandPoints): Point[] => [
  points.command('exchange add', declarationsFile(session, large)),
  points.command('exchange show sites'),
  points.command('exchange route sites site7.order.new'),
  points.withWait(points.command('exchange delete sites --yes')),
];

/** The archive stays, as it would for the later commands of its users. */
async function archivePoints(session: Session, large: LargePair, points: CommandPoints): Promise<Point[]> {
  const { directory, untilCurrent } = await startedArchive(session, large.pair);
  const since = new Date().toISOString();
  await points.run('queue create archived');
  await points.run('queue copy long --to archived --all --yes');
  await points.run('queue purge archived --yes');
  await untilCurrent();
  const onArchive = (line: string, more = (): string[] => []): Point =>
    points.timed(line, () =>
      succeed(lockstep(large.pair, ...line.split(' '), '--directory', directory, ...more())),
    );
  return [
    onArchive('archive status'),
    onArchive('archive trace --text none'),
    onArchive('archive replay archived', () => ['--since', since, '--output', newFile(large)]),
    onArchive('archive backup', () => ['--output', newFile(large)]),
    onArchive('archive verify'),
  ];
}

async function changePoints(large: LargePair, points: CommandPoints): Promise<Point[]> {
  const exported = newFile(large);
  await points.run('queue export long --file', exported);
  for (const name of ['copied', 'moved']) await points.run(`queue create ${name}`);
  return [
    points.command('queue copy long --to copied --all --yes'),
    points.command('queue move copied --to moved --all --yes'),
    points.command('queue remove moved --selector JMSPriority=4 --yes'),
    points.command('queue import moved', exported),
    points.command('queue purge moved --yes'),
    points.timed('as many messages from AMQP producers', () => large.send('moved')),
    points.timed('queue purge of those', () => points.run('queue purge moved --yes')),
    points.timed('backup', () => points.run('backup --output', newFile(large))),
  ];
}

/** Several callers repeat a purge without a pause, so that some of them meet the end of the active server's claim. */
async function duringSwitchover(session: Session): Promise<Sample> {
  const { pair, active, end } = await startedPair(session);
  const client = pair.client(active);
  await succeed(pair.run('queue create purged --yes --on', active));
  let [isOver, time] = [false, 0];
  const repeat = async (): Promise<void> => {
    while (!isOver) {
      const startedAt = performance.now();
      const result = await client.post('/declared-queues', PURGE, { timeoutMs: 200_000 });
      time = Math.max(time, (performance.now() - startedAt) / 1_000);
      if (result.kind !== 'done' && !SWITCHOVER_CODES.includes(result.code)) throw new Error(result.why);
    }
  };
  const switchover = succeed(pair.run('switchover', active)).finally(() => (isOver = true));
  await Promise.all([switchover, ...Array.from({ length: CALLERS }, repeat)]);
  await end();
  return { figures: { time } };
}
