/**
 * Checks a profile as written: first every key, type and limit, using the options' schemas, then the
 * conditions between keys. It reports all errors at once, each with its place. It reads no files except
 * through its arguments.
 */
import { isIP } from 'node:net';
import type * as z from 'zod/mini';
import type { OptionTree } from '../base/index.ts';
import { checkForwards, forwardWarnings, type Forwards } from '../core/forwards/options.ts';
import { checkPairOptions, type PairOptions } from '../core/pair/options.ts';
import {
  checkRepositories,
  checkSwaps,
  type RepositoriesSettings,
  type SwapsSettings,
} from '../core/repositories/options.ts';
import {
  checkAddresses,
  checkRegistry,
  checkServices,
  type Addresses,
  type RegistryOptions,
  type Services,
} from '../core/services/options.ts';
import { checkTriggers, type MailOptions, type Triggers } from '../core/triggers/options.ts';
import { checkListeners, type ListenerSettings, type TlsOptions } from '../io/net/options.ts';
import { checkQueues, queueWarnings, type Queues } from '../runtime/queues/options.ts';
import { meaningWarning, profileFaults, type ProfileFault, type ProfileFaultCode } from './faults.ts';
import { addressFrom } from './host.ts';
import { schemaOf } from './schema-of-options.ts';
import { isOption, leaves, leavesOf, profileOptions, type Leaf, type Profile } from './keys.ts';
import { type ProfileSource } from './source.ts';
import { isRecord, valueAt } from './yaml-text.ts';
import { shownKey, withoutAccess } from './without-access.ts';
import { nearest, wantedOf } from './words.ts';

/**
 * Used in the shipped profiles, so that they work without changes. Rejected for a pair that other machines
 * can reach.
 */
export const SHIPPED_SECRET = 'shipped-with-lockstep-change-me';

/** Shorter secrets can be found within minutes by trying them all. */
const SECRET_LENGTH_MIN = 6;
/** Maximum number of unknown keys reported for each section. */
const UNKNOWN_MAX = 20;
const NAMES_WANTED = {
  word: 'up to 64 letters, digits, - and _, starting with a letter',
  topic: 'up to 200 characters without + and #',
};

export type Checked = Readonly<{ values: unknown; faults: readonly ProfileFault[] }>;

let schema: z.ZodMiniType | undefined;

/** If `faults` is empty, `values` has the form of `profileOptions`. */
export function checkSource(source: ProfileSource): Checked {
  if (!source.isReadable) return { values: null, faults: source.faults };
  schema ??= schemaOf(profileOptions);
  const parsed = schema.safeParse(source.values);
  const faults = [
    ...source.faults,
    ...(parsed.error?.issues ?? []).flatMap((issue) => issueFaults(source, issue)),
    ...timingFaults(source),
    ...secretFaults(source),
    ...portFaults(source),
    ...webAddressFaults(source),
    ...listenerFaults(source),
    ...triggerFaults(source),
    ...serviceFaults(source),
    ...repositoryFaults(source),
    ...forwardFaults(source),
    ...queueFaults(source),
  ];
  return { values: parsed.data, faults };
}

function issueFaults(source: ProfileSource, issue: z.core.$ZodIssue): ProfileFault[] {
  // An error within a list is reported for its item.
  const inList = issue.path.findIndex((name) => typeof name === 'number');
  const path = (inList === -1 ? issue.path : issue.path.slice(0, inList)).map(String);
  const place = Array.isArray(valueAt(source.values, path)) ? issue.path.map(String) : path;
  if (issue.code === 'unrecognized_keys') return unknownKeys(source, path, issue.keys);
  const key = path.join('.');
  if (source.judged.has(key)) return [];
  if (issue.code === 'invalid_key') {
    const named = nodeAt(path.slice(0, -1));
    const isTopic = named !== null && isOption(named) && named.kind === 'named' && named.names === 'topic';
    const text = profileFaults.LS_PROFILE_VALUE(key, 'that name', NAMES_WANTED[isTopic ? 'topic' : 'word']);
    return [fault(source.where(path, 'key'), 'LS_PROFILE_VALUE', text, key)];
  }
  const node = nodeAt(path);
  const found = valueAt(source.values, place);
  if (node !== null && isOption(node) && node.kind === 'list' && issue.code === 'too_big') {
    const count = Array.isArray(found) ? found.length : 0;
    const text = profileFaults.LS_PROFILE_VALUE(key, `a list of ${count}`, `at most ${node.countMax}`);
    return [fault(source.where(path, 'key'), 'LS_PROFILE_VALUE', text, key)];
  }
  const wanted =
    node === null || !isOption(node)
      ? 'a section with keys'
      : node.kind === 'list' && place !== path && isRecord(found)
        ? `${node.of}: put it in quotes if the colon is part of it`
        : wantedOf(node);
  if (found === undefined)
    return [
      fault(
        source.where(path, 'key'),
        'LS_PROFILE_MISSING',
        profileFaults.LS_PROFILE_MISSING(key, wanted),
        key,
      ),
    ];
  const where = source.where(place, 'value');
  const shown =
    node !== null && isOption(node) && node.kind === 'text' && node.form === 'secret'
      ? 'something else'
      : foundText(found);
  return [fault(where, 'LS_PROFILE_VALUE', profileFaults.LS_PROFILE_VALUE(key, shown, wanted), key)];
}

/** Reports unknown keys one by one, up to a limit that keeps the output readable. */
function unknownKeys(
  source: ProfileSource,
  path: readonly string[],
  names: readonly string[],
): ProfileFault[] {
  const faults = names.slice(0, UNKNOWN_MAX).flatMap((name) => unknownFaults(source, [...path, name]));
  const next = names[UNKNOWN_MAX];
  if (next === undefined) return faults;
  const text = profileFaults.LS_PROFILE_UNKNOWN(`${names.length - UNKNOWN_MAX} more`, null);
  return [...faults, fault(whereGiven(source, [...path, next]), 'LS_PROFILE_UNKNOWN', text)];
}

function unknownFaults(source: ProfileSource, path: readonly string[]): ProfileFault[] {
  const key = path.join('.');
  const above = path.slice(0, -1);
  const section = nodeAt(above);
  const name = path.at(-1) ?? '';
  const near = (): string | null => {
    // The user wrote a key with dots, as the manual does.
    if (name.includes('.') && nodeAt(key.split('.')) !== null) return key;
    // Below names that operators choose, only the keys of that section can be meant.
    if (section !== null && !isOption(section) && isBelowNames(above)) {
      const own = nearest(name, Object.keys(section));
      return own === null ? null : [...above, own].join('.');
    }
    const known = [...leaves().map((leaf) => leaf.key), ...Object.keys(profileOptions)];
    // A key that belongs in a section is best found by its own name, wherever it is.
    return nearest(key, known) ?? leaves().find((leaf) => leaf.path.at(-1) === name)?.key ?? null;
  };
  return [
    fault(whereGiven(source, path), 'LS_PROFILE_UNKNOWN', profileFaults.LS_PROFILE_UNKNOWN(key, near())),
  ];
}

/** `--set a.b=1` may have created a section `a` that the file doesn't contain. */
function whereGiven(source: ProfileSource, path: readonly string[]): string {
  const value = valueAt(source.values, path);
  const [below] = isRecord(value) ? Object.keys(value) : [];
  return source.where(below === undefined ? path : [...path, below], 'key');
}

function timingFaults(source: ProfileSource): ProfileFault[] {
  const given = source.values['timing'];
  // Unknown keys have been reported already. They must not prevent the check of the known ones.
  const known = isRecord(given)
    ? Object.entries(given).filter(([name]) => name in profileOptions.timing)
    : [];
  const timing = schemaOf(profileOptions.timing).safeParse(Object.fromEntries(known));
  if (!timing.success) return [];
  // The schema and `PairOptions` are made from the same options.
  const values = timing.data as PairOptions;
  return checkPairOptions(values).map(({ key, wanted }) =>
    fault(
      source.where(['timing', key], 'value'),
      'LS_PROFILE_VALUE',
      profileFaults.LS_PROFILE_VALUE(`timing.${key}`, String(values[key]), wanted),
      `timing.${key}`,
    ),
  );
}

function secretFaults(source: ProfileSource): ProfileFault[] {
  const url = valueAt(source.values, ['enterprise', 'primaryUrl']);
  const hosts = [
    ...[
      ['peer', 'host'],
      ['backchannel', 'host'],
      ['admin', 'host'],
    ].map((host) => valueAt(source.values, host)),
    typeof url === 'string' ? /^https?:\/\/([^/:]+)/.exec(url)?.[1] : undefined,
  ];
  if (hosts.every((host) => host === undefined || isLoopback(host))) return [];
  return ['pair.secret', 'enterprise.secret'].flatMap((key) => {
    const path = key.split('.');
    const secret = valueAt(source.values, path);
    if (typeof secret !== 'string' || secret === '' || source.judged.has(key)) return [];
    const isShort = secret.length < SECRET_LENGTH_MIN;
    if (secret !== SHIPPED_SECRET && !isShort) return [];
    const text = profileFaults.LS_PROFILE_SECRET(key, isShort ? secret.length : null);
    return [fault(source.where(path, 'value'), 'LS_PROFILE_SECRET', text, key)];
  });
}

function webAddressFaults(source: ProfileSource): ProfileFault[] {
  return ['web.address', 'peer.webAddress'].flatMap((key) => {
    const path = key.split('.');
    const address = valueAt(source.values, path);
    try {
      if (typeof address === 'string' && address !== '') addressFrom(address, 1);
      return [];
    } catch {
      const wanted = 'a host and its port, for example localhost:8380';
      const text = profileFaults.LS_PROFILE_VALUE(key, JSON.stringify(address), wanted);
      return [fault(source.where(path, 'value'), 'LS_PROFILE_VALUE', text, key)];
    }
  });
}

export const isLoopback = (host: unknown): boolean =>
  typeof host === 'string' && (host === 'localhost' || host === '::1' || host.startsWith('127.'));

/** Checks that no two listeners share an address and port. Disabled ones are ignored. */
function portFaults(source: ProfileSource): ProfileFault[] {
  const own = leavesOf(source.values).filter(
    ({ path, key }) =>
      (path[0] === 'listeners' && path.at(-1) === 'port' && isEnabled(source, path.slice(0, -1))) ||
      ['backchannel.port', 'admin.port'].includes(key) ||
      // The default port never prevents a start: if it is taken, the server runs without a web console.
      (key === 'web.port' && (valueAt(source.values, path) ?? 0) !== 0),
  );
  const hostOf = ({ path }: Leaf): unknown => {
    const host = [...path.slice(0, -1), 'host'];
    const node = nodeAt(host);
    return valueAt(source.values, host) ?? (node !== null && isOption(node) ? node.default : null);
  };
  return own.flatMap((leaf, n) => {
    const given = valueAt(source.values, leaf.path);
    const port = given ?? leaf.option.default;
    const other = own
      .slice(0, n)
      .find(
        (one) =>
          (valueAt(source.values, one.path) ?? one.option.default) === port &&
          mayMeet(hostOf(one), hostOf(leaf)),
      );
    if (other === undefined) return [];
    // If only one of the two ports is in the profile, report that one.
    const [wrong, right] = given === undefined ? [other, leaf] : [leaf, other];
    const wanted = `a different port, because ${right.key} uses this one`;
    const text = profileFaults.LS_PROFILE_VALUE(wrong.key, foundText(port), wanted);
    return [fault(source.where(wrong.path, 'value'), 'LS_PROFILE_VALUE', text, wrong.key)];
  });
}

/**
 * Returns true unless the two addresses are certainly different: both are numeric, and neither stands for all
 * addresses.
 */
export function mayMeet(one: unknown, other: unknown): boolean {
  const isSingle = (host: unknown): boolean =>
    typeof host === 'string' && isIP(host) !== 0 && host !== '0.0.0.0' && host !== '::';
  return one === other || !isSingle(one) || !isSingle(other);
}

function isEnabled(source: ProfileSource, listener: readonly string[]): boolean {
  const path = [...listener, 'enabled'];
  const node = nodeAt(path);
  return (valueAt(source.values, path) ?? (node !== null && isOption(node) && node.default)) === true;
}

function listenerFaults(source: ProfileSource): ProfileFault[] {
  const { listeners, tls } = profileOptions;
  const parsed = schemaOf({ listeners, tls }).safeParse({
    listeners: source.values['listeners'],
    tls: source.values['tls'],
  });
  if (!parsed.success) return [];
  // The schema and these types are made from the same options.
  const values = parsed.data as { listeners: ListenerSettings; tls: TlsOptions };
  return checkListeners(values.listeners, values.tls).map(({ key, found, wanted }) => {
    const text = profileFaults.LS_PROFILE_VALUE(key, foundText(found), wanted);
    return fault(source.where(key.split('.'), 'value'), 'LS_PROFILE_VALUE', text, key);
  });
}

function triggerFaults(source: ProfileSource): ProfileFault[] {
  const { triggers, mail } = profileOptions;
  const parsed = schemaOf({ triggers, mail }).safeParse({
    triggers: source.values['triggers'],
    mail: source.values['mail'],
  });
  if (!parsed.success) return [];
  // As above.
  const values = parsed.data as { triggers: Triggers; mail: MailOptions };
  const named = (section: string): string[] => {
    const given = source.values[section];
    return isRecord(given) ? Object.keys(given) : [];
  };
  const names = {
    service: named('services'),
    address: named('addresses'),
    repository: named('repositories'),
    forward: named('forwards'),
  };
  return checkTriggers(values.triggers, values.mail, names).map((found) => valueFault(source, found));
}

function serviceFaults(source: ProfileSource): ProfileFault[] {
  const { services, addresses, registry, timing } = profileOptions;
  const parsed = schemaOf({ services, addresses, registry, timing }).safeParse({
    services: source.values['services'],
    addresses: source.values['addresses'],
    registry: source.values['registry'],
    timing: source.values['timing'],
  });
  if (!parsed.success) return [];
  // As above.
  const values = parsed.data as {
    services: Services;
    addresses: Addresses;
    registry: RegistryOptions;
    timing: Profile['timing'];
  };
  const given = source.values['repositories'];
  const repositories = isRecord(given) ? Object.keys(given) : [];
  return [
    ...checkServices(values.services, values.timing, repositories),
    ...checkAddresses(values.addresses),
    ...checkRegistry(values.registry),
  ].map((found) => valueFault(source, found));
}

function valueFault(
  source: ProfileSource,
  { path, found, wanted, isWarning = false }: ValueFault,
): ProfileFault {
  const shown = foundText(found ?? valueAt(source.values, path));
  const text = profileFaults.LS_PROFILE_VALUE(path.join('.'), shown, wanted);
  return { ...fault(source.where(path, 'value'), 'LS_PROFILE_VALUE', text, path.join('.')), isWarning };
}

type ValueFault = Readonly<{ path: readonly string[]; found?: unknown; wanted: string; isWarning?: boolean }>;

function repositoryFaults(source: ProfileSource): ProfileFault[] {
  const { repositories, swaps } = profileOptions;
  const parsed = schemaOf({ repositories, swaps }).safeParse({
    repositories: source.values['repositories'],
    swaps: source.values['swaps'],
  });
  if (!parsed.success) return [];
  // As above.
  const values = parsed.data as { repositories: RepositoriesSettings; swaps: SwapsSettings };
  const own = ['store.path', 'lock.file', 'log.file'].map((key) => [
    key,
    valueAt(source.values, key.split('.')),
  ]);
  const faults = [
    ...checkRepositories(values.repositories, Object.fromEntries(own) as Record<string, unknown>),
    ...checkSwaps(values.swaps, values.repositories),
  ];
  return faults.map((found) => valueFault(source, found));
}

function forwardFaults(source: ProfileSource): ProfileFault[] {
  const { forwards } = profileOptions;
  const parsed = schemaOf({ forwards }).safeParse({ forwards: source.values['forwards'] });
  if (!parsed.success) return [];
  // As above.
  const values = parsed.data as { forwards: Forwards };
  const isSet = (path: readonly string[]): boolean => valueAt(source.values, path) !== undefined;
  return withWarnings(source, checkForwards(values.forwards), forwardWarnings(values.forwards, isSet));
}

function queueFaults(source: ProfileSource): ProfileFault[] {
  const { queues } = profileOptions;
  const parsed = schemaOf({ queues }).safeParse({ queues: source.values['queues'] });
  if (!parsed.success) return [];
  // As above.
  const values = parsed.data as { queues: Queues };
  return withWarnings(source, checkQueues(values.queues), queueWarnings(values.queues));
}

/** Omits the warnings for keys that have an error. */
const withWarnings = (
  source: ProfileSource,
  faults: readonly ValueFault[],
  warnings: readonly ValueFault[],
): ProfileFault[] => [
  ...faults.map((found) => valueFault(source, found)),
  ...warnings
    .filter(({ path }) => !faults.some((other) => other.path.join('.') === path.join('.')))
    .map(({ path, found = valueAt(source.values, path), wanted }) =>
      meaningWarning(source.where(path, 'value'), path.join('.'), foundText(found), wanted),
    ),
];

const fault = (where: string, code: ProfileFaultCode, text: string, key?: string): ProfileFault => ({
  where,
  code,
  text,
  key: key === undefined ? key : shownKey(key),
});

const isBelowNames = (path: readonly string[]): boolean =>
  path.some((_, depth) => {
    const node = nodeAt(path.slice(0, depth));
    return node !== null && isOption(node) && node.kind === 'named';
  });

export function nodeAt(path: readonly string[]): Leaf['option'] | OptionTree | null {
  let node: Leaf['option'] | OptionTree = profileOptions;
  for (const name of path) {
    if (isOption(node)) {
      if (node.kind !== 'named') return null;
      node = node.of;
      continue;
    }
    const below: Leaf['option'] | OptionTree | undefined = Object.hasOwn(node, name) ? node[name] : undefined;
    if (below === undefined) return null;
    node = below;
  }
  return node;
}

/** Returns true if a profile has keys below this one. */
export function isSection(path: readonly string[]): boolean {
  const node = nodeAt(path);
  return node !== null && (!isOption(node) || node.kind === 'named');
}

function foundText(value: unknown): string {
  if (value === null || value === undefined) return 'nothing';
  if (Array.isArray(value)) return 'a list';
  if (isRecord(value)) {
    const count = Object.keys(value).length;
    return `a section with ${count} ${count === 1 ? 'key' : 'keys'}`;
  }
  const text = JSON.stringify(typeof value === 'string' ? withoutAccess(value) : value);
  return text.length > 80 ? `${text.slice(0, 77)}...` : text;
}
