/**
 * The faults that last until the end of a run, and what a pair must achieve during each. Unlike those in table.ts,
 * some may need an operator, who ends them after the checks. Source: PROTOCOL.md §2 Progress, §4, §6.
 */
import type { LockKind } from '../pair/sim-pair.ts';
import type { SimShare } from '../share/sim-share.ts';
import * as clients from './clients.ts';
import * as disk from './disk.ts';
import { repeat, type FaultAction, type FaultArgs } from './fault.ts';
import * as machine from './machine.ts';
import * as network from './network.ts';
import * as process from './process.ts';
import * as share from './share.ts';
import * as witness from './witness.ts';

export type LastingFault = Readonly<{
  weight: number;
  inject: FaultAction;
  /**
   * `stalls`: what the standby does not store promptly, it never stores. `slows`: it may make progress at any
   * speed. `spares`: replication is not affected. `blocks`: publishers may have to wait until the fault ends.
   */
  effect: 'stalls' | 'slows' | 'spares' | 'blocks';
  /** True if it never affects the active server. */
  isOfStandby?: true;
  /** True if bytes keep getting through in both directions, and everything else works. */
  isOnlySlow?: true;
  /** True if it begins again all the time, so that no verdict can allow for it. */
  recurs?: true;
  only?: LockKind;
}>;

/** The disk hangs for every later process too. */
const diskKeepsHanging: FaultAction = (args) => {
  repeat(args, 50, () => args.machine.disk.holdSyncs());
  disk.diskHangs(args);
};

/** An append, which is two operations, takes between a tenth of `ackTimeout` and twice that timeout. */
const verySlowDisk: FaultAction = ({ pair, machine: { disk: slowed }, random, later }) => {
  slowed.slow(pair.timing.ackTimeout / 20 ** random.unit() / slowed.deps.latencyMs);
  later(() => slowed.slow(1));
};

/** The standby gets an empty disk, and copies the store over a slow line. */
const slowSync: FaultAction = (args) => {
  if (machine.isSpare(args.pair, args.server)) {
    args.machine.crash();
    args.machine.wipe();
    args.pair.clock.after(1_000, () => args.machine.start());
  }
  network.slowLine(args);
};

const slowLineResets: FaultAction = (args) => {
  network.slowLine(args);
  network.repeatedResets(args);
};

/** The line fails whenever the standby has rejoined, and works again once it was removed from the record. */
const cutAtEachRejoin: FaultAction = (args) => {
  const { pair } = args;
  repeat(args, 200, () => {
    if (pair.active !== null) pair.network.cut();
    else if (pair.states.includes('STANDALONE')) pair.network.heal();
  });
  network.cut(args);
};

/** Changes the files on the share. At the end, an operator undoes that, unless the pair has written a newer record. */
function changeShare({ pair, later }: FaultArgs, change: (files: SimShare) => void): void {
  const before = pair.share.backUp();
  change(pair.share);
  later(() => {
    if (pair.share.backUp().version <= before.version) pair.share.restore(before);
  });
}

/** A backup with exactly the record that a server saw last can't be detected (PROTOCOL.md §6), so it is older. */
const shareRestored: FaultAction = (args) => {
  const seen = witness.versionSeenByBoth(args.pair);
  const backups = args.pair.share.backups.filter(({ version }) => version < seen);
  if (backups.length > 0) changeShare(args, (files) => files.restore(args.random.oneOf(backups.slice(-3))));
};

const shareEmptied: FaultAction = (args) => changeShare(args, (files) => files.wipe());

const blockDamaged: FaultAction = (args) => changeShare(args, (files) => files.corrupt(args.server, [1, 2]));

/** The witness starts again immediately, empty, damaged or from a backup. */
const witnessRestored: FaultAction = (args) => {
  args.random.oneOf([witness.witnessEmptied, witness.witnessPutBack, witness.witnessDamaged])(args);
  witness.witnessOf(args.pair).start();
};

const LASTING_FAULTS = {
  healthy: { weight: 4, inject: () => undefined, effect: 'spares' },

  slowLine: { weight: 10, inject: network.slowLine, effect: 'slows', isOnlySlow: true },
  slowSync: { weight: 4, inject: slowSync, effect: 'slows', isOnlySlow: true, isOfStandby: true },
  slowLineResets: { weight: 4, inject: slowLineResets, effect: 'slows', recurs: true },
  repeatedResets: { weight: 3, inject: network.repeatedResets, effect: 'stalls', recurs: true },
  largePacketsDropped: { weight: 6, inject: network.largePacketsDropped, effect: 'stalls' },
  cut: { weight: 1, inject: network.cut, effect: 'stalls' },
  cutAtEachRejoin: { weight: 3, inject: cutAtEachRejoin, effect: 'stalls', recurs: true },
  cutOneWay: { weight: 3, inject: network.cutOneWay, effect: 'stalls' },

  freezeProcess: { weight: 1, inject: process.freezeProcess, effect: 'stalls', isOfStandby: true },
  diskHangs: { weight: 3, inject: diskKeepsHanging, effect: 'stalls', isOfStandby: true },
  verySlowDisk: { weight: 4, inject: verySlowDisk, effect: 'slows', isOfStandby: true },
  diskFull: { weight: 1, inject: disk.diskFull, effect: 'blocks' },
  portTaken: { weight: 1, inject: machine.portTaken, effect: 'spares' },
  cablePulled: { weight: 1, inject: clients.cablePulled, effect: 'spares', isOfStandby: true },

  gatewaySilent: { weight: 3, inject: network.gatewaySilent, effect: 'spares' },
  shareHung: { weight: 2, inject: share.shareHung, effect: 'spares' },
  shareAnswersLost: { weight: 1, inject: share.shareAnswersLost, effect: 'spares' },
  slowShare: { weight: 2, inject: share.slowShare, effect: 'spares' },
  leaseLostUnseen: { weight: 1, inject: share.leaseLostUnseen, effect: 'spares', only: 'share' },
  shareRestored: { weight: 4, inject: shareRestored, effect: 'spares', only: 'share' },
  shareEmptied: { weight: 2, inject: shareEmptied, effect: 'spares', only: 'share' },
  blockDamaged: { weight: 2, inject: blockDamaged, effect: 'spares', only: 'share' },
  witnessStopped: { weight: 3, inject: witness.witnessRestarts, effect: 'spares', only: 'witness' },
  witnessFreezes: { weight: 2, inject: witness.witnessFreezes, effect: 'spares', only: 'witness' },
  witnessRestored: { weight: 4, inject: witnessRestored, effect: 'spares', only: 'witness' },
} as const satisfies Record<string, LastingFault>;

export type LastingName = keyof typeof LASTING_FAULTS;

export const LASTING_NAMES = Object.keys(LASTING_FAULTS) as LastingName[]; // the keys of a constant object

export const lastingFault = (name: LastingName): LastingFault => LASTING_FAULTS[name];

export const LASTING_CHOICES = ['none', 'any', ...LASTING_NAMES] as const;
export type LastingChoice = (typeof LASTING_CHOICES)[number];
