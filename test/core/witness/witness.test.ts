/** The decisions of a witness and of its keeper, step by step. Source: PROTOCOL.md §2 Write, Keeper. */
import { expect, test } from 'vitest';
import type { ServerName } from '../../../src/base/index.ts';
import { epoch, seq, version } from '../../../src/core/pair/index.ts';
import {
  decodeWitnessCopy,
  encodeWitnessCopy,
  leaseAfter,
  holdTimes,
  newestCopy,
  nothingStored,
  parseWitnessRequest,
  initialWitnessState,
  stepWitness,
  type WitnessResponse,
  type WitnessRequest,
  type StoredPairState,
  type WitnessInput,
} from '../../../src/core/witness/index.ts';
import { END_STORED_MS, MARK_STORED_MS } from '../../../src/core/witness/witness.ts';
import { draftNamed, recordOf } from '../../support/samples/records.ts';

const [P, S] = [1, 2];
const HOLD: WitnessRequest = { type: 'hold', forMs: 2_500 };
const OVER = { type: 'lost', why: 'over' };
const mark = (number: number) =>
  ({ holder: 'primary', stamp: { epoch: epoch(4), seq: seq(number) }, at: 'now' }) as const;
const beat = (hold: number, seen = 0, number = 1): WitnessRequest => ({
  type: 'beat',
  hold,
  version: version(seen),
  mark: mark(number),
});
const set = (hold: number, replaces: number): WitnessRequest => ({
  type: 'set',
  hold,
  replaces: version(replaces),
  draft: draftNamed('claim-1'),
  above: version(0),
  repairs: false,
});

/** A witness with both keepers connected. */
class Bench {
  state;
  disk: StoredPairState;
  stores = 0;
  ends: readonly number[] = [];

  constructor(disk = nothingStored) {
    this.disk = disk;
    this.state = initialWitnessState(disk);
    this.hello(P, 'primary');
    this.hello(S, 'secondary');
  }

  step(input: WitnessInput): WitnessResponse | null {
    const { state, store, response, ends } = stepWitness(this.state, input);
    [this.state, this.ends] = [state, ends];
    if (store !== null) [this.disk, this.stores] = [store.stored, this.stores + 1];
    return response;
  }

  ask = (connection: number, request: WitnessRequest) => this.step({ type: 'asked', connection, request });
  pass = (ms: number) => this.step({ type: 'passed', ms });
  hello = (connection: number, server: ServerName, run = 'run') =>
    this.ask(connection, { type: 'hello', pair: 'a', server, run, knows: 1 });
}

test('a hold and a record are stored before their answers, and beats are stored once an hour', () => {
  const bench = new Bench();
  bench.ask(P, HOLD);
  expect(bench.disk).toMatchObject({ holds: 1, hold: { server: 'primary' } });
  bench.ask(P, set(1, 0));
  expect(bench.disk.record).toEqual(recordOf(1));

  for (let second = 1; second <= MARK_STORED_MS / 1000; second += 1) {
    bench.ask(P, beat(1, 1, second));
    bench.pass(1000);
  }
  expect([bench.stores, bench.disk.mark]).toEqual([3, mark(3600)]);
});

test('a hold ends exactly at its time, and its mark is stored then', () => {
  const bench = new Bench();
  bench.ask(P, HOLD);
  bench.pass(2_000);
  bench.ask(P, beat(1, 0, 7));
  bench.pass(2_499);
  expect(bench.ask(S, HOLD)).toEqual({ type: 'refused', holder: 'primary' });

  bench.pass(1);
  expect([bench.ask(P, beat(1)), bench.ask(P, set(1, 0))]).toEqual([OVER, OVER]);
  bench.pass(END_STORED_MS);
  expect(bench.disk).toMatchObject({ hold: null, mark: mark(7), record: null });
  expect(bench.ask(S, HOLD)).toMatchObject({ type: 'held', hold: 2 });
});

test('after its connection has closed, a hold can be resumed only until another is given', () => {
  const bench = new Bench();
  bench.ask(P, HOLD);
  bench.step({ type: 'closed', connection: P });
  bench.hello(3, 'primary');
  expect(bench.ask(3, beat(1))).toEqual({ type: 'done' });
  expect(bench.ask(S, HOLD)).toMatchObject({ type: 'refused' });

  bench.step({ type: 'closed', connection: 3 });
  expect(bench.ask(S, HOLD)).toMatchObject({ type: 'held' });
  bench.hello(4, 'primary');
  expect(bench.ask(4, beat(1))).toEqual(OVER);
});

test('hello ends the previous connection of its run, and what arrives there later is never done', () => {
  const bench = new Bench();
  bench.ask(P, HOLD);
  bench.hello(3, 'primary');
  expect(bench.ends).toEqual([P]);

  expect(bench.ask(P, set(1, 0))).toBeNull();
  bench.step({ type: 'closed', connection: P });
  expect(bench.ask(S, HOLD)).toMatchObject({ type: 'refused' });
  expect(bench.disk.record).toBeNull();
});

test('after its start, a witness keeps the lock for the last holder, for one time of its hold', () => {
  const before = new Bench();
  before.ask(P, HOLD);

  const waited = new Bench(before.disk);
  waited.pass(2_499);
  expect(waited.ask(S, HOLD)).toMatchObject({ type: 'refused' });
  waited.pass(1);
  expect(waited.ask(S, HOLD)).toMatchObject({ type: 'held', hold: 2 });

  const restarted = new Bench(before.disk);
  restarted.hello(3, 'primary', 'another-run');
  expect(restarted.ask(3, HOLD)).toMatchObject({ type: 'held', hold: 2 });
});

test('a witness that was put back takes no write under a number that it has given twice', () => {
  const bench = new Bench();
  bench.ask(S, HOLD);
  expect(bench.ask(P, set(1, 0))).toEqual(OVER);
  bench.ask(P, { type: 'release', hold: 1 });
  expect(bench.ask(S, set(1, 0))).toMatchObject({ type: 'written', record: { version: 2 } });
});

test.for([beat(1, 3), set(1, 3)])(
  'a $type that knows of a newer record ends the hold, and writes nothing',
  (question) => {
    const bench = new Bench();
    bench.ask(P, HOLD);
    bench.ask(P, set(1, 0));

    expect(bench.ask(P, question)).toEqual({ type: 'lost', why: 'forgotten' });
    expect(bench.ask(P, set(1, 1))).toEqual(OVER);
    expect(bench.disk.record).toEqual(recordOf(1));
  },
);

test('a keeper counts its hold from the question, and only answers under that hold prolong it', () => {
  const reading = { kind: 'none', mark: null } as const;
  const holding = leaseAfter(null, {
    request: HOLD,
    sentAt: 100,
    response: { type: 'held', hold: 5, reading },
  });
  const after = (request: WitnessRequest, response: WitnessResponse) =>
    leaseAfter(holding, { request, sentAt: 900, response });

  expect(holding).toMatchObject({ until: 2_600, version: 0 });
  expect(after(set(5, 0), { type: 'written', record: recordOf(1) })).toMatchObject({
    until: 3_400,
    version: 1,
  });
  expect(after({ type: 'read' }, { type: 'read', reading, holder: 'primary' })).toBe(holding);
  expect(after(beat(4), { type: 'lost', why: 'over' })).toBe(holding);
  expect(after(beat(5), { type: 'lost', why: 'over' })).toBeNull();
  expect(holdTimes({ peerTimeout: 3_000, pingInterval: 500 })).toEqual({ forMs: 2_500, beatMs: 500 });
  expect(holdTimes({ peerTimeout: 200, pingInterval: 100 })).toEqual({ forMs: 100, beatMs: 25 });
});

test('the newer good copy counts, and the other one is written first', () => {
  const copy = (serial: number) => ({
    serial,
    askedAt: null,
    stored: { ...nothingStored, record: recordOf(serial) },
  });
  const bytes = encodeWitnessCopy(copy(3));

  expect(decodeWitnessCopy(bytes)).toEqual(copy(3));
  expect(decodeWitnessCopy(Buffer.from(bytes.toString().replace('"version":3', '"version":5')))).toBe('bad');
  expect(newestCopy(copy(3), copy(3)).behind).toBeNull();
  expect(newestCopy(copy(5), copy(3))).toEqual({ copy: copy(5), behind: 2 });
  expect(newestCopy(copy(3), copy(5))).toEqual({ copy: copy(5), behind: 1 });
  expect(newestCopy(copy(3), 'bad')).toEqual({ copy: copy(3), behind: 2 });
  expect(newestCopy('missing', 'missing').copy.stored.record).toBeNull();
  expect(newestCopy('missing', 'bad').copy.stored.record).toBe('damaged');
});

test('a question with a field of the wrong form is none', () => {
  for (const question of [HOLD, beat(1), set(1, 0), { type: 'release', hold: 1 }]) {
    expect(parseWitnessRequest(question)).toEqual(question);
    for (const field of Object.keys(question))
      for (const wrong of [undefined, null, -1, 0.5, 2 ** 53, [], {}])
        expect(parseWitnessRequest({ ...question, [field]: wrong }), `${question.type}.${field}`).toBeNull();
  }
});
