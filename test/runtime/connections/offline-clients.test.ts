/**
 * Many clients come and go: the session of an offline client uses the memory of a session, not of a
 * connection.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect, test } from 'vitest';
import { ConnectionHarness, subscribePacket } from '../../support/memory/connection-harness.ts';

setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc') as () => void;
const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test.each([true, false])(
  'nothing is kept of the connection of a client that has gone; its session is kept: %s',
  async (isDurable) => {
    const server = new ConnectionHarness();
    await server.connections.open();
    const come = (clientId: string): WeakRef<object> => {
      const client = server.connected(clientId, { isDurable });
      client.send(subscribePacket(1, '#'));
      server.proposals.commit();
      client.dropConnection();
      return new WeakRef(client);
    };
    const gone = Array.from({ length: 10 }, (_, n) => come(`c${n}`));
    await turn();
    server.proposals.commit();
    // The last objects may still be referenced by their last user.
    server.connected('another');
    // The budget for deliveries forgets them when it recounts.
    await server.clock.runUntil(() => false, 1_000);
    await turn();
    // V8 also keeps objects while it optimises their functions in the background.
    await expect
      .poll(
        () => {
          collect();
          return gone.filter((client) => client.deref() !== undefined);
        },
        { timeout: 10_000 },
      )
      .toEqual([]);
    expect(server.connections.stats().durableSessions).toBe(isDurable ? 10 : 0);
  },
);
