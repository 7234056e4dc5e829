/**
 * In a protected pair, both servers are in the record, so either server may continue alone when the other is lost.
 * Source: PROTOCOL.md §2 Grow, Consent, Resume; §3 (PASSIVE).
 */
import { otherServer, SERVERS } from '../../../base/index.ts';
import { sameSession } from '../../../core/pair/index.ts';
import type { Machines } from '../world/machines.ts';
import { lastRecord } from '../world/share.ts';
import type { World } from '../world/world.ts';

/** This involves both servers, so checking one of them is enough. */
export const protectedPair = {
  statement: 'an active server and its standby are both in the record',
  broken: (world: World, machines: Machines): string | null => {
    for (const me of SERVERS) {
      const [active, passive] = [world[me], world[otherServer(me)]];
      if (machines.stepName(active.machine) !== 'ACTIVE.together') continue;
      if (machines.stepName(passive.machine) !== 'PASSIVE.following') continue;
      const { sender } = active.replication;
      if (!sameSession(sender?.session ?? null, passive.replication.joiner?.session ?? null)) continue;
      const inSync = lastRecord(world.share)?.inSync ?? {};
      if (inSync[me] !== active.store.storeId || inSync[otherServer(me)] !== passive.store.storeId)
        return `the ${me} is ACTIVE and its peer is PASSIVE, but the record names ${Object.keys(inSync).join(' and ')} only`;
    }
    return null;
  },
};
