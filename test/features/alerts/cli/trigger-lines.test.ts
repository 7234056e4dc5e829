/** The list of triggers on a screen of 80 columns. */
import { expect, test } from 'vitest';
import { triggerLines, type TriggersListing } from '../../../../src/features/alerts/cli/trigger-lines.ts';

const at = (hour: number, minute = 0): number => new Date(2026, 11, 18, hour, minute).getTime();
const listing = (
  isServing: boolean,
  latest: TriggersListing['triggers'][number]['ways'][number]['latest'],
  owed = 0,
): TriggersListing => ({
  isServing,
  triggers: [
    {
      name: 'down',
      when: 'verdict with word DOWN, for 10 s',
      ways: [{ way: 'script', to: '/etc/lockstep/sms.sh', owed, latest }],
      open: [],
      openCount: 0,
      muted: null,
    },
  ],
});

test('what only one server has told counts, whichever serves', () => {
  const sent = { is: 'sent', at: at(2), why: '', sentAt: at(2) } as const;
  const lost = { is: 'lost', at: at(3), why: 'no route to host', sentAt: null } as const;
  expect(triggerLines({ primary: listing(true, sent), secondary: listing(false, lost) })).toEqual([
    'down: verdict with word DOWN, for 10 s',
    '  script to /etc/lockstep/sms.sh: lost 2026-12-18 03:00:00: no route to host;',
    '    the last one that was delivered was sent 2026-12-18 02:00:00',
  ]);
});

test('a server that does not answer is none to list', () => {
  const waits = { is: 'waits', at: at(4), why: 'x'.repeat(200), sentAt: null } as const;
  const lines = triggerLines({ primary: null, secondary: listing(true, waits, 2) });
  expect(lines[1]).toMatch(/^ {2}script to \S+: 2 waiting since 2026-12-18 04:00:00:/);
  expect(Math.max(...lines.map(({ length }) => length))).toBeLessThanOrEqual(80);
  expect(triggerLines({ primary: { isServing: true, triggers: [] }, secondary: null })).toEqual([
    'the profile has no triggers',
  ]);
});
