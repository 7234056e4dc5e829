/**
 * The table of all faults, with their relative frequency among those of a run. It contains only faults that a pair
 * must survive without an operator. It omits those that block a pair on purpose. Source: PROTOCOL.md §2, §4, §6.
 */
import type { LockKind } from '../pair/sim-pair.ts';
import * as clients from './clients.ts';
import * as disk from './disk.ts';
import type { Strike } from './fault.ts';
import * as machine from './machine.ts';
import * as network from './network.ts';
import * as operator from './operator.ts';
import * as process from './process.ts';
import * as share from './share.ts';
import * as witness from './witness.ts';

/** `only`: the kind of lock that can have this fault; absent if both can. */
type Fault = Readonly<{ weight: number; strike: Strike; only?: LockKind }>;

export const FAULTS = {
  crash: { weight: 10, strike: process.crash },
  freezeProcess: { weight: 8, strike: process.freezeProcess },
  longTurn: { weight: 6, strike: process.longTurn },

  powerLoss: { weight: 6, strike: machine.powerLoss },
  powerLossOfBoth: { weight: 3, strike: machine.powerLossOfBoth },
  freezeMachine: { weight: 8, strike: machine.freezeMachine },
  wallClockJumps: { weight: 2, strike: machine.wallClockJumps },
  portTaken: { weight: 5, strike: machine.portTaken },
  storeLost: { weight: 2, strike: machine.storeLost },
  machineCloned: { weight: 2, strike: machine.machineCloned },

  cut: { weight: 8, strike: network.cut },
  cutOneWay: { weight: 6, strike: network.cutOneWay },
  resetChannel: { weight: 5, strike: network.resetChannel },
  channelLostForOne: { weight: 5, strike: network.channelLostForOne },
  slowChannel: { weight: 6, strike: network.slowChannel },
  isolate: { weight: 6, strike: network.isolate },
  partition: { weight: 8, strike: network.partition },
  outOfReach: { weight: 5, strike: network.outOfReach },
  gatewaySilent: { weight: 4, strike: network.gatewaySilent },

  shareHung: { weight: 6, strike: share.shareHung },
  leaseLost: { weight: 5, strike: share.leaseLost },
  leaseLostUnseen: { weight: 5, strike: share.leaseLostUnseen, only: 'share' },
  leaseLostAtWrite: { weight: 5, strike: share.leaseLostAtWrite, only: 'share' },
  recordWriteFails: { weight: 5, strike: share.recordWriteFails },
  shareAnswersLost: { weight: 5, strike: share.shareAnswersLost },
  slowShare: { weight: 4, strike: share.slowShare },
  fileServerRestart: { weight: 5, strike: share.fileServerRestart, only: 'share' },
  cachesLie: { weight: 5, strike: share.cachesLie, only: 'share' },
  locksLie: { weight: 5, strike: share.locksLie, only: 'share' },
  blockCopyRots: { weight: 3, strike: share.blockCopyRots, only: 'share' },

  witnessRestarts: { weight: 5, strike: witness.witnessRestarts, only: 'witness' },
  witnessLosesPower: { weight: 5, strike: witness.witnessLosesPower, only: 'witness' },
  witnessFreezes: { weight: 4, strike: witness.witnessFreezes, only: 'witness' },
  witnessDiskSlow: { weight: 4, strike: witness.witnessDiskSlow, only: 'witness' },
  witnessResets: { weight: 4, strike: witness.witnessResets, only: 'witness' },
  witnessWriteLate: { weight: 5, strike: witness.witnessWriteLate, only: 'witness' },
  witnessEmptied: { weight: 6, strike: witness.witnessEmptied, only: 'witness' },
  witnessPutBack: { weight: 6, strike: witness.witnessPutBack, only: 'witness' },

  slowDisk: { weight: 4, strike: disk.slowDisk },
  diskHangs: { weight: 3, strike: disk.diskHangs },
  syncFails: { weight: 4, strike: disk.syncFails },
  writeFails: { weight: 3, strike: disk.writeFails },
  diskFull: { weight: 3, strike: disk.diskFull },
  diskRunsOut: { weight: 4, strike: disk.diskRunsOut },
  bothDisksRunOut: { weight: 3, strike: disk.bothDisksRunOut },
  bitFlips: { weight: 3, strike: disk.bitFlips },

  clientsCutOff: { weight: 3, strike: clients.clientsCutOff },
  clientsCutOneWay: { weight: 3, strike: clients.clientsCutOneWay },
  cablePulled: { weight: 5, strike: clients.cablePulled },
  cableLoose: { weight: 3, strike: clients.cableLoose },
  clientStalled: { weight: 4, strike: clients.clientStalled },
  clientLost: { weight: 4, strike: clients.clientLost },
  clientDies: { weight: 4, strike: clients.clientDies },
  consumerLeaves: { weight: 4, strike: clients.consumerLeaves },
  sessionTakenOver: { weight: 4, strike: clients.sessionTakenOver },

  switchover: { weight: 5, strike: operator.switchover },
  restart: { weight: 3, strike: operator.restart },
} as const satisfies Record<string, Fault>;

export type FaultName = keyof typeof FAULTS;

export const FAULT_NAMES = Object.keys(FAULTS) as FaultName[]; // the keys of a constant object

/** Returns the kind of lock that a fault needs; null if it works with both. */
export function lockNeededBy(name: FaultName): LockKind | null {
  const { only }: Fault = FAULTS[name];
  return only ?? null;
}
