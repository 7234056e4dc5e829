/**
 * One pure step of the pair: takes a fact, and returns the next state, the effects and the timers. No other part
 * needs to know xstate.
 */
import { initialTransition, transition } from 'xstate';
import type { StateName } from '../../base/index.ts';
import { CLAIMING } from './claim-steps.ts';
import type { PairFact, PairEffect, TimerFact } from './facts.ts';
import type { StateReport } from './frames.ts';
import { STALLED } from './stall.ts';
import { pairMachine } from './machine.ts';
import { ownSession, peerState, type PairInput, type PairContext } from './context.ts';
import { serves, type ReplicationSession } from './model.ts';

/** The complete state of one server of the pair, as plain data that can be stored, compared and continued. */
export type PairSnapshot = ReturnType<typeof initialTransition<typeof pairMachine>>[0];

type TimerEffect = Readonly<
  | { type: 'startTimer'; id: string; ms: number; fact: TimerFact }
  /** Has no effect if the timer has already expired. */
  | { type: 'stopTimer'; id: string }
>;

export type PairStep = Readonly<{
  snapshot: PairSnapshot;
  effects: readonly PairEffect[];
  timers: readonly TimerEffect[];
}>;

export function firstStep(input: PairInput): PairStep {
  const [snapshot, actions] = initialTransition(pairMachine, input);
  return stepFrom(snapshot, actions);
}

export function stepPair(snapshot: PairSnapshot, fact: PairFact | TimerFact): PairStep {
  // The event of a timer belongs to xstate and is in none of our unions. It comes back unchanged.
  const [next, actions] = transition(pairMachine, snapshot, fact as PairFact);
  return stepFrom(next, actions);
}

type Action = ReturnType<typeof transition<typeof pairMachine>>[1][number];

function stepFrom(snapshot: PairSnapshot, actions: readonly Action[]): PairStep {
  const effects: PairEffect[] = [];
  const timers: TimerEffect[] = [];
  for (const action of actions) {
    // xstate types the parameters of its actions as unknown. `does` and `after` have set them.
    const params: unknown = action.params;
    const type: string = action.type;
    if (type === 'order') effects.push(params as PairEffect);
    else if (type === 'xstate.raise') {
      const raised = params as { id: string; delay: number; event: TimerFact };
      timers.push({ type: 'startTimer', id: raised.id, ms: raised.delay, fact: raised.event });
    } else if (type === 'xstate.cancel')
      timers.push({ type: 'stopTimer', id: (params as { sendId: string }).sendId });
  }
  return { snapshot, effects, timers };
}

/** Returns the name of the state, as in PROTOCOL.md §3. */
export function stateOf(snapshot: PairSnapshot): StateName {
  // The top level of the machine has exactly the states of §3, so its key is one of their names.
  return (typeof snapshot.value === 'string' ? snapshot.value : Object.keys(snapshot.value)[0]) as StateName;
}

/** Returns the state with its step, for example `WAITING.yielding`, for logs and debugging. */
export function stepOf(snapshot: PairSnapshot): string {
  const path: string[] = [];
  for (let value: unknown = snapshot.value; ;) {
    if (typeof value === 'string') return [...path, value].join('.');
    const entry = Object.entries(value as Record<string, unknown>)[0];
    if (entry === undefined) return path.join('.');
    path.push(entry[0]);
    value = entry[1];
  }
}

/** Returns true while this server is making a claim: from the effect `quiesceJournal` until it is active or gives up. */
export const isClaiming = (snapshot: PairSnapshot): boolean => snapshot.hasTag(CLAIMING);

/** Returns what a state report says about rule Stall. */
export const stallOf = (snapshot: PairSnapshot): Pick<StateReport, 'isStalled'> =>
  snapshot.hasTag(STALLED) ? { isStalled: true } : {};

export const contextOf = (snapshot: PairSnapshot): PairContext => snapshot.context;

/** Returns the claim that this server follows as PASSIVE, for its hello (rule Resume). */
export const followingOf = (snapshot: PairSnapshot): PairContext['follows'] =>
  stateOf(snapshot) === 'PASSIVE' ? snapshot.context.follows : null;

/** Returns the claim of this server; null if it is not active. */
export const servingOf = (snapshot: PairSnapshot): ReplicationSession | null =>
  serves(stateOf(snapshot)) ? ownSession(snapshot.context) : null;

export const peerStateOf = (snapshot: PairSnapshot): StateName | 'DEAD' => peerState(snapshot.context);
