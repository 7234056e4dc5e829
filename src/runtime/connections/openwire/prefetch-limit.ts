/**
 * Applies a queue's `prefetchMax` to an OpenWire consumer, without ever stopping it. The client reports the messages that its
 * program has taken only at half of its own prefetch, whatever it is told. So a program that acknowledges more messages at a
 * time than the limit needs one of two things:
 *
 * - A client that is told a prefetch of 0 sends a pull whenever `receive` finds no message. But it then also puts a gap into its
 *   buffer for each message that has expired, and a listener stops at each gap. So only a client that pulls stays at 0.
 * - A listener that waits for more can't be told from one that is slow. Its limit doubles after pauses that double too.
 *
 * Source: docs/reference/queues.md, "Highest prefetch".
 */
import type { Cancel, Clock } from '../../../base/index.ts';
import { ACK, type CommandOf } from '../../../core/openwire/index.ts';

const FIRST_PULL_MS = 200;
/** The shortest silence before the limit is raised: at first, after an acknowledgement, and if the client pulls. */
const SILENCE_MS = { first: 5_000, acknowledged: 30_000, pulling: 600_000 } as const;
/** A message with less time left may have expired when it arrives. */
const ARRIVAL_MS = 1_000;
/** Individual acknowledgements that follow each other so closely are those of one batch. */
const BATCH_GAP_MS = 100;

/**
 * `asked`: the client is told 0, and gets no message until it pulls or is told the limit. Telling a listener later would
 * acknowledge the message that it is processing. `replayed`: an earlier connection has decided, and the first pull may be a
 * repeat. `undecided`: a further pull shows that it is still at 0. `told`: it knows the limit, and does not pull.
 */
type State = 'asked' | 'replayed' | 'undecided' | 'pulling' | 'told';

type Deps = Readonly<{
  clock: Clock;
  tell: (prefetch: number) => void;
  /** True if nothing but this limit keeps a queued message from the consumer. */
  holdsBack: () => boolean;
  onRaised: () => void;
}>;

export class PrefetchLimit {
  readonly #max: number;
  readonly #deps: Deps;
  #state: State = 'replayed';
  /** The most messages that the program has acknowledged together. */
  #batch = 0;
  /** The limit until the next acknowledgement; 0 unless it is raised. */
  #raised = 0;
  #highest = 0;
  #run = { count: 0, at: -Infinity };
  #silenceMs: number = SILENCE_MS.first;
  #activeAt = 0;
  #cancel: Cancel | null = null;

  constructor(max: number, deps: Deps) {
    this.#max = max;
    this.#deps = deps;
  }

  /** The number of unreported messages that the consumer may have now. */
  get size(): number {
    return this.#state === 'asked' ? 0 : Math.max(this.#max, this.#batch, this.#raised);
  }

  /** Call this for a consumer that has had no message yet. */
  ask(): void {
    this.#state = 'asked';
    this.#deps.tell(0);
    this.#cancel = this.#deps.clock.after(FIRST_PULL_MS, () => {
      this.#cancel = null;
      this.#tellLimit();
      this.#deps.onRaised();
    });
  }

  onPull(): void {
    if (this.#state === 'asked') this.stop();
    if (this.#state !== 'told') this.#state = this.#state === 'replayed' ? 'undecided' : 'pulling';
  }

  /** Call this before each message is sent. `leftMs`: the time until it expires. */
  onSending(leftMs: number): void {
    // At a gap, `receive` would return null.
    if (leftMs < ARRIVAL_MS && this.#state === 'pulling') this.#tellLimit();
    this.#onActive();
  }

  onAck({ ackType, count, transactionId }: CommandOf<'MessageAck'>): void {
    this.#onActive();
    if (ackType !== ACK.standard && ackType !== ACK.individual && ackType !== ACK.delivered) return;
    const [run, at] = [this.#run, this.#activeAt];
    const goesOn = ackType === ACK.individual && transactionId === null && at - run.at < BATCH_GAP_MS;
    this.#run = { count: count + (goesOn ? run.count : 0), at };
    const batch = Math.min(this.#run.count, this.#highest);
    // A program that did not need the further messages is slow, so its pause stays as long as it has become.
    const wasNeeded = batch > Math.max(this.#max, this.#batch);
    this.#silenceMs = Math.max(wasNeeded ? 0 : this.#silenceMs, SILENCE_MS.acknowledged);
    this.#batch = Math.max(this.#batch, batch);
    this.#raised = 0;
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = null;
  }

  #tellLimit(): void {
    this.#state = 'told';
    this.#deps.tell(this.#max);
  }

  #onActive(): void {
    this.#activeAt = this.#deps.clock.now();
    this.#cancel ??= this.#deps.clock.after(SILENCE_MS.first, this.#check);
  }

  readonly #check = (): void => {
    const { clock, holdsBack, onRaised } = this.#deps;
    const now = clock.now();
    const dueAt =
      this.#activeAt + Math.max(this.#silenceMs, this.#state === 'pulling' ? SILENCE_MS.pulling : 0);
    this.#cancel = clock.after(
      now < dueAt ? Math.min(dueAt - now, SILENCE_MS.first) : SILENCE_MS.first,
      this.#check,
    );
    if (now < dueAt || !holdsBack()) return;
    this.#raised = 2 * this.size;
    this.#highest = Math.max(this.#highest, this.#raised);
    this.#silenceMs *= 2;
    this.#activeAt = now;
    onRaised();
  };
}
