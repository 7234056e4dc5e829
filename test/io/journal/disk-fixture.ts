/** Disks for contract tests: directories that are removed afterwards, and a simulated disk with real time. */
import type { Log, LogLine } from '../../../src/base/index.ts';
import { FORMATS } from '../../../src/core/pair/index.ts';
import { SystemClock } from '../../../src/io/system/index.ts';
import { SimDisk } from '../../../src/verify/simulator/disk/sim-disk.ts';
import { SimRandom } from '../../../src/verify/simulator/time/sim-random.ts';
import { scratchDirectory } from '../../support/scratch-directory.ts';
import type { JournalSizes } from './journal-contract.ts';

export async function freshDirectory(): Promise<string> {
  return scratchDirectory('disk');
}

/** Opens stores as a program does. */
export const program = { program: 'tested', knows: FORMATS };

export const smallJournal: JournalSizes = { segmentSize: 64 * 1024, retain: 0 };

export const simDisk = (journal: JournalSizes = smallJournal, latencyMs = 0): SimDisk =>
  new SimDisk({ clock: new SystemClock(), random: new SimRandom(7), latencyMs, journal });

export class LogList implements Log {
  readonly lines: LogLine[] = [];

  write(line: LogLine): void {
    this.lines.push(line);
  }
}
