/** Where an archive gets its entries, what it deletes, and how it reads a stream and a moment. Source: docs/internals/archive.md. */
import { describe, expect, test, vi } from 'vitest';
import { storeEntries } from '../../src/archive/entry-stream.ts';
import { isBaseDue, nextDeletion } from '../../src/archive/retention.ts';
import { ByteWriter } from '../../src/base/index.ts';
import { parseBefore } from '../../src/cli/archive/moment.ts';
import { nextStep } from '../../src/core/archive/index.ts';
import { openEntry, sealEntry } from '../../src/core/replication/index.ts';

describe('the next step', () => {
  const [A, B] = [
    { epoch: 1, claimId: 'a', firstSeq: 1 },
    { epoch: 2, claimId: 'b', firstSeq: 50 },
  ];
  const held = { pairId: 'p', position: { last: { epoch: 2, seq: 100 }, chain: 0, epochs: [A, B] } };
  const server = (role: string, journal: object | null = {}, isAvoided = false) => ({
    isAvoided,
    offer: {
      role,
      journal: journal && { pairId: 'p', firstSeq: 1, appliedSeq: 120, epochs: [A, B], ...journal },
    },
  });
  const retired = (journal: object) => {
    const { offer } = server('none', journal);
    return { isAvoided: false, offer: { ...offer, retirement: { end: { isFinal: true } } } };
  };
  const claim = (epoch: number, firstSeq: number) => ({ epoch, claimId: 'c', firstSeq });

  test.each([
    ['prefers the standby', [server('active'), server('standby')], 'standby'],
    ['also if it is a moment behind', [server('active'), server('standby', { appliedSeq: 90 })], 'standby'],
    ['but not if it has brought nothing', [server('active'), server('standby', {}, true)], 'active'],
    ['or has a damaged store', [server('active'), server('standby', null)], 'active'],
    ['or was copied lately', [server('active'), server('standby', { firstSeq: 102 })], 'active'],
    ['follows a takeover', [server('active', { epochs: [A, B, claim(3, 101)] })], 'active'],
    ['takes the rest from a server that waits', [server('none')], 'none'],
    [
      'takes from the standby what the active server has dropped',
      [server('active', { firstSeq: 110 }), server('standby')],
      'standby',
    ],
    [
      'has a gap if both have dropped it',
      [server('active', { firstSeq: 102 }), server('standby', { firstSeq: 102 })],
      'tooOld',
    ],
    [
      'starts a timeline if the history forks',
      [server('active', { epochs: [A, B, claim(3, 100)] })],
      'forked',
    ],
    ['also in an epoch with the same number', [server('active', { epochs: [A, claim(2, 50)] })], 'forked'],
    ['but not for a server that waits', [server('none', { epochs: [A, claim(2, 50)] })], 'wait'],
    ['or one that was frozen', [server('active', { epochs: [A], appliedSeq: 49 }), server('none')], 'active'],
    ['has a gap if a retired server has dropped it', [retired({ firstSeq: 102 })], 'tooOld'],
    ['but not if one that only waits has', [server('none', { firstSeq: 102 })], 'wait'],
    ['stops at another pair', [server('active', { pairId: 'q' })], 'otherPair'],
    ['waits without servers', [], 'wait'],
  ])('%s', (_, servers, expected) => {
    const step = nextStep(held, servers);
    expect(step.from?.offer.role ?? step.cause ?? step.kind).toBe(expected);
  });
});

describe('retention', () => {
  const [PASSED, FAILED] = [{ failure: null }, { failure: 'no' }];
  const base = (seq: number, check: object | null = PASSED) => ({
    path: `b${seq}`,
    seq,
    at: seq,
    bytes: 10,
    check,
  });
  const timeline = (bases: object[], firstSeqs: number[], at = 1_000) => ({
    path: 'timeline',
    facts: { complete: { at } },
    bases,
    indexes: [],
    segments: firstSeqs.map((firstSeq) => ({ path: `s${firstSeq}`, firstSeq, bytes: 10 })),
  });
  const three = (...checks: (object | null)[]) => [
    timeline([base(100, checks[0]), base(200, checks[1]), base(300, checks[2])], [101, 150, 199, 301]),
  ];
  const [roomy, tight] = [1_000, 1].map((sizeMax) => ({ keepMs: 500, sizeMax }));

  test('keeps the base backup that the oldest wanted moment needs', () => {
    expect(nextDeletion(three(), roomy, 699)).toBeNull();
    expect(nextDeletion(three(), roomy, 700)).toEqual({
      paths: ['b100.check', 'b100', 's101', 's150'],
      until: 200,
      isEarly: false,
    });
  });

  test('size wins over age, but the newest one that has passed stays', () => {
    expect(nextDeletion(three(), tight, 400)).toMatchObject({ until: 200, isEarly: true });
    expect(nextDeletion(three(PASSED, FAILED, null), tight, 9_000)).toBeNull();
    expect(nextDeletion(three(FAILED, FAILED, null), tight, 9_000)).toBeNull();
  });

  test('deletes an ended timeline as a whole, and what a crash has left', () => {
    const ended = timeline([base(10)], [11], 90);
    expect(nextDeletion([ended, ...three()], roomy, 589)).toBeNull();
    expect(nextDeletion([ended, ...three()], roomy, 590).paths).toContain('timeline');
    expect(nextDeletion([timeline([base(200)], [101, 150, 199])], roomy, 0).paths).toEqual(['s101', 's150']);
  });

  test('a base backup is due each day, an hour after a failure, and after a tenth of the size', () => {
    const limits = { keepMs: 1e10, sizeMax: 300 };
    const isDue = (check: object | null, hours: number, firstSeqs = [1]) =>
      isBaseDue(timeline([base(0, check)], firstSeqs, hours * 3_600_000), limits);
    expect([isDue(PASSED, 24), isDue(FAILED, 1), isDue(PASSED, 0, [1, 2, 3])]).toEqual([true, true, true]);
    expect([isDue(PASSED, 23), isDue(FAILED, 0.9), isDue(null, 99)]).toEqual([false, false, false]);
  });
});

describe('a stream', () => {
  const entries = [1, 70_000, 3].map((size, n) => {
    const writer = new ByteWriter();
    openEntry(writer);
    return sealEntry(writer.raw(Buffer.alloc(size)), {
      kind: 'batch',
      epoch: 1,
      seq: n + 1,
      committed: 0,
      before: 0,
    });
  });
  const all = Buffer.concat(entries.map(({ bytes }) => bytes));
  async function* inPieces(bytes: Buffer, size: number) {
    for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
    throw new Error('the connection was reset');
  }

  test.each([7, 41, 100_000])(
    'in pieces of %i bytes gives its whole entries, also if it breaks off',
    async (size) => {
      const seqs: number[] = [];
      await storeEntries(
        inPieces(all.subarray(0, -1), size),
        async (some) => void seqs.push(...some.map(({ seq }) => seq)),
        vi.fn(),
      );
      expect(seqs).toEqual([1, 2]);
    },
  );

  test('ends at a write that fails', async () => {
    const [write, stop] = [vi.fn(() => Promise.reject(new Error('full'))), vi.fn()];
    await expect(storeEntries(inPieces(all, 50), write, stop)).rejects.toThrow('full');
    expect([write.mock.calls.length, stop.mock.calls.length]).toEqual([1, 1]);
  });
});

describe('a moment', () => {
  test.each([
    ['2027-01-05 14:03:07.25 +01:00', '2027-01-05T13:03:07.250Z'],
    ['2027-01-05T14:03Z', '2027-01-05T14:03:00.000Z'],
    [' 2027-01-05  9:03:07,5 UTC-5 ', '2027-01-05T14:03:07.500Z'],
    ['2027-01-05 14:03 +0530', '2027-01-05T08:33:00.000Z'],
  ])('%s is %s', (typed, expected) => {
    expect(new Date(parseBefore(typed).time).toISOString()).toBe(expected);
  });

  test('is an entry if it is a number, and in local time without a zone', () => {
    expect(parseBefore('90211')).toEqual({ entry: 90_211 });
    expect(parseBefore('2027-01-05')).toEqual({ time: new Date(2027, 0, 5).getTime() });
    expect(new Date(parseBefore('9:03').time).toTimeString()).toMatch(/^09:03:00/);
  });

  test.each(['05.01.2027', '1/5/2027', '2027-02-30', '2027-01-05 25:00', '', 'UTC', '-5'])(
    '%j is refused',
    (typed) => {
      expect(() => parseBefore(typed)).toThrow('Use a time');
    },
  );
});
