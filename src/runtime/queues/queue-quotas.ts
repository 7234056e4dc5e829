/** Decides whether clients may have one more queue, subscription, selector or annotation. */
import { LIMITS, type PairLimit, type VirtualTopics } from '../../base/index.ts';
import {
  annotationsCost,
  selectorFrom,
  type DeclaredQueueView,
  type RoutingChange,
} from '../../core/broker/index.ts';
import type { SelectorUse } from '../../core/selector/index.ts';
import type { ConnectionContext, DestinationRefusal, DestinationQuotas } from '../connections/index.ts';
import type { ClientQueue } from './client-queues.ts';
import { destinationRefusals as refusals } from './errors.ts';
import type { AutoQueueOptions } from './options.ts';
import type { QueueChanges } from './queue-changes.ts';
import { temporaryCountMax } from './temporary-quota.ts';
import { TotalLimit } from './total-limit.ts';
import type { UnusedQueues } from './unused-queues.ts';

/** For one new queue. It needs more than one if the limit was lowered. */
const EVICTIONS_MAX = 100;

const COUNT_LIMITS = {
  automatic: ['queues that clients have created', 'countMax'],
  subscription: ['durable subscriptions', 'subscriptionsMax'],
  temporary: ['temporary queues and topics', 'temporaryMax'],
  client: ['queues that AMQP 0-9-1 clients have declared', 'declaredMax'],
} as const;

/** The object with the options gets new values while the server runs. */
export type QueueQuotasDeps = Readonly<{
  autoQueues: AutoQueueOptions;
  virtualTopicOf: VirtualTopics;
  changes: QueueChanges;
  unused: UnusedQueues;
}>;

export class QueueQuotas implements DestinationQuotas {
  readonly #deps: QueueQuotasDeps;
  readonly #context: ConnectionContext;
  readonly #selectors: TotalLimit;
  readonly #annotations: TotalLimit;

  constructor(deps: QueueQuotasDeps, context: ConnectionContext) {
    this.#deps = deps;
    this.#context = context;
    const { broker, clock } = context;
    this.#selectors = new TotalLimit(LIMITS.selectorsBytes, clock, () =>
      broker.groupDispatch.sizeOf('selectors'),
    );
    this.#annotations = new TotalLimit(LIMITS.allAnnotationsBytes, clock, () =>
      broker.groupDispatch.sizeOf('annotations'),
    );
  }

  /** Call this when this server is no longer active. */
  clear(): void {
    this.#selectors.forget();
    this.#annotations.forget();
  }

  /** Makes a place for one more automatic queue, if unused ones can go. */
  evictAtLimit(): void {
    for (let n = 0; n < EVICTIONS_MAX; n += 1)
      if (!this.#isAtLimit('automatic') || !this.#deps.unused.evict()) break;
  }

  whyNoTemporary(user: string | null): DestinationRefusal | null {
    const { autoQueues, changes } = this.#deps;
    const quota = temporaryCountMax(autoQueues, this.#context.broker, user);
    return (
      this.whyNoMore('temporary') ?? (changes.temporaryCountOf(user) < quota ? null : refusals.quota(quota))
    );
  }

  admitSelector(text: string | null, use?: SelectorUse): DestinationRefusal | null {
    const selector = selectorFrom(text, use);
    if (selector === null || this.#selectors.admit(selector.size)) return null;
    return this.#refuseAt('selectorsBytes', refusals.selectors());
  }

  admitAnnotations(bytes: number): DestinationRefusal | null {
    return this.#annotations.admit(annotationsCost(bytes))
      ? null
      : this.#refuseAt('allAnnotationsBytes', refusals.annotations(LIMITS.allAnnotationsBytes / 2 ** 20));
  }

  holdsAutomaticPlace(queue: DeclaredQueueView): boolean {
    return queue.origin === 'automatic'
      ? !this.#deps.unused.isEvictable(queue)
      : this.isVirtualTopicQueue(queue);
  }

  isVirtualTopicQueue({ name, origin }: ClientQueue): boolean {
    return origin === 'operator' && this.#deps.virtualTopicOf(name) !== undefined;
  }

  whyNoMemory(queue: ClientQueue): DestinationRefusal | null {
    const why = this.#context.whyNoMemory({ type: 'defineQueue', ...queue });
    return why === null ? null : refusals.memory(why);
  }

  whyNoMore(origin: keyof typeof COUNT_LIMITS): DestinationRefusal | null {
    if (!this.#isAtLimit(origin)) return null;
    const [what, key] = COUNT_LIMITS[origin];
    return this.#refuseAt(`autoQueues.${key}`, refusals.limit(what, key, this.#deps.autoQueues[key]));
  }

  /** `pending`: the exchanges or bindings that are proposed already. */
  whyNoRouting(change: RoutingChange, pending: number): DestinationRefusal | null {
    if (change.type !== 'declare' && change.type !== 'bind') return null;
    const { broker, whyNoMemory } = this.#context;
    const [what, key, count] =
      change.type === 'declare'
        ? (['exchanges', 'exchangesMax', broker.exchanges.count] as const)
        : (['bindings', 'bindingsMax', broker.exchanges.bindingCount] as const);
    const max = this.#deps.autoQueues[key];
    if (count + pending >= max) return this.#refuseAt(`autoQueues.${key}`, refusals.limit(what, key, max));
    const why = whyNoMemory({ type: 'changeRouting', change });
    return why === null ? null : refusals.memory(why);
  }

  #refuseAt(limit: PairLimit, refusal: DestinationRefusal): DestinationRefusal {
    this.#context.broker.refusingLimits.add(limit);
    return refusal;
  }

  #isAtLimit(origin: keyof typeof COUNT_LIMITS): boolean {
    const countMax = this.#deps.autoQueues[COUNT_LIMITS[origin][1]];
    let count =
      this.#deps.changes.countOf(origin) +
      (origin === 'automatic' ? this.#deps.changes.countOf('operator') : 0);
    // Of the queues with the origin `operator`, only those of virtual topics count.
    if (origin === 'automatic' && count >= countMax && this.#deps.changes.countOf('operator') > 0)
      count -= this.#context.broker.queues
        .all()
        .filter((one) => one.origin === 'operator' && !this.isVirtualTopicQueue(one)).length;
    return count >= countMax;
  }
}
