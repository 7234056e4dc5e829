/** Collects the moves of one server, each with its result. */
import type { Bounds } from '../settings.ts';
import { effectHandlers } from './effects.ts';
import { MoveBuilder, type ServerInputs, type Model } from './move-builder.ts';
import { counted, isWithinBound } from './bound-counters.ts';

/** What the share must contain so that the move is possible. */
export type Need = 'nothing' | 'lockHeld' | 'formerFile';

export type ServerMove = Readonly<{
  what: string;
  isFault: boolean;
  needs: Need;
  after: MoveBuilder;
}>;

export class Moves {
  readonly all: ServerMove[] = [];
  readonly inputs: ServerInputs;
  readonly model: Model;
  /** A read-only draft. No move changes it. */
  readonly probe: MoveBuilder;

  constructor(inputs: ServerInputs, model: Model) {
    this.inputs = inputs;
    this.model = model;
    this.probe = new MoveBuilder(inputs, model, effectHandlers);
  }

  may(
    what: string,
    change: (move: MoveBuilder) => void,
    kind: Partial<Pick<ServerMove, 'isFault' | 'needs'>> = {},
  ): void {
    const after = new MoveBuilder(this.inputs, this.model, effectHandlers);
    change(after);
    this.all.push({ what, isFault: false, needs: 'nothing', ...kind, after });
  }

  /** Adds a fault, if it is still within its bound. */
  fault(
    what: string,
    bound: keyof Bounds,
    change: (move: MoveBuilder) => void,
    needs: Need = 'nothing',
  ): void {
    const inject = (move: MoveBuilder): void => {
      move.counters = counted(move.counters, this.model.settings, bound);
      change(move);
    };
    if (isWithinBound(this.inputs.counters, this.model.settings, bound))
      this.may(what, inject, { isFault: true, needs });
  }
}
