/** Draws the plan of a run from its seed: the settings, the kind of lock, the releases, the queues, the forwards and AMQP. */
import { SERVERS, type ServerName } from '../../../base/index.ts';
import { lockNeededBy, needsOrders, type FaultName } from '../faults/index.ts';
import { LASTING_NAMES, lastingFault, type LastingChoice, type LastingName } from '../faults/lasting.ts';
import { drawForwards, type ForwardChoice, type ForwardsPlan } from '../forwards/sim-forwards.ts';
import { drawJmsPlan, type JmsPlan } from '../jms/jms-clients.ts';
import { drawOrderPlan, type OrderChoices, type OrderPlan } from '../orders/order-plan.ts';
import type { LockKind } from '../pair/sim-pair.ts';
import { CURRENT_RELEASE, PREVIOUS_RELEASE, type SimRelease } from '../pair/sim-release.ts';
import { drawSettings, type SimSettings } from '../pair/sim-settings.ts';
import { SimRandom } from '../time/sim-random.ts';
import { drawUpgrade, type UpgradePlan } from './upgrade.ts';

/** Fraction of runs that have declared queues. */
const QUEUES_PART = 0.2;

/** Fraction of runs in which an operator creates, changes, purges and deletes a queue. */
const OPERATOR_PART = 0.15;

/** Fraction of runs with JMS programs. */
const JMS_PART = 0.2;

/** Fraction of the runs with JMS programs that also have consumer-mix.ts. */
const CONSUMER_MIX_PART = 0.5;
/** The same for programs with XA. */
const XA_PART = 0.6;

/** Fraction of runs that begin with one server of the last release. */
const MIXED_PART = 0.2;

/** Fraction of runs with a witness. */
const WITNESS_PART = 0.25;

/** Fraction of runs that end with a lasting fault. */
const LASTING_PART = 0.5;
const ROT_PART = 0.3;
const HALT_PART = 0.15;
/** Fraction of runs in which the servers write a trail. */
const TRAIL_PART = 0.3;

/** What the caller can choose instead of the seed. */
export type RunChoices = Readonly<{
  /** The faults to use; null to choose them from the seed. */
  faults: readonly FaultName[] | null;
  /** The fault that lasts until the end; null to let the seed decide, or for none if `faults` are given. */
  lasting: LastingChoice | null;
  /** True: stored bytes change after the random faults. */
  hasRot: boolean | null;
  /** True: an operation throws after the random faults. */
  hasHalt: boolean | null;
  /** True: the servers write a trail, as for an archive, and the traces are checked. */
  hasTrail: boolean | null;
  /** True to add declared queues; null to let the seed decide. */
  hasQueues: boolean | null;
  /** True to add an operator who manages a queue; null to let the seed decide. */
  hasOperator: boolean | null;
  /** True to add JMS programs; null to let the seed decide. */
  hasJms: boolean | null;
  /** True to add browsers, selectors and direct delivery to the JMS programs; null to let the seed decide. */
  hasConsumerMix: boolean | null;
  /** True to add XA to the JMS programs; null to let the seed decide. */
  hasXa: boolean | null;
  /** The same for the program for AMQP 0-9-1. */
  hasRouting: boolean | null;
  /** The failing programs; null to add them if the run has JMS programs, or if one of `faults` needs them. */
  orders: Partial<OrderChoices> | 'none' | null;
  /** Null to let the seed decide. */
  forwards: ForwardChoice | null;
  /** The server that begins with the last release; null to let the seed decide. The seed also decides how it is upgraded. */
  older: ServerName | null;
  /** Where the lock is; null to let the faults or the seed decide. */
  lock: LockKind | null;
}>;

const ROUTING_PART = 0.75;

export const BY_SEED: RunChoices = {
  faults: null,
  lasting: null,
  hasRot: null,
  hasHalt: null,
  hasTrail: null,
  hasQueues: null,
  hasOperator: null,
  hasJms: null,
  hasConsumerMix: null,
  hasXa: null,
  hasRouting: null,
  orders: null,
  forwards: null,
  older: null,
  lock: null,
};

export type LastingPlan = Readonly<{ name: LastingName; random: SimRandom }>;

export type RunPlan = Readonly<{
  settings: SimSettings;
  lock: LockKind;
  /** Null if both servers have the current release. */
  upgrade: UpgradePlan | null;
  releases: Readonly<Record<ServerName, SimRelease>>;
  /** The random numbers for the clients of declared queues; null if the run has no such queues. */
  queueRandom: SimRandom | null;
  /** The same for the operator who manages a queue, and for its clients. */
  operatorRandom: SimRandom | null;
  /** Null if the run has no forwards. */
  forwards: ForwardsPlan | null;
  /** Null if the run has no AMQP. */
  jms: JmsPlan | null;
  /** Null if the run has no failing programs. */
  orders: OrderPlan | null;
  /** Null if the run has no lasting fault. */
  lasting: LastingPlan | null;
  /** Null if no stored bytes change. */
  rotRandom: SimRandom | null;
  /** Null if no operation throws. */
  haltRandom: SimRandom | null;
  hasTrail: boolean;
}>;

/** `random`: the run's main random numbers. Only the settings use them. */
export function drawRunPlan(seed: number, random: SimRandom, choices: RunChoices): RunPlan {
  const settings = drawSettings(random);
  const lock = drawLock(seed, choices);
  const upgrade = drawMixed(seed, choices.older);
  const byDefault = choices.faults === null ? null : false;
  return {
    settings,
    lock,
    upgrade,
    releases: releasesWith(upgrade),
    queueRandom: drawPart(seed + 0x90e0e, QUEUES_PART, choices.hasQueues),
    operatorRandom: drawPart(seed + 0x09e4a, OPERATOR_PART, choices.hasOperator),
    forwards: drawForwards(seed, choices.forwards),
    ...drawPrograms(seed, choices, upgrade === null),
    lasting: drawLasting(seed, lock, choices),
    rotRandom: drawPart(seed + 0x407, ROT_PART, choices.hasRot ?? byDefault),
    haltRandom: drawPart(seed + 0x4a17, HALT_PART, choices.hasHalt ?? byDefault),
    hasTrail: drawPart(seed + 0x7a11, TRAIL_PART, choices.hasTrail ?? byDefault) !== null,
  };
}

/** `isCurrent`: both servers have this release from the start. */
function drawPrograms(
  seed: number,
  choices: RunChoices,
  isCurrent: boolean,
): Pick<RunPlan, 'jms' | 'orders'> {
  const random = new SimRandom(seed + 0xa3c9);
  const isDrawn = random.chance(JMS_PART);
  const hasJms = choices.hasJms ?? isDrawn;
  const orders = choices.orders ?? (hasJms || choices.faults?.some(needsOrders) === true ? {} : 'none');
  if (!hasJms && orders === 'none') return { jms: null, orders: null };
  return {
    jms: drawJmsPlan(random, hasJms, {
      mixRandom: hasJms ? drawPart(seed + 0x313c, CONSUMER_MIX_PART, choices.hasConsumerMix) : null,
      xaRandom: hasJms ? drawPart(seed + 0x7a, XA_PART, choices.hasXa) : null,
      routingRandom: hasJms && isCurrent ? drawPart(seed + 0x091, ROUTING_PART, choices.hasRouting) : null,
    }),
    orders: orders === 'none' ? null : drawOrderPlan(random, orders),
  };
}

function drawLasting(seed: number, lock: LockKind, { lasting, faults }: RunChoices): LastingPlan | null {
  const choice = lasting ?? (faults === null ? null : 'none');
  const random = drawPart(seed + 0x1a57, LASTING_PART, choice === null ? null : choice !== 'none');
  if (random === null) return null;
  const names = LASTING_NAMES.filter(
    (name) => (lastingFault(name).only ?? lock) === lock && [null, 'any', name].includes(choice),
  );
  const name = random.weighted(names, (one) => lastingFault(one).weight);
  return name === undefined ? null : { name, random };
}

/** Chosen with its own random numbers, so that a run has the same faults with and without an older server. */
function drawMixed(seed: number, given: ServerName | null): UpgradePlan | null {
  const random = new SimRandom(seed + 0x5eed);
  const older = given ?? (random.chance(MIXED_PART) ? random.oneOf(SERVERS) : null);
  return older === null ? null : drawUpgrade(older, random);
}

/** Chosen with its own random numbers, so that the choice changes nothing in a run with a share. */
function drawLock(seed: number, { lock, faults, lasting }: RunChoices): LockKind {
  const needed = new Set(faults?.flatMap((name) => lockNeededBy(name) ?? []));
  const name = LASTING_NAMES.find((one) => one === lasting);
  const given = lock ?? (name && lastingFault(name).only) ?? (needed.size === 1 ? [...needed][0] : undefined);
  if (given !== undefined) return given;
  return new SimRandom(seed + 0x717e55).chance(WITNESS_PART) ? 'witness' : 'share';
}

function releasesWith(upgrade: UpgradePlan | null): Readonly<Record<ServerName, SimRelease>> {
  const releases = { primary: CURRENT_RELEASE, secondary: CURRENT_RELEASE };
  if (upgrade !== null) releases[upgrade.older] = PREVIOUS_RELEASE;
  return releases;
}

/** Returns the random numbers for a part that this fraction of runs has; null if this run does not have it. */
function drawPart(seed: number, fraction: number, isChosen: boolean | null): SimRandom | null {
  const random = new SimRandom(seed);
  const isDrawn = random.chance(fraction);
  return (isChosen ?? isDrawn) ? random : null;
}
