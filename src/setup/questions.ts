/**
 * The questions about everything that differs between pairs, in the order in which they are asked. Each has
 * its flag, its explanation, its default, and the error for an impossible answer. Nothing is read or written
 * here.
 */
import { isIP } from 'node:net';
import { resolve, isAbsolute } from 'node:path';
import {
  monthsIn,
  parseQuantity,
  parseYesNo,
  profileTimeText,
  TIME_UNITS,
  SERVERS,
  JMS_PROTOCOLS,
  PROTOCOLS,
} from '../base/index.ts';
import {
  parseHostAndPort,
  hostAndPortText,
  parseHost,
  isLoopbackHost,
  profileOptions,
  WITNESS_PORT,
} from '../profile/index.ts';
import { floatingFrom } from './floating-address.ts';
import { isHere, type Machine } from './machine.ts';

export const FLAGS = [
  'primary',
  'secondary',
  'on',
  'clients',
  'name',
  'share',
  'witness',
  'gateway',
  'tls',
  'floating',
  'timeouts',
  ...JMS_PROTOCOLS,
  'away',
] as const;
export type Flag = (typeof FLAGS)[number];

/** Their answers are absent unless they are used. */
export const OPTIONAL_FLAGS = [
  'witness',
  'floating',
  'timeouts',
  ...JMS_PROTOCOLS,
  'away',
] as const satisfies readonly Flag[];
type OptionalFlag = (typeof OPTIONAL_FLAGS)[number];

const FOREVER = 'forever';

/** Such a name is safe as that of a file and of a systemd unit. */
export const PAIR_NAME = /^[A-Za-z0-9][\w.-]{0,39}$/;

/** The answers by flag, each in its usual form. With a witness, `share` is empty, and `gateway` may be. */
export type Answers = Readonly<
  Record<Exclude<Flag, OptionalFlag>, string> & Partial<Record<OptionalFlag, string | undefined>>
>;
/** The answers to earlier questions. The others are empty. */
type Before = Answers;

export type InitQuestion = Readonly<{
  flag: Flag;
  /** For a question with two flags: its prompt, and the flag to which an answer belongs. */
  either?: Readonly<{ prompt: string; flagOf: (answer: string) => Flag }>;
  /** The question and its explanation. */
  text: string;
  /** Returns the default; null if there can't be one. */
  defaultAnswer: (before: Before, machine: Machine) => string | null | Promise<string | null>;
  /** If false, the question is asked only if there is no default. */
  isAlwaysAsked: boolean;
  /** If true, the question is asked only after others, so a complete command line never waits for it. */
  isExtra?: boolean;
  /** Converts the answer to its usual form. Throws one sentence if it is wrong. */
  read: (typed: string, before: Before, machine: Machine) => string | Promise<string>;
}>;

const share: InitQuestion = {
  flag: 'share',
  text: 'Directory on the share, mounted at the same path on both servers, for example /mnt/lockstep. A lock file in it determines which server may be active.',
  defaultAnswer: () => null,
  isAlwaysAsked: true,
  read: async (typed, { name }, machine) => {
    const given = typed.trim();
    if (!isAbsolute(given))
      throw new Error(
        `found "${given}", expected the directory where the share is mounted on this machine, starting with /`,
      );
    const directory = resolve(given);
    const why = await machine.whyNoDirectory(directory);
    if (why !== null) throw new Error(`${directory} ${why}. Mount the share, and create the directory on it`);
    const closed = await machine.whyNotWritable(directory);
    if (closed !== null) throw new Error(`${directory} ${closed}. ${SHARE_PERMISSION_REMEDY}`);
    if (machine.exists(lockFileIn(directory, name)))
      throw new Error(
        `${lockFileIn(directory, name)} already exists and belongs to another pair or an older one. Use another directory or another --name`,
      );
    return directory;
  },
};

const witness: InitQuestion = {
  flag: 'witness',
  text: `In place of a share: address of a third machine that will run \`lockstep witness\`, for example 10.0.0.9. Add a port if it is not ${WITNESS_PORT}.`,
  defaultAnswer: () => null,
  isAlwaysAsked: true,
  read: witnessFrom,
};

const isDirectory = (typed: string): boolean => /[/\\]/.test(typed);

/** One question for both kinds, so that a script that types the answers for a share still works. */
const shareOrWitness: InitQuestion = {
  flag: 'share',
  either: { prompt: 'witness or share', flagOf: (answer) => (isDirectory(answer) ? 'share' : 'witness') },
  text: 'A third machine determines which server may be active: with a share, or with a witness. If both servers mount a share, enter a directory on it, for example /mnt/lockstep. If you have no share, enter the address of any third machine, for example 10.0.0.9 (flag --witness). It will run `lockstep witness`.',
  defaultAnswer: () => null,
  isAlwaysAsked: true,
  read: (typed, ...more) => (isDirectory(typed) ? share : witness).read(typed, ...more),
};

/** Returns the questions to answer: of share and witness, only the one that is given, or one for both. */
export function questionsFor(given: Readonly<Partial<Record<Flag, string>>>): InitQuestion[] {
  const lockQuestion =
    given.witness !== undefined ? witness : given.share !== undefined ? share : shareOrWitness;
  return questions.filter((one) => one !== witness).map((one) => (one === share ? lockQuestion : one));
}

export const questions: readonly InitQuestion[] = [
  {
    flag: 'primary',
    text: 'Address of the first server, the primary, in the network between the two servers, for example 10.0.0.1. A dedicated network is best, because no other traffic slows it down.',
    defaultAnswer: () => null,
    isAlwaysAsked: true,
    read: (typed, _, machine) => serverFrom(typed, machine),
  },
  {
    flag: 'secondary',
    text: 'Address of the second server, the secondary, in the same network, for example 10.0.0.2.',
    defaultAnswer: () => null,
    isAlwaysAsked: true,
    read: async (typed, { primary }, machine) => {
      const host = await serverFrom(typed, machine);
      if (host === primary || (await machine.addressOf(host)) === (await machine.addressOf(primary)))
        throw new Error(
          `${host} is already the primary. A pair needs two machines. To try a pair on this machine: lockstep pair`,
        );
      checkAllOrNoneLoopback([primary, host]);
      return host;
    },
  },
  {
    flag: 'on',
    text: "Server on this machine: primary or secondary. Needed only if its addresses don't show this.",
    defaultAnswer: async ({ primary, secondary }, machine) => {
      const [first, second] = [await isHere(primary, machine), await isHere(secondary, machine)];
      return first === second ? null : first ? 'primary' : 'secondary';
    },
    isAlwaysAsked: false,
    read: (typed) => parseChoice(typed, SERVERS),
  },
  {
    flag: 'clients',
    text: "Addresses of the two servers for clients, the primary's first, for example 192.168.1.11 192.168.1.12. They differ from the addresses above only if clients are in another network.",
    defaultAnswer: ({ primary, secondary }) => `${primary} ${secondary}`,
    isAlwaysAsked: true,
    read: (typed, { primary }) => {
      const hosts = typed.split(/[\s,]+/).filter((choice) => choice !== '');
      const [first, second, ...more] = hosts;
      if (first === undefined || second === undefined || more.length > 0)
        throw new Error(`found ${hosts.length}, expected two: the primary's and the secondary's`);
      const clients = [parseHost(first), parseHost(second)];
      if (clients[0] === clients[1])
        throw new Error(
          `${clients.join(' and ')} are the same. Clients need a separate address for each server, so that they can fail over`,
        );
      checkAllOrNoneLoopback([primary, ...clients]);
      return clients.join(' ');
    },
  },
  {
    flag: 'name',
    text: 'Name of the pair, for example plant-a. Alerts and screens start with it.',
    defaultAnswer: () => 'lockstep',
    isAlwaysAsked: true,
    read: (typed) => {
      const name = typed.trim();
      if (!PAIR_NAME.test(name))
        throw new Error(
          'expected up to 40 letters, digits, dots and dashes, starting with a letter or digit, because the name is also used for files',
        );
      return name;
    },
  },
  share,
  witness,
  {
    flag: 'gateway',
    text: "Machine that hosts the share, with its port, for example 10.0.0.9:2049. It should be a third machine: if the servers lose their connection, they check whether they can reach it. Needed only for a share whose mount doesn't show this.",
    defaultAnswer: (before, machine) => {
      if (before.witness !== undefined) return '';
      const gateway = machine.gatewayOf(before.share);
      return gateway === null ? null : hostAndPortText(gateway);
    },
    isAlwaysAsked: false,
    read: (typed) => hostAndPortText(parseHostAndPort(typed, 2049)),
  },
  {
    flag: 'tls',
    text: 'TLS for clients: yes or no. Without it, anyone on the network path can read messages and passwords. With it, each client needs the file ca.crt to verify the servers.',
    defaultAnswer: () => 'yes',
    isAlwaysAsked: true,
    read: yesOrNo,
  },
  {
    flag: 'floating',
    text: "Floating IP address (recommended): a free IPv4 or IPv6 address in the clients' network, for example 192.168.1.10, or none. The active server always has it, so clients need only this address and are back in seconds after a power cut. Prefix length and interface are optional: 192.168.1.10/24 dev eth0.",
    defaultAnswer: () => 'none',
    isAlwaysAsked: true,
    isExtra: true,
    read: floatingFrom,
  },
  {
    flag: 'timeouts',
    text: 'Timeouts: default or short. The short ones detect a dead machine after 1 s instead of 3 s. But then a pause of 0.8 s, for example for a snapshot of a virtual machine, can cause a failover. You can change this later.',
    defaultAnswer: () => 'default',
    isAlwaysAsked: true,
    isExtra: true,
    read: (typed) => parseChoice(typed, ['default', 'short']),
  },
  ...JMS_PROTOCOLS.map((flag) => ({
    flag,
    text: `Port for ${PROTOCOLS[flag].clients}: yes or no. It has TLS if the one for MQTT has. You can turn it on later.`,
    defaultAnswer: () => 'no',
    isAlwaysAsked: true,
    isExtra: true,
    read: yesOrNo,
  })),
  // New questions come last, so that a script that types the earlier answers still works.
  {
    flag: 'away',
    text: 'Time for which an MQTT device may stay away: forever, or for example 30d. After that time, its session is deleted with the messages that wait for it. With forever, they wait on the disk until the device is back or you end its session.',
    defaultAnswer: () => FOREVER,
    isAlwaysAsked: true,
    isExtra: true,
    read: awayFrom,
  },
];

/** Returns `FOREVER`, or the time as a profile has it. */
function awayFrom(typed: string): string {
  if (/^for ?ever$/i.test(typed.trim())) return FOREVER;
  if (monthsIn(typed) !== null)
    throw new Error('M can mean minutes or months. Write min, or days such as 90d');
  // A number without a unit would be a guess at when messages are deleted.
  const [ms = NaN, ...others] = parseQuantity(typed, TIME_UNITS, NaN);
  const seconds = ms / 1_000;
  if (
    others.length > 0 ||
    !Number.isInteger(seconds) ||
    seconds < 1 ||
    seconds > profileOptions.mqtt.sessionExpiryMax.max
  )
    throw new Error(`found "${typed.trim()}", expected forever, or a time with its unit, such as 12h or 30d`);
  return profileTimeText(ms);
}

/** Checks the address of a server, at which it must listen and the other server must find it. */
export async function serverFrom(typed: string, machine: Machine): Promise<string> {
  const host = parseHost(typed);
  const address = await machine.addressOf(host);
  if (address === null) throw new Error(`this machine can't resolve ${host}. Use the address instead`);
  if (isLoopbackHost(address) && isIP(host) === 0)
    throw new Error(
      `${host} is ${address} on this machine (see /etc/hosts), which other machines can't reach. Use its address in the network`,
    );
  return host;
}

/** Checks the address of a witness, which must survive the failure of either server. */
export async function witnessFrom(typed: string, before: Before, machine: Machine): Promise<string> {
  const { host, port } = parseHostAndPort(typed, WITNESS_PORT);
  const address = await machine.addressOf(await serverFrom(host, machine));
  const [first = '', second = ''] = before.clients.split(' ');
  const servers = { primary: [before.primary, first], secondary: [before.secondary, second] };
  for (const [server, hosts] of Object.entries(servers)) {
    const addresses = await Promise.all(
      hosts.filter((one) => one !== '').map((one) => machine.addressOf(one)),
    );
    if (addresses.includes(address) || (before.on === server && machine.addresses.includes(address ?? '')))
      throw new Error(
        `${host} is the machine of the ${server}. If it failed, the witness would fail too, and the other server could not take over. Use a third machine`,
      );
  }
  if (before.primary !== '') checkAllOrNoneLoopback([before.primary, host]);
  return hostAndPortText({ host, port });
}

/** Checks that either all hosts are on one machine, for a test, or none are. */
function checkAllOrNoneLoopback(hosts: readonly string[]): void {
  const near = hosts.find((host) => isLoopbackHost(host));
  if (near !== undefined && !hosts.every((host) => isLoopbackHost(host)))
    throw new Error(`${near} can be reached only from its own machine. Use an address in the network`);
}

function yesOrNo(typed: string): string {
  const isYes = parseYesNo(typed);
  return isYes === null ? parseChoice(typed, ['yes', 'no']) : isYes ? 'yes' : 'no';
}

function parseChoice(typed: string, choices: readonly string[]): string {
  const given = typed.trim().toLowerCase();
  const choice = choices.find((each) => given !== '' && each.startsWith(given));
  if (choice === undefined) throw new Error(`found "${given}", expected ${choices.join(' or ')}`);
  return choice;
}

/** The remedy if the server can't write to the share. */
export const SHARE_PERMISSION_REMEDY =
  'Give this permission to the users of both servers, through a common group or the mount options';

export const lockFileIn = (share: string, name: string): string => resolve(share, `${name}.lck`);
