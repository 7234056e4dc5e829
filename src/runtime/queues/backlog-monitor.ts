/**
 * Finds the durable queues that are near their share of the disk or another limit of `SpaceLimits`, and reports the fullest.
 * The gate refuses messages for a full one. Here it loses what nobody can be refused: messages with QoS 0, and its oldest if the
 * operator has chosen that.
 */
import { addToTopN, isDeadLetterQueue, turnsOf, type Cancel, type SlicedWork } from '../../base/index.ts';
import { dropsAtShare, hasShare, storedSizeOf, type Backlog } from '../../core/broker/index.ts';
import type { BrokerPlugin, ConnectionContext } from '../connections/index.ts';
import type { BacklogReport } from '../../reports/index.ts';
import { subscriberOf } from './client-queues.ts';
import type { DiskShares } from './disk-shares.ts';
import { dropMessages, dropOldestMessages } from './drop-messages.ts';

/** With many queues the checks are rarer, so that they take a small part of a core. */
const CHECK = { ms: 1_000, msPerQueue: 0.1, steps: 0.2 } as const;
/** A queue is watched from this part of its limit on. */
const WATCHED_FILL = 1 / 10;
/** It is reported if it is half full, or if it has grown for a while at a rate that fills it within a day. */
const REPORTED = { fill: 1 / 2, leftMs: 86_400_000, grownMs: 60_000, max: 5 } as const;
/** The share changes with each checkpoint. So after a refusal, a queue counts as full for this long, unless it shrinks to this part. */
const FULL_UNTIL = { ms: 60_000, fill: 0.75 } as const;
/** The rate of growth is that of the last one or two periods of this length. */
const RATE_MS = 3_600_000;
/** If other files fill the disk, a queue that drops its oldest messages keeps this part of it. */
const KEPT_PART = 1 / 100;
const QOS_0_BATCH = 1_000;

type Sample = Readonly<{ at: number; length: number; size: number }>;

/** `checkedThrough`: while it is full, the number of its first message that may be new; otherwise null. */
type Watch = {
  fullAt: number;
  samples: readonly Sample[];
  checkedThrough: number | null;
  state: 'growing' | 'full' | 'dropping';
};

type Found = Readonly<{
  owner: Backlog;
  fill: number;
  limit: BacklogReport['limit'];
  leftMs: number | null;
}>;

export type BacklogMonitorDeps = Readonly<{
  shares: DiskShares;
  diskSize: () => number;
  checkpoint: () => Promise<void>;
}>;

export class BacklogMonitor implements BrokerPlugin {
  /** The fullest first. */
  reports: readonly BacklogReport[] = [];
  /** The number of further backlogs that `reports` has left out. */
  unlisted = 0;
  readonly #deps: BacklogMonitorDeps;
  readonly #context: ConnectionContext;
  #watches = new Map<Backlog, Watch>();
  #cancel: Cancel | null = null;

  constructor(deps: BacklogMonitorDeps, context: ConnectionContext) {
    this.#deps = deps;
    this.#context = context;
  }

  begin(): void {
    this.#deps.shares.readNote();
  }

  claimed(): void {
    this.#schedule(0);
  }

  end(): void {
    this.#cancel?.();
    this.#watches = new Map();
    this.reports = [];
    this.unlisted = 0;
  }

  #schedule(queues: number): void {
    const { clock } = this.#context;
    this.#cancel = clock.after(Math.max(CHECK.ms, Math.ceil(queues * CHECK.msPerQueue)), () => {
      const cancel = turnsOf(clock).start(this.#check());
      // A check that has finished at once has scheduled the next one.
      const next = this.#cancel;
      this.#cancel = () => [cancel, next].forEach((one) => one?.());
    });
  }

  *#check(): SlicedWork<void> {
    const { broker } = this.#context;
    if (!this.#context.isThrottling()) this.#deps.shares.writeNote();
    const watches = new Map<Backlog, Watch>();
    const fullest: Found[] = [];
    const refusing = new Set(broker.space.refusing);
    broker.space.refusing.clear();
    let [count, due] = [0, 0];
    for (const owner of broker.space.holderCount === 0 ? [] : broker.backlogs()) {
      count += 1;
      yield CHECK.steps;
      if (!owner.isDurable || owner.messages.length === 0 || !hasShare(owner)) continue;
      const { fill, limit } = this.#fillOf(owner);
      if (fill < WATCHED_FILL && !refusing.has(owner)) continue;
      const watch = this.#watchOf(owner, refusing.has(owner) ? 1 : fill);
      watches.set(owner, watch);
      yield* this.#enforce(owner, watch);
      const leftMs = this.#timeLeft(owner, watch, limit);
      const hasGrown = this.#context.clock.now() - (watch.samples[0]?.at ?? Infinity) >= REPORTED.grownMs;
      const isDue =
        watch.state === 'full' ||
        fill >= REPORTED.fill ||
        (hasGrown && (leftMs ?? Infinity) < REPORTED.leftMs);
      if (!isDue || !isReported(owner, limit)) continue;
      due += 1;
      addToTopN(fullest, { owner, fill, limit, leftMs }, (a, b) => a.fill > b.fill, REPORTED.max);
    }
    this.#watches = watches;
    this.reports = fullest.flatMap((found) => this.#reportOf(found));
    this.unlisted = due - fullest.length;
    this.#schedule(count);
  }

  /** Returns the part that the queue has of its nearest limit. A fixed limit is reached if an average message would not fit. */
  #fillOf(owner: Backlog): Pick<Found, 'fill' | 'limit'> {
    const { space } = this.#context.broker;
    const queue = owner.messages;
    const [size, share] = [storedSizeOf(queue), space.shareOf(owner)];
    const ofDisk = size >= share ? size / Math.max(1, share) : size / (size + space.spaceFor(size, share));
    const { messages, bytes, whenFull } = this.#boundsOf(owner);
    const ofBounds = Math.max(queue.length / messages, (queue.bytes + queue.bytes / queue.length) / bytes);
    return whenFull === 'refuse' && ofBounds > ofDisk && ofDisk < 1
      ? { fill: ofBounds, limit: 'setting' }
      : { fill: ofDisk, limit: 'disk' };
  }

  #boundsOf({ declared, bounds }: Backlog): Backlog['bounds'] {
    return declared === null ? bounds : this.#context.broker.space.boundsOf(declared);
  }

  #watchOf(owner: Backlog, fill: number): Watch {
    const queue = owner.messages;
    const sample = { at: this.#context.clock.now(), length: queue.length, size: storedSizeOf(queue) };
    const watch = this.#watches.get(owner) ?? {
      samples: [sample],
      checkedThrough: null,
      fullAt: -Infinity,
      state: 'growing',
    };
    const last = watch.samples.at(-1) ?? sample;
    if (sample.size < last.size) watch.samples = [sample];
    else if (sample.at - last.at >= RATE_MS) watch.samples = [last, sample];
    if (fill >= 1) watch.fullAt = sample.at;
    const isFull = fill >= FULL_UNTIL.fill && sample.at - watch.fullAt < FULL_UNTIL.ms;
    if (watch.state !== 'dropping') watch.state = isFull ? 'full' : 'growing';
    return watch;
  }

  #timeLeft(owner: Backlog, { samples: [first] }: Watch, limit: Found['limit']): number | null {
    const { space } = this.#context.broker;
    const queue = owner.messages;
    const size = storedSizeOf(queue);
    if (first === undefined || size <= first.size) return null;
    const { messages, bytes } = this.#boundsOf(owner);
    const left =
      limit === 'disk'
        ? space.spaceFor(size, space.shareOf(owner))
        : Math.min(bytes - queue.bytes, ((messages - queue.length) * size) / queue.length);
    return Math.ceil((Math.max(0, left) / (size - first.size)) * (this.#context.clock.now() - first.at));
  }

  *#enforce(owner: Backlog, watch: Watch): SlicedWork<void> {
    const context = this.#context;
    if (dropsAtShare(owner)) return watch.state === 'full' ? this.#dropOldest(owner, watch) : undefined;
    const { messages: queue, declared } = owner;
    // Dead letters keep the QoS of their first publication.
    const takesQos0 = declared !== null && !context.broker.queues.deadLetterQueues.has(declared.name);
    if (!takesQos0 || !context.broker.space.isFull(owner)) return void (watch.checkedThrough = null);
    const reason = storedSizeOf(queue) >= context.broker.space.shareOf(owner) ? 'disk' : 'full';
    const through = queue.next;
    let from = watch.checkedThrough ?? through;
    while (from < through && !context.isDraining() && owner.messages === queue) {
      const numbers: number[] = [];
      const end = Math.min(through, from + QOS_0_BATCH);
      for (
        let queued = queue.from(from);
        queued !== null && queued.number < end;
        queued = queue.from(queued.number + 1)
      )
        if (queued.message.qos === 0 && !owner.isKept(queued.number)) numbers.push(queued.number);
      if (numbers.length > 0) dropMessages(context, { owner, reason }, numbers, null);
      from = end;
      yield QOS_0_BATCH;
    }
    watch.checkedThrough = from;
  }

  #dropOldest(owner: Backlog, watch: Watch): void {
    const context = this.#context;
    const kept = Math.max(context.broker.space.share, KEPT_PART * this.#deps.diskSize());
    const { messages } = owner;
    let excess = this.#deps.shares.partOfExcess(storedSizeOf(messages) - kept);
    const dropMore = (): void => {
      const before = storedSizeOf(messages);
      const hasDropped =
        !context.isDraining() &&
        owner.messages === messages &&
        dropsAtShare(owner) &&
        dropOldestMessages(
          context,
          { owner, reason: 'disk' },
          (_, bytes, length) => storedSizeOf({ bytes, length }) < excess,
          () => {
            excess -= Math.max(1, before - storedSizeOf(messages));
            dropMore();
          },
        );
      if (hasDropped) watch.state = 'dropping';
      else if (watch.state === 'dropping') void this.#finishDrop(watch);
    };
    dropMore();
  }

  /** Only a checkpoint frees the space of dropped messages. Before that, the queue would lose the same excess again. */
  async #finishDrop(watch: Watch): Promise<void> {
    await this.#deps.checkpoint();
    this.#deps.shares.update();
    watch.state = 'full';
  }

  #reportOf({ owner, limit, leftMs }: Found): BacklogReport[] {
    if (!owner.isDurable) return [];
    const { declared, messages: queue } = owner;
    const isFull = this.#watches.get(owner)?.state !== 'growing';
    return [
      {
        ...identify(owner),
        messages: queue.length,
        bytes: queue.bytes,
        limit,
        server: this.#deps.shares.limitedBy,
        isFull,
        leftMs: isFull ? null : leftMs,
        ...(declared !== null &&
          this.#context.broker.queues.deadLetterQueues.has(declared.name) && { kind: 'deadLetters' }),
      },
    ];
  }
}

/** Other problems report drops, and the fixed limits of queues and forwards. */
const isReported = (owner: Backlog, limit: Found['limit']): boolean =>
  !dropsAtShare(owner) &&
  (limit === 'disk' || owner.declared === null || isDeadLetterQueue(owner.declared.name));

function identify({ kind, name, declared }: Backlog): Pick<BacklogReport, 'kind' | 'name' | 'clientId'> {
  if (declared?.terms?.subscription)
    return { kind: 'subscription', name: declared.terms.subscription.name, clientId: subscriberOf(declared) };
  return { kind: kind === 'declared' ? 'queue' : kind === 'topic' ? 'shared' : kind, name };
}
