/**
 * The budget for the selectors of subscriptions, which are evaluated without a pause. The active server refuses a message
 * above `SELECTOR_STEPS_MAX` before it proposes it. This budget covers the rest: wills, QoS 0, and subscriptions that
 * began after that check. Durable subscriptions have their own, so that both servers decide alike. It is part of journal
 * format 4.
 */
import type { Message } from './operations/message.ts';
import { stepsToSelect } from './operations/selector-fields.ts';
import type { Recipients } from './route-cache.ts';
import type { Queue } from './queues/queue.ts';

/** Maximum work of all selectors for one message or transaction: see `Selector.stepsFor`. */
export const SELECTOR_STEPS_MAX = 30_000_000;

/** An entry ends with its first costly operation, so messages that have passed the check stay far below this. */
const ENTRY_STEPS_MAX = 2 * SELECTOR_STEPS_MAX;

/** Returns the work of these queues' selectors for the message. It stops counting above `max`. */
export function selectorStepsOf(queues: readonly Queue[], message: Message, max: number): number {
  let steps = 0;
  for (const { filter } of queues) {
    if (filter?.selector) steps += stepsToSelect(filter.selector, message);
    if (steps > max) break;
  }
  return steps;
}

export const hasFilter = ({ filter }: Queue): boolean => filter !== null;

export const isReplicated = ({ declared }: Queue): boolean => declared !== null;

export class SelectorBudget {
  /** The steps of all selectors that were evaluated. */
  spent = 0;
  readonly #left = { replicated: ENTRY_STEPS_MAX, local: ENTRY_STEPS_MAX };

  /** Call this before each journal entry, and before each message that skips the journal. */
  renew(): void {
    this.#left.replicated = this.#left.local = ENTRY_STEPS_MAX;
  }

  /** Leaves out the queues whose selector or no-local excludes the message. `container`: see `MessageFilter`. */
  select(recipients: Recipients, message: Message, container: string | null): Recipients {
    if (!recipients.queues.some(hasFilter)) return recipients;
    const [replicated, local]: [Queue[], Queue[]] = [[], []];
    for (const queue of recipients.queues) (isReplicated(queue) ? replicated : local).push(queue);
    const fitsReplicated = this.#take('replicated', replicated, message);
    const fitsLocal = this.#take('local', local, message);
    const [queues, undecided]: [Queue[], Queue[]] = [[], []];
    for (const queue of recipients.queues) {
      const { filter } = queue;
      if (filter?.selector && !(isReplicated(queue) ? fitsReplicated : fitsLocal)) undecided.push(queue);
      else if (filter?.accepts(message, container) ?? true) queues.push(queue);
    }
    return { sessions: recipients.sessions, queues, undecided };
  }

  /** A message that does not fit ends the budget, because even the counting takes time. */
  #take(kind: 'replicated' | 'local', queues: readonly Queue[], message: Message): boolean {
    const left = this.#left[kind];
    const steps = selectorStepsOf(queues, message, left);
    this.#left[kind] = Math.max(left - steps, 0);
    if (steps <= left) this.spent += steps;
    return steps <= left;
  }
}
