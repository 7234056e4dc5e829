/**
 * A RabbitMQ with AMQP 1.0 on loopback, which the benchmarks' script starts. It is version 4 from conda-forge, or
 * the installation that `RABBITMQ4` names. With `RABBITMQ3=yes`, it is Debian's.
 */
import { execFile } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { existsSync } from 'node:fs';
import { AMQP_OFFSET, PEER_PORTS, PEER_SCRIPT } from '../../../scripts/bench/peers.ts';
import { isInstalled } from '../../../scripts/test/requirements.ts';
import { freePorts } from '../free-ports.ts';

export const IS_VERSION_4 = process.env['RABBITMQ3'] !== 'yes';
const PACKAGE = 'rabbitmq-server=4.2';
const CACHE = join(import.meta.dirname, '../../../node_modules/.cache/lockstep/rabbitmq-4.2');
const RABBITMQ4 = process.env['RABBITMQ4'] ?? join(CACHE, 'made');

export const hasRabbitMq = !IS_VERSION_4 || existsSync(RABBITMQ4) || isInstalled('micromamba');

async function install(): Promise<void> {
  const done = join(CACHE, 'done');
  if (!IS_VERSION_4 || !RABBITMQ4.startsWith(CACHE) || existsSync(done)) return;
  await rm(CACHE, { recursive: true, force: true });
  await promisify(execFile)('micromamba', [
    ...['create', '--yes', '--quiet', '--no-rc', '--override-channels', '-c', 'conda-forge'],
    ...['-r', join(CACHE, 'fetched'), '-p', RABBITMQ4, PACKAGE],
  ]);
  await writeFile(done, '');
}

type Binding = readonly [exchange: string, key: string, queue: string];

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

  /** `queues`: durable queues with their arguments. The exchanges of `bindings` have the type topic. */
  static async create(queues: Record<string, object>, bindings: readonly Binding[]): Promise<RabbitMq> {
    await install();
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
      exchanges: [...new Set(bindings.map(([name]) => name))]
        .filter((name) => name !== 'amq.topic')
        .map((name) => ({
          name,
          vhost: '/',
          type: 'topic',
          durable: true,
          auto_delete: false,
          arguments: {},
        })),
      bindings: bindings.map(([source, key, destination]) => ({
        source,
        destination,
        routing_key: key,
        vhost: '/',
        destination_type: 'queue',
        arguments: {},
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
    // The default from version 4.3 on.
    const lines = IS_VERSION_4 ? ['deprecated_features.permit.amqp_address_v1 = false'] : [];
    return new RabbitMq(port, directory, [`load_definitions = ${file}`, ...lines]);
  }

  /** `start` fulfils when it accepts clients. Its queues outlive `stop` and `kill`. */
  async run(action: 'start' | 'stop' | 'kill'): Promise<void> {
    const env = {
      ...process.env,
      RABBITMQ4,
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
