/**
 * Monitors queues, forwards and their dead letters, and reports the messages that they drop. Both servers remember how
 * many were reported, so the next active server reports the rest.
 */
import type { Cancel, Clock, Log } from '../../base/index.ts';
import {
  deadLettersOf,
  DROP_REASONS,
  isDeadLetters,
  NO_DROPS,
  totalOf,
  type DropReason,
  type Drops,
} from '../../core/broker/index.ts';
import { countOf, dropReasonsText } from '../../core/verdict/index.ts';
import { queueOf } from '../../runtime/forwards/index.ts';
import type { SharedNotes } from '../../runtime/notes/index.ts';
import type { DropTotals } from '../../runtime/queues/index.ts';
import { dropFaults } from '../faults.ts';
import type { Chronicle } from './chronicle.ts';

const LOOK_MS = 10_000;
/** Minimum interval between the reports for one queue, and for one forward. */
const [QUEUE_MS, FORWARD_MS] = [600_000, 3_600_000] as const;

export type DropWatchParts = Readonly<{
  /** Returns the names of all declared queues. */
  queues: () => readonly string[];
  drops: Pick<DropTotals, 'of' | 'sinceActive'>;
  notes: Pick<SharedNotes, 'read' | 'write'>;
  chronicle: Pick<Chronicle, 'tell'>;
  clock: Clock;
  log: Log;
}>;

type Account = { total: Drops; reported: Drops; reportedAt: number; sinceActive: number };

export class DropWatch {
  readonly #parts: DropWatchParts;
  readonly #accounts = new Map<string, Account>();
  #dropped = 0;
  /** Null if this server is not active. */
  #next: Cancel | null = null;

  constructor(parts: DropWatchParts) {
    this.#parts = parts;
  }

  /** Messages that queues and all dead letters have dropped in this process. Forwards have counters of their own. */
  get dropped(): number {
    if (this.#next !== null) for (const queue of this.#parts.queues()) this.#accountOf(queue);
    return this.#dropped;
  }

  /** Must be called after every step of the pair. */
  see(isServing: boolean): void {
    if (isServing === (this.#next !== null)) return;
    this.#next?.();
    this.#next = isServing ? this.#parts.clock.after(LOOK_MS, () => this.#look()) : null;
    this.#accounts.clear();
    if (isServing) for (const queue of this.#parts.queues()) this.#accountOf(queue);
  }

  /** Call this before a queue is deleted. Reports what it and its dead letters have dropped since the last report. */
  flush(queue: string): void {
    for (const name of [queue, deadLettersOf(queue)]) this.#tell(name, 0);
  }

  /** Returns the drops that the next event of this forward must report. */
  takeOf(forward: string): Drops {
    return this.#take(queueOf(forward), FORWARD_MS);
  }

  #look(): void {
    const { queues, clock } = this.#parts;
    const declared = new Set(queues());
    for (const queue of declared) if (!isForward(queue)) this.#tell(queue, QUEUE_MS);
    for (const queue of this.#accounts.keys())
      if (!declared.has(queue)) {
        // This removes the metadata of a deleted queue.
        this.#accountOf(queue);
        this.#accounts.delete(queue);
      }
    this.#next = clock.after(LOOK_MS, () => this.#look());
  }

  #tell(queue: string, everyMs: number): void {
    const drops = this.#take(queue, everyMs);
    const messages = totalOf(drops);
    if (messages === 0) return;
    const fields = { messages, client: '', queue, why: dropReasonsText(drops) };
    this.#parts.chronicle.tell({ type: 'dropped', fields });
  }

  /** Returns the drops since the last report if the next one is due, and logs them. */
  #take(queue: string, everyMs: number): Drops {
    const { clock, log } = this.#parts;
    const account = this.#accountOf(queue);
    const drops = eachReason((reason) => account.total[reason] - account.reported[reason]);
    if (totalOf(drops) === 0 || clock.now() - account.reportedAt < everyMs) return NO_DROPS;
    account.reportedAt = clock.now();
    this.#save(
      queue,
      account,
      eachReason((reason) => account.total[reason]),
    );
    const count = countOf(totalOf(drops), 'message');
    const text = dropFaults.LS_QUEUE_DROPPED(queue, count, dropReasonsText(drops), remediesFor(queue, drops));
    log.say({ level: 'warn', code: 'LS_QUEUE_DROPPED', text });
    return drops;
  }

  /** Returns the account with the current totals. */
  #accountOf(queue: string): Account {
    const { drops, notes } = this.#parts;
    const [total, sinceActive] = [drops.of(queue), drops.sinceActive(queue)];
    const account = this.#accounts.get(queue) ?? {
      // From `#save`.
      reported: { ...NO_DROPS, ...(JSON.parse(notes.read(noteOf(queue)) ?? '{}') as Partial<Drops>) },
      ...{ total, reportedAt: -Infinity, sinceActive: 0 },
    };
    this.#accounts.set(queue, account);
    if (!isForward(queue)) this.#dropped += Math.max(0, sinceActive - account.sinceActive);
    account.sinceActive = sinceActive;
    account.total = total;
    // The totals start again if the queue is deleted.
    const reported = eachReason((reason) => Math.min(account.reported[reason], total[reason]));
    if (totalOf(reported) < totalOf(account.reported)) this.#save(queue, account, reported);
    return account;
  }

  #save(queue: string, account: Account, reported: Drops): void {
    account.reported = reported;
    const text = totalOf(reported) === 0 ? '' : JSON.stringify(reported);
    this.#parts.notes.write(noteOf(queue), text, null, () => undefined);
  }
}

const noteOf = (queue: string): string => `reported drops/${queue}`;
const isForward = (queue: string): boolean => queue.startsWith(queueOf(''));

function eachReason(count: (reason: DropReason) => number): Drops {
  const drops = { ...NO_DROPS };
  for (const reason of DROP_REASONS) drops[reason] = count(reason);
  return drops;
}

/** Returns what to do, with the keys that apply to this queue. */
function remediesFor(queue: string, drops: Drops): string {
  const keys = isForward(queue) ? `forwards.${queue.slice(queueOf('').length)}.limits` : `queues.${queue}`;
  const owner = queue.slice(deadLettersOf('').length);
  const letters = isForward(owner)
    ? `Send them again or remove them with \`lockstep forward aside ${owner.slice(queueOf('').length)}\``
    : `Read them, or return them with \`lockstep queue return\``;
  const remedies: Readonly<Record<DropReason, string>> = {
    full: isDeadLetters(queue) ? letters : `Raise ${keys}.messagesMax or ${keys}.sizeMax`,
    tooLarge: isDeadLetters(queue) ? 'Publish smaller messages' : `Raise ${keys}.sizeMax`,
    expired: 'Publish with a longer expiry',
    age: `Raise ${keys}.ageMax`,
    disk: 'Free disk space on both servers',
  };
  return DROP_REASONS.flatMap((reason) => (drops[reason] > 0 ? [remedies[reason]] : [])).join('. ');
}
