/** Measures persistent JMS messages with real client libraries. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ClientProcess } from '../../../test/support/processes/client-process.ts';
import type { Bench } from '../bench.ts';
import { barePair } from '../baseline/bare.ts';
import { startedAmqpPair, type Subject } from '../brokers.ts';
import { ACTIVEMQ_JARS, shapePoints } from '../jms/shapes.ts';
import { slowSyncs } from '../native.ts';
import { withEachPeer } from '../peers.ts';
import { watch } from '../processes.ts';
import { measureAmqp, measureMqtt } from '../queue-throughput.ts';
import type { Sample } from '../report.ts';
import type { Point, Session } from '../session.ts';
import { quantile } from '../statistics.ts';
import { SINGLE, throughput, throughputPoint } from './throughput.ts';

const SHAPES = [null, 10].flatMap((batch) =>
  [1, 16].map((producers) => ({ producers, batch, window: 1, payload: 256 })),
);
const LISTENERS = 16;
/** The last release has another default. */
const DIRECT_DELIVERY = ['queueSettings={"*": {directDelivery: true}}'];

type Shape = (typeof SHAPES)[number];
type Library = Readonly<{
  name: string;
  api: 'javax' | 'jakarta';
  classPath: string;
  factory: string;
  url: string;
}>;
type Found = Record<'seconds' | 'messages' | 'delivered' | 'lost', number> & { latenciesMs: number[] };

export const jms: Bench = {
  name: 'jms',
  question:
    'How many persistent JMS messages per second can producers send that wait for each send, or for each commit?',
  setup:
    'The points `shape` are 15 ways in which programs use ActiveMQ’s client with its defaults, from request and reply to a connection for each send. In `xa-1` and `xa-16`, each program receives, sends, prepares and commits. Their messages have 1 KiB, and each has one run as its warm-up. In the other points, each producer has its own connection and queue, with one consumer that acknowledges automatically. Messages have 256 B, and a transaction has ten. A transacted listener receives one of the hundred messages in its queue, sends one to that queue, and commits. The same Java program uses Qpid JMS 2 and the OpenWire client of Debian’s ActiveMQ. With `--against activemq`, that client also runs against one ActiveMQ, which stores on one disk. It needs a JDK. `without Java` sends the same traffic with the load generator for AMQP, and `MQTT topics` with the one for MQTT. `floor` is what Node allows one waiting producer: two processes only write each message and answer. `--sync` delays the syncs of every broker, as in `slow-disk`.',
  unit: 'messages per second; ms for a send, or for a whole transaction',
  columns: throughput.columns,
  needsBuild: true,
  takesOthers: true,
  runs: 3,
  options: {
    seconds: { default: '8', text: 'measured seconds of each run' },
    warmup: { default: '10', text: 'seconds of warm-up in each run with Java' },
    sync: { default: '0', text: 'delay of each sync, in ms' },
    qpid: {
      default: 'examples/jms/target/dependency/*',
      text: 'class path of Qpid JMS 2; examples/README.md says how to get it',
    },
  },
  async run(session) {
    session.environment = slowSyncs(session.number('sync'));
    const pair = await startedAmqpPair(session, DIRECT_DELIVERY);
    const floor = throughputPoint(session, await barePair(session), SINGLE);
    await session.warmedUp([{ ...floor, name: 'floor: 1×1 send' }, ...shapePoints(session, pair)]);
    await session.alternate([
      ...javaPoints(session, pair, openWire(pair)),
      ...javaPoints(session, pair, {
        name: 'Qpid JMS',
        api: 'jakarta',
        classPath: session.option('qpid'),
        factory: 'org.apache.qpid.jms.JmsConnectionFactory',
        url: `amqp://127.0.0.1:${pair.amqpPort}`,
      }),
      ...SHAPES.map((shape) => ({
        name: `pair without Java: ${nameOf(shape)}`,
        measure: () => measureAmqp(pair, shape, secondsOf(session), (n) => `amqp-${n}`),
      })),
      ...SHAPES.filter(({ batch }) => batch === null).map((shape) => ({
        name: `pair, MQTT topics: ${nameOf(shape)}`,
        measure: () => measureMqtt(session, pair, shape, secondsOf(session), 'topics'),
      })),
    ]);
    await withEachPeer(session, async (peer) => {
      if (peer.openWirePort === undefined) throw new Error('this benchmark measures only ActiveMQ');
      await session.warmedUp(shapePoints(session, peer));
      await session.alternate(javaPoints(session, peer, openWire(peer)));
    });
  },
};

const openWire = ({ openWirePort }: Subject): Library => ({
  name: 'OpenWire',
  api: 'javax',
  classPath: ACTIVEMQ_JARS,
  factory: 'org.apache.activemq.ActiveMQConnectionFactory',
  url: `tcp://127.0.0.1:${openWirePort}`,
});

const secondsOf = (session: Session): number => session.either(session.number('seconds'), 1);

const nameOf = ({ producers, batch }: Shape): string =>
  `${producers}×${batch === null ? '1 send' : `${batch} in a transaction`}`;

function javaPoints(session: Session, subject: Subject, library: Library): Point[] {
  let command: string[] | undefined;
  const point = (name: string, clients: number, batch: number | 'listeners'): Point => ({
    name: `${subject.name}, ${library.name}: ${name}`,
    measure: () =>
      measureJava(session, subject, [...(command ??= compiled(session, library)), `${clients}`, `${batch}`]),
  });
  return [
    ...SHAPES.map((shape) => point(nameOf(shape), shape.producers, shape.batch ?? 0)),
    point(`${LISTENERS} transacted listeners`, LISTENERS, 'listeners'),
  ];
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

async function measureJava(session: Session, subject: Subject, command: readonly string[]): Promise<Sample> {
  const roles = await subject.roles();
  const numbers = [session.either(session.number('warmup'), 1), secondsOf(session)];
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
