/** Checks rule Formats: when a pair takes the step to the current format, and that both stores record it first. */
import { otherServer, SERVERS, type ServerName } from '../../../base/index.ts';
import { covers, CURRENT_FORMATS } from '../../../core/pair/index.ts';
import type { ServerCore } from '../../../runtime/server/index.ts';
import type { Checker, CheckerView } from './checker.ts';

export function formatsFollowRule({ pair, upgrade }: CheckerView): Checker {
  const hasRecorded = (name: ServerName): boolean => {
    const { disk } = pair.machines[name];
    return disk.current !== null && covers(disk.contentOf(disk.current).uses, CURRENT_FORMATS);
  };
  /** The last entry of each process that can't have a new operation. */
  const lastOldSeq = new WeakMap<ServerCore, number>();
  const whyEarly = (server: ServerCore): string | null => {
    const { formats, lastSeq } = server.replication;
    if (formats.isCurrent && !lastOldSeq.has(server)) lastOldSeq.set(server, lastSeq);
    return upgrade?.step === 'forbidden' && hasRecorded(server.me)
      ? `the store of the ${server.me} has the current format, although the pair must be able to go back`
      : null;
  };
  return {
    guarantee: 'a pair changes its format only when both servers can follow',
    onTransition: whyEarly,
    onCommit: (server, { seq }) => {
      const other = otherServer(server.me);
      const mayBeNew = seq > (lastOldSeq.get(server) ?? Infinity);
      // The standby may have lost its store while its answer was on the way.
      const hasStandby =
        server.pair.upgradePeer?.role === 'standby' && pair.machines[other].disk.current !== null;
      return mayBeNew && hasStandby && !hasRecorded(other)
        ? `entry ${seq} may have new operations, but the store of the ${other} does not say so`
        : whyEarly(server);
    },
    onEnd: () =>
      (upgrade?.step ?? 'allowed') === 'allowed' && !SERVERS.every(hasRecorded)
        ? 'the pair has not reached the current format by itself'
        : null,
  };
}
