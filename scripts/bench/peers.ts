/**
 * Starts other brokers from the distribution's packages with peers/run-peer.sh. The settings of each are next
 * to that script.
 */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { projectDirectory } from '../../src/profile/index.ts';
import type { Subject } from './brokers.ts';
import { native } from './native.ts';
import { freePorts } from '../../test/support/free-ports.ts';
import type { Session } from './session.ts';

/** The names for `--against`, which are also those of the script. */
export const PEERS = [
  'activemq',
  'mosquitto',
  'nats',
  'nats-r3',
  'rabbitmq',
  'rabbitmq-qq',
  'rabbitmq-cluster',
  'rabbitmq4',
] as const;
/** Number of ports that a broker uses, from its first one. */
export const PEER_PORTS = 24;
/** The distance of RabbitMQ's AMQP port from its first one, as in the script. */
export const AMQP_OFFSET = 3;
export const PEER_SCRIPT = join(projectDirectory, 'scripts/bench/peers/run-peer.sh');

/** Returns null if packages are missing, and adds a note for each point. */
export async function startedPeer(session: Session, name: string): Promise<Subject> {
  const environment = {
    ...process.env,
    PEER_STATE: join(session.directory, 'peers'),
    PEER_PORT: String(await freePorts(PEER_PORTS)),
    MQLOAD: native('mqload'),
  };
  const run = async (action: string): Promise<string> => {
    // A broker that keeps running would keep a pipe open.
    const options = { env: environment, encoding: 'utf8', timeout: 300_000 } as const;
    const { stdout } = await promisify(execFile)(PEER_SCRIPT, [name, action], options);
    return stdout.trim();
  };
  session.closeLater(async () => {
    await run('reset');
  });
  session.progress(`starting ${name}`);
  await run('start').catch((failure: unknown) => {
    const said = failure instanceof Error && 'stderr' in failure ? String(failure.stderr).trim() : '';
    throw new Error(said.split('\n').at(-1) || String(failure));
  });
  const endpoints = (await run('endpoints')).split(',');
  const pids = (await run('pids')).split('\n').map(Number);
  const amqp = name.startsWith('rabbitmq') ? { amqpPort: Number(environment.PEER_PORT) + AMQP_OFFSET } : {};
  return { name, endpoints, ...amqp, roles: () => Promise.resolve({ broker: pids }) };
}
