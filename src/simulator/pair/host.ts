/** The host of a server, as planted bugs and earlier releases see it: its name, its disk and its process. */
import type { ServerName } from '../../core/pair/index.ts';
import type { SimDisk } from '../disk/sim-disk.ts';
import type { Server } from '../../runtime/server/index.ts';

export interface Host {
  readonly name: ServerName;
  readonly disk: SimDisk;
  /** Null if no process is running, or if it is still opening its store. */
  readonly server: Server | null;
  /** Kills the process, whatever it is doing. */
  crash(): void;
}
