/** A record that is missing or old: who writes it again, and who claims. Source: PROTOCOL.md §2 Refill, None; REASONS.md N1 to N6. */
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
const finds = (found: ArbitrationRecord | null, mine = own): PairFact[] => [
  ...meets(sight(record())),
  { type: 'lockTaken', hold: hold(1), reading: reading(record()), store: store('primary') },
  { type: 'portsBound' },
  { type: 'recordWritten', record: claimed },
  { type: 'recordSaved' },
  { type: 'epochOpened', store: own },
  { type: 'joinerNear' },
  { type: 'joinerLevel', stamps: { mine: stamp(5, 105), theirs: stamp(5, 105) } },
  { type: 'lockLost', why: 'the witness was replaced' },
  { type: 'lockTaken', hold: hold(2), reading: reading(found), store: mine },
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
])(
  'an active server that finds %s asks its passive, and then writes the same record above all it has seen',
  (_, found, theirs, replaces) => {
    expect(atWitness(finds(found)).effects).toEqual([{ type: 'proveJoiner' }]);

    const { version: above, ...draft } = claimed;
    expect(atWitness([...finds(found), proves(theirs)]).effects).toMatchObject([
      { type: 'writeRecord', hold: 2, replaces, above, draft },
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
