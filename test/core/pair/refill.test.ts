/** A record that is missing or old: who writes it again, and who claims. Source: PROTOCOL.md §2 Refill, None; REASONS.md N1 to N6, N14. */
import { expect, test } from 'vitest';
import {
  claimId,
  hold,
  lockId,
  contextOf,
  pairId,
  stepOf,
  version,
  type ArbitrationRecord,
  type Hello,
  type PairFact,
  type ShareReading,
  type ShareView,
} from '../../../src/core/pair/index.ts';
import {
  active,
  becomesPassive,
  claimed,
  hello,
  machineAfter,
  P,
  reading,
  record,
  S,
  serving,
  stamp,
  store,
} from './samples.ts';

const NONE: ShareView = { kind: 'none' };
const sight = (of: ArbitrationRecord): ShareView => ({
  kind: 'record',
  lockId: of.lockId,
  version: of.version,
  record: of,
  isSettled: true,
});
const DAMAGED = { kind: 'damaged', blocks: [], mark: null } as const satisfies ShareReading;
const OLD = { ...claimed, version: version(7) };
const own = store('primary', { recordSeen: claimed });

/** The primary connects to the secondary, and it is the primary's turn. */
const meets = (share: ShareView, theirs: Partial<Hello> = {}): PairFact[] => [
  { type: 'started' },
  {
    type: 'channelUp',
    mine: hello('primary', { share, wasPassive: true }),
    theirs: hello('secondary', theirs),
  },
  { type: 'journalRested', ids: { claimId: serving.claimId, pairId: pairId('new'), lockId: lockId('new') } },
];

/** The primary is ACTIVE with its passive, loses the lock, and finds this when it has it again. */
const finds = (found: ArbitrationRecord | typeof DAMAGED | null, mine = own): PairFact[] => [
  ...meets(sight(record())),
  { type: 'lockTaken', hold: hold(1), reading: reading(record()), store: store('primary') },
  { type: 'portsBound' },
  { type: 'recordWritten', record: claimed },
  { type: 'recordSaved' },
  { type: 'epochOpened', store: own },
  { type: 'joinerNear' },
  { type: 'joinerLevel', stamps: { mine: stamp(5, 105), theirs: stamp(5, 105) } },
  { type: 'lockLost', why: 'the witness was replaced' },
  { type: 'lockTaken', hold: hold(2), reading: found === DAMAGED ? DAMAGED : reading(found), store: mine },
];

const proves = (share: ShareView): PairFact => ({
  type: 'joinerProved',
  proof: { storeId: S, isComplete: true, durable: stamp(5, 105), share },
  store: own,
});

const atWitness = (facts: readonly PairFact[]) => machineAfter('primary', facts, true);

test.each([
  ['no record', null, NONE, 0],
  ['an old record', OLD, sight(OLD), 7],
  ['a damaged record (N14)', DAMAGED, { kind: 'damaged' }, 0],
])(
  'an active server that finds %s asks its passive, and then writes the same record above all it has seen',
  (_, found, theirs, replaces) => {
    expect(atWitness(finds(found)).effects).toEqual([{ type: 'proveJoiner' }]);

    const { version: above, ...draft } = claimed;
    expect(atWitness([...finds(found), proves(theirs)]).effects).toMatchObject([
      { type: 'writeRecord', hold: 2, replaces, above, draft, repairs: found === DAMAGED },
    ]);

    const written = { ...claimed, version: version(11) };
    const { snapshot, effects } = atWitness([
      ...finds(found),
      proves(theirs),
      { type: 'recordWritten', record: written },
    ]);
    expect(stepOf(snapshot)).toBe('ACTIVE.together');
    expect(effects).toContainEqual({ type: 'tellNamed', record: written });
  },
);

test.each<[string, ShareView]>([
  ['still finds the record', sight(claimed)],
  ["can't reach its witness", { kind: 'unreachable' }],
])('if the passive %s, nothing is written, and the active goes on without the lock (N3)', (_, theirs) => {
  const { snapshot, effects, timers } = atWitness([...finds(null), proves(theirs)]);

  expect(effects).toMatchObject([{ type: 'warn', code: 'LS_PAIR_REFILL_WAITS' }]);
  expect([stepOf(snapshot), contextOf(snapshot).hold]).toEqual(['ACTIVE.together', null]);
  expect(timers).toMatchObject([{ type: 'startTimer', fact: { type: 'lockRetryDue' } }]);
});

test.each([NONE, sight(claimed)])('a damaged record stays if the passive finds $kind (N3)', (theirs) => {
  expect(atWitness([...finds(DAMAGED), proves(theirs)]).effects).toMatchObject([
    { code: 'LS_PAIR_REFILL_WAITS' },
  ]);
});

test('on a share, an active server goes on without the lock if a block is damaged, but does not shrink (N14)', () => {
  const { snapshot, timers } = machineAfter('primary', finds(DAMAGED));
  expect([stepOf(snapshot), contextOf(snapshot).hold]).toEqual(['ACTIVE.together', null]);
  expect(timers).toMatchObject([{ type: 'startTimer', fact: { type: 'lockRetryDue' } }]);

  const shrinking = machineAfter('primary', [
    ...finds(DAMAGED),
    { type: 'peerLost', why: 'too slow' },
    { type: 'gatewayAnswered' },
    { type: 'lockTaken', hold: hold(2), reading: DAMAGED, store: own },
  ]);
  expect([stepOf(shrinking.snapshot), shrinking.effects]).toEqual(['ACTIVE.shrinking.pausing', []]);
});

test.each<[string, Partial<Hello> | null, string]>([
  ['is connected', {}, 'bindPorts'],
  ['has the newer store', { store: store('secondary', { stamp: stamp(4, 105) }) }, 'releaseLock'],
  ['is gone', null, 'releaseLock'],
])("a claim with a mark that can't be read, if the peer %s (R4)", (_, theirs, next) => {
  const found = { ...reading(record()), isMarkUnreadable: true } as const;
  const { effects } = machineAfter('primary', [
    ...meets(sight(record()), theirs ?? {}),
    ...(theirs === null ? [{ type: 'channelLost', why: '' } as const] : []),
    { type: 'lockTaken', hold: hold(1), reading: found, store: store('primary') },
  ]);
  expect(effects[0]?.type).toBe(next);
});

test('the passive saves the record that was written again (N3)', () => {
  const written = { ...claimed, version: version(11) };
  const { effects } = machineAfter('secondary', [
    ...becomesPassive(active),
    { type: 'named', record: written },
  ]);
  expect(effects).toContainEqual({ type: 'saveRecordSeen', record: written });
});

test("an active server stops if the record is another pair's, or if it has seen a later claim", () => {
  const later = { ...claimed, version: version(10), claimId: claimId('claim-6') };
  for (const facts of [
    finds({ ...OLD, pairId: pairId('other') }),
    finds(null, store('primary', { recordSeen: later })),
  ])
    expect(stepOf(atWitness(facts).snapshot)).toMatch(/^WAITING/);
});

test('on a share, an active server stops if the record is missing, or an old one of its own claim (N4)', () => {
  for (const found of [null, OLD])
    expect(stepOf(machineAfter('primary', finds(found)).snapshot)).toMatch(/^WAITING/);
  expect(stepOf(machineAfter('primary', finds(claimed)).snapshot)).toBe('ACTIVE.together');
});

test('a server that loses the lock during its claim asks for it again when it becomes active (N11)', () => {
  const claims = finds(null);
  const saved = claims.findIndex(({ type }) => type === 'recordSaved');
  const { snapshot, effects } = atWitness([
    ...claims.slice(0, saved),
    { type: 'lockLost', why: 'the witness was replaced' },
    ...claims.slice(saved, saved + 2),
  ]);

  expect(stepOf(snapshot)).toBe('ACTIVE.catchingUp');
  expect(effects).toContainEqual({ type: 'takeLock', isPatient: false });
});

const AHEAD = stamp(4, 105);
const { report } = hello('secondary');

test.each<[string, Partial<Hello>, string]>([
  ['finds none either', { share: NONE }, 'bindPorts'],
  ['still finds it (N5)', {}, 'releaseLock'],
  ["can't look (N5)", { share: { kind: 'unreachable' } }, 'releaseLock'],
  [
    'has written entries since it looked (N5)',
    { share: NONE, report: { ...report, stamp: AHEAD } },
    'releaseLock',
  ],
  [
    'has the newer store (N6)',
    { share: NONE, store: store('secondary', { stamp: AHEAD }), report: { ...report, stamp: AHEAD } },
    'releaseLock',
  ],
])('a claim without the record, if the peer %s', (_, theirs, next) => {
  const locked: PairFact = {
    type: 'lockTaken',
    hold: hold(1),
    reading: reading(null),
    store: store('primary'),
  };
  expect(atWitness([...meets(NONE, theirs), locked]).effects[0]?.type).toBe(next);
});

test('a peer with a newer store prevents no claim if the newest record does not name it (N6)', () => {
  const mine = store('primary', { recordSeen: record({ version: version(9), inSync: { primary: P } }) });
  const theirs = {
    share: NONE,
    store: store('secondary', { stamp: AHEAD }),
    report: { ...report, stamp: AHEAD },
  };
  const locked: PairFact = { type: 'lockTaken', hold: hold(1), reading: reading(null), store: mine };
  expect(atWitness([...meets(NONE, theirs), locked]).effects[0]?.type).toBe('bindPorts');
});
