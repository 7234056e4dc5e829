/**
 * Selects the pair of this machine that a command applies to, and puts that pair's variables into the environment,
 * from which all commands take their defaults.
 */
import { realpathSync } from 'node:fs';
import { INSTANCE } from '../io/system/index.ts';
import { exitCode } from './exit-codes.ts';
import { CliFault, cliFaults } from './faults.ts';
import { directoriesOf, hiddenFile, learnMachine, pairPlaces, type PairPlace } from './this-machine.ts';

/** Commands that apply to the machine, even in a program that a further pair has started. */
const FOR_NO_PAIR = ['init', 'pair', 'pairs'];

/** Returns the arguments with `--pair` after the command, because users may also type it in front. */
export async function choosePair(
  typed: readonly string[],
  environment: NodeJS.ProcessEnv,
  directories: readonly string[] = directoriesOf(environment),
): Promise<string[]> {
  const end = typed.includes('--') ? typed.indexOf('--') : typed.length;
  const { values: names, rest } = parted(typed.slice(0, end), '--pair');
  const profile = parted(rest, '--profile').values.at(-1);
  const [name] = names;
  if (name !== undefined && (profile !== undefined || !names.every((one) => one === name)))
    throw new CliFault('LS_CLI_PAIR_TWICE', cliFaults.LS_CLI_PAIR_TWICE(), exitCode('usage'));

  const inherited = environment[INSTANCE] ?? '';
  if (name === undefined && FOR_NO_PAIR.includes(rest[0] ?? '')) {
    // The store of a new pair must not end up inside that of a further one.
    if (inherited !== '') forget(environment);
    delete environment['LOCKSTEP_INSTANCE'];
    learnMachine(environment);
    return [...typed];
  }

  const wanted = name ?? (profile === undefined && inherited !== '' ? inherited : undefined);
  // The profiles of a further pair must never be used with the store of the first.
  const path = profile ?? environment['LOCKSTEP_PROFILE'] ?? '/';
  const place =
    wanted === undefined
      ? pairPlaces(directories).find(
          ({ instance, directory }) => instance !== null && realPath(directory) === realPath(path),
        )
      : await placeOf(wanted, environment, directories);

  delete environment['LOCKSTEP_INSTANCE'];
  if (place === undefined) learnMachine(environment);
  else adopt(place, environment);
  return [...rest, ...(name === undefined ? [] : ['--pair', name]), ...typed.slice(end)];
}

/** Returns the path as it is if it leads nowhere. */
function realPath(path: string): string {
  try {
    return realpathSync(path);
  } catch {
    return path;
  }
}

/** Separates the values of a flag from all other arguments. A flag without a value stays, and is reported later. */
function parted(words: readonly string[], flag: string): { values: string[]; rest: string[] } {
  const [values, rest, left] = [new Array<string>(), new Array<string>(), [...words]];
  for (let word = left.shift(); word !== undefined; word = left.shift())
    if (word.startsWith(`${flag}=`)) values.push(word.slice(flag.length + 1));
    else if (word === flag && left.length > 0) values.push(...left.splice(0, 1));
    else rest.push(word);
  return { values, rest };
}

async function placeOf(
  name: string,
  environment: NodeJS.ProcessEnv,
  directories: readonly string[],
): Promise<PairPlace> {
  const { isNamed, localPairs } = await import('./local-pairs.ts');
  // A server of a further pair starts without reading the profile of any other pair.
  const further = pairPlaces(directories).find(({ instance }) => isNamed(instance, name));
  if (further !== undefined) return further;
  const pairs = await localPairs(directories);
  const first = pairs.find((pair) => isNamed(pair.name, name));
  if (first === undefined) {
    const names = pairs.map((pair) => pair.name).filter((one) => one !== '');
    const text = cliFaults.LS_CLI_PAIR(name, names, hiddenFile(environment));
    throw new CliFault('LS_CLI_PAIR', text, exitCode('usage'));
  }
  // Two units for one server would compete for its store.
  if (environment[INSTANCE] === name)
    throw new CliFault('LS_CLI_PAIR_FIRST', cliFaults.LS_CLI_PAIR_FIRST(name), exitCode('usage'));
  return first;
}

/** The pair's file takes precedence here, because variables that are already set are those of another pair. */
function adopt({ file, instance }: PairPlace, environment: NodeJS.ProcessEnv): void {
  forget(environment);
  learnMachine(environment, [file]);
  if (instance !== null) environment[INSTANCE] = instance;
}

function forget(environment: NodeJS.ProcessEnv): void {
  delete environment['LOCKSTEP_INSTANCE'];
  delete environment['LOCKSTEP_SERVER'];
  delete environment['LOCKSTEP_PROFILE'];
  delete environment['LOCKSTEP_HOME'];
}
