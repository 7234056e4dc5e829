/**
 * Two hosts as network namespaces. Each has a cable to the namespace of this process, which contains the
 * gateway, the clients and the path of the backchannel. Each host also has a second cable that is never cut,
 * for requests to its server. All namespaces end with this process (isolate.ts), so nothing needs to be
 * removed here.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import type { ServerName } from '../../src/base/index.ts';
import type { HostOptions } from '../../test/support/processes/pair.ts';

/** The address of the gateway and of the path to the other server: this process. */
export const GATEWAY = '10.99.0.254';
const ADDRESS = { primary: '10.99.0.1', secondary: '10.99.0.2' } as const satisfies Record<
  ServerName,
  string
>;
const ADMIN = { primary: '10.98.0.1', secondary: '10.98.0.2' } as const satisfies Record<ServerName, string>;
/** No interface has this address, so all data for it is lost silently. */
const NOBODY = '02:00:00:00:00:99';
/** Named namespaces are below /run. In a separate one, the names disappear with this process. */
const NAMES = '/run/netns';

export class Hosts {
  /** Needs root and its own namespaces. */
  static build(): Hosts {
    run('mount', '-t', 'tmpfs', 'chaos', '/run');
    mkdirSync(NAMES);
    run('ip', 'link', 'set', 'lo', 'up');
    bridge('net', `${GATEWAY}/24`);
    bridge('admin', '10.98.0.254/24');
    for (const name of ['primary', 'secondary'] as const) {
      run('ip', 'netns', 'add', name);
      within(name, 'ip', 'link', 'set', 'lo', 'up');
      cable(name, 'net', `${ADDRESS[name]}/24`);
      cable(name, 'admin', `${ADMIN[name]}/24`);
    }
    return new Hosts();
  }

  place(name: ServerName): Pick<HostOptions, 'host' | 'adminHost' | 'command'> {
    return { host: ADDRESS[name], adminHost: ADMIN[name], command: into(name) };
  }

  /** Pulls the cable. The interface detects this immediately. */
  unplug(name: ServerName): void {
    run('ip', 'link', 'set', end('net', name), 'down');
  }

  /** Silently drops everything that the host sends. */
  dropOutgoing(name: ServerName): void {
    within(name, 'ip', 'neigh', 'replace', GATEWAY, 'lladdr', NOBODY, 'dev', 'net', 'nud', 'permanent');
  }

  /** Silently drops everything that is sent to the host. */
  dropIncoming(name: ServerName): void {
    run('ip', 'neigh', 'replace', ADDRESS[name], 'lladdr', NOBODY, 'dev', 'net', 'nud', 'permanent');
  }

  /** Lets everything through again. Can be repeated. */
  heal(name: ServerName): void {
    run('ip', 'link', 'set', end('net', name), 'up');
    within(name, 'ip', 'neigh', 'flush', 'dev', 'net', 'nud', 'permanent');
    run('ip', 'neigh', 'flush', 'dev', 'net', 'to', ADDRESS[name], 'nud', 'permanent');
  }
}

const end = (network: string, name: ServerName): string => `${network}-${name}`;
const into = (name: ServerName): string[] => ['nsenter', `--net=${NAMES}/${name}`];

function bridge(network: string, address: string): void {
  run('ip', 'link', 'add', 'name', network, 'type', 'bridge');
  run('ip', 'addr', 'add', address, 'dev', network);
  run('ip', 'link', 'set', network, 'up');
}

function cable(name: ServerName, network: string, address: string): void {
  const near = end(network, name);
  run('ip', 'link', 'add', 'name', near, 'type', 'veth', 'peer', 'name', network, 'netns', name);
  run('ip', 'link', 'set', near, 'master', network, 'up');
  within(name, 'ip', 'addr', 'add', address, 'dev', network);
  within(name, 'ip', 'link', 'set', network, 'up');
}

function within(name: ServerName, ...command: readonly string[]): void {
  run(...into(name), ...command);
}

function run(...[program = '', ...args]: readonly string[]): void {
  execFileSync(program, args, { stdio: ['ignore', 'ignore', 'pipe'] });
}
