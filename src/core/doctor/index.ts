/** Evaluates measurements of the machines and the share, and returns findings with a remedy. Measures nothing itself. */
export { caKeyFinding, type CaKeyState } from './ca-key.ts';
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
  okFinding,
  errorFinding,
  warningFinding,
  type DoctorCheck,
  type Finding,
  type Severity,
} from './finding.ts';
export { leaseFindings, type LeaseFacts } from './lease.ts';
export { lineFinding, type LineDirection, type LineTestResult } from './line.ts';
export {
  certificateFinding,
  daysLeft,
  diskFindings,
  memoryFinding,
  openFilesFinding,
  gatewayFinding,
  healthCheckFindings,
  diskSpaceFinding,
  toSentence,
  shareLatencyFinding,
  type CertificateExpiry,
  type SyncLatency,
} from './machine.ts';
export { shareKindOf, mountFindings, shareMount, type ShareKind } from './mount.ts';
export {
  clockFinding,
  lockFinding,
  mergeFindings,
  type DoctorReport,
  type LockTestResult,
  type ServerFinding,
} from './pair-checks.ts';
export {
  PAUSE_KINDS,
  parsePauses,
  timeoutsFinding,
  toleratedPauses,
  type PauseKind,
  type Pauses,
  type Timeouts,
} from './pauses.ts';
export { powerCutMs, estimateFailovers, type FailoverEstimate } from './failover-estimates.ts';
export { sameWitnessFinding, witnessFindings } from './witness.ts';
