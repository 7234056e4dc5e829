/**
 * The simulated forwards of a run, the publisher of their messages, and a declared queue that collects the same
 * messages.
 */
import { required } from '../../../base/index.ts';
import { deadLetterQueueOf, totalOf, type DeclaredQueue } from '../../../core/broker/index.ts';
import type { Forwards } from '../../../features/forwards/options.ts';
import type { Forwarding, ForwardTarget } from '../../../features/forwards/ports.ts';
import { queuesFrom } from '../../../runtime/queues/index.ts';
import type { ServerCore } from '../../../runtime/server/index.ts';
import { NO_FORWARDING } from '../pair/no-forwarding.ts';
import { SENSOR_FILTER } from '../clients/sensor.ts';
import type { LocalClock } from '../time/local-clock.ts';
import { SimRandom } from '../time/sim-random.ts';
import {
  drawForwardPlan,
  needsAmqp,
  SIM_FORWARD_KINDS,
  type SimForwardKind,
  type ForwardPlan,
} from './plan.ts';
import type { SimForward } from './sim-forward.ts';

/** `any`: the seed chooses the kinds. */
export const FORWARD_CHOICES = ['none', 'any', ...SIM_FORWARD_KINDS] as const;
export type ForwardChoice = (typeof FORWARD_CHOICES)[number];

/** Fraction of runs with forwards. The others are fractions of these runs. */
const FORWARDS_PART = 0.25;
const TWO_PART = 0.3;
const LIMITED_PART = 0.35;
/** One in this many seeds draws from the kinds that need AMQP. */
const AMQP_EACH = 3;

export type ForwardsPlan = Readonly<{
  /** The random numbers for everything that concerns forwards. */
  random: SimRandom;
  /** True if queues have small limits, and messages may expire. */
  isLimited: boolean;
  plans: readonly ForwardPlan[];
  settings: Forwards;
  /** The queues that forwards read, and those that clients read. */
  sourceQueues: readonly DeclaredQueue[];
  queues: readonly DeclaredQueue[];
}>;

/** Returns null if the run has no forwards. Uses its own random numbers, so that such a run is not affected. */
export function drawForwards(seed: number, given: ForwardChoice | null): ForwardsPlan | null {
  const random = new SimRandom(seed + 0xf0a4d);
  const isDrawn = random.chance(FORWARDS_PART);
  const hasAmqp = seed % AMQP_EACH === 0;
  const possible = SIM_FORWARD_KINDS.filter((kind) => needsAmqp(kind) === hasAmqp);
  const drawn = Array.from({ length: random.chance(TWO_PART) ? 2 : 1 }, () => random.oneOf(possible));
  const choice = given ?? (isDrawn ? 'any' : 'none');
  if (choice === 'none') return null;
  const kinds: readonly SimForwardKind[] = choice === 'any' ? [...new Set(drawn)] : [choice];
  const isLimited = random.chance(LIMITED_PART);
  const plans = kinds.map((kind) => drawForwardPlan(random, kind, isLimited));
  const sources = plans.flatMap(({ source }) => source ?? []);
  const limits = { messagesMax: random.oneOf([10, 40]), sizeMax: 1024 ** 2, whenFull: 'dropOldest' } as const;
  return {
    ...{ random, isLimited, plans },
    settings: Object.fromEntries([
      ...plans.map(({ kind, settings }) => [kind, settings] as const),
      ...sources.map(({ fetchName, fetchSettings }) => [fetchName, fetchSettings] as const),
    ]),
    sourceQueues: sources.map(({ queue }) => queue),
    queues: isLimited ? queuesFrom({ readings: { from: [SENSOR_FILTER], ...limits, failuresMax: 4 } }) : [],
  };
}

/** Returns the port through which a server process reaches the destinations. */
export function forwardingTo(forwards: readonly SimForward[], process: LocalClock): Forwarding {
  const portOf = ({ name }: ForwardTarget): Forwarding => {
    const remote =
      forwards.find(({ plan }) => plan.kind === name)?.endpoint ??
      forwards.find(({ plan }) => plan.source?.fetchName === name)?.remoteQueue;
    return { ...NO_FORWARDING, ...required(remote, `the forward ${name}`).port(process) };
  };
  return {
    dial: (target, events) => portOf(target).dial(target, events),
    batchDestination: (target) => portOf(target).batchDestination(target),
    credentials: () => Promise.resolve({ user: null, password: null, expiresAt: null }),
  };
}

/** Counts the forwards by kind, and what became of their messages. */
export function forwardCounts(
  forwards: readonly SimForward[],
  active: ServerCore | null,
): Record<string, number> {
  const counts: Record<string, number> = {};
  const add = (what: string, count: number): void => void (counts[what] = (counts[what] ?? 0) + count);
  for (const { name, plan, destination, remoteQueue } of forwards) {
    add(plan.kind, 1);
    add('messages stored', destination.stored.size);
    add('messages fetched', remoteQueue?.messages.size ?? 0);
    add('dead letters', active?.broker.queues.get(deadLetterQueueOf(name))?.queue.length ?? 0);
    add('dropped', active === null ? 0 : totalOf(active.drops.of(name)));
  }
  return counts;
}
