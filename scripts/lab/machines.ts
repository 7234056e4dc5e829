/**
 * Emulated machines with their own network. They can be booted, run scripts, be cut off, frozen and switched
 * off. Everything is in namespaces that end with this process (scripts/chaos/isolate.ts), so nothing is ever
 * left behind. Needs qemu-system-x86_64 and ip.
 */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { openSync, readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';
import { NEEDED, type Image } from './image.ts';

export const ADDRESS = { files: '10.77.0.1', primary: '10.77.0.2', secondary: '10.77.0.3' } as const;
export type MachineName = keyof typeof ADDRESS;
/** The address of this process, whose clients are on the same network. */
const OWN_ADDRESS = '10.77.0.254';
const MEMORY = { files: '512', primary: '768', secondary: '768' } as const;

/** The network, with a socket for each machine. */
export function wire(): void {
  ip('link', 'set', 'lo', 'up');
  ip('link', 'add', 'lab', 'type', 'bridge');
  ip('address', 'add', `${OWN_ADDRESS}/24`, 'dev', 'lab');
  ip('link', 'set', 'lab', 'up');
  for (const name of Object.keys(ADDRESS)) {
    ip('tuntap', 'add', name, 'mode', 'tap');
    ip('link', 'set', name, 'master', 'lab', 'up');
  }
}

export type CommandResult = Readonly<{ code: number; output: string }>;
export type MachineDeps = Readonly<{
  name: MachineName;
  image: Image;
  /** Further disks: the program, and the data of the file server. Their data survives a power failure. */
  disks: readonly Readonly<{ path: string; isKept: boolean }>[];
  /** For sockets and the output of the consoles. */
  directory: string;
}>;

export class Machine {
  readonly name: MachineName;
  readonly #deps: MachineDeps;
  readonly #waiting = new Map<number, (ran: CommandResult) => void>();
  #process: ChildProcess | null = null;
  #line: Socket | null = null;
  #asked = 0;

  constructor(deps: MachineDeps) {
    this.name = deps.name;
    this.#deps = deps;
  }

  /** Resolves when the machine accepts scripts. */
  async boot(): Promise<void> {
    const { name, directory } = this.#deps;
    const console = openSync(join(directory, `${name}.qemu`), 'a');
    const machine = spawn('qemu-system-x86_64', this.#args(), { stdio: ['ignore', console, console] });
    this.#process = machine;
    const failed = once(machine, 'exit').then(() => {
      const said = ['qemu', 'console'].map((of) =>
        readFileSync(join(directory, `${name}.${of}`), 'latin1').slice(-2_000),
      );
      throw new Error(`${name} has ended. The lab needs, on Debian: ${NEEDED}\n${said.join('\n')}`);
    });
    failed.catch(() => undefined);
    const line = await Promise.race([dial(this.#socket('line')), failed]);
    this.#line = line;
    const isReady = new Promise<void>((resolve) => {
      const lines = createInterface({ input: line });
      lines.on('line', (text) => {
        if (text === 'ready') resolve();
        else this.#answered(text);
      });
      // A machine that is switched off breaks the connection.
      lines.on('error', () => undefined);
    });
    await Promise.race([isReady, failed]);
  }

  /**
   * Runs a shell script on the machine. Several scripts can run at the same time. If one takes too long, this
   * rejects, and the script continues.
   */
  async run(script: string, msMax = 120_000): Promise<CommandResult> {
    const number = ++this.#asked;
    const answer = new Promise<CommandResult>((resolve) => this.#waiting.set(number, resolve));
    this.#line?.write(`${number} ${Buffer.from(script).toString('base64')}\n`);
    const late = new AbortController();
    const silence = pause(msMax, null, { signal: late.signal }).then(() => {
      throw new Error(`${this.name} has not answered for ${msMax} ms: ${script}`);
    });
    silence.catch(() => undefined);
    try {
      return await Promise.race([answer, silence]);
    } finally {
      late.abort();
    }
  }

  /** Returns the output of a script that must succeed. */
  async runOrThrow(script: string, msMax?: number): Promise<string> {
    const { code, output } = await this.run(script, msMax);
    if (code !== 0) throw new Error(`${this.name}: exit code ${code}: ${script}\n${output}`);
    return output;
  }

  /** Silently drops all packets from and to the machine. The cable still seems to be connected. */
  cut(): void {
    ip('link', 'set', this.name, 'nomaster');
  }

  heal(): void {
    ip('link', 'set', this.name, 'master', 'lab');
  }

  /** Freezes the whole machine, including its clock. */
  freeze(): Promise<void> {
    return this.#order('stop');
  }

  wake(): Promise<void> {
    return this.#order('cont');
  }

  /** Switches the machine off like a power failure. It can be booted again. */
  async switchOff(): Promise<void> {
    const machine = this.#process;
    this.#process = null;
    if (machine === null || machine.exitCode !== null) return;
    const ended = once(machine, 'exit');
    machine.kill('SIGKILL');
    await ended;
    this.#line?.destroy();
  }

  #answered(text: string): void {
    const [number, code, output = ''] = text.split(' ');
    const settle = this.#waiting.get(Number(number));
    this.#waiting.delete(Number(number));
    settle?.({ code: Number(code), output: Buffer.from(output, 'base64').toString().trimEnd() });
  }

  async #order(word: string): Promise<void> {
    const monitor = await dial(this.#socket('monitor'));
    monitor.write(`${word}\n`);
    // The console prints a prompt before the command and another after it.
    let said = '';
    for await (const chunk of monitor) if ((said += String(chunk)).split('(qemu) ').length > 2) break;
    monitor.destroy();
  }

  #socket(of: string): string {
    return join(this.#deps.directory, `${this.name}.${of}`);
  }

  #args(): string[] {
    const { name, image, disks, directory } = this.#deps;
    const mac = `52:54:00:77:00:0${ADDRESS[name].slice(-1)}`;
    // On a busy host, the emulated timer can seem to stand still while the kernel checks it.
    // With random addresses, QEMU would translate the code of Node again for each process.
    const kernel = `no_timer_check norandmaps console=ttyS0 quiet root=/dev/vda ro panic=-1 mitigations=off net.ifnames=0 random.trust_cpu=on`;
    return [
      ...[
        '-accel',
        'tcg',
        '-cpu',
        'max',
        '-m',
        MEMORY[name],
        '-nodefaults',
        '-no-reboot',
        '-display',
        'none',
      ],
      ...['-kernel', image.kernel, '-initrd', image.initrd],
      ...['-append', `${kernel} init=/guest-init.sh lab_name=${name} lab_address=${ADDRESS[name]}`],
      ...['-drive', `file=${image.disk},format=raw,if=virtio,snapshot=on`],
      ...disks.flatMap(({ path, isKept }) => [
        '-drive',
        `file=${path},format=raw,if=virtio,${isKept ? 'cache=writeback' : 'snapshot=on'}`,
      ]),
      ...['-netdev', `tap,id=net,ifname=${name},script=no,downscript=no`],
      ...['-device', `virtio-net-pci,netdev=net,mac=${mac},romfile=`, '-device', 'virtio-rng-pci'],
      ...['-serial', `file:${join(directory, `${name}.console`)}`],
      ...['-serial', `unix:${this.#socket('line')},server=on,wait=off`],
      ...['-monitor', `unix:${this.#socket('monitor')},server=on,wait=off`],
    ];
  }
}

async function dial(path: string): Promise<Socket> {
  while (true) {
    const socket = connect(path);
    try {
      await once(socket, 'connect');
      return socket;
    } catch {
      // It is not listening yet.
      await pause(50);
    }
  }
}

function ip(...args: readonly string[]): void {
  execFileSync('ip', args, { stdio: ['ignore', 'ignore', 'pipe'] });
}
