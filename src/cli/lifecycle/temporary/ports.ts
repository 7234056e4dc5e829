/**
 * Reserves the ports of a temporary pair. A standby's client ports are closed, so a free port may still belong to another
 * temporary pair. Each pair therefore takes a whole block of ports, and listens on its first one for as long as it runs.
 */
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { assert, errorText, LISTENER_KINDS, SERVERS, type ServerName } from '../../../base/index.ts';
import { listeningAt } from '../../../setup/index.ts';
import { CliError, cliErrors } from '../../errors.ts';
import { exitCode } from '../../exit-codes.ts';

export const HOST = '127.0.0.1';

/** The sections of a profile that have a `port`. */
const SECTIONS = [
  'backchannel',
  'admin',
  'web',
  ...Object.keys(LISTENER_KINDS).map((kind) => `listeners.${kind}`),
];

/** The range is below the ports that systems give to outgoing connections. Every release must use the same blocks. */
const FIRST_PORT = 10_000;
const BLOCK_SIZE = 50;
const BLOCKS = 200;

export type PortBlock = Readonly<{
  /** The port that reserves the block. It accepts connections, so the servers can ping it as their gateway. */
  gateway: number;
  /** Returns a server's ports, by their keys in the profile. */
  portsOf: (server: ServerName) => Readonly<Record<string, number>>;
}>;

/** The reservation ends with this process. */
export async function reservePorts(): Promise<PortBlock> {
  assert(1 + SERVERS.length * SECTIONS.length <= BLOCK_SIZE, 'the ports of a pair fit into a block');
  const start = randomInt(BLOCKS);
  let why = '';
  for (let n = 0; n < BLOCKS; n += 1) {
    const block = blockAt(FIRST_PORT + ((start + n) % BLOCKS) * BLOCK_SIZE);
    const guard = createServer((socket) => socket.destroy()).unref();
    try {
      await once(guard.listen(block.gateway, HOST), 'listening');
      const ports = SERVERS.flatMap((server) => Object.values(block.portsOf(server)));
      if (!(await Promise.all(ports.map(listeningAt(HOST)))).includes(true)) return block;
      why = 'other programs use some of them';
    } catch (error) {
      why = errorText(error);
    }
    guard.close();
  }
  const text = cliErrors.LS_CLI_NO_PORTS(FIRST_PORT, FIRST_PORT + BLOCKS * BLOCK_SIZE - 1, why);
  throw new CliError('LS_CLI_NO_PORTS', text, exitCode('busy'));
}

const blockAt = (gateway: number): PortBlock => ({
  gateway,
  portsOf: (server) => {
    const first = gateway + 1 + SERVERS.indexOf(server) * SECTIONS.length;
    return Object.fromEntries(SECTIONS.map((section, n) => [`${section}.port`, first + n]));
  },
});
