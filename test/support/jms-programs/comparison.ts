/** Runs a program or a conversation against ActiveMQ, the last release and a pair, and compares what it observes. */
import { comparedProgram } from './compared-program.ts';
import type { Driver, Observation } from './driver.ts';
import { ACTIVE_MQ, RELEASE, verdictOf, type Verdict } from './judges.ts';
import { programText, type Options, type Step } from './program.ts';
import { stompConversation } from './stomp-conversation.ts';
import { xaProgram } from './xa-program.ts';

/** The waits for a message that does not come. A difference counts only if it stays with longer ones. */
const QUIET_MS = [240, 720, 1_800];

/** The ports of each pair's active server. `release`: null if it is not a judge. */
export type Ports = Readonly<{ ours: number; release: number | null }>;

/** `listed`: the known differences that it has met. `repeats`: how often a difference has gone away with longer waits. */
export type Comparison = Readonly<{
  failure: string | null;
  listed: string[];
  messages: number;
  repeats: number;
}>;

type Observed = Readonly<{ activeMq: Observation[]; release: Observation[] | null; ours: Observation[] }>;

function judged(program: readonly Step[], { activeMq, release, ours }: Observed) {
  const verdicts: Verdict[] = [verdictOf(ACTIVE_MQ, program, activeMq, ours)];
  if (release !== null) verdicts.push(verdictOf(RELEASE, program, release, ours));
  return {
    difference: verdicts.find((one) => one.type === 'different'),
    listed: verdicts.flatMap((one) => (one.type === 'listed' ? one.name : [])),
    messages: ours.filter(({ fields }) => 'message' in fields).length,
  };
}

async function observe(
  driver: Driver,
  program: readonly Step[],
  port: number,
  terms: Options,
): Promise<Observation[]> {
  const rankOf = ({ step, fields }: Observation): number =>
    program[step]?.options['unordered'] === true ? Number(fields['n'] ?? Number.MAX_SAFE_INTEGER) : 0;
  return (await driver.run(program, [port], terms).ended).toSorted(
    (a, b) => a.step - b.step || rankOf(a) - rankOf(b),
  );
}

async function runAll(driver: Driver, program: readonly Step[], ports: Ports, quiet: number) {
  const activeMq = await observe(driver, program, driver.activeMqPort, { quiet, omitsRepeats: true });
  const expecting = program.map((step, n) => ({
    ...step,
    options: { ...step.options, expect: activeMq.filter((one) => one.step === n).length },
  }));
  const [ours, release] = await Promise.all([
    observe(driver, expecting, ports.ours, { quiet }),
    ports.release === null ? null : observe(driver, expecting, ports.release, { quiet }),
  ]);
  return judged(program, { activeMq, release, ours });
}

export const compareProgram = (driver: Driver, seed: number, ports: Ports): Promise<Comparison> =>
  compareSteps(driver, `seed ${seed}`, comparedProgram(seed), ports);

export const compareXaProgram = (driver: Driver, seed: number, ports: Ports): Promise<Comparison> =>
  compareSteps(driver, `XA seed ${seed}`, xaProgram(seed), ports);

async function compareSteps(
  driver: Driver,
  title: string,
  program: readonly Step[],
  ports: Ports,
): Promise<Comparison> {
  let found: Extract<Verdict, { type: 'different' }> | undefined;
  let repeats = 0;
  for (const quiet of QUIET_MS) {
    // The steps up to a difference are tried first, which is quicker if it stays.
    if (found !== undefined)
      found = (await runAll(driver, program.slice(0, found.step + 1), ports, quiet)).difference;
    if (found !== undefined) continue;
    if (quiet !== QUIET_MS[0]) repeats += 1;
    const { difference, ...rest } = await runAll(driver, program, ports, quiet);
    if (difference === undefined) return { failure: null, repeats, ...rest };
    found = difference;
  }
  return {
    failure: `${title}: ${found?.text}\n${programText(program)}`,
    listed: [],
    messages: 0,
    repeats,
  };
}

export async function compareConversation(driver: Driver, seed: number, ports: Ports): Promise<Comparison> {
  const [activeMq, release, ours] = await Promise.all([
    stompConversation(seed, driver.activeMqPort + 1, true),
    ports.release === null ? null : stompConversation(seed, ports.release),
    stompConversation(seed, ports.ours),
  ]);
  const { difference, ...rest } = judged([], { activeMq, release, ours });
  if (difference === undefined) return { failure: null, repeats: 0, ...rest };
  const before = ours.slice(0, difference.step).map(({ fields }) => JSON.stringify(fields));
  return { failure: [`STOMP seed ${seed}: ${difference.text}`, ...before].join('\n'), repeats: 0, ...rest };
}
