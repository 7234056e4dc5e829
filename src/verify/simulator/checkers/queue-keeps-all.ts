/**
 * Checks that a declared queue or a forward keeps all messages: each acknowledged one is still queued, was
 * confirmed by a reader or the destination, is a dead letter, or is covered by the queue's count of dropped
 * messages. Only a limit of the queue or a full disk may drop a message. Source: docs/reference/queues.md;
 * docs/features/forwards.md.
 */
import { deadLetterQueueOf, DROP_REASONS, totalOf, type DropReason } from '../../../core/broker/index.ts';
import { epochAt } from '../../../core/replication/index.ts';
import type { ServerCore } from '../../../runtime/server/index.ts';
import { idsIn, type QueueAccount } from '../clients/queue-log.ts';
import type { Checker, InvariantViolation, CheckerView } from './checker.ts';

/**
 * A server saves its counts after 100 ms, and the commit takes time too. So a server that fails may lose the counts of
 * its last second or of its last commits.
 */
const UNSAVED = { ms: 1_000, commits: 6 };

/** A queue at one commit. `removed`: the number of messages that have left it in any way. */
type Sample = Readonly<{ at: number; epoch: number; dropped: number; removed: number }>;

export function queueKeepsAll({ pair, queues, forwards, wasDiskFull }: CheckerView): Checker {
  const audits = [...queues, ...forwards].map((account) => new QueueAudit(account));
  return {
    guarantee:
      'each message of a queue or forward is queued, confirmed, a dead letter, or counted as dropped',
    onCommit: (server, { epoch }) => {
      // A server that has just taken over may still be applying the entries of earlier epochs.
      const { appliedSeq, store } = server.replication.replica;
      if (epochAt(store.journal.epochs, appliedSeq) < epoch) return null;
      for (const audit of audits) audit.committed(server, epoch, pair.clock.now());
      return null;
    },
    onEnd: () => {
      const { active } = pair;
      const violations = audits.map((audit) => (active === null ? null : audit.check(active, wasDiskFull())));
      return violations.find((violation) => violation !== null) ?? null;
    },
  };
}

/** Includes the dead letters of the queue. */
const droppedFrom = (name: string, drops: ServerCore['drops']): number =>
  totalOf(drops.of(name)) + totalOf(drops.of(deadLetterQueueOf(name)));

function wrongDrops(
  name: string,
  drops: ServerCore['drops'],
  reasons: readonly DropReason[],
): InvariantViolation {
  const counts = drops.of(name);
  const wrong = DROP_REASONS.find((reason) => counts[reason] > 0 && !reasons.includes(reason));
  return wrong === undefined ? null : `${name} has dropped ${counts[wrong]} messages without cause: ${wrong}`;
}

class QueueAudit {
  readonly #account: QueueAccount;
  /** The commits whose counts may not be saved yet, and the one before them. */
  #samples: Sample[] = [];
  /** The number of drops whose counts may have been lost with a server. */
  #uncounted = 0;

  constructor(account: QueueAccount) {
    this.#account = account;
  }

  committed({ broker, drops }: ServerCore, epoch: number, at: number): void {
    const { name, dropReasons } = this.#account;
    const queue = broker.queues.get(name)?.queue;
    if (queue === undefined || dropReasons.length === 0) return;
    const sample = { at, epoch, dropped: droppedFrom(name, drops), removed: queue.next - queue.length };
    const [saved, last] = [this.#samples[0], this.#samples.at(-1)];
    if (
      saved !== undefined &&
      last !== undefined &&
      (epoch !== last.epoch || sample.dropped < last.dropped)
    ) {
      const unsaved = Math.max(0, last.dropped - Math.max(saved.dropped, sample.dropped));
      // The next server has applied entries that the last one wrote but never counted.
      this.#uncounted +=
        unsaved + (sample.removed - last.removed) + this.#droppedOnArrival(queue.length, last.at);
      this.#samples = [];
    }
    this.#samples.push(sample);
    while (this.#samples.length > UNSAVED.commits + 1 && (this.#samples[1]?.at ?? at) < at - UNSAVED.ms)
      this.#samples.shift();
  }

  check({ broker, drops }: ServerCore, wasDiskFull: boolean): InvariantViolation {
    const account = this.#account;
    const { name } = account;
    const reasons = account.dropReasons.filter((reason) => reason !== 'disk' || wasDiskFull);
    const dropped = droppedFrom(name, drops);
    const wrong =
      // A full queue that refuses messages still drops those with QoS 0, which nobody acknowledges.
      wrongDrops(
        name,
        drops,
        account.isRefusing === true
          ? [...reasons, 'full', ...(wasDiskFull ? ['disk' as const] : [])]
          : reasons,
      ) ?? wrongDrops(deadLetterQueueOf(name), drops, reasons.includes('disk') ? ['disk'] : []);
    if (wrong !== null) return wrong;
    const present = new Set([name, deadLetterQueueOf(name)].flatMap((queue) => idsIn(broker, queue)));
    const missing = account
      .messages()
      .filter(({ id, isAcknowledged }) => isAcknowledged && !account.isConfirmed(id) && !present.has(id));
    const lost = missing.find(({ expirySeconds }) =>
      reasons.every((reason) => reason === 'expired' && expirySeconds === undefined),
    );
    if (lost !== undefined)
      return `${lost.id} is not in ${name}, was not confirmed and is not a dead letter; ${missing.length} messages are missing`;
    if (missing.length <= dropped + this.#uncounted) return null;
    return `${missing.length} messages are missing from ${name}, but it counts ${dropped} drops, and failures explain ${this.#uncounted} more`;
  }

  /** Returns the number of messages that a full queue may have dropped on arrival since the commit at `since`. */
  #droppedOnArrival(length: number, since: number): number {
    if (length < this.#account.dropsNewestAt) return 0;
    return this.#account
      .messages()
      .filter(({ sentAt, isAcknowledged }) => sentAt !== null && (!isAcknowledged || sentAt > since))
      .filter(({ qos, isRefused }) => qos > 0 && !isRefused).length;
  }
}
