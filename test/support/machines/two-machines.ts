/**
 * Two Debian machines with the package, and a third one with the switch between them, as in a real
 * installation. The servers run as the user `lockstep`, with systemd. Source: docs/setup/install.md.
 */
import { spawnSync } from 'node:child_process';
import { copyFile, cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { ServerName } from '../../../src/base/index.ts';
import { makeDeb } from '../../../scripts/package/deb.ts';
import { persistentMachine, plug, plugged, createSwitch, type Machine } from './network-namespace.ts';
import { DebianMachine } from './debian.ts';
import { stagedTree, workplace } from '../processes/package-contents.ts';

export const mayBoot =
  process.getuid?.() === 0 &&
  process.arch === 'x64' &&
  ['mmdebstrap', 'rpmbuild'].every((program) => spawnSync(program, ['--version']).status === 0);
if (!mayBoot) console.warn('no root, no mmdebstrap or no rpmbuild: tests of the packages are left out');

/** On `eth0`. The machine with the switch is .1, and the switch is its `br0`. */
export const HOSTS = { primary: '10.77.0.2', secondary: '10.77.0.3' } as const;
const NAMES = ['primary', 'secondary'] as const;
const LASTS_S = 3_600;

export class TwoMachines {
  readonly primary: DebianMachine;
  readonly secondary: DebianMachine;
  /** The machine for clients, file servers and mail servers. Its files are those of this machine. */
  readonly third: Machine;
  /** Both have it as /srv/lockstep. */
  readonly share: string;
  readonly #endThird: () => void;

  private constructor(
    machines: Readonly<Record<ServerName, DebianMachine>>,
    third: Machine & Readonly<{ end: () => void }>,
    share: string,
  ) {
    this.primary = machines.primary;
    this.secondary = machines.secondary;
    this.third = third;
    this.share = share;
    this.#endThird = third.end;
  }

  /** With the package installed, but nothing set up. `packages`: further ones that both have. */
  static async boot(packages: readonly string[] = []): Promise<TwoMachines> {
    const share = await mkdtemp(join(tmpdir(), 'lockstep-share-'));
    const work = workplace();
    const [primary, secondary, third] = await Promise.all([
      DebianMachine.boot({ name: 'primary', share, packages }),
      DebianMachine.boot({ name: 'secondary', share, packages }),
      persistentMachine(LASTS_S),
    ]);
    const both = new TwoMachines({ primary, secondary }, third, share);
    createSwitch(third, plugged(primary.pid), plugged(secondary.pid));
    const file = makeDeb(stagedTree(work), work, work, 'none');
    await both.each(async (machine, name) => {
      await machine.runOrThrow(`ip address add ${HOSTS[name]}/24 dev eth0`);
      await copyFile(file, join(machine.root, 'root', basename(file)));
      await machine.runOrThrow(`dpkg --force-unsafe-io -i /root/${basename(file)}`);
    });
    await rm(work, { recursive: true });
    // The owner of a share would allow this. The package has just created that user, with the same number on
    // both machines.
    await primary.runOrThrow('chown lockstep /srv/lockstep');
    return both;
  }

  /** Adds a machine to the switch. It has the package's file in /root, but has not installed it. */
  async another(name: string, host: string, packages: readonly string[] = []): Promise<DebianMachine> {
    const machine = await DebianMachine.boot({ name, packages });
    plug(this.third, `port${machine.pid}`, plugged(machine.pid));
    await machine.runOrThrow(`ip address add ${host}/24 dev eth0`);
    await cp(join(this.primary.root, 'root'), join(machine.root, 'root'), {
      recursive: true,
      filter: (path) => /(root|\.deb)$/.test(path),
    });
    return machine;
  }

  async each(act: (machine: DebianMachine, name: ServerName) => Promise<unknown>): Promise<void> {
    await Promise.all(NAMES.map((name) => act(this[name], name)));
  }

  /**
   * Sets up the pair as in docs/setup/share.md. Resolves when it is protected. `more`: lines for both
   * profiles.
   */
  async setUp(more = ''): Promise<void> {
    const { primary, secondary } = this;
    const answers = `--name plant-a --primary ${HOSTS.primary} --secondary ${HOSTS.secondary} --tls no`;
    await primary.runOrThrow(`lockstep init ${answers} --share /srv/lockstep --gateway 10.77.0.1:2049`);
    const carried = 'etc/lockstep/for-secondary.yaml';
    await copyFile(join(primary.root, carried), join(secondary.root, carried));
    await secondary.runOrThrow(`lockstep init --from /${carried}`);
    await this.#write(more);
    await this.each((machine) => machine.runOrThrow('systemctl enable --now lockstep'));
    await primary.runOrThrow('lockstep wait protected --for 5m');
  }

  /** Adds lines to the own profile of these servers, and applies them on the primary, with restarts if they need any. */
  async change(more: string, servers: readonly ServerName[]): Promise<void> {
    for (const server of servers)
      await this[server].runOrThrow(`cat >>/etc/lockstep/${server}/peer.yaml <<'END'\n${more}\nEND`);
    await this.primary.runOrThrow('lockstep apply --yes --restart');
  }

  async #write(more: string): Promise<void> {
    await this.each((machine) =>
      machine.runOrThrow(`for each in primary secondary; do cat >>/etc/lockstep/$each/peer.yaml <<'END'
${more}
END
done`),
    );
  }

  /** Returns the active server. */
  async active(): Promise<ServerName> {
    const { output } = await this.primary.run('lockstep status');
    return /^state +(ACTIVE|STANDALONE)/m.test(output) ? 'primary' : 'secondary';
  }

  async end(): Promise<void> {
    await this.each((machine) => machine.end());
    this.#endThird();
    await rm(this.share, { recursive: true });
  }
}
