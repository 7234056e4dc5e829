/**
 * Checks that the state contains only committed entries: no server applies an entry before one of them has
 * committed it. Source: PROTOCOL.md §1 (state).
 */
import { serves } from '../../../core/pair/index.ts';
import type { Checker } from './checker.ts';

export function onlyCommittedApplied(): Checker {
  let committed = 0;
  return {
    guarantee: 'a state holds only what is committed',
    onCommit: (_server, stamp) => {
      committed = Math.max(committed, stamp.seq);
      return null;
    },
    onTransition: (server) => {
      const { appliedSeq } = server.replication.replica;
      // A claim applies the whole journal before it reports the commit. The journal counts as committed from then on.
      // A server that meets damage while it applies an entry also reports that commit only after its transition.
      const hasDiverged = serves(server.pair.state) && server.broker.damage.divergences > 0;
      if (appliedSeq <= committed || hasDiverged || /(?:opening|stalled)$/.test(server.pair.step))
        return null;
      return `the ${server.me} has applied entry ${appliedSeq}, but only ${committed} are committed`;
    },
  };
}
