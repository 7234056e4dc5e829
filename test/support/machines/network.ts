/**
 * The network of a pair in a test. The backchannel goes through a relay here that can hold back bytes like a
 * cut cable (late, never lost) or close connections. The gateway is a process that can freeze.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { otherServer, type ServerName } from '../../../src/base/index.ts';
import type { PairUnderTest } from '../processes/pair.ts';

type Line = Readonly<{ dialler: ServerName; near: Socket; far: Socket }>;

export class Backchannel {
  readonly #listeners: Server[] = [];
  readonly #lines = new Set<Line>();
  /** Servers whose bytes are held back. */
  readonly #held = new Set<ServerName>();
  /** Connections that were opened meanwhile. On a cut cable, they get no answer either. */
  readonly #unanswered = new Set<Socket>();

  /** Puts itself between the two servers, which must not be running yet. */
  /** `here`: the address under which the servers reach this process. */
  static async between(pair: PairUnderTest, here = '127.0.0.1'): Promise<Backchannel> {
    const backchannel = new Backchannel();
    for (const dialler of ['primary', 'secondary'] as const) {
      const peer = otherServer(dialler);
      const target = { host: pair.hosts[peer].host, port: pair.ports[peer].backchannel };
      const listener = createServer({ allowHalfOpen: true }, (near) =>
        backchannel.#dialled(dialler, near, target),
      );
      await new Promise<void>((resolve) => listener.listen(0, here, resolve));
      backchannel.#listeners.push(listener);
      pair.serverSettings[dialler].push(
        `peer.host=${here}`,
        `peer.port=${(listener.address() as AddressInfo).port}`,
      );
    }
    return backchannel;
  }

  /** From now on, nothing from these servers arrives, and nobody is informed. */
  cut(...senders: readonly ServerName[]): void {
    for (const sender of senders) this.#held.add(sender);
    for (const line of this.#lines) this.#flow(line);
  }

  /** Bytes flow again, with the delayed ones first. Connections that were opened meanwhile are lost. */
  heal(): void {
    this.#held.clear();
    for (const socket of this.#unanswered) socket.destroy();
    this.#unanswered.clear();
    for (const line of this.#lines) this.#flow(line);
  }

  /** Both sides learn immediately that the connection has ended. They can connect again. */
  reset(): void {
    for (const { near, far } of this.#lines) {
      near.resetAndDestroy();
      far.resetAndDestroy();
    }
  }

  async close(): Promise<void> {
    this.heal();
    this.reset();
    for (const listener of this.#listeners) await new Promise((resolve) => listener.close(resolve));
  }

  #dialled(dialler: ServerName, near: Socket, target: Readonly<{ host: string; port: number }>): void {
    near.on('error', () => undefined);
    if (this.#held.size > 0) {
      this.#unanswered.add(near);
      near.pause();
      return;
    }
    const far = connect({ ...target, allowHalfOpen: true });
    far.on('error', () => undefined);
    near.setNoDelay();
    far.setNoDelay();
    const line = { dialler, near, far };
    this.#lines.add(line);
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      from.on('data', (bytes) => to.write(bytes));
      from.on('end', () => to.end());
      from.on('close', () => {
        // The end of a connection does not pass a cut either. `heal` forwards it, because the data before it
        // has not been read.
        if (this.#held.size === 0) to.destroy();
        if (near.destroyed && far.destroyed) this.#lines.delete(line);
      });
    }
  }

  #flow(line: Line): void {
    const far = otherServer(line.dialler);
    for (const [from, to, sender] of [
      [line.near, line.far, line.dialler],
      [line.far, line.near, far],
    ] as const) {
      if (this.#held.has(sender)) from.pause();
      else if (to.destroyed) from.destroy();
      else from.resume();
    }
  }
}

const GATEWAY = `
  const server = require('node:net').createServer((socket) => socket.destroy());
  server.listen({ port: 0, host: '127.0.0.1', backlog: 1 }, () => console.log(server.address().port));
`;

/**
 * A machine that responds while its process runs. When this is frozen, the kernel accepts no new connection,
 * as if the host had failed.
 */
export class GatewayUnderTest {
  readonly port: number;
  readonly #process: ChildProcess;
  readonly #waiting: Socket[] = [];

  private constructor(process: ChildProcess, port: number) {
    this.#process = process;
    this.port = port;
  }

  static async start(): Promise<GatewayUnderTest> {
    const child = spawn(process.execPath, ['-e', GATEWAY], { stdio: ['ignore', 'pipe', 'inherit'] });
    const [line] = (await once(createInterface({ input: child.stdout }), 'line')) as [string];
    return new GatewayUnderTest(child, Number(line));
  }

  /** Resolves when it is silent: its connection queue is full, and another attempt gets no answer. */
  async freeze(): Promise<void> {
    this.#process.kill('SIGSTOP');
    while (await this.#answers());
  }

  async close(): Promise<void> {
    for (const socket of this.#waiting) socket.destroy();
    this.#process.kill('SIGKILL');
    await once(this.#process, 'close');
  }

  #answers(): Promise<boolean> {
    const socket = connect({ port: this.port, host: '127.0.0.1' });
    this.#waiting.push(socket);
    socket.on('error', () => undefined);
    return new Promise((resolve) => {
      const timer = setTimeout(() => resolve(false), SILENCE_MS);
      socket.once('connect', () => {
        clearTimeout(timer);
        resolve(true);
      });
    });
  }
}

/** On loopback, the kernel answers within a millisecond, however busy the machine is. */
const SILENCE_MS = 250;
