/**
 * Compares the longest pauses that the servers have seen with the pair's timeouts, and with the short ones. Source:
 * docs/operate/doctor.md, "Timeouts"; PROTOCOL.md §2 Shrink, Keeper.
 */
import { roundedTimeText, SERVERS, type ServerName, PAUSE_KINDS, type PauseKind } from '../../base/index.ts';
import { SHORT_TIMEOUTS, type PairOptions } from '../pair/index.ts';
import type { Finding, Pauses } from '../../reports/index.ts';
import { okFinding, warningFinding } from './finding.ts';

export type Timeouts = Pick<PairOptions, keyof typeof SHORT_TIMEOUTS>;
type LockKind = 'share' | 'witness';

export type PauseFacts = Readonly<{
  timing: Timeouts;
  lock: LockKind;
  /** Without a server that has not reported them. */
  pauses: Readonly<Partial<Record<ServerName, Pauses>>>;
}>;

/** The next pause may be longer. These are the parts of the limit up to which timeouts are safe, and not too short. */
const [SAFE, TOO_SHORT] = [0.5, 0.75];
const DAY_MS = 86_400_000;
const MANUAL = 'docs/operate/doctor.md';

/** Returns the longest pause of each kind that certainly has no consequences. */
export function toleratedPauses(timing: Timeouts, lock: LockKind): Record<PauseKind, number> {
  // The last heartbeat may be one interval old when the pause starts.
  const silence = timing.peerTimeout - timing.pingInterval;
  return {
    process: silence,
    keeper: Math.min(timing.keeperTimeout * 0.75, lock === 'witness' ? silence * 0.75 : Infinity),
    heartbeat: silence,
    disk: timing.ackTimeout,
    lock:
      lock === 'witness' ? Math.min(timing.keeperTimeout * 0.45, silence * 0.75) : timing.keeperTimeout / 2,
  };
}

/** Reads the pauses that the other server has sent; null if they can't be read. */
export function parsePauses(value: unknown): Pauses | null {
  const { watchedMs, longestMs } = Object(value) as Partial<Pauses>; // Checked below.
  if (typeof watchedMs !== 'number' || longestMs === undefined) return null;
  return PAUSE_KINDS.every((kind) => Number.isFinite(longestMs[kind])) ? { watchedMs, longestMs } : null;
}

const PAUSE_TEXTS: Readonly<
  Record<PauseKind, Readonly<{ what: (server: string, lock: string) => string; harm: string; key: string }>>
> = {
  process: { what: (server) => `the ${server}'s process`, harm: 'a needless failover', key: 'peerTimeout' },
  keeper: { what: (server) => `the ${server}'s lock keeper`, harm: 'a lost lock', key: 'keeperTimeout' },
  heartbeat: {
    what: (server) => `the heartbeats to the ${server}`,
    harm: 'a needless failover',
    key: 'peerTimeout',
  },
  disk: { what: (server) => `the ${server}'s disk`, harm: 'the removal of the standby', key: 'ackTimeout' },
  lock: {
    what: (server, lock) => `the ${lock}'s answers to the ${server}`,
    harm: 'a lost lock or a late failover',
    key: 'keeperTimeout',
  },
};

export function timeoutsFinding(facts: PauseFacts): Finding {
  const { timing, pauses } = facts;
  const all = pauseRatios(facts, timing);
  const [now, short] = [worst(all), worst(pauseRatios(facts, SHORT_TIMEOUTS))];
  const keys = new Set(
    all.filter(({ ratio }) => ratio > TOO_SHORT).map(({ kind }) => `timing.${PAUSE_TEXTS[kind].key}`),
  );
  const watchedMs = Math.min(...Object.values(pauses).map((one) => one.watchedMs));
  const describe = ({ what, ms }: PauseRatio): string =>
    `In the last ${spanText(Math.max(...Object.values(pauses).map((one) => one.watchedMs)))}, the most serious pause was ${roundedTimeText(ms)}, in ${what}.`;
  if (now.ratio > TOO_SHORT)
    return warningFinding(
      'timeouts',
      `The timeouts are too short for these machines. ${describe(now)} From ${roundedTimeText(now.limitMs)} on, such a pause can cause ${PAUSE_TEXTS[now.kind].harm}.`,
      `Remove the cause of the pause, for example a snapshot, a backup or swapping. Otherwise, raise ${[...keys].join(' and ')} in both profiles (${MANUAL}).`,
    );
  const isShort = timing.peerTimeout <= SHORT_TIMEOUTS.peerTimeout;
  const shown = isShort ? now : short;
  const verdict = isShort
    ? now.ratio > SAFE
      ? 'The timeouts leave little margin.'
      : 'The timeouts are safe from needless failovers so far.'
    : short.ratio > TOO_SHORT
      ? 'The timeouts suit these machines, but the short ones would be too short.'
      : short.ratio > SAFE
        ? 'The timeouts suit these machines, but the short ones would leave little margin.'
        : `The timeouts suit these machines, and the short ones would be safe from needless failovers so far (${MANUAL}).`;
  const missing = SERVERS.find((server) => pauses[server] === undefined);
  const caveats = [
    ...(missing === undefined ? [] : [`The pauses of the ${missing} are not included.`]),
    ...(watchedMs < 7 * DAY_MS ? ['Check again when both servers have run for a week.'] : []),
  ];
  const limit = `The ${isShort ? '' : 'short '}timeouts allow ${roundedTimeText(shown.limitMs)}.`;
  const margin = `The next pause may be longer, so only those up to ${roundedTimeText(shown.limitMs * SAFE)} count as safe.`;
  return okFinding(
    'timeouts',
    [verdict, describe(shown), limit, ...(shown.ratio > SAFE ? [margin] : caveats)].join(' '),
  );
}

type PauseRatio = Readonly<{ kind: PauseKind; what: string; ms: number; limitMs: number; ratio: number }>;

function pauseRatios({ lock, pauses }: PauseFacts, timing: Timeouts): PauseRatio[] {
  const limits = toleratedPauses(timing, lock);
  return Object.entries(pauses).flatMap(([server, { longestMs }]) =>
    PAUSE_KINDS.map((kind): PauseRatio => {
      const [ms, limitMs] = [longestMs[kind], limits[kind]];
      return { kind, what: PAUSE_TEXTS[kind].what(server, lock), ms, limitMs, ratio: ms / limitMs };
    }),
  );
}

/** Returns the pause that comes closest to its limit. Of several that are too long, it returns the likely cause. */
function worst(all: readonly PauseRatio[]): PauseRatio {
  const cause = PAUSE_KINDS.find((kind) => all.some((one) => one.kind === kind && one.ratio > TOO_SHORT));
  return all
    .filter(({ kind }) => kind === (cause ?? kind))
    .reduce((one, other) => (other.ratio > one.ratio ? other : one));
}

function spanText(ms: number): string {
  if (ms < 120_000) return `${Math.round(ms / 1_000)} s`;
  if (ms < 7_200_000) return `${Math.round(ms / 60_000)} minutes`;
  return ms < 2 * DAY_MS ? `${Math.round(ms / 3_600_000)} hours` : `${Math.round(ms / DAY_MS)} days`;
}
