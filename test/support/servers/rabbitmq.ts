/**
 * A RabbitMQ with AMQP 1.0 on loopback, which the benchmarks' script starts. It is Debian's, unless `RABBITMQ4` names
 * an installation of version 4.
 */
import { execFile } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { AMQP_OFFSET, PEER_PORTS, PEER_SCRIPT } from '../../../scripts/bench/peers.ts';
import { freePorts } from '../free-ports.ts';

const IS_VERSION_4 = process.env['RABBITMQ4'] !== undefined;

export const RABBIT_LOGIN = { username: 'branch', password: 'a-password-of-the-tests' } as const;

/** The address of an existing queue. */
export const rabbitAddress = (queue: string): string => `${IS_VERSION_4 ? '/queues' : '/amq/queue'}/${queue}`;

export class RabbitMq {
  readonly port: number;
  readonly #directory: string;
  readonly #lines: readonly string[];

  private constructor(port: number, directory: string, lines: readonly string[]) {
    this.port = port;
    this.#directory = directory;
    this.#lines = lines;
  }

  /** `queues`: durable queues with their arguments. `lines`: more lines for its configuration. */
  static async create(queues: Record<string, object>, lines: readonly string[] = []): Promise<RabbitMq> {
    const directory = await mkdtemp(join(tmpdir(), 'lockstep-rabbitmq-'));
    const users = [{ username: 'guest', password: 'guest' }, RABBIT_LOGIN];
    const definitions = {
      vhosts: [{ name: '/' }],
      users: users.map(({ username, password }) => ({ name: username, password, tags: [] })),
      permissions: users.map(({ username }) => ({
        user: username,
        vhost: '/',
        configure: '.*',
        write: '.*',
        read: '.*',
      })),
      queues: Object.entries(queues).map(([name, more]) => ({
        name,
        vhost: '/',
        durable: true,
        auto_delete: false,
        arguments: more,
      })),
    };
    const file = join(directory, 'definitions.json');
    await writeFile(file, JSON.stringify(definitions));
    const port = (await freePorts(PEER_PORTS)) + AMQP_OFFSET;
    return new RabbitMq(port, directory, [`load_definitions = ${file}`, ...lines]);
  }

  /** `start` fulfils when it accepts clients. Its queues outlive `stop` and `kill`. */
  async run(action: 'start' | 'stop' | 'kill'): Promise<void> {
    const env = {
      ...process.env,
      PEER_STATE: this.#directory,
      PEER_PORT: String(this.port - AMQP_OFFSET),
      RABBIT_EXTRA: this.#lines.join('\\n'),
    };
    await promisify(execFile)(PEER_SCRIPT, [IS_VERSION_4 ? 'rabbitmq4' : 'rabbitmq', action], { env });
  }

  async remove(): Promise<void> {
    await this.run('stop');
    await rm(this.#directory, { recursive: true, force: true });
  }
}
