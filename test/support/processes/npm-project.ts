/** A user's directory in which npm installs Lockstep for a test, and a pair that runs from it. */
import { execFile, spawn } from 'node:child_process';
import { cp, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { connect, connectAsync } from 'mqtt';
import { expect, onTestFinished } from 'vitest';
import { projectDirectory } from '../../../src/profile/index.ts';
import { scratchDirectory } from '../scratch-directory.ts';
import { withoutJmsListeners } from '../shipped-profiles.ts';
import { PairUnderTest, ServerUnderTest } from './pair.ts';

const run = promisify(execFile);
const QUIET = ['--no-audit', '--no-fund', '--prefer-offline'];

/** Packs the existing build of a directory. */
export async function packed(directory: string): Promise<string> {
  const place = await mkdtemp(join(tmpdir(), 'lockstep-package-'));
  await run('npm', ['pack', '--silent', '--ignore-scripts', '--pack-destination', place], { cwd: directory });
  const [name = ''] = await readdir(place);
  return join(place, name);
}

/** A user's directory, with a place for data and a profile with free ports. */
export class NpmProject {
  readonly path: string;
  readonly port: number;
  readonly profile: string;

  private constructor(path: string, port: number) {
    this.path = path;
    this.port = port;
    this.profile = join(path, 'profile');
  }

  /** `program`: the program whose shipped profile is used. */
  static async create(program = projectDirectory): Promise<NpmProject> {
    const path = await scratchDirectory('npm');
    const { ports, home } = await PairUnderTest.create();
    onTestFinished(() => rm(home, { recursive: true }));
    const project = new NpmProject(path, ports.primary.mqtt);
    await writeFile(join(path, 'package.json'), '{}');
    await cp(join(program, 'profiles/haprofile1'), project.profile, { recursive: true });
    for (const name of ['primary', 'secondary'] as const) {
      const file = join(project.profile, name, 'peer.yaml');
      const shipped: Readonly<Record<string, number>> = {
        1883: ports.primary.mqtt,
        1884: ports.secondary.mqtt,
        7301: ports.primary.backchannel,
        7302: ports.secondary.backchannel,
        8301: ports.primary.admin,
        8302: ports.secondary.admin,
        8381: ports.primary.web,
        8382: ports.secondary.web,
      };
      const text = await readFile(file, 'utf8');
      await writeFile(
        file,
        withoutJmsListeners(text).replace(/(?<=ort: )\d+/gi, (port) => String(shipped[port] ?? port)),
      );
    }
    return project;
  }

  get environment(): NodeJS.ProcessEnv {
    const { LOCKSTEP_HOME: _, ...rest } = process.env;
    // A test may install another npm into the project.
    const PATH = `${join(this.path, 'node_modules/.bin')}:${rest['PATH'] ?? ''}`;
    return { ...rest, PATH, XDG_STATE_HOME: join(this.path, 'state') };
  }

  install(...args: readonly string[]): Promise<unknown> {
    return run('npm', ['install', ...QUIET, ...args], { cwd: this.path, env: this.environment });
  }

  /** Runs `lockstep pair` in this directory until the end of the test. */
  pair(command: readonly string[] = ['node_modules/.bin/lockstep']): ServerUnderTest {
    const [program, ...args] = [...command, 'pair', '--profile', this.profile];
    const child = spawn(program, args, {
      cwd: this.path,
      env: this.environment,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const pair = new ServerUnderTest('primary', child);
    onTestFinished(async () => {
      pair.kill('SIGTERM');
      await pair.ended;
    });
    return pair;
  }

  /** Returns what a command of the installed program prints. */
  async command(...args: readonly string[]): Promise<string> {
    const command = [...args, '--profile', this.profile];
    const place = { cwd: this.path, env: this.environment };
    return (await run('node_modules/.bin/lockstep', command, place)).stdout;
  }

  /** A client that is offline gets the messages that were sent meanwhile. */
  async publish(payload: string): Promise<void> {
    const url = `mqtt://127.0.0.1:${this.port}`;
    const away = await connectAsync(url, { clientId: 'away', clean: false });
    await away.subscribeAsync('try/#', { qos: 1 });
    await away.endAsync();
    const publisher = await connectAsync(url);
    await publisher.publishAsync('try/it', payload, { qos: 1 });
    await publisher.endAsync();
  }

  async expectDelivery(payload: string): Promise<void> {
    const away = connect(`mqtt://127.0.0.1:${this.port}`, { clientId: 'away', clean: false });
    onTestFinished(() => away.endAsync(true));
    const got = new Promise<string>((resolve) => away.once('message', (_, body) => resolve(body.toString())));
    expect(await got).toBe(payload);
    await away.endAsync();
  }
}

export const waitUntilUp = (pair: ServerUnderTest): Promise<string> => pair.line(/The pair is running/);
