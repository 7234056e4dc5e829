/**
 * Determines how long the file server keeps the lock of a failed machine. A standby does not wait for this
 * (rule Relief), but a server that starts does. Source: the lease in /proc/self/mountstats (fs/nfs/super.c in the
 * kernel).
 */
import { mountOption, roundedTimeText } from '../../base/index.ts';
import type { Finding } from '../../reports/index.ts';
import { okFinding, errorFinding, warningFinding } from './finding.ts';
import { shareKindOf, shareMount, type ShareFacts } from './mount.ts';

export type LeaseFacts = ShareFacts &
  Readonly<{
    /** Content of /proc/self/mountstats; null if it can't be read. */
    mountstats: string | null;
    /** Content of /sys/module/nfs/parameters/recover_lost_locks; null if it can't be read. */
    recoverLostLocks: string | null;
    /** lock.freeAfter in the profile, because SMB does not report this time; 0 if not set. */
    freeAfterMs: number;
  }>;

/** Slightly above the recommendation in docs/setup/share.md. */
const LEASE_S_MAX = 15;
const RECOMMENDED_SETTINGS = 'lease-time=12 and grace-time=12';

type Lease = Readonly<{ seconds: number; expiredFor: number }>;

/** Returns null if the share is not NFSv4, or the kernel does not report the lease. */
function leaseOf(facts: LeaseFacts): Lease | null {
  const point = shareMount(facts)?.point;
  const block = (facts.mountstats ?? '')
    .split(/^(?=device )/m)
    .filter((text) => text.split(' ')[4] === point?.replaceAll(' ', '\\040'))
    .at(-1);
  const [, seconds, expired] = /lease_time=(\d+),lease_expired=(\d+)/.exec(block ?? '') ?? [];
  return seconds === undefined ? null : { seconds: Number(seconds), expiredFor: Number(expired) };
}

export function leaseFindings(facts: LeaseFacts): Finding[] {
  const mount = shareMount(facts);
  const kind = mount === null ? null : shareKindOf(mount);
  if (mount === null || (kind !== 'nfs' && kind !== 'smb')) return [];
  const host = mountOption(mount, 'addr') ?? mount.source;
  if (kind === 'smb') return [smbFinding(host, facts.freeAfterMs)];
  // mount.ts reports that this version is too old.
  if (/^[23]/.test(mountOption(mount, 'vers') ?? '')) return [];
  return [leaseFinding(host, leaseOf(facts)), recoveryFinding(facts.recoverLostLocks)];
}

/** A long time is only a remark, because it only causes a delay after two failures. */
const remark = (fact: string, advice: string): Finding =>
  okFinding(
    'lease',
    `${fact} The standby takes over without waiting for the lock of a failed machine, but a server that starts has to wait. ${advice}`,
  );

function smbFinding(host: string, freeAfterMs: number): Finding {
  const advice = `The "socket options" in docs/setup/share.md ("SMB 3") shorten this to 12 s.`;
  if (freeAfterMs === 0)
    return remark(
      `With Samba's defaults, ${host} keeps the lock of a server that loses power for minutes or hours.`,
      advice,
    );
  const fact = `${host} releases the lock of a server that loses power after ${roundedTimeText(freeAfterMs)} (lock.freeAfter).`;
  return freeAfterMs > 1_000 * LEASE_S_MAX ? remark(fact, advice) : okFinding('lease', fact);
}

function leaseFinding(host: string, lease: Lease | null): Finding {
  const advice = `To shorten this, set ${RECOMMENDED_SETTINGS} in /etc/nfs.conf on ${host}.`;
  if (lease === null) return remark(`Can't determine the lease of ${host}. The default is 90 s.`, advice);
  if (lease.expiredFor > 0)
    return errorFinding(
      'lease',
      `${host} has not renewed the lease of this machine for ${lease.expiredFor + lease.seconds} s, so it may give the lock to the other server.`,
      `Fix the NFS service on ${host}, or the network to it.`,
    );
  const fact = `The lease of ${host} is ${lease.seconds} s.`;
  return lease.seconds > LEASE_S_MAX ? remark(fact, advice) : okFinding('lease', fact);
}

const PARAMETER = '/sys/module/nfs/parameters/recover_lost_locks';

function recoveryFinding(value: string | null): Finding {
  if (value === null)
    return warningFinding(
      'share',
      "Can't determine whether this machine would reclaim a lock that it has lost.",
      `Make sure that ${PARAMETER} contains N.`,
    );
  return /^[Y1]/i.test(value)
    ? errorFinding(
        'share',
        'This machine would reclaim a lock that it has lost, although the other server may already have it.',
        `Add "options nfs recover_lost_locks=0" to /etc/modprobe.d/nfs.conf. To change it immediately, run echo N > ${PARAMETER}`,
      )
    : okFinding('share', 'This machine does not reclaim locks that it has lost.');
}
