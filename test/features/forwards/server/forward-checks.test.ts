/** What `lockstep doctor` finds out about forwards. Source: docs/operate/doctor.md. */
import { expect, test } from 'vitest';
import type { Profile } from '../../../../src/profile/index.ts';
import { checkForwardReachability } from '../../../../src/features/forwards/server/forward-checks.ts';

const forward = (change: object): Profile['forwards'] => ({
  cloud: {
    ...{ to: ['mqtts://a', 'mqtts://b'], passwordFile: '', certificateFile: '', keyFile: '', caFile: '' },
    http: { headersFile: '' },
    ...change,
  } as unknown as Profile['forwards'][string], // The checks use no other fields.
});

test('an address out of reach is something to think about, although another one works', async () => {
  const checkReachable = async ({ address }: { address: string }) =>
    address === 'mqtts://b' ? { why: 'b:8883 refuses connections' } : null;
  expect(await checkForwardReachability(forward({}), checkReachable)).toMatchObject([
    { gravity: 'think', text: expect.stringMatching(/^Forward cloud: b:8883 refuses connections\. /) },
  ]);
  expect(await checkForwardReachability(forward({ to: ['mqtts://a'] }), checkReachable)).toMatchObject([
    { gravity: 'fine' },
  ]);
  expect(await checkForwardReachability({}, checkReachable)).toEqual([]);
});

const CLOSED = { why: 'it refuses connections', isPortClosed: true } as const;

test.each([
  [[null, CLOSED], ['fine']],
  [[null, { why: 'it is not responding' }], ['think']],
  [
    [CLOSED, CLOSED],
    ['think', 'think'],
  ],
])('only the standby of another pair may refuse connections: %j', async (answers, gravities) => {
  const to = ['amqps://a', 'amqps://b'];
  const found = await checkForwardReachability(
    forward({ to }),
    async ({ address }) => answers[to.indexOf(address)] ?? null,
  );
  expect(found.map(({ gravity }) => gravity)).toEqual(gravities);
});
