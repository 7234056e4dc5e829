/**
 * Logs the state of a pair: each change of state of this server and of the peer, why this server waits, and who
 * forced the pair. Operators and their scripts look for these words, so they must not change. Source: PROTOCOL.md
 * §3.
 */
import type { Log, LogLine } from '../../base/index.ts';
import {
  inOwnWords,
  otherServer,
  type ArbitrationRecord,
  type LockSite,
  type PairMemory,
  type ServerName,
  type StateName,
} from '../../core/pair/index.ts';

export class ConsoleLines {
  readonly #me: ServerName;
  readonly #log: Log;
  readonly #site: LockSite | undefined;
  readonly #obstacles: Obstacles;
  readonly #forcings: Forcings;
  #knownPeer: StateName | 'DEAD' = 'DEAD';

  constructor(me: ServerName, log: Log, site?: LockSite) {
    this.#me = me;
    this.#log = log;
    this.#site = site;
    this.#obstacles = new Obstacles(me, log);
    this.#forcings = new Forcings(log);
  }

  changed(now: StateName, before: StateName, reason: string): void {
    const why = inOwnWords(this.#site, reason);
    this.#log.say(stateLine(this.#me, now, before, why));
    this.#obstacles.entered(why);
  }

  waits(why: string): void {
    this.#obstacles.waits(inOwnWords(this.#site, why));
  }

  /** Logs a change of the peer's state here too. If the peer is silent, this is DEAD. */
  noticePeer(now: StateName | 'DEAD', lastReport: PairMemory['lastReport']): void {
    if (now === this.#knownPeer) return;
    const before = this.#knownPeer;
    this.#knownPeer = now;
    const why = now === 'DEAD' ? whyDead(lastReport) : (lastReport?.why ?? '');
    const line = peerLine(otherServer(this.#me), now, before, inOwnWords(this.#site, why));
    const hasFailed = now === 'DEAD' && lastReport?.present !== 'STOPPED';
    this.#log.say({ ...line, level: hasFailed ? 'warn' : 'info' });
  }

  /** `seen`: the newest record in this server's store. */
  noticeForcing(seen: ArbitrationRecord | null): void {
    this.#forcings.notice(seen);
  }
}

const whyDead = (lastReport: PairMemory['lastReport']): string =>
  lastReport?.present === 'STOPPED'
    ? `it has stopped: ${lastReport.why}`
    : 'not reachable over the backchannel';

/**
 * Logs why a server waits. The reason can change while the state stays the same, and some reasons come and go with
 * every attempt. So each is logged once per wait. Source: PROTOCOL.md §3 (into the log with its reason), §6.
 */
class Obstacles {
  readonly #me: ServerName;
  readonly #log: Log;
  readonly #told = new Set<string>();

  constructor(me: ServerName, log: Log) {
    this.#me = me;
    this.#log = log;
  }

  /** Notes a new state, whose own line has already shown this reason. */
  entered(why: string): void {
    this.#told.clear();
    this.#told.add(withoutNumbers(why));
  }

  waits(why: string): void {
    const obstacle = withoutNumbers(why);
    if (why === '' || this.#told.has(obstacle)) return;
    this.#told.add(obstacle);
    this.#log.say(waitingLine(this.#me, why));
  }
}

/** Treats two texts as equal if only a process ID or a time differs. */
const withoutNumbers = (why: string): string => why.replaceAll(/\d+/g, '#');

/**
 * Logs who forced the pair and why. This stays relevant permanently, so each process logs every such entry of the
 * newest record once. Source: PROTOCOL.md §2 Force; REASONS.md C9.
 */
class Forcings {
  readonly #log: Log;
  /** Number of entries that were shown. The list only grows. */
  #said = 0;

  constructor(log: Log) {
    this.#log = log;
  }

  /** `seen`: the newest record in this server's store. */
  notice(seen: ArbitrationRecord | null): void {
    const forced = seen?.forced ?? [];
    for (const { by, why, at, epoch } of forced.slice(this.#said))
      this.#log.say({
        level: 'warn',
        code: 'LS_PAIR_FORCED',
        text: `This pair was forced by ${by}, at ${at}, in epoch ${epoch}: ${why}`,
      });
    this.#said = Math.max(this.#said, forced.length);
  }
}

const called = (server: ServerName): string => (server === 'primary' ? 'Primary' : 'Secondary');

const stateLine = (server: ServerName, now: StateName, before: StateName, why: string): LogLine => ({
  level: 'info',
  text: `${called(server)} Server switched to ${now} (from ${before}${why === '' ? '' : `: ${why}`})`,
  fields: { server, state: now, previous: before, why },
});

const waitingLine = (server: ServerName, why: string): LogLine => ({
  level: 'warn',
  code: 'LS_PAIR_WAITING',
  text: `${called(server)} Server does not serve: ${why} (see docs/EMERGENCY.md)`,
  fields: { server, why },
});

const peerLine = (
  server: ServerName,
  now: StateName | 'DEAD',
  before: StateName | 'DEAD',
  why: string,
): Omit<LogLine, 'level'> => ({
  text:
    now === 'DEAD'
      ? `${called(server)} Server is DEAD: ${why}`
      : `${called(server)} Server switched to ${now} (from ${before}${why === '' ? '' : `: ${why}`})`,
  fields: { server, state: now, previous: before, why },
});
