/**
 * Measures what encryption costs a server. The load generator has no TLS. HAProxy encrypts each of its
 * connections, and its own CPU time does not count.
 */
import { execFileSync, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import type { Bench } from '../bench.ts';
import { pairRoles, startedPair, type Subject } from '../brokers.ts';
import { costOf, isLossless, load, type Traffic } from '../load.ts';
import { freePorts } from '../../../test/support/free-ports.ts';
import { watch } from '../processes.ts';
import { sleep, type Point, type Session } from '../session.ts';

type Files = Readonly<{ certificate: string; key: string }>;
type Shape = Readonly<{
  name: string;
  traffic: Pick<Traffic, 'publishers' | 'subscribers' | 'topics' | 'rate' | 'window' | 'more'>;
}>;

const shapesFor = (publishers: number): readonly Shape[] => [
  {
    name: `${publishers} × 5/s`,
    traffic: {
      publishers,
      subscribers: 1,
      topics: 'shared',
      rate: publishers * 5,
      window: 64,
      more: ['--open'],
    },
  },
  {
    name: '16 × 625/s',
    traffic: { publishers: 16, subscribers: 16, rate: 10_000, window: 64, more: ['--open'] },
  },
];

export const tls: Bench = {
  name: 'tls',
  question:
    'What does encryption cost a server, compared with Mosquitto with the same certificate and cipher?',
  setup:
    'Like `crowd`, without TLS and with TLS 1.3, AES-128-GCM and a P-256 certificate. HAProxy encrypts the traffic of the load generator. It shares the machine, so the latencies are those of a busy one.',
  unit: 'ms; CPU seconds per 100,000 acknowledged messages; MiB',
  columns: { rate: '1/s', 'ack p50': 'ms', 'ack p99': 'ms', lost: '' },
  needsBuild: true,
  takesOthers: false,
  runs: 3,
  options: {
    publishers: { default: '1000', text: 'number of publishers' },
    seconds: { default: '10', text: 'measured seconds of each run, after a warm-up of one second' },
  },
  async run(session) {
    const files = certificateIn(session.directory);
    const subjects = [...(await lockstep(session, files)), ...(await mosquitto(session, files))];
    for (const shape of shapesFor(session.either(session.number('publishers'), 50)))
      await session.alternate(subjects.map((subject) => point(session, subject, shape)));
  },
};

const point = (session: Session, { name, endpoints, roles }: Subject, shape: Shape): Point => ({
  name: `${name}: ${shape.name}`,
  measure: async () => {
    const cost = watch(await roles());
    const seconds = session.either(session.number('seconds'), 1);
    const found = await load(session, { ...shape.traffic, endpoints, seconds });
    const processes = { ...cost(), load: costOf(found) };
    if (!isLossless(found)) process.exitCode = 1;
    const { p50, p99 } = found.ackMs;
    return {
      figures: { rate: found.acksPerSec, 'ack p50': p50, 'ack p99': p99, lost: found.lost },
      processes,
      messages: found.acked,
    };
  },
});

function certificateIn(directory: string): Files {
  const files = { certificate: join(directory, 'server.crt'), key: join(directory, 'server.key') };
  const key = ['-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:P-256', '-nodes', '-keyout', files.key];
  const words = ['req', '-x509', ...key, '-subj', '/CN=localhost', '-days', '2', '-out', files.certificate];
  execFileSync('openssl', words, { stdio: 'ignore' });
  return files;
}

async function lockstep(session: Session, { certificate, key }: Files): Promise<readonly Subject[]> {
  const { pair, active, passive, endpoints } = await startedPair(session, [
    'listeners.mqtts.enabled=true',
    `tls.certificateFile=${certificate}`,
    `tls.keyFile=${key}`,
  ]);
  const roles = (): ReturnType<Subject['roles']> => pairRoles(pair, { active, passive });
  const wrapped = await wrapping(session, `${pair.hosts[active].host}:${pair.ports[active].mqtts}`);
  return [
    { name: 'pair, plain', endpoints, roles },
    { name: 'pair, TLS', endpoints: [wrapped], roles },
  ];
}

async function mosquitto(session: Session, { certificate, key }: Files): Promise<readonly Subject[]> {
  const plain = await freePorts(2);
  const file = join(session.directory, 'mosquitto.conf');
  const common = ['user root', 'log_type error', 'max_queued_messages 0', 'allow_anonymous true'];
  const secure = [`listener ${plain + 1} 127.0.0.1`, `certfile ${certificate}`, `keyfile ${key}`];
  writeFileSync(file, [...common, `listener ${plain} 127.0.0.1`, ...secure].join('\n'));
  const pid = await started(session, 'mosquitto', ['-c', file], plain + 1);
  const roles = (): ReturnType<Subject['roles']> => Promise.resolve({ broker: [pid] });
  return [
    { name: 'mosquitto, plain', endpoints: [`127.0.0.1:${plain}`], roles },
    { name: 'mosquitto, TLS', endpoints: [await wrapping(session, `127.0.0.1:${plain + 1}`)], roles },
  ];
}

/** Returns an address that forwards plain connections to `server` with TLS. */
async function wrapping(session: Session, server: string): Promise<string> {
  const port = await freePorts(1);
  const file = join(session.directory, `haproxy-${port}.cfg`);
  const times = ['timeout connect 5s', 'timeout client 1h', 'timeout server 1h'];
  const cipher = 'ssl verify none ssl-min-ver TLSv1.3 ciphersuites TLS_AES_128_GCM_SHA256';
  writeFileSync(
    file,
    `${[
      'global\n  maxconn 8000\n  nbthread 1',
      ['defaults', 'mode tcp', 'option tcp-smart-connect', ...times].join('\n  '),
      `listen wrapping\n  bind 127.0.0.1:${port}\n  server one ${server} ${cipher}`,
    ].join('\n')}\n`,
  );
  await started(session, 'haproxy', ['-f', file], port);
  return `127.0.0.1:${port}`;
}

/** Runs until the end of the session. Returns its process ID when it is listening. */
async function started(
  session: Session,
  program: string,
  words: readonly string[],
  port: number,
): Promise<number> {
  const child = spawn(program, words, {
    stdio: ['ignore', 'ignore', 'inherit'],
    env: { ...process.env, PATH: `${process.env.PATH ?? ''}:/usr/sbin` },
  });
  const failures: Error[] = [];
  child.once('error', (error) => void failures.push(error));
  child.once('exit', (code) => void failures.push(new Error(`${program} has ended with ${String(code)}`)));
  session.closeLater(() => void child.kill('SIGKILL'));
  while (!(await answers(port))) {
    if (failures[0] !== undefined) throw failures[0];
    await sleep(50);
  }
  return child.pid ?? 0;
}

const answers = (port: number): Promise<boolean> =>
  new Promise((resolve) => {
    const socket = connect(port, '127.0.0.1', () => {
      socket.destroy();
      resolve(true);
    });
    socket.once('error', () => resolve(false));
  });
