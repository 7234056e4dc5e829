/** Moves, copies or deletes the messages that a search finds, one batch at a time. */
import type { MessageContent, Op } from '../../../core/broker/index.ts';
import {
  batchLimit,
  BatchTarget,
  entering,
  leaving,
  sizeOf,
  stepsToRead,
  type Obstacle,
  type TaskHost,
} from './batch.ts';
import type { MessageSearch } from './message-search.ts';
import type { MessageTally } from './message-tally.ts';

/** `to`: the name of a declared queue, or of its dead letters. `includesHeld`: also those that a consumer holds. */
export type ChangeAction = Readonly<
  { type: 'move' | 'copy'; to: string } | { type: 'delete'; includesHeld?: true }
>;

/** `content`: null if it is deleted. */
type Chosen = Readonly<{ number: number; content: MessageContent | null }>;

export const HELD_NUMBERS_MAX = 100;

export class MessageChange {
  readonly search: MessageSearch;
  /** Number of messages whose change is committed. */
  messages = 0;
  /** Number of messages that stay because a consumer has them, and the first of these. */
  held = 0;
  readonly heldNumbers: number[] = [];
  obstacle: Obstacle | null = null;
  /** The work is done for all lower numbers. */
  next: number;
  readonly #host: TaskHost;
  readonly #action: ChangeAction;
  readonly #tally: MessageTally | undefined;

  constructor(host: TaskHost, action: ChangeAction, search: MessageSearch, tally?: MessageTally) {
    this.#tally = tally;
    this.#host = host;
    this.#action = action;
    this.search = search;
    this.next = search.next;
  }

  get isDone(): boolean {
    return this.search.isDone || this.obstacle !== null;
  }

  get heldReport(): Readonly<{ held?: number; heldNumbers?: readonly number[] }> {
    return this.held === 0 ? {} : { held: this.held, heldNumbers: this.heldNumbers };
  }

  /** Commits at most one batch. Wait for it before the next call. */
  async step(): Promise<void> {
    const [host, { search }] = [this.#host, this];
    const batch = await this.#collect();
    const taken: number[] = [];
    let { next } = search;
    const decide = (): readonly Op[] => {
      const { ops, stoppedAt } = this.#decide(batch, taken);
      next = stoppedAt ?? next;
      return ops;
    };
    if (!host.isActive() || (batch.length > 0 && !(await host.commit(decide)))) {
      this.obstacle = 'interrupted';
      return;
    }
    this.next = next;
    this.messages += taken.length;
    if (this.#action.type !== 'delete' || taken.length === 0 || !host.isActive()) return;
    host.drops.countPurged(search.name, taken.length);
    // Both servers have the new total before the operator has the result.
    if (this.isDone) await host.commit(() => []);
  }

  async #collect(): Promise<readonly Chosen[]> {
    const [{ context }, action, { search }] = [this.#host, this.#action, this];
    const batch: Chosen[] = [];
    const count = batchLimit(context.clock);
    await search.scan((queued) => {
      const { number } = queued;
      const content =
        action.type === 'delete'
          ? null
          : entering(context, action.to, leaving(search.name, queued.message.content));
      const steps = stepsToRead(number, batch.at(-1)?.number);
      batch.push({ number, content });
      return count(steps, content === null ? 0 : sizeOf(content) + content.address.length);
    });
    return batch;
  }

  /** Adds the numbers of the messages that the operations change to `taken`. */
  #decide(batch: readonly Chosen[], taken: number[]): Readonly<{ ops: Op[]; stoppedAt: number | null }> {
    const [{ context }, action, { name, queue }] = [this.#host, this.#action, this.search];
    const { broker } = context;
    const target = action.type === 'delete' ? null : new BatchTarget(broker, action.to);
    const isCopy = action.type === 'copy';
    let stoppedAt: number | null = null;
    for (const { number, content } of batch) {
      if (!queue?.get(number)) continue;
      this.obstacle =
        isCopy && context.isDiskFull() ? 'diskFull' : ((content && target?.obstacleFor(content)) ?? null);
      if (this.obstacle !== null) {
        stoppedAt = number;
        break;
      }
      if (isCopy || 'includesHeld' in action || broker.groupDispatch.withdraw(name, number)) {
        if (content !== null) target?.add(content);
        taken.push(number);
      } else if ((this.held += 1) <= HELD_NUMBERS_MAX) this.heldNumbers.push(number);
    }
    const group = broker.queues.get(name)?.opId;
    if (group === undefined || queue === undefined || taken.length === 0) return { ops: [], stoppedAt };
    const last: Op = isCopy ? { type: 'barrier' } : { type: 'settleShared', group, numbers: taken };
    return {
      ops: [...(target?.ops ?? []), last, ...(this.#tally?.addNumbers(queue, taken) ?? [])],
      stoppedAt,
    };
  }
}
