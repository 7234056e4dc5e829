/**
 * A file server for the share and its mount, for NFS and for SMB, with exactly the lines that
 * docs/setup/share.md gives to operators (a test compares them). The lab's machines have no service files of
 * the distribution, so their other steps are done here.
 */
import { ADDRESS } from './machines.ts';

export type ShareName = 'nfs' | 'smb';
export type FileServer = Readonly<{
  /** Lines for the configuration of the file server. */
  configuration: readonly string[];
  /** The mount options, as in fstab(5). All others are the client's defaults. */
  mountOptions: string;
  /** The gateway that servers use. */
  port: number;
  /** Starts the file server, even after a power failure. */
  start: string;
  /**
   * Mounts the share at /share. `options`: replaces those of the manual. `below`: a directory of the share,
   * such as `/other`.
   */
  mount: (options?: string, below?: string) => string;
}>;

/** As in the manual. */
export const LEASE_SECONDS = 12;

/** `lease`: how many seconds the lock of a server that was cut off stays taken. */
export function fileServer(share: ShareName, lease: number): FileServer {
  return share === 'nfs' ? nfs(lease) : smb(lease);
}

const PREPARE = 'mkdir -p /data/share && chmod 777 /data/share';

function nfs(lease: number): FileServer {
  const configuration = ['[nfsd]', `lease-time=${lease}`, `grace-time=${lease}`];
  const mountOptions = 'vers=4.2,hard';
  return {
    configuration,
    mountOptions,
    port: 2049,
    start: [
      PREPARE,
      // The file server's data about its clients survives a power failure, as on a real disk.
      '[ -d /data/nfs ] || cp -a /var/lib/nfs /data/nfs',
      'mount --bind /data/nfs /var/lib/nfs',
      'mkdir -p /var/lib/nfs/rpc_pipefs /var/lib/nfs/nfsdcld',
      'modprobe nfsd',
      'mount -t nfsd nfsd /proc/fs/nfsd',
      'mount -t rpc_pipefs rpc /var/lib/nfs/rpc_pipefs',
      written('/etc/nfs.conf', configuration),
      written('/etc/exports', ['/data/share *(rw,sync,no_subtree_check)']),
      // NFS 3 would need rpcbind.
      'nfsdcld && exportfs -ra && rpc.mountd && rpc.nfsd -N 3 4',
    ].join(' && '),
    mount: (options = mountOptions, below = '') =>
      `mkdir -p /share && mount -t nfs -o ${options} ${ADDRESS.files}:/data/share${below} /share`,
  };
}

function smb(lease: number): FileServer {
  // Four attempts without an answer make up this time, so each gets a quarter.
  const each = Math.max(1, Math.round(lease / 4));
  const configuration = [
    '[global]',
    `socket options = TCP_NODELAY SO_KEEPALIVE TCP_KEEPIDLE=${each} TCP_KEEPINTVL=${each} TCP_KEEPCNT=3`,
    '[lockstep]',
    'path = /data/share',
    'read only = no',
  ];
  const mountOptions = 'vers=3.1.1,nolease';
  return {
    configuration,
    mountOptions,
    port: 445,
    start: [
      PREPARE,
      written('/etc/samba/smb.conf', configuration),
      'useradd -M lockstep',
      'printf "lab\\nlab\\n" | smbpasswd -s -a lockstep',
      'smbd -D',
    ].join(' && '),
    mount: (options = mountOptions, below = '') =>
      `mkdir -p /share && mount -t cifs -o ${options},username=lockstep,password=lab //${ADDRESS.files}/lockstep${below} /share`,
  };
}

const written = (path: string, lines: readonly string[]): string =>
  `printf '%s\\n' ${lines.map((line) => `'${line}'`).join(' ')} > ${path}`;
