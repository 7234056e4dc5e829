/**
 * Checks the mount options of the share for those that endanger the lock. Sources: nfs(5), mount.cifs(8), the
 * options as the kernel shows them (fs/nfs/super.c, fs/smb/client/cifsfs.c); docs/setup/share.md.
 */
import { mountContaining, mountOption, parseMounts, shellQuote, type MountEntry } from '../../base/index.ts';
import type { Finding } from '../../reports/index.ts';
import { okFinding, errorFinding, warningFinding, type Severity } from './finding.ts';

export type ShareKind = 'nfs' | 'smb' | 'local' | 'other';

const KINDS: Readonly<Record<string, ShareKind>> = {
  ...{ nfs: 'nfs', nfs4: 'nfs', cifs: 'smb', smb3: 'smb' },
  ...Object.fromEntries(
    [
      'ext2 ext3 ext4 xfs btrfs zfs f2fs bcachefs jfs reiserfs nilfs2 ubifs jffs2 vfat exfat ntfs3',
      'tmpfs ramfs rootfs overlay fuse.fuse-overlayfs aufs',
    ]
      .flatMap((types) => types.split(' '))
      .map((type) => [type, 'local'] as const),
  ),
};
export const shareKindOf = ({ type }: MountEntry): ShareKind => KINDS[type] ?? 'other';

/** `instead`: replacement for the option; empty to only remove it. */
type Hazard = Readonly<{ option: RegExp; gravity: Severity; harm: string; instead: string }>;

const SPLIT_BRAIN = 'each server gets its own lock, so both could be active at the same time';
const READ_ONLY: Hazard = {
  option: /^ro$/,
  gravity: 'repair',
  harm: 'no server can write there, so none can become active',
  instead: 'rw',
};

const HAZARDS: Readonly<Record<ShareKind, readonly Hazard[]>> = {
  nfs: [
    { option: /^(nolock|local_lock=(all|flock))$/, gravity: 'repair', harm: SPLIT_BRAIN, instead: '' },
    {
      option: /^vers=[23]$/,
      gravity: 'repair',
      harm: "the lock of a machine that loses power stays until that machine is back, and the other server can't take over",
      instead: 'vers=4.2',
    },
    {
      option: /^nocto$/,
      gravity: 'repair',
      harm: 'this machine may see old data after the other server has replaced it',
      instead: '',
    },
    {
      option: /^soft(err)?$/,
      gravity: 'think',
      harm: 'if the file server is slow, the lock is lost',
      instead: 'hard',
    },
    READ_ONLY,
  ],
  smb: [
    { option: /^(nobrl|nolock)$/, gravity: 'repair', harm: SPLIT_BRAIN, instead: '' },
    {
      // With these, even direct reads come from the cache of this machine.
      option: /^cache=(loose|ro|singleclient)$/,
      gravity: 'repair',
      harm: 'this machine may see old data after the other server has replaced it',
      instead: 'cache=strict',
    },
    {
      option: /^vers=[12]\./,
      gravity: 'think',
      harm: 'Lockstep was only tested with SMB 3',
      instead: 'vers=3.1.1',
    },
    READ_ONLY,
  ],
  local: [READ_ONLY],
  other: [READ_ONLY],
};

export type ShareFacts = Readonly<{
  /** The directory of the lock file. */
  directory: string;
  /** Content of /proc/self/mountinfo; null if this system has none. */
  mountinfo: string | null;
  /** The other server runs on another machine. */
  isPeerElsewhere: boolean;
}>;

export const shareMount = ({ directory, mountinfo }: ShareFacts): MountEntry | null =>
  mountContaining(directory, parseMounts(mountinfo ?? ''));

export function mountFindings(facts: ShareFacts): Finding[] {
  const mount = shareMount(facts);
  if (mount === null)
    return [
      warningFinding(
        'share',
        `Can't determine how the share of ${facts.directory} is mounted.`,
        'Compare its mount options with "The share" in docs/setup/share.md.',
      ),
    ];
  const kind = shareKindOf(mount);
  const bad = HAZARDS[kind].flatMap((hazard) => {
    const option = mount.options.find((one) => hazard.option.test(one));
    return option === undefined ? [] : [hazardFinding(mount, option, hazard)];
  });
  const location = locationFinding(facts, mount, kind);
  return location.gravity === 'fine' && bad.length > 0 ? bad : [...bad, location];
}

function hazardFinding({ point }: MountEntry, option: string, hazard: Hazard): Finding {
  const { gravity, harm, instead } = hazard;
  const at = shellQuote(point);
  return {
    check: 'share',
    gravity,
    text: `${point} is mounted with "${option}": ${harm}.`,
    remedy: `In the line for ${point} in /etc/fstab, ${instead === '' ? `remove "${option}"` : `replace "${option}" by "${instead}"`}. Then stop this server, run umount ${at} && mount ${at}, and start it again.`,
  };
}

function locationFinding(
  { directory, isPeerElsewhere }: ShareFacts,
  mount: MountEntry,
  kind: ShareKind,
): Finding {
  const { point, source, type } = mount;
  if (kind === 'other')
    return warningFinding(
      'share',
      `Lockstep was not tested with the file system of ${point} (${type}).`,
      'Use NFSv4 or SMB 3. Otherwise, switch off the machine of the active server, and check that the other server takes over.',
    );
  if (kind === 'local' && isPeerElsewhere)
    return errorFinding(
      'share',
      `The lock file is on this machine's own disk (${directory}), where the other machine can't see it.`,
      'Mount the share there, or correct lock.file in both profiles.',
    );
  if (kind === 'local') return okFinding('share', 'Both servers and the lock file are on this machine.');
  const version = mountOption(mount, 'vers');
  return okFinding(
    'share',
    `${point} is mounted from ${source} (${kind === 'nfs' ? 'NFS' : 'SMB'}${version === null ? '' : ` ${version}`}).`,
  );
}
