/** Measures what publishers notice while a forward sends a long backlog. */
import { spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { constants, setPriority } from 'node:os';
import { join } from 'node:path';
import { otherServer, type ServerName } from '../../../src/base/index.ts';
import type { ForwardReport } from '../../../src/core/verdict/index.ts';
import { freePort } from '../../../test/support/free-ports.ts';
import type { PairUnderTest } from '../../../test/support/processes/pair.ts';
import type { Bench } from '../bench.ts';
import { endpointsFrom, unstartedPair } from '../brokers.ts';
import { isLossless, startLoad, type RunningLoad } from '../load.ts';
import { publishAll } from '../mqtt-load.ts';
import { memoryMiB } from '../processes.ts';
import type { Sample } from '../report.ts';
import { sleep, type Session } from '../session.ts';

const FILLERS = 4;
const IN_FLIGHT = 1_000;
/** The forward connects in this time, which is not measured. */
const SETTLING_SECONDS = 1;
/** Short turns expose both pairs to similar noise. Each still includes a regular checkpoint. */
const MEASURED_SECONDS = 5;
/** A pair writes its last checkpoint in this time, before the other one is measured. */
const REST_MS = 5_200;
const STARTED_RUNS_MAX = 3;
/** Memory is measured in this turn after a restart. */
const STARTED_TURNS = 5;

type Order = 'pause' | 'resume';

export const forward: Bench = {
  name: 'forward',
  question:
    'What do publishers notice while a forward sends a long backlog, and how much memory does that take?',
  setup:
    'Two pairs forward everything to a Mosquitto, with QoS 1 and 1,000 messages in flight. One of them is paused while its queue is filled, and is then restarted. Then the pairs are measured in turns, for 5 s each, while the other is idle. Each pair has its own clients, which stay connected. During a turn, each client publishes one message of 256 B per second. The backlog is only sent in its turns. Memory depends on the time since the last major garbage collection. So it is also measured after a restart and half a minute of traffic. At the end, the rest of the backlog is sent without clients. Mosquitto has the lowest priority, because it would run on another machine. Memory is the anonymous memory of the active server.',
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
  runs: 31,
  options: {
    messages: { default: '10000000', text: 'number of messages in the backlog' },
    clients: { default: '2000', text: 'number of clients that publish' },
  },
  async run(session) {
    const to = `mqtt://127.0.0.1:${await mosquitto(session)}`;
    const withBacklog = await ForwardingPair.started(session, 'backlog', to);
    await withBacklog.order('pause');
    session.progress('filling the queue');
    const count = session.either(session.number('messages'), 50_000);
    session.report.add('filling at full speed', await withBacklog.filled(count));
    // A real backlog grows for hours. The memory that this flood has needed must not count for it.
    await withBacklog.restart('paused');
    const withoutBacklog = await ForwardingPair.started(session, 'live', to);
    const rest = (): Promise<void> => sleep(session.either(REST_MS, 0));
    await session.warmedUp([
      { name: 'no backlog', measure: () => withoutBacklog.withClients().finally(rest) },
      { name: 'backlog, sending', measure: () => withBacklog.withClients('resumed').finally(rest) },
    ]);
    await session.alternate(
      [
        {
          name: 'restarted without',
          measure: () => withoutBacklog.afterRestart('runs'),
        },
        {
          name: 'restarted with a backlog',
          measure: () => withBacklog.afterRestart('paused'),
        },
      ],
      Math.min(session.options.runs, STARTED_RUNS_MAX),
    );
    for (const pair of [withBacklog, withoutBacklog]) await pair.disconnect();
    await withBacklog.order('resume');
    session.report.add('the rest, without clients', await withBacklog.emptied());
    await withoutBacklog.emptied();
    for (const pair of [withBacklog, withoutBacklog]) await pair.checkSent();
  },
};

/** A pair that forwards everything. */
class ForwardingPair {
  readonly #session: Session;
  readonly #pair: PairUnderTest;
  /** The name of the forward. */
  readonly #name: string;
  #active: ServerName = 'primary';
  #clients: RunningLoad | null = null;
  /** Called when the measured time of a turn begins, and when it ends. */
  #marked = (): void => undefined;
  #acknowledged = 0;
  #sentBeforeRestart = 0;

  private constructor(session: Session, pair: PairUnderTest, name: string) {
    this.#session = session;
    this.#pair = pair;
    this.#name = name;
  }

  static async started(session: Session, name: string, to: string): Promise<ForwardingPair> {
    const forwards = { [name]: { from: '#', to, inFlightMax: IN_FLIGHT } };
    const { pair } = await unstartedPair(session, [`forwards=${JSON.stringify(forwards)}`]);
    const started = new ForwardingPair(session, pair, name);
    await started.#start('runs');
    return started;
  }

  /** The forward must be paused, or have nothing more to send. */
  async restart(state: 'paused' | 'runs'): Promise<void> {
    await this.disconnect();
    if (state === 'runs') await this.emptied();
    this.#sentBeforeRestart = (await this.sight()).sent;
    for (const name of [otherServer(this.#active), this.#active]) {
      const server = this.#pair.server(name);
      server.kill('SIGTERM');
      await server.ended;
    }
    await this.#start(state);
  }

  order(type: Order): Promise<unknown> {
    return this.#pair.client(this.#active).post('/forwards', { type, name: this.#name, why: 'a benchmark' });
  }

  async sight(): Promise<ForwardReport> {
    const [found] = (await this.#pair.client(this.#active).status())?.forwards ?? [];
    if (found === undefined || found.state === 'stands by')
      throw new Error(`a failover\n${this.#pair.transcript()}`);
    return { ...found, sent: this.#sentBeforeRestart + found.sent };
  }

  filled(count: number): Promise<Sample> {
    const fill = { topic: 'night', size: 256, count: Math.ceil(count / FILLERS), window: 500 };
    const filler = (): Promise<void> =>
      publishAll(this.#pair.ports[this.#active].mqtt, fill, (more) => (this.#acknowledged += more));
    return this.#watched(async (mark) => {
      mark();
      await Promise.all(Array.from({ length: FILLERS }, filler));
      mark();
      return {};
    });
  }

  /** Measures one turn. `resumed`: the forward is paused before and after. */
  async withClients(forward?: 'resumed'): Promise<Sample> {
    const clients = this.#clients ?? (await this.#connect());
    return this.#watched(async (mark) => {
      this.#marked = mark;
      if (forward === 'resumed') await this.order('resume');
      const { ackMs } = await clients.turn().finally(() => forward === 'resumed' && this.order('pause'));
      return { 'ack p50': ackMs.p50, 'ack p99': ackMs.p99 };
    });
  }

  async afterRestart(state: 'paused' | 'runs'): Promise<Sample> {
    await this.restart(state);
    const turn = (): Promise<Sample> => this.withClients(state === 'paused' ? 'resumed' : undefined);
    for (let n = 1; n < this.#session.either(STARTED_TURNS, 1); n += 1) await turn();
    const { memory = NaN } = (await turn()).figures;
    return { figures: { memory } };
  }

  async disconnect(): Promise<void> {
    if (this.#clients === null) return;
    const found = await this.#clients.finish();
    this.#clients = null;
    if (!isLossless(found)) process.exitCode = 1;
    this.#acknowledged += found.acked;
  }

  emptied(): Promise<Sample> {
    return this.#watched(async (mark) => {
      mark();
      while ((await this.sight()).waiting > 0) await sleep(500);
      mark();
      return {};
    });
  }

  /** The queue must be empty. */
  async checkSent(): Promise<void> {
    const { sent, dropped, aside } = await this.sight();
    this.#session.progress(
      `${this.#name}: ${this.#acknowledged} acknowledged, ${sent} confirmed by Mosquitto`,
    );
    if (sent < this.#acknowledged || dropped + aside > 0) process.exitCode = 1;
  }

  async #connect(): Promise<RunningLoad> {
    const session = this.#session;
    const count = session.either(session.number('clients'), 100);
    const traffic = {
      endpoints: endpointsFrom(this.#pair, this.#active),
      publishers: count,
      subscribers: 0,
      rate: count,
      seconds: session.either(MEASURED_SECONDS, 1),
      more: ['--turns', '--open', '--warmup', session.either(SETTLING_SECONDS, 0)],
    };
    this.#marked = () => undefined;
    this.#clients = startLoad(session, traffic, () => this.#marked());
    // This turn is not measured, because the connections are still new.
    await this.#clients.turn();
    return this.#clients;
  }

  async #start(state: ForwardReport['state']): Promise<void> {
    this.#active = (await this.#pair.startBoth()).active;
    await this.#pair.until('the forward', async () =>
      (await this.sight().catch(() => null))?.state === state ? true : null,
    );
  }

  /** `work` calls `mark` when the measured time begins, and when it ends. */
  async #watched(work: (mark: () => void) => Promise<Sample['figures']>): Promise<Sample> {
    const { pid } = this.#pair.server(this.#active);
    let memory = 0;
    const timer = setInterval(() => (memory = Math.max(memory, memoryMiB(pid, 'RssAnon'))), 200);
    const marks: Promise<ForwardReport & { at: number }>[] = [];
    const mark = (): void =>
      void marks.push(this.sight().then((found) => ({ ...found, at: performance.now() })));
    const figures = await work(mark).finally(() => clearInterval(timer));
    const [first, last] = await Promise.all(marks);
    if (first === undefined || last === undefined) throw new Error('the measured time was not marked');
    const forwarded = ((last.sent - first.sent) * 1000) / (last.at - first.at);
    return { figures: { ...figures, forwarded, queued: last.waiting, memory } };
  }
}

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
