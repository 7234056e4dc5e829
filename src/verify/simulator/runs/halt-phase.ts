/**
 * Plants a bug that throws while one message is applied, on one server or on both. A server may fail meanwhile. If the
 * pair calls its operator, that installs another release, or cuts the journal. Source: PROTOCOL.md §2 Halt, Cut.
 */
import { SERVERS } from '../../../base/index.ts';
import { oneAcknowledges } from '../checkers/one-acknowledges.ts';
import { callsOperator, failLater, isWhole, lasts, type PhaseDeps } from './rot-phase.ts';

const FAILURE_MS_MAX = 20_000;
const KEEPS_STORE = 'a cut sets the store aside';

/** Returns false after a cut, which ends the run, because acknowledged messages may be missing from then on. */
export async function runHaltPhase(deps: PhaseDeps): Promise<boolean> {
  const { pair, monitor, recovery, random } = deps;
  const machines = SERVERS.map((name) => pair.machines[name]);
  await recovery.wait(
    'before the bug',
    lasts(pair, () => isWhole(pair)),
  );
  const faulty = random.chance(0.5) ? machines : [random.oneOf(machines)];
  let poison: string | null = null;
  for (const machine of faulty)
    machine.throwsAt = (payload) => payload.includes('|') && (poison ??= payload) === payload;
  monitor.trace.addToStory(`fault: an operation throws (${faulty.map(({ name }) => name).join(' and ')})`);
  const failure = random.chance(0.5) ? failLater(random.oneOf(machines), deps) : null;
  await monitor.runUntil(() => poison !== null && pair.clock.now() > (failure?.endsAt ?? 0), FAILURE_MS_MAX);
  const isRecovered = lasts(pair, () => isWhole(pair));
  const isDown = lasts(pair, () => pair.active === null && machines.some(callsOperator));
  await recovery.wait('after the bug', () => [isRecovered(), isDown()].includes(true));
  if (pair.active !== null || monitor.broken !== null) {
    for (const machine of faulty) machine.throwsAt = null;
    return true;
  }
  if (faulty.length === 1 && failure === null)
    monitor.reportViolation('a bug on one server needs no operator', `the pair is ${pair.states}`);
  if (random.chance(0.5) && (await cut(deps))) return false;
  monitor.trace.addToStory('an operator installs a release without the bug');
  for (const machine of faulty) {
    machine.crash();
    machine.throwsAt = null;
    machine.start();
  }
  await recovery.wait(
    'with another release',
    lasts(pair, () => isWhole(pair)),
  );
  return true;
}

/** Returns false if neither server allows it. */
async function cut({ pair, monitor, recovery }: PhaseDeps): Promise<boolean> {
  const finished = async <T>(work: Promise<T>): Promise<T | undefined> => {
    const outcome: { value?: T } = {};
    void work.then((value) => (outcome.value = value));
    await recovery.wait('during the cut', () => 'value' in outcome);
    return outcome.value;
  };
  for (const name of SERVERS) {
    const { server, disk } = pair.machines[name];
    const plan = server && (await finished(server.repair.cut.plan()));
    if (!server || typeof plan !== 'object' || plan === null) continue;
    monitor.trace.addToStory(`an operator cuts the journal of the ${name} before entry ${plan.entry}`);
    monitor.onlyPromises ??= [
      oneAcknowledges({ pair }).guarantee,
      KEEPS_STORE,
      'the pair heals',
      'no part fails',
    ];
    const store = disk.current;
    const whyNot = await finished(server.repair.cut.run({ entry: plan.entry, isPeerOff: false }));
    if (whyNot !== null || !disk.setAside.some(({ storeId }) => storeId === store))
      monitor.reportViolation(KEEPS_STORE, whyNot ?? 'it is gone');
    server.pair.emit({ type: 'forceAsked', request: { by: 'operator', why: 'cut', at: '' } });
    for (const machine of [pair.primary, pair.secondary]) machine.throwsAt = null;
    const isEqual = (): boolean =>
      pair.primary.server?.broker.digest() === pair.secondary.server?.broker.digest();
    const isSettled = lasts(pair, () => isWhole(pair));
    await recovery.wait('after the cut', () => isSettled() && isEqual());
    return true;
  }
  return false;
}
