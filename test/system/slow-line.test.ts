/**
 * A real pair on a slow line with a round trip of 50 ms. Source: PROTOCOL.md §2 Progress, §5.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { Backlog, isRoot, MIB, slowPair, watchStates } from '../support/processes/slow-pair.ts';

/** `largest`: the largest permitted message. At 2 Mbit/s, 16 MiB take longer than `timing.ackDelayMax`. */
const CASES = [
  { mbits: 20, timeouts: 'short', store: 3, largest: 4 },
  { mbits: 2, timeouts: 'default', store: 4, largest: 4 },
  { mbits: 2, timeouts: 'short', store: 3, largest: 1 },
  { mbits: 2, timeouts: 'default', store: 3, largest: 16, shrinks: true },
  { mbits: 20, timeouts: 'default', store: 30, largest: 32 },
  { mbits: 20, timeouts: 'short', store: 30, largest: 32 },
  { mbits: 100, timeouts: 'default', store: 100, largest: 32 },
  { mbits: 100, timeouts: 'short', store: 100, largest: 32 },
] as const;

for (const { mbits, timeouts, store, largest, ...more } of CASES)
  test.runIf(isRoot)(
    `at ${mbits} Mbit/s with ${timeouts} timeouts, a pair synchronises ${store} MiB, carries a message of ${largest} MiB and fails over`,
    async () => {
      const { pair } = await slowPair({ mbits, timeouts, sets: [`mqtt.packetSizeMax=${largest} MiB`] });
      const backlog = await Backlog.start(pair, 'full');
      await backlog.add(store * 16, MIB / 16);
      const syncMs = await backlog.synchronise((store * MIB) / (mbits * 125));
      expect(pair.server('secondary').states()).toEqual(['WAITING', 'PASSIVE_SYNC', 'PASSIVE']);

      const expectSteady = watchStates(pair);
      const messageMs = await backlog.add(1, largest * MIB - 100);
      if ('shrinks' in more) {
        await pair.waitForState('secondary', 'PASSIVE_SYNC');
        await pair.waitUntilProtected(150_000);
        expect(pair.server('secondary').states().join()).not.toMatch(/ACTIVE|STANDALONE/);
      } else {
        await backlog.add(1, 0);
        expectSteady();
      }
      const { pauses } = await pair.client('secondary').post('/doctor', { isQuick: true });
      const pauseMs = pauses?.secondary?.longestMs.heartbeat;
      console.log(`Synchronisation: ${syncMs} ms. Message: ${messageMs} ms. Longest pause: ${pauseMs} ms.`);
      await backlog.expectAfterFailover();
    },
  );
