/** `lock.lck` or a relief file, as the simulated file server sees it. Source: PROTOCOL.md §1, §2 Relief. */
import type { ServerName } from '../../../base/index.ts';
import { decodeMark, type Mark } from '../../../core/pair/index.ts';

export class SimLockFile {
  bytes: Buffer = Buffer.alloc(0);
  /** There can only be two if locks are not exclusive. */
  readonly holders = new Set<ServerName>();
  /** The locks of machines that have failed, until their leases expire. */
  readonly leases = new Set<Readonly<{ server: ServerName }>>();

  get mark(): Mark | null {
    return decodeMark(this.bytes);
  }

  /** Frees everything that this server has or had. */
  free(server: ServerName): void {
    this.holders.delete(server);
    for (const lease of this.leases) if (lease.server === server) this.leases.delete(lease);
  }
}
