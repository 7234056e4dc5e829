/** Evaluates measurements of the machines and the share, and returns findings with a remedy. Measures nothing itself. */
export {
  clientWait,
  WAIT_CAUSES,
  WaitCounts,
  waitText,
  type ClientWait,
  type WaitingPair,
  type WaitSummary,
} from './client-waits.ts';
export {
  bytesText,
  fine,
  repair,
  think,
  timeText,
  type Check,
  type Finding,
  type Gravity,
} from './finding.ts';
export { leaseFindings, type LeaseFacts } from './lease.ts';
export {
  certificateFinding,
  daysLeft,
  diskFindings,
  filesFinding,
  gatewayFinding,
  lookFindings,
  roomFinding,
  sentence,
  shareSpeedFinding,
  type CertificateEnd,
  type Speed,
} from './machine.ts';
export { kindOf, mountFindings, shareMount, type ShareFacts, type ShareKind } from './mount.ts';
export {
  clockFinding,
  lockFinding,
  merged,
  type Examination,
  type LockTrial,
  type ServerFinding,
} from './together.ts';
export {
  PAUSE_KINDS,
  pausesIn,
  timeoutsFinding,
  toleratedPauses,
  type PauseKind,
  type Pauses,
  type Timeouts,
} from './pauses.ts';
export { powerCutMs, waitsOf, type Wait } from './waits.ts';
export { sameWitnessFinding, witnessFindings } from './witness.ts';
