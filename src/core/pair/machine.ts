/**
 * The state machine: the states and rows of PROTOCOL.md §3, with a file for each state. It determines when
 * something happens, and the rules determine whether. It has no IO, no clock and no randomness. A test
 * compares its rows with those of the page, in both directions.
 */
import { as, does, createMachine, createStateConfig } from './machine-setup.ts';
import { initialContext, peerState, type PairInput } from './context.ts';
import { stepDown } from './reactions-lifecycle.ts';
import { givesUpRole } from './stall.ts';
import { PASSIVE, PASSIVE_SYNC } from './state-passive.ts';
import { ACTIVE_SYNC } from './state-active-sync.ts';
import { ACTIVE } from './state-active.ts';
import { STANDALONE } from './state-standalone.ts';
import { WAITING } from './state-waiting.ts';

const STOPPED = createStateConfig({
  id: 'STOPPED',
  on: { started: { target: '#WAITING', description: 'started' }, diskStalled: {} },
});

/**
 * Input for the actor that each pure transition of xstate first creates without any, and discards. Without
 * it, blankMemory would throw. xstate would catch the exception, but that takes longer than the step itself.
 * The timing is never read.
 */
const PLACEHOLDER_INPUT: PairInput = {
  me: 'primary',
  timing: {} as PairInput['timing'],
  mayFoundAlone: false,
};

export const pairMachine = createMachine({
  id: 'pair',
  context: ({ input }) => initialContext((input as PairInput | undefined) ?? PLACEHOLDER_INPUT),
  initial: 'STOPPED',
  on: {
    diskStalled: { target: '.WAITING.stalled', description: 'own disk stalls', actions: givesUpRole },
    stopAsked: {
      target: '.STOPPED',
      description: 'stopped by its operator',
      actions: does((context, fact) => {
        const end = stepDown(as(fact, 'stopAsked').why);
        // If there is a passive, it takes over immediately. Otherwise the server keeps the lock until it has
        // left its note on the share (rule Stop). The lock keeper releases it when it stops.
        const isAwaited = peerState(context) === 'PASSIVE';
        const effects = (end.effects ?? []).filter(({ type }) => isAwaited || type !== 'releaseLock');
        return {
          update: end.update ?? {},
          effects: [{ type: 'leaveSession', why: 'stopped' }, ...effects],
        };
      }),
    },
  },
  states: { STOPPED, WAITING, PASSIVE_SYNC, PASSIVE, STANDALONE, ACTIVE_SYNC, ACTIVE },
});
