/**
 * An active server can commit alone only if the record names its store. Source: PROTOCOL.md, in one breath; §2
 * Claim.
 */
import { lastRecord } from '../world/share.ts';
import { commitsAlone } from './commits-alone.ts';
import type { Invariant } from './invariant.ts';

export const activeServerInRecord: Invariant = {
  statement: 'a server that is not in the record never serves and commits alone',
  broken: ({ me, own, share }) => {
    if (!commitsAlone(own)) return null;
    return lastRecord(share)?.inSync[me] === own.store.storeId
      ? null
      : `the ${me} commits alone, but the record does not name its store`;
  },
};
