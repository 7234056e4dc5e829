/**
 * If any clause is left out, the exploration finds a run that fails. The rounds with all clauses are in
 * test/system/exploration.test.ts. Source: PROTOCOL.md §2, §3; REASONS.md.
 *
 * @module-tag slow
 */
import { expect, test, vi } from 'vitest';
import {
  Explorer,
  noBounds,
  transcript,
  checkLiveness,
  type Bounds,
  type Clause,
  type ExplorerSettings,
  type Violation,
} from '../../../src/verify/explorer/index.ts';

const STATES_MAX = 300_000;

// Each takes seconds of CPU time, and test machines are often busy.
vi.setConfig({ testTimeout: 120_000 });

const setting = (
  where: `${ExplorerSettings['start']}, ${ExplorerSettings['lock']}`,
  bounds: Partial<Bounds>,
  without: readonly Clause[] = [],
): ExplorerSettings => {
  const [start, lock] = where.split(', ') as [ExplorerSettings['start'], ExplorerSettings['lock']];
  return {
    start,
    lock,
    copies: 'whole',
    bounds: { ...noBounds, rewrites: Infinity, ...bounds },
    without: new Set(without),
  };
};

const violationIn = (of: ExplorerSettings): Violation | null =>
  new Explorer(of).explore({ statesMax: STATES_MAX }).violation;

const ALONE = 'a server that is not in the record never serves and commits alone';
const HOLDS = 'a store that may claim holds everything acknowledged';
const APPLIED = 'nothing is applied that was not committed';
const CUT = 'nothing applied is ever cut';

/** A clause, the runs without it, and what then fails. */
const LEFT_OUT: [string, ExplorerSettings, string][] = [
  [
    'the second look (rule Write 3)',
    setting('protected, lying', { claims: 1, cuts: 1 }, ['secondLook']),
    ALONE,
  ],
  ['the last look (rule Write 5)', setting('protected, lying', { claims: 2, cuts: 1 }, ['lastLook']), ALONE],
  [
    'what was attempted in the required set (rule Ack)',
    setting('new, exclusive', { claims: 2, keeperFaults: 1, operations: 1 }, ['union']),
    HOLDS,
  ],
  [
    'what was attempted at a witness in the required set (rule Ack)',
    setting('new, witness', { claims: 2, keeperFaults: 1, operations: 1 }, ['union']),
    HOLDS,
  ],
  [
    'the look whether the record names the store (rule Claim)',
    setting('protected, lying', { claims: 2, cuts: 1 }, ['inSyncCheck']),
    ALONE,
  ],
  [
    'the record read under the lock, and the looks that make up for it (rule Claim)',
    setting('protected, exclusive', { claims: 2, cuts: 1, keeperFaults: 1 }, [
      'readUnderLock',
      'secondLook',
      'lastLook',
    ]),
    ALONE,
  ],
  [
    'the word of the peer that it holds the journal (rule Consent)',
    setting('protected, exclusive', { claims: 2, switchovers: 1 }, ['untilPeerHolds']),
    HOLDS,
  ],
  [
    'the look whether the record names the peer that is kept (rule Consent)',
    setting('new, exclusive', { claims: 2, crashes: 1, operations: 1 }, ['namedPeer']),
    HOLDS,
  ],
  [
    'the word of the passive what it holds (rule Resume)',
    setting('protected, exclusive', { claims: 2, cuts: 1, operations: 1 }, ['saysAnew']),
    HOLDS,
  ],
  [
    'the clocks that run between two sessions (rule Progress)',
    setting('protected, exclusive', { claims: 1, cuts: 1, delays: 1 }, ['clocksOutliveSession']),
    'a standby that was too slow gets no session until the shrink is written',
  ],
  [
    'the full synchronisation of a store that has the id of the serving one (rule Grow)',
    setting('cloned, exclusive', { claims: 2, crashes: 1, operations: 1 }, ['cloneReplaced']),
    HOLDS,
  ],
  [
    'the shrink before a damaged store is replaced (rule Repair)',
    setting('protected, exclusive', { claims: 2, damages: 1 }, ['shrinkBeforeRepair']),
    'an active server and its standby are both in the record',
  ],
  [
    'a whole store as the source of a repair (rule Repair)',
    setting('protected, exclusive', { claims: 1, damages: 2 }, ['wholeSource']),
    CUT,
  ],
  [
    'the session looked at, and frames that end with their connection (rule Fence)',
    setting('new, exclusive', { claims: 2, crashes: 1, operations: 1 }, ['sessionCheck', 'connectionEnds']),
    CUT,
  ],
  [
    'the version for which the note of a stopped server counts (rule Stop)',
    setting('protected, exclusive', { claims: 3, stops: 2, operations: 1 }, ['stopNoteVersion']),
    HOLDS,
  ],
  [
    'the tail cut before the commit index is obeyed (rule Tail)',
    setting('protected, exclusive', { claims: 2, crashes: 1, operations: 2 }, ['alignment']),
    APPLIED,
  ],
];

/** The runs without these clauses take longest to find. */
const LARGE: readonly Clause[] = ['readUnderLock', 'stopNoteVersion', 'alignment', 'sessionCheck'];

for (const [clause, of, sentence] of LEFT_OUT)
  test(
    `without ${clause} a run breaks, and it is told move by move`,
    { tags: LARGE.some((one) => of.without.has(one)) ? ['long'] : [] },
    () => {
      const violation = violationIn(of);

      expect(violation?.statement).toBe(sentence);
      const lines = violation === null ? [] : transcript(violation);
      expect(lines.length).toBeGreaterThan(10);
      expect(lines.join('\n')).toMatch(/(channelUp|channelLost|handedOver|joinFailed): .* → /);
    },
  );

test('the record read before the lock is caught by the looks of rule Write alone (Claim, Write)', () => {
  const bounds = { claims: 2, cuts: 1 };
  expect(violationIn(setting('protected, exclusive', bounds, ['readUnderLock']))).toBeNull();
});

test('a state that changed between hello and meeting, told to nobody, leaves both waiting for ever (§3)', () => {
  const explorer = new Explorer(
    setting('protected, exclusive', { claims: 3, cuts: 1 }, ['lateReport']),
    true,
  );
  expect(explorer.explore({ statesMax: STATES_MAX }).violation).toBeNull();

  expect(checkLiveness(explorer).violation?.statement).toBe(
    'from every world ACTIVE with PASSIVE can be reached once faults stop',
  );
});
