/** What the questions need to know about the machine on which they are asked. */
import { execFile } from 'node:child_process';
import { lookup } from 'node:dns/promises';
import { networkInterfaces } from 'node:os';
import { existsSync, readFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { isLoopbackHost, whyNoDirectory } from '../profile/index.ts';
import { gatewayOf, type GatewayAddress } from './mount.ts';
import { serviceUser } from './service-user.ts';

const TIMEOUT_MS = 5_000;

/** An address on an interface, with the prefix length of its network. */
export type Network = Readonly<{ address: string; prefix: number; interface: string }>;

export interface Machine {
  /** Addresses of the machine, without loopback. */
  readonly addresses: readonly string[];
  /** The same with their networks. */
  readonly networks: readonly Network[];
  /** Resolves a host name; null if that fails. */
  addressOf(host: string): Promise<string | null>;
  /** Returns null if the directory exists; otherwise the reason, in words that follow its name. */
  whyNoDirectory(directory: string): Promise<string | null>;
  /**
   * Returns null if the server will be able to create files there, or if that can't be checked. Otherwise
   * returns the reason, in words that follow the directory's name.
   */
  whyNotWritable(directory: string): Promise<string | null>;
  exists(file: string): boolean;
  /** Returns null if the directory is not on a share. */
  gatewayOf(directory: string): GatewayAddress | null;
}

const networks = Object.entries(networkInterfaces()).flatMap(([label, found = []]) =>
  found
    .filter(({ internal, address }) => !internal && !address.startsWith('fe80:'))
    // A label such as eth0:1 is not an interface.
    .map(({ address, cidr }) => ({
      address,
      prefix: Number(cidr?.split('/')[1]),
      interface: label.replace(/:.*/, ''),
    })),
);

export const thisMachine: Machine = {
  addresses: networks.map(({ address }) => address),
  networks,
  addressOf: async (host) =>
    isIP(host) === 0
      ? lookup(host).then(
          ({ address }) => address,
          () => null,
        )
      : host,
  whyNoDirectory,
  whyNotWritable: async (directory) => {
    const user = await serviceUser();
    const command = ['test', '-w', directory];
    const [program = '', ...args] =
      user === null
        ? command
        : ['setpriv', `--reuid=${user.uid}`, `--regid=${user.gid}`, '--init-groups', ...command];
    // Another process does the check, because a share may hang. `test` prints nothing when it refuses, unlike
    // a program that can't run it.
    const isRefused = await new Promise<boolean>((settle) => {
      execFile(program, args, { timeout: TIMEOUT_MS, killSignal: 'SIGKILL' }, (failure, _, stderr) =>
        settle(failure?.code === 1 && stderr === ''),
      );
    });
    const who = user === null ? 'this user' : "the server's user, lockstep,";
    return isRefused ? `can't be used: ${who} has no permission to create files there` : null;
  },
  exists: existsSync,
  gatewayOf: (directory) => {
    try {
      return gatewayOf(directory, readFileSync('/proc/self/mountinfo', 'utf8'));
    } catch {
      return null;
    }
  },
};

/** Returns true if the host is this machine. */
export async function isHere(host: string, machine: Machine): Promise<boolean> {
  const address = (await machine.addressOf(host)) ?? '';
  return isLoopbackHost(address) || machine.addresses.includes(address);
}
