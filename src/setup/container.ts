/**
 * Sets up a container from its environment: the profiles of both servers, or the pair of a witness. Source:
 * docs/setup/containers.md.
 */
import { randomBytes } from 'node:crypto';
import { mkdir, readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { parse, stringify } from 'yaml';
import {
  errorText,
  nullIfMissing,
  otherServer,
  SERVERS,
  trimmedText,
  protocolOfKind,
  type ServerName,
} from '../base/index.ts';
import { witnessKey, isWitnessKey, type WitnessKeys } from '../io/witness-client/index.ts';
import {
  environmentHeader,
  environmentPathsIn,
  withEditLock,
  parseHostAndPort,
  hostAndPortText,
  parseHost,
  isRecord,
  isSection,
  redactCredentials,
  WITNESS_PORT,
  parseYaml,
} from '../profile/index.ts';
import { setupErrors, SetupError } from './errors.ts';
import { overwriteFiles } from './write-files.ts';
import type { PlannedFile } from './plan.ts';
import { Variables, type Environment } from './variables.ts';

type Tree = Record<string, unknown>;
type Path = readonly string[];

/** If one of these is set, the profiles come from the environment. */
const PROFILE_VARIABLES = [
  ...['PRIMARY', 'SECONDARY', 'WITNESS', 'SECRET'],
  ...['SETTINGS', 'PRIMARY_SETTINGS', 'SECONDARY_SETTINGS'],
].map((name) => `LOCKSTEP_${name}`);

/** Returns the lines of an environment file with a new secret, and the witness's key for it. */
export function newSecrets(): string[] {
  const secret = randomBytes(24).toString('hex');
  return [`LOCKSTEP_SECRET=${secret}`, `LOCKSTEP_WITNESS_KEY=${witnessKey(secret)}`];
}

/** Returns null if the environment has no pair for the witness. Rejects with `SetupError`. */
export async function witnessPairFrom(
  environment: Environment,
): Promise<(Readonly<{ name: string }> & WitnessKeys) | null> {
  const variables = new Variables(environment);
  if (!variables.has('LOCKSTEP_WITNESS_KEY')) return null;
  const name = await variables.pairName();
  const key = await variables.required('LOCKSTEP_WITNESS_KEY', "the pair's key", parseWitnessKey);
  const otherKey = await variables.optional('LOCKSTEP_OTHER_WITNESS_KEY', parseWitnessKey);
  variables.check();
  return { name, key, ...(otherKey ? { otherKey } : {}) };
}

function parseWitnessKey(text: string): string {
  if (isWitnessKey(text)) return text;
  throw new Error("expected the 64 characters that the image's command `secrets` printed for it");
}

export const hasProfileVariables = (environment: Environment): boolean =>
  PROFILE_VARIABLES.some((name) => new Variables(environment).has(name));

/**
 * Writes the profiles of both servers. Keeps the keys that an operator has added since the last start, for
 * example in the web console. Returns warnings. Rejects with `SetupError`.
 */
export async function writeProfilesFrom(
  environment: Environment,
  directory: string,
): Promise<readonly string[]> {
  const variables = new Variables(environment);
  const wanted = await profilesFrom(variables);
  const pathOf = (server: ServerName): string => join(directory, server, 'peer.yaml');
  const write = async (): Promise<void> =>
    overwriteFiles(await Promise.all(SERVERS.map((server) => updated(pathOf(server), wanted[server]))));
  for (const server of SERVERS) await mkdir(dirname(pathOf(server)), { recursive: true, mode: 0o750 });
  await withEditLock(pathOf('primary'), () => withEditLock(pathOf('secondary'), write));
  return variables.warnings;
}

async function profilesFrom(variables: Variables): Promise<Record<ServerName, Tree>> {
  await variables.required('LOCKSTEP_SERVER', 'primary or secondary', (text) => {
    if (text === 'primary' || text === 'secondary') return text;
    throw new Error(`found "${text}", expected primary or secondary`);
  });
  const hosts = {
    primary: await variables.required('LOCKSTEP_PRIMARY', "the primary's name or address", parseHost),
    secondary: await variables.required('LOCKSTEP_SECONDARY', "the secondary's name or address", parseHost),
  };
  const otherSecret = await variables.optional('LOCKSTEP_OTHER_SECRET', (text) => text);
  const pair = {
    name: await variables.pairName(),
    secret: await variables.required('LOCKSTEP_SECRET', "a secret from the image's command `secrets`"),
    ...(otherSecret ? { otherSecret } : {}),
  };
  const shared = (await variables.optional('LOCKSTEP_SETTINGS', settingsIn)) ?? {};
  const own = {
    primary: await variables.optional('LOCKSTEP_PRIMARY_SETTINGS', settingsIn),
    secondary: await variables.optional('LOCKSTEP_SECONDARY_SETTINGS', settingsIn),
  };
  const at =
    'lock' in shared && !variables.has('LOCKSTEP_WITNESS')
      ? null
      : await variables.required('LOCKSTEP_WITNESS', "the witness's name or address", (text) =>
          hostAndPortText(parseHostAndPort(text, WITNESS_PORT)),
        );
  variables.check();
  const of = (server: ServerName): Tree => {
    // A container's address changes, and is often not the one that the other server connects to.
    const host = isIP(hosts[server]) === 6 ? '::' : '0.0.0.0';
    const settings = merged(shared, own[server] ?? {});
    const others = Object.keys(isRecord(settings['listeners']) ? settings['listeners'] : {}).filter(
      (name) => (protocolOfKind(name) ?? 'mqtt') !== 'mqtt',
    );
    const defaults = {
      server,
      pair,
      peer: { host: hosts[otherServer(server)] },
      backchannel: { host, tls: 'required' },
      ...(at === null ? {} : { lock: { kind: 'witness', at } }),
      store: { path: `${server}/store` },
      listeners: Object.fromEntries(['mqtt', ...others].map((name) => [name, { host }])),
      access: { anonymous: 'deny' },
      admin: { host, tls: 'required' },
      web: { host },
    };
    return merged(merged(defaults, shared), own[server] ?? {});
  };
  return { primary: of('primary'), secondary: of('secondary') };
}

/** `docker run --env-file` passes the quotes around a value, and the line ends of Windows. */
function settingsIn(typed: string): Tree {
  const text = typed.replaceAll(/\r\n?/g, '\n');
  const isQuoted = /^\s*["'“„‘]/.test(text) && parseYaml(text, '').broken !== null;
  return treeIn(isQuoted ? unquoted(text.trim()) : text);
}

/** Also reads the escapes within double quotes, if they are those of JSON. */
function unquoted(text: string): string {
  try {
    return String(JSON.parse(text));
  } catch {
    return trimmedText(text.slice(0, 1)) === '' && trimmedText(text.slice(-1)) === ''
      ? text.slice(1, -1)
      : text;
  }
}

/** Keeps every value as the text that was typed, so that a password such as 007 is not taken for a number. */
function treeIn(typed: string): Tree {
  const { text, broken, duplicates, counter } = parseYaml(typed, '`log: { level: debug }`');
  const issue = broken ?? duplicates[0];
  if (issue !== undefined)
    throw new Error(`line ${counter.linePos(issue.at).line}: ${redactCredentials(issue.why)}`);
  // The parser's own errors and warnings would quote the text, which may contain passwords.
  const options = { schema: 'failsafe', prettyErrors: false, logLevel: 'error' } as const;
  const tree: unknown = parse(text, { ...options, customTags: ['null'] });
  return isRecord(tree) ? withoutNulls(tree, []) : {};
}

/** A key without a value is an empty section or an empty text. */
const withoutNulls = (tree: Tree, above: Path): Tree =>
  Object.fromEntries(
    Object.entries(tree).map(([name, value]) => {
      const path = [...above, name];
      if (isRecord(value)) return [name, withoutNulls(value, path)];
      return [name, (value ?? '') === '' && isSection(path) ? {} : (value ?? '')];
    }),
  );

async function updated(path: string, wanted: Tree): Promise<PlannedFile> {
  let kept: Tree = {};
  try {
    const text = await readFile(path, 'utf8').catch(nullIfMissing);
    if (text !== null) {
      const previousKeys = environmentPathsIn(text);
      if (previousKeys === null)
        throw new Error('it was not written from the environment. Remove either this file or the variables');
      kept = without(treeIn(text), previousKeys);
    }
  } catch (error) {
    const why = `can't be set from the environment: ${errorText(error)}`;
    throw new SetupError('LS_SETUP_FILE', setupErrors.LS_SETUP_FILE(path, why));
  }
  const values = stringify(merged(merged(wanted, kept), wanted), { lineWidth: 0 });
  return { path, text: `${environmentHeader(pathsOf(wanted))}\n${values}`, mode: 0o600 };
}

/** The values of `over` take precedence. Lists are replaced as a whole. */
function merged(under: Tree, over: Tree): Tree {
  const changed = Object.entries(over).map(([name, value]): [string, unknown] => {
    const before = under[name];
    return [name, isRecord(before) && isRecord(value) ? merged(before, value) : value];
  });
  return { ...under, ...Object.fromEntries(changed) };
}

const pathsOf = (tree: Tree): Path[] =>
  Object.entries(tree).flatMap(([name, value]) => {
    const below = isRecord(value) ? pathsOf(value) : [];
    return below.length === 0 ? [[name]] : below.map((path) => [name, ...path]);
  });

/** Also removes the sections that become empty. */
function without(tree: Tree, paths: readonly Path[]): Tree {
  const left = Object.entries(tree).flatMap(([name, value]): [string, unknown][] => {
    const below = paths.filter(([first]) => first === name).map((path) => path.slice(1));
    if (below.length === 0) return [[name, value]];
    const rest = isRecord(value) ? without(value, below) : {};
    return isDeepStrictEqual(rest, {}) ? [] : [[name, rest]];
  });
  return Object.fromEntries(left);
}
