/** Makes points that time commands and requests on the active server of a pair. */
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import type { ServerName } from '../../src/base/index.ts';
import type { PairUnderTest } from '../../test/support/processes/pair.ts';
import { succeed } from './archive-process.ts';
import { childrenCpuSeconds, cpuSeconds } from './processes.ts';
import { sleep, type Point } from './session.ts';

const [PROBE_MS, PROBE_MS_MAX] = [20, 60_000] as const;

export class CommandPoints {
  readonly #pair: PairUnderTest;
  readonly #active: ServerName;
  readonly #token: string;

  static async of(pair: PairUnderTest, active: ServerName): Promise<CommandPoints> {
    return new CommandPoints(pair, active, (await pair.run('token', active)).output.trim());
  }

  private constructor(pair: PairUnderTest, active: ServerName, token: string) {
    this.#pair = pair;
    this.#active = active;
    this.#token = token;
  }

  /** `work` may return the bytes of an answer. */
  timed(name: string, work: () => Promise<unknown>): Point {
    const { pid } = this.#pair.server(this.#active);
    const measure: Point['measure'] = async () => {
      const before = { at: performance.now(), server: cpuSeconds(pid), command: childrenCpuSeconds() };
      const bytes = await work();
      const [time, server] = [(performance.now() - before.at) / 1_000, cpuSeconds(pid) - before.server];
      const command = childrenCpuSeconds() - before.command;
      return {
        figures: {
          time,
          server,
          ...(command > 0 && { command }),
          core: (100 * server) / time,
          ...(typeof bytes === 'number' && { answer: bytes / 1_000 }),
        },
      };
    };
    return { name, measure };
  }

  /** Adds the longest time that a small request takes meanwhile. The active server's clients wait as long. */
  withWait({ name, measure }: Point): Point {
    const client = this.#pair.client(this.#active);
    return {
      name,
      measure: async (...given) => {
        const probing = { isOver: false, wait: 0 };
        const probe = async (): Promise<void> => {
          for (; !probing.isOver; await sleep(PROBE_MS)) {
            const startedAt = performance.now();
            await client.get('/user-traffic', {}, { timeoutMs: PROBE_MS_MAX });
            probing.wait = Math.max(probing.wait, performance.now() - startedAt);
          }
        };
        const [{ figures }] = await Promise.all([
          measure(...given).finally(() => (probing.isOver = true)),
          probe(),
        ]);
        return { figures: { ...figures, wait: probing.wait } };
      },
    };
  }

  /** The words of `line` are separated by spaces. `more` is no part of the point's name. */
  command(line: string, ...more: string[]): Point {
    return this.timed(line, () => this.run(line, ...more));
  }

  run(line: string, ...more: string[]): Promise<void> {
    const [command, ...options] = line.split(/ (?=--)/);
    const words = options.flatMap((option) => option.split(' '));
    return succeed(this.#pair.run(`${command} --on`, this.#active, [...words, ...more]));
  }

  request(path: string): Point {
    return this.timed(`GET ${path}`, async () => {
      const headers = { authorization: `Bearer ${this.#token}`, 'accept-encoding': 'gzip' };
      const request = get({ host: '127.0.0.1', port: this.#pair.ports[this.#active].admin, path, headers });
      const [response] = (await once(request, 'response')) as [IncomingMessage];
      if (response.statusCode !== 200) throw new Error(`${path} has answered with ${response.statusCode}`);
      return response.reduce((sum: number, { length }: Buffer) => sum + length, 0);
    });
  }
}
