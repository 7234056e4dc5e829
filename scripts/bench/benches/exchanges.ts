/** Measures what a program for RabbitMQ gets from the pair and from RabbitMQ, with the same client. */
import { connect, type ChannelModel, type ConfirmChannel } from 'amqplib';
import { otherServer, SERVERS } from '../../../src/base/index.ts';
import type { Bench } from '../bench.ts';
import { startedAmqpPair, type Subject } from '../brokers.ts';
import { withEachPeer } from '../peers.ts';
import { watch } from '../processes.ts';
import type { Sample } from '../report.ts';
import { sleep, type Point, type Session } from '../session.ts';

const SHAPES = [
  { publishers: 16, window: 64, bindings: 0 },
  { publishers: 16, window: 1, bindings: 0 },
  { publishers: 1, window: 1, bindings: 0 },
  { publishers: 16, window: 64, bindings: 10 },
  { publishers: 16, window: 64, bindings: 10_000 },
] as const;
const BODY = Buffer.alloc(256, 'x');
const [PREFETCH, RETRY_MS, BEFORE_KILL_MS] = [256, 10, 1_500];

type Shape = (typeof SHAPES)[number];
type QueueType = 'classic' | 'quorum';

export const exchanges: Bench = {
  name: 'exchanges',
  question:
    'How many confirmed messages per second does a program for RabbitMQ get, and how long does it wait after kill -9?',
  setup:
    'AMQP 0-9-1 with amqplib, confirms and persistent messages of 256 B. A name such as 16×64 means 16 publishers with up to 64 unconfirmed messages each. Each has a queue with a consumer that acknowledges. With bindings, they publish to one topic exchange, in which one pattern matches each message. For the wait, one publisher tries all servers in turn, and the one that it has declared its queue on is killed.',
  unit: 'messages per second that were confirmed and consumed; ms between two confirms',
  columns: { confirmed: '/s', gap: 'ms' },
  needsBuild: true,
  takesOthers: true,
  runs: 5,
  options: { seconds: { default: '5', text: 'seconds of traffic in each run' } },
  async run(session) {
    const started = await startedAmqpPair(session);
    const { pair, amqpPort = 0 } = started;
    await session.warmedUp(points(session, started, 'classic', ''));
    const killActive = async (): Promise<Sample> => {
      const { active } = await pair.waitUntilProtected();
      const ports = [active, otherServer(active)].map(
        (name) => amqpPort + SERVERS.indexOf(name) - SERVERS.indexOf(started.active),
      );
      const sample = await gapAfter(ports, async () => pair.server(active).kill('SIGKILL'));
      await pair.server(active).ended;
      pair.start(active);
      return sample;
    };
    await session.alternate([{ name: 'kill -9', measure: killActive }]);
    await withEachPeer(session, async (peer) => {
      const ports = peer.endpoints.map((_, n) => (peer.amqpPort ?? 0) + n);
      // Its MQTT listener is ready first.
      await pair.until(
        'an AMQP listener',
        () =>
          open(ports[0] ?? 0).then(
            ([connection]) => connection.close().then(() => true),
            () => null,
          ),
        60_000,
      );
      const killFirst = (): Promise<Sample> =>
        peer.run('start').then(() => gapAfter(ports, () => peer.run('kill')));
      await session.warmedUp(points(session, peer, 'quorum', `, ${peer.name} quorum`));
      // A classic queue has only one copy, also in a cluster.
      await (ports.length > 1
        ? session.alternate([{ name: `kill -9, ${peer.name}`, measure: killFirst }])
        : session.warmedUp(points(session, peer, 'classic', `, ${peer.name} classic`)));
    });
  },
};

async function open(port: number): Promise<[ChannelModel, ConfirmChannel]> {
  const connection = await connect(`amqp://127.0.0.1:${port}`, { noDelay: true });
  connection.on('error', () => undefined);
  return [connection, await connection.createConfirmChannel()];
}

const confirmed = (channel: ConfirmChannel, exchange: string, key: string): Promise<void> =>
  new Promise((resolve, reject) => {
    channel.publish(exchange, key, BODY, { persistent: true }, (failure: Error | null) =>
      failure ? reject(failure) : resolve(),
    );
  });

function points(session: Session, subject: Subject, type: QueueType, suffix: string): Point[] {
  return SHAPES.map((shape) => {
    const name = `${shape.publishers}×${shape.window}${shape.bindings > 0 ? ` with ${shape.bindings} bindings` : ''}${suffix}`;
    let declared: Promise<void> | null = null;
    const measure = (): Promise<Sample> =>
      (declared ??= declare(subject, shape, type)).then(() => throughput(session, subject, shape, type));
    return { name, measure };
  });
}

const routeOf = ({ bindings }: Shape, type: QueueType, n: number): [exchange: string, key: string] =>
  bindings === 0 ? ['', `${type}-${n}`] : [`${type}-${bindings}`, `site${n % SHAPES[3].bindings}.order.new`];

async function declare({ amqpPort = 0 }: Subject, shape: Shape, type: QueueType): Promise<void> {
  const [[connection, channel], [exchange]] = [await open(amqpPort), routeOf(shape, type, 0)];
  for (let n = 0; n < shape.publishers; n += 1)
    await channel.assertQueue(`${type}-${n}`, { arguments: { 'x-queue-type': type } });
  if (exchange !== '') await channel.assertExchange(exchange, 'topic');
  for (let n = 0; n < shape.bindings; n += 1)
    await channel.bindQueue(`${type}-${n % shape.publishers}`, exchange, `site${n}.*.#`);
  await connection.close();
}

async function throughput(
  session: Session,
  subject: Subject,
  shape: Shape,
  type: QueueType,
): Promise<Sample> {
  const opened = (): Promise<[ChannelModel, ConfirmChannel][]> =>
    Promise.all(Array.from({ length: shape.publishers }, () => open(subject.amqpPort ?? 0)));
  const [publishers, consumers] = [await opened(), await opened()];
  let [messages, consumed] = [0, 0];
  for (const [n, [, channel]] of consumers.entries()) {
    await channel.prefetch(PREFETCH);
    await channel.consume(`${type}-${n}`, (message) => {
      if (message !== null) channel.ack(message);
      consumed += 1;
    });
  }
  const [cost, startedAt] = [watch(await subject.roles()), performance.now()];
  const endAt = startedAt + 1_000 * session.either(session.number('seconds'), 0.2);
  const publish = async (channel: ConfirmChannel, n: number): Promise<void> => {
    for (; performance.now() < endAt; messages += 1) await confirmed(channel, ...routeOf(shape, type, n));
  };
  await Promise.all(
    publishers.flatMap(([, channel], n) => Array.from({ length: shape.window }, () => publish(channel, n))),
  );
  const isConsumed = (): boolean => consumed >= messages;
  while (!isConsumed()) await sleep(1);
  const [seconds, processes] = [(performance.now() - startedAt) / 1_000, cost()];
  await Promise.all(
    [...publishers, ...consumers].map(([connection, channel]) =>
      channel.close().then(() => connection.close()),
    ),
  );
  return { figures: { confirmed: messages / seconds }, processes, messages };
}

/** Returns the longest time between two confirms, until the first one from another server. */
async function gapAfter(ports: readonly number[], kill: () => Promise<unknown>): Promise<Sample> {
  const queue = `gap-${Date.now()}`;
  const [, first] = await open(ports[0] ?? 0);
  await first.assertQueue(queue, { arguments: { 'x-queue-type': 'quorum' } });
  const killed = sleep(BEFORE_KILL_MS).then(kill);
  let confirmedAt = 0;
  while (
    await confirmed(first, '', queue).then(
      () => true,
      () => false,
    )
  )
    confirmedAt = performance.now();
  const sendOne = async (port: number): Promise<number> => {
    const [connection, channel] = await open(port);
    return confirmed(channel, '', queue)
      .then(() => performance.now())
      .finally(() => connection.close());
  };
  for (let n = 1; ; n += 1) {
    const at = await sendOne(ports[n % ports.length] ?? 0).catch(() => sleep(RETRY_MS));
    if (typeof at === 'number') return killed.then(() => ({ figures: { gap: at - confirmedAt } }));
  }
}
