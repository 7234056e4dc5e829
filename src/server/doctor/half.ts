/**
 * Checks the machine of one server. Uses the results of the checks that a running server repeats anyway. This process
 * itself never touches the share or a disk that may hang.
 */
import { isIP } from 'node:net';
import { dirname } from 'node:path';
import { errorCode, type Log } from '../../base/index.ts';
import {
  certificateFinding,
  diskFindings,
  filesFinding,
  fine,
  gatewayFinding,
  kindOf,
  leaseFindings,
  lookFindings,
  mountFindings,
  repair,
  roomFinding,
  sentence,
  shareMount,
  shareSpeedFinding,
  type CertificateEnd,
  type Finding,
  type LeaseFacts,
  type ShareKind,
  type Speed,
} from '../../core/doctor/index.ts';
import type { Look } from '../../core/pair/index.ts';
import { addressesOf, Trial } from '../../io/arbitration/index.ts';
import { NetFault, tryPort } from '../../io/net/index.ts';
import { readFile } from '../../io/side/index.ts';
import { openFiles, SystemClock } from '../../io/system/index.ts';
import { isLoopback, type Profile } from '../../profile/index.ts';
import { gatewayAt } from '../clients/client-network.ts';
import { clientSide } from '../clients/listeners.ts';
import type { AddressStanding } from '../../runtime/services/index.ts';
import { floatingAddressFindings } from './floating-addresses.ts';
import { forwardFiles, forwardReach } from './forwards.ts';
import { witnessSeen } from './witness.ts';

export type HalfRequest = Readonly<{
  profile: Profile;
  /** Data of the server that is running here; null if there is none. */
  running: Readonly<{
    looks: readonly Look[];
    certificates: readonly CertificateEnd[];
    addresses: readonly AddressStanding[];
  }> | null;
  /** Checks without writing anything, in less than a second. */
  isQuick: boolean;
  /** User and group that write the test files, for example `997:997`; null for those of this process. */
  user?: string | null;
}>;

export type Half = Readonly<{
  findings: readonly Finding[];
  share: ShareKind | 'witness';
  /** The id of the witness; null if it has not answered. */
  witness?: string | null;
  /** How long the share takes to store 4 KiB; null if not measured. */
  shareMs: number | null;
}>;

const NAMES_MS = 800;
const SHARE_TIMES = 20;
const DISK_TIMES = 50;

export async function examinedHere(request: HalfRequest): Promise<Half> {
  const { profile, running, isQuick, user = null } = request;
  const { lock, store, timing } = profile;
  const [third, onDisk] = await Promise.all([
    lock.kind === 'witness' ? examinedWitness(request) : examinedShare(request),
    isQuick ? null : tried('store', store.path, DISK_TIMES, user),
  ]);
  const looks = (running?.looks ?? []).filter(({ need }) => need !== 'share' || lock.kind === 'share');
  const findings = [
    ...third.findings,
    ...diskFindings({
      path: onDisk?.path ?? store.path,
      mountinfo: await textOf('/proc/self/mountinfo'),
      speed: onDisk?.speed ?? null,
      diskTimeoutMs: timing.diskTimeout,
    }),
    // If nothing could be stored, another finding reports this.
    ...(onDisk === null || 'why' in onDisk.speed ? [] : [roomFinding(store.path, onDisk.room)]),
    ...(running === null ? await withoutServer(profile) : lookFindings(looks)),
    ...(running === null
      ? []
      : [filesFinding((await openFiles())?.max ?? null, profile.mqtt.connectionsMax)]),
    ...(running?.certificates ?? []).map((end) => certificateFinding(end, Date.now())),
    ...(running === null || Object.keys(profile.addresses).length === 0
      ? []
      : await floatingAddressFindings(running.addresses)),
    ...(await forwardFiles(profile.forwards)),
    ...(isQuick ? [] : await forwardReach(profile.forwards)),
  ];
  return { ...third, findings };
}

async function examinedShare({ profile, isQuick, user = null }: HalfRequest): Promise<Half> {
  const { lock, timing } = profile;
  const directory = dirname(lock.file);
  const onShare = isQuick ? null : await tried('speed', directory, SHARE_TIMES, user);
  const facts: LeaseFacts = {
    // The path without links, if it was resolved.
    directory: onShare?.path ?? directory,
    mountinfo: await textOf('/proc/self/mountinfo'),
    mountstats: await textOf('/proc/self/mountstats'),
    recoverLostLocks: await textOf('/sys/module/nfs/parameters/recover_lost_locks'),
    isPeerElsewhere: !isLoopback(profile.peer.host),
    freeAfterMs: lock.freeAfter,
  };
  const mount = shareMount(facts);
  const findings = [
    ...mountFindings(facts),
    ...leaseFindings(facts),
    ...(onShare === null ? [] : [shareSpeedFinding(directory, onShare.speed, timing.keeperTimeout)]),
    await gatewayOf(profile, facts),
  ];
  return {
    findings: findings.filter((one) => one !== null),
    share: mount === null ? 'other' : kindOf(mount),
    shareMs: onShare !== null && 'usualMs' in onShare.speed ? onShare.speed.slowMs : null,
  };
}

async function examinedWitness({ profile, running, isQuick }: HalfRequest): Promise<Half> {
  const { findings, id, storeMs } = await witnessSeen(profile, isQuick);
  const lacks = lookFindings(
    running?.looks.filter(({ need, isMet }) => need === 'share' && isMet === false) ?? [],
  );
  // A running server reports an unreachable witness itself, and waits longer than the quick check does.
  const ifAway = running !== null && isQuick ? lacks : findings;
  return {
    findings: id === null ? ifAway : [...findings, ...lacks],
    share: 'witness',
    witness: id,
    shareMs: storeMs,
  };
}

type Tried = Readonly<{
  speed: Speed;
  /** The path without links; null if it could not be resolved. */
  path: string | null;
  room: Readonly<{ free: number; total: number }> | null;
}>;

async function tried(
  job: 'speed' | 'store',
  directory: string,
  times: number,
  user: string | null,
): Promise<Tried> {
  const trial = new Trial([job, directory, String(times), ...(user === null ? [] : [user])]);
  const said = await trial.next();
  trial.kill();
  if (said === null) return { speed: { why: 'it has not responded for 5 s' }, path: null, room: null };
  const { usualMs, slowMs, free, total, path, why } = said;
  if (typeof usualMs !== 'number' || typeof slowMs !== 'number')
    return { speed: { why: String(why) }, path: null, room: null };
  return {
    speed: { usualMs, slowMs },
    path: String(path),
    room: { free: Number(free), total: Number(total) },
  };
}

const textOf = (file: string): Promise<string | null> => readFile(file, 'utf8').catch(() => null);

async function gatewayOf({ gateway: { host } }: Profile, facts: LeaseFacts): Promise<Finding | null> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<string[]>((resolve) => (timer = setTimeout(resolve, NAMES_MS, [])));
  const addresses = isIP(host) === 0 ? await Promise.race([addressesOf(host).catch(() => []), late]) : [host];
  clearTimeout(timer);
  return gatewayFinding(facts, host, addresses);
}

/** Runs the checks of a starting and a running server. */
async function withoutServer(profile: Profile): Promise<Finding[]> {
  const { gateway, timing } = profile;
  const answers = await gatewayAt(gateway, timing).answers();
  const at = `${gateway.host}:${gateway.port}`;
  return [
    answers
      ? fine('gateway', 'The gateway is responding.')
      : repair(
          'gateway',
          `The gateway (${at}) is not responding, so this server would assume that it is cut off itself, and would not take over.`,
          'Fix the network to the gateway, or correct gateway.host and gateway.port.',
        ),
    ...(await portsOf(profile)),
    ...(await Promise.all([
      busyPort(profile.admin, 'admin.port'),
      busyPort(profile.backchannel, 'backchannel.port'),
    ])),
  ].filter((one) => one !== null);
}

/** Returns null if the port is free, or if a start would report another problem. */
const busyPort = (
  { host, port }: Readonly<{ host: string; port: number }>,
  key: string,
): Promise<Finding | null> =>
  tryPort(host, port).then(
    () => null,
    (error: unknown) =>
      errorCode(error) === 'EADDRINUSE'
        ? repair(
            'ports',
            `The port ${host}:${port} is in use by another program.`,
            `Stop that program, or change ${key}. Otherwise, this server can't start.`,
          )
        : null,
  );

const SILENT: Log = { say: () => undefined };

async function portsOf(profile: Profile): Promise<Finding[]> {
  try {
    const { certificates } = await clientSide({ profile, clock: new SystemClock(), log: SILENT });
    return [
      fine('ports', 'The ports for clients are free.'),
      ...certificates
        .flatMap(({ current }) => current.ends)
        .map((end) => certificateFinding(end, Date.now())),
    ];
  } catch (error) {
    if (!(error instanceof NetFault)) throw error;
    const isTls = error.code.startsWith('LS_TLS_');
    return [
      repair(
        isTls ? 'certificates' : 'ports',
        sentence(error.message),
        'This server can only start once this is fixed.',
      ),
    ];
  }
}
