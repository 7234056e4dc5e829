/**
 * Limits the prefetch of a new consumer, in a queue whose last consumer took a single message. Many programs open a
 * consumer for each message, and would otherwise be sent a thousand each time. Other queues start with the whole prefetch,
 * because a loop of `receiveNoWait` would end at the first gap.
 *
 * The limit ends when the client reports a second message. It also grows with time, because a client may report nothing until
 * it is full. Each step takes twice as long as the earlier consumers needed for their message.
 */
import type { Cancel, Clock } from '../../../base/index.ts';

const FIRST_SIZE = 8;
const GROWTH = 4;
const STEP_MS_MIN = 15;
/** One such consumer may have hung. Longer work counts from the second in a row. */
const FIRST_WORK_MS_MAX = 1_000;
/** The part of a long time that is left after a quicker consumer. */
const DECAY = 0.9;
const TIMER_MS_MAX = 2 ** 31 - 1;

/** The queues whose last consumer has taken a single message, with the time (ms) that such consumers need for it. */
export type SinglyRead = WeakMap<object, number>;

type Deps = Readonly<{ clock: Clock; singlyRead: SinglyRead; prefetch: () => number; onGrown: () => void }>;

export class PrefetchWindow {
  readonly #deps: Deps;
  readonly #queue: object | null;
  readonly #stepMs: number;
  #size: number;
  #firstSentAt: number | null = null;
  #sent = 0;
  #cancel: Cancel | null = null;

  /** `queue`: null if the consumer always gets its whole prefetch. */
  constructor(queue: object | null, deps: Deps) {
    const workMs = queue === null ? undefined : deps.singlyRead.get(queue);
    this.#deps = deps;
    this.#queue = queue;
    this.#size = workMs === undefined ? Infinity : FIRST_SIZE;
    this.#stepMs = Math.min(Math.max(Math.ceil(2 * (workMs ?? 0)), STEP_MS_MIN), TIMER_MS_MAX);
  }

  /** The part of the client's prefetch that may be used now. */
  get size(): number {
    return Math.min(this.#deps.prefetch(), this.#size);
  }

  /** Call this for each message. */
  onSent(): void {
    if ((this.#sent += 1) > 1) return;
    this.#firstSentAt = this.#deps.clock.now();
    this.#growLater();
  }

  /** `taken`: the number of messages that the client has reported so far. */
  onReported(taken: number): void {
    if (taken < 2 || this.#size === Infinity) return;
    this.#size = Infinity;
    this.stop();
  }

  /** Call this when the program closes the consumer. `taken`: the number of messages that it has got. */
  onClosed(taken: number): void {
    const { clock, singlyRead } = this.#deps;
    if (this.#queue === null || this.#firstSentAt === null || taken === 0) return;
    if (taken > 1) return void singlyRead.delete(this.#queue);
    // One that was sent no second message may have been idle all the time.
    const workMs = this.#sent > 1 ? clock.now() - this.#firstSentAt : 0;
    const earlier = singlyRead.get(this.#queue);
    singlyRead.set(
      this.#queue,
      earlier === undefined ? Math.min(workMs, FIRST_WORK_MS_MAX) : Math.max(workMs, DECAY * earlier),
    );
  }

  stop(): void {
    this.#cancel?.();
  }

  #growLater(): void {
    const { clock, prefetch, onGrown } = this.#deps;
    if (this.#size >= prefetch()) this.#size = Infinity;
    else
      this.#cancel = clock.after(this.#stepMs, () => {
        this.#size *= GROWTH;
        this.#growLater();
        onGrown();
      });
  }
}
