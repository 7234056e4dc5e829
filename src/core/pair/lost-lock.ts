/**
 * What the active server does when it loses the lock. While the peer is connected, it stays active and tries to
 * get the lock back. Source: PROTOCOL.md §3.
 */
import { takeLockEffect } from './reactions-claim.ts';
import { contextUpdate } from './reactions-peer.ts';
import { isOwnRecord } from './reactions-rewrite.ts';
import { down, FENCED, listens, type GuardArgs } from './serving.ts';
import { as, cancelRaised, does, raiseLater } from './machine-setup.ts';

/**
 * Keeps the lock, or tries to get it back. While the peer is connected, losing the lock causes only a
 * warning.
 */
const LOCK_RETRY = 'lockRetry';
const retriesAfter = (delay: 'activeInterval' | 'passiveInterval') =>
  raiseLater({ type: 'lockRetryDue' }, { delay, id: LOCK_RETRY });
export const retriesLock = retriesAfter('activeInterval');
export const retriesLockSlowly = retriesAfter('passiveInterval');
export const takesLock = does((context) => ({ effects: [takeLockEffect(context, false)] }));
/** The lock protects nothing without the record, so it does not count as held. */
export const discountsLock = does(() => ({ update: { hold: null } }));
/** A damaged record shows no later claim, so it counts like one that can't be reached (REASONS.md N14). */
export const findsDamage = ({ event }: GuardArgs<'lockTaken'>): boolean => event.reading.kind === 'damaged';
const warnsOfLock = does((context, fact) => ({
  update: contextUpdate(context, fact),
  effects: [
    {
      type: 'warn',
      code: 'LS_PAIR_LOCK_LOST',
      text: `the lock is lost (${as(fact, 'lockLost').why}); the pair stays in service, but a second failure would stop it`,
    },
  ],
}));

export const keepsLock = {
  lockLost: { actions: [warnsOfLock, retriesLock] },
  lockRetryDue: { actions: takesLock },
  lockRefused: { actions: retriesLock },
  shareUnreachable: { actions: retriesLock },
  lockTaken: [
    {
      guard: ({ context, event }: GuardArgs<'lockTaken'>) => isOwnRecord(context, event),
      actions: [listens, cancelRaised(LOCK_RETRY)],
    },
    { guard: findsDamage, actions: [discountsLock, retriesLock] },
    { target: '#WAITING', description: FENCED, actions: down('the record has moved on') },
  ],
} as const;
