/**
 * Checks that a declared queue or a forward keeps all messages: each acknowledged one is still queued, was
 * confirmed by a reader or the destination, is a dead letter, or is covered by the queue's count of dropped
 * messages. Only a limit of the queue or a full disk may drop a message. Source: docs/QUEUES.md;
 * docs/FORWARDING.md.
 */
import { deadLettersOf, DROP_REASONS, totalOf, type DropReason } from '../../core/broker/index.ts';
import { epochAt } from '../../core/replication/index.ts';
import type { Server } from '../../runtime/server/index.ts';
import { idsIn, type Account } from '../clients/queue-log.ts';
import type { Checker, Fault, Sight } from './checker.ts';

/**
 * A server saves its counts after 100 ms, and the commit takes time too. So a server that fails may lose the counts of
 * its last second or of its last commits.
 */
const UNSAVED = { ms: 1_000, commits: 6 };

/** A queue at one commit. `removed`: the number of messages that have left it in any way. */
type Sample = Readonly<{ at: number; epoch: number; dropped: number; removed: number }>;

export function queueKeepsAll({ pair, queues, forwards, hasLackedSpace }: Sight): Checker {
  const audits = [...queues, ...forwards].map((account) => new Audit(account));
  return {
    promise: 'each message of a queue or forward is queued, confirmed, a dead letter, or counted as dropped',
    committed: (server, { epoch }) => {
      // A server that has just taken over may still be applying the entries of earlier epochs.
      const { appliedSeq, store } = server.replication.replica;
      if (epochAt(store.journal.epochs, appliedSeq) < epoch) return null;
      for (const audit of audits) audit.committed(server, epoch, pair.clock.now());
      return null;
    },
    ended: () => {
      const { active } = pair;
      const faults = audits.map((audit) => (active === null ? null : audit.fault(active, hasLackedSpace())));
      return faults.find((fault) => fault !== null) ?? null;
    },
  };
}

/** Includes the dead letters of the queue. */
const droppedFrom = (name: string, drops: Server['drops']): number =>
  totalOf(drops.of(name)) + totalOf(drops.of(deadLettersOf(name)));

function wrongDrops(name: string, drops: Server['drops'], reasons: readonly DropReason[]): Fault {
  const counts = drops.of(name);
  const wrong = DROP_REASONS.find((reason) => counts[reason] > 0 && !reasons.includes(reason));
  return wrong === undefined ? null : `${name} has dropped ${counts[wrong]} messages without cause: ${wrong}`;
}

class Audit {
  readonly #account: Account;
  /** The commits whose counts may not be saved yet, and the one before them. */
  #samples: Sample[] = [];
  /** The number of drops whose counts may have been lost with a server. */
  #uncounted = 0;

  constructor(account: Account) {
    this.#account = account;
  }

  committed({ broker, drops }: Server, epoch: number, at: number): void {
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
      this.#uncounted += unsaved + (sample.removed - last.removed) + this.#turnedAway(queue.length, last.at);
      this.#samples = [];
    }
    this.#samples.push(sample);
    while (this.#samples.length > UNSAVED.commits + 1 && (this.#samples[1]?.at ?? at) < at - UNSAVED.ms)
      this.#samples.shift();
  }

  fault({ broker, drops }: Server, hasLackedSpace: boolean): Fault {
    const account = this.#account;
    const { name } = account;
    const reasons = account.dropReasons.filter((reason) => reason !== 'disk' || hasLackedSpace);
    const dropped = droppedFrom(name, drops);
    const wrong =
      // A full queue that refuses messages still drops those with QoS 0, which nobody acknowledges.
      wrongDrops(name, drops, account.isRefusing === true ? [...reasons, 'full'] : reasons) ??
      wrongDrops(deadLettersOf(name), drops, reasons.includes('disk') ? ['disk'] : []);
    if (wrong !== null) return wrong;
    const present = new Set([name, deadLettersOf(name)].flatMap((queue) => idsIn(broker, queue)));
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
  #turnedAway(length: number, since: number): number {
    if (length < this.#account.dropsNewestAt) return 0;
    return this.#account
      .messages()
      .filter(({ sentAt, isAcknowledged }) => sentAt !== null && (!isAcknowledged || sentAt > since))
      .filter(({ qos, isRefused }) => qos > 0 && !isRefused).length;
  }
}
