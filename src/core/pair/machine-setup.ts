/**
 * The setup of the state machine, on which all states build. xstate's types are fixed here once. With `does`, every
 * action is a pure function from context and fact to the new context and the effects. In this directory, only this
 * file, the states, the machine, the step and the transition table use xstate.
 */
import { assign, setup } from 'xstate';
import type { PairFact, PairEffect } from './facts.ts';
import type { PairInput, PairContext } from './context.ts';
import { reliefWait } from './relief.ts';

const machineSetup = setup({
  types: {
    context: {} as PairContext, // xstate reads only the type, never the value
    events: {} as PairFact | { type: 'lockRetryDue' },
    input: {} as PairInput,
  },
  actions: {
    /** Returned as data by the pure transition. Nothing is executed here. */
    order: (_, _effect: PairEffect) => undefined,
  },
  delays: {
    seekDelay: ({ context }) =>
      context.wasPassive && context.isFresh
        ? 0
        : context.isFresh
          ? context.timing.startupWait
          : context.timing.passiveLockAcquisitionInterval,
    startupWait: ({ context }) => context.timing.startupWait,
    claimTimeout: ({ context }) => context.timing.claimTimeout,
    shrinkTimeout: ({ context }) => context.timing.shrinkTimeout,
    handoverTimeout: ({ context }) => context.timing.handoverTimeout,
    activeInterval: ({ context }) => context.timing.activeLockReacquisitionInterval,
    passiveInterval: ({ context }) => context.timing.passiveLockAcquisitionInterval,
    pauseDelay: ({ context: { relief, timing } }) =>
      relief?.step === 'refused' ? reliefWait(timing) : timing.passiveLockAcquisitionInterval,
    resumeDelay: ({ context }) => context.timing.activeLockReacquisitionInterval / 2,
    retryInterval: ({ context }) => context.timing.activeLockReacquisitionInterval / 4,
  },
});

export const { createMachine, createStateConfig } = machineSetup;
export const raiseLater = machineSetup.raise;
export const cancelRaised = machineSetup.cancel;

/** The result of one fact inside the machine. */
export type Reaction = Readonly<{ update?: Partial<PairContext>; effects?: readonly PairEffect[] }>;

/**
 * Makes an action from a pure function of context and fact. The effects keep their sequence. They are returned
 * after the context has been updated.
 */
export const does = (react: (context: PairContext, fact: PairFact) => Reaction) =>
  machineSetup.enqueueActions(({ context, event, enqueue }) => {
    // The lock's timer is the only event that is not a fact, and its reaction doesn't read the event.
    const { update, effects } = react(context, event as PairFact);
    if (update !== undefined) enqueue(assign(update));
    for (const effect of effects ?? []) enqueue({ type: 'order', params: effect });
  });

/** Narrows a fact to the type that the state has named, because xstate loses this type in shared actions. */
export function as<T extends PairFact['type']>(fact: PairFact, type: T): Extract<PairFact, { type: T }> {
  if (fact.type !== type) throw new TypeError(`a reaction to ${type} met ${fact.type}`);
  return fact as Extract<PairFact, { type: T }>;
}
