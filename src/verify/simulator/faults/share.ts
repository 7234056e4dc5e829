/**
 * Faults of the share and its file server. Those that use `pair.lockBackend` affect a witness too. Source:
 * PROTOCOL.md §2 Write, Keeper; REASONS.md A4, A5.
 */
import { SERVERS } from '../../../base/index.ts';
import type { FaultAction } from './fault.ts';

export const shareHung: FaultAction = ({ pair, random, server, later }) => {
  const hung = random.chance(0.5) ? [server] : SERVERS;
  pair.lockBackend.hang(hung);
  later(() => pair.lockBackend.heal(hung));
};

export const leaseLost: FaultAction = ({ pair, server }) => pair.lockBackend.revoke(server);

/** Another server may have the lock long before its previous holder learns that it has lost it. */
export const leaseLostUnseen: FaultAction = ({ pair, server, later }) => {
  pair.share.expire(server);
  later(() => pair.share.revoke(server));
};

/** The next record write has no known result. Either nothing of it was written or everything. */
export const recordWriteFails: FaultAction = ({ pair, random, server }) =>
  pair.lockBackend.failNextWrite(server, random.chance(0.5) ? 'before' : 'after');

/**
 * The server finds out with the next write to the locked file, which is the keeper's next probe. NFS behaves
 * like this.
 */
export const leaseLostAtWrite: FaultAction = ({ pair, server }) => pair.share.voidLock(server);

/** Requests are executed, but the answers are lost. */
export const shareAnswersLost: FaultAction = ({ pair, random, server, later }) => {
  const deaf = random.chance(0.5) ? [server] : SERVERS;
  pair.lockBackend.dropResponses(deaf);
  later(() => pair.lockBackend.heal(deaf));
};

export const slowShare: FaultAction = ({ pair, random, server, later }) => {
  pair.lockBackend.slow(server, 10 ** (1 + random.unit() * 2));
  later(() => pair.lockBackend.slow(server, 1));
};

/**
 * The machine with the lock file restarts. The gateway is not responding, the share hangs, and then locks can
 * be reclaimed but not taken.
 */
export const fileServerRestart: FaultAction = ({ pair, random, later }) => {
  pair.share.hang();
  for (const name of SERVERS) pair.machines[name].gateway.isSilent = true;
  later(() => {
    pair.share.beginGrace(random.unit() * GRACE_MS_MAX, random.chance(0.7));
    pair.share.heal();
    for (const name of SERVERS) pair.machines[name].gateway.isSilent = false;
  });
};
/**
 * A short lease, as an administrator would set it for a pair. The default of 90 s would only make the outage
 * longer.
 */
const GRACE_MS_MAX = 15_000;

/** If a server reads without holding the lock, it gets old data. */
export const cachesLie: FaultAction = ({ pair, server, later }) => {
  pair.share.freezeCache(server);
  later(() => pair.share.thawCache(server));
};

/**
 * Locks are not exclusive, so both servers can hold one at the same time. Source: REASONS.md A5; PROTOCOL.md §2
 * Write, its last sentences.
 */
export const locksLie: FaultAction = ({ pair, later }) => {
  pair.share.breakLockExclusion();
  later(() => pair.share.restoreLockExclusion());
};

/** Corrupts both copies of a block. If its server has not renewed it when the fault ends, the disk reads it again. */
export const blockRots: FaultAction = ({ pair, server, later }) => {
  pair.share.obscure(server);
  later(() => pair.share.reveal(server));
};

/**
 * Corrupts one copy of a block if the other copy is intact. Source: PROTOCOL.md §1 (on the share).
 */
export const blockCopyRots: FaultAction = ({ pair, random, server }) => {
  if (pair.share.isIntact(server)) pair.share.corrupt(server, [random.chance(0.5) ? 1 : 2]);
};
