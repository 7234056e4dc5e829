/**
 * Implements `Intake`. A batch is decided on the state that it will meet, so none of its messages is refused, and the
 * positions in the same entry are true. Other proposals wait for that decision. So all links share one batch at a time,
 * and none is started for messages that can't be stored. Those wait at the gate.
 */
import { turnsOf, type Cancel, type SlicedWork } from '../../base/index.ts';
import {
  queueAddress,
  type Broker,
  type MessageContent,
  type Op,
  type Sender,
} from '../../core/broker/index.ts';
import type {
  BrokerPlugin,
  ConnectionContext,
  Intake,
  IntakeMessage,
  IntakeObstacle,
  IntakeSource,
  PositionKey,
  Waiter,
} from '../connections/index.ts';
import { batchLimit, BatchTarget, sizeOf } from './messages/batch.ts';
import { positionOps, readPosition, type PositionNotes } from './sender-positions.ts';

/** The pause after a batch. */
const PAUSE_MS = 5;
/** Batches are this many times smaller while the standby can't keep up. */
const CONGESTION_FACTOR = 16;
const QUEUES = queueAddress('');

const keyText = ({ user, name }: PositionKey): string => JSON.stringify([user, name]);

/** It has no duplicate ID, because distinct messages may have the same one, for example if they are from different sites. */
const submitOf = ({ pairClock }: ConnectionContext, sender: Sender, content: MessageContent): Op => ({
  type: 'submit',
  sender,
  at: pairClock.now(),
  content,
  duplicateId: null,
});

/** A message to a topic can push others out of its subscribers' queues. */
const dropsFor = ({ broker }: ConnectionContext, op: Op): number => broker.overflow.dropsFor(op, 0) ?? 0;

export class ForwardIntake implements Intake, BrokerPlugin {
  readonly #context: ConnectionContext;
  readonly #notes: PositionNotes;
  /** The sources that may have messages, in the order of their turns. */
  readonly #scheduled = new Set<IntakeSource>();
  readonly #owners = new Map<string, IntakeSource>();
  readonly #waiters = new WeakMap<IntakeSource, Waiter>();
  /** True while a check or a batch is in progress, or will start in a moment. */
  #isBusy = false;
  #cancelTimer: Cancel | null = null;
  #cancelCheck: Cancel | null = null;

  constructor(context: ConnectionContext, notes: PositionNotes) {
    this.#context = context;
    this.#notes = notes;
  }

  claimPosition(source: IntakeSource, key: PositionKey, done: (position: string | null) => void): void {
    this.#owners.get(keyText(key))?.replaced?.();
    this.#owners.set(keyText(key), source);
    this.#context.propose({ type: 'barrier' }, () => done(readPosition(this.#notes, key)));
  }

  releasePosition(source: IntakeSource, key: PositionKey): void {
    if (this.#owners.get(keyText(key)) === source) this.#owners.delete(keyText(key));
  }

  schedule(source: IntakeSource): void {
    this.#scheduled.add(source);
    if (!this.#isBusy) this.#checkAfter(0);
  }

  end(): void {
    this.#cancelTimer?.();
    this.#cancelCheck?.();
    this.#isBusy = false;
    this.#scheduled.clear();
    this.#owners.clear();
  }

  #checkAfter(ms: number): void {
    const { clock } = this.#context;
    this.#isBusy = true;
    this.#cancelTimer = clock.after(ms, () => (this.#cancelCheck = turnsOf(clock).start(this.#check())));
  }

  *#check(): SlicedWork<void> {
    const context = this.#context;
    const ready: IntakeSource[] = [];
    for (const source of this.#scheduled) {
      if (this.#isReady(source)) ready.push(source);
      else this.#scheduled.delete(source);
      yield;
    }
    if (ready.length === 0) this.#isBusy = false;
    else if (context.isOverloaded() || context.isDraining() || context.memoryAlarm.isOn)
      this.#checkAfter(PAUSE_MS);
    else this.#commit(ready);
  }

  /** Returns true if its first message can be stored now. Otherwise that waits at the gate, unless the source gives it up. */
  #isReady(source: IntakeSource): boolean {
    const { spaceGate } = this.#context;
    const retry = (): void => {
      if (this.#isReady(source)) this.schedule(source);
    };
    const waiter = this.#waiters.get(source) ?? { clientId: null, retry, giveUp: retry };
    this.#waiters.set(source, waiter);
    for (let [first] = source.waiting; first !== undefined; [first] = source.waiting) {
      const obstacle = new IntakeBatch(this.#context).add(source.sender, first);
      if (obstacle === null) break;
      const until = source.blocked(first, obstacle);
      if (source.waiting[0] !== first) continue;
      spaceGate.wait(waiter, null, until);
      return false;
    }
    spaceGate.leave(waiter);
    return source.waiting.length > 0;
  }

  #commit(sources: readonly IntakeSource[]): void {
    const taken = new Map<IntakeSource, IntakeMessage[]>();
    const context = this.#context;
    const [source] = sources;
    const message = source?.waiting[0];
    const isToTopic =
      source !== undefined && message !== undefined && !message.content.address.startsWith(QUEUES);
    const first = isToTopic ? submitOf(context, source.sender, message.content) : undefined;
    context.proposeExclusive(
      () => this.#decide(sources, taken),
      () => {
        this.#checkAfter(PAUSE_MS);
        for (const [one, messages] of taken) one.stored(messages);
      },
      first && dropsFor(context, first) > turnsOf(context.clock).pieceSteps ? first : undefined,
    );
  }

  #decide(sources: readonly IntakeSource[], taken: Map<IntakeSource, IntakeMessage[]>): Op[] {
    const batch = new IntakeBatch(this.#context);
    const positions = new Map<PositionKey, string>();
    for (const source of sources) {
      if (!batch.hasSpace) break;
      const { waiting, sender, positionKey } = source;
      const end = waiting.findIndex((message) => !batch.hasSpace || batch.add(sender, message) !== null);
      const messages = waiting.splice(0, end < 0 ? waiting.length : end);
      if (messages.length === 0) continue;
      taken.set(source, messages);
      const position = messages.at(-1)?.position;
      if (positionKey !== undefined && position !== undefined) positions.set(positionKey, position);
      this.#scheduled.delete(source);
      this.#scheduled.add(source);
    }
    return [...batch.ops, ...positionOps(this.#notes, positions)];
  }
}

class IntakeBatch {
  readonly ops: Op[] = [];
  hasSpace = true;
  readonly #context: ConnectionContext;
  readonly #count: ReturnType<typeof batchLimit>;
  readonly #plan: ReturnType<Broker['submissions']['planner']>;
  readonly #targets = new Map<string, BatchTarget>();

  constructor(context: ConnectionContext) {
    this.#context = context;
    this.#count = batchLimit(context.clock);
    this.#plan = context.broker.submissions.planner();
  }

  /** Returns null if the message was added. */
  add(sender: Sender, { content, deadLetterQueue }: IntakeMessage): IntakeObstacle | null {
    const context = this.#context;
    if (context.isDiskFull()) return 'diskFull';
    const submit = submitOf(context, sender, content);
    const drops = dropsFor(context, submit);
    // It must be the first of a batch.
    if (this.ops.length > 0 && drops > turnsOf(context.clock).pieceSteps) return 'full';
    const target = this.#targetAt(
      deadLetterQueue === undefined ? content.address : queueAddress(deadLetterQueue),
    );
    if (deadLetterQueue !== undefined && target?.isAtShare === true) return 'full';
    const obstacle =
      target?.obstacleFor(content) ?? (deadLetterQueue === undefined ? this.#plan(sender, content) : null);
    if (obstacle !== null) return obstacle === 'gone' ? 'unknown' : obstacle;
    const send = target?.add(content);
    if (send !== undefined) context.broker.trail?.attribute(send, { actor: sender.client?.actor ?? null });
    const toQueueOnly = target?.ops.splice(0) ?? [];
    this.ops.push(
      ...(deadLetterQueue === undefined ? [submit] : [...toQueueOnly, { type: 'barrier' } as const]),
    );
    const factor = context.congestion() === null ? 1 : CONGESTION_FACTOR;
    this.hasSpace = this.#count(context.broker.costOf(submit) + drops, factor * sizeOf(content));
    return null;
  }

  /** Returns null for a topic. */
  #targetAt(address: string): BatchTarget | null {
    if (!address.startsWith(QUEUES)) return null;
    const target =
      this.#targets.get(address) ?? new BatchTarget(this.#context.broker, address.slice(QUEUES.length));
    this.#targets.set(address, target);
    return target;
  }
}
