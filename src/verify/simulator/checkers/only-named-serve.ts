/**
 * Checks that only a server that the record names becomes active, which is at the first commit of its claim.
 * Clients can connect from then on. For a server that was frozen, its last step before the freeze counts. (Under
 * Consent, a server that froze just after its write may wake up, report ACTIVE, and then find that the record has
 * changed. It has committed nothing and accepted no clients.) Rules Claim, Consent.
 */
import type { ServerCore } from '../../../runtime/server/index.ts';
import type { Checker, CheckerView } from './checker.ts';

export function onlyNamedServe({ pair }: CheckerView): Checker {
  const serving = new Map<string, string>();
  /** The servers that the record named at their last step. */
  const named = new Set<string>();
  const isNamed = ({ me, replication }: ServerCore): boolean => {
    const reading = pair.lockBackend.reading();
    const { storeId } = replication.replica.store.identity;
    return reading.kind === 'record' && reading.record.inSync[me] === storeId;
  };
  return {
    guarantee: 'only a server in the record becomes active',
    onTransition: (server) => {
      if (isNamed(server)) named.add(server.me);
      // A block that is damaged after the claim's write says nothing against the claim.
      else if (pair.lockBackend.reading().kind !== 'damaged') named.delete(server.me);
      return null;
    },
    onCommit: (server) => {
      const { claim } = server.pair.context;
      if (claim === null || serving.get(server.me) === claim.claimId) return null;
      serving.set(server.me, claim.claimId);
      if (isNamed(server) || named.has(server.me)) return null;
      return `the ${server.me} is active in epoch ${claim.epoch} although the record does not name its store`;
    },
  };
}
