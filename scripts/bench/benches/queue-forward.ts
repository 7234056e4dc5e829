/** Measures a forward from a queue of one pair to a queue of another, over a line with a delay. */
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { freePort } from '../../../test/support/free-ports.ts';
import { withAmqpLoad } from '../amqp-sockets.ts';
import type { Bench } from '../bench.ts';
import { startedAmqpPair } from '../brokers.ts';
import { watch } from '../processes.ts';
import type { Sample } from '../report.ts';
import type { Session } from '../session.ts';

const [QUEUE, FORWARD] = ['ORDERS', 'office'] as const;
const TIMEOUT_MS = 600_000;

export const queueForward: Bench = {
  name: 'queue-forward',
  question: 'How many messages per second does a queue send to a pair at another site?',
  setup:
    'Two pairs run on this machine, and a relay between them delays the bytes of each direction. It loses nothing and has no limit of bandwidth. A JMS producer fills a queue, either while its forward is paused or while it runs. The time ends when the other pair has confirmed all messages.',
  unit: 'messages per second; CPU seconds per 100,000 messages; MiB',
  columns: { forwarded: '/s' },
  needsBuild: true,
  takesOthers: false,
  runs: 3,
  options: {
    'round-trip': { default: '50', text: 'round trip of the line, in ms' },
    messages: { default: '100000', text: 'messages in each run' },
    payload: { default: '1024', text: 'bytes in the body of each message' },
  },
  run: (session) =>
    session.alternate(
      (['backlog', 'live'] as const).map((kind) => ({
        name: `${kind}: ${session.number('payload')} B, round trip ${session.number('round-trip')} ms`,
        measure: () => measure(session, kind).finally(() => session.clear()),
      })),
    ),
};

async function measure(session: Session, kind: 'backlog' | 'live'): Promise<Sample> {
  const messages = session.either(session.number('messages'), 2_000);
  const queues = `queues=${JSON.stringify({ [QUEUE]: { from: [] } })}`;
  const office = await startedAmqpPair(session, [queues]);
  const to = `amqp://127.0.0.1:${await delayingRelay(session, office.amqpPort ?? 0)}`;
  const forwards = `forwards=${JSON.stringify({ [FORWARD]: { from: `$queue/${QUEUE}`, to } })}`;
  const branch = await startedAmqpPair(session, [queues, forwards]);
  const [sender, receiver] = [branch.pair.client(branch.active), office.pair.client(office.active)];
  const lengthAt = async (client: typeof sender): Promise<number | undefined> =>
    (await client.get('/declared-queues')).queues.find(({ name }) => name === QUEUE)?.messages;
  const command = (type: 'pause' | 'resume'): Promise<unknown> =>
    sender.post('/forwards', { type, name: FORWARD, why: 'a benchmark' });
  const shape = {
    producers: 1,
    window: 256,
    payload: session.number('payload'),
    batch: null,
    backlog: messages,
  };
  const fill = (): Promise<boolean> =>
    withAmqpLoad(
      branch.amqpPort ?? 0,
      shape,
      () => `queue://${QUEUE}`,
      (load, waitUntil) => waitUntil(() => load.counts.accepted === messages),
    );
  // A forward that has not started refuses a pause.
  await branch.pair.until(
    'a running forward',
    async () => (await sender.get('/forwards')).forwards[0]?.state === 'runs' || null,
  );
  if (kind === 'backlog') await command('pause').then(fill);
  if ((await lengthAt(receiver)) !== 0) throw new Error('the paused forward has sent messages');
  const cost = watch({
    sender: [branch.pair.server(branch.active).pid],
    receiver: [office.pair.server(office.active).pid],
  });
  const startedAt = performance.now();
  await (kind === 'backlog' ? command('resume') : fill());
  await branch.pair.until(
    'an empty queue',
    async () => ((await lengthAt(sender)) === 0 ? true : null),
    TIMEOUT_MS,
  );
  const [seconds, processes] = [(performance.now() - startedAt) / 1_000, cost()];
  const arrived = await lengthAt(receiver);
  if (arrived !== messages) throw new Error(`${arrived} of ${messages} messages have arrived`);
  return { figures: { forwarded: messages / seconds }, processes, messages };
}

/** Returns its port. */
async function delayingRelay(session: Session, remotePort: number): Promise<number> {
  const delayMs = session.number('round-trip') / 2;
  const pass = (from: Socket, to: Socket): void => {
    from.on('data', (bytes) => setTimeout(() => to.write(bytes), delayMs));
    from.on('close', () => setTimeout(() => to.destroy(), delayMs)).on('error', () => undefined);
  };
  const relay = createServer({ noDelay: true }, (near) => {
    const remote = connect({ host: '127.0.0.1', port: remotePort, noDelay: true });
    pass(near, remote);
    pass(remote, near);
  });
  const port = await freePort();
  await once(relay.listen(port, '127.0.0.1'), 'listening');
  session.closeLater(() => void relay.close());
  return port;
}
