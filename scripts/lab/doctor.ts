/**
 * Checks what `lockstep doctor` reports about real mounts: correct ones, each dangerous option, a file server
 * that hangs, and two machines that have mounted different directories. Source: docs/operate/doctor.md,
 * docs/setup/share.md ("The share").
 */
import type { ServerName } from '../../src/base/index.ts';
import type { Severity } from '../../src/core/doctor/index.ts';
import type { ServerFinding } from '../../src/reports/index.ts';
import type { FileServer, ShareName } from './file-servers.ts';
import { ADDRESS, type Machine } from './machines.ts';
import type { Pair } from './pair.ts';

type Report = Readonly<{ isWhole: boolean; findings: readonly ServerFinding[] }>;
/** The expected findings. There must be no others, except for checks that passed. */
type Said = readonly (readonly [Severity, RegExp])[];

/** A machine before its first start, as after the installation. */
type Case = Readonly<{
  /** Mount options for the share; by default those of the manual. */
  options?: string;
  /** `key=value` of the profile. */
  sets?: readonly string[];
  /** Something that was done to the machine, and how to undo it. */
  done?: readonly [string, string];
  says: Said;
}>;

const TWO_SERVE = /both could be active at the same time/;
const STALE = /see old data after the other server has replaced it/;
const READ_ONLY: Said = [['repair', /"ro": no server can write there/]];
const OLD_NFS = ['repair', /"vers=3": the lock of a machine that loses power stays/] as const;
const RECOVERY = '/sys/module/nfs/parameters/recover_lost_locks';

const ANYWHERE: readonly Case[] = [
  { says: [] },
  {
    sets: [`gateway.host=${ADDRESS.secondary}`],
    says: [
      ['think', new RegExp(`gateway.host is ${ADDRESS.secondary}, but ${ADDRESS.files} provides the share`)],
    ],
  },
  { sets: ['lock.file=/data/lock.lck'], says: [['repair', /on this machine's own disk/]] },
];

const CASES: Readonly<Record<ShareName, readonly Case[]>> = {
  nfs: [
    ...ANYWHERE,
    { options: 'vers=4.2,soft', says: [['think', /"soft": if the file server is slow/]] },
    { options: 'vers=4.2,nocto', says: [['repair', STALE]] },
    { options: 'vers=4.2,ro', says: READ_ONLY },
    // Linux ignores these options with NFS 4 and always sends locks to the file server.
    { options: 'vers=4.2,nolock', says: [] },
    { options: 'vers=4.2,local_lock=all', says: [] },
    {
      done: [`echo Y > ${RECOVERY}`, `echo N > ${RECOVERY}`],
      says: [['repair', /would reclaim a lock that it has lost/]],
    },
  ],
  smb: [
    ...ANYWHERE,
    { sets: ['lock.freeAfter=0'], says: [] },
    { options: 'vers=3.1.1,cache=strict', says: [] },
    { options: 'vers=3.1.1,cache=loose', says: [['repair', STALE]] },
    { options: 'vers=3.1.1,nobrl', says: [['repair', TWO_SERVE]] },
    { options: 'vers=3.1.1,ro', says: READ_ONLY },
    { options: 'vers=2.1', says: [['think', /"vers=2.1": Lockstep was only tested with SMB 3/]] },
  ],
};

const HANGS: Said = [
  // One that has run before would start, and wait for the share.
  ['repair', /This server would not start: .*has not responded for 5 s/s],
  ['repair', /Can't write to \/share.*: it has not responded for 5 s/],
  ['repair', /The gateway .* is not responding/],
];

/** A file server with default settings: a lease of 90 s, and NFS 3 as well. */
const AS_IT_COMES = [
  'rpc.nfsd 0',
  'sed -i.lab s/lease-time=.*/lease-time=90/ /etc/nfs.conf',
  '{ pidof rpcbind || rpcbind; }',
  'kill $(pidof rpc.mountd)',
  'rpc.mountd',
  'rpc.nfsd 4',
].join(' && ');
const AS_BEFORE = 'rpc.nfsd 0 && mv /etc/nfs.conf.lab /etc/nfs.conf && rpc.nfsd -N 3 4';
const OLD_CASES: readonly Case[] = [
  { says: [] },
  { options: 'vers=3', says: [OLD_NFS] },
  ...['nolock', 'local_lock=all', 'local_lock=flock'].map((option) => ({
    options: `vers=3,${option}`,
    says: [['repair', TWO_SERVE], OLD_NFS] as const,
  })),
];

/** For commands that take some seconds on an idle host. */
const SLOW_MS = 300_000;
/** A program may still use the share for a moment after it was stopped. */
const UNMOUNT = 'while mountpoint -q /share; do umount /share || sleep 1; done';

/** Emulated machines, disks, lines and shares are slow, so these findings are correct there. */
const OF_LAB = [
  /stores 4 KiB in/,
  /has a round trip of/,
  /is released .* after its holder dies/,
  /^Can't (test|measure) .* too busy/,
  /^The timeouts are too short for these machines/,
];
const isOfLab = ({ text }: ServerFinding): boolean => OF_LAB.some((words) => words.test(text));

export type DoctorDeps = Readonly<{
  share: ShareName;
  server: FileServer;
  files: Machine;
  pair: Pair;
  say: (text: string) => void;
}>;

export class DoctorPart {
  readonly #deps: DoctorDeps;
  /** The profile of both servers, in addition to the lab's own settings. */
  readonly #sets: readonly string[];
  #isRight = true;

  constructor(deps: DoctorDeps) {
    this.#deps = deps;
    // Uses a separate record, because other parts of the lab start with new stores.
    this.#sets = [
      'store.path=/data/store',
      'lock.file=/share/doctor/lock.lck',
      // With these, doctor has no advice on the clients.
      'access.anonymous=deny',
      'amqp.topicNames=activemq',
      ...(deps.share === 'smb' ? ['lock.freeAfter=12000'] : []),
    ];
  }

  /**
   * Returns true if all reports were correct. The share is mounted on both machines as in the manual, before
   * and after.
   */
  async play(): Promise<boolean> {
    console.log('| share | situation | exit code | what doctor reports | |\n|---|---|--:|---|---|');
    await this.mounts();
    await this.both();
    return this.#isRight;
  }

  /** Tests with one machine. */
  async mounts(): Promise<void> {
    const { share, files } = this.#deps;
    await files.runOrThrow(
      'mkdir -p /data/share/doctor /data/share/other/doctor && chmod -R 777 /data/share',
    );
    await this.#alone(CASES[share]);
    await this.#frozen();
    if (share === 'nfs') await this.#asItComes();
  }

  /** Tests with a server on each machine. */
  async both(): Promise<void> {
    const { server, pair } = this.#deps;
    const { primary, secondary } = pair.machines;
    await primary.runOrThrow(server.mount(), SLOW_MS);
    for (const name of ['primary', 'secondary'] as const) await pair.serve(name, this.#sets);
    await pair.protected();
    for (const name of ['primary', 'secondary'] as const)
      await this.#asked(name, `both serve, the ${name} is asked`, []);
    await this.#apart();
    for (const name of ['primary', 'secondary'] as const) await this.#ended(name);
    await secondary.runOrThrow(`${UNMOUNT} && ${server.mount()}`, SLOW_MS);
  }

  /** Tests one machine on which no server is running yet. Its share is not mounted afterwards. */
  async #alone(cases: readonly Case[]): Promise<void> {
    const { server, pair } = this.#deps;
    const { primary } = pair.machines;
    for (const { options, sets = [], done, says } of cases) {
      await primary.runOrThrow(UNMOUNT, SLOW_MS);
      await primary.runOrThrow(server.mount(options), SLOW_MS);
      if (done !== undefined) await primary.runOrThrow(done[0]);
      const what = [options ?? server.mountOptions, ...sets, ...(done ?? []).slice(0, 1)].join('; ');
      await this.#asked('primary', what, says, ['--quick'], sets);
      if (done !== undefined) await primary.runOrThrow(done[1]);
    }
    await primary.runOrThrow('umount /share');
  }

  async #asItComes(): Promise<void> {
    const { server, files, pair } = this.#deps;
    const { primary, secondary } = pair.machines;
    await secondary.runOrThrow('umount /share');
    await files.runOrThrow(AS_IT_COMES);
    // Without these, a machine gets no locks with NFS 3.
    await primary.runOrThrow('rpcbind && rpc.statd');
    await this.#alone(OLD_CASES);
    await files.runOrThrow(AS_BEFORE);
    await secondary.runOrThrow(server.mount(), SLOW_MS);
  }

  /** Freezes the file server. */
  async #frozen(): Promise<void> {
    const { share, server, files, pair } = this.#deps;
    await pair.machines.primary.runOrThrow(server.mount(), SLOW_MS);
    await files.freeze();
    if (share === 'nfs')
      await pair.machines.primary.runOrThrow(
        "until grep -q 'lease_expired=[1-9]' /proc/self/mountstats; do sleep 0.5; done",
      );
    const says: Said = share === 'nfs' ? [...HANGS, ['repair', /has not renewed the lease/]] : HANGS;
    await this.#asked('primary', 'the file server is frozen', says);
    await files.wake();
    await pair.machines.primary.runOrThrow('umount /share', SLOW_MS);
  }

  /** Each machine has mounted a different directory of the file server. */
  async #apart(): Promise<void> {
    const { server, pair } = this.#deps;
    await this.#ended('secondary');
    await pair.machines.secondary.runOrThrow(`${UNMOUNT} && ${server.mount(undefined, '/other')}`, SLOW_MS);
    await pair.serve('secondary', this.#sets);
    await pair.until('the secondary is back', async () =>
      (await pair.state('secondary')).startsWith('PASSIVE'),
    );
    await this.#asked('primary', 'the secondary has mounted a different directory', [
      ['repair', /One server does not see what the other writes/],
      ['repair', /The record that this server knows is not on the share/],
    ]);
  }

  /** On these machines, nothing reads the exit codes of processes, so their PIDs remain. */
  async #ended(name: ServerName): Promise<void> {
    await this.#deps.pair.machines[name].runOrThrow(
      "kill $(cat /tmp/pid); until grep -q 'Stopped after' /tmp/console; do sleep 0.2; done; rm /tmp/console",
    );
  }

  async #asked(
    name: ServerName,
    what: string,
    says: Said,
    flags: readonly string[] = [],
    sets: readonly string[] = [],
  ): Promise<void> {
    const { share, pair, say } = this.#deps;
    const command = pair.command('doctor', name, [...this.#sets, ...sets]);
    const { code, output } = await pair.machines[name].run(
      `${command} --json ${flags.join(' ')} 2> /tmp/doctor`,
      SLOW_MS,
    );
    const { findings, isWhole } = JSON.parse(output) as Report; // The output of `--json`.
    const told = findings.filter(({ gravity }) => gravity !== 'fine');
    // After the installation, it is correct that no server is running.
    const rest = told.filter((one) => one.check !== 'server' && !isOfLab(one));
    const wanted = told.some(({ gravity }) => gravity === 'repair') ? 13 : told.length > 0 ? 12 : 0;
    const isRight =
      code === wanted &&
      isWhole === told.every(({ check }) => check !== 'server') &&
      rest.length === says.length &&
      says.every(([gravity, words]) => rest.some((one) => one.gravity === gravity && words.test(one.text)));
    this.#isRight &&= isRight;
    const words = told.map(({ gravity, text }) => `${gravity.toUpperCase()} ${text}`).join('<br>');
    console.log(`| ${share} | ${what} | ${code} | ${words} | ${isRight ? 'yes' : 'NO'} |`);
    if (!isRight) say(JSON.stringify({ isWhole, told }));
  }
}
