/**
 * A pair on two machines whose power can be cut, for tests and benchmarks. The machines are network namespaces on one
 * switch, and a further one is for clients. Needs root.
 */
import { onTestFinished } from 'vitest';
import { otherServer, type ServerName } from '../../../src/base/index.ts';
import { persistentMachine, plug, createSwitch, type Machine, type Plugged } from './network-namespace.ts';
import type { PairUnderTest } from '../processes/pair.ts';
import { ClientProcess, type RegisterCleanUp } from '../processes/client-process.ts';
import { witnessSettings, WitnessUnderTest } from '../processes/witness-process.ts';

export const HOSTS = { primary: '10.77.0.2', secondary: '10.77.0.3' } as const;
export const FLOATING = { four: '10.77.0.10', six: 'fd77::10' } as const;
const SWITCH = '10.77.0.1';
const PORTS = { primary: 'port1', secondary: 'port2' } as const;
const WITNESS_PORT = 8303;
const LASTS_S = 4 * 3_600;

type Machines = Readonly<Record<ServerName | 'switch' | 'clients', Plugged>>;

export class PowerCutSite {
  readonly pair: PairUnderTest;
  readonly machines: Machines;
  readonly later: RegisterCleanUp;
  /** After the first start, the primary is always active. */
  active: ServerName = 'primary';
  /** The processes of the machine without power. */
  #frozen: number[] = [];

  private constructor(pair: PairUnderTest, machines: Machines, later: RegisterCleanUp) {
    this.pair = pair;
    this.machines = machines;
    this.later = later;
    later(() => this.#killFrozen());
  }

  /** Starts both servers with the floating addresses, and resolves when the pair is protected. */
  static async start(
    pair: PairUnderTest,
    lock: 'share' | 'witness',
    later: RegisterCleanUp = onTestFinished,
  ): Promise<PowerCutSite> {
    const site = new PowerCutSite(pair, await network(later), later);
    const sets = [
      // The IPv6 address is not in its shortest form, as people may type it.
      `addresses={ four: { address: ${FLOATING.four}/24, interface: eth0 }, six: { address: "FD77:0::10/64", interface: eth0 } }`,
      ...[`gateway.host=${SWITCH}`, 'listeners.mqtt.host=::', 'listeners.mqtt.port=1883'],
      'peer.clientPort=1883',
      ...(lock === 'witness' ? await site.#startWitness() : []),
    ];
    for (const name of ['primary', 'secondary'] as const) {
      const host = HOSTS[name];
      pair.hosts[name] = {
        ...pair.hosts[name],
        host,
        adminHost: host,
        command: site.machines[name].inside,
      };
      pair.serverSettings[name].push(...sets);
    }
    pair.start('primary');
    await pair.start('secondary').line(/switched to PASSIVE /);
    return site;
  }

  run(machine: Machine, args: readonly string[], environment: NodeJS.ProcessEnv = {}): ClientProcess {
    return new ClientProcess([...machine.inside, ...args], environment, this.later);
  }

  /**
   * Cuts the power of the active server's machine, and returns the time. It pulls the cable, so that the kernel closes
   * no connections. It freezes the processes, so that their lock on the share stays taken.
   */
  async cut(): Promise<number> {
    const server = this.pair.server(this.active);
    this.#frozen = [server.pid, await server.keeperPid(), await server.wardenPid()].filter(
      (pid) => pid !== null,
    );
    const at = performance.now();
    for (const pid of this.#frozen) process.kill(pid, 'SIGSTOP');
    this.machines.switch.run('ip', 'link', 'set', PORTS[this.active], 'down');
    this.active = otherServer(this.active);
    return at;
  }

  /** Starts the machine without power again, and resolves when its server is the standby. */
  async restore(): Promise<void> {
    const name = otherServer(this.active);
    this.#killFrozen();
    await this.pair.server(name).ended;
    for (const address of Object.values(FLOATING))
      this.machines[name].run('ip', 'addr', 'flush', 'dev', 'eth0', 'to', address);
    this.machines.switch.run('ip', 'link', 'set', PORTS[name], 'up');
    await this.pair.start(name).line(/switched to PASSIVE /);
  }

  #killFrozen(): void {
    for (const pid of this.#frozen.splice(0)) process.kill(pid, 'SIGKILL');
  }

  /** Returns the settings for the servers. */
  async #startWitness(): Promise<string[]> {
    const witness = new WitnessUnderTest(this.pair, WITNESS_PORT, SWITCH);
    await witness.createDirectory();
    await this.run(this.machines.switch, witness.command).waitForLine(String(WITNESS_PORT));
    return witnessSettings(WITNESS_PORT, SWITCH);
  }
}

async function network(later: RegisterCleanUp): Promise<Machines> {
  const made = async (): Promise<Plugged> => {
    const { end, ...machine } = await persistentMachine(LASTS_S);
    later(end);
    return machine;
  };
  const all = { primary: await made(), secondary: await made(), switch: await made(), clients: await made() };
  createSwitch(all.switch, all.primary, all.secondary);
  all.switch.run('ip', 'link', 'set', 'lo', 'up');
  plug(all.switch, 'port3', all.clients);
  for (const name of ['primary', 'secondary'] as const)
    all[name].run('ip', 'addr', 'add', `${HOSTS[name]}/24`, 'dev', 'eth0');
  all.clients.run('ip', 'addr', 'add', '10.77.0.4/24', 'dev', 'eth0');
  all.clients.run('ip', 'addr', 'add', 'fd77::4/64', 'dev', 'eth0', 'nodad');
  return all;
}
