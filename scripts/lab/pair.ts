/** A server on each of the two machines: starts it with the lab's settings, and reads its state. */
import { setTimeout as pause } from 'node:timers/promises';
import type { ServerName } from '../../src/base/index.ts';
import { ADDRESS, type Machine } from './machines.ts';

export const other = (server: ServerName): ServerName => (server === 'primary' ? 'secondary' : 'primary');

/** The directory of the last release, within the program's. */
export const RELEASED = 'released';

export type PairDeps = Readonly<{
  machines: Readonly<Record<ServerName, Machine>>;
  /** The gateway that servers use. */
  gatewayPort: number;
  /** `key=value` of the profile, as on the command line. These override all others. */
  sets: readonly string[];
}>;

export class Pair {
  readonly machines: PairDeps['machines'];
  /** The server that runs the last release; null if there is none. */
  released: ServerName | null = null;
  readonly #deps: PairDeps;

  constructor(deps: PairDeps) {
    this.machines = deps.machines;
    this.#deps = deps;
  }

  async serve(server: ServerName, sets: readonly string[] = []): Promise<void> {
    await this.machines[server].runOrThrow(
      `ulimit -n 65536; export LOCKSTEP_RESTARTS=yes LOCKSTEP_WARM_UP=no; ${this.command('serve', server, sets)} >> /tmp/console 2>&1 & echo $! > /tmp/pid`,
    );
  }

  /** Returns the shell command for `lockstep <word>` with the profile of this server. */
  command(word: string, server: ServerName, sets: readonly string[] = []): string {
    const [host, peer] = [ADDRESS[server], ADDRESS[other(server)]];
    const keys = {
      'pair.secret': 'only-for-the-machines-of-the-lab',
      'lock.file': '/share/lock.lck',
      'store.path': '/tmp/store',
      'gateway.host': ADDRESS.files,
      'gateway.port': this.#deps.gatewayPort,
      'backchannel.host': host,
      'backchannel.port': 7301,
      'peer.host': peer,
      'peer.port': 7301,
      'peer.adminPort': 8301,
      'peer.clientPort': 1883,
      'admin.host': host,
      'admin.port': 8301,
      'access.anonymous': 'allow',
      'listeners.mqtt.host': host,
      'listeners.mqtt.port': 1883,
      'log.file': '/tmp/lockstep.log',
      ...TIMEOUT,
    };
    const all = [...Object.entries(keys).map((pair) => pair.join('=')), ...this.#deps.sets, ...sets];
    const program = server === this.released ? `/program/${RELEASED}` : '/program';
    const on = word === 'serve' ? server : `--on ${server}`;
    return `LOCKSTEP_HOME=/tmp node ${program}/dist/cli/main.js ${word} ${on} ${all.map((set) => `--set ${set}`).join(' ')}`;
  }

  /** Waits until the pair is protected, and returns the active server. */
  async protected(): Promise<ServerName> {
    let active: ServerName = 'primary';
    await this.until('one ACTIVE, one PASSIVE', async () => {
      const [primary, secondary] = await Promise.all([this.state('primary'), this.state('secondary')]);
      active = primary === 'ACTIVE' ? 'primary' : 'secondary';
      return [primary, secondary].sort().join() === 'ACTIVE,PASSIVE';
    });
    return active;
  }

  /** Like `protected`, but first switches over to the server with the last release, if there is one. */
  async withReleasedActive(): Promise<ServerName> {
    const active = await this.protected();
    const { released } = this;
    if (released === null || released === active) return active;
    await this.machines[active].runOrThrow(this.command('switchover', active), 300_000);
    return this.protected();
  }

  /** Returns the last state on the server's own console. */
  async state(server: ServerName): Promise<string> {
    const called = server === 'primary' ? 'Primary' : 'Secondary';
    const { output } = await this.machines[server].run(
      `grep -o '${called} Server switched to [A-Z_]*' /tmp/console | tail -n 1 | sed 's/.* //'`,
    );
    return output;
  }

  async until(what: string, isSo: () => Promise<boolean>): Promise<void> {
    const end = performance.now() + 600_000;
    while (!(await isSo())) {
      if (performance.now() > end) throw new Error(`not within ten minutes: ${what}`);
      // Each request starts processes, which takes the only CPU of an emulated machine from its server.
      await pause(3_000);
    }
  }
}

/**
 * Everything takes fifty times as long on an emulated machine, and longer on a busy host. A new keeper needs
 * seconds to answer at all.
 */
const TIMEOUT = {
  'timing.keeperTimeout': 10_000,
  'timing.peerTimeout': 10_000,
  'timing.claimTimeout': 15_000,
  'timing.ackTimeout': 15_000,
  'timing.shrinkTimeout': 30_000,
  'timing.diskTimeout': 30_000,
  'timing.gatewayTimeout': 5_000,
};
