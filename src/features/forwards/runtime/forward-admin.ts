/** The administration of forwards: lists them for operators, and runs their commands. */
import {
  DEAD_LETTER_SETTINGS,
  deadLetterQueueOf,
  sourceQueueOf,
  type MessageQueue,
  type Op,
  type QueuedMessage,
  type DeclaredQueueView,
} from '../../../core/broker/index.ts';
import {
  destinationKindOf,
  fetchQueueOf,
  mainFailure,
  unexpectedFailure,
  type ForwardFailure,
} from '../core/index.ts';
import type { Forward } from '../options.ts';
import type { ForwardTarget, ConnectionTestResult } from '../ports.ts';
import {
  MessageChange,
  MessageSearch,
  type DropTotals,
  type MessageTally,
} from '../../../runtime/queues/index.ts';
import type {
  ForwardStatus,
  ForwardState,
  MoveResult,
  StandbyForwardsReport,
  RefusalReason,
} from './forward-status.ts';
import { forwardQueueName } from './flow-meter.ts';
import type { ForwardManager } from './forward-manager.ts';
import { testAmqpConnection } from './amqp/test-connection.ts';
import { testMqttConnection } from './mqtt/test-connection.ts';
import { backlogOf, deadLetterOwnerOf, queueReadBy } from './shown-queues.ts';

/** Number of messages that one operation moves. */
const BATCH_MAX = 1_000;
/** Upper limit of the bytes that are added to a dead letter, without the name of its queue. */
const DEAD_LETTER_BYTES = 128;

const NOTHING_MOVED: MoveResult = { messages: 0, isFull: false };

const NOT_ACTIVE = 'this server is not active';

const onlyFetches = (forward: Forward | undefined): boolean =>
  forward?.from.length === 0 && fetchQueueOf(forward) !== null;

export class ForwardAdmin {
  readonly #forwards: ForwardManager;
  readonly #drops: Pick<DropTotals, 'sinceActive' | 'forget'>;
  /** Why the queues of the forwards are not declared yet; null if they are. */
  readonly #whyNotDeclared: () => string | null;

  constructor(
    forwards: ForwardManager,
    drops: Pick<DropTotals, 'sinceActive' | 'forget'>,
    whyNotDeclared: () => string | null,
  ) {
    this.#forwards = forwards;
    this.#drops = drops;
    this.#whyNotDeclared = whyNotDeclared;
  }

  list(): readonly ForwardStatus[] {
    const { forwards, broker } = this.#forwards.deps;
    const names = new Set(Object.keys(forwards()));
    for (const { name, settings } of broker.queues.all())
      if (settings.readers === 'server') names.add(name.slice(forwardQueueName('').length));
    return [...names].sort().map((name) => this.#statusOf(name));
  }

  standbyReport(): StandbyForwardsReport {
    const { deps, reachability } = this.#forwards;
    return { disk: deps.disk(), unreachable: Object.fromEntries(reachability.reasons) };
  }

  /** Gives the standby's report to the active server. Null: there is no standby. */
  setStandbyReport(report: StandbyForwardsReport | null): void {
    this.#forwards.standby = report;
  }

  async pause(name: string, by: string, why: string): Promise<RefusalReason> {
    const { running, sources } = this.#forwards;
    if (!running.has(name)) return this.#whyNotRunning(name);
    await this.#forwards.metadataOf(name).update({ pause: { by, why, at: this.#now() } });
    // A change of the profile may have replaced the forwarder meanwhile.
    if (sources.get(name) === null) running.get(name)?.pause();
    else await running.get(name)?.disconnect();
    if (this.#forwards.isServing) sources.update();
    return null;
  }

  async resume(name: string): Promise<RefusalReason> {
    const { running, sources } = this.#forwards;
    if (!running.has(name)) return this.#whyNotRunning(name);
    await this.#forwards.metadataOf(name).update({ pause: null });
    if (this.#forwards.isServing) sources.update();
    running.get(name)?.resume();
    return null;
  }

  /** Sets the oldest messages aside: those that arrived before `before`, or `count`. */
  async skip(
    name: string,
    what: Readonly<{ before: number } | { count: number }>,
    tally?: MessageTally,
  ): Promise<MoveResult> {
    const { deps, running, skipping, sources } = this.#forwards;
    const forwarder = running.get(name);
    const { broker } = deps;
    const backlog = backlogOf(broker, deps.forwards(), name);
    if (forwarder === undefined || backlog === null) return NOTHING_MOVED;
    const deadLetters = broker.queues.get(deadLetterQueueOf(backlog.name));
    // A link must not send what is about to leave the queue.
    skipping.add(name);
    forwarder.pause();
    const why = 'an operator skipped it';
    const fail = { type: 'fail', name: backlog.name, why, isFinal: true, at: this.#now() } as const;
    const { bounds } = deadLetters?.settings ?? DEAD_LETTER_SETTINGS;
    const space = {
      messages: bounds.messages - (deadLetters?.queue.length ?? 0),
      bytes: bounds.bytes - (deadLetters?.queue.bytes ?? 0),
    };
    const hasSpace = (): boolean => space.messages >= 0 && space.bytes >= 0;
    const messages = await this.#inBatches(
      backlog.queue,
      ({ number, message }, done) => {
        if ('count' in what ? done >= what.count : (message.arrivedAt ?? Infinity) >= what.before)
          return false;
        space.messages -= 1;
        space.bytes -= message.bytes + DEAD_LETTER_BYTES + Buffer.byteLength(fail.name);
        if (!hasSpace() || backlog.settings.readers === 'server') return hasSpace();
        // Other consumers keep the messages that they have.
        return (
          sources.get(name)?.holds(number) === true ||
          broker.groupDispatch.withdraw(backlog.name, number) ||
          'pass'
        );
      },
      (numbers) => ({ ...fail, numbers }),
      tally,
    );
    skipping.delete(name);
    if (this.#forwards.isServing) sources.update();
    running.get(name)?.resume();
    return { messages, isFull: !hasSpace() };
  }

  /** Requeues the messages that were set aside. */
  async requeueDeadLetters(name: string, tally?: MessageTally): Promise<MoveResult> {
    const { context } = this.#forwards;
    const deadLetters = this.#deadLetters(name);
    if (deadLetters === null) return NOTHING_MOVED;
    const commit = (decide: () => readonly Op[]): Promise<boolean> =>
      new Promise((resolve) => context.proposeExclusive(decide, () => resolve(true)));
    const move = new MessageChange(
      // Like the other commands here, it never resolves if this server stops being active.
      { context, commit, isActive: () => true },
      { type: 'move', to: sourceQueueOf(deadLetters.name) },
      new MessageSearch(context, { queue: deadLetters.name }),
      tally,
    );
    while (!move.isDone) await move.step();
    return { messages: move.messages, isFull: move.obstacle !== null, ...move.heldReport };
  }

  /** Removes the messages that were set aside. Returns how many. */
  async removeDeadLetters(name: string, tally?: MessageTally): Promise<number> {
    const deadLetters = this.#deadLetters(name);
    if (deadLetters === null) return 0;
    const { queue, opId: group } = deadLetters;
    return this.#inBatches(
      queue,
      () => true,
      (numbers) => ({ type: 'settleShared', group, numbers }),
      tally,
    );
  }

  /** Removes the queue of a forward that no profile names, and the messages that were set aside. */
  async end(name: string, tally?: MessageTally): Promise<RefusalReason> {
    const { deps, isServing, running } = this.#forwards;
    if (Object.hasOwn(deps.forwards(), name))
      return `forward ${name} is in the profile. Remove it there, and run \`lockstep apply\` first`;
    if (!isServing) return NOT_ACTIVE;
    if (running.has(name)) return `forward ${name} is still stopping. Try again in a few seconds`;
    if (deps.broker.queues.get(forwardQueueName(name)) === null) return `there is no forward ${name}`;
    const queues = [deadLetterQueueOf(forwardQueueName(name)), forwardQueueName(name)];
    for (const { queue } of queues.flatMap((one) => deps.broker.queues.get(one) ?? []))
      for (const op of tally?.add(queue.length, queue.since(0)) ?? []) void this.#commit(op);
    // Both are proposed in this turn, so that they come before the queues of a new forward with this name.
    await Promise.all(queues.map((queue) => this.#commit({ type: 'endQueue', name: queue })));
    for (const queue of queues) this.#drops.forget(queue);
    this.#forwards.metadataOf(name).delete();
    return null;
  }

  /** Connects as an additional client, checks login and permissions, and sends nothing. */
  async testConnection(
    name: string,
    forwards = this.#forwards.deps.forwards(),
  ): Promise<ConnectionTestResult> {
    const forward = Object.hasOwn(forwards, name) ? forwards[name] : undefined;
    const unknown = { kind: 'setUp', why: `the profile has no forward ${name}`, todo: '' } as const;
    if (forward === undefined) return unknown;
    const failures: ForwardFailure[] = [];
    for (const address of forward.to) {
      const result = await this.#testAddress({ name, forward, address }).catch(unexpectedFailure);
      if (result.kind === 'works')
        return {
          ...result,
          warnings: [...result.warnings, ...this.#queueWarnings(queueReadBy(forwards, name))],
        };
      failures.push(result);
    }
    return mainFailure(failures) ?? unknown;
  }

  #queueWarnings(queue: string | null): string[] {
    return queue === null || this.#forwards.deps.broker.queues.get(queue) !== null
      ? []
      : [`this pair has no queue ${queue} yet. Check the name in \`from\`, where case matters`];
  }

  async #testAddress(target: ForwardTarget): Promise<ConnectionTestResult> {
    const { deps, context } = this.#forwards;
    const { forwarding, pair } = deps;
    switch (destinationKindOf(target.address)) {
      case 'mqtt': {
        const failure = await testMqttConnection({ target, pair: pair(), forwarding, clock: context.clock });
        return failure ?? { kind: 'works', warnings: [] };
      }
      case 'amqp':
        return testAmqpConnection({ ...context, target, pair: pair(), forwarding });
      case 'sql':
      case 'http':
      case null: {
        const destination = forwarding.batchDestination(target);
        return destination.test().finally(() => destination.close());
      }
    }
  }

  #statusOf(name: string): ForwardStatus {
    const { deps, running, reachability, flow, standby } = this.#forwards;
    const { broker } = deps;
    const forwards = deps.forwards();
    const read = queueReadBy(forwards, name);
    const queue = backlogOf(broker, forwards, name)?.queue;
    const aside =
      broker.queues.get(deadLetterQueueOf(deadLetterOwnerOf(broker, forwards, name)))?.queue.length ?? 0;
    const forwarder = running.get(name);
    const pause = this.#forwards.metadataOf(name).content.pause;
    const state = this.#stateOf(name);
    const failure = this.#inputFailure(name) ?? forwarder?.failure ?? null;
    const whyPaused = pause === null ? '' : `paused by ${pause.by}: ${pause.why}`;
    const why = {
      runs: '',
      waits: failure?.why ?? this.#whyNotDeclared() ?? 'it is connecting',
      stopped: failure?.why ?? '',
      paused: whyPaused,
      leftOver: 'it is in no profile any more',
      'stands by': '',
    }[state];
    const cleanUp = (queue?.length ?? 0) + aside > 0 ? 'Remove its messages' : 'Take it off the list';
    const todo = state === 'leftOver' ? `${cleanUp} with \`lockstep forward end ${name}\`.` : '';
    const blocked = Object.entries(standby?.unreachable ?? {}).find(([its]) => its === name)?.[1];
    const missing = forwarder?.health.missing ?? why;
    return {
      name,
      state,
      since: state === 'paused' ? (pause?.at ?? 0) : this.#since(name),
      to: forwarder?.address ?? null,
      isConnected: forwarder?.health.isReached ?? false,
      isCollecting: broker.queues.get(forwardQueueName(name)) !== null,
      why,
      todo: todo === '' ? ((failure ?? forwarder?.health.refusal)?.todo ?? '') : todo,
      waiting: queue?.length ?? 0,
      waitingBytes: queue?.bytes ?? 0,
      oldestAt: queue?.oldestAt ?? null,
      rate: flow.rateOf(name),
      sent: forwarder?.sent ?? 0,
      dropped: this.#drops.sinceActive(forwardQueueName(name)),
      aside,
      roomMs: flow.timeUntilFullMs(name),
      unreachable: reachability.reasons.get(name) ?? null,
      ...(read === null ? {} : { queue: read }),
      ...(forwarder && fetchQueueOf(forwarder.forward) !== null && { fetched: forwarder.fetched }),
      ...(blocked === undefined ? {} : { blocked }),
      ...(missing === why ? {} : { missing }),
    };
  }

  #stateOf(name: string): ForwardState {
    const { deps, running, isServing } = this.#forwards;
    if (!Object.hasOwn(deps.forwards(), name)) return 'leftOver';
    if (!isServing) return 'stands by';
    if (this.#forwards.metadataOf(name).content.pause !== null) return 'paused';
    const forwarder = running.get(name);
    const failure = this.#inputFailure(name);
    if (failure === null && forwarder?.health.isRunning === true) return 'runs';
    return (failure ?? forwarder?.health.failure)?.kind === 'setUp' ? 'stopped' : 'waits';
  }

  #since(name: string): number {
    const { forward, health } = this.#forwards.running.get(name) ?? {};
    if (health === undefined) return this.#forwards.since;
    return onlyFetches(forward) ? Math.max(health.since, health.refusalChangedAt) : health.since;
  }

  /** Why the forward gets no messages from its queue, or from the other broker's if it only fetches. */
  #inputFailure(name: string): ForwardFailure | null {
    const { running, sources } = this.#forwards;
    const { forward, health } = running.get(name) ?? {};
    return onlyFetches(forward) && health?.isConnected === true ? health.refusal : sources.failureOf(name);
  }

  /** Null if there is none, or if this server is not active. */
  #deadLetters(name: string): DeclaredQueueView | null {
    const { deps, isServing } = this.#forwards;
    const owner = deadLetterOwnerOf(deps.broker, deps.forwards(), name);
    return isServing ? deps.broker.queues.get(deadLetterQueueOf(owner)) : null;
  }

  /**
   * Takes the oldest messages out of a queue, some at a time, because there may be millions. `shouldTake` gets the
   * number of those before; with `pass`, the message stays and the next one is checked. Returns how many there were.
   */
  async #inBatches(
    queue: MessageQueue,
    shouldTake: (queued: QueuedMessage, before: number) => boolean | 'pass',
    opFor: (numbers: readonly number[]) => Op,
    tally?: MessageTally,
  ): Promise<number> {
    let [done, from] = [0, 0];
    for (;;) {
      const numbers: number[] = [];
      let checked = 0;
      for (const queued of queue.since(from)) {
        const answer = checked < BATCH_MAX && shouldTake(queued, done + numbers.length);
        if (answer === false) break;
        if (answer === true) numbers.push(queued.number);
        [checked, from] = [checked + 1, queued.number + 1];
      }
      if (checked === 0) return done;
      for (const op of tally?.addNumbers(queue, numbers) ?? []) void this.#commit(op);
      await this.#commit(opFor(numbers));
      done += numbers.length;
    }
  }

  #commit(op: Op): Promise<unknown> {
    return new Promise((resolve) => this.#forwards.context.propose(op, resolve));
  }

  #whyNotRunning(name: string): string {
    if (!Object.hasOwn(this.#forwards.deps.forwards(), name)) return `the profile has no forward ${name}`;
    return this.#whyNotDeclared() ?? NOT_ACTIVE;
  }

  #now(): number {
    return this.#forwards.context.pairClock.now();
  }
}
