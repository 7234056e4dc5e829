/** Faults of a server's disk. Source: PROTOCOL.md §2 Ack; REASONS.md A6, B4. */
import { SIM_DISK_SPACE } from '../pair/server-settings.ts';
import type { SimRandom } from '../time/sim-random.ts';
import type { FaultAction, FaultArgs } from './fault.ts';
import { isSpare } from './machine.ts';
import { shareHung } from './share.ts';

export const slowDisk: FaultAction = ({ machine, random, later }) => {
  machine.disk.slow(10 ** (1 + random.unit() * 2));
  later(() => machine.disk.slow(1));
};

export const diskHangs: FaultAction = ({ machine, later }) => {
  machine.disk.holdSyncs();
  later(() => machine.releaseSyncs());
};

/** The storage under both servers pauses, and sometimes that of the third machine. Source: REASONS.md P6. */
export const bothDisksHang: FaultAction = (args) => {
  onBoth(args, diskHangs, ...(args.random.chance(0.3) ? [shareHung] : []));
};

/** Each operation takes a fraction of `ackTimeout`, for several times as long as other faults last. */
export const diskCrawls: FaultAction = ({ pair, machine: { disk }, random, later }) => {
  disk.slow(pair.timing.ackTimeout / (4 + 12 * random.unit()) / disk.deps.latencyMs);
  later(() => later(() => later(() => later(() => disk.slow(1)))));
};

export const bothDisksCrawl: FaultAction = (args) => {
  for (const machine of Object.values(args.pair.machines)) diskCrawls({ ...args, machine });
};

/** Gives both servers these faults, which all end at the same moment. */
function onBoth(args: FaultArgs, ...faults: readonly FaultAction[]): void {
  const ends: (() => void)[] = [];
  for (const machine of Object.values(args.pair.machines))
    for (const fault of faults)
      fault({ ...args, machine, server: machine.name, later: (end) => ends.push(end) });
  args.later(() => ends.forEach((end) => end()));
}

export const syncFails: FaultAction = ({ machine }) => machine.disk.failNextSync();

/** The next append fails. Part of it may have been written. */
export const writeFails: FaultAction = ({ machine }) => machine.disk.failNextWrite();

export const diskFull: FaultAction = ({ machine, later }) => {
  machine.disk.fill();
  later(() => machine.disk.restoreSpace());
};

/**
 * The remaining space, relative to what a server keeps free. It is soon too little for publishers, but always
 * enough to free space.
 */
const drawSpaceLeft = (random: SimRandom): number => SIM_DISK_SPACE.reserveBytes * (0.9 + random.unit());

/** The pair's own data fills the disk. After a while, somebody frees space. */
export const diskRunsOut: FaultAction = ({ machine, random, later }) => {
  machine.disk.limitSpace(drawSpaceLeft(random));
  later(() => machine.disk.restoreSpace());
};

export const bothDisksRunOut: FaultAction = ({ pair, random, later }) => {
  for (const { disk } of Object.values(pair.machines)) {
    disk.limitSpace(drawSpaceLeft(random));
    later(() => disk.restoreSpace());
  }
};

/**
 * Flips a bit in an old segment of a server whose peer has everything. The server restarts, reads the
 * segment, and must not count as complete. In other cases, only an operator could help. Source: PROTOCOL.md
 * §6.
 */
export const bitFlips: FaultAction = ({ pair, machine, server, later }) => {
  if (!isSpare(pair, server) || !machine.disk.corruptJournal()) return;
  machine.crash();
  later(() => machine.start());
};
