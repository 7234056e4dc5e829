/**
 * A Windows machine, as far as Wine can be one, with the zip unpacked. Everything that works around Wine is in this
 * directory.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, cpSync, mkdirSync, openSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { run } from '../../../scripts/package/run.ts';
import { WINDOWS_COMPILER } from '../../../scripts/package/windows/zip.ts';

const UNPACKED = 'C:\\Mes programmes (x64) é';

export class Wine {
  /** The directory of Lockstep, as Windows names it. */
  readonly program: string;
  readonly #prefix: string;
  #inside: readonly string[] = [];
  #commands = 0;

  private constructor(prefix: string, zip: string) {
    this.#prefix = prefix;
    this.program = `${UNPACKED}\\${basename(zip, '.zip')}`;
  }

  /** `prefix`: a new directory for the machine's files. */
  static async install(prefix: string, zip: string): Promise<Wine> {
    const wine = new Wine(prefix, zip);
    const workarounds = wine.path('C:\\wine');
    mkdirSync(prefix);
    // Node refuses the version of Windows that Wine reports by default.
    expect(await wine.#spawn(['wine', 'winecfg', '-v', 'win10'], prefix)).toMatch(/^0: /);
    await wine.#spawn(['wineserver', '--wait'], prefix);
    cpSync(import.meta.dirname, workarounds, { recursive: true });
    run(WINDOWS_COMPILER, ['-shared', 'lmdb-mapping.c', '-lntdll', '-ldbghelp', '-o', 'lmdb-mapping.node'], {
      directory: workarounds,
    });
    run('unzip', ['-q', zip, '-d', wine.path(UNPACKED)]);
    // Wine 8 has VirtualAlloc2, but refuses its placeholders, so V8 aborts. If V8 can't find the function, it does without.
    const node = wine.path('bin\\node.exe');
    writeFileSync(node, readFileSync(node, 'latin1').replace('VirtualAlloc2', 'VirtualAlloc_'), 'latin1');
    return wine;
  }

  /** Starts its services. It runs until the end of the test. `inside`: that of a machine with its own network. */
  async boot(inside: readonly string[] = []): Promise<void> {
    this.#inside = inside;
    onTestFinished(() => this.#powerOff());
    await this.#powerOn();
  }

  /** Kills all its processes, and starts its services again. */
  async restart(whileOff?: () => void): Promise<void> {
    await this.#powerOff();
    whileOff?.();
    await this.#powerOn();
  }

  async #powerOn(): Promise<void> {
    // Services would otherwise end with the last program.
    await this.#spawn(['wineserver', '--persistent']);
    await this.cmd('ver');
  }

  async #powerOff(): Promise<void> {
    for (const flag of ['--kill', '--wait']) await this.#spawn(['wineserver', flag]);
  }

  /** Returns the Linux path of a file on C:. Other paths start at Lockstep's directory, where commands run. */
  path(file: string): string {
    const absolute = file.startsWith('C:') ? file : `${this.program}\\${file}`;
    return join(this.#prefix, 'drive_c', ...absolute.split('\\').slice(1));
  }

  /** Runs a line of cmd, and returns its exit code and output. `tracer`: a Linux command that runs Wine. */
  cmd(line: string, tracer: readonly string[] = []): Promise<string> {
    // Wine would escape the quotes in an argument, and read a batch file in a code page of DOS.
    writeFileSync(this.path('C:\\wine\\line.bat'), '@%LINE%\r\n');
    return this.#spawn([...tracer, 'env', `LINE=${line}`, 'wine', 'cmd', '/c', 'C:\\wine\\line.bat']);
  }

  /** Returns the Linux IDs of this machine's processes whose command line matches. */
  processes(pattern: RegExp): number[] {
    const read = (pid: string, file: string): string => {
      try {
        return readFileSync(`/proc/${pid}/${file}`, 'utf8').replaceAll('\0', ' ');
      } catch {
        return '';
      }
    };
    return readdirSync('/proc')
      .filter((pid) => pattern.test(read(pid, 'cmdline')) && read(pid, 'maps').includes(`${this.#prefix}/`))
      .map(Number);
  }

  async #spawn(words: readonly string[], cwd = this.path('.')): Promise<string> {
    // Debian's Wine does not reserve the fixed addresses of Windows. If a random heap lies there, a process can't start.
    const [program = '', ...args] = [...this.#inside, 'setarch', '--addr-no-randomize', ...words];
    const env = {
      PATH: process.env['PATH'],
      HOME: this.#prefix,
      LC_ALL: 'C.UTF-8',
      WINEPREFIX: this.#prefix,
      WINEPATH: `${this.program}\\bin`,
      WINEDEBUG: '-all',
      // No downloads of .NET and a browser, no menu entries, and no debugger that waits after a crash.
      WINEDLLOVERRIDES: 'mscoree,mshtml,winemenubuilder.exe,winedbg.exe=',
      NODE_OPTIONS: '--require=C:/wine/lmdb-mapping.cjs',
    };
    // Node under Wine can't write to a pipe of Linux.
    const file = join(this.#prefix, `output-${++this.#commands}`);
    const output = openSync(file, 'a');
    const child = spawn(program, args, { cwd, env, stdio: ['ignore', output, output] });
    closeSync(output);
    const [code] = (await once(child, 'exit')) as [number | null];
    return `${code}: ${readFileSync(file, 'utf8').replaceAll('\r', '')}`;
  }
}
