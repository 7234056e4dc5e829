/**
 * Message expiry for queues that nobody reads: sweeps them, so that expired messages don't take the space of new ones.
 * It reads a limited amount at a time, and remembers for each range of a queue when its first message expires. Other
 * messages are checked for expiry when they are due for delivery (see `Message.hasExpired`).
 */
import type { Cancel } from '../../base/index.ts';
import { isDeadLetterQueue, type MessageQueue } from '../../core/broker/index.ts';
import type { BrokerPlugin, ConnectionContext } from '../connections/index.ts';

/** The interval between two sweeps, and between the steps of one. */
const [SWEEP_MS, STEP_MS] = [1_000, 50] as const;
const STEP = { messages: 1_000, bytes: 1024 * 1024 } as const;

/** The numbers from `from` to before `to`. `dueAt`: pair time (ms) at which to read them again. */
type Range = { from: number; to: number; dueAt: number };
/** `through`: messages from this number on are in no range yet. */
type SweepProgress = { through: number; ranges: Range[] };

export type SweptQueue = Readonly<{ queue: MessageQueue; expire: (numbers: readonly number[]) => void }>;
type SweepDeps = Pick<ConnectionContext, 'clock' | 'pairClock' | 'isThrottling'>;

export class MessageExpirySweep implements BrokerPlugin {
  readonly #deps: SweepDeps;
  readonly #queues: () => readonly SweptQueue[];
  #progress = new WeakMap<MessageQueue, SweepProgress>();
  #cancel: Cancel = () => undefined;
  #steps = 0;

  constructor(deps: SweepDeps, queues: () => readonly SweptQueue[]) {
    this.#deps = deps;
    this.#queues = queues;
  }

  begin(): void {
    this.#cancel = this.#deps.clock.after(SWEEP_MS, () => this.#step());
  }

  end(): void {
    this.#cancel();
    this.#progress = new WeakMap();
  }

  #step(): void {
    const queues = this.#deps.isThrottling() ? [] : this.#queues();
    const budget = { ...STEP };
    // Each step starts with another queue, so that a long one does not hold up the others.
    const first = (this.#steps += 1) % queues.length;
    const isComplete = [...queues.slice(first), ...queues.slice(0, first)].every((one) =>
      this.#sweep(one, budget),
    );
    this.#cancel = this.#deps.clock.after(isComplete ? SWEEP_MS : STEP_MS, () => this.#step());
  }

  /** Returns false if nothing is left of the step. */
  #sweep({ queue, expire }: SweptQueue, budget: Record<keyof typeof STEP, number>): boolean {
    const now = this.#deps.pairClock.now();
    const ranges = this.#rangesOf(queue);
    const expired: number[] = [];
    const isSpent = (): boolean => budget.messages <= 0 || budget.bytes <= 0;
    for (const [n, range] of ranges.entries()) {
      if (range.dueAt > now) continue;
      if (isSpent()) break;
      range.dueAt = Infinity;
      for (const { number, message } of queue.since(range.from)) {
        if (number >= range.to) break;
        if (isSpent()) {
          ranges.splice(n + 1, 0, { from: number, to: range.to, dueAt: 0 });
          range.to = number;
          break;
        }
        budget.messages -= 1;
        budget.bytes -= message.bytes;
        if (message.hasExpired(now)) expired.push(number);
        // An expired message stays if a reader has it.
        range.dueAt = Math.min(range.dueAt, Math.max(message.expiresAt ?? Infinity, now + SWEEP_MS));
      }
    }
    if (expired.length > 0) expire(expired);
    return !isSpent();
  }

  /** Adds a range for new messages, removes those that are not needed, and joins short ones. */
  #rangesOf(queue: MessageQueue): Range[] {
    const progress = this.#progress.get(queue) ?? { through: 0, ranges: [] };
    this.#progress.set(queue, progress);
    const oldest = progress.ranges.length === 0 ? 0 : (queue.from(0)?.number ?? queue.next);
    const ranges: Range[] = [];
    for (const range of progress.ranges) {
      const last = ranges.at(-1);
      if (range.to <= oldest || range.dueAt === Infinity) continue;
      if (last === undefined || range.dueAt === 0 || range.to - last.from > STEP.messages) ranges.push(range);
      else Object.assign(last, { to: range.to, dueAt: Math.min(last.dueAt, range.dueAt) });
    }
    if (queue.expiringThrough > progress.through)
      ranges.push({ from: progress.through, to: queue.expiringThrough, dueAt: 0 });
    progress.through = queue.expiringThrough;
    return (progress.ranges = ranges);
  }
}

/** Returns the sweep for the queues that clients read. Dead letters don't expire. */
export const createExpirySweep = (context: ConnectionContext): MessageExpirySweep =>
  new MessageExpirySweep(context, () =>
    context.broker.queues
      .all()
      .filter(
        ({ name, settings, queue }) =>
          queue.length > 0 && settings.readers === 'clients' && !isDeadLetterQueue(name),
      )
      .map(({ name, queue }) => ({
        queue,
        expire: (numbers) => {
          context.broker.groupDispatch.expire(name, numbers);
          context.deliverReady();
        },
      })),
  );
