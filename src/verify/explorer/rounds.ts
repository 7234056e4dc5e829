/**
 * The rounds of `lockstep explore`. Most start with a protected pair, because that is where the first fault
 * happens. `quick` rounds take seconds, and run with every change. `long` rounds take minutes. `large` rounds
 * take hours and much memory. Some of them are not completed, and report this.
 */
import { CLAIMS_TO_SPARE } from './liveness.ts';
import { noBounds, type Bounds, type ExplorerSettings } from './settings.ts';

export type Round = Readonly<{
  /** The name for `--round`. */
  name: string;
  title: string;
  size: 'quick' | 'long' | 'large';
  settings: ExplorerSettings;
  /**
   * Also checks liveness. This makes no sense if locks don't exclude or are never freed, or if
   * stores are wiped, because the pair may then need an operator. It also needs claims to spare.
   */
  checksLiveness: boolean;
}>;

type Start = Readonly<{
  at?: ExplorerSettings['start'];
  lock?: ExplorerSettings['lock'];
  copies?: ExplorerSettings['copies'];
}>;

const round = (
  title: string,
  [size, name]: readonly [Round['size'], string],
  bounds: Partial<Bounds>,
  { at = 'protected', lock = 'exclusive', copies = 'whole' }: Start = {},
): Round => ({
  name,
  title,
  size,
  settings: {
    start: at,
    lock,
    copies,
    bounds: { ...noBounds, rewrites: Infinity, ...bounds },
    without: new Set(),
  },
  checksLiveness:
    size !== 'large' &&
    (lock === 'exclusive' || lock === 'witness') &&
    bounds.wipes === undefined &&
    (bounds.claims ?? 0) >= CLAIMS_TO_SPARE,
});

/** Crashes and failures that can happen any number of times. */
const faults = { crashes: Infinity, cuts: Infinity, revocations: Infinity };
const largeBounds = { operations: 2, claims: 3, ...faults };

const WITNESS: Start = { lock: 'witness' };

export const rounds: readonly Round[] = [
  round('two new servers', ['quick', 'new'], { claims: 3, operations: 1 }, { at: 'new' }),
  round('a switchover', ['quick', 'switchover'], { claims: 2, operations: 1, switchovers: 1 }),
  round('the channel is cut', ['quick', 'cut'], { claims: 2, cuts: 1 }),
  round('a server crashes', ['quick', 'crash'], { claims: 2, crashes: 1, operations: 1 }),
  round('the passive is too slow', ['quick', 'slow'], { claims: 2, delays: 1, operations: 1 }),
  round('a disk stalls', ['quick', 'stall'], { claims: 2, stalls: 1, operations: 1 }),
  round('the channel is cut, and locks lie', ['quick', 'lies'], { claims: 1, cuts: 1 }, { lock: 'lying' }),
  round('a server crashes, and its store is lost', ['quick', 'wiped'], { claims: 2, crashes: 1, wipes: 1 }),
  round(
    'a new pair and a crash, and copies are torn',
    ['quick', 'torn'],
    { claims: 2, crashes: 1 },
    { at: 'new', copies: 'torn' },
  ),
  round(
    "one machine is made from the other's image",
    ['quick', 'cloned'],
    { claims: 2, crashes: 1 },
    { at: 'cloned' },
  ),
  round('both servers were cleared', ['quick', 'cleared'], { claims: 2, operations: 1 }, { at: 'cleared' }),
  round('a witness, and the channel is cut', ['quick', 'witness-cut'], { claims: 2, cuts: 1 }, WITNESS),
  round(
    'a witness, and a server crashes',
    ['quick', 'witness-crash'],
    { claims: 2, crashes: 1, operations: 1 },
    WITNESS,
  ),
  round(
    'a witness, and a write that lands late',
    ['quick', 'witness-late'],
    { claims: 2, keeperFaults: 1, operations: 1 },
    { ...WITNESS, at: 'new' },
  ),
  round('the witness is emptied', ['quick', 'emptied'], { claims: 2, emptyings: 1, operations: 1 }, WITNESS),
  round(
    'the witness is damaged',
    ['quick', 'witness-damage'],
    { claims: 2, witnessDamages: 1, operations: 1 },
    WITNESS,
  ),
  round('unlimited crashes, and no claims', ['quick', 'crashes'], { crashes: Infinity }),
  round(
    'a power cut, and its lock stays',
    ['quick', 'power'],
    { claims: 1, crashes: 1, timers: 1 },
    { lock: 'kept' },
  ),

  round('a cut, and the passive claims by Relief too early', ['long', 'relief'], {
    claims: 1,
    cuts: 1,
    timers: 1,
  }),
  round(
    'a new pair, and unlimited crashes',
    ['long', 'new-crashes'],
    { claims: 1, crashes: Infinity },
    { at: 'new' },
  ),
  round('a switchover, and a cut', ['long', 'switchover-cut'], { claims: 2, switchovers: 1, cuts: 1 }),
  round('a switchover, and a crash', ['long', 'switchover-crash'], { claims: 1, switchovers: 1, crashes: 1 }),
  round('a store is lost while clients are served', ['long', 'wiped-operation'], {
    claims: 1,
    wipes: 1,
    crashes: 1,
    operations: 1,
  }),
  round(
    'a new pair and a crash',
    ['long', 'new-crash'],
    { claims: 3, crashes: 1, operations: 1 },
    { at: 'new' },
  ),
  round(
    'a new pair, a cut, and a server that is slow',
    ['long', 'new-slow'],
    { claims: 2, cuts: 1, timers: 1 },
    { at: 'new' },
  ),
  round(
    'a grow whose write is unresolved',
    ['long', 'unresolved-grow'],
    { claims: 2, keeperFaults: 1, operations: 1 },
    { at: 'new' },
  ),
  round('a cut while clients are served', ['long', 'cut-operation'], { claims: 2, cuts: 1, operations: 1 }),
  round('a cut, and the passive is too slow', ['long', 'cut-slow'], { claims: 2, cuts: 1, delays: 1 }),
  round('two operations and a crash', ['long', 'crash-operations'], { claims: 2, crashes: 1, operations: 2 }),
  round('a store is damaged', ['long', 'damage'], { claims: 2, damages: 1, operations: 1 }),
  round('both stores are damaged', ['long', 'damages'], { claims: 2, damages: 2 }),
  round('both disks stall', ['long', 'stalls'], { claims: 2, stalls: 2 }),
  round('a switchover, and a disk stalls', ['long', 'switchover-stall'], {
    claims: 2,
    switchovers: 1,
    stalls: 1,
  }),
  round(
    'both were cleared, and one crashes',
    ['long', 'cleared-crash'],
    { claims: 3, crashes: 1 },
    { at: 'cleared' },
  ),
  round(
    'both were cleared, and a write lands late',
    ['long', 'cleared-late'],
    { claims: 3, keeperFaults: 1 },
    { ...WITNESS, at: 'cleared' },
  ),
  round('a clean stop', ['long', 'stop'], { claims: 3, stops: 1, operations: 1 }),
  round('both servers are stopped', ['long', 'stops'], { claims: 1, stops: 2, operations: 1 }),
  round('a cut, and a lock taken away', ['long', 'cut-revoked'], { claims: 2, cuts: 1, revocations: 1 }),
  round('a cut, and a keeper that fails', ['long', 'cut-keeper'], { claims: 2, cuts: 1, keeperFaults: 1 }),
  round('a crash, and a server that is slow', ['long', 'crash-slow'], {
    claims: 2,
    crashes: 1,
    operations: 1,
    timers: 1,
  }),
  round(
    'an emptied witness, and a cut',
    ['long', 'emptied-cut'],
    { claims: 2, emptyings: 1, cuts: 1 },
    WITNESS,
  ),
  round(
    'an emptied witness, and a crash',
    ['long', 'emptied-crash'],
    { claims: 2, emptyings: 1, crashes: 1 },
    WITNESS,
  ),

  round('one claim, and unlimited cuts', ['large', 'cuts'], { claims: 1, cuts: Infinity }),
  round(
    'a damaged witness, and a cut',
    ['large', 'witness-damage-cut'],
    { claims: 2, witnessDamages: 1, cuts: 1 },
    WITNESS,
  ),
  round('one claim, one operation, and unlimited crashes', ['large', 'crashes-operation'], {
    claims: 1,
    operations: 1,
    crashes: Infinity,
  }),
  round(
    'two operations, three claims; unlimited crashes, cuts and lost locks',
    ['large', 'all'],
    largeBounds,
  ),
  round('the same, and a store is lost', ['large', 'all-wiped'], { ...largeBounds, wipes: 1 }),
  round('the same, and a switchover', ['large', 'all-switchover'], { ...largeBounds, switchovers: 1 }),
  round('the same, and locks lie', ['large', 'all-lies'], largeBounds, { lock: 'lying' }),
];
