/** Evaluates measurements of the machines and the share, and returns findings with a remedy. Measures nothing itself. */
export { caKeyFinding, type CaKeyState } from './ca-key.ts';
export { clientWait, WaitCounts, waitText, type WaitingPair } from './client-waits.ts';
export { okFinding, errorFinding, warningFinding, type Severity } from './finding.ts';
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
export { clockFinding, lockFinding, mergeFindings, type LockTestResult } from './pair-checks.ts';
export { parsePauses, timeoutsFinding, toleratedPauses, type Timeouts } from './pauses.ts';
export { powerCutMs, estimateFailovers } from './failover-estimates.ts';
export { sameWitnessFinding, witnessFindings } from './witness.ts';
