/**
 * Checks the queue that an operator creates, changes, purges and deletes. What a command has confirmed stays so. A
 * purge removes the messages before it and counts them, and no message published after it is lost. Source:
 * docs/reference/queues.md.
 */
import {
  deadLetterQueueOf,
  isSameQueue,
  type Broker,
  type DeclaredQueue,
  type OpOutcome,
} from '../../../core/broker/index.ts';
import { idsIn, type QueueLog } from '../clients/queue-log.ts';
import type { QueueCommandEvent } from '../clients/queue-operator.ts';
import type { Checker, CheckerView, InvariantViolation } from './checker.ts';

const GUARANTEE = "an operator's commands last, and a purge removes and counts only the messages before it";

export function queueCommands({ pair, managedQueue: log }: CheckerView): Checker {
  if (log === null) return { guarantee: GUARANTEE };
  const audit = new CommandAudit(log);
  return {
    guarantee: GUARANTEE,
    onQueueCommand: (event) => audit.onCommand(event, pair.clock.now()),
    onEnd: () => {
      audit.onCommand({ stage: 'asked' }, pair.clock.now());
      return pair.active === null ? null : audit.check(pair.active.broker);
    },
  };
}

class CommandAudit {
  readonly #log: QueueLog;
  /** Messages sent after this time can't have missed the queue or been purged. */
  #safeSince = Infinity;
  /** Those of them that were acknowledged when the present command was asked for. */
  #owed: readonly string[] = [];
  /** What the last command has confirmed. Null: the queue is deleted. `unknown`: that command got no answer. */
  #expected: DeclaredQueue | null | 'unknown' = null;
  /** The queue when the present command began. */
  #before: Readonly<{ ids: readonly string[]; next: number }> = { ids: [], next: 0 };
  /** Messages with lower numbers were purged. */
  #purgedThrough = 0;

  constructor(log: QueueLog) {
    this.#log = log;
  }

  onCommand(event: QueueCommandEvent, now: number): InvariantViolation {
    if (event.stage === 'asked') {
      this.#owed = this.#log
        .messages()
        .filter(({ sentAt, isAcknowledged }) => isAcknowledged && (sentAt ?? 0) > this.#safeSince)
        .map(({ id }) => id);
      return null;
    }
    const { server, op } = event;
    const found = server.broker.queues.get(this.#log.name);
    if (event.stage === 'begins') {
      const violation = this.check(server.broker);
      this.#before = { ids: idsIn(server.broker, this.#log.name), next: found?.queue.next ?? 0 };
      if (op.type !== 'purgeQueue') this.#expected = 'unknown';
      if (op.type === 'endQueue') this.#purgedThrough = 0;
      const isKept = op.type === 'defineQueue' && found !== null;
      this.#safeSince = isKept ? Math.min(this.#safeSince, now) : Infinity;
      return violation;
    }
    if (op.type !== 'endQueue') this.#safeSince = Math.min(this.#safeSince, now);
    if (op.type === 'purgeQueue') return this.#checkPurge(server.broker, event.outcome);
    this.#expected = op.type === 'defineQueue' ? op : null;
    return event.outcome.type === 'applied' ? null : `the outcome of ${op.type} is ${event.outcome.type}`;
  }

  check(broker: Broker): InvariantViolation {
    const { name } = this.#log;
    const [lost] = this.#unaccounted(this.#owed, broker, [name, deadLetterQueueOf(name)]);
    if (lost !== undefined)
      return `${lost} is not in ${name}, was not confirmed or purged, and is not a dead letter`;
    const [found, expected] = [broker.queues.get(name), this.#expected];
    if (found !== null && found.origin !== 'operator') return `${name} has the origin ${found.origin}`;
    if ((found?.queue.from(0)?.number ?? Infinity) < this.#purgedThrough)
      return `${name} has a message that was purged`;
    if (expected === 'unknown') return null;
    const isSame = found === null || expected === null ? found === expected : isSameQueue(found, expected);
    return isSame ? null : `${name} is not as the last command has left it`;
  }

  #checkPurge(broker: Broker, outcome: OpOutcome): InvariantViolation {
    const { name } = this.#log;
    if (outcome.type !== 'purged') return `the outcome of a purge is ${outcome.type}`;
    const { ids, next } = this.#before;
    this.#purgedThrough = next;
    const least = this.#unaccounted(ids, broker, [deadLetterQueueOf(name)]).length;
    const most = ids.length + (broker.queues.get(name)?.queue.next ?? 0) - next;
    return outcome.messages >= least && outcome.messages <= most
      ? null
      : `a purge of ${name} counts ${outcome.messages} messages, but has removed between ${least} and ${most}`;
  }

  /** Returns the messages that no reader has confirmed and that are in none of these queues. */
  #unaccounted(ids: readonly string[], broker: Broker, queues: readonly string[]): readonly string[] {
    const present = new Set(queues.flatMap((queue) => idsIn(broker, queue)));
    return ids.filter((id) => !present.has(id) && !this.#log.isConfirmed(id));
  }
}
