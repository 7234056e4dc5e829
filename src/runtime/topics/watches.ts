/**
 * Watches: operators see copies of the messages that match a filter, as they are published. A watch is no subscriber,
 * so routing doesn't know it. Each has a small buffer, which its reader empties by long polling. When the buffer is
 * full, messages are only counted. Watches exist only on the active server.
 */
import { shownAddress, type Cancel } from '../../base/index.ts';
import {
  FilterTree,
  isInternalAddress,
  queueAddress,
  type Message,
  type MessageContent,
} from '../../core/broker/index.ts';
import type { BrokerPlugin, ConnectionContext } from '../connections/index.ts';
import type { MessageView } from '../../reports/index.ts';
import { refusal, topicErrors, type TopicRefusal } from './errors.ts';
import { filterRefusal } from './topic-refusals.ts';

export const WATCH_LIMITS = {
  watches: 8,
  /** The size of a buffer. */
  messages: 500,
  bytes: 1024 ** 2,
  /** Minimum time between two answers. With the size of the buffer, it limits the work that a watch causes. */
  intervalMs: 250,
  /** A reader gets an answer after this time, even without messages. */
  waitMs: 2_000,
  /** A watch ends if it is not read for this long. */
  idleMs: 10_000,
} as const;

/** `dropped`: number of messages that followed these, and had no space in the buffer. */
type Batch = Readonly<{ kind: 'done'; messages: readonly MessageView[]; dropped: number }>;

type Watch = {
  readonly filter: string;
  /** Copies a message. */
  readonly viewOf: (content: MessageContent) => MessageView;
  messages: MessageView[];
  bytes: number;
  dropped: number;
  answeredAt: number;
  /** The request that waits for messages. */
  reader: ((batch: Batch | TopicRefusal) => void) | null;
  /** Answers the reader or, without one, ends the watch. */
  cancelTimer: Cancel;
};

const ended = (): TopicRefusal =>
  refusal('LS_WATCH_ENDED', topicErrors.LS_WATCH_ENDED(WATCH_LIMITS.idleMs / 1000));

export class Watches implements BrokerPlugin {
  readonly inQuarantine = 'runs';
  readonly #context: Pick<ConnectionContext, 'broker' | 'clock' | 'pairClock' | 'random'>;
  readonly #byId = new Map<string, Watch>();
  readonly #filters = new FilterTree<Watch, null>();

  constructor(context: Pick<ConnectionContext, 'broker' | 'clock' | 'pairClock' | 'random'>) {
    this.#context = context;
  }

  /** Only for the active server. */
  start(filter: string, viewOf: Watch['viewOf']): Readonly<{ kind: 'done'; id: string }> | TopicRefusal {
    const refused = filterRefusal(filter);
    if (refused !== null) return refused;
    const { watches, idleMs } = WATCH_LIMITS;
    if (this.#byId.size >= watches)
      return refusal('LS_WATCH_LIMIT', topicErrors.LS_WATCH_LIMIT(watches, idleMs / 1000));
    const { broker, clock, random } = this.#context;
    const id = random.id();
    const cancelTimer = clock.after(idleMs, () => this.stop(id));
    const watch = {
      filter,
      viewOf,
      messages: [],
      bytes: 0,
      dropped: 0,
      answeredAt: -Infinity,
      reader: null,
      cancelTimer,
    };
    this.#byId.set(id, watch);
    this.#filters.set(filter, watch, null);
    broker.observe((message, queues) => this.#onMessage(message, queues));
    return { kind: 'done', id };
  }

  /** Waits for messages, and removes them from the buffer. A request that is still waiting gets none. */
  read(id: string): Promise<Batch | TopicRefusal> {
    const watch = this.#byId.get(id);
    if (watch === undefined) return Promise.resolve(ended());
    watch.reader?.({ kind: 'done', messages: [], dropped: 0 });
    return new Promise((resolve) => {
      watch.reader = (batch) => {
        watch.reader = null;
        watch.cancelTimer();
        if (batch.kind === 'done')
          watch.cancelTimer = this.#context.clock.after(WATCH_LIMITS.idleMs, () => this.stop(id));
        resolve(batch);
      };
      this.#scheduleAnswer(watch);
    });
  }

  /** Safe to repeat. */
  stop(id: string): void {
    const watch = this.#byId.get(id);
    if (watch === undefined) return;
    this.#byId.delete(id);
    this.#filters.delete(watch.filter, watch);
    if (this.#byId.size === 0) this.#context.broker.observe(null);
    watch.cancelTimer();
    watch.reader?.(ended());
  }

  end(): void {
    for (const id of this.#byId.keys()) this.stop(id);
  }

  /** The watch of a queue also gets the messages that the queue collects from other topics. */
  #onMessage(message: Message, queues: readonly string[]): void {
    if (isInternalAddress(message.address)) return;
    const matched = new Set<Watch>();
    for (const address of [shownAddress(message.address), ...queues.map(queueAddress)])
      this.#filters.match(address, (watch) => void matched.add(watch));
    for (const watch of matched) {
      if (watch.messages.length >= WATCH_LIMITS.messages || watch.bytes >= WATCH_LIMITS.bytes) {
        watch.dropped += 1;
        continue;
      }
      const view = watch.viewOf({ ...message.content, arrivedAt: this.#context.pairClock.now() });
      watch.messages.push(view);
      watch.bytes += message.address.length + view.payload.length + message.properties.length;
      if (watch.messages.length === 1 && watch.reader !== null) this.#scheduleAnswer(watch);
    }
  }

  #scheduleAnswer(watch: Watch): void {
    const { clock } = this.#context;
    const { intervalMs, waitMs } = WATCH_LIMITS;
    watch.cancelTimer();
    const ms =
      watch.messages.length === 0 ? waitMs : Math.max(0, watch.answeredAt + intervalMs - clock.now());
    watch.cancelTimer = clock.after(ms, () => {
      const { messages, dropped } = watch;
      Object.assign(watch, { messages: [], bytes: 0, dropped: 0, answeredAt: clock.now() });
      watch.reader?.({ kind: 'done', messages, dropped });
    });
  }
}
