/**
 * Builds one move of one server. The server's parts are replaced and never changed, so untouched parts stay
 * identical. The server sees itself, the frame that has arrived and, if the move reads it, the share. Its effects
 * on channel and share are recorded as changes. So the result of a move depends on little data, and is only
 * calculated once. Facts are processed as in the driver: immediately, or after the step in progress. Source:
 * `runtime/pair/driver.ts`.
 */
import { required, type ServerName, type StateName } from '../../../base/index.ts';
import type { PairFact, PairContext, PairEffect } from '../../../core/pair/index.ts';
import type { Clause, ExplorerSettings } from '../settings.ts';
import type { ChannelChange } from '../world/channel.ts';
import { viewOf } from '../world/journal.ts';
import type { Machines, Transition } from '../world/machines.ts';
import type { Interner } from '../world/interner.ts';
import { changedShare, type ShareChange } from '../world/share.ts';
import type { Frame, BoundCounters, Server, Share } from '../world/world.ts';

/** What all worlds of an exploration have in common. */
export type Model = Readonly<{ settings: ExplorerSettings; machines: Machines; frames: Interner<Frame> }>;

/** Executes effects, and reacts to the server's own change of state. */
export type EffectHandlers = Readonly<{
  execute: (move: MoveBuilder, effect: PairEffect) => void;
  changed: (move: MoveBuilder) => void;
}>;

/** Everything that a server sees of the world during a move. */
export type ServerInputs = Readonly<{
  me: ServerName;
  own: Server;
  counters: BoundCounters;
  /** The next frame that has arrived, and the next one that has outlived its connection. */
  frame: Frame | null;
  lateFrame: Frame | null;
  /** Null for moves that don't read the share. */
  share: Share | null;
}>;

/** A fact for a state machine, for the transcript. */
export type TraceStep = Readonly<{ server: ServerName; fact: string; before: string; after: string }>;

type MutableServer = { -readonly [Part in keyof Server]: Server[Part] };

export class MoveBuilder {
  readonly model: Model;
  readonly me: ServerName;
  readonly own: MutableServer;
  counters: BoundCounters;
  readonly steps: TraceStep[] = [];
  readonly channelChanges: ChannelChange[] = [];
  readonly shareChanges: ShareChange[] = [];
  #share: Share | null;
  readonly #handlers: EffectHandlers;
  readonly #facts: PairFact[] = [];
  #isStepping = false;

  constructor({ me, own, counters, share }: ServerInputs, model: Model, handlers: EffectHandlers) {
    this.model = model;
    this.me = me;
    this.own = { ...own };
    this.counters = counters;
    this.#share = share;
    this.#handlers = handlers;
  }

  /** Returns the current share, including the changes of this move. */
  get share(): Share {
    return required(this.#share, 'the share, for a move that reads it');
  }

  changeShare(change: ShareChange): void {
    this.shareChanges.push(change);
    if (this.#share !== null) this.#share = changedShare(this.#share, change);
  }

  changeChannel(change: ChannelChange): void {
    this.channelChanges.push(change);
  }

  without(clause: Clause): boolean {
    return this.model.settings.without.has(clause);
  }

  memory(): PairContext {
    return this.model.machines.memory(this.own.machine);
  }

  state(): StateName {
    return this.model.machines.state(this.own.machine);
  }

  view(): ReturnType<typeof viewOf> {
    return viewOf(this.own.store);
  }

  emit(fact: PairFact): void {
    this.#facts.push(fact);
    this.#stepAll();
  }

  fire(timer: string): void {
    this.#isStepping = true;
    this.#take(timer, this.model.machines.fire(this.own.machine, timer));
    this.#isStepping = false;
    this.#stepAll();
  }

  #stepAll(): void {
    if (this.#isStepping) return;
    this.#isStepping = true;
    for (let next = this.#facts.shift(); next !== undefined; next = this.#facts.shift())
      this.#take(next.type, this.model.machines.step(this.own.machine, next));
    this.#isStepping = false;
  }

  #take(fact: string, { machine, effects }: Transition): void {
    const { machines } = this.model;
    const before = this.own.machine;
    this.own.machine = machine;
    this.steps.push({
      server: this.me,
      fact,
      before: machines.stepName(before),
      after: machines.stepName(machine),
    });
    for (const effect of effects) this.#handlers.execute(this, effect);
    if (machines.state(before) !== machines.state(machine)) this.#handlers.changed(this);
  }
}
