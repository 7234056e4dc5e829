/**
 * Checks that both stores are equal at the end: they have the same durable state, and nothing is pending. Source:
 * PROTOCOL.md §1 (state).
 */
import type { Checker, CheckerView } from './checker.ts';

export function equalStores({ pair }: CheckerView): Checker {
  return {
    guarantee: 'both stores are equal in the end',
    onEnd: () => {
      const [one, other] = [pair.primary.server, pair.secondary.server];
      if (one === null || other === null) return 'a server is gone';
      const [a, b] = [one.replication.replica, other.replication.replica];
      if (a.appliedSeq !== b.appliedSeq)
        return `the primary has applied ${a.appliedSeq} entries, the secondary ${b.appliedSeq}`;
      const [mine, theirs] = [one.broker.digest(), other.broker.digest()];
      return mine === theirs ? null : `the states differ: ${mine} and ${theirs}`;
    },
  };
}
