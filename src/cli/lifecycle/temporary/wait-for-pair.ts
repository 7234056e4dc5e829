/** Waits for a state of a temporary pair. */
import { setTimeout as sleep } from 'node:timers/promises';
import { acceptsClients } from '../../../admin/index.ts';
import type { Profile } from '../../../profile/index.ts';
import { exitReasonOf, pairStatus } from '../../status/status.ts';
import type { PairStatus } from '../../status/status-screen.ts';
import { clientsOf } from '../../target-options.ts';
import type { ServerStatus } from '../../../reports/index.ts';

const POLL_MS = 50;
export const WAIT_SECONDS_MAX = 60;

export const activeOf = ({ primary, secondary }: PairStatus): ServerStatus | null =>
  [primary, secondary].find((status) => status !== null && acceptsClients(status)) ?? null;

export const activeOfProtected = (pair: PairStatus): ServerStatus | null =>
  exitReasonOf(pair) === 'done' ? activeOf(pair) : null;

/** Returns the server that `find` finds; null after the timeout, or once `signal` is aborted. */
export async function waitForPair(
  profile: Profile,
  find: (pair: PairStatus) => ServerStatus | null,
  signal?: AbortSignal,
): Promise<ServerStatus | null> {
  const { own, peer } = clientsOf(profile);
  const deadline = performance.now() + WAIT_SECONDS_MAX * 1000;
  while (performance.now() < deadline && signal?.aborted !== true) {
    const found = find(await pairStatus(profile.server, own, peer));
    if (found !== null) return found;
    await sleep(POLL_MS);
  }
  return null;
}
