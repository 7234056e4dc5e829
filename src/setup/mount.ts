/** Finds the machine that hosts a directory mounted here. Source: nfs(5), mount.cifs(8). */
import { mountContaining, mountOption, parseMounts } from '../base/index.ts';

export type GatewayAddress = Readonly<{ host: string; port: number }>;

/** The file servers' default ports, by type of file system. */
const PORTS: Readonly<Record<string, number>> = { nfs: 2049, nfs4: 2049, cifs: 445, smb3: 445 };

/**
 * Returns null if the directory is not on another machine's share. `mounts`: contents of
 * /proc/self/mountinfo.
 */
export function gatewayOf(directory: string, mounts: string): GatewayAddress | null {
  const mount = mountContaining(directory, parseMounts(mounts));
  const port = PORTS[mount?.type ?? ''];
  if (mount === null || port === undefined) return null;
  const { source } = mount;
  const named = /^\/\/([^/]+)/.exec(source)?.[1] ?? /^\[?(.+?)\]?:\//.exec(source)?.[1];
  // The address of the mount works even if the name server fails with everything else.
  const host = mountOption(mount, 'addr') ?? named;
  // NFS shows port=0 if it has determined the port itself.
  return host === undefined ? null : { host, port: Number(mountOption(mount, 'port') ?? 0) || port };
}
