/** Polls the standby: how much space it has for forwards, and whether it could take them over. */
import type { Cancel, Clock } from '../../../base/index.ts';
import type { PeerRpc } from '../../../ports/index.ts';
import type { ForwardAdmin, StandbyForwardsReport } from '../runtime/index.ts';
import type { PairDriver } from '../../../runtime/pair/index.ts';

const SUBJECT = 'forwards';
/** Interval between requests: normally, and while the queues are longer than `LONG_BYTES`. */
const [POLL_MS, POLL_MS_MIN] = [10_000, 1_000] as const;
const LONG_BYTES = 1024 * 1024;

export type StandbyPollDeps = Readonly<{
  pair: Pick<PairDriver, 'state'>;
  rpc: Pick<PeerRpc, 'handle' | 'request'>;
  forwards: Pick<ForwardAdmin, 'list' | 'standbyReport' | 'setStandbyReport'>;
  /** Returns why this server could not take over forwards, by their names. */
  unreachable: () => StandbyForwardsReport['unreachable'];
  clock: Clock;
}>;

/** Must be called before the pair starts. Returns the function that ends it. */
export function pollStandbyForwards({ pair, rpc, forwards, unreachable, clock }: StandbyPollDeps): Cancel {
  // A server that is catching up does not delay publishers, so its disk is no reason to drop messages.
  rpc.handle(SUBJECT, () =>
    Promise.resolve(pair.state === 'PASSIVE' ? forwards.standbyReport(unreachable()) : null),
  );
  let polledAt = -Infinity;
  let isStopped = false;
  const poll = async (): Promise<void> => {
    const statuses = pair.state === 'ACTIVE' ? forwards.list() : [];
    if (statuses.length === 0) return forwards.setStandbyReport(null);
    if (clock.now() - polledAt < POLL_MS && statuses.every(({ waitingBytes }) => waitingBytes < LONG_BYTES))
      return;
    polledAt = clock.now();
    const response = await rpc.request(SUBJECT, {});
    // From `standbyReport` of the other server.
    if (response.kind === 'answered')
      forwards.setStandbyReport(response.value as StandbyForwardsReport | null);
  };
  const schedule = (): Cancel =>
    clock.after(POLL_MS_MIN, () => {
      void poll().then(() => {
        if (!isStopped) timer = schedule();
      });
    });
  let timer = schedule();
  return () => {
    isStopped = true;
    timer();
  };
}
