/** The messages that were sent on an AMQP link and have not left the queue yet, and how many more may follow. */
import type { QueuedMessage } from '../../../../core/broker/index.ts';
import type { ForwardLinkDeps } from '../forward-link.ts';

/** A larger message is sent alone. */
const IN_FLIGHT_BYTES_MAX = 4 * 1024 * 1024;
/** A large message gets more time for its outcome, for lines that carry at least this many bytes per millisecond. */
const BYTES_PER_MS_MIN = 10;
const DOUBLINGS_MAX = 6;
/** For this long after a refusal, a queue is likely to be full again. */
const NEARLY_FULL_MS = 5_000;

export class UnsettledTransfers {
  readonly #link: ForwardLinkDeps;
  readonly #inFlightMax: number;
  readonly #onSettled: () => void;
  /** Those without an outcome, with the time at which they were sent. */
  readonly #sentAt = new Map<QueuedMessage, number>();
  #bytes = 0;
  #oldestSince = 0;
  /** It starts at one and rises with each acceptance, so that few messages are repeated after a failure. */
  #window = 1;
  #growsFrom = 0;
  #accepted: number[] = [];
  /** The accepted messages that the other server would still send again. */
  #uncommitted = 0;
  #acceptedBytes = 0;

  constructor(link: ForwardLinkDeps, inFlightMax: number, onSettled: () => void) {
    this.#link = link;
    this.#inFlightMax = inFlightMax;
    this.#onSettled = onSettled;
  }

  /** Number of messages without an outcome. */
  get size(): number {
    return this.#sentAt.size;
  }

  get oldest(): QueuedMessage | null {
    return this.#sentAt.keys().next().value ?? null;
  }

  /** How long the broker has kept the oldest message waiting. */
  get waitedMs(): number {
    const at = this.#sentAt.values().next().value;
    return at === undefined ? 0 : this.#link.clock.now() - Math.max(at, this.#oldestSince);
  }

  /** The time doubles with each earlier timeout: the line may be slower, or a full broker may withhold its outcome. */
  isOverdue(timeouts: number): boolean {
    const ms = this.#link.target.forward.ackTimeout + (this.oldest?.message.bytes ?? 0) / BYTES_PER_MS_MIN;
    return this.waitedMs > ms * 2 ** Math.min(timeouts, DOUBLINGS_MAX);
  }

  hasSpaceFor({ message }: QueuedMessage): boolean {
    const { size } = this;
    if (size >= this.#window || size + this.#uncommitted >= this.#inFlightMax) return false;
    return size === 0 || this.#bytes + message.bytes <= IN_FLIGHT_BYTES_MAX;
  }

  add(queued: QueuedMessage): void {
    this.#sentAt.set(queued, this.#link.clock.now());
    this.#bytes += queued.message.bytes;
  }

  remove(queued: QueuedMessage, isAccepted: boolean): void {
    const now = this.#link.clock.now();
    if (queued === this.oldest) this.#oldestSince = now;
    this.#sentAt.delete(queued);
    this.#bytes -= queued.message.bytes;
    if (!isAccepted) return;
    this.#accepted.push(queued.number);
    this.#acceptedBytes += queued.message.bytes;
    this.#uncommitted += 1;
    if (now >= this.#growsFrom) this.#window += 1;
  }

  /** `mayReorder`: the broker may take a message behind one that it refuses, so they go one at a time for a while. */
  slowDown(mayReorder: boolean): void {
    this.#window = 1;
    if (mayReorder) this.#growsFrom = this.#link.clock.now() + NEARLY_FULL_MS;
  }

  /** Proposes to remove the accepted messages from the queue. Returns false if that must wait. */
  settleAccepted(): boolean {
    const { reader, propose, proposeLater, isHoldingBack } = this.#link;
    const numbers = this.#accepted;
    if (numbers.length === 0) return true;
    if (isHoldingBack()) return false;
    // An entry of its own is worth its cost only if it frees a good part of the window.
    const isUrgent =
      this.#uncommitted > this.#inFlightMax / 8 || this.#acceptedBytes > IN_FLIGHT_BYTES_MAX / 8;
    this.#accepted = [];
    if (isUrgent) this.#acceptedBytes = 0;
    (isUrgent ? propose : proposeLater)({ type: 'settle', clientId: reader.clientId, numbers }, () => {
      this.#uncommitted -= numbers.length;
      this.#onSettled();
    });
    return true;
  }
}
