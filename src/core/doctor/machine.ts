/** Evaluates the disk, its free space, open files, certificates and the gateway of one machine. */
import {
  bytesText,
  mountContaining,
  mountOption,
  parseMounts,
  roundedTimeText,
  MEMORY_BYTES_MIN,
} from '../../base/index.ts';
import type { HealthCheck } from '../pair/index.ts';
import type { MemoryReport, Finding } from '../../reports/index.ts';
import { okFinding, errorFinding, warningFinding, type DoctorCheck } from './finding.ts';
import { shareKindOf, shareMount, type ShareFacts } from './mount.ts';

/** Times to store 4 KiB. `why`: reason if they could not be measured. `isBusy`: the test could not even start. */
export type SyncLatency =
  | Readonly<{ usualMs: number; slowMs: number }>
  | Readonly<{ why: string; isBusy?: boolean }>;

export type DiskFacts = Readonly<{
  path: string;
  mountinfo: string | null;
  /** The server would not start on any other disk. */
  isLocal?: boolean;
  /** Null if it was not measured. */
  latency: SyncLatency | null;
  diskTimeoutMs: number;
}>;

const SLOW_MS = 100;
const BARRIERS_OFF = /^(nobarrier|barrier=0)$/;
const IN_MEMORY = ['tmpfs', 'ramfs'];

export function diskFindings({
  path,
  mountinfo,
  isLocal = false,
  latency,
  diskTimeoutMs,
}: DiskFacts): Finding[] {
  const found = isLocal ? [] : [storeLocationFinding(path, mountinfo)];
  if (latency !== null) found.push(latencyFinding(path, latency, diskTimeoutMs));
  return found.filter((one) => one !== null);
}

function storeLocationFinding(path: string, mountinfo: string | null): Finding | null {
  const mount = mountContaining(path, parseMounts(mountinfo ?? ''));
  const move =
    'Set store.path to a directory on a local disk, and start this server with an empty store there. It copies everything from the other server.';
  if (mount === null)
    return warningFinding(
      'disk',
      `Can't determine which disk ${path} is on.`,
      'Make sure that it is a disk of this machine.',
    );
  const kind = shareKindOf(mount);
  if (kind === 'nfs' || kind === 'smb')
    return errorFinding(
      'disk',
      `The store ${path} is on a share. If the share fails, both servers lose their messages or hang.`,
      move,
    );
  if (IN_MEMORY.includes(mount.type))
    return errorFinding(
      'disk',
      `The store ${path} is in memory, so a power failure deletes all messages.`,
      move,
    );
  if (mount.type === 'overlay')
    return warningFinding(
      'disk',
      `The store ${path} is inside a container, and will be deleted with it.`,
      'Put it on a volume.',
    );
  const unsafe = mount.options.find((option) => BARRIERS_OFF.test(option));
  return unsafe === undefined
    ? null
    : errorFinding(
        'disk',
        `${mount.point} is mounted with "${unsafe}", so a power failure can delete acknowledged messages.`,
        `Remove "${unsafe}" from its line in /etc/fstab, and restart this machine.`,
      );
}

function latencyFinding(path: string, latency: SyncLatency, diskTimeoutMs: number): Finding {
  if ('why' in latency && latency.why === 'ENOSPC')
    return errorFinding(
      'room',
      `The disk of ${path} is full.`,
      'Free at least 256 MiB. If the server has stopped, start it again: systemctl start lockstep.',
    );
  if ('why' in latency)
    return warningFinding(
      'disk',
      `Can't measure how fast ${path} stores data: ${latency.why}.`,
      'Start this server and run lockstep doctor again.',
    );
  const { usualMs, slowMs } = latency;
  const text = `${path} stores 4 KiB in ${roundedTimeText(usualMs)}, and sometimes in ${roundedTimeText(slowMs)}`;
  const remedy = 'Use a faster disk, or one that only Lockstep uses.';
  if (slowMs > diskTimeoutMs / 5)
    return errorFinding(
      'disk',
      `${text}. After ${roundedTimeText(diskTimeoutMs)}, the server would give up its role (timing.diskTimeout).`,
      remedy,
    );
  return slowMs > SLOW_MS
    ? warningFinding('disk', `${text}. This delays every acknowledgement.`, remedy)
    : okFinding('disk', `${text}.`);
}

/** `keeperTimeoutMs`: the lock counts as lost after this time without a response. */
export function shareLatencyFinding(
  directory: string,
  latency: SyncLatency,
  keeperTimeoutMs: number,
): Finding {
  if ('why' in latency && latency.isBusy === true)
    return warningFinding(
      'share',
      `Can't test ${directory}: ${latency.why}.`,
      'Run lockstep doctor again when this machine has less load.',
    );
  if ('why' in latency)
    return errorFinding(
      'share',
      `Can't write to ${directory}: ${latency.why}.`,
      "Check that the share is mounted there and responding, and that this server's user has permission to write to it.",
    );
  const { usualMs, slowMs } = latency;
  const text = `${directory} stores 4 KiB in ${roundedTimeText(usualMs)}, and sometimes in ${roundedTimeText(slowMs)}`;
  const remedy = 'Check what else is using the file server, or raise timing.keeperTimeout in both profiles.';
  if (slowMs > keeperTimeoutMs / 4)
    return errorFinding(
      'share',
      `${text}. After ${roundedTimeText(keeperTimeoutMs)}, the lock would count as lost (timing.keeperTimeout).`,
      remedy,
    );
  return slowMs > 250
    ? warningFinding('share', `${text}. A takeover has to wait for this four times.`, remedy)
    : okFinding('share', `${text}.`);
}

export type DiskSpaceFacts = Readonly<{ path: string; free: number; total: number }>;

const GIB = 1024 ** 3;

/** Warns early. A running server itself reports when there is too little space to continue. */
export function diskSpaceFinding(path: string, space: Omit<DiskSpaceFacts, 'path'> | null): Finding {
  if (space === null)
    return warningFinding('room', `Can't determine the free space of ${path}.`, `Check it with df ${path}.`);
  const text = `${bytesText(space.free)} of ${bytesText(space.total)} are free for the store`;
  const isLittle = space.free < space.total / 5 && space.free < 10 * GIB;
  return isLittle
    ? warningFinding(
        'room',
        `${text}. Queued messages could fill the disk.`,
        'Free some space, or use a larger disk.',
      )
    : okFinding('room', `${text}.`);
}

const LIMIT_SOURCES = {
  machine: 'all of its machine',
  controlGroup: 'the limit of its control group',
  profile: 'memory.sizeMax',
} as const;

export function memoryFinding({ limit, state }: MemoryReport): Finding {
  const text = `This server may use ${bytesText(limit.bytes)} of memory (${LIMIT_SOURCES[limit.source]}). The lasting state takes ${bytesText(state.bytes)} of the ${bytesText(state.bytesMax)} that ${state.isStandbyLimit ? 'the standby has' : 'it has'} for it.`;
  // A machine reports a little less than it has.
  if (limit.bytes < 0.85 * MEMORY_BYTES_MIN)
    return warningFinding(
      'memory',
      text,
      `Give each server at least ${bytesText(MEMORY_BYTES_MIN)}. With less, large messages and transactions can end it.`,
    );
  return state.level === 'ample'
    ? okFinding('memory', text)
    : warningFinding(
        'memory',
        text,
        'Run lockstep problems, which shows what holds the memory and how to free it.',
      );
}

/** Files that the server, its journal and its store need. */
const OWN_FILES = 200;

export function openFilesFinding(max: number | null, connectionsMax: number): Finding {
  const raise = 'systemctl edit lockstep, with LimitNOFILE= below [Service]; without systemd: ulimit -n';
  if (max === null)
    return warningFinding(
      'files',
      "Can't determine how many files this server may open.",
      `Make sure that the limit is high enough: ${raise}.`,
    );
  const clients = Math.max(max - OWN_FILES, 0);
  return clients < connectionsMax
    ? warningFinding(
        'files',
        `This server may open ${max} files, enough for about ${clients} clients. It refuses further ones, although the profile allows ${connectionsMax}.`,
        `Raise the limit (${raise}), or lower mqtt.connectionsMax.`,
      )
    : okFinding('files', `This server may open ${max} files.`);
}

export type CertificateExpiry = Readonly<{ file: string; name: string; until: number }>;

const DAY_MS = 86_400_000;
/** Returns 0 if it has expired. */
export const daysLeft = (until: number, now: number): number =>
  until <= now ? 0 : Math.ceil((until - now) / DAY_MS);
const RENEW =
  'Write a new certificate to that file, then run lockstep reload. If lockstep init created the certificate, run lockstep certificates.';

export function certificateFinding({ file, name, until }: CertificateExpiry, now: number): Finding {
  const day = new Date(until).toISOString().slice(0, 10);
  const days = daysLeft(until, now);
  if (until <= now)
    return errorFinding(
      'certificates',
      `The certificate of ${name} (${file}) expired on ${day}, so clients refuse it.`,
      RENEW,
    );
  return days < 30
    ? warningFinding(
        'certificates',
        `The certificate of ${name} (${file}) expires in ${days} ${days === 1 ? 'day' : 'days'}, on ${day}.`,
        RENEW,
      )
    : okFinding('certificates', `The certificate of ${name} (${file}) is valid until ${day}.`);
}

/** `addresses`: those of gateway.host; empty if it can't be resolved. */
export function gatewayFinding(
  facts: ShareFacts,
  host: string,
  addresses: readonly string[],
): Finding | null {
  const mount = shareMount(facts);
  const from = mount === null ? null : mountOption(mount, 'addr');
  if (from === null || (mount !== null && shareKindOf(mount) === 'local')) return null;
  if (addresses.length === 0)
    return warningFinding(
      'gateway',
      `Can't resolve gateway.host, ${host}.`,
      `Set it to ${from}, which provides the share.`,
    );
  return addresses.includes(from)
    ? okFinding('gateway', 'gateway.host is the machine that provides the share.')
    : warningFinding(
        'gateway',
        `gateway.host is ${host}, but ${from} provides the share. One can be reachable while the other is not.`,
        `Set gateway.host to ${from} in the profile.`,
      );
}

const CHECKS: Readonly<Record<HealthCheck['need'], DoctorCheck>> = {
  gateway: 'gateway',
  share: 'share',
  lock: 'share',
  acknowledgements: 'clients',
  ports: 'ports',
  cable: 'clients',
  networks: 'clients',
  addresses: 'clients',
  clients: 'clients',
  room: 'room',
  disk: 'disk',
  speed: 'disk',
  integrity: 'disk',
  copy: 'room',
  certificates: 'certificates',
  listeners: 'clients',
  ldap: 'clients',
  services: 'services',
  descriptors: 'files',
};

/** Converts the results of the checks that a running server repeats all the time. */
export const healthCheckFindings = (checks: readonly HealthCheck[]): Finding[] =>
  checks.map(({ need, isMet, value, why, remedy }) => {
    const check = CHECKS[need];
    if (isMet === false) return errorFinding(check, toSentence(why), toSentence(remedy));
    return isMet === null
      ? warningFinding(check, `${NAMES[need]}: could not be checked.`, 'Check the log of this server.')
      : okFinding(check, `${NAMES[need]}: ${value}.`);
  });

const NAMES: Readonly<Record<HealthCheck['need'], string>> = {
  gateway: 'The gateway',
  share: 'The share',
  lock: 'The lock',
  acknowledgements: 'Acknowledgements',
  ports: 'The ports for clients',
  cable: 'The network interface for clients',
  networks: 'Each network interface for clients',
  addresses: 'The addresses for clients',
  clients: "The address in the clients' network that must respond",
  room: 'Disk space for messages',
  disk: 'The store',
  integrity: 'The data in the store',
  copy: 'Full synchronisation',
  speed: 'The disk of the store',
  certificates: 'The certificates for clients',
  listeners: 'The listeners',
  ldap: 'The directory',
  services: 'Services with `whenFailed: switchover`',
  descriptors: 'Open files',
};

export const toSentence = (text: string): string =>
  `${text.charAt(0).toUpperCase()}${text.slice(1)}${/[.!?]$/.test(text) ? '' : '.'}`;
