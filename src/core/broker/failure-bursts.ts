/** Notices when many messages of a queue use up their failures in a short time. This is no part of the stored state. */
import type { MessageQueue } from './queues/message-queue.ts';

const [BURST_COUNT, BURST_MS] = [5, 60_000];

export class FailureBursts {
  /** `times`: those of the newest dead letters. */
  readonly #byQueue = new WeakMap<
    MessageQueue,
    Readonly<{ times: readonly number[]; burstAt: number | null }>
  >();

  /** `at`: pair time (ms). */
  count(queue: MessageQueue, deadLetters: number, at: number): void {
    const recent = (this.#byQueue.get(queue)?.times ?? []).filter((time) => at - time <= BURST_MS);
    const times = [...recent, ...new Array<number>(Math.min(deadLetters, BURST_COUNT)).fill(at)].slice(
      -BURST_COUNT,
    );
    this.#byQueue.set(queue, { times, burstAt: times.length === BURST_COUNT ? at : this.lastAt(queue) });
  }

  /** Returns null if this process has seen no burst. */
  lastAt(queue: MessageQueue): number | null {
    return this.#byQueue.get(queue)?.burstAt ?? null;
  }
}
