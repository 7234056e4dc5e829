/**
 * Reads server.env, in which `lockstep init` has written which server this machine is, its profile and its data
 * directory. The service reads the same file. Environment variables take precedence. Each further pair has such a
 * file in `pairs/<name>`, below the directory of the first pair.
 */
import { accessSync, constants, existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { errorCode, decodeText } from '../base/index.ts';
import { platform } from '../io/platform/index.ts';

/** `NAME=value`, as in systemd's EnvironmentFile. */
const LINE = /^\s*(LOCKSTEP_[A-Z]+)\s*=\s*(?:"([^"]*)"|'([^']*)'|(.*?))\s*$/;

export const configDirectories = (
  environment: NodeJS.ProcessEnv,
): readonly [user: string, machine: string] => {
  const { user, machine } = platform.directories(environment);
  return [user.config, machine.config];
};

const serverEnvFiles = (environment: NodeJS.ProcessEnv): readonly string[] =>
  configDirectories(environment).map((directory) => join(directory, 'server.env'));

/** `file`: its server.env. `instance`: the name of a further pair; null for the first. */
export type InstancePaths = Readonly<{ directory: string; file: string; instance: string | null }>;

/** Returns the directory of a further pair, below that of the first pair's files or data. */
export const instanceDirectory = (directory: string, name = ''): string => join(directory, 'pairs', name);

/** Returns the first pair, then the further ones by name. Reads no profile. */
export function listInstances(
  directories: readonly string[] = configDirectories(process.env),
): InstancePaths[] {
  const at = (directory: string, instance: string | null): InstancePaths[] => {
    const file = join(directory, 'server.env');
    return existsSync(file) ? [{ directory, file, instance }] : [];
  };
  return [
    ...directories.flatMap((directory) => at(directory, null)).slice(0, 1),
    ...[...new Set(directories)].flatMap((directory) =>
      namesIn(instanceDirectory(directory)).flatMap((name) => at(instanceDirectory(directory, name), name)),
    ),
  ];
}

function namesIn(directory: string): string[] {
  try {
    return readdirSync(directory).sort((a, b) => a.localeCompare(b, 'en', { numeric: true }));
  } catch {
    return [];
  }
}

/** Returns the directories for a new pair's files and data: system-wide for root, otherwise the user's. */
export function defaultDirectories(environment: NodeJS.ProcessEnv): { directory: string; home: string } {
  const { config, state } = platform.directories(environment)[process.getuid?.() === 0 ? 'machine' : 'user'];
  return { directory: config, home: resolve(environment['LOCKSTEP_HOME'] ?? state) };
}

/** Returns true if a package or an operator has installed this systemd unit. */
export const hasUnit = (name: string): boolean =>
  ['/usr/lib', '/etc'].some((place) => existsSync(`${place}/systemd/system/${name}.service`));

/**
 * Returns the command that starts a server. `directory`: that of the first pair. A service has its own user, who could
 * not read files written by `lockstep serve` as root.
 */
export const startCommand = (
  directory: string,
  { instance }: Readonly<{ instance: string | undefined }>,
): string =>
  directory === '/etc/lockstep' && hasUnit(instance === undefined ? 'lockstep' : 'lockstep@')
    ? 'systemctl enable --now lockstep'
    : 'lockstep serve';

/** Returns false if this process is root and the data of this machine's server belongs to another user. */
export function ownsItsData(environment: NodeJS.ProcessEnv, home: string): boolean {
  if (process.getuid?.() !== 0 || environment['LOCKSTEP_SERVER'] === undefined) return true;
  return (statSync(home, { throwIfNoEntry: false })?.uid ?? 0) === 0;
}

/** Adds the variables of the first existing file to `environment`, without changing those that are set. */
export function loadServerEnv(environment: NodeJS.ProcessEnv, files = serverEnvFiles(environment)): void {
  for (const file of files) {
    const text = textOf(file);
    if (text === null) continue;
    for (const line of text.split('\n')) {
      const [, name, ...values] = LINE.exec(line) ?? [];
      if (name !== undefined) environment[name] ??= values.find((value) => value) ?? '';
    }
    return;
  }
}

/** Returns the file that names this machine's server if this user can't read it; otherwise null. */
export function unreadableServerEnv(environment: NodeJS.ProcessEnv): string | null {
  const [, machine] = configDirectories(environment);
  const file = join(machine, 'server.env');
  try {
    accessSync(file, constants.R_OK);
    return null;
  } catch (error) {
    return errorCode(error) === 'EACCES' ? file : null;
  }
}

/** Ignores an unreadable file. The profile is then unreadable too, and that error is reported. */
function textOf(file: string): string | null {
  try {
    return decodeText(readFileSync(file));
  } catch {
    return null;
  }
}
