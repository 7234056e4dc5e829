/**
 * A machine with Debian, systemd and everything that docs/features/services.md and
 * docs/clients/listeners.md require. It has no compiler, nothing of this machine, and only the
 * network that a test provides. Needs root, and mmdebstrap for the first one.
 */
import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { projectDirectory } from '../../../src/profile/index.ts';

const run = promisify(execFile);
const SUITE = 'bookworm';
const PACKAGES = ['iproute2', 'iputils-arping', 'polkitd'];

export type DebianOptions = Readonly<{
  name?: string;
  /** A directory of this machine that it sees as /srv/lockstep. */
  share?: string;
  /** Further packages that it has. */
  packages?: readonly string[];
}>;

export type CommandResult = Readonly<{ code: number; output: string }>;

export class DebianMachine {
  /** Its files, as seen by this machine. */
  readonly root: string;
  readonly #process: ChildProcess;
  #init = '';

  private constructor(root: string, share: string) {
    this.root = root;
    const script = join(import.meta.dirname, 'boot-debian.sh');
    // Ends with the tests, for any reason.
    const args = [
      '--pdeathsig=KILL',
      'unshare',
      '--mount',
      'sh',
      script,
      root,
      basename(dirname(root)),
      share,
    ];
    this.#process = spawn('setpriv', args, { stdio: ['ignore', 'ignore', 'inherit'] });
  }

  /** The PID of its first process on this machine. */
  get pid(): number {
    return Number(this.#init);
  }

  static async boot(options: DebianOptions = {}): Promise<DebianMachine> {
    const place = await mkdtemp(join(tmpdir(), 'lockstep-debian-'));
    // Keeps owners and devices.
    await run('cp', ['-a', await installed([...PACKAGES, ...(options.packages ?? [])]), join(place, 'root')]);
    await writeFile(join(place, 'root/etc/hostname'), `${options.name ?? 'small-debian'}\n`);
    if (options.share !== undefined) await mkdir(join(place, 'root/srv/lockstep'));
    const machine = new DebianMachine(join(place, 'root'), options.share ?? '');
    await machine.#isUp();
    return machine;
  }

  /** Returns the output of a shell command there, including errors. */
  async run(command: string): Promise<CommandResult> {
    const spaces = ['--mount', '--net', '--pid', '--ipc', '--uts', '--cgroup', '--root', '--wd'];
    const clean = ['env', '-i', 'PATH=/usr/sbin:/usr/bin', 'HOME=/root'];
    const args = ['--target', this.#init, ...spaces, ...clean, 'sh', '-c', `exec 2>&1; ${command}`];
    try {
      return { code: 0, output: (await run('nsenter', args)).stdout };
    } catch (failure) {
      const { code, stdout } = failure as { code: number; stdout: string };
      return { code, output: stdout };
    }
  }

  /** The same for a command that must succeed. */
  async runOrThrow(command: string): Promise<string> {
    const { code, output } = await this.run(command);
    if (code !== 0) throw new Error(`${command}: exit code ${code}\n${output}`);
    return output;
  }

  /** Repeats the command with a short pause until the output matches. */
  async until(command: string, answer: RegExp): Promise<void> {
    while (!answer.test((await this.run(command)).output)) await breath();
  }

  /** Does nothing if the machine has already been ended. */
  async end(): Promise<void> {
    if (this.#process.killed) return;
    const ended = new Promise((resolve) => this.#process.once('close', resolve));
    this.#process.kill('SIGKILL');
    await ended;
    const place = dirname(this.root);
    // The kernel ends its processes after the one that held the machine. A control group can only be removed
    // when it is empty.
    const groups = `mount -t cgroup2 cgroup2 "$1"
      while grep -q "populated 1" "$1/$2/cgroup.events"; do sleep 0.05; done
      find "$1/$2" -depth -type d -exec rmdir {} +`;
    await run('unshare', ['--mount', 'sh', '-ec', groups, 'sh', join(this.root, 'mnt'), basename(place)]);
    await rm(place, { recursive: true });
  }

  async #isUp(): Promise<void> {
    const { pid = 0 } = this.#process;
    while (this.#process.exitCode === null) {
      this.#init = (await readFile(`/proc/${pid}/task/${pid}/children`, 'utf8')).trim();
      if (/^\d+$/.test(this.#init) && (await this.run('systemctl is-system-running --wait')).code === 0)
        return;
      await breath();
    }
    throw new Error('the machine has ended while it booted');
  }
}

const breath = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 50));

/** The files of a new installation, created once per checkout. */
async function installed(packages: readonly string[]): Promise<string> {
  const place = join(
    projectDirectory,
    'node_modules/.cache/lockstep',
    `debian-${[SUITE, ...packages].join('-')}`,
  );
  if (existsSync(place)) return place;
  await mkdir(dirname(place), { recursive: true });
  const making = await mkdtemp(`${place}-`);
  // They need not survive a power failure.
  const quick = '--dpkgopt=force-unsafe-io';
  const args = ['--variant=apt', quick, `--include=systemd,${packages.join(',')}`, SUITE, making];
  // Uses a separate mount namespace. If it is killed, no directory of this machine stays mounted there.
  await run('unshare', ['--mount', 'mmdebstrap', ...args]);
  // Another test may have created it meanwhile.
  await rename(making, place).catch(() => rm(making, { recursive: true }));
  return place;
}
