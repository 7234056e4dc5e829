/**
 * Checks that at most one server can acknowledge alone: the two are never both active with required sets that leave
 * out the other server. Rule Ack.
 */
import { SERVERS } from '../../../base/index.ts';
import { requiredSet, serves, type StoreId } from '../../../core/pair/index.ts';
import type { ServerCore } from '../../../runtime/server/index.ts';
import type { Checker, CheckerView } from './checker.ts';

export function oneAcknowledges({ pair }: Pick<CheckerView, 'pair'>): Checker {
  return {
    guarantee: 'at most one server can acknowledge alone',
    onTransition: () => {
      const alone = SERVERS.filter((name) => acknowledgesAlone(pair.machines[name].server));
      return alone.length < 2 ? null : 'both servers could acknowledge without the other';
    },
  };
}

function acknowledgesAlone(server: ServerCore | null): boolean {
  if (server === null || !serves(server.pair.state)) return false;
  const { confirmed, attempted } = server.pair.context;
  if (confirmed === null) return false;
  const required: ReadonlySet<StoreId> = requiredSet(confirmed.inSync, attempted);
  const own = server.replication.replica.store.identity.storeId;
  return required.size === 1 && required.has(own);
}
