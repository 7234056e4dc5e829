/** Finds out whether a server is active after the other one has stopped. */
import { setTimeout as sleep } from 'node:timers/promises';
import { isServing, TooOldError } from '../admin/index.ts';
import { otherServer, type ServerName } from '../base/index.ts';
import { obstacleOf } from '../core/verdict/index.ts';
import type { Profile } from '../profile/index.ts';
import type { ServerStatus } from '../reports/index.ts';
import type { ReachedPair } from './access/servers.ts';
import type { ServerClient } from './target-options.ts';

/** Longer than any takeover after a clean stop. */
const TAKEOVER_MS = 5_000;
/** For a command without the profile. */
const SHRINK_MS_USUAL = 30_000;
const POLL_MS = 100;

/** A server that refuses this profile's secret must not prevent the stop of the other one. */
export const statusOf = (peer: ServerClient): Promise<ServerStatus | null> => peer.status().catch(() => null);

/** `isInactive`: the other server has answered that it is not active. */
type Remaining = Readonly<{ text: string; isInactive: boolean }>;

/** `server` has stopped, and `before` is its last status. */
export async function describeRemainingServer(
  { server, peer, profile }: ReachedPair,
  before: ServerStatus | null,
): Promise<Remaining> {
  const status = await settledStatus(peer, profile?.timing);
  return {
    text: remainingText(otherServer(server), peer, status, before),
    isInactive: status !== null && !(status instanceof TooOldError) && !isServing(status),
  };
}

function remainingText(
  other: ServerName,
  peer: ServerClient,
  status: ServerStatus | TooOldError | null,
  before: ServerStatus | null,
): string {
  if (status instanceof TooOldError) return `${other} is still running, with release ${status.release}`;
  if (status !== null) {
    if (isServing(status)) return `${other} is active (${status.state})`;
    const { why, todo } = obstacleOf(status);
    return `${other} is not active (${status.state}), so no server is active: ${why}. ${todo}`;
  }
  const seen = before?.lock.isPeers === true ? 'active' : (before?.peer.state ?? 'DEAD');
  if (seen !== 'DEAD')
    return `${other} was ${seen} just before, but its admin port ${peer.address} is not responding. Run lockstep status on its machine, and check admin.host in its profile`;
  // A server that was cut off can't know what the other one does.
  return before !== null && (isServing(before) || before.peer.isStopped === true)
    ? `${other} is not responding, so no server is active`
    : `${other} is not responding here; run lockstep on its machine to see whether it is active`;
}

/** ACTIVE is no result yet: that server must still remove the stopped one from the record, which can fail. */
async function settledStatus(
  peer: ServerClient,
  timing?: Profile['timing'],
): Promise<ServerStatus | TooOldError | null> {
  const startedAt = performance.now();
  const shrinkMs =
    timing === undefined ? SHRINK_MS_USUAL : timing.peerTimeout + timing.shrinkTimeout + timing.keeperTimeout;
  while (true) {
    const status = await peer.statusOrTooOld().catch(() => null);
    if (
      status === null ||
      status instanceof TooOldError ||
      (isServing(status) && status.state !== 'ACTIVE' && status.lock.isHeld)
    )
      return status;
    if (performance.now() - startedAt >= (status.state === 'WAITING' ? TAKEOVER_MS : shrinkMs)) return status;
    await sleep(POLL_MS);
  }
}
