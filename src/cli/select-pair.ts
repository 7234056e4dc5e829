/**
 * Selects the pair of this machine that a command applies to, and puts that pair's variables into the environment,
 * from which all commands take their defaults.
 */
import { realpathSync } from 'node:fs';
import { INSTANCE_VARIABLE } from '../io/system/index.ts';
import { exitCode } from './exit-codes.ts';
import { CliError, cliErrors } from './errors.ts';
import {
  configDirectories,
  unreadableServerEnv,
  loadServerEnv,
  listInstances,
  type InstancePaths,
} from './server-env.ts';

/** Commands that apply to the machine, even in a program that a further pair has started. */
const MACHINE_COMMANDS = ['init', 'pair', 'pairs'];

/** Returns the arguments with `--pair` after the command, because users may also type it in front. */
export async function selectPair(
  typed: readonly string[],
  environment: NodeJS.ProcessEnv,
  directories: readonly string[] = configDirectories(environment),
): Promise<string[]> {
  const end = typed.includes('--') ? typed.indexOf('--') : typed.length;
  const { values: names, rest } = extractFlag(typed.slice(0, end), '--pair');
  const profile = extractFlag(rest, '--profile').values.at(-1);
  const [name] = names;
  if (name !== undefined && (profile !== undefined || !names.every((one) => one === name)))
    throw new CliError('LS_CLI_PAIR_TWICE', cliErrors.LS_CLI_PAIR_TWICE(), exitCode('usage'));

  const inherited = environment[INSTANCE_VARIABLE] ?? '';
  if (name === undefined && MACHINE_COMMANDS.includes(rest[0] ?? '')) {
    // The store of a new pair must not end up inside that of a further one.
    if (inherited !== '') clearInstanceEnv(environment);
    delete environment['LOCKSTEP_INSTANCE'];
    loadServerEnv(environment);
    return [...typed];
  }

  const pairName = name ?? (profile === undefined && inherited !== '' ? inherited : undefined);
  // The profiles of a further pair must never be used with the store of the first.
  const path = profile ?? environment['LOCKSTEP_PROFILE'] ?? '/';
  const paths =
    pairName === undefined
      ? listInstances(directories).find(
          ({ instance, directory }) => instance !== null && realPath(directory) === realPath(path),
        )
      : await findInstance(pairName, environment, directories);

  delete environment['LOCKSTEP_INSTANCE'];
  if (paths === undefined) loadServerEnv(environment);
  else applyInstanceEnv(paths, environment);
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
function extractFlag(args: readonly string[], flag: string): { values: string[]; rest: string[] } {
  const [values, rest, left] = [new Array<string>(), new Array<string>(), [...args]];
  for (let arg = left.shift(); arg !== undefined; arg = left.shift())
    if (arg.startsWith(`${flag}=`)) values.push(arg.slice(flag.length + 1));
    else if (arg === flag && left.length > 0) values.push(...left.splice(0, 1));
    else rest.push(arg);
  return { values, rest };
}

async function findInstance(
  name: string,
  environment: NodeJS.ProcessEnv,
  directories: readonly string[],
): Promise<InstancePaths> {
  const { isNamed, localPairs } = await import('./local-pairs.ts');
  // A server of a further pair starts without reading the profile of any other pair.
  const further = listInstances(directories).find(({ instance }) => isNamed(instance, name));
  if (further !== undefined) return further;
  const pairs = await localPairs(directories);
  const first = pairs.find((pair) => isNamed(pair.name, name));
  if (first === undefined) {
    const names = pairs.map((pair) => pair.name).filter((one) => one !== '');
    const text = cliErrors.LS_CLI_PAIR(name, names, unreadableServerEnv(environment));
    throw new CliError('LS_CLI_PAIR', text, exitCode('usage'));
  }
  // Two units for one server would compete for its store.
  if (environment[INSTANCE_VARIABLE] === name)
    throw new CliError('LS_CLI_PAIR_FIRST', cliErrors.LS_CLI_PAIR_FIRST(name), exitCode('usage'));
  return first;
}

/** The pair's file takes precedence here, because variables that are already set are those of another pair. */
function applyInstanceEnv({ file, instance }: InstancePaths, environment: NodeJS.ProcessEnv): void {
  clearInstanceEnv(environment);
  loadServerEnv(environment, [file]);
  if (instance !== null) environment[INSTANCE_VARIABLE] = instance;
}

function clearInstanceEnv(environment: NodeJS.ProcessEnv): void {
  delete environment['LOCKSTEP_INSTANCE'];
  delete environment['LOCKSTEP_SERVER'];
  delete environment['LOCKSTEP_PROFILE'];
  delete environment['LOCKSTEP_HOME'];
}
