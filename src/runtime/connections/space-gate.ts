/**
 * The gate for whatever needs space in a queue: sends and commits of all protocols, what forwards bring, and due delayed messages.
 * A sender asks before it proposes, so that a refused attempt writes nothing. Then it refuses, or waits here with its
 * first message. The broker checks again when it applies the entry, because others may have taken the space meanwhile.
 */
import {
  shownAddress,
  ThrottledWarnings,
  turnsOf,
  type Cancel,
  type Clock,
  type Log,
  type SlicedWork,
} from '../../base/index.ts';
import {
  NO_SENDER,
  queueAddress,
  type Broker,
  type MessageContent,
  type Rejection,
  type SpaceRequest,
} from '../../core/broker/index.ts';
import { kindOfAddress } from '../../core/translation/index.ts';
import type { WaitingProducer } from '../../reports/index.ts';
import { connectionErrors } from './errors.ts';
import type { PendingProposals } from './pending-proposals.ts';

/** A shorter wait is flow control at work. */
const TOLERATED_MS = 5_000;
/** After a round in which nobody found space, the gate pauses in proportion to its work. */
const PAUSE = { stepsPerMs: 20, msMax: 250 } as const;

export interface Waiter {
  readonly clientId: string | null;
  /** There may be space now. It stays at the gate until it calls `leave`. */
  retry(): void;
  /** Its time is over, and it has left the gate. */
  giveUp?(): void;
}

export type SpaceGateDeps = Readonly<{
  broker: Broker;
  clock: Clock;
  log: Log;
  pending: Pick<PendingProposals, 'count' | 'removals' | 'propose'>;
  /** Returns true while nobody may try. `wake` is called afterwards. */
  isClosed: () => boolean;
}>;

type Wait = {
  address: string | null;
  until: number;
  readonly since: number;
  cancelDeadline: Cancel | null;
  /** Null until it waits for a queue. */
  cancelWarning: Cancel | null;
  hasLasted: boolean;
};

export class SpaceGate {
  readonly #deps: SpaceGateDeps;
  readonly #warnings: ThrottledWarnings;
  /** In the order of their arrival. */
  readonly #waits = new Map<Waiter, Wait>();
  /** `busy`: with a round, or the pause after it. `woken`: the same, and another round must follow. */
  #state: 'idle' | 'busy' | 'woken' = 'idle';

  constructor(deps: SpaceGateDeps) {
    this.#deps = deps;
    this.#warnings = new ThrottledWarnings(deps.clock, deps.log);
  }

  /** The producers that have waited for a queue for long, the longest first. */
  get lasting(): WaitingProducer[] {
    return [...this.#waits].flatMap(([{ clientId }, { address, since, hasLasted }]) =>
      hasLasted && address !== null
        ? { clientId: clientId ?? '', address, queue: queueAt(address), since }
        : [],
    );
  }

  /** Returns null if the work may be proposed. Space that proposed acknowledgements will make counts as free. */
  whyFull(request: SpaceRequest): Rejection | null {
    return this.#deps.broker.submissions.whyFull(request, this.#deps.pending.removals);
  }

  /** The same for the operation `publish`. */
  isFullFor(content: MessageContent, from: string | null = null): boolean {
    return (
      content.qos > 0 &&
      this.whyFull({ sender: NO_SENDER, sends: [{ content, duplicateId: null }], from }) !== null
    );
  }

  /**
   * `address`: that of the full queue; null for a disk, if no message waits yet, and for a forward, which reports its own wait.
   * `until`: when it gives up, on this process's clock. A further call changes these, and the waiter keeps its place.
   */
  wait(waiter: Waiter, address: string | null, until = Infinity): void {
    const { clock } = this.#deps;
    const wait = this.#waits.get(waiter) ?? this.#enter(waiter);
    wait.address = address && shownAddress(address);
    if (address !== null) wait.cancelWarning ??= clock.after(TOLERATED_MS, () => this.#warn(waiter, wait));
    if (until === wait.until) return;
    wait.until = until;
    wait.cancelDeadline?.();
    wait.cancelDeadline =
      until === Infinity
        ? null
        : clock.after(Math.max(Math.ceil(until - clock.now()), 0), () => this.#timeOut(waiter));
  }

  /** Can be repeated. */
  leave(waiter: Waiter): void {
    const wait = this.#waits.size === 0 ? undefined : this.#waits.get(waiter);
    if (wait === undefined) return;
    wait.cancelDeadline?.();
    wait.cancelWarning?.();
    this.#waits.delete(waiter);
  }

  /** Call this when there may be more space, or the client of a waiter may have left. */
  wake(): void {
    if (this.#waits.size === 0) return;
    if (this.#state !== 'idle') return void (this.#state = 'woken');
    this.#state = 'busy';
    const turns = turnsOf(this.#deps.clock);
    turns.background.later(() => turns.start(this.#round()));
  }

  /** Call this when the server is no longer active. */
  clear(): void {
    for (const waiter of [...this.#waits.keys()]) this.leave(waiter);
    this.#state = 'idle';
  }

  #enter(waiter: Waiter): Wait {
    const since = this.#deps.clock.wall();
    const wait = {
      address: null,
      until: Infinity,
      since,
      cancelDeadline: null,
      cancelWarning: null,
      hasLasted: false,
    };
    this.#waits.set(waiter, wait);
    return wait;
  }

  /** Lets all waiters try. Of those for one address, only one proposes, because the others would count on the same space. */
  *#round(): SlicedWork<void> {
    const { clock, pending, isClosed } = this.#deps;
    const turns = turnsOf(clock);
    const taken = new Set<string | null>();
    let steps = 0;
    for (const [waiter, { address }] of [...this.#waits]) {
      yield 1;
      if (!this.#waits.has(waiter) || (address !== null && taken.has(address))) continue;
      if (isClosed()) break;
      const before = { proposals: pending.count, steps: turns.steps };
      waiter.retry();
      steps += 1 + turns.steps - before.steps;
      if (pending.count > before.proposals) taken.add(address);
    }
    const pauseMs = Math.min(Math.floor(steps / PAUSE.stepsPerMs), PAUSE.msMax);
    if (taken.size > 0 && this.#waits.size > 0 && !isClosed()) {
      this.#state = 'woken';
      pending.propose({ type: 'barrier' }, this.#endRound);
    } else clock.after(pauseMs, this.#endRound);
  }

  readonly #endRound = (): void => {
    const isWoken = this.#state === 'woken';
    this.#state = 'idle';
    if (isWoken) this.wake();
  };

  #timeOut(waiter: Waiter): void {
    this.leave(waiter);
    waiter.giveUp?.();
  }

  #warn({ clientId }: Waiter, wait: Wait): void {
    const { address } = wait;
    wait.hasLasted = true;
    if (address === null) return;
    const text = connectionErrors.LS_QUEUE_PRODUCER_WAITS(clientId ?? '', queueAt(address), address);
    this.#warnings.warn('LS_QUEUE_PRODUCER_WAITS', text);
  }
}

const queueAt = (address: string): string | null =>
  kindOfAddress(address) === 'queue' ? address.slice(queueAddress('').length) : null;
