/**
 * Runs the built pair on real shares: a file server and two machines with real NFSv4 or SMB mounts and one
 * server each. It first checks what the code of the lock keeper sees through the mount, and then what
 * `lockstep doctor` reports about correct and dangerous mounts. Faults under load follow: kill -9, a frozen
 * process, a cut cable, a machine that is frozen and woken, and a restart of the file server. It shows how
 * long clients waited and whether anything acknowledged was lost. See
 * docs/internals/verification.md, "The lab".
 *
 *     npm run lab -- [--share nfs,smb] [--lease 90] [--last-release] [--set timing.keeperTimeout=8000] [looks doctor kill freezeProcess cut freeze reboot]
 *
 * `--last-release`: in each fault, the server that fails runs that release. `--consoles`: prints what the
 * servers have logged, after the faults.
 *
 * Exit code 1: something was wrong.
 */
import { execFileSync, spawn } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { build } from 'esbuild';
import type { ServerName } from '../../src/base/index.ts';
import { projectDirectory } from '../../src/profile/index.ts';
import { LAST_RELEASE, releasedProgram } from '../../test/support/processes/releases.ts';
import type { LoadReport } from '../bench/load.ts';
import { native } from '../bench/native.ts';
import { INSIDE, isolated } from '../chaos/isolate.ts';
import { directImports } from '../build/direct-imports.ts';
import { DoctorPart } from './doctor.ts';
import { fileServer, LEASE_SECONDS, type FileServer, type ShareName } from './file-servers.ts';
import { image, writeDisk, type Image } from './image.ts';
import { shareChecks } from './share-checks.ts';
import { ADDRESS, Machine, wire } from './machines.ts';
import { other, Pair, RELEASED } from './pair.ts';

const FAULTS = ['kill', 'freezeProcess', 'cut', 'freeze', 'reboot'] as const;
type Fault = (typeof FAULTS)[number];

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    share: { type: 'string', default: 'nfs,smb' },
    lease: { type: 'string', default: String(LEASE_SECONDS) },
    'last-release': { type: 'boolean', default: false },
    consoles: { type: 'boolean', default: false },
    set: { type: 'string', multiple: true, default: [] },
    [INSIDE.slice(2)]: { type: 'boolean', default: false },
  },
});
const isAsked = (what: string): boolean => positionals.length === 0 || positionals.includes(what);

const began = performance.now();
const say = (text: string): void =>
  console.error(`[${((performance.now() - began) / 1000).toFixed(1).padStart(6)} s] ${text}`);

async function run(): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), 'lockstep-lab-'));
  const base = image(say);
  const program = join(folder, 'program.img');
  writeDisk(program, '400M', await shippedProgram(folder));
  wire();
  let isRight = true;
  for (const share of values.share.split(',') as ShareName[])
    // as given on the command line
    isRight = (await new Lab(share, base, join(folder, share), program).play()) && isRight;
  return isRight ? 0 : 1;
}

/** The files of an installation, without those for developers. */
async function shippedProgram(folder: string): Promise<string> {
  const directory = join(folder, 'program');
  for (const part of ['dist', 'profiles', 'package.json', 'package-lock.json', 'node_modules'])
    cpSync(join(projectDirectory, part), join(directory, part), {
      recursive: true,
      verbatimSymlinks: true,
      // Other tools may keep a whole Debian there.
      filter: (path) => !path.endsWith('node_modules/.cache'),
    });
  await build({
    entryPoints: [join(import.meta.dirname, 'share-probe.ts')],
    outdir: join(directory, 'dist/lab'),
    bundle: true,
    platform: 'node',
    format: 'esm',
    packages: 'external',
    plugins: [directImports],
  });
  if (!values['last-release']) {
    execFileSync('npm', ['prune', '--omit=dev', '--ignore-scripts'], { cwd: directory, stdio: 'ignore' });
    return directory;
  }
  const main = await releasedProgram(LAST_RELEASE);
  if (main === null) throw new Error('the clone is missing the last release; run git fetch --unshallow');
  // It finds the libraries of this checkout in the directory above, including those that are bundled today.
  for (const part of ['dist', 'profiles', 'package.json'])
    cpSync(join(main, '../../..', part), join(directory, RELEASED, part), { recursive: true });
  return directory;
}

class Lab {
  readonly #share: ShareName;
  readonly #server: FileServer;
  readonly #files: Machine;
  readonly #machines: Record<ServerName, Machine>;
  readonly #pair: Pair;

  constructor(share: ShareName, base: Image, directory: string, program: string) {
    mkdirSync(directory);
    const data = join(directory, 'data.img');
    writeDisk(data, '512M');
    this.#share = share;
    this.#server = fileServer(share, Number(values.lease));
    const programDisk = { path: program, isKept: false };
    // For the stores that doctor checks.
    const store = join(directory, 'store.img');
    writeDisk(store, '2G');
    const deps = { image: base, directory, disks: [programDisk, { path: store, isKept: false }] };
    this.#files = new Machine({
      ...deps,
      name: 'files',
      disks: [programDisk, { path: data, isKept: true }],
    });
    this.#machines = {
      primary: new Machine({ ...deps, name: 'primary' }),
      secondary: new Machine({ ...deps, name: 'secondary' }),
    };
    this.#pair = new Pair({
      machines: this.#machines,
      gatewayPort: this.#server.port,
      sets: values.set,
    });
  }

  /** Returns true if everything was correct. */
  async play(): Promise<boolean> {
    const all = [this.#files, ...Object.values(this.#machines)];
    try {
      await Promise.all(all.map((machine) => machine.boot()));
      await this.#files.runOrThrow(this.#server.start);
      for (const machine of Object.values(this.#machines))
        await machine.runOrThrow(this.#server.mount(), 300_000);
      say(`${this.#share}: mounted with ${this.#server.mountOptions}`);
      const isFresh = !isAsked('looks') || (await this.#look());
      const isTold = !isAsked('doctor') || (await this.#examine());
      const faults = FAULTS.filter(isAsked);
      return (faults.length === 0 || (await this.#break(faults))) && isFresh && isTold;
    } catch (failure) {
      console.error(failure);
      for (const machine of all) {
        const { output } = await machine
          .run('dmesg | tail -n 20; tail -n 40 /tmp/console', 5_000)
          .catch(() => ({ output: 'no answer' }));
        console.error(`--- ${machine.name}\n${output}`);
      }
      return false;
    } finally {
      for (const machine of all) await machine.switchOff();
    }
  }

  async #look(): Promise<boolean> {
    const { primary, secondary } = this.#machines;
    const found = await shareChecks(primary, secondary);
    console.log('| share | what | ms | |\n|---|---|--:|---|');
    for (const { what, ms, isRight } of found)
      console.log(`| ${this.#share} | ${what} | ${ms ?? ''} | ${isRight ? 'yes' : 'NO'} |`);
    return found.every(({ isRight }) => isRight);
  }

  #examine(): Promise<boolean> {
    const deps = { share: this.#share, server: this.#server, files: this.#files, pair: this.#pair, say };
    return new DoctorPart(deps).play();
  }

  async #break(faults: readonly Fault[]): Promise<boolean> {
    if (values['last-release']) this.#pair.released = 'primary';
    for (const server of ['primary', 'secondary'] as const) await this.#pair.serve(server);
    console.log(
      '| share | fault | no acknowledgement ms | no delivery ms | acknowledged | lost | twice | out of order |',
    );
    console.log('|---|---|--:|--:|--:|--:|--:|--:|');
    let isSound = true;
    for (const fault of faults) {
      const report = await this.#strike(fault);
      const { gapAckMs = NaN, gapDelivMs = NaN, acked, lost, dups, order, error } = report;
      const gaps = [gapAckMs, gapDelivMs].map(Math.round);
      if (error !== '') say(`the load generator: ${error}`);
      console.log(
        `| ${this.#share} | ${fault} | ${gaps.join(' | ')} | ${acked} | ${lost} | ${dups} | ${order} |`,
      );
      isSound &&= lost === 0 && order === 0;
    }
    if (values.consoles)
      for (const machine of Object.values(this.#machines))
        console.error(`--- ${machine.name}\n${await machine.runOrThrow('cat /tmp/console')}`);
    return isSound;
  }

  async #strike(fault: Fault): Promise<LoadReport> {
    const active = await this.#pair.withReleasedActive();
    const victim = this.#machines[active];
    say(`${this.#share}: ${fault}; ${active} serves`);
    const traffic = new Traffic([active, other(active)]);
    await pause(8_000);
    if (fault === 'reboot') {
      await this.#files.switchOff();
      await this.#files.boot();
      await this.#files.runOrThrow(this.#server.start);
      await pause(10_000);
      return traffic.end();
    }
    if (fault === 'kill') await victim.runOrThrow('kill -9 $(cat /tmp/pid)');
    if (fault === 'freezeProcess') await victim.runOrThrow('kill -STOP $(cat /tmp/pid)');
    if (fault === 'cut') victim.cut();
    if (fault === 'freeze') await victim.freeze();
    await this.#pair.until('the other server is active', async () =>
      ['STANDALONE', 'ACTIVE'].includes(await this.#pair.state(other(active))),
    );
    await pause(10_000);
    if (fault === 'cut') victim.heal();
    if (fault === 'freeze') await victim.wake();
    // Starts a server again that was stopped by its keeper, as a service manager would.
    const isGone = (await victim.run('kill -0 $(cat /tmp/pid)')).code !== 0;
    if (fault === 'freezeProcess') say(isGone ? 'its keeper has killed it' : 'IT STILL HAS ITS PORTS');
    if (isGone) await this.#pair.serve(active);
    return traffic.end();
  }
}

/** Starts a publisher and a durable subscriber that know both servers. */
class Traffic {
  readonly #report: Promise<LoadReport>;
  readonly #stop: () => void;

  constructor(servers: readonly ServerName[]) {
    const endpoints = servers.map((server) => `${ADDRESS[server]}:1883`).join();
    const words = ['failover', '-e', endpoints, '-r', '50', '-W', '16', '-d', '3600', '--connect-ms', '3000'];
    const child = spawn(
      native('mqload'),
      [...words, '--ack-timeout', '5000', '--drain', '30', '--drain-max', '120', '-j'],
      {
        stdio: ['ignore', 'pipe', 'inherit'],
      },
    );
    let said = '';
    child.stdout.setEncoding('utf8').on('data', (text: string) => (said += text));
    this.#stop = () => void child.kill('SIGTERM');
    this.#report = new Promise((resolve, reject) => {
      child.once('close', () => {
        const line = said.split('\n').find((text) => text.startsWith('{'));
        if (line === undefined) reject(new Error('the load generator printed nothing'));
        else resolve(JSON.parse(line) as LoadReport); // as mqload prints it
      });
    });
    this.#report.catch(() => undefined);
  }

  /** Stops publishing new messages, and waits for those in flight. */
  end(): Promise<LoadReport> {
    this.#stop();
    return this.#report;
  }
}

if (process.argv.includes(INSIDE)) process.exitCode = await run();
else {
  // Debian may be unreachable on the machine that runs the lab.
  image(say);
  if (values['last-release']) await releasedProgram(LAST_RELEASE);
  process.exitCode = await isolated();
}
