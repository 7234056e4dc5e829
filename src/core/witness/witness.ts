/**
 * The decisions of a witness for one pair: who gets the hold, when a hold ends, and which write replaces the
 * record. The state is plain JSON. The caller takes one step at a time, and stores what a step says before it
 * answers or takes the next. Source: PROTOCOL.md §2 Write, Stop, Keeper.
 */
import { unreachable, type ServerName } from '../../base/index.ts';
import {
  isNewer,
  stopNoteOf,
  stopNoteAuthor,
  numberAbove,
  recordFits,
  version,
  type ShareReading,
  type Version,
} from '../pair/index.ts';
import {
  WITNESS_KNOWS,
  type WitnessResponse,
  type WitnessRequest,
  type StoredPairState,
} from './messages.ts';

/** A mark changes with every beat, and the disk may be an SD card. So it is stored only this often. */
export const MARK_STORED_MS = 3_600_000;
/** The end of a hold is stored after this time, so that a takeover does not wait for the disk twice. */
export const END_STORED_MS = 200;
const STORE_RETRY_MS = 2_000;

/** A connection on which a keeper has said hello. The caller never uses a number twice. */
type KeeperConnection = Readonly<{ connection: number; server: ServerName; run: string }>;

export type WitnessState = Readonly<{
  kept: StoredPairState;
  /** False if only one copy on disk has the record. */
  isSettled: boolean;
  callers: readonly KeeperConnection[];
  /** The time that `kept.hold` has left without a beat. */
  leftMs: number;
  /**
   * Who else may take the lock while `kept.hold` has time left. `anybody`: the holder's connection has closed, but
   * the holder may still resume its hold until another is granted. `sameServer`: the witness has just started.
   */
  openTo: 'nobody' | 'sameServer' | 'anybody';
  /** The time until `kept` must be stored; null if the disk has all of it. */
  dueMs: number | null;
}>;

export type WitnessInput = Readonly<
  | { type: 'asked'; connection: number; request: WitnessRequest }
  | { type: 'closed'; connection: number }
  /** Only time in which the witness could have heard a beat. */
  | { type: 'passed'; ms: number }
>;

export type WitnessStep = Readonly<{
  state: WitnessState;
  /** Null if nothing was asked, or on a connection that has ended or has not said hello. */
  response: WitnessResponse | null;
  /**
   * If not null, `stored` must be durable first. If that fails, the witness continues with `otherwise` in
   * place of `state`, and answers `failed`.
   */
  store: Readonly<{ stored: StoredPairState; otherwise: WitnessState }> | null;
  /** Connections that the witness closes. */
  ends: readonly number[];
}>;

/** The state after the witness's start. The last holder has the whole time of its hold to come back. */
export const initialWitnessState = (kept: StoredPairState, isSettled = true): WitnessState => ({
  kept,
  isSettled,
  callers: [],
  leftMs: kept.hold?.forMs ?? 0,
  openTo: kept.hold === null ? 'anybody' : 'sameServer',
  dueMs: isSettled ? null : 0,
});

export function stepWitness(state: WitnessState, input: WitnessInput): WitnessStep {
  switch (input.type) {
    case 'passed':
      return passed(state, input.ms);
    case 'closed':
      return withoutStoring(closed(state, input.connection), null);
    case 'asked': {
      const { connection, request } = input;
      if (request.type === 'hello') return onHello(state, connection, request);
      const caller = state.callers.find((one) => one.connection === connection);
      return caller === undefined ? withoutStoring(state, null) : onRequest(state, caller, request);
    }
    default:
      return unreachable(input);
  }
}

/** The server that has the lock and is connected. */
export const holderOf = (state: WitnessState): ServerName | null =>
  state.openTo === 'nobody' ? (state.kept.hold?.server ?? null) : null;

/** What a server reads. Without a server, the reading has no note. */
export function readingOf({ kept, isSettled }: WitnessState, server: ServerName | null): ShareReading {
  const { record, mark, left } = kept;
  if (record === null) return { kind: 'none', mark };
  if (record === 'damaged') return { kind: 'damaged', blocks: [], mark };
  const reading = { kind: 'record', record, isSettled, mark } as const;
  return left === null || server === null || stopNoteAuthor(server, reading) === null
    ? reading
    : { ...reading, left };
}

type RequestOf<Type extends WitnessRequest['type']> = Extract<WitnessRequest, { type: Type }>;

function onRequest(
  state: WitnessState,
  caller: KeeperConnection,
  request: Exclude<WitnessRequest, RequestOf<'hello'>>,
): WitnessStep {
  if (request.type === 'read')
    return withoutStoring(state, {
      type: 'read',
      reading: readingOf(state, caller.server),
      holder: holderOf(state),
    });
  if (request.type === 'hold') return onHold(state, caller, request.forMs);
  const { hold, holds } = state.kept;
  // The number alone is not enough, because a witness restored from a backup issues the same numbers again.
  if (hold === null || request.hold !== holds || !isSameRun(hold, caller))
    return withoutStoring(state, request.type === 'release' ? DONE : { type: 'lost', why: 'over' });
  const renewed: WitnessState = { ...state, leftMs: hold.forMs, openTo: 'nobody' };
  switch (request.type) {
    case 'beat':
      return onBeat(renewed, caller, request);
    case 'set':
      return set(renewed, caller, request);
    case 'leave':
      return stopNoteOf(caller.server, readingOf(state, null), request.end) === null
        ? withoutStoring(renewed, DONE)
        : withStoring(renewed, { ...renewed, kept: { ...state.kept, left: request.end } }, () => DONE);
    case 'release':
      return withoutStoring(ended(state), DONE);
    default:
      return unreachable(request);
  }
}

/**
 * Ends the previous connection of this run, so that nothing asked there is done later. The connection of
 * another run stays: that may be a second machine with the same profile, which must not take over the hold.
 */
function onHello(state: WitnessState, connection: number, { server, run }: RequestOf<'hello'>): WitnessStep {
  const caller = { connection, server, run };
  const others = closed(state, connection);
  const previous = others.callers.filter((one) => isSameRun(one, caller));
  const callers = [...others.callers.filter((one) => !previous.includes(one)), caller];
  return {
    ...withoutStoring({ ...others, callers }, { type: 'welcome', knows: WITNESS_KNOWS }),
    ends: previous.map((one) => one.connection),
  };
}

function onHold(state: WitnessState, caller: KeeperConnection, forMs: number): WitnessStep {
  const { kept, openTo } = state;
  const { server, run } = caller;
  if (kept.hold !== null && openTo !== 'anybody') {
    const isOwn = openTo === 'sameServer' ? kept.hold.server === server : isSameRun(kept.hold, caller);
    if (!isOwn) return withoutStoring(state, { type: 'refused', holder: kept.hold.server });
  }
  const holds = kept.holds + 1;
  return withStoring(
    state,
    { ...state, kept: { ...kept, holds, hold: { server, run, forMs } }, leftMs: forMs, openTo: 'nobody' },
    (next) => ({ type: 'held', hold: holds, reading: readingOf(next, server) }),
  );
}

function onBeat(state: WitnessState, caller: KeeperConnection, beat: RequestOf<'beat'>): WitnessStep {
  if (versionIn(state.kept) < beat.version) return onOlderRecord(state);
  const before = state.kept.mark;
  const stamp = before !== null && isNewer(before.stamp, beat.mark.stamp) ? before.stamp : beat.mark.stamp;
  const marked = {
    ...state,
    kept: { ...state.kept, mark: { holder: caller.server, stamp, at: beat.mark.at } },
  };
  return withoutStoring(dueIn(marked, MARK_STORED_MS), DONE);
}

/** Rule Write in one step. The hold has been compared already. */
function set(state: WitnessState, { server }: KeeperConnection, write: RequestOf<'set'>): WitnessStep {
  const present = versionIn(state.kept);
  const isDamaged = state.kept.record === 'damaged';
  if (isDamaged ? !write.repairs : present > write.replaces)
    return withoutStoring(state, { type: 'moved', reading: readingOf(state, server) });
  if (!isDamaged && present < write.replaces) return onOlderRecord(state);
  const record = { ...write.draft, version: numberAbove(server, [write.replaces, write.above]) };
  if (!recordFits(record)) return withoutStoring(state, { type: 'failed', why: 'the record is too long' });
  return withStoring(state, { ...state, kept: { ...state.kept, record, left: null } }, () => ({
    type: 'written',
    record,
  }));
}

/**
 * The holder has seen a newer record than this witness has, so the witness was restored from a backup. No other
 * server has replaced the record. The hold ends, and the server decides what to write when it reads the record
 * under a new one.
 */
const onOlderRecord = (state: WitnessState): WitnessStep =>
  withoutStoring(ended(state), { type: 'lost', why: 'forgotten' });

function closed(state: WitnessState, connection: number): WitnessState {
  const caller = state.callers.find((one) => one.connection === connection);
  if (caller === undefined) return state;
  const without = { ...state, callers: state.callers.filter((one) => one !== caller) };
  const { hold } = state.kept;
  if (hold === null || !isSameRun(hold, caller)) return without;
  return dueIn({ ...without, openTo: 'anybody' }, END_STORED_MS);
}

function passed(before: WitnessState, ms: number): WitnessStep {
  const counted = {
    ...before,
    leftMs: Math.max(0, before.leftMs - ms),
    dueMs: before.dueMs === null ? null : Math.max(0, before.dueMs - ms),
  };
  const state = counted.kept.hold !== null && counted.leftMs === 0 ? ended(counted) : counted;
  return state.dueMs === 0
    ? withStoring({ ...state, dueMs: null }, state, () => null)
    : withoutStoring(state, null);
}

const ended = (state: WitnessState): WitnessState =>
  dueIn({ ...state, kept: { ...state.kept, hold: null }, leftMs: 0, openTo: 'anybody' }, END_STORED_MS);

const dueIn = (state: WitnessState, ms: number): WitnessState => ({
  ...state,
  dueMs: Math.min(state.dueMs ?? ms, ms),
});

/** A failed write may have reached one copy. The next successful write replaces both. */
function withStoring(
  before: WitnessState,
  after: WitnessState,
  response: (state: WitnessState) => WitnessResponse | null,
): WitnessStep {
  const state = { ...after, isSettled: true, dueMs: null };
  const store = { stored: state.kept, otherwise: dueIn(before, STORE_RETRY_MS) };
  return { state, response: response(state), store, ends: [] };
}

const DONE: WitnessResponse = { type: 'done' };
const withoutStoring = (state: WitnessState, response: WitnessResponse | null): WitnessStep => ({
  state,
  response,
  store: null,
  ends: [],
});

type Run = Pick<KeeperConnection, 'server' | 'run'>;
const isSameRun = (a: Run, b: Run): boolean => a.server === b.server && a.run === b.run;

const versionIn = ({ record }: StoredPairState): Version =>
  record === null || record === 'damaged' ? version(0) : record.version;
