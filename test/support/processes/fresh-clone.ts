/** A built checkout in which nothing has run yet. Its shipped profiles differ only in their ports and longer timeouts. */
import { spawn } from 'node:child_process';
import { cp, mkdir, mkdtemp, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { parseDocument } from 'yaml';
import { SERVERS, type ServerName } from '../../../src/base/index.ts';
import { projectDirectory } from '../../../src/profile/index.ts';
import { freePorts } from '../free-ports.ts';
import { ServerUnderTest, TIMING_MS } from './pair.ts';

const PORTS = ['mqtt', 'amqp', 'openwire', 'stomp', 'backchannel', 'admin', 'web', 'spare'] as const;

export class FreshClone {
  readonly path: string;
  /** The start of each command line, for example to change the user. */
  prefix: readonly string[] = [];
  readonly environment: NodeJS.ProcessEnv;
  readonly #firstPort: number;
  readonly #started: ServerUnderTest[] = [];

  private constructor(path: string, firstPort: number) {
    this.path = path;
    this.#firstPort = firstPort;
    const { LOCKSTEP_HOME: _, ...rest } = process.env;
    this.environment = { ...rest, XDG_CONFIG_HOME: join(path, 'config') };
  }

  static async create(profile = 'haprofile1', kind = 'peer'): Promise<FreshClone> {
    const path = await mkdtemp(join(tmpdir(), 'lockstep-clone-'));
    const clone = new FreshClone(path, await freePorts(PORTS.length * 2));
    onTestFinished(() => clone.#close());
    for (const name of ['dist', 'profiles', 'scripts/server.sh', 'package.json'])
      await cp(join(projectDirectory, name), join(path, name), { recursive: true });
    await symlink(join(projectDirectory, 'node_modules'), join(path, 'node_modules'));
    await mkdir(join(path, 'src'));
    for (const [own, other] of [SERVERS, SERVERS.toReversed()] as [ServerName, ServerName][]) {
      const values = {
        'listeners.mqtt.port': clone.port(own, 'mqtt'),
        'listeners.amqp.port': clone.port(own, 'amqp'),
        'listeners.openwire.port': clone.port(own, 'openwire'),
        'listeners.stomp.port': clone.port(own, 'stomp'),
        'backchannel.port': clone.port(own, 'backchannel'),
        'admin.port': clone.port(own, 'admin'),
        'web.port': clone.port(own, 'web'),
        'peer.clientPort': clone.port(other, 'mqtt'),
        'peer.port': clone.port(other, 'backchannel'),
        'peer.adminPort': clone.port(other, 'admin'),
        'peer.webPort': clone.port(other, 'web'),
        'gateway.port': clone.port('primary', 'spare'),
        ...Object.fromEntries(
          Object.entries(TIMING_MS)
            .filter(([key]) => key.endsWith('Timeout'))
            .map(([key, ms]) => [`timing.${key}`, ms]),
        ),
      };
      await clone.edit(own, values, clone.profile(own, profile, kind));
    }
    return clone;
  }

  port(server: ServerName, name: (typeof PORTS)[number]): number {
    return this.#firstPort + SERVERS.indexOf(server) * PORTS.length + PORTS.indexOf(name);
  }

  profile(server: ServerName, name = 'haprofile1', kind = 'peer'): string {
    return join(this.path, 'profiles', name, server, `${kind}.yaml`);
  }

  async edit(server: ServerName, values: object, file = this.profile(server)): Promise<void> {
    const document = parseDocument(await readFile(file, 'utf8'));
    for (const [key, value] of Object.entries(values)) document.setIn(key.split('.'), value);
    await writeFile(file, document.toString());
  }

  /** Returns a file of `--daemon`; an empty text if it is missing. */
  daemonFile(server: ServerName, ending: string): Promise<string> {
    return readFile(join(this.path, 'run', `haprofile1-${server}-peer.${ending}`), 'utf8').catch(() => '');
  }

  start(line: string): ServerUnderTest {
    const [program = '', ...args] = [...this.prefix, 'bash', '--norc', '-c', line];
    const child = spawn(program, args, { cwd: this.path, env: this.environment });
    child.stdin.end();
    const started = new ServerUnderTest('primary', child);
    this.#started.push(started);
    return started;
  }

  /** Runs scripts/server.sh, and returns its exit code and output. */
  script(words: string): Promise<string> {
    return this.run(`scripts/server.sh ${words}`);
  }

  lockstep(words: string): Promise<string> {
    return this.run(`dist/cli/main.js ${words}`);
  }

  async run(line: string): Promise<string> {
    const command = this.start(line);
    return `${await command.ended} ${command.lines.join('\n')}`;
  }

  async #close(): Promise<void> {
    for (const started of this.#started) started.kill('SIGKILL');
    const home = join(this.path, 'run');
    const pidFiles = async (): Promise<string[]> =>
      (await readdir(home).catch(() => [])).filter((name) => name.endsWith('.pid'));
    for (const name of await pidFiles()) {
      const pid = Number(await readFile(join(home, name), 'utf8').catch(() => ''));
      if ((await commandLineOf(pid)).includes(this.path)) process.kill(pid, 'SIGKILL');
      else await rm(join(home, name), { force: true });
    }
    await expect.poll(pidFiles).toEqual([]);
    await Promise.all(this.#started.map(({ ended }) => ended));
    await rm(this.path, { recursive: true, force: true, maxRetries: 10 });
  }
}

/** Empty if the process has ended. */
export const commandLineOf = (pid: number): Promise<string> =>
  readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '');
