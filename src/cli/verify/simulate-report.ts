/** Formats the output of `lockstep simulate`: progress, the story of a run that broke a promise, and the totals. */
import { LIVENESS_MS, type RunSummary, type RunTotals } from '../../verify/simulator/index.ts';
import { choiceArguments, type SimulationRequest } from './simulate-runs.ts';

/** Lines to print of a story. The start of a problem is usually near its end. */
const STORY_LINES = 40;
const PROGRESS_EVERY_MS = 5_000;
const BAR_WIDTH = 30;

/** Prints the progress from time to time. */
export class SimulationProgress {
  readonly runs: RunSummary[] = [];
  readonly #total: number;
  readonly #startedAt = performance.now();
  #printedAt = this.#startedAt;
  #broken = 0;
  #virtualMs = 0;

  constructor(total: number) {
    this.#total = total;
  }

  get seconds(): number {
    return (performance.now() - this.#startedAt) / 1_000;
  }

  record(run: RunSummary): void {
    this.runs.push(run);
    this.#virtualMs += run.virtualMs;
    if (run.broken !== null) this.#broken += 1;
    const now = performance.now();
    if (now - this.#printedAt < PROGRESS_EVERY_MS) return;
    this.#printedAt = now;
    console.log(
      `${this.runs.length} of ${this.#total} runs, ${this.#broken} of them broke a promise; ` +
        speed(this.runs.length, this.#virtualMs / 3_600_000, this.seconds),
    );
  }
}

const speed = (runs: number, virtualHours: number, seconds: number): string =>
  `${(runs / seconds).toFixed(1)} runs per second, ${(virtualHours / seconds).toFixed(3)} virtual hours per second`;

const repeat = (seed: number, request: SimulationRequest): string =>
  [`lockstep simulate --seed ${seed} --seconds ${request.seconds}`, ...choiceArguments(request)].join(' ');

export const storyText = (story: readonly string[]): string => story.slice(-STORY_LINES).join('\n');

export const failureText = (run: RunSummary, request: SimulationRequest): string =>
  [
    `Seed ${run.seed} breaks a promise: ${run.broken?.promise ?? ''}`,
    `  ${run.broken?.what ?? ''}`,
    `The last lines of its log:`,
    storyText(run.story ?? []),
    `Repeat it:        ${repeat(run.seed, request)}`,
    `All of its lines: ${repeat(run.seed, request)} --verbose`,
  ].join('\n');

/** `seconds`: the real time that the runs took; null if it means nothing. */
export function summaryLines(totals: RunTotals, seconds: number | null = null): string[] {
  const { runs, broken, hash, virtualHours, cpuSeconds, acknowledged, delivered, healedMsMax } = totals;
  const entered = Object.entries(totals.states).map(([state, count]) => `${state} ${count}`);
  const archive = Object.entries(totals.archive).map(([what, count]) => `${what} ${count}`);
  const forwards = Object.entries(totals.forwards).map(([what, count]) => `${what} ${count}`);
  const jms = Object.entries(totals.jms).map(([what, count]) => `${what} ${count}`);
  const lasting = Object.entries(totals.lasting).map(([what, count]) => `${what} ${count}`);
  return [
    ...histogram(totals.faults),
    `States entered: ${entered.join(', ')}`,
    `Runs with a share: ${totals.locks.share}; with a witness: ${totals.locks.witness}`,
    ...(archive.length === 0 ? [] : [`Archives: ${archive.join(', ')}`]),
    ...(forwards.length === 0 ? [] : [`Forwards: ${forwards.join(', ')}`]),
    ...(jms.length === 0 ? [] : [`JMS: ${jms.join(', ')}`]),
    ...(lasting.length === 0 ? [] : [`Lasting faults: ${lasting.join(', ')}`]),
    `${runs} runs, ${virtualHours.toFixed(2)} virtual hours, ${cpuSeconds.toFixed(1)} s of CPU time` +
      (seconds === null ? '' : `, ${seconds.toFixed(1)} s: ${speed(runs, virtualHours, seconds)}`),
    `${acknowledged} messages acknowledged, ${delivered} delivered; recovered within ${healedMsMax.toFixed(0)} ms (bound: ${LIVENESS_MS})`,
    `Trace ${hash}`,
    broken.length === 0
      ? 'Every promise was kept.'
      : `${broken.length} runs broke a promise: seeds ${broken.map(({ seed }) => seed).join(', ')}`,
  ];
}

function histogram(faults: RunTotals['faults']): string[] {
  const counts = Object.entries(faults);
  const most = Math.max(1, ...counts.map(([, count]) => count));
  return counts.map(
    ([name, count]) =>
      `${String(count).padStart(8)}  ${name.padEnd(20)} ${'█'.repeat(Math.ceil((count / most) * BAR_WIDTH))}`,
  );
}

/** Returns the report as JSON. */
export const jsonReport = (
  { broken, ...totals }: RunTotals,
  request: SimulationRequest,
  seconds: number,
): unknown => ({
  from: request.from,
  seeds: request.seeds,
  seconds: request.seconds,
  faultsWanted: request.faults ?? null,
  lockWanted: request.lock ?? null,
  forwardsWanted: request.forwards ?? null,
  jmsWanted: request.jms ?? null,
  lastingWanted: request.lasting ?? null,
  isKept: broken.length === 0,
  broken: broken.map((run) => ({ seed: run.seed, ...run.broken, repeat: repeat(run.seed, request) })),
  ...totals,
  livenessMs: LIVENESS_MS,
  realSeconds: seconds,
  node: process.version,
});
