/**
 * Checks that forwards make progress: once the faults have ended, every message that the destination accepts leaves
 * its queue in bounded time, even behind bad messages or a blocked topic. Source: docs/features/forwards.md.
 */
import type { ForwardBacklog, SimForward } from '../forwards/sim-forward.ts';
import type { Checker, InvariantViolation, CheckerView } from './checker.ts';

/** This many bad messages in a row may hold up the good ones for this long. */
const RUN = { messages: 100, ms: 60_000 };
/** The longest pause between two attempts, with its jitter. */
const BACKOFF_MS = 75_000;
/** Timeouts until a batch of any size has shrunk to one message. */
const HALVINGS = 11;
/** Failures of one message after which other topics pass it. */
const ATTEMPTS = 3;
/** Average time for each good message. The slowest destination needs 40 ms. */
const MESSAGE_MS = 500;

export function forwardProgress({ pair, forwards }: Pick<CheckerView, 'pair' | 'forwards'>): Checker {
  const monitors = forwards.map((forward) => new ProgressMonitor(forward));
  return {
    guarantee: 'a forward delivers every message that the destination accepts, in bounded time',
    onForwardPoll: (faultsEndedAt) => {
      const broker = pair.active?.broker;
      if (broker === undefined) return null;
      const violations = monitors.map((monitor) =>
        monitor.check(monitor.forward.backlogIn(broker), pair.clock.now(), faultsEndedAt),
      );
      return violations.find((violation) => violation !== null) ?? null;
    },
  };
}

/** The time in which good messages are queued without interruption. The numbers are the highest so far. */
type Wait = { readonly since: number; movedAt: number; good: number; runs: number; longestRun: number };

class ProgressMonitor {
  readonly forward: SimForward;
  #wait: Wait | null = null;
  #good: readonly number[] = [];

  constructor(forward: SimForward) {
    this.forward = forward;
  }

  check({ good, badRuns }: ForwardBacklog, now: number, faultsEndedAt: number): InvariantViolation {
    const { name, plan } = this.forward;
    const queued = new Set(good);
    const hasMoved = this.#good.some((number) => !queued.has(number));
    this.#good = good;
    if (good.length === 0) return (this.#wait = null);
    const wait = (this.#wait ??= { since: now, movedAt: now, good: 0, runs: 0, longestRun: 0 });
    if (hasMoved) wait.movedAt = now;
    wait.good = Math.max(wait.good, good.length);
    wait.runs = Math.max(wait.runs, badRuns.length);
    wait.longestRun = Math.max(wait.longestRun, ...badRuns);

    // The last fault may have left a request without an answer, followed by the longest pause.
    const recoveredAt = faultsEndedAt + plan.settings.ackTimeout + BACKOFF_MS;
    const holdUpMs = this.#holdUpMs(wait);
    const state = `${good.length} good messages wait in ${name}, with up to ${wait.longestRun} bad ones in a row`;
    if (now > Math.max(wait.movedAt, recoveredAt) + holdUpMs)
      return `${state}, and none has left for ${Math.round(now - wait.movedAt)} ms`;
    if (now > Math.max(wait.since, recoveredAt) + holdUpMs * (wait.runs + 1) + wait.good * MESSAGE_MS)
      return `${state}, after ${Math.round(now - wait.since)} ms`;
    return null;
  }

  /** Returns the longest time for which no good message may leave. */
  #holdUpMs({ good, longestRun }: Wait): number {
    const { plan, destination } = this.forward;
    const { ackTimeout } = plan.settings;
    const runMs =
      longestRun <= RUN.messages ? RUN.ms : Math.ceil(longestRun / RUN.messages) * (RUN.ms + BACKOFF_MS);
    if (destination.blocked !== null)
      return runMs + HALVINGS * ackTimeout + ATTEMPTS * (ackTimeout + BACKOFF_MS);
    const batchMs =
      'msPerMessage' in plan.endpointSettings ? plan.endpointSettings.msPerMessage * (good + longestRun) : 0;
    return runMs + (batchMs > ackTimeout ? HALVINGS * ackTimeout : 0);
  }
}
