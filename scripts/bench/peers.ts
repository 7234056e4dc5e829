/** Starts other brokers with peers/run-peer.sh. The settings of each are next to that script. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { errorText } from '../../src/base/index.ts';
import { projectDirectory } from '../../src/profile/index.ts';
import type { Subject } from './brokers.ts';
import { native } from './native.ts';
import { freePorts } from '../../test/support/free-ports.ts';
import type { Session } from './session.ts';

/** The names for `--against`, which are also those of the script. */
export const PEERS = ['activemq', 'mosquitto', 'nats', 'nats-r3', 'rabbitmq4', 'rabbitmq4-cluster'] as const;
/** Number of ports that a broker uses, from its first one. */
export const PEER_PORTS = 24;
/** The distance of RabbitMQ's AMQP port from its first one, as in the script. */
export const AMQP_OFFSET = 3;
export const PEER_SCRIPT = join(projectDirectory, 'scripts/bench/peers/run-peer.sh');
const OPEN_WIRE_OFFSET = 6;

/** `run`: kills its first node, or starts those that are not running. */
export type Peer = Subject & Readonly<{ run: (action: 'kill' | 'start') => Promise<unknown> }>;

/**
 * Gives each broker of `--against` its turn. Everything else is stopped first, because even an idle broker takes CPU time
 * from the one that is measured. A broker that fails gets a note.
 */
export async function withEachPeer(session: Session, measure: (peer: Peer) => Promise<void>): Promise<void> {
  // They are measured once, not again with each earlier build.
  for (const name of session.program === null ? session.options.against : []) {
    if (session.isClosing) return;
    await session.clear();
    await startedPeer(session, name)
      .then(measure)
      .catch((failure: unknown) => session.report.note(name, errorText(failure)));
  }
}

async function startedPeer(session: Session, name: string): Promise<Peer> {
  const port = await freePorts(PEER_PORTS);
  const env = {
    ...process.env,
    ...session.environment,
    PEER_STATE: join(session.directory, 'peers'),
    PEER_PORT: String(port),
    MQLOAD: native('mqload'),
  };
  const run = (action: string): Promise<string> =>
    promisify(execFile)(PEER_SCRIPT, [name, action], { env, timeout: 600_000 }).then(
      ({ stdout }) => stdout.trim(),
      (cause: unknown) => {
        throw new Error(errorText(cause).trim().split('\n').at(-1), { cause });
      },
    );
  session.report.versions[name] = await run('version');
  session.closeLater(async () => {
    await run('reset');
  });
  session.progress(`starting ${name}`);
  await run('start');
  return {
    name,
    endpoints: (await run('endpoints')).split(','),
    ...(name.startsWith('rabbitmq') ? { amqpPort: port + AMQP_OFFSET } : {}),
    ...(name === 'activemq' ? { openWirePort: port + OPEN_WIRE_OFFSET } : {}),
    roles: async () => ({ broker: (await run('pids')).split('\n').map(Number) }),
    run,
  };
}
