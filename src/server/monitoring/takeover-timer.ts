/**
 * Times each takeover by this server, and records it with its cause. It measures how long no server was active, and
 * remembers how many clients there were.
 */
import type { ServerName } from '../../base/index.ts';
import {
  takeoverKind,
  lastTakeoverCause,
  switchoverReason,
  type TakeoverCause,
  type EventPayload,
  type RecordedEvents,
} from '../../core/events/index.ts';
import { withLockLabels, serves, type LockLocation } from '../../core/pair/index.ts';
import type { PairDriver } from '../../runtime/pair/index.ts';
import type { ServerStatus } from '../../reports/index.ts';

type LastTakeover = NonNullable<ServerStatus['lastTakeover']>;
type Pair = Pick<
  PairDriver,
  | 'state'
  | 'takesClients'
  | 'peerState'
  | 'peerTakesClients'
  | 'peerHeardAt'
  | 'peerClients'
  | 'peerHandovers'
> &
  Readonly<{
    context: Pick<PairDriver['context'], 'lastReport' | 'claim' | 'confirmed'>;
    arbitration: Pick<PairDriver['arbitration'], 'shareView' | 'isLetIn'>;
  }>;
type Reason = Readonly<{ cause: TakeoverCause; why: string }>;

export type TakeoverTimerDeps = Readonly<{
  server: ServerName;
  site?: LockLocation;
  /** Reads the latest events of both servers. */
  events: () => Promise<RecordedEvents>;
  emit: (event: EventPayload, at: number) => void;
}>;

const FAILURE: Reason = { cause: 'failure', why: '' };

export class TakeoverTimer {
  readonly #deps: TakeoverTimerDeps;
  readonly #counts = { failover: 0, switchover: 0 };
  #wasPeerActive = false;
  /** As it was when the other server was last active. */
  #peerHandovers = 0;
  /**
   * When the other server was last known to be active (wall clock); null if this server has taken over since, or
   * never knew.
   */
  #leftAt: number | null = null;
  #last: LastTakeover | null = null;
  /**
   * Why the other server is no longer active. `active`: it still is. `unseen`: the record names it as the holder,
   * but this process has not seen it active. Null if it was not the last active server.
   */
  #reason: Reason | 'active' | 'unseen' | null = null;

  constructor(deps: TakeoverTimerDeps) {
    this.#deps = deps;
  }

  /** Null if this server is not active, or if it did not take over from the other one. */
  get last(): LastTakeover | null {
    return this.#last;
  }

  /** The takeovers since this process started. */
  get counts(): Readonly<Record<'failover' | 'switchover', number>> {
    return this.#counts;
  }

  /** Must be called after each step of the pair. */
  update(pair: Pair, now: number): void {
    this.#measure(pair, now);
    if (!pair.takesClients) return this.#updatePeer(pair);
    const reason = this.#reason;
    this.#reason = null;
    if (reason === null) return;
    const { claim, confirmed } = pair.context;
    const forced = confirmed?.forced.find(({ epoch }) => epoch === claim?.epoch);
    if (forced !== undefined) this.#record({ cause: 'force-active', why: forced.why }, now);
    else if (reason === 'unseen') void this.#recordFromLog(pair, now);
    else this.#record(reason === 'active' ? FAILURE : reason, now);
  }

  #updatePeer({ state, peerState, peerHandovers, context: { lastReport }, arbitration }: Pair): void {
    const { shareView: share, isLetIn } = arbitration;
    const isStopped = lastReport?.present === 'STOPPED';
    const reason = this.#reason;
    if (peerState !== 'DEAD' && serves(peerState)) {
      this.#reason = 'active';
      this.#peerHandovers = peerHandovers;
    } else if (reason === 'active' || peerHandovers > this.#peerHandovers) {
      const why = withLockLabels(this.#deps.site, lastReport?.why ?? '');
      const hasHandedOver = peerHandovers > this.#peerHandovers;
      this.#peerHandovers = peerHandovers;
      if (isStopped) this.#reason = { cause: 'stop', why };
      else if (peerState === 'DEAD') this.#reason = FAILURE;
      else if (hasHandedOver) this.#reason = { cause: 'switchover', why: switchoverReason(why) ?? why };
      else this.#reason = { ...FAILURE, why };
    } else if (reason === null) {
      if (!serves(state) && share.kind === 'record' && share.record.holder !== this.#deps.server)
        this.#reason = 'unseen';
    } else if (reason !== 'unseen' && reason.cause === 'switchover' && peerState === 'DEAD' && !isStopped)
      this.#reason = FAILURE;
    // The other server has continued alone, and has left its note on the share when it stopped (rule Stop).
    if (isLetIn && !serves(state) && (this.#reason === 'unseen' || this.#reason === FAILURE))
      this.#reason = { cause: 'stop', why: '' };
  }

  async #recordFromLog(pair: Pair, at: number): Promise<void> {
    const events = await this.#deps.events().catch(() => ({ events: [] }));
    // The event file may be closed by now.
    if (pair.state !== 'STOPPED')
      this.#record({ cause: lastTakeoverCause(events, this.#deps.server), why: '' }, at);
  }

  #record({ cause, why }: Reason, at: number): void {
    const kind = takeoverKind(cause);
    this.#counts[kind] += 1;
    this.#deps.emit({ type: 'takeover', fields: { kind, cause, why } }, at);
  }

  #measure(pair: Pair, now: number): void {
    const { peerState, takesClients } = pair;
    const isPeerActive = peerState !== 'DEAD' && (pair.peerTakesClients ?? serves(peerState));
    if (isPeerActive) this.#leftAt = null;
    // A failed server stopped responding before this one noticed.
    else if (this.#wasPeerActive) this.#leftAt = peerState === 'DEAD' ? (pair.peerHeardAt ?? now) : now;
    this.#wasPeerActive = isPeerActive;
    if (!takesClients) this.#last = null;
    else if (this.#leftAt !== null) {
      const unservedMs = Math.max(0, now - this.#leftAt);
      this.#last = { at: now, unservedMs, clientsBefore: pair.peerClients };
      this.#leftAt = null;
    }
  }
}
