/** Measures what publishers notice while a forward sends a long backlog. */
import { spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { constants, setPriority } from 'node:os';
import { join } from 'node:path';
import type { ForwardSight } from '../../../src/runtime/forwards/index.ts';
import { freePort } from '../../../test/ports.ts';
import type { Bench } from '../bench.ts';
import { endpointsFrom, unstartedPair } from '../brokers.ts';
import { isSound, startLoad, type LoadReport, type RunningLoad } from '../load.ts';
import { publishAll } from '../mqtt-load.ts';
import { memoryMiB } from '../processes.ts';
import type { Sample } from '../report.ts';
import { after, type Point, type Session } from '../session.ts';

const FILLERS = 4;
const IN_FLIGHT = 1_000;
const DAY_SECONDS = 86_400;
/** Not measured, because the connections are still new. */
const SETTLING_SECONDS = 3;
/** Share of the clients that are measured. They connect for each run, while the others stay as in a plant. */
const MEASURED_PART = 1 / 5;

export const forward: Bench = {
  name: 'forward',
  question:
    'What do publishers notice while a forward sends a long backlog, and how much memory does that take?',
  setup:
    'A pair forwards everything to a Mosquitto, with QoS 1 and 1,000 messages in flight. Each client publishes one message of 256 B per second. A fifth of them connect for each run and are measured, and the others stay connected. They are measured without a backlog first. Then the forward is paused and its queue is filled, and both servers are restarted. Then they are measured in turns while it is paused and while it sends, for 20 s each. At the end, it sends the rest without them. Mosquitto has the lowest priority, because it would run on another machine. Memory is the anonymous memory of the active server.',
  unit: 'ms, messages per second, MiB',
  columns: {
    'ack p50': 'ms',
    'ack p99': 'ms',
    forwarded: '1/s',
    queued: 'at the end',
    memory: 'MiB at most',
  },
  needsBuild: true,
  takesOthers: false,
  runs: 5,
  aims: [{ point: 'backlog, sending', figure: 'ack p99', max: 1.1, times: 'no backlog' }],
  options: {
    messages: { default: '10000000', text: 'number of messages in the backlog' },
    clients: { default: '2000', text: 'number of clients that publish' },
  },
  async run(session) {
    const office = { from: '#', to: `mqtt://127.0.0.1:${await mosquitto(session)}`, inFlightMax: IN_FLIGHT };
    const { pair } = await unstartedPair(session, [`forwards=${JSON.stringify({ office })}`]);
    let { active, passive } = await pair.startBoth();
    const order = (type: 'pause' | 'resume'): Promise<unknown> =>
      pair.client(active).post('/forwards', { type, name: 'office', why: 'a benchmark' });
    const sight = async (): Promise<ForwardSight> => {
      const [found] = (await pair.client(active).status())?.forwards ?? [];
      if (found === undefined || found.state === 'stands by')
        throw new Error(`a failover\n${pair.transcript()}`);
      return found;
    };
    /** `work` calls `mark` when the measured time begins, and when it ends. */
    const watched = async (work: (mark: () => void) => Promise<Sample['figures']>): Promise<Sample> => {
      let memory = 0;
      const timer = setInterval(
        () => (memory = Math.max(memory, memoryMiB(pair.server(active).pid, 'RssAnon'))),
        200,
      );
      const marks: Promise<ForwardSight & { at: number }>[] = [];
      const mark = (): void =>
        void marks.push(sight().then((found) => ({ ...found, at: performance.now() })));
      const figures = await work(mark).finally(() => clearInterval(timer));
      const [first, last] = await Promise.all(marks);
      if (first === undefined || last === undefined) throw new Error('the measured time was not marked');
      const forwarded = ((last.sent - first.sent) * 1000) / (last.at - first.at);
      return { figures: { ...figures, forwarded, queued: last.waiting, memory } };
    };
    const clients = session.either(session.number('clients'), 100);
    const measured = Math.ceil(clients * MEASURED_PART);
    let acknowledged = 0;
    const publishing = (
      count: number,
      seconds: number,
      more: readonly string[],
      marked: () => void,
    ): RunningLoad => {
      const warmup = ['--open', '--warmup', session.either(SETTLING_SECONDS, 0)];
      const traffic = {
        endpoints: endpointsFrom(pair, active),
        publishers: count,
        subscribers: 0,
        rate: count,
        seconds,
      };
      return startLoad(session, { more: [...warmup, ...more], ...traffic }, marked);
    };
    const counted = (found: LoadReport): LoadReport => {
      if (!isSound(found)) process.exitCode = 1;
      acknowledged += found.acked;
      return found;
    };
    const amongOthers = async (points: readonly Point[]): Promise<void> => {
      const names = ['--id', 'other', '--prefix', 'other'];
      const others = await new Promise<RunningLoad>((resolve, reject) => {
        const load = publishing(clients - measured, DAY_SECONDS, names, () => resolve(load));
        load.report.catch(reject);
      });
      await session.warmedUp(points);
      counted(await others.finish());
    };
    /** `orders`: for the start and the end of the measured time. The clients publish before and after it. */
    const point = (name: string, orders: readonly ('pause' | 'resume')[] = []): Point => ({
      name,
      measure: () =>
        watched(async (mark) => {
          const given: Promise<unknown>[] = [];
          const found = await publishing(measured, session.either(20, 1), [], () => {
            mark();
            const type = orders[given.length];
            if (type !== undefined) given.push(order(type));
          }).report;
          await Promise.all(given);
          const { p50, p99 } = counted(found).ackMs;
          return { 'ack p50': p50, 'ack p99': p99 };
        }),
    });

    await pair.until('the forward', async () => ((await sight()).state === 'runs' ? true : null));
    await amongOthers([point('no backlog')]);
    await order('pause');
    const count = Math.ceil(session.either(session.number('messages'), 50_000) / FILLERS);
    const fill = { topic: 'night', size: 256, count, window: 500 };
    const filled = (): Promise<void> =>
      publishAll(pair.ports[active].mqtt, fill, (more) => (acknowledged += more));
    session.tell('filling the queue');
    const filling = await watched(async (mark) => {
      mark();
      await Promise.all(Array.from({ length: FILLERS }, filled));
      mark();
      return {};
    });
    session.report.add('filling at full speed', filling);
    const before = await sight();
    // A real backlog grows for hours. The memory that this flood has needed must not count for it.
    for (const server of [passive, active].map((name) => pair.server(name))) {
      server.kill('SIGTERM');
      await server.ended;
    }
    ({ active, passive } = await pair.startBoth());
    await pair.until('the paused forward', () => sight().catch(() => null));
    await amongOthers([point('backlog, paused'), point('backlog, sending', ['resume', 'pause'])]);
    await order('resume');
    const rest = await watched(async (mark) => {
      mark();
      while ((await sight()).waiting > 0) await after(500);
      mark();
      return {};
    });
    session.report.add('the rest, without clients', rest);
    const { sent: since, dropped, aside } = await sight();
    const sent = before.sent + since;
    session.tell(`${acknowledged} acknowledged, ${sent} confirmed by Mosquitto`);
    if (sent < acknowledged || dropped + aside > 0) process.exitCode = 1;
  },
};

/** Starts a Mosquitto for the time of the session, and returns its port. */
async function mosquitto(session: Session): Promise<number> {
  const [port, file] = [await freePort(), join(session.directory, 'mosquitto.conf')];
  await writeFile(
    file,
    `listener ${port} 127.0.0.1\nallow_anonymous true\nmax_inflight_messages ${IN_FLIGHT}\n`,
  );
  const child = spawn('mosquitto', ['-c', file], { stdio: 'ignore' });
  session.closeLater(() => void child.kill('SIGKILL'));
  if (child.pid !== undefined) setPriority(child.pid, constants.priority.PRIORITY_LOW);
  return port;
}
