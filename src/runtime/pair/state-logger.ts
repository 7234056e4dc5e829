/**
 * Logs the state of a pair: each change of state of this server and of the peer, why this server waits, and who
 * forced the pair. Operators and their scripts look for these words, so they must not change. Source: PROTOCOL.md
 * §3.
 */
import { otherServer, type Log, type LogLine, type ServerName, type StateName } from '../../base/index.ts';
import {
  NEW_PAIR_WAITS,
  withLockLabels,
  type ArbitrationRecord,
  type LockLocation,
  type PairContext,
} from '../../core/pair/index.ts';

export class StateLogger {
  readonly #me: ServerName;
  readonly #log: Log;
  readonly #site: LockLocation | undefined;
  readonly #waitReasons: WaitReasonLogger;
  readonly #forceLogger: ForceLogger;
  #knownPeer: StateName | 'DEAD' = 'DEAD';

  constructor(me: ServerName, log: Log, site?: LockLocation) {
    this.#me = me;
    this.#log = log;
    this.#site = site;
    this.#waitReasons = new WaitReasonLogger(me, log);
    this.#forceLogger = new ForceLogger(log);
  }

  logTransition(now: StateName, before: StateName, reason: string): void {
    const why = withLockLabels(this.#site, reason);
    this.#log.write(stateLine(this.#me, now, before, why));
    this.#waitReasons.onNewState(why);
  }

  logWaitReason(why: string): void {
    this.#waitReasons.logWaitReason(withLockLabels(this.#site, why));
  }

  /** Logs a change of the peer's state here too. If the peer is silent, this is DEAD. */
  logPeerState(now: StateName | 'DEAD', lastReport: PairContext['lastReport']): void {
    if (now === this.#knownPeer) return;
    const before = this.#knownPeer;
    this.#knownPeer = now;
    const why = now === 'DEAD' ? whyDead(lastReport) : (lastReport?.why ?? '');
    const line = peerLine(otherServer(this.#me), now, before, withLockLabels(this.#site, why));
    const hasFailed = now === 'DEAD' && lastReport?.present !== 'STOPPED';
    this.#log.write({ ...line, level: hasFailed ? 'warn' : 'info' });
  }

  /** `recordSeen`: the newest record in this server's store. */
  logForcedClaims(recordSeen: ArbitrationRecord | null): void {
    this.#forceLogger.logNew(recordSeen);
  }
}

const whyDead = (lastReport: PairContext['lastReport']): string =>
  lastReport?.present === 'STOPPED'
    ? `it has stopped: ${lastReport.why}`
    : 'not reachable over the backchannel';

/**
 * Logs why a server waits. The reason can change while the state stays the same, and some reasons come and go with
 * every attempt. So each is logged once per wait. Source: PROTOCOL.md §3 (into the log with its reason), §6.
 */
class WaitReasonLogger {
  readonly #me: ServerName;
  readonly #log: Log;
  readonly #logged = new Set<string>();

  constructor(me: ServerName, log: Log) {
    this.#me = me;
    this.#log = log;
  }

  /** Notes a new state, whose own line has already shown this reason. */
  onNewState(why: string): void {
    this.#logged.clear();
    this.#logged.add(withoutNumbers(why));
  }

  logWaitReason(why: string): void {
    const reason = withoutNumbers(why);
    if (why === '' || this.#logged.has(reason)) return;
    this.#logged.add(reason);
    this.#log.write(waitingLine(this.#me, why));
  }
}

/** Treats two texts as equal if only a process ID or a time differs. */
const withoutNumbers = (why: string): string => why.replaceAll(/\d+/g, '#');

/**
 * Logs who forced the pair and why. This stays relevant permanently, so each process logs every such entry of the
 * newest record once. Source: PROTOCOL.md §2 Force; REASONS.md C9.
 */
class ForceLogger {
  readonly #log: Log;
  /** Number of entries that were shown. The list only grows. */
  #loggedCount = 0;

  constructor(log: Log) {
    this.#log = log;
  }

  /** `recordSeen`: the newest record in this server's store. */
  logNew(recordSeen: ArbitrationRecord | null): void {
    const forced = recordSeen?.forced ?? [];
    for (const { by, why, at, epoch } of forced.slice(this.#loggedCount))
      this.#log.write({
        level: 'warn',
        code: 'LS_PAIR_FORCED',
        text: `This pair was forced by ${by}, at ${at}, in epoch ${epoch}: ${why}`,
      });
    this.#loggedCount = Math.max(this.#loggedCount, forced.length);
  }
}

const displayName = (server: ServerName): string => (server === 'primary' ? 'Primary' : 'Secondary');

const stateLine = (server: ServerName, now: StateName, before: StateName, why: string): LogLine => ({
  level: 'info',
  text: `${displayName(server)} Server switched to ${now} (from ${before}${why === '' ? '' : `: ${why}`})`,
  fields: { server, state: now, previous: before, why },
});

function waitingLine(server: ServerName, why: string): LogLine {
  const [text, fields] = [`${displayName(server)} Server does not serve: ${why}`, { server, why }];
  return why === NEW_PAIR_WAITS
    ? { level: 'info', text: `${text}. Waiting for the ${otherServer(server)} to start`, fields }
    : { level: 'warn', code: 'LS_PAIR_WAITING', text: `${text} (see docs/EMERGENCY.md)`, fields };
}

const peerLine = (
  server: ServerName,
  now: StateName | 'DEAD',
  before: StateName | 'DEAD',
  why: string,
): Omit<LogLine, 'level'> => ({
  text:
    now === 'DEAD'
      ? `${displayName(server)} Server is DEAD: ${why}`
      : `${displayName(server)} Server switched to ${now} (from ${before}${why === '' ? '' : `: ${why}`})`,
  fields: { server, state: now, previous: before, why },
});
