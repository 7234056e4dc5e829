/** Formats the output of `lockstep simulate`: progress, the story of a run that broke a promise, and the totals. */
import { LIVENESS_MS, type Run, type Totals } from '../../simulator/index.ts';
import { choicesOf, type Wanted } from './simulate-runs.ts';

/** Lines to print of a story. The start of a problem is usually near its end. */
const STORY_LINES = 40;
const PROGRESS_EVERY_MS = 5_000;
const BAR_WIDTH = 30;

/** Prints the progress from time to time. */
export class Progress {
  readonly runs: Run[] = [];
  readonly #wanted: number;
  readonly #began = performance.now();
  #toldAt = this.#began;
  #broken = 0;
  #virtualMs = 0;

  constructor(wanted: number) {
    this.#wanted = wanted;
  }

  get seconds(): number {
    return (performance.now() - this.#began) / 1_000;
  }

  ran(run: Run): void {
    this.runs.push(run);
    this.#virtualMs += run.virtualMs;
    if (run.broken !== null) this.#broken += 1;
    const now = performance.now();
    if (now - this.#toldAt < PROGRESS_EVERY_MS) return;
    this.#toldAt = now;
    console.log(
      `${this.runs.length} of ${this.#wanted} runs, ${this.#broken} of them broke a promise; ` +
        speed(this.runs.length, this.#virtualMs / 3_600_000, this.seconds),
    );
  }
}

const speed = (runs: number, virtualHours: number, seconds: number): string =>
  `${(runs / seconds).toFixed(1)} runs per second, ${(virtualHours / seconds).toFixed(3)} virtual hours per second`;

const repeat = (seed: number, wanted: Wanted): string =>
  [`lockstep simulate --seed ${seed} --seconds ${wanted.seconds}`, ...choicesOf(wanted)].join(' ');

export const storyText = (story: readonly string[]): string => story.slice(-STORY_LINES).join('\n');

export const failureText = (run: Run, wanted: Wanted): string =>
  [
    `Seed ${run.seed} breaks a promise: ${run.broken?.promise ?? ''}`,
    `  ${run.broken?.what ?? ''}`,
    `The last lines of its log:`,
    storyText(run.story ?? []),
    `Repeat it:        ${repeat(run.seed, wanted)}`,
    `All of its lines: ${repeat(run.seed, wanted)} --verbose`,
  ].join('\n');

/** `seconds`: the real time that the runs took; null if it means nothing. */
export function summary(totals: Totals, seconds: number | null = null): string[] {
  const { runs, broken, hash, virtualHours, cpuSeconds, acknowledged, delivered, healedMsMax } = totals;
  const entered = Object.entries(totals.states).map(([state, count]) => `${state} ${count}`);
  const forwards = Object.entries(totals.forwards).map(([what, count]) => `${what} ${count}`);
  return [
    ...histogram(totals.faults),
    `States entered: ${entered.join(', ')}`,
    `Runs with a share: ${totals.locks.share}; with a witness: ${totals.locks.witness}`,
    ...(forwards.length === 0 ? [] : [`Forwards: ${forwards.join(', ')}`]),
    `${runs} runs, ${virtualHours.toFixed(2)} virtual hours, ${cpuSeconds.toFixed(1)} s of CPU time` +
      (seconds === null ? '' : `, ${seconds.toFixed(1)} s: ${speed(runs, virtualHours, seconds)}`),
    `${acknowledged} messages acknowledged, ${delivered} delivered; recovered within ${healedMsMax.toFixed(0)} ms (bound: ${LIVENESS_MS})`,
    `Trace ${hash}`,
    broken.length === 0
      ? 'Every promise was kept.'
      : `${broken.length} runs broke a promise: seeds ${broken.map(({ seed }) => seed).join(', ')}`,
  ];
}

function histogram(faults: Totals['faults']): string[] {
  const counts = Object.entries(faults);
  const most = Math.max(1, ...counts.map(([, count]) => count));
  return counts.map(
    ([name, count]) =>
      `${String(count).padStart(8)}  ${name.padEnd(20)} ${'█'.repeat(Math.ceil((count / most) * BAR_WIDTH))}`,
  );
}

/** Returns the report as JSON. */
export const report = ({ broken, ...totals }: Totals, wanted: Wanted, seconds: number): unknown => ({
  from: wanted.from,
  seeds: wanted.seeds,
  seconds: wanted.seconds,
  faultsWanted: wanted.faults ?? null,
  lockWanted: wanted.lock ?? null,
  forwardsWanted: wanted.forwards ?? null,
  isKept: broken.length === 0,
  broken: broken.map((run) => ({ seed: run.seed, ...run.broken, repeat: repeat(run.seed, wanted) })),
  ...totals,
  livenessMs: LIVENESS_MS,
  realSeconds: seconds,
  node: process.version,
});
