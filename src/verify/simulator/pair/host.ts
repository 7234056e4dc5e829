/** The host of a server, as planted bugs and the last release see it: its name, its disk and its process. */
import type { ServerName } from '../../../base/index.ts';
import type { SimDisk } from '../disk/sim-disk.ts';
import type { ServerCore } from '../../../runtime/server/index.ts';

export interface SimHost {
  readonly name: ServerName;
  readonly disk: SimDisk;
  /** Null if no process is running, or if it is still opening its store. */
  readonly server: ServerCore | null;
  /** Kills the process, whatever it is doing. */
  crash(): void;
}
