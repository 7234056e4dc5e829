/**
 * What the three serving states (STANDALONE, ACTIVE_SYNC, ACTIVE) have in common: the fence, and the end of
 * serving. Source: PROTOCOL.md §2 Fence; §3.
 */
import type { PairFact } from './facts.ts';
import type { PairMemory } from './memory.ts';
import { offersAgain, standsDown } from './reactions-lifecycle.ts';
import { bothStopWarning, heard, isFenced } from './reactions-peer.ts';
import { does } from './setup.ts';

/** Remembers what the peer reports and what happens to the lock, and does nothing else. */
export const listens = does((memory, fact) => ({ remember: heard(memory, fact) }));

/** Stops serving for the given reason. */
export const down = (why: string) =>
  does((memory, fact) => {
    const end = standsDown('why' in fact ? `${why}: ${fact.why}` : why);
    return {
      remember: { ...heard(memory, fact), ...end.remember },
      orders: [...bothStopWarning(memory, fact), ...(end.orders ?? [])],
    };
  });

/** The row of §3 that ends every claim. */
export const FENCED = 'R moved on, higher epoch serves, or own disk fails';

/**
 * A peer with a higher epoch, a record that has moved on and a failure of the server's own disk each end
 * every claim.
 */
export const fenced = {
  channelUp: {
    guard: ({ context, event }: Guarded<'channelUp'>) => isFenced(context, event),
    target: '#WAITING',
    description: FENCED,
    actions: down('the peer is active in a higher epoch'),
  },
  hellosRenewed: {
    guard: ({ context, event }: Guarded<'hellosRenewed'>) => isFenced(context, event),
    target: '#WAITING',
    description: FENCED,
    actions: down('the peer is active in a higher epoch'),
  },
  peerReported: {
    guard: ({ context, event }: Guarded<'peerReported'>) => isFenced(context, event),
    target: '#WAITING',
    description: FENCED,
    actions: down('the peer is active in a higher epoch'),
  },
  diskFailed: { target: '#WAITING', description: FENCED, actions: down('own disk failed') },
} as const;
/** The arguments of a guard, for guards defined outside their transition. */
export type Guarded<T extends PairFact['type']> = {
  context: PairMemory;
  event: Extract<PairFact, { type: T }>;
};

/** Repeats an offer when the peer comes to WAITING, because it ignored one received earlier (rule Fence). */
export const offersAnew = {
  guard: ({ context, event }: Guarded<'peerReported'>) =>
    event.report.present === 'WAITING' && !context.isJoined,
  actions: does(offersAgain),
};
