/**
 * Simulates the whole pair in virtual time, with random faults from a seed. For a run that breaks a promise, prints
 * the command that repeats it.
 */
import { InvalidArgumentError, Option, type Command } from 'commander';
import {
  FAULT_NAMES,
  FORWARD_CHOICES,
  LASTING_CHOICES,
  LOCK_KINDS,
  runTotalsOf,
  type FaultName,
} from '../../verify/simulator/index.ts';
import { exitCode } from '../exit-codes.ts';
import { refuseForeign, writeOutput } from '../terminal/output-file.ts';
import { searchPlantedBugs, plantChoices } from './planted-bugs.ts';
import { failureText, SimulationProgress, jsonReport, storyText, summaryLines } from './simulate-report.ts';
import { runsInThisProcess, runsInProcesses, runSeed, type SimulationRequest } from './simulate-runs.ts';

type SimulateOptions = SimulationRequest &
  Readonly<{
    seed?: number;
    jobs: number;
    json?: string;
    verbose: boolean;
    lines: boolean;
    plant?: string;
  }>;

export function addSimulateCommand(program: Command): void {
  program
    .command('simulate')
    .description('simulate the pair in virtual time with random faults')
    .option('--seeds <number>', 'number of runs', parseInteger, 50)
    .option('--from <seed>', 'first seed', parseInteger, 1)
    .option('--seed <seed>', 'run only this seed and print its log', parseInteger)
    .option('--verbose', "with --seed: print every line, and every step of the pair's state machine", false)
    .option('--seconds <number>', 'virtual seconds with faults in each run', parseInteger, 120)
    .option('--faults <list>', `use only these faults: ${FAULT_NAMES.join(',')}`, toFaults)
    .addOption(
      new Option(
        '--lock <kind>',
        'use only this kind of lock; otherwise one run in four has a witness',
      ).choices(LOCK_KINDS),
    )
    .addOption(
      new Option(
        '--forwards <kind>',
        'give each run this kind of forward; otherwise one run in four has forwards',
      ).choices(FORWARD_CHOICES),
    )
    .addOption(
      new Option(
        '--lasting <fault>',
        'end each run with this lasting fault; otherwise one run in two has one',
      ).choices(LASTING_CHOICES),
    )
    .option('--jms', 'give each run JMS programs; otherwise one run in five has them')
    .option('--jobs <number>', 'number of processes', parseInteger, 1)
    .option('--json <file>', 'write the result, the range of seeds and all counts to a file')
    .addOption(new Option('--lines', 'print a line of JSON for each run instead of a report').hideHelp())
    .addOption(
      new Option('--plant <name>', 'run with a planted bug until it is caught, and print a table').choices(
        plantChoices,
      ),
    )
    .action(async (options: SimulateOptions) => {
      if (options.plant !== undefined) return searchPlantedBugs({ ...options, plant: options.plant });
      const hasPassed = await (options.seed === undefined
        ? simulateMany(options)
        : simulateOne(options.seed, options));
      if (!hasPassed) process.exitCode = exitCode('fault');
    });
}

/** Returns true if every promise was kept. */
async function simulateOne(seed: number, options: SimulateOptions): Promise<boolean> {
  const { run, trace, story } = await runSeed(seed, options, options.verbose);
  console.log(options.verbose ? trace.join('\n') : storyText(story));
  console.log(summaryLines(runTotalsOf([run])).join('\n'));
  return run.broken === null;
}

/** Matches the start of a report file. */
const REPORT = /^\{\s*"from": \d+,\s*"seeds": /;

async function simulateMany(options: SimulateOptions): Promise<boolean> {
  if (options.lines) {
    for await (const run of runsInThisProcess(options)) console.log(JSON.stringify(run));
    return true;
  }
  if (options.json !== undefined) await refuseForeign(options.json, REPORT);
  const progress = new SimulationProgress(options.seeds);
  for await (const run of options.jobs > 1
    ? runsInProcesses(options, options.jobs)
    : runsInThisProcess(options)) {
    if (run.broken !== null) console.log(failureText(run, options));
    progress.record(run);
  }
  const totals = runTotalsOf(progress.runs);
  console.log(summaryLines(totals, progress.seconds).join('\n'));
  if (options.json !== undefined)
    await writeOutput(
      options.json,
      JSON.stringify(jsonReport(totals, options, progress.seconds), null, 2),
      REPORT,
    );
  return totals.broken.length === 0;
}

function parseInteger(text: string): number {
  if (!/^\d{1,9}$/.test(text)) throw new InvalidArgumentError('Use a whole number.');
  return Number(text);
}

function toFaults(list: string): readonly FaultName[] {
  return list.split(',').map((name) => {
    const fault = FAULT_NAMES.find((known) => known === name);
    if (fault === undefined) throw new InvalidArgumentError(`There is no fault ${name}.`);
    return fault;
  });
}
