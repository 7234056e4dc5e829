/** Finds the active server, and the state of each server. */
import { otherServer, SERVERS } from '../base/index.ts';
import type { ResponseTo } from './responses.ts';

type Pair = ResponseTo<'GET /pair'>;

const ACTIVE = ['ACTIVE', 'ACTIVE_SYNC', 'STANDALONE'];

export const isActive = (state: string | null | undefined): boolean => ACTIVE.includes(state ?? '');

/**
 * Returns the server's state; null if it is not responding. The other server knows the state from heartbeats, even
 * while the server's status is missing.
 */
export function stateIn(pair: Pick<Pair, 'primary' | 'secondary'>, server: Pair['from']): string | null {
  const peer = pair[otherServer(server)]?.peer;
  const state = pair[server]?.state ?? (peer?.missedHeartbeats === undefined ? peer?.state : undefined);
  return state === undefined || state === 'DEAD' ? null : state;
}

/** Without an active server, it is the one that was active last or, if that is unknown, the primary. */
export function activeIn({ primary, secondary }: Pick<Pair, 'primary' | 'secondary'>): Pair['from'] {
  if (isActive(primary?.state) || isActive(secondary?.peer.state)) return 'primary';
  return isActive(secondary?.state) || isActive(primary?.peer.state) ? 'secondary' : 'primary';
}

/** During a failover, the status of the server that was active is missing. The other one has the same queues. */
export const activeStatusIn = (pair: Pair): Pair['primary'] =>
  pair[activeIn(pair)] ?? pair.primary ?? pair.secondary;

/** True if the verdict is still PROTECTED although a server is missing. A new verdict must last a second. */
export const isVerdictInDoubt = (pair: Pick<Pair, 'primary' | 'secondary' | 'verdict'>): boolean =>
  pair.verdict.word === 'PROTECTED' &&
  SERVERS.some((server) => [null, 'STANDALONE', 'STOPPED'].includes(stateIn(pair, server)));
