/**
 * Describes in one line what the state of a server means for an operator. Source: PROTOCOL.md §1 (record), §3
 * (states).
 */
import { otherServer, timeOfDay, type ServerName } from '../../base/index.ts';
import { serves, type UnmetNeed } from '../pair/index.ts';
import type { ReportedStatus } from '../../reports/index.ts';
import { obstacleOf, syncProgressText } from './obstacle.ts';
import { outageOf, diskFullOutage } from './outage.ts';
import { firstAmong, unmetNeedsOf, unmetNeedsOfPeer } from './unmet-needs.ts';

/**
 * `protected`: either server can fail without consequences. `alone`: one is active, and its failure stops the
 * service. `standby`: this server is not active and could not take over. `down`: no server is active.
 * `unknown`: this server is not responding.
 */
type VerdictKind = 'protected' | 'alone' | 'standby' | 'down' | 'unknown';

/**
 * Something that a server is missing although both work. If the other server failed, the service would stop.
 */
export type Risk = Readonly<{ server: ServerName }> & UnmetNeed;

export type ServerVerdict = Readonly<{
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

const plainVerdict = (kind: VerdictKind, text: string): ServerVerdict => ({
  kind,
  word: kind,
  text,
  risks: [],
});

/**
 * Evaluates `own` for an operator, in one line. `null` stands for a server that is not responding. The status
 * of the other server shows whether a takeover would really work. All texts about the pair use this verdict.
 */
export function verdict(own: ReportedStatus | null, peer: ReportedStatus | null): ServerVerdict {
  if (own === null) return plainVerdict('unknown', 'not responding: it is stopped, or unreachable from here');
  if (serves(own.state)) return servingVerdict(own, peer);
  const peerServes = peer === null ? own.peer.state !== 'DEAD' && serves(own.peer.state) : serves(peer.state);
  if (own.state === 'PASSIVE' && own.isNamed && peerServes)
    return atRisk(own, peer, 'standby') ?? plainVerdict('protected', 'protected');
  if (own.state === 'PASSIVE' && own.isNamed) {
    const unmet = firstAmong(unmetNeedsOf(own));
    const other = otherServer(own.server);
    return unmet === undefined
      ? plainVerdict('down', `about to take over, because ${other} is not active`)
      : plainVerdict('down', `unable to take over: ${unmet.why}; ${unmet.remedy}`);
  }
  const obstacle = obstacleOf(own, peer).why;
  return peerServes
    ? plainVerdict('standby', `not ready to take over: ${obstacle}`)
    : plainVerdict('down', `not active: ${obstacle}`);
}

/** Returns true if a failure of `own` would stop the service, by this verdict. */
export const dependsOn = (own: ReportedStatus, { kind, word, risks }: ServerVerdict): boolean =>
  word === 'atRisk' ? risks.some(({ server }) => server !== own.server) : kind === 'alone';

function servingVerdict(own: ReportedStatus, peer: ReportedStatus | null): ServerVerdict {
  const other = otherServer(own.server);
  const outage = outageOf(own);
  if (outage !== null)
    return {
      ...plainVerdict('down', `active, but serving no clients: ${outage.why}`),
      risks: atRisk(own, peer, 'alone')?.risks ?? [],
    };
  switch (own.state) {
    case 'ACTIVE':
      if (own.peer.state === 'DEAD' || own.peer.state === 'STOPPED')
        return (
          atRisk(own, peer, 'alone') ??
          plainVerdict('alone', `about to continue alone: ${other} is ${own.peer.state}`)
        );
      // The shrink is written, and the state changes once this server has saved the record.
      if (own.inSync.length === 1)
        return (
          atRisk(own, peer, 'alone') ??
          plainVerdict('alone', `about to continue alone: ${other} is not in sync`)
        );
      return (
        atRisk(own, peer, 'alone') ??
        plainVerdict(
          'protected',
          own.lock.isHeld
            ? 'protected'
            : 'protected, but without the lock: a second failure would stop the service',
        )
      );
    case 'ACTIVE_SYNC':
      return plainVerdict('alone', `running alone until ${other} has caught up${syncProgressText(own)}`);
    default: {
      const wait = diskFullOutage(own);
      const since = `running alone since ${timeOfDay(own.since)}: ${other} is ${own.peer.state}`;
      return plainVerdict(
        'alone',
        wait === null ? since : `${since}. Publishers are waiting because of ${wait.why}; ${wait.todo}`,
      );
    }
  }
}

/** Returns null if neither server is missing anything. */
function atRisk(own: ReportedStatus, peer: ReportedStatus | null, kind: VerdictKind): ServerVerdict | null {
  const other = otherServer(own.server);
  const all = [
    ...unmetNeedsOf(own).map((unmet) => ({ server: own.server, ...unmet })),
    ...unmetNeedsOfPeer(own, peer).map((unmet) => ({
      server: other,
      ...unmet,
    })),
  ].sort((a, b) => (a.server < b.server ? -1 : a.server > b.server ? 1 : 0));
  // The witness is usually the gateway, and one reason is enough.
  const isRedundant = ({ server, need }: Risk): boolean =>
    need === 'gateway' && all.some((one) => one.server === server && one.need === 'share');
  const risks = own.lock.kind === 'witness' ? all.filter((risk) => !isRedundant(risk)) : all;
  if (risks.length === 0) return null;
  return { kind, word: 'atRisk', text: `at risk: ${risks.map(riskText).join('. Also: ')}`, risks };
}

export const riskText = ({ server, need, why, remedy }: Risk): string =>
  need === 'room' || need === 'speed' || need === 'acknowledgements'
    ? `publishers are waiting because of ${server}: ${why}; ${remedy}`
    : need === 'listeners' || need === 'ldap'
      ? `${server} could turn some clients away: ${why}; ${remedy}`
      : `the service would stop if ${otherServer(server)} failed, because of ${server}: ${why}; ${remedy}`;
