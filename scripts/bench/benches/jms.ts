/** Measures persistent JMS messages with the client library of each broker. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ClientProcess } from '../../../test/support/processes/client-process.ts';
import type { Bench } from '../bench.ts';
import { startedAmqpPair, type Subject } from '../brokers.ts';
import { withEachPeer } from '../peers.ts';
import { watch } from '../processes.ts';
import { measureAmqp } from '../queue-throughput.ts';
import type { Sample } from '../report.ts';
import type { Point, Session } from '../session.ts';
import { quantile } from '../statistics.ts';
import { throughput } from './throughput.ts';

const SHAPES = [null, 10].flatMap((batch) =>
  [1, 16].map((producers) => ({ producers, batch, window: 1, payload: 256 })),
);
const WARM_UP_SECONDS = 10;

type Shape = (typeof SHAPES)[number];
type Library = Readonly<{ api: 'javax' | 'jakarta'; classPath: string; factory: string; url: string }>;
type Found = Record<'seconds' | 'messages' | 'delivered' | 'lost', number> & { latenciesMs: number[] };

export const jms: Bench = {
  name: 'jms',
  question:
    'How many persistent JMS messages per second can producers send that wait for each send, or for each commit?',
  setup:
    'Each producer has its own connection and queue, with one consumer that acknowledges automatically. Messages have 256 B, and a transaction has ten. The same Java program uses Qpid JMS 2 for a pair, and with `--against activemq` the OpenWire client of Debian’s ActiveMQ, which stores on one disk. It needs a JDK, and warms up for ten seconds in each run. `without Java` sends the same traffic with the load generator for AMQP.',
  unit: 'messages per second; ms for a send, or for a whole transaction',
  columns: throughput.columns,
  needsBuild: true,
  takesOthers: true,
  runs: 3,
  options: {
    seconds: { default: '8', text: 'measured seconds of each run' },
    qpid: {
      default: 'examples/jms/target/dependency/*',
      text: 'class path of Qpid JMS 2; examples/README.md says how to get it',
    },
  },
  async run(session) {
    const pair = await startedAmqpPair(session);
    await session.alternate([
      ...javaPoints(session, pair, {
        api: 'jakarta',
        classPath: session.option('qpid'),
        factory: 'org.apache.qpid.jms.JmsConnectionFactory',
        url: `amqp://127.0.0.1:${pair.amqpPort}`,
      }),
      ...SHAPES.map((shape) => ({
        name: `pair without Java: ${nameOf(shape)}`,
        measure: () => measureAmqp(pair, shape, secondsOf(session), (n) => `amqp-${n}`),
      })),
    ]);
    await withEachPeer(session, async (peer) => {
      if (peer.openWirePort === undefined) throw new Error('this benchmark measures only ActiveMQ');
      await session.alternate(
        javaPoints(session, peer, {
          api: 'javax',
          classPath: '/usr/share/activemq/lib/*',
          factory: 'org.apache.activemq.ActiveMQConnectionFactory',
          url: `tcp://127.0.0.1:${peer.openWirePort}`,
        }),
      );
    });
  },
};

const secondsOf = (session: Session): number => session.either(session.number('seconds'), 1);

const nameOf = ({ producers, batch }: Shape): string =>
  `${producers}×${batch === null ? '1 send' : `${batch} in a transaction`}`;

function javaPoints(session: Session, subject: Subject, library: Library): Point[] {
  let command: string[] | undefined;
  return SHAPES.map((shape) => ({
    name: `${subject.name}: ${nameOf(shape)}`,
    measure: () => measureJava(session, subject, (command ??= compiled(session, library)), shape),
  }));
}

/** Returns the start of the program's command line. */
function compiled(session: Session, { api, classPath, factory, url }: Library): string[] {
  const directory = mkdtempSync(join(session.directory, 'jms-'));
  const source = readFileSync(join(import.meta.dirname, '../jms/JmsLoad.java'), 'utf8');
  writeFileSync(join(directory, 'JmsLoad.java'), source.replace('javax.jms', `${api}.jms`));
  try {
    execFileSync('javac', ['-cp', classPath, join(directory, 'JmsLoad.java')], {
      stdio: 'pipe',
      encoding: 'utf8',
    });
  } catch (cause) {
    throw new Error(`needs javac (Debian: default-jdk-headless), and ${api}.jms in ${classPath}`, { cause });
  }
  return ['java', '-cp', `${directory}:${classPath}`, 'JmsLoad', factory, url];
}

async function measureJava(
  session: Session,
  subject: Subject,
  command: readonly string[],
  { producers, batch }: Shape,
): Promise<Sample> {
  const roles = await subject.roles();
  const numbers = [producers, batch ?? 0, session.either(WARM_UP_SECONDS, 1), secondsOf(session)];
  const program = new ClientProcess([...command, ...numbers.map(String)], {}, (end) =>
    session.closeLater(end),
  );
  await program.waitForLine('measuring');
  const cost = watch(roles);
  await program.waitForLine('measured');
  const processes = cost();
  if ((await program.ended) !== 0) throw new Error(program.stderr);
  const { seconds, messages, delivered, lost, latenciesMs } = JSON.parse(program.lines.at(-1) ?? '') as Found;
  if (lost > 0 && subject.name === 'pair') process.exitCode = 1;
  const figures = {
    acknowledged: messages / seconds,
    delivered: delivered / seconds,
    'ack p50': quantile(latenciesMs, 0.5),
    'ack p99': quantile(latenciesMs, 0.99),
    lost,
  };
  return { figures, processes, messages };
}
