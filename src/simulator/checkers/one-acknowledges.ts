/**
 * Checks that at most one server can acknowledge alone: the two are never both active with required sets that leave
 * out the other server. Rule Ack.
 */
import { requiredSet, serves, type StoreId } from '../../core/pair/index.ts';
import { SERVERS } from '../pair/sim-pair.ts';
import type { Server } from '../../runtime/server/index.ts';
import type { Checker, Sight } from './checker.ts';

export function oneAcknowledges({ pair }: Sight): Checker {
  return {
    promise: 'at most one server can acknowledge alone',
    stepped: () => {
      const alone = SERVERS.filter((name) => needsNobody(pair.machines[name].server));
      return alone.length < 2 ? null : 'both servers could acknowledge without the other';
    },
  };
}

function needsNobody(server: Server | null): boolean {
  if (server === null || !serves(server.pair.state)) return false;
  const { confirmed, attempted } = server.pair.memory;
  if (confirmed === null) return false;
  const required: ReadonlySet<StoreId> = requiredSet(confirmed.inSync, attempted);
  const own = server.replication.replica.store.identity.storeId;
  return required.size === 1 && required.has(own);
}
