/** Predicts whether clients are still served after a clean stop. Source: PROTOCOL.md §2 Claim, Relief, Shrink. */
import { otherServer } from '../../base/index.ts';
import { NEEDED_ALONE, NEEDED_BY_CLIENTS, serves } from '../pair/index.ts';
import type { ReportedStatus } from './reported-status.ts';
import { firstAmong, unmetNeedsOf, unmetNeedsOfPeer } from './unmet-needs.ts';
import { verdict } from './verdict.ts';

/**
 * Returns the consequences of stopping `own`; null if the other server continues, or if neither is active now.
 * `peer`: null if it is not responding, so that only its heartbeats are known.
 */
export function costOfStop(own: ReportedStatus, peer: ReportedStatus | null): string | null {
  const other = otherServer(own.server);
  const state = peer?.state ?? (own.peer.missedHeartbeats === undefined ? own.peer.state : 'DEAD');
  const unmet = unmetNeedsOfPeer(own, peer);
  const because = `once ${own.server} has stopped, because ${other}`;
  const without = (needs: readonly string[], result: string): string | null => {
    const found = firstAmong(unmet, needs);
    return found === undefined ? null : `${result}: ${found.why}; ${found.remedy}`;
  };
  const ends = `no server is active ${because}`;
  if (!serves(own.state)) {
    const isLockHeld = peer?.lock.isHeld ?? true;
    // A server that is not in the record can leave without a shrink.
    const needs =
      state === 'ACTIVE'
        ? ['gateway', 'share', 'lock', 'disk']
        : state === 'ACTIVE_SYNC'
          ? ['lock', ...(isLockHeld ? [] : ['share'])]
          : [];
    return without(needs, `${ends} could not continue alone`);
  }
  // Rule Stop lets it claim if it has every message by then.
  if (state === 'PASSIVE_SYNC' && own.sync?.outlook === 'paused')
    return `possibly ${ends} is waiting to rejoin, and may be missing the last messages`;
  if (state !== 'PASSIVE' || own.state !== 'ACTIVE' || peer?.isNamed === false)
    return `${ends} is ${state === 'PASSIVE' || (peer === null && state === 'PASSIVE_SYNC') ? 'not in sync' : verdict(peer, own).text}`;
  const needs = NEEDED_ALONE.filter((need) => need !== 'lock' || !freesLockFile(own));
  // Clients lose nothing by what both servers are missing.
  const forClients = NEEDED_BY_CLIENTS.filter((need) => firstAmong(unmetNeedsOf(own), [need]) === undefined);
  return (
    without(needs, `${ends} could not take over`) ??
    without(forClients, `clients are not served ${because} is at risk`)
  );
}

/** The standby then needs no relief file. */
const freesLockFile = ({ lock }: ReportedStatus): boolean =>
  lock.isHeld && typeof lock.reliefFile !== 'string';
