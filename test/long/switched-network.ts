/**
 * Machines on one switch, as namespaces that end with their test. Each has a cable that can be cut without
 * anyone being informed. Needs root.
 */
import { machine, type Machine } from '../support/machines/network-namespace.ts';

const SECONDS_MAX = 3_600;
const NETWORK = '10.78.0';

export class SwitchedNetwork {
  /** The machine with the switch, which all others can reach. */
  readonly middle: Machine;
  readonly address = `${NETWORK}.1`;
  readonly #machines: ReadonlyMap<string, Machine>;

  private constructor(middle: Machine, machines: ReadonlyMap<string, Machine>) {
    this.middle = middle;
    this.#machines = machines;
  }

  static async to(names: readonly string[]): Promise<SwitchedNetwork> {
    const middle = await machine(SECONDS_MAX);
    middle.run('ip', 'link', 'set', 'lo', 'up');
    middle.run('ip', 'link', 'add', 'switch', 'type', 'bridge');
    middle.run('ip', 'addr', 'add', `${NETWORK}.1/24`, 'dev', 'switch');
    middle.run('ip', 'link', 'set', 'switch', 'up');
    const machines = new Map<string, Machine>();
    for (const [number, name] of names.entries()) {
      const there = await machine(SECONDS_MAX);
      const far = ['peer', 'name', 'eth0', 'netns', String(there.pid)];
      middle.run('ip', 'link', 'add', name, 'type', 'veth', ...far);
      middle.run('ip', 'link', 'set', name, 'master', 'switch', 'up');
      there.run('ip', 'link', 'set', 'lo', 'up');
      there.run('ip', 'addr', 'add', `${NETWORK}.${number + 2}/24`, 'dev', 'eth0');
      there.run('ip', 'link', 'set', 'eth0', 'up');
      machines.set(name, there);
    }
    return new SwitchedNetwork(middle, machines);
  }

  /** The start of the command line of a program on that machine. */
  readonly inside = (name: string): readonly string[] => this.#machines.get(name)?.inside ?? [];

  cut(name: string): void {
    this.middle.run('ip', 'link', 'set', name, 'down');
  }

  heal(name: string): void {
    this.middle.run('ip', 'link', 'set', name, 'up');
  }
}
