/** Measures whether work grows with consumers and messages that have nothing to do with it. */
import { join } from 'node:path';
import { ClientProcess } from '../../../test/support/processes/client-process.ts';
import { newPairSettings } from '../../../test/support/processes/releases.ts';
import type { Bench } from '../bench.ts';
import { startedAmqpPair } from '../brokers.ts';
import { ACTIVEMQ_JARS } from '../jms/shapes.ts';
import { watch } from '../processes.ts';
import type { Sample } from '../report.ts';
import type { Point, Session } from '../session.ts';
import { quantile } from '../statistics.ts';

/** As in JmsBystanders.java. */
const JOBS = 5;
const REPLY_KINDS = [
  { kind: 'temporary', title: 'temporary queues' },
  { kind: 'selector', title: 'one reply queue' },
];
const LIMITS = [
  'autoQueues.temporaryMax=100000',
  'mqtt.subscriptionsMax=100000',
  'queues.jobs.messagesMax=1000000000',
  'queues.jobs.sizeMax=1024 GiB',
];

export const bystanders: Bench = {
  name: 'bystanders',
  question: 'Do idle consumers slow down a request, and does a backlog keep a selector from its jobs?',
  setup:
    'ActiveMQ’s client, persistent messages of 200 B, and a new pair for each point. It needs a JDK. A request opens a consumer for its reply, and closes it afterwards. The idle consumers were opened in the same way, but never closed, 3,000 on each connection. Each has its own temporary queue, or its own `JMSCorrelationID` as the selector on one reply queue. In the points `backlog`, five jobs are behind messages that their selector does not match. Each consumer takes one job or waits for a second, and is then replaced, as with Spring and a transaction manager.',
  unit: 'ms for a request with its reply; ms until the first and the last job, or none if it did not arrive',
  columns: { 'request p50': 'ms', 'request p99': 'ms', jobs: '', 'first job': 'ms', 'all jobs': 'ms' },
  needsBuild: true,
  takesOthers: false,
  runs: 3,
  options: {
    consumers: {
      default: '3000',
      text: 'number of idle consumers; other points have none, and ten times that',
    },
    messages: { default: '200000', text: 'size of the backlog; another point has ten times that' },
    seconds: { default: '8', text: 'measured seconds of requests, after as many of warm-up' },
    patience: { default: '60', text: 'longest wait for the jobs, in seconds' },
  },
  async run(session) {
    const consumers = session.either(session.number('consumers'), 30);
    const messages = session.either(session.number('messages'), 1_000);
    await session.alternate([
      ...REPLY_KINDS.flatMap(({ kind, title }) =>
        [0, consumers, 10 * consumers].map((idle) => requestPoint(session, kind, title, idle)),
      ),
      ...[messages, 10 * messages].map((backlog) => backlogPoint(session, backlog)),
    ]);
  },
};

const requestPoint = (session: Session, kind: string, title: string, idle: number): Point => ({
  name: `request, ${title}: ${idle} idle consumers`,
  measure: () =>
    measure(session, [kind, idle, session.either(session.number('seconds'), 1)], (ms) => ({
      'request p50': quantile(ms, 0.5),
      'request p99': quantile(ms, 0.99),
    })),
});

const backlogPoint = (session: Session, backlog: number): Point => ({
  name: `backlog: ${backlog} messages`,
  measure: () =>
    measure(session, ['backlog', backlog, session.number('patience')], (ms) => ({
      jobs: ms.length,
      'first job': ms[0] ?? NaN,
      'all jobs': ms[JOBS - 1] ?? NaN,
    })),
});

async function measure(
  session: Session,
  args: readonly (string | number)[],
  figuresOf: (timesMs: number[]) => Sample['figures'],
): Promise<Sample> {
  try {
    const pair = await startedAmqpPair(
      session,
      [...(await newPairSettings(session.program)), ...LIMITS],
      true,
    );
    const source = join(import.meta.dirname, '../jms/JmsBystanders.java');
    const program = new ClientProcess(
      ['java', '-cp', ACTIVEMQ_JARS, source, `tcp://127.0.0.1:${pair.openWirePort}`, ...args.map(String)],
      {},
      (end) => session.closeLater(end),
    );
    await program.waitForLine('measuring');
    const cost = watch(await pair.roles());
    await program.waitForLine('measured');
    const timesMs = JSON.parse(program.lines.at(-1)?.slice('measured'.length) ?? '') as number[];
    return { figures: figuresOf(timesMs), processes: cost() };
  } finally {
    await session.clear();
  }
}
