/** Predicts whether clients are still served after a clean stop. Source: PROTOCOL.md §2 Claim, Relief, Shrink. */
import { otherServer } from '../../base/index.ts';
import { NEEDED_ALONE, serves, lackedOnlyByStandby, type UnmetNeed } from '../pair/index.ts';
import type { ReportedStatus } from '../../reports/index.ts';
import { firstAmong, unmetNeedsOf, unmetNeedsOfPeer } from './unmet-needs.ts';
import { verdict } from './verdict.ts';

/**
 * Returns the consequences of stopping `own`; null if the other server continues, or if neither would be active anyway.
 * `peer`: null if it is not responding, so that only its heartbeats are known.
 */
export function costOfStop(own: ReportedStatus, peer: ReportedStatus | null): string | null {
  const other = otherServer(own.server);
  const state = peer?.state ?? (own.peer.missedHeartbeats === undefined ? own.peer.state : 'DEAD');
  const unmet = unmetNeedsOfPeer(own, peer);
  const because = `once ${own.server} has stopped, because ${other}`;
  const ends = `no server is active ${because}`;
  if (own.state === 'PASSIVE' && state === 'DEAD' && firstAmong(unmetNeedsOf(own)) === undefined)
    return `possibly ${ends} is not responding, and ${own.server} is about to take over`;
  if (!serves(own.state)) {
    const isLockHeld = peer?.lock.isHeld ?? true;
    // A server that is not in the record can leave without a shrink.
    const needs =
      state === 'ACTIVE'
        ? ['gateway', 'share', 'lock', 'disk']
        : state === 'ACTIVE_SYNC'
          ? ['lock', ...(isLockHeld ? [] : ['share'])]
          : [];
    return explained(`${ends} could not continue alone`, firstAmong(unmet, needs));
  }
  // Rule Stop lets it claim if it has every message by then.
  if (state === 'PASSIVE_SYNC' && own.sync?.outlook === 'paused')
    return `possibly ${ends} is waiting to rejoin, and may be missing the last messages`;
  if (state !== 'PASSIVE' || own.state !== 'ACTIVE' || peer?.isNamed === false)
    return `${ends} is ${state === 'PASSIVE' || (peer === null && state === 'PASSIVE_SYNC') ? 'not in sync' : verdict(peer, own).text}`;
  const needs = NEEDED_ALONE.filter((need) => need !== 'lock' || !freesLockFile(own));
  return (
    explained(`${ends} could not take over`, firstAmong(unmet, needs)) ??
    explained(`clients are not served ${because} is at risk`, lackedOnlyByStandby(unmet, unmetNeedsOf(own)))
  );
}

const explained = (result: string, unmet: UnmetNeed | undefined): string | null =>
  unmet === undefined ? null : `${result}: ${unmet.why}; ${unmet.remedy}`;

/** The standby then needs no relief file. */
const freesLockFile = ({ lock }: ReportedStatus): boolean =>
  lock.isHeld && typeof lock.reliefFile !== 'string';
