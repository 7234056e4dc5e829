/**
 * Rule Yield: decides when the ACTIVE server switches over because its passive is better off. It only triggers an
 * ordinary switchover, and no claim depends on it. To add a reason, let both servers check a need, and add a line
 * to the table here. Source: PROTOCOL.md §2 Yield.
 */
import { NEEDED_TO_CLAIM, type UnmetNeed, type Need } from './health.ts';
import { isGoodCopy } from './repair.ts';

/**
 * The needs that a server meets and does not meet, according to its own checks. Needs that it can't check are in
 * neither list.
 */
export type NeedsReport = Readonly<{
  lacks: readonly UnmetNeed[];
  /** Needs that are met with something to spare. */
  has: readonly string[];
}>;

/**
 * `afterMs`: how long the active must be missing it while the passive has it. `isOptional`: a passive that does not
 * report it is no worse off for that. `isUrgent`: neither
 * an operator's switchover nor a recent automatic one is a reason to stay.
 */
type YieldReason = Readonly<{ need: Need; afterMs: number; isOptional?: true; isUrgent?: true }>;

/** Most serious first. */
export const YIELD_REASONS: readonly YieldReason[] = [
  // For a store that refuses writes. With one that hangs, rule Stall comes first.
  { need: 'disk', afterMs: 15_000, isOptional: true },
  { need: 'cable', afterMs: 2_000 },
  { need: 'networks', afterMs: 2_000 },
  { need: 'addresses', afterMs: 5_000 },
  { need: 'clients', afterMs: 5_000 },
  { need: 'certificates', afterMs: 5_000, isOptional: true },
  // As long as publishers wait for a passive that is the only one short of space (rule Shrink).
  { need: 'room', afterMs: 60_000 },
  // The repair follows at once, so the roles can't flap (rule Repair).
  { need: 'integrity', afterMs: 0, isOptional: true, isUrgent: true },
  // By then, the service has been restarted several times.
  { need: 'services', afterMs: 2_000 },
  // Only if the profile allows it (rule Crawl).
  { need: 'speed', afterMs: 2_000 },
];

/** Minimum time between two such switchovers, for either server. */
export const YIELD_PAUSE_MS = 300_000;
/** The same before an urgent one. */
export const URGENT_PAUSE_MS = 10_000;

const lacks = (report: NeedsReport, need: string): boolean => report.lacks.some((one) => one.need === need);

function has(report: NeedsReport, need: Need): boolean {
  if (need === 'integrity') return isGoodCopy(report.lacks, report.has);
  // A server that has not checked its addresses counts as able to set them.
  return need === 'addresses' ? !lacks(report, need) : report.has.includes(need);
}

/**
 * Returns the reason why the active should yield to its passive; null if there is none. `peer`: null if it
 * doesn't report what it has. Both servers rank their needs in the same order. So the new active has no
 * reason to yield in turn unless something changes.
 */
export function whyYield(
  own: NeedsReport,
  peer: NeedsReport | null,
): (YieldReason & Readonly<{ why: string }>) | null {
  if (peer === null || NEEDED_TO_CLAIM.some((need) => lacks(peer, need))) return null;
  // Clients would not find it, however well it is otherwise.
  if (lacks(peer, 'addresses') && !lacks(own, 'addresses')) return null;
  for (const reason of YIELD_REASONS) {
    const { need } = reason;
    const unmet = own.lacks.find((one) => one.need === need);
    const peerHas = has(peer, need);
    if (unmet !== undefined && peerHas) return { ...reason, why: unmet.why };
    // The passive may be worse off in a more serious matter.
    if (
      unmet === undefined &&
      !peerHas &&
      ((own.has.includes(need) && reason.isOptional !== true) || lacks(peer, need))
    )
      return null;
  }
  return null;
}
