/**
 * Follows the steps of one recipe of docs/features/recipes.md on two new machines, which end with the test.
 */
import { execFile } from 'node:child_process';
import { mkdir, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFailed, onTestFinished } from 'vitest';
import { otherServer, SERVERS, type ServerName } from '../../src/base/index.ts';
import type { DebianMachine } from '../support/machines/debian.ts';
import { TwoMachines } from '../support/machines/two-machines.ts';
import { ManualPage } from '../support/manual-page.ts';

export const PASSWORD = 'one password for all';
export const SERVICES = new ManualPage('features/services.md');
const ADDRESSES = new ManualPage('clients/listeners.md');
const PAGE = new ManualPage('features/recipes.md');
/** The packages of all recipes, so that they share one installation of Debian. */
const PACKAGES = ['e2fsprogs', 'mosquitto-clients', 'nodejs', 'postgresql', 'sg3-utils'];
const KILL = 'Kill the active server';
const CONSOLE = 'journalctl --identifier lockstep --identifier flock --lines 50';

export class Recipe {
  readonly both: TwoMachines;
  readonly #heading: string;

  private constructor(both: TwoMachines, heading: string) {
    this.both = both;
    this.#heading = heading;
  }

  /** Resolves when the pair is protected. */
  static async start(heading: string): Promise<Recipe> {
    const both = await TwoMachines.boot(PACKAGES);
    let consoles = '';
    onTestFailed(() => console.log(consoles));
    onTestFinished(async () => {
      await both.each(async (machine) => {
        const { output } = await machine.run(CONSOLE);
        consoles += output;
      });
      await both.end();
    });
    // Services get their PID namespaces only if a /proc is fully visible, and these machines cover a file of theirs.
    await both.each((machine) => machine.runOrThrow('mkdir /run/proc && mount -t proc proc /run/proc'));
    await both.setUp();
    return new Recipe(both, heading);
  }

  code(step: number): string[] {
    return PAGE.code(this.#heading, step);
  }

  /** Types the commands of a step, or the given ones. Each question is answered with the password. */
  async type(machine: DebianMachine, step: number | readonly string[]): Promise<string> {
    let output = '';
    for (const command of typeof step === 'number' ? this.code(step) : step) {
      // These machines have no terminal, so Lockstep does not ask.
      const line = command.replace(/^lockstep user add .*/, 'head -1 | $& --password-stdin');
      output += await machine.runOrThrow(
        `export PATH=/usr/local/bin:$PATH PASSWORD='${PASSWORD}'; yes "$PASSWORD" | head -2 | {\n${line}\n}`,
      );
    }
    return output;
  }

  /** Writes the file of a step. `change` makes the replacements that the step asks for. */
  async write(machine: DebianMachine, step: number, change = (text: string) => text): Promise<void> {
    const [, path = ''] = /write this to `(.+?)`/.exec(PAGE.step(this.#heading, step)) ?? [];
    await put(machine, path, [change(this.code(step).join('\n'))]);
  }

  async allowAddresses(): Promise<void> {
    const lines = ADDRESSES.block('Floating IP addresses', '[Service]');
    await this.both.each(async (machine) => {
      await put(machine, '/etc/systemd/system/lockstep.service.d/override.conf', lines);
      await machine.runOrThrow('systemctl daemon-reload');
    });
  }

  /** Adds the lines of a step to the profile, and applies them. The primary is active afterwards. */
  async apply(step: number): Promise<void> {
    const isForEach = PAGE.step(this.#heading, step).includes('**each** server');
    await this.both.change(this.code(step).join('\n'), isForEach ? SERVERS : ['primary']);
    await this.both.primary.runOrThrow('lockstep wait protected --for 5m');
    if ((await this.both.active()) !== 'primary')
      await this.both.primary.runOrThrow('lockstep switchover && lockstep wait protected --for 5m');
    expect(await this.both.active()).toBe('primary');
    expect(await this.both.primary.runOrThrow('journalctl --unit lockstep')).not.toContain('LS_SERVICE_OPEN');
  }

  /** Kills the active server. Resolves when it is back as the standby. */
  async kill(active: ServerName): Promise<void> {
    await this.type(this.both[active], PAGE.code(KILL, 1));
    await expect
      .poll(() => this.state(otherServer(active)), { interval: 1_000 })
      .toMatch(/ACTIVE|STANDALONE/);
    await this.type(this.both[otherServer(active)], PAGE.code(KILL, 2));
  }

  /** The last state on a server's console. */
  async state(server: ServerName): Promise<string> {
    const pattern = `'(?<=${server} Server switched to )\\w+'`;
    return this.both[server].runOrThrow(`journalctl --unit lockstep | grep -ioP ${pattern} | tail -1`);
  }

  /** Runs a command on the third machine, where the clients are. */
  async client(command: string): Promise<string> {
    const [program = '', ...words] = this.both.third.inside;
    const env = { ...process.env, PASSWORD, PGPASSWORD: PASSWORD, PGCONNECT_TIMEOUT: '5' };
    return (await promisify(execFile)(program, [...words, 'sh', '-ec', command], { env })).stdout;
  }
}

/** Writes a file. Scripts become executable. */
export async function put(machine: DebianMachine, path: string, lines: readonly string[]): Promise<void> {
  const file = join(machine.root, path);
  const text = `${lines.join('\n')}\n`;
  await mkdir(dirname(file), { recursive: true });
  await writeFile(file, text, { mode: text.startsWith('#!') ? 0o755 : 0o644 });
}
