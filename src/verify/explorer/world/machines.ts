/**
 * The shipped state machines, by number. Each combination of state and fact is only calculated once and then looked
 * up, because a step of xstate takes as long as a hundred look-ups. A machine is represented by a number that
 * stands for its complete state, including running timers.
 */
import { required, type ServerName, type StateName } from '../../../base/index.ts';
import {
  firstStep,
  contextOf,
  pairOptions,
  serves,
  stateOf,
  stepOf,
  stepPair,
  type PairFact,
  type PairContext,
  type PairOptions,
  type PairEffect,
  type PairSnapshot,
  type PairStep,
  type TimerFact,
} from '../../../core/pair/index.ts';
import { Interner } from './interner.ts';

/** Durations only identify the timers. A running timer can expire at any time. */
const timing: PairOptions = {
  pingInterval: pairOptions.pingInterval.default,
  peerTimeout: pairOptions.peerTimeout.default,
  ackTimeout: pairOptions.ackTimeout.default,
  ackDelayMax: pairOptions.ackDelayMax.default,
  diskTimeout: pairOptions.diskTimeout.default,
  activeLockReacquisitionInterval: pairOptions.activeLockReacquisitionInterval.default,
  passiveLockAcquisitionInterval: pairOptions.passiveLockAcquisitionInterval.default,
  startupWait: pairOptions.startupWait.default,
  claimTimeout: pairOptions.claimTimeout.default,
  shrinkTimeout: pairOptions.shrinkTimeout.default,
  handoverTimeout: pairOptions.handoverTimeout.default,
  keeperTimeout: pairOptions.keeperTimeout.default,
  gatewayTimeout: pairOptions.gatewayTimeout.default,
  gatewayProbes: pairOptions.gatewayProbes.default,
};

/**
 * Session numbers of a claim wrap around. No world has this many at the same time, and verify/explorer/states/worlds.ts
 * checks this with every offer.
 */
export const SESSIONS = 4;

export type MachineNumber = number;

export type Timers = Readonly<Record<string, TimerFact>>;

export type Transition = Readonly<{ machine: MachineNumber; effects: readonly PairEffect[] }>;

type Machine = Readonly<{
  snapshot: PairSnapshot;
  timers: Timers;
  state: StateName;
  step: string;
}>;

export class Machines {
  readonly #machines: Machine[] = [];
  readonly #byText = new Map<string, MachineNumber>();
  readonly #steps = new Map<string, Transition>();
  readonly #values = new Interner<object>();

  readonly #mayRefill: boolean;

  /** `mayRefill`: the pair has a witness. */
  constructor(mayRefill = false) {
    this.#mayRefill = mayRefill;
  }

  get size(): number {
    return this.#machines.length;
  }

  /** Returns the machine of a process that has just started, in STOPPED. */
  first(me: ServerName): MachineNumber {
    const make = (): Transition =>
      this.#keep(firstStep({ me, timing, mayFoundAlone: false, mayRefill: this.#mayRefill }), {});
    return this.#remembered(me, make).machine;
  }

  step(machine: MachineNumber, fact: PairFact): Transition {
    return this.#remembered(`${machine} ${this.#textOf(fact)}`, () => {
      const { snapshot, timers } = this.#at(machine);
      return this.#keep(stepPair(snapshot, fact), timers);
    });
  }

  /** Expires a timer of this machine. */
  fire(machine: MachineNumber, timer: string): Transition {
    return this.#remembered(`${machine} timer ${timer}`, () => {
      const { snapshot, timers } = this.#at(machine);
      const { [timer]: fact, ...left } = timers;
      return this.#keep(stepPair(snapshot, required(fact, `timer ${timer}`)), left);
    });
  }

  timers(machine: MachineNumber): readonly string[] {
    return Object.keys(this.#at(machine).timers);
  }

  state(machine: MachineNumber): StateName {
    return this.#at(machine).state;
  }

  /** For example `WAITING.yielding`. */
  stepName(machine: MachineNumber): string {
    return this.#at(machine).step;
  }

  memory(machine: MachineNumber): PairContext {
    return contextOf(this.#at(machine).snapshot);
  }

  snapshot(machine: MachineNumber): PairSnapshot {
    return this.#at(machine).snapshot;
  }

  #at(machine: MachineNumber): Machine {
    return required(this.#machines[machine], `machine ${machine}`);
  }

  #remembered(key: string, make: () => Transition): Transition {
    const known = this.#steps.get(key);
    if (known !== undefined) return known;
    const made = make();
    this.#steps.set(key, made);
    return made;
  }

  /** Returns the same machine with other numbers for its versions. */
  renamed(machine: MachineNumber, rename: <T>(value: T) => T): MachineNumber {
    const { snapshot, timers } = this.#at(machine);
    return this.#number({ ...snapshot, context: rename(snapshot.context) }, timers);
  }

  #keep({ snapshot, effects, timers: changes }: PairStep, before: Timers): Transition {
    const running = new Map(Object.entries(before));
    for (const change of changes)
      if (change.type === 'startTimer') running.set(change.id, change.fact);
      else running.delete(change.id);
    const context = whatDecides(contextOf(snapshot), stateOf(snapshot), stepOf(snapshot));
    return { machine: this.#number({ ...snapshot, context }, Object.fromEntries(running)), effects };
  }

  #number(snapshot: PairSnapshot, timers: Timers): MachineNumber {
    // Removes reasons, which are only for people, and times, which are always the same.
    const { why: _why, timing: _timing, ...memory } = contextOf(snapshot);
    const text = JSON.stringify([snapshot.value, memory, Object.keys(timers).sort()]);
    let machine = this.#byText.get(text);
    if (machine === undefined) {
      machine = this.#machines.length;
      this.#machines.push({ snapshot, timers, state: stateOf(snapshot), step: stepOf(snapshot) });
      this.#byText.set(text, machine);
    }
    return machine;
  }

  #textOf(fact: PairFact): string {
    const parts: (string | number)[] = [];
    for (const value of Object.values(fact) as unknown[])
      parts.push(
        typeof value === 'object' && value !== null ? `#${this.#values.numberOf(value)}` : String(value),
      );
    return parts.join(' ');
  }
}

/**
 * Returns the part of a machine's memory that can still affect a decision. The rest is reset, so that worlds
 * that differ only in it are equal. These fields matter only at certain times:
 * - the ids for a claim: until the lock is taken
 * - the record being saved: never, because the step that remembers it also has the effect that saves it
 * - the session number: while active. Later offers continue from it, and numbers are only compared for
 *   equality
 * - the last report: only whether the peer held the lock, and only until the channel is up again, or in
 *   PASSIVE
 * - the joiner: in ACTIVE_SYNC; whether PASSIVE is fresh: in PASSIVE (elsewhere this only selects a duration)
 * - the round of turns: while the channel is up. With two servers, every second turn belongs to the same one
 */
function whatDecides(memory: PairContext, state: StateName, step: string): PairContext {
  const hasHellos = memory.met !== null;
  const { lastReport } = memory;
  return {
    ...memory,
    ids: step.endsWith('.locking') ? memory.ids : null,
    saving: null,
    sessionNumber: serves(state) ? memory.sessionNumber % SESSIONS : 0,
    lastReport:
      lastReport !== null && (hasHellos || state === 'PASSIVE')
        ? { ...lastReport, previous: 'STOPPED', present: 'STOPPED', serving: null }
        : null,
    joiner: state === 'ACTIVE_SYNC' ? memory.joiner : null,
    isFresh: state === 'PASSIVE' && memory.isFresh,
    round: hasHellos ? memory.round % 2 : 0,
    hasTried: hasHellos && memory.hasTried,
  };
}
