/** Represents a machine by a directory of its own, for tests of `lockstep init`. */
import { execFile, spawn } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { onTestFinished } from 'vitest';
import { ServerUnderTest } from './pair.ts';

const MAIN = new URL('../../../dist/cli/main.js', import.meta.url).pathname;
const SCRIPT = new URL('../../../scripts/server.sh', import.meta.url).pathname;
const run = promisify(execFile);

/** The environment after a login on one of the machines: its own files, and no settings. */
export class UserEnvironment {
  readonly directory: string;
  readonly #environment: NodeJS.ProcessEnv;
  readonly #node: readonly [string, ...string[]];

  /** `inside`: that of a machine with its own network, for `lockstep` and `serve`. */
  constructor(root: string, inside: readonly string[] = []) {
    const [program, ...args] = [...inside, process.execPath];
    this.#node = [program, ...args];
    this.directory = join(root, 'lockstep');
    const { LOCKSTEP_HOME: _, ...rest } = process.env;
    this.#environment = { ...rest, XDG_CONFIG_HOME: root };
  }

  async lockstep(...args: readonly string[]): Promise<string> {
    const { stdout } = await run(this.#node[0], [...this.#node.slice(1), MAIN, ...args], {
      env: this.#environment,
    });
    return stdout.trim();
  }

  /** Runs a command that must fail, and returns its exit code and its error. */
  runFailing(...args: readonly string[]): Promise<string> {
    return this.lockstep(...args).then(
      (output) => `0 ${output}`,
      (failure: unknown) => {
        const { code, stdout, stderr } = failure as { code: number; stdout: string; stderr: string };
        return `${code} ${stdout}${stderr}`;
      },
    );
  }

  /** Runs scripts/server.sh. */
  async script(...args: readonly string[]): Promise<string> {
    return (await run(SCRIPT, args, { env: this.#environment })).stdout;
  }

  /** Like `lockstep init`, but for this machine. */
  init(...args: readonly string[]): Promise<string> {
    this.#environment['LOCKSTEP_HOME'] = join(this.directory, 'data');
    const done = this.lockstep('init', '--directory', this.directory, ...args);
    delete this.#environment['LOCKSTEP_HOME'];
    return done;
  }

  serve(name: 'primary' | 'secondary', ...args: readonly string[]): ServerUnderTest {
    const child = spawn(this.#node[0], [...this.#node.slice(1), MAIN, 'serve', ...args], {
      env: this.#environment,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const server = new ServerUnderTest(name, child);
    onTestFinished(async () => {
      server.kill('SIGKILL');
      await server.ended;
    });
    return server;
  }
}
