/** What the active server reports about its takeover. Source: src/server/monitoring/takeover-timer.ts. */
import { expect, test } from 'vitest';
import { TakeoverTimer } from '../../../src/server/monitoring/takeover-timer.ts';

const newWatch = (): TakeoverTimer =>
  new TakeoverTimer({ server: 'secondary', events: async () => ({ events: [] }), emit: () => undefined });

const standby = {
  state: 'PASSIVE',
  context: { lastReport: null, claim: null, confirmed: null },
  arbitration: { shareView: { kind: 'none' }, isLetIn: false },
  takesClients: false,
  peerState: 'ACTIVE',
  peerTakesClients: true,
  peerHeardAt: 1_000,
  peerClients: 412,
} as const;
const failed = { ...standby, peerState: 'DEAD', peerTakesClients: null } as const;

test('after a failure, the time counts from when the other server was last heard', () => {
  const watch = newWatch();
  watch.update(standby, 1_000);
  watch.update(failed, 4_000);
  expect(watch.last).toBeNull();
  watch.update({ ...failed, takesClients: true }, 4_100);
  watch.update({ ...failed, takesClients: true }, 9_000);
  expect(watch.last).toEqual({ at: 4_100, unservedMs: 3_100, clientsBefore: 412 });
  // The other server is back and has taken over.
  watch.update(standby, 20_000);
  expect(watch.last).toBeNull();
});

test('after a switchover, it counts from when the other server stopped accepting clients', () => {
  const watch = newWatch();
  watch.update(standby, 1_000);
  watch.update({ ...standby, peerTakesClients: false, peerState: 'WAITING' }, 2_000);
  watch.update({ ...standby, peerTakesClients: false, peerState: 'PASSIVE', takesClients: true }, 2_046);
  expect(watch.last).toMatchObject({ unservedMs: 46 });
});

test('a server that has taken over from nobody says nothing, nor does one whose peer came back in time', () => {
  const watch = newWatch();
  watch.update({ ...failed, takesClients: true }, 1_000);
  expect(watch.last).toBeNull();
  watch.update(standby, 2_000);
  watch.update(failed, 5_000);
  watch.update(standby, 6_000);
  watch.update({ ...standby, peerTakesClients: false }, 9_000);
  watch.update({ ...standby, peerTakesClients: false, takesClients: true }, 9_050);
  expect(watch.last).toMatchObject({ unservedMs: 50 });
});
