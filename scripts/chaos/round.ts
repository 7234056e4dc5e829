/**
 * One round: both servers start, clients connect, faults happen and are undone, and the results are checked.
 * If a guarantee was broken, the data of both servers and the history are saved in a directory.
 */
import { cp, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { otherServer } from '../../src/base/index.ts';
import { doubleService } from './checkers/double-service.ts';
import { unequalStores } from './checkers/equal-stores.ts';
import type { Capabilities } from './isolate.ts';
import type { JmsCounts } from './jms-load.ts';
import { KINDS, serversOf } from './kinds.ts';
import { Load, type QueueVerdict } from './load.ts';
import { needsOf, planText, type Plan, type Step } from './plan.ts';
import { BOTH, ChaosPair, type PairSetup } from './chaos-pair.ts';
import { readStore } from './stores.ts';

export type InjectedFault = Readonly<{
  step: Step;
  at: number;
  servers: readonly string[];
  /**
   * The longest time without an acknowledgement from here to the next fault or the end; null if there is no
   * load yet.
   */
  gapMs: number | null;
}>;

export type RoundResult = Readonly<{
  plan: Plan;
  ms: number;
  strikes: readonly InjectedFault[];
  /** Null if the round could not be completed. */
  queue: QueueVerdict | null;
  jms: JmsCounts;
  doubleService: readonly string[];
  /** The broken guarantees; empty if the round passed. */
  broken: readonly string[];
  /** The directory with the evidence; null if the round passed. */
  kept: string | null;
}>;

/** Time limits, not guarantees: a busy machine is slow, and a pair that recovers late has lost nothing. */
const START_MS = 120_000;
const RECOVERY_MS = 120_000;
const QUIET_MS = 60_000;
/** A server writes some entries a little after its last client has left. */
const LAST_ENTRY_MS = 1_500;
/** If a disk can be filled, messages are larger. */
const RATE = { perSecond: 150, bytes: 64 };
const HEAVY = { perSecond: 200, bytes: 4_096 };

export async function runRound(
  plan: Plan,
  abilities: Capabilities,
  keepIn: string,
  setup: PairSetup = {},
): Promise<RoundResult> {
  const began = performance.now();
  const needs = needsOf(plan);
  const stage = await ChaosPair.open(abilities, needs, setup);
  const load = new Load(stage, needs.disks ? HEAVY : RATE, plan.seed + plan.round);
  const strikes: Omit<InjectedFault, 'gapMs'>[] = [];
  const broken: string[] = [];
  let queue: QueueVerdict | null = null;
  let services: string[] = [];
  try {
    await reachMoment(stage, load, plan);
    for (const step of plan.steps) strikes.push(await strike(stage, step));
    await stage.recover(RECOVERY_MS);
    const found = await finalCheck(stage, load);
    ({ queue, services } = found);
    broken.push(...found.faults);
  } catch (failure) {
    broken.push(failure instanceof Error ? (failure.message.split('\n')[0] ?? '') : String(failure));
  }
  broken.push(...stage.unexpectedExits, ...load.jms.violations);
  const kept = broken.length === 0 ? null : await keep(stage, load, { plan, strikes, broken, queue }, keepIn);
  await load.end();
  await stage.close();
  const acks = load.acknowledgements;
  return {
    plan,
    ms: performance.now() - began,
    strikes: strikes.map((one, n) => ({ ...one, gapMs: longestGap(acks, one.at, strikes[n + 1]?.at) })),
    queue,
    jms: load.jms.counts,
    doubleService: services,
    broken,
    kept,
  };
}

/** Stops the clients and the protected pair, and compares their records. The JMS programs collect their own violations. */
export async function finalCheck(
  stage: ChaosPair,
  load: Load,
): Promise<Readonly<{ queue: QueueVerdict; services: string[]; faults: string[] }>> {
  const queue = await load.finish();
  await load.end();
  await quiet(stage);
  await stage.watch.end();
  await stage.kill();
  const primary = await readStore(stage.pair.storePath('primary'), (broker) => load.jms.checkStored(broker));
  const secondary = await readStore(stage.pair.storePath('secondary'));
  const services = doubleService({
    wire: load.wire,
    samples: stage.watch.samples,
    epochs: [primary.epochs, secondary.epochs],
    published: primary.published,
  });
  return {
    queue,
    services,
    faults: [...queueFaults(queue), ...services, ...unequalStores(primary, secondary)],
  };
}

async function reachMoment(stage: ChaosPair, load: Load, { moment }: Plan): Promise<void> {
  for (const name of BOTH) stage.start(name);
  if (moment === 'starting') return;
  await stage.pair.waitUntilProtected(START_MS);
  await load.flowing;
  if (moment === 'load') return;
  const passive = otherServer(stage.watch.active);
  stage.signal(passive, 'SIGKILL');
  await stage.pair.waitForState(otherServer(passive), 'STANDALONE');
  stage.start(passive);
}

async function strike(stage: ChaosPair, step: Step): Promise<Omit<InjectedFault, 'gapMs'>> {
  const { strike: act, heal } = KINDS[step.kind];
  await pause(step.afterMs);
  const at = performance.now();
  const servers = serversOf(step.role, stage.watch.active);
  // Skips servers that have already stopped.
  for (const name of servers) if (stage.isUp(name)) await act(stage, name);
  await pause(step.holdMs);
  if (step.isHealed) for (const name of servers) await heal(stage, name);
  return { step, at, servers };
}

/** Resolves when the standby has stored everything that the active server has, and that has stopped writing. */
export async function quiet({ pair }: Pick<ChaosPair, 'pair'>): Promise<void> {
  let last = { seq: -1, at: 0 };
  const look = async (): Promise<true | null> => {
    const [one, other] = await Promise.all(BOTH.map((name) => pair.status(name)));
    const [mine, theirs] = [one?.stamp, other?.stamp];
    if (mine === undefined || mine.seq !== theirs?.seq || mine.epoch !== theirs.epoch) return null;
    if (mine.seq !== last.seq) last = { seq: mine.seq, at: performance.now() };
    return performance.now() - last.at >= LAST_ENTRY_MS || null;
  };
  await pair.until('two equal stamps', look, QUIET_MS);
}

function queueFaults({ lost, unexpected, order, retained }: QueueVerdict): string[] {
  return [
    ...(lost > 0 ? [`${lost} acknowledged messages are lost`] : []),
    ...(unexpected > 0 ? [`${unexpected} messages arrived that were never sent`] : []),
    ...order,
    ...(retained === null ? [] : [retained]),
  ];
}

/**
 * Returns the longest time between two acknowledgements that overlaps [from, to); null if there was none
 * before `from`.
 */
export function longestGap(times: readonly number[], from: number, to = Infinity): number | null {
  const before = times.findLastIndex((time) => time <= from);
  if (before === -1) return null;
  let longest = 0;
  for (let n = before; n + 1 < times.length && (times[n] ?? to) < to; n += 1)
    longest = Math.max(longest, (times[n + 1] ?? 0) - (times[n] ?? 0));
  return longest;
}

async function keep(
  stage: ChaosPair,
  load: Load,
  { plan, ...seen }: Readonly<{ plan: Plan }> & Record<string, unknown>,
  keepIn: string,
): Promise<string> {
  const directory = join(keepIn, `seed-${plan.seed}-round-${plan.round}`);
  await mkdir(directory, { recursive: true });
  const { samples } = stage.watch;
  const { ends } = stage;
  const history = {
    text: planText(plan),
    plan,
    ...seen,
    ends,
    samples,
    received: load.received,
    wire: load.wire,
  };
  await writeFile(join(directory, 'history.json'), JSON.stringify(history, null, 1));
  await writeFile(join(directory, 'consoles.txt'), stage.pair.transcript());
  // A copy of a running server's files is equivalent to those after a crash.
  await cp(stage.pair.home, join(directory, 'home'), { recursive: true }).catch(() => undefined);
  return directory;
}

const pause = (ms: number): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));
