/**
 * Puts the servers of a pair into two network namespaces, with a slow line between them. The line delays and drops
 * single packets, so TCP behaves as on a real one. The test's clients reach both servers on loopback, without the
 * line. Needs root.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { otherServer, SERVERS, type ServerName } from '../../../src/base/index.ts';
import { ClientProcess, type RegisterCleanUp } from '../processes/client-process.ts';
import type { PairUnderTest } from '../processes/pair.ts';
import { persistentMachine, type Machine } from './network-namespace.ts';

const HOSTS = { primary: '10.77.0.2', secondary: '10.77.0.3' } as const;
const LASTS_S = 3_600;

const DEFAULTS = {
  mbits: 100,
  roundTripMs: 50,
  /** Packets that would wait longer than this for the line are dropped. */
  queueMs: 200,
  /** By sender, the size above which packets are dropped without notice. */
  packetMax: { primary: 65_535, secondary: 65_535 },
  /** Connections that were opened under another value are reset. */
  resets: 0,
};
export type LineSettings = Partial<typeof DEFAULTS>;

/** Gets listening sockets of the test's network, and connects their clients to the same port in its own. */
const FORWARDER = `process.on('disconnect', process.exit).on('message', (port, server) => {
  server.on('connection', (near) => {
    const far = require('node:net').connect(port, '127.0.0.1');
    for (const [from, to] of [[near, far], [far, near]]) from.setNoDelay().on('error', () => to.destroy()).pipe(to);
  });
  process.send(port);
});`;

export class SlowLine {
  readonly #pair: PairUnderTest;
  readonly #program: ClientProcess;
  readonly #waiting: ((answer: string) => void)[] = [];
  #settings: typeof DEFAULTS;

  private constructor(pair: PairUnderTest, program: ClientProcess, settings: typeof DEFAULTS) {
    this.#pair = pair;
    this.#program = program;
    this.#settings = settings;
    program.onLine((answer) => this.#waiting.shift()?.(answer));
  }

  /** The servers must not be running yet. `mtu`: that of both machines. */
  static async between(
    pair: PairUnderTest,
    line: LineSettings,
    mtu = 1_500,
    later: RegisterCleanUp = onTestFinished,
  ): Promise<SlowLine> {
    const machines = {
      primary: await persistentMachine(LASTS_S),
      secondary: await persistentMachine(LASTS_S),
    };
    for (const name of SERVERS) later(machines[name].end);
    const settings = { ...DEFAULTS, ...line };
    const script = join(import.meta.dirname, 'slow-line.py');
    const program = new ClientProcess(
      [...machines.primary.inside, 'python3', script, JSON.stringify(settings)],
      {},
      later,
    );
    await program.waitForLine('ready');
    machines.primary.run('ip', 'link', 'set', 'secondary', 'netns', String(machines.secondary.pid));
    for (const name of SERVERS) {
      const [{ run, inside }, peer] = [machines[name], HOSTS[otherServer(name)]];
      run('ip', 'link', 'set', 'lo', 'up');
      run('ip', 'link', 'set', name, 'mtu', String(mtu), 'txqueuelen', '10000', 'up');
      run('ip', 'addr', 'add', HOSTS[name], 'dev', name);
      // The default of most systems. Unlike BBR, it fills the line's queue.
      run('ip', 'route', 'add', peer, 'dev', name, 'congctl', 'cubic');
      pair.hosts[name] = { ...pair.hosts[name], command: inside };
      pair.serverSettings[name].push(
        `backchannel.host=${HOSTS[name]}`,
        `peer.host=${peer}`,
        'admin.host=0.0.0.0',
      );
      await forward(machines[name], [pair.ports[name].mqtt, pair.ports[name].admin], later);
    }
    program.writeLine('');
    return new SlowLine(pair, program, settings);
  }

  /** Resolves when the settings apply, with the bytes that the line has carried from each server. */
  async set(settings: LineSettings): Promise<Record<ServerName, number>> {
    this.#settings = { ...this.#settings, ...settings };
    this.#program.writeLine(JSON.stringify(this.#settings));
    return JSON.parse(await new Promise<string>((resolve) => this.#waiting.push(resolve)));
  }

  /** Resets every connection between the servers, at the next packet of each side. */
  async reset(): Promise<void> {
    await this.set({ resets: this.#settings.resets + 1 });
  }

  /** Like `PairUnderTest.run`, on the machine of that server. */
  async run(command: string, name: ServerName, more: readonly string[] = []) {
    const pair = this.#pair;
    const args = [...pair.hosts[name].command, process.execPath, ...pair.arguments(command, name, more)];
    const program = new ClientProcess(args, pair.environment);
    program.closeInput();
    return { code: await program.ended, output: program.lines.join('\n') + program.stderr };
  }
}

export async function forward(
  { inside: [program = '', ...args] }: Machine,
  ports: readonly number[],
  later: RegisterCleanUp,
): Promise<void> {
  const child = spawn(program, [...args, process.execPath, '-e', FORWARDER], {
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  later(() => void child.kill('SIGKILL'));
  for (const port of ports) {
    const server = createServer().listen(port, '127.0.0.1');
    await once(server, 'listening');
    child.send(port, server);
    await once(child, 'message');
    server.close();
  }
}
