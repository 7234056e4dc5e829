/**
 * Rule Stall: a server whose disk is late gives up its role, and takes none until its writes have returned.
 * Source: PROTOCOL.md §2 Stall; REASONS.md B4, P6.
 */
import { as, createStateConfig, does } from './machine-setup.ts';
import { stepDown } from './reactions-lifecycle.ts';

export const STALLED = 'stalled';

/** Also ends a claim in progress, which would keep the lock from the peer. Its write counts as unresolved. */
export const givesUpRole = does((_, fact) => {
  const { why } = as(fact, 'diskStalled');
  const { update, effects = [] } = stepDown(why);
  return {
    update: { ...update, intended: null, handsOver: false },
    effects: [{ type: 'leaveSession', why }, ...effects],
  };
});

/** Without a change of state, only a hello tells the peer. */
export const saysHello = does(() => ({ effects: [{ type: 'sayHello' }] }));

/** A step of WAITING. */
export const stalled = createStateConfig({
  tags: STALLED,
  on: {
    forceAsked: {},
    diskRecovered: { target: 'entered', actions: does(() => ({ update: { why: '' } })) },
  },
});
