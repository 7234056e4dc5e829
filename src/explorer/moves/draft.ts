/**
 * Builds one move of one server. The server's parts are replaced and never changed, so untouched parts stay
 * identical. The server sees itself, the frame that has arrived and, if the move reads it, the share. Its effects
 * on channel and share are recorded as changes. So the result of a move depends on little data, and is only
 * calculated once. Facts are processed as in the driver: immediately, or after the step in progress. Source:
 * `runtime/pair/driver.ts`.
 */
import { present } from '../../base/index.ts';
import type { PairFact, PairMemory, PairOrder, ServerName, StateName } from '../../core/pair/index.ts';
import type { Clause, Setting } from '../setting.ts';
import type { ChannelChange } from '../world/channel.ts';
import { viewOf } from '../world/journal.ts';
import type { Machines, Stepped } from '../world/machines.ts';
import type { Pool } from '../world/pool.ts';
import { changedShare, type ShareChange } from '../world/share.ts';
import type { Frame, Ledger, Server, Share } from '../world/world.ts';

/** What all worlds of an exploration have in common. */
export type Model = Readonly<{ setting: Setting; machines: Machines; frames: Pool<Frame> }>;

/** Executes effects, and reacts to the server's own change of state. */
export type Conduct = Readonly<{
  obey: (draft: Draft, order: PairOrder) => void;
  changed: (draft: Draft) => void;
}>;

/** Everything that a server sees of the world during a move. */
export type Scene = Readonly<{
  me: ServerName;
  own: Server;
  ledger: Ledger;
  /** The next frame that has arrived, and the next one that has outlived its connection. */
  frame: Frame | null;
  lateFrame: Frame | null;
  /** Null for moves that don't read the share. */
  share: Share | null;
}>;

/** A fact for a state machine, for the transcript. */
export type Told = Readonly<{ server: ServerName; fact: string; before: string; after: string }>;

type MutableServer = { -readonly [Part in keyof Server]: Server[Part] };

export class Draft {
  readonly model: Model;
  readonly me: ServerName;
  readonly own: MutableServer;
  ledger: Ledger;
  readonly told: Told[] = [];
  readonly channelChanges: ChannelChange[] = [];
  readonly shareChanges: ShareChange[] = [];
  #share: Share | null;
  readonly #conduct: Conduct;
  readonly #facts: PairFact[] = [];
  #isStepping = false;

  constructor({ me, own, ledger, share }: Scene, model: Model, conduct: Conduct) {
    this.model = model;
    this.me = me;
    this.own = { ...own };
    this.ledger = ledger;
    this.#share = share;
    this.#conduct = conduct;
  }

  /** Returns the current share, including the changes of this move. */
  get share(): Share {
    return present(this.#share, 'the share, for a move that reads it');
  }

  changeShare(change: ShareChange): void {
    this.shareChanges.push(change);
    if (this.#share !== null) this.#share = changedShare(this.#share, change);
  }

  changeChannel(change: ChannelChange): void {
    this.channelChanges.push(change);
  }

  without(clause: Clause): boolean {
    return this.model.setting.without.has(clause);
  }

  memory(): PairMemory {
    return this.model.machines.memory(this.own.machine);
  }

  state(): StateName {
    return this.model.machines.state(this.own.machine);
  }

  view(): ReturnType<typeof viewOf> {
    return viewOf(this.own.store);
  }

  tell(fact: PairFact): void {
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

  #take(fact: string, { machine, orders }: Stepped): void {
    const { machines } = this.model;
    const before = this.own.machine;
    this.own.machine = machine;
    this.told.push({
      server: this.me,
      fact,
      before: machines.stepName(before),
      after: machines.stepName(machine),
    });
    for (const order of orders) this.#conduct.obey(this, order);
    if (machines.state(before) !== machines.state(machine)) this.#conduct.changed(this);
  }
}
