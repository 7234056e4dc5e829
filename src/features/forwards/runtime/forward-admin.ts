/** The administration of forwards: lists them for operators, and runs their commands. */
import { deadLetterQueueOf, type Op } from '../../../core/broker/index.ts';
import {
  destinationKindOf,
  fetchQueueOf,
  mainFailure,
  unexpectedFailure,
  type ForwardFailure,
} from '../core/index.ts';
import type { Forward } from '../options.ts';
import type { ForwardTarget, ConnectionTestResult } from '../ports.ts';
import type { DropTotals, MessageTally } from '../../../runtime/queues/index.ts';
import type { ForwardStatus, ForwardState, StandbyForwardsReport, RefusalReason } from './forward-status.ts';
import { forwardQueueName } from './flow-meter.ts';
import type { ForwardManager } from './forward-manager.ts';
import { testAmqpConnection } from './amqp/test-connection.ts';
import { testMqttConnection } from './mqtt/test-connection.ts';
import { backlogOf, deadLetterOwnerOf, queueReadBy } from './shown-queues.ts';

/** `queue`: that with the backlog. `reserve`: as for the change `setAside`. */
type HeldBacklog = Readonly<{ queue: string; reserve: (number: number) => boolean; release: () => void }>;

const NOT_ACTIVE = 'this server is not active';

const onlyFetches = (forward: Forward | undefined): boolean =>
  forward?.from.length === 0 && fetchQueueOf(forward) !== null;

export class ForwardAdmin {
  readonly #forwards: ForwardManager;
  readonly #drops: Pick<DropTotals, 'sinceActive' | 'forget'>;
  /** No forward runs then, but operators can decide what each will do afterwards. */
  readonly #isActiveInQuarantine: () => boolean;

  constructor(
    forwards: ForwardManager,
    drops: Pick<DropTotals, 'sinceActive' | 'forget'>,
    isActiveInQuarantine: () => boolean,
  ) {
    this.#isActiveInQuarantine = isActiveInQuarantine;
    this.#forwards = forwards;
    this.#drops = drops;
  }

  list(): readonly ForwardStatus[] {
    const { forwards, broker } = this.#forwards.deps;
    const names = new Set(Object.keys(forwards()));
    for (const { name, settings } of broker.queues.all())
      if (settings.readers === 'server') names.add(name.slice(forwardQueueName('').length));
    return [...names].sort().map((name) => this.#statusOf(name));
  }

  standbyReport(unreachable: StandbyForwardsReport['unreachable']): StandbyForwardsReport {
    return { disk: this.#forwards.deps.disk(), unreachable };
  }

  /** Gives the standby's report to the active server. Null: there is no standby. */
  setStandbyReport(report: StandbyForwardsReport | null): void {
    this.#forwards.standby = report;
  }

  async pause(name: string, by: string, why: string): Promise<RefusalReason> {
    const { running, sources } = this.#forwards;
    const refusal = this.#whyNotControllable(name);
    if (refusal !== null) return refusal;
    await this.#forwards.metadataOf(name).update({ pause: { by, why, at: this.#now() } });
    // A change of the profile may have replaced the forwarder meanwhile.
    if (sources.get(name) === null) running.get(name)?.pause();
    else await running.get(name)?.disconnect();
    if (this.#forwards.isServing) sources.update();
    return null;
  }

  async resume(name: string): Promise<RefusalReason> {
    const { running, sources } = this.#forwards;
    const refusal = this.#whyNotControllable(name);
    if (refusal !== null) return refusal;
    await this.#forwards.metadataOf(name).update({ pause: null });
    if (this.#forwards.isServing) sources.update();
    running.get(name)?.resume();
    return null;
  }

  /** Keeps the forward from sending until `release`, so that messages can be set aside. Null if it has no backlog here. */
  holdBacklog(name: string): HeldBacklog | null {
    const { deps, running, skipping, sources } = this.#forwards;
    const { broker } = deps;
    const backlog = backlogOf(broker, deps.forwards(), name);
    if (!this.#isActive() || backlog === null) return null;
    const skips = skipping.get(name) ?? new Set();
    const held: HeldBacklog = {
      queue: backlog.name,
      reserve: (number) =>
        backlog.settings.readers === 'server' ||
        sources.get(name)?.holds(number) === true ||
        broker.queue(backlog.name)?.withdraw(number) === true,
      release: () => {
        if (!skips.delete(held) || skips.size > 0 || skipping.get(name) !== skips) return;
        skipping.delete(name);
        if (this.#forwards.isServing) sources.update();
        running.get(name)?.resume();
      },
    };
    skipping.set(name, skips.add(held));
    running.get(name)?.pause();
    return held;
  }

  /** Removes the queue of a forward that no profile names, and the messages that were set aside. */
  async end(name: string, tally?: MessageTally): Promise<RefusalReason> {
    const { deps, context, running } = this.#forwards;
    if (Object.hasOwn(deps.forwards(), name))
      return `forward ${name} is in the profile. Remove it there, and run \`lockstep apply\` first`;
    if (!this.#isActive()) return NOT_ACTIVE;
    if (running.has(name)) return `forward ${name} is still stopping. Try again in a few seconds`;
    if (deps.broker.queues.get(forwardQueueName(name)) === null) return `there is no forward ${name}`;
    const queues = [deadLetterQueueOf(forwardQueueName(name)), forwardQueueName(name)];
    const ends = queues.map((queue): Op => ({ type: 'endQueue', name: queue }));
    // They are proposed in this turn, so that they come before the queues of a new forward with this name.
    await new Promise<void>((resolve) =>
      context.proposeExclusive(
        () => [...(tally?.addQueues(queues) ?? []), ...(tally?.attributed(ends) ?? ends)],
        resolve,
      ),
    );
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
    const { deps, running, flow, standby } = this.#forwards;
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
      waits: failure?.why ?? 'it is connecting',
      stopped: failure?.why ?? '',
      paused: whyPaused,
      leftOver: 'it is in no profile any more',
      'stands by': this.#isActive() ? 'off until the quarantine ends' : '',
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
      ...(read === null ? {} : { queue: read }),
      ...(forwarder && fetchQueueOf(forwarder.forward) !== null && { fetched: forwarder.fetched }),
      ...(blocked === undefined ? {} : { blocked }),
      ...(missing === why ? {} : { missing }),
    };
  }

  #stateOf(name: string): ForwardState {
    const { deps, running, isServing } = this.#forwards;
    if (!Object.hasOwn(deps.forwards(), name)) return 'leftOver';
    if (this.#isActive() && this.#forwards.metadataOf(name).content.pause !== null) return 'paused';
    if (!isServing) return 'stands by';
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

  #isActive(): boolean {
    return this.#forwards.isServing || this.#isActiveInQuarantine();
  }

  #whyNotControllable(name: string): RefusalReason {
    const { deps, running } = this.#forwards;
    if (running.has(name)) return null;
    if (!Object.hasOwn(deps.forwards(), name)) return `the profile has no forward ${name}`;
    return this.#isActiveInQuarantine() ? null : NOT_ACTIVE;
  }

  #now(): number {
    return this.#forwards.context.pairClock.now();
  }
}
