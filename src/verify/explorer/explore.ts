/**
 * Explores every world that can be reached within the bounds. It goes breadth first, so the first violation that it
 * finds is one of the shortest. The search runs the shipped core. The world around it is in this directory. Source:
 * PROTOCOL.md.
 */
import { assert, required } from '../../base/index.ts';
import { InvariantChecker } from './invariant-checker.ts';
import type { Model } from './moves/index.ts';
import { noBounds, type ExplorerSettings } from './settings.ts';
import { NumberList } from './states/tuples.ts';
import { Worlds, type NamedMove, type Origin } from './states/worlds.ts';
import { Machines } from './world/machines.ts';
import { Interner } from './world/interner.ts';
import { clearedStore, newWorld, type Frame, type World } from './world/world.ts';

export type Violation = Readonly<{
  statement: string;
  what: string;
  /** The moves from the first world to the one with the violation. */
  trace: readonly NamedMove[];
}>;

export type Exploration = Readonly<{
  states: number;
  /** Maximum number of moves from the first world to any other. */
  depth: number;
  moves: number;
  /** Number of moves that were left out because a queue would have become too long. */
  heldBack: number;
  /** False if the limit of states was reached. Then nothing is known about the rest. */
  isExhausted: boolean;
  violation: Violation | null;
}>;

export type Progress = Readonly<{
  depth: number;
  states: number;
  expanded: number;
  servers: number;
  lists: number;
}>;

export type Limits = Readonly<{
  statesMax: number;
  /** Called regularly to show the progress. */
  onProgress?: (progress: Progress) => void;
}>;

/** Number of worlds between two progress reports. */
const PROGRESS_EVERY = 1 << 16;

export class Explorer {
  readonly model: Model;
  readonly worlds: Worlds;
  readonly #checker: InvariantChecker;
  /** For each world, the one from which it was first reached. */
  readonly #parents = new NumberList();
  /** Moves that are not faults, as pairs of worlds. Only stored for the liveness check. */
  readonly #edges: { from: NumberList; to: NumberList } | null;
  #expanded = 0;

  constructor(settings: ExplorerSettings, keepsEdges = false) {
    this.model = {
      settings,
      machines: new Machines(settings.lock === 'witness'),
      frames: new Interner<Frame>(),
    };
    this.#edges = keepsEdges ? { from: new NumberList(), to: new NumberList() } : null;
    this.worlds = new Worlds(this.model);
    this.#checker = new InvariantChecker(this.worlds, this.model.machines);
    const first = newWorld((server) => this.model.machines.first(server), noBounds);
    this.worlds.put(STARTS[settings.start](first, this.model));
    this.#parents.push(0);
  }

  get states(): number {
    return this.worlds.count;
  }

  /** Number of worlds whose moves were all made. For the others, it is not known what follows. */
  get expanded(): number {
    return this.#expanded;
  }

  get edges(): Readonly<{ from: NumberList; to: NumberList }> {
    return required(this.#edges, 'the ways between worlds');
  }

  explore({ statesMax, onProgress }: Limits): Exploration {
    const { worlds } = this;
    let depth = 0;
    let levelEnd = 1;
    let moves = 0;
    const broken: number[] = [];
    const visit = (isFault: boolean): void => {
      moves += 1;
      const before = worlds.count;
      const number = worlds.add();
      if (!isFault && this.#edges !== null) {
        this.#edges.from.push(this.#expanded);
        this.#edges.to.push(number);
      }
      if (number !== before) return;
      this.#parents.push(this.#expanded);
      if (!this.#checker.holds(number)) broken.push(number);
    };
    while (this.#expanded < worlds.count && worlds.count < statesMax && broken.length === 0) {
      if (this.#expanded === levelEnd) {
        depth += 1;
        levelEnd = worlds.count;
      }
      this.#expand(visit);
      if (this.#expanded % PROGRESS_EVERY === 0)
        onProgress?.({ depth, states: worlds.count, expanded: this.#expanded, ...worlds.sizes });
    }
    const [first] = broken;
    const violation = first === undefined ? null : this.#violationIn(first);
    const isExhausted = violation === null && this.#expanded === worlds.count;
    return { states: worlds.count, depth, moves, heldBack: worlds.heldBack, isExhausted, violation };
  }

  #expand(visit: (isFault: boolean) => void): void {
    try {
      this.worlds.expand(this.#expanded, visit);
    } catch (failure) {
      const steps = this.trace(this.#expanded).map(({ server, what }) => `${server ?? ''} ${what}`);
      throw new Error(`the model, or the core's own assertion, fails after:\n${steps.join('\n')}`, {
        cause: failure,
      });
    }
    this.#expanded += 1;
  }

  #violationIn(number: number): Violation {
    const { statement, what } = required(this.#checker.brokenIn(number), 'what the world breaks');
    return { statement, what, trace: this.trace(number) };
  }

  /** Returns the moves by which a world was first reached. */
  trace(number: number): NamedMove[] {
    const path = [number];
    for (let at = number; at !== 0; path.unshift(at)) at = this.#parents.at(at);
    return path.slice(1).map((to, n) => {
      const from = required(path[n], 'the world before');
      const found: Origin[] = [];
      this.worlds.expand(from, (_, origin) => {
        if (this.worlds.add() === to) found.push(origin);
      });
      return this.worlds.explain(from, required(found[0], 'the move between two worlds'));
    });
  }
}

/**
 * Returns the state that the pair reaches without faults. Each server does what it can, and timers only
 * expire when nothing else is left to do.
 */
function protectedWorld(first: World, model: Model): World {
  const bounds = { ...noBounds, claims: 100, rewrites: Infinity };
  const worlds = new Worlds({ ...model, settings: { ...model.settings, bounds, without: new Set() } });
  let at = worlds.put(first);
  for (let n = 0; n < 1000; n += 1) {
    const followers: number[] = [];
    worlds.expand(at, (isFault) => {
      if (!isFault) followers.push(worlds.add());
    });
    const [next] = followers;
    if (next === undefined || isProtected(worlds, at, model)) {
      const world = worlds.world(at);
      return { ...world, counters: { ...world.counters, happened: noBounds } };
    }
    at = next;
  }
  assert(false, 'without faults, the pair must become protected');
  return first;
}

function clonedWorld(first: World, model: Model): World {
  const { primary, share, counters } = protectedWorld(first, model);
  const { store } = primary;
  return {
    ...first,
    primary: { ...first.primary, store },
    secondary: { ...first.secondary, store },
    share: { ...share, isPrevious: { primary: true, secondary: true }, holders: [] },
    counters,
  };
}

/** The operator has given up all that was acknowledged. */
function clearedWorld(first: World, model: Model): World {
  const off = clonedWorld(first, model);
  return {
    ...off,
    primary: { ...off.primary, store: clearedStore('primary', 1, off.primary.store) },
    secondary: { ...off.secondary, store: clearedStore('secondary', 1, off.secondary.store) },
    counters: { ...off.counters, committed: '' },
  };
}

const STARTS: Readonly<Record<ExplorerSettings['start'], (first: World, model: Model) => World>> = {
  new: (first) => first,
  protected: protectedWorld,
  cloned: clonedWorld,
  cleared: clearedWorld,
};

/** Returns true if one server is ACTIVE and the other PASSIVE. */
export function isProtected(worlds: Worlds, number: number, { machines }: Model): boolean {
  const { primary, secondary } = worlds.world(number);
  const states = [machines.state(primary.machine), machines.state(secondary.machine)];
  return states.includes('ACTIVE') && states.includes('PASSIVE');
}
