/** Checks every run of the pair within bounds. Prints the shortest run that breaks an invariant. */
import { InvalidArgumentError, Option, type Command } from 'commander';
import { bytesText } from '../../base/index.ts';
import {
  CLAUSES,
  Explorer,
  noBounds,
  rounds,
  transcript,
  checkLiveness,
  type Bounds,
  type Clause,
  type Exploration,
  type Progress,
  type Round,
  type ExplorerSettings,
} from '../../verify/explorer/index.ts';
import { exitCode } from '../exit-codes.ts';

type ExploreOptions = Readonly<{
  list: boolean;
  long: boolean;
  round: readonly Round[];
  start: ExplorerSettings['start'];
  lock: ExplorerSettings['lock'];
  copies: ExplorerSettings['copies'];
  bounds?: Bounds;
  without: readonly Clause[];
  states: number;
  json: boolean;
}>;

export function addExploreCommand(program: Command): void {
  program
    .command('explore')
    .description('check every possible run of the pair with a few faults')
    .option('--list', 'list the rounds without running them', false)
    .option('--long', 'include the long rounds, which take minutes', false)
    .option('--round <name>', 'run only this round; repeatable', toRounds, [])
    .option(
      '--bounds <list>',
      `run one round with these bounds: ${Object.keys(noBounds).join(',')} as name=number or name=unlimited`,
      toBounds,
    )
    .addOption(
      new Option('--start <where>', 'start of that round')
        .choices(['new', 'protected', 'cloned'])
        .default('protected'),
    )
    .addOption(
      new Option('--lock <kind>', 'behaviour of the lock in that round')
        .choices(['exclusive', 'lying', 'witness'])
        .default('exclusive'),
    )
    .addOption(
      new Option('--copies <kind>', 'how that round writes copies')
        .choices(['whole', 'torn'])
        .default('whole'),
    )
    .option(
      '--without <clause>',
      `leave out a clause of the protocol; repeatable: ${Object.keys(CLAUSES).join(', ')}`,
      toClauses,
      [],
    )
    .option('--states <number>', 'maximum number of states in a round', toNumber, 300_000_000)
    .option('--json', 'print a line of JSON for each round', false)
    .action((options: ExploreOptions) => {
      if (options.list) {
        for (const round of rounds)
          console.log(`${round.size.padEnd(6)} ${round.name.padEnd(18)} ${round.title}`);
        return;
      }
      const results = roundsOf(options).map((round) => ({ ...round, result: runRound(round, options) }));
      const titlesOf = (wanted: Result): string =>
        results.flatMap(({ title, result }) => (result === wanted ? [title] : [])).join('; ');
      const [broken, unfinished] = [titlesOf('broken'), titlesOf('unfinished')];
      const [text, reason] =
        broken !== ''
          ? ([`Broken: ${broken}.`, 'fault'] as const)
          : unfinished !== ''
            ? ([`Not finished: ${unfinished}. Raise --states.`, 'refused'] as const)
            : (['Everything holds.', 'done'] as const);
      if (!options.json) console.log(text);
      process.exitCode = exitCode(reason);
    });
}

function roundsOf({ long, round, bounds, start, lock, copies, without }: ExploreOptions): readonly Round[] {
  const defaultRounds = rounds.filter(({ size }) => size === 'quick' || (long && size === 'long'));
  const own = (of: Bounds): Round => ({
    name: 'own',
    title: 'as told',
    size: 'long',
    settings: { start, lock, copies, bounds: of, without: new Set() },
    checksLiveness: false,
  });
  const chosen = bounds !== undefined ? [own(bounds)] : round.length > 0 ? round : defaultRounds;
  return chosen.map((one) => ({ ...one, settings: { ...one.settings, without: new Set(without) } }));
}

type Result = 'holds' | 'broken' | 'unfinished';

/** Runs one round and prints the result. */
function runRound(
  { name, title, settings, checksLiveness }: Round,
  { states: statesMax, json }: ExploreOptions,
): Result {
  const began = performance.now();
  const explorer = new Explorer(settings, checksLiveness);
  const found = explorer.explore({ statesMax, onProgress: progressOf(title) });
  const liveness = found.isExhausted && checksLiveness ? checkLiveness(explorer) : null;
  const broken = found.violation ?? liveness?.violation ?? null;
  const seconds = Number(((performance.now() - began) / 1000).toFixed(1));
  const isLive = liveness !== null && liveness.checked > 0;
  const result = broken !== null ? 'broken' : found.isExhausted ? 'holds' : 'unfinished';
  const verdict = {
    broken: 'BROKEN',
    unfinished: 'nothing is broken so far',
    holds: `everything holds${isLive ? ', and the pair can always recover' : ''}`,
  }[result];
  if (json) {
    const { violation: _violation, ...figures } = found;
    console.log(JSON.stringify({ round: name, ...figures, seconds, verdict }));
  } else console.log(`${title}: ${figuresOf(found)}, ${seconds} s: ${verdict}`);
  if (broken !== null) console.log(transcript(broken).join('\n'));
  return result;
}

const figuresOf = ({ states, depth, isExhausted, heldBack }: Exploration): string =>
  `${states} states (${isExhausted ? 'all there are' : 'not all'}${
    heldBack === 0 ? '' : `, ${heldBack} moves held back by full queues`
  }), ${depth} moves deep`;

const PROGRESS_EVERY_MS = 10_000;

/** Prints the progress to stderr from time to time, because a round can take hours. */
function progressOf(title: string): (progress: Progress) => void {
  let last = performance.now();
  let lastStates = 0;
  return ({ depth, states, expanded }) => {
    const now = performance.now();
    if (now - last < PROGRESS_EVERY_MS) return;
    const perSecond = Math.round(((states - lastStates) * 1000) / (now - last));
    const { rss } = process.memoryUsage();
    console.error(
      `${title}: ${depth} moves deep, ${states} states, ${states - expanded} still open, ${perSecond} a second, ${bytesText(rss)}`,
    );
    last = now;
    lastStates = states;
  };
}

function toRounds(name: string, before: readonly Round[]): readonly Round[] {
  const found = rounds.find((round) => round.name === name);
  if (found === undefined) throw new InvalidArgumentError(`there is no round ${name}; see --list`);
  return [...before, found];
}

const COUNTED: readonly (keyof Bounds)[] = ['operations', 'claims', 'wipes', 'damages'];

function toBounds(list: string): Bounds {
  const given = list.split(',').map((one) => {
    const [name = '', number = ''] = one.split('=');
    if (!Object.hasOwn(noBounds, name)) throw new InvalidArgumentError(`there is no bound ${name}`);
    if (number !== 'unlimited') return [name, toNumber(number)];
    if (COUNTED.some((counted) => counted === name))
      throw new InvalidArgumentError(`${name} can't be unlimited`);
    return [name, Infinity];
  });
  // Every name has just been found among the bounds.
  return { ...noBounds, rewrites: Infinity, ...(Object.fromEntries(given) as Partial<Bounds>) };
}

function toClauses(name: string, before: readonly Clause[]): readonly Clause[] {
  const clause = Object.keys(CLAUSES).find((one): one is Clause => one === name);
  if (clause === undefined) throw new InvalidArgumentError(`there is no clause ${name}`);
  return [...before, clause];
}

function toNumber(text: string): number {
  if (!/^\d{1,9}$/.test(text)) throw new InvalidArgumentError('Use a whole number.');
  return Number(text);
}
