/**
 * Monitors queues, forwards and their dead letters, and reports the messages that they drop. Both servers remember how
 * many were reported, so the next active server reports the rest.
 */
import { countWithNoun, turnsOf, type Log, type SlicedWork } from '../../base/index.ts';
import {
  deadLetterQueueOf,
  DROP_REASONS,
  isDeadLetterQueue,
  NO_DROPS,
  totalOf,
  type DropReason,
  type Drops,
  type QueueOrigin,
} from '../../core/broker/index.ts';
import { DROP_ADVICE, dropReasonsText } from '../../core/verdict/index.ts';
import { forwardQueueName } from '../../features/forwards/runtime/index.ts';
import type { ReplicatedMetadata } from '../../runtime/metadata/index.ts';
import { Monitor, POLL_MS, type MonitorDeps } from '../../runtime/monitor/index.ts';
import { DROP_ACCOUNTS, type DropTotals } from '../../runtime/queues/index.ts';
import { dropErrors } from '../errors.ts';
import { EVENT_STEPS, type EventRecorder } from './event-recorder.ts';

const NAME = 'dropped messages';
/** Minimum interval between the reports for one queue, and for one forward. */
const [QUEUE_MS, FORWARD_MS] = [600_000, 3_600_000] as const;

const ACCOUNT_ORIGINS = new Map<string, QueueOrigin>([
  [DROP_ACCOUNTS.subscription, 'subscription'],
  [DROP_ACCOUNTS.temporary, 'temporary'],
]);

type Limit = 'messagesMax' | 'sizeMax';
type Sources = Readonly<Record<Limit, string>>;

export type DropMonitorDeps = MonitorDeps &
  Readonly<{
    /** Returns the names of all declared queues. */
    queues: () => readonly string[];
    /** Returns who has created this queue, which decides where its limits are set. */
    originOf: (queue: string) => QueueOrigin | undefined;
    /** Returns where its limits come from, as `SettingsResolver.explain` does. */
    sourcesOf?: (queue: string) => Sources | undefined;
    drops: Pick<DropTotals, 'of' | 'sinceActive'>;
    metadata: Pick<ReplicatedMetadata, 'read' | 'write'>;
    recorder: Pick<EventRecorder, 'emit'>;
    log: Log;
  }>;

type Account = { total: Drops; reported: Drops; reportedAt: number; sinceActive: number };

export class DropMonitor extends Monitor {
  readonly #deps: DropMonitorDeps;
  readonly #accounts = new Map<string, Account>();
  #dropped = 0;

  constructor(deps: DropMonitorDeps) {
    super(deps, NAME);
    this.#deps = deps;
  }

  /** Messages that queues and all dead letters have dropped in this process. Forwards have counters of their own. */
  async dropped(): Promise<number> {
    await turnsOf(this.#deps.clock).run(this.#updateAccounts());
    return this.#dropped;
  }

  protected reset(): void {
    const { clock, guard } = this.#deps;
    this.#accounts.clear();
    if (this.isRunning)
      turnsOf(clock).start(this.#updateAccounts(), undefined, (failure) => guard.fail(NAME, failure));
  }

  /** Call this before the totals of a deleted queue are forgotten. Reports what it and its dead letters have dropped since the last report. */
  flush(queue: string, origin?: QueueOrigin): void {
    for (const name of [queue, deadLetterQueueOf(queue)]) this.#emit(name, 0, origin);
  }

  /** Returns the drops that the next event of this forward must report. */
  takeForwardDrops(forward: string): Drops {
    return this.#take(forwardQueueName(forward), FORWARD_MS);
  }

  #names(): readonly string[] {
    return [...this.#deps.queues(), ...ACCOUNT_ORIGINS.keys()];
  }

  *#updateAccounts(): SlicedWork<void> {
    for (const queue of this.#names()) {
      if (!this.isRunning) return;
      if (this.#needsAccount(queue)) this.#accountOf(queue);
      yield;
    }
  }

  protected *poll(): SlicedWork<number> {
    const deleted = new Set(this.#accounts.keys());
    for (const queue of this.#names()) {
      deleted.delete(queue);
      yield !isForward(queue) && this.#needsAccount(queue) && this.#emit(queue, QUEUE_MS) ? EVENT_STEPS : 1;
    }
    for (const queue of deleted) {
      // This removes the metadata of a deleted queue.
      this.#accountOf(queue);
      this.#accounts.delete(queue);
      yield;
    }
    return POLL_MS;
  }

  /** Most queues never drop a message. */
  #needsAccount(queue: string): boolean {
    const { drops, metadata } = this.#deps;
    return (
      this.#accounts.has(queue) || totalOf(drops.of(queue)) > 0 || metadata.read(metadataKey(queue)) !== null
    );
  }

  /** Returns false if there was nothing to report. */
  #emit(queue: string, everyMs: number, origin?: QueueOrigin): boolean {
    const drops = this.#take(queue, everyMs, origin);
    const messages = totalOf(drops);
    if (messages === 0) return false;
    const fields = { messages, client: '', queue, why: dropReasonsText(drops) };
    this.#deps.recorder.emit({ type: 'dropped', fields });
    return true;
  }

  /** Returns the drops since the last report if the next one is due, and logs them. */
  #take(queue: string, everyMs: number, origin?: QueueOrigin): Drops {
    const { clock, log, originOf, sourcesOf } = this.#deps;
    const account = this.#accountOf(queue);
    // The event of the operator's command reports a purge. Some frameworks reject every message that they retry.
    const drops = {
      ...eachReason((reason) => account.total[reason] - account.reported[reason]),
      purged: 0,
      rejected: 0,
    };
    if (totalOf(drops) === 0 || clock.now() - account.reportedAt < everyMs) return NO_DROPS;
    account.reportedAt = clock.now();
    this.#save(
      queue,
      account,
      eachReason((reason) => account.total[reason]),
    );
    const count = countWithNoun(totalOf(drops), 'message');
    const todo = remediesFor(
      queue,
      drops,
      origin ?? ACCOUNT_ORIGINS.get(queue) ?? originOf(queue),
      sourcesOf?.(queue),
    );
    const text = dropErrors.LS_QUEUE_DROPPED(queue, count, dropReasonsText(drops), todo);
    log.write({ level: 'warn', code: 'LS_QUEUE_DROPPED', text });
    return drops;
  }

  /** Returns the account with the current totals. */
  #accountOf(queue: string): Account {
    const { drops, metadata } = this.#deps;
    const [total, sinceActive] = [drops.of(queue), drops.sinceActive(queue)];
    const account = this.#accounts.get(queue) ?? {
      // From `#save`.
      reported: { ...NO_DROPS, ...(JSON.parse(metadata.read(metadataKey(queue)) ?? '{}') as Partial<Drops>) },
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
    this.#deps.metadata.write(metadataKey(queue), text, null, () => undefined);
  }
}

const metadataKey = (queue: string): string => `reported drops/${queue}`;
const isForward = (queue: string): boolean => queue.startsWith(forwardQueueName(''));

function eachReason(count: (reason: DropReason) => number): Drops {
  const drops = { ...NO_DROPS };
  for (const reason of DROP_REASONS) drops[reason] = count(reason);
  return drops;
}

/** Returns the advice of the problem `dropped`, with the keys that apply to this queue in place of a general one. */
function remediesFor(
  queue: string,
  drops: Drops,
  origin: QueueOrigin = 'profile',
  sources?: Sources,
): string {
  const keys = isForward(queue)
    ? `forwards.${queue.slice(forwardQueueName('').length)}.limits`
    : `queues.${queue}`;
  const owner = queue.slice(deadLetterQueueOf('').length);
  const letters = isForward(owner)
    ? `Send them again or remove them with \`lockstep forward aside ${owner.slice(forwardQueueName('').length)}\``
    : `Read them, or return them with \`lockstep queue return\``;
  const keyOf = (limit: Limit): string => {
    const source = isForward(queue) ? '' : (sources?.[limit] ?? '');
    if (source.startsWith('mqtt.')) return source;
    if (/^(queueSettings|autoQueues)\./.test(source)) return `${source}.${limit}`;
    if (origin === 'profile') return `${keys}.${limit}`;
    if (origin === 'operator') return 'its limits with `lockstep queue set`';
    if (queue === DROP_ACCOUNTS.subscription)
      return limit === 'sizeMax' ? 'mqtt.queueSizeMax' : 'mqtt.queueMessagesMax';
    return 'its limits in queueSettings';
  };
  const limits = {
    all: [...new Set([keyOf('messagesMax'), keyOf('sizeMax')])].join(' or '),
    size: keyOf('sizeMax'),
  };
  const remedies: Readonly<Partial<Record<DropReason, string>>> = {
    full: isDeadLetterQueue(queue) ? letters : `Raise ${limits.all}`,
    tooLarge: isDeadLetterQueue(queue) ? 'Publish smaller messages' : `Raise ${limits.size}`,
    age: `Raise ${keys}.ageMax`,
    abandoned:
      origin === 'temporary'
        ? 'Use a named queue for replies that must wait longer'
        : 'Raise durableSubscriptions.deleteAfter',
  };
  return DROP_REASONS.flatMap((reason) =>
    reason === 'purged' || reason === 'rejected' || drops[reason] === 0
      ? []
      : (remedies[reason] ?? DROP_ADVICE[reason]),
  )
    .map((advice) => advice.charAt(0).toUpperCase() + advice.slice(1))
    .join('. ');
}
