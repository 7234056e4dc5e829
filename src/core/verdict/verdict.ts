/**
 * Describes in one line what the state of a server means for an operator. Source: PROTOCOL.md §1 (record), §3
 * (states).
 */
import { dateText } from '../../base/index.ts';
import { otherServer, serves, type Lack, type ServerName } from '../pair/index.ts';
import { obstacleOf, progress } from './obstacle.ts';
import { outageOf, publishersWait } from './outage.ts';
import type { Standing } from './standing.ts';

/**
 * `protected`: either server can fail without consequences. `alone`: one is active, and its failure stops the
 * service. `standby`: this server is not active and could not take over. `down`: no server is active.
 * `unknown`: this server is not responding.
 */
export type VerdictKind = 'protected' | 'alone' | 'standby' | 'down' | 'unknown';

/**
 * Something that a server is missing although both work. If the other server failed, the service would stop.
 */
export type Risk = Readonly<{ server: ServerName }> & Lack;

export type Verdict = Readonly<{
  /**
   * What each server could do for the other. `atRisk` has no kind of its own: the active server is `alone`, and the
   * standby is `standby`.
   */
  kind: VerdictKind;
  /** The same as `kind`, or a more specific word. */
  word: VerdictKind | 'atRisk';
  text: string;
  /** Set for `atRisk`, and if an active server serves no clients. Otherwise empty. */
  risks: readonly Risk[];
}>;

const judged = (kind: VerdictKind, text: string): Verdict => ({ kind, word: kind, text, risks: [] });

/**
 * Evaluates `own` for an operator, in one line. `null` stands for a server that is not responding. The status
 * of the other server shows whether a takeover would really work. All texts about the pair use this verdict.
 */
export function verdict(own: Standing | null, peer: Standing | null): Verdict {
  if (own === null) return judged('unknown', 'not responding: it is stopped, or unreachable from here');
  if (serves(own.state)) return servingVerdict(own, peer);
  const peerServes = peer === null ? own.peer.state !== 'DEAD' && serves(own.peer.state) : serves(peer.state);
  if (own.state === 'PASSIVE' && own.isNamed && peerServes)
    return atRisk(own, peer, 'standby') ?? judged('protected', 'protected');
  if (own.state === 'PASSIVE' && own.isNamed) {
    const lack = lacksOf(own)[0];
    const other = otherServer(own.server);
    return lack === undefined
      ? judged('down', `about to take over, because ${other} is not active`)
      : judged('down', `unable to take over: ${lack.why}; ${lack.remedy}`);
  }
  const obstacle = obstacleOf(own).why;
  return peerServes
    ? judged('standby', `not ready to take over: ${obstacle}`)
    : judged('down', `not active: ${obstacle}`);
}

/**
 * Returns the consequences of stopping `own`, for a confirmation; null if the other server takes over or the
 * service does not depend on this one.
 */
export function costOfStop(own: Standing, peer: Standing | null): string | null {
  if (!serves(own.state)) return null;
  const other = verdict(peer, own);
  // The other server does not need what only the stopped one is missing.
  const isReady = other.kind === 'protected' || (other.word === 'atRisk' && !dependsOn(own, other));
  return isReady
    ? null
    : `no server is active once ${own.server} has stopped, because ${otherServer(own.server)} is ${other.text}`;
}

/** Returns true if a failure of `own` would stop the service, by this verdict. */
export const dependsOn = (own: Standing, { kind, word, risks }: Verdict): boolean =>
  word === 'atRisk' ? risks.some(({ server }) => server !== own.server) : kind === 'alone';

function servingVerdict(own: Standing, peer: Standing | null): Verdict {
  const other = otherServer(own.server);
  const outage = outageOf(own);
  if (outage !== null)
    return {
      ...judged('down', `active, but serving no clients: ${outage.why}`),
      risks: atRisk(own, peer, 'alone')?.risks ?? [],
    };
  switch (own.state) {
    case 'ACTIVE':
      return (
        atRisk(own, peer, 'alone') ??
        judged(
          'protected',
          own.lock.isHeld
            ? 'protected'
            : 'protected, but without the lock: a second failure would stop the service',
        )
      );
    case 'ACTIVE_SYNC':
      return judged('alone', `running alone until ${other} has caught up${progress(own)}`);
    default: {
      const wait = publishersWait(own);
      const since = `running alone since ${timeOfDay(own.since)}: ${other} is ${own.peer.state}`;
      return judged(
        'alone',
        wait === null ? since : `${since}. Publishers are waiting because of ${wait.why}; ${wait.todo}`,
      );
    }
  }
}

/** Returns null if neither server is missing anything. */
function atRisk(own: Standing, peer: Standing | null, kind: VerdictKind): Verdict | null {
  const other = otherServer(own.server);
  const all = [
    ...lacksOf(own).map((lack) => ({ server: own.server, ...lack })),
    ...(peer?.looks === undefined ? (own.peerLacks ?? []) : lacksOf(peer)).map((lack) => ({
      server: other,
      ...lack,
    })),
  ].sort((a, b) => (a.server < b.server ? -1 : a.server > b.server ? 1 : 0));
  // The witness is usually the gateway, and one reason is enough.
  const isTold = ({ server, need }: Risk): boolean =>
    need === 'gateway' && all.some((one) => one.server === server && one.need === 'share');
  const risks = own.lock.kind === 'witness' ? all.filter((risk) => !isTold(risk)) : all;
  if (risks.length === 0) return null;
  return { kind, word: 'atRisk', text: `at risk: ${risks.map(riskText).join('. Also: ')}`, risks };
}

export const riskText = ({ server, need, why, remedy }: Risk): string =>
  need === 'room'
    ? `publishers are waiting because of ${server}: ${why}; ${remedy}`
    : `the service would stop if ${otherServer(server)} failed, because of ${server}: ${why}; ${remedy}`;

const lacksOf = ({ looks }: Standing): readonly Lack[] =>
  (looks ?? [])
    .filter(({ isMet }) => isMet === false)
    .map(({ need, why, remedy }) => ({ need, why, remedy }));

/** For example `10:04`, in the reader's time zone. */
export const timeOfDay = (wall: number): string => dateText(wall).slice(11, 16);
