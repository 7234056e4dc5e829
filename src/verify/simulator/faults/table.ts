/**
 * The table of all faults, with their relative frequency among those of a run. It contains only faults that a pair
 * must survive without an operator. It omits those that block a pair on purpose. Source: PROTOCOL.md §2, §4, §6.
 */
import type { LockKind } from '../pair/sim-pair.ts';
import * as clients from './clients.ts';
import * as disk from './disk.ts';
import type { FaultAction } from './fault.ts';
import * as machine from './machine.ts';
import * as network from './network.ts';
import * as operator from './operator.ts';
import * as orders from './orders.ts';
import * as process from './process.ts';
import * as share from './share.ts';
import * as witness from './witness.ts';

/** `only`: the kind of lock that can have this fault; absent if both can. */
type FaultDefinition = Readonly<{ weight: number; inject: FaultAction; only?: LockKind }>;

/** They come in addition to the others, in runs with the failing programs. */
const ORDER_FAULTS = {
  databaseDown: { weight: 2, inject: orders.databaseDown },
  shipperStuck: { weight: 3, inject: orders.shipperStuck },
  queuePaused: { weight: 2, inject: orders.queuePaused },
  messagesMoved: { weight: 6, inject: orders.messagesMoved },
  deadLettersReturned: { weight: 2, inject: orders.deadLettersReturned },
  messagesDeleted: { weight: 3, inject: orders.messagesDeleted },
} as const;

export const FAULTS = {
  crash: { weight: 10, inject: process.crash },
  freezeProcess: { weight: 8, inject: process.freezeProcess },
  longTurn: { weight: 6, inject: process.longTurn },

  powerLoss: { weight: 6, inject: machine.powerLoss },
  powerLossOfBoth: { weight: 3, inject: machine.powerLossOfBoth },
  resourceLate: { weight: 2, inject: machine.resourceLate },
  freezeMachine: { weight: 8, inject: machine.freezeMachine },
  wallClockJumps: { weight: 2, inject: machine.wallClockJumps },
  portTaken: { weight: 5, inject: machine.portTaken },
  storeLost: { weight: 2, inject: machine.storeLost },
  machineCloned: { weight: 2, inject: machine.machineCloned },

  cut: { weight: 8, inject: network.cut },
  cutOneWay: { weight: 6, inject: network.cutOneWay },
  resetChannel: { weight: 5, inject: network.resetChannel },
  channelLostForOne: { weight: 5, inject: network.channelLostForOne },
  slowChannel: { weight: 6, inject: network.slowChannel },
  slowLine: { weight: 6, inject: network.slowLine },
  largePacketsDropped: { weight: 4, inject: network.largePacketsDropped },
  repeatedResets: { weight: 3, inject: network.repeatedResets },
  isolate: { weight: 6, inject: network.isolate },
  partition: { weight: 8, inject: network.partition },
  outOfReach: { weight: 5, inject: network.outOfReach },
  gatewaySilent: { weight: 4, inject: network.gatewaySilent },

  shareHung: { weight: 6, inject: share.shareHung },
  leaseLost: { weight: 5, inject: share.leaseLost },
  leaseLostUnseen: { weight: 5, inject: share.leaseLostUnseen, only: 'share' },
  leaseLostAtWrite: { weight: 5, inject: share.leaseLostAtWrite, only: 'share' },
  recordWriteFails: { weight: 5, inject: share.recordWriteFails },
  shareAnswersLost: { weight: 5, inject: share.shareAnswersLost },
  slowShare: { weight: 4, inject: share.slowShare },
  fileServerRestart: { weight: 5, inject: share.fileServerRestart, only: 'share' },
  cachesLie: { weight: 5, inject: share.cachesLie, only: 'share' },
  locksLie: { weight: 5, inject: share.locksLie, only: 'share' },
  blockRots: { weight: 3, inject: share.blockRots, only: 'share' },
  blockCopyRots: { weight: 3, inject: share.blockCopyRots, only: 'share' },

  witnessRestarts: { weight: 5, inject: witness.witnessRestarts, only: 'witness' },
  witnessLosesPower: { weight: 5, inject: witness.witnessLosesPower, only: 'witness' },
  witnessFreezes: { weight: 4, inject: witness.witnessFreezes, only: 'witness' },
  witnessDiskSlow: { weight: 4, inject: witness.witnessDiskSlow, only: 'witness' },
  witnessResets: { weight: 4, inject: witness.witnessResets, only: 'witness' },
  witnessWriteLate: { weight: 5, inject: witness.witnessWriteLate, only: 'witness' },
  witnessEmptied: { weight: 6, inject: witness.witnessEmptied, only: 'witness' },
  witnessDamaged: { weight: 4, inject: witness.witnessDamaged, only: 'witness' },
  witnessPutBack: { weight: 6, inject: witness.witnessPutBack, only: 'witness' },

  slowDisk: { weight: 4, inject: disk.slowDisk },
  diskHangs: { weight: 3, inject: disk.diskHangs },
  bothDisksHang: { weight: 4, inject: disk.bothDisksHang },
  diskCrawls: { weight: 2, inject: disk.diskCrawls },
  bothDisksCrawl: { weight: 1, inject: disk.bothDisksCrawl },
  syncFails: { weight: 4, inject: disk.syncFails },
  writeFails: { weight: 3, inject: disk.writeFails },
  diskFull: { weight: 3, inject: disk.diskFull },
  diskRunsOut: { weight: 4, inject: disk.diskRunsOut },
  bothDisksRunOut: { weight: 3, inject: disk.bothDisksRunOut },
  bitFlips: { weight: 3, inject: disk.bitFlips },

  clientsCutOff: { weight: 3, inject: clients.clientsCutOff },
  clientsCutOneWay: { weight: 3, inject: clients.clientsCutOneWay },
  cablePulled: { weight: 5, inject: clients.cablePulled },
  cableLoose: { weight: 3, inject: clients.cableLoose },
  clientStalled: { weight: 4, inject: clients.clientStalled },
  clientLost: { weight: 4, inject: clients.clientLost },
  clientDies: { weight: 4, inject: clients.clientDies },
  consumerLeaves: { weight: 4, inject: clients.consumerLeaves },
  sessionTakenOver: { weight: 4, inject: clients.sessionTakenOver },

  switchover: { weight: 5, inject: operator.switchover },
  restart: { weight: 3, inject: operator.restart },

  ...ORDER_FAULTS,
} as const satisfies Record<string, FaultDefinition>;

export type FaultName = keyof typeof FAULTS;

export const FAULT_NAMES = Object.keys(FAULTS) as FaultName[]; // the keys of a constant object

export const needsOrders = (name: FaultName): boolean => name in ORDER_FAULTS;

/** Returns the kind of lock that a fault needs; null if it works with both. */
export function lockNeededBy(name: FaultName): LockKind | null {
  const { only }: FaultDefinition = FAULTS[name];
  return only ?? null;
}
