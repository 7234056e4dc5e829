/** Runs the checks that listeners, queues and each feature have for their own sections of a profile. */
import {
  bytesText,
  LISTENER_KINDS,
  topicStyleIn,
  virtualHostIssue,
  virtualTopicsFrom,
} from '../base/index.ts';
import { checkForwards, forwardWarnings } from '../features/forwards/options.ts';
import { checkRepositories, checkSwaps } from '../features/repositories/options.ts';
import { checkAddresses, checkRegistry, checkServices } from '../features/services/options.ts';
import { checkTriggers } from '../features/alerts/options.ts';
import { checkLdap } from '../io/ldap/options.ts';
import { checkListeners } from '../io/net/options.ts';
import { checkCertificateUsers } from '../runtime/access/options.ts';
import {
  checkVirtualTopics,
  withVirtualTopics,
  checkPatterns,
  checkQueues,
  limitWarnings,
  patternWarnings,
  namesDeadLetterQueue,
  queueWarnings,
} from '../runtime/queues/options.ts';
import { cancelledSettings } from './cancelled-settings.ts';
import { meaningWarning, profileErrors, type ProfileIssue } from './errors.ts';
import { schemaOf } from './schema-of-options.ts';
import { profileOptions, type Profile } from './sections.ts';
import { MEMORY_SIZE_MIN } from './server-options.ts';
import { type ProfileSource } from './source.ts';
import { isRecord, valueAt } from './parse-yaml.ts';
import { foundText, profileIssue } from './issue.ts';

export const sectionIssues = (source: ProfileSource): ProfileIssue[] =>
  [
    listenerIssues,
    memoryIssues,
    accessIssues,
    ldapIssues,
    triggerIssues,
    serviceIssues,
    repositoryIssues,
    forwardIssues,
    queueIssues,
    virtualHostIssues,
  ].flatMap((check) => check(source));

/** Returns null if one of the sections is invalid. The check of the whole profile reports that. */
export function parsed<K extends keyof Profile>(
  source: ProfileSource,
  sections: readonly K[],
): Pick<Profile, K> | null {
  const options = Object.fromEntries(sections.map((name) => [name, profileOptions[name]]));
  const result = schemaOf(options).safeParse(
    Object.fromEntries(sections.map((name) => [name, source.values[name]])),
  );
  // The schema and `Profile` are made from the same options.
  return result.success ? (result.data as Pick<Profile, K>) : null;
}

function listenerIssues(source: ProfileSource): ProfileIssue[] {
  const values = parsed(source, ['listeners', 'tls']);
  if (values === null) return [];
  const issues = checkListeners(values.listeners, values.tls).map(({ key, found, wanted }) => {
    const text = profileErrors.LS_PROFILE_VALUE(key, foundText(found), wanted);
    return profileIssue(source.where(key.split('.'), 'value'), 'LS_PROFILE_VALUE', text, key);
  });
  // `init` for a further pair on a machine, and a temporary pair, write these keys for all listeners.
  const isReserved = (key: string): boolean =>
    ['mqtts', 'ws', 'wss'].every((kind) => valueAt(source.values, ['listeners', kind, key]) !== undefined);
  const forgotten = Object.keys(LISTENER_KINDS)
    .map((kind) => ['listeners', kind])
    .filter((path) => {
      const written = valueAt(source.values, path);
      const isOff = valueAt(values, [...path, 'enabled']) === false;
      if (!isOff || !isRecord(written) || 'enabled' in written) return false;
      return ['host', 'port'].some((key) => key in written && !isReserved(key));
    })
    .map((path) =>
      meaningWarning(
        source.where(path, 'key'),
        `${path.join('.')}.enabled`,
        'nothing, so this listener stays off',
        'true to use it, or false if it should be off',
      ),
    );
  return [...issues, ...forgotten];
}

function memoryIssues(source: ProfileSource): ProfileIssue[] {
  const found = parsed(source, ['memory'])?.memory.sizeMax ?? 0;
  if (found === 0 || found >= MEMORY_SIZE_MIN) return [];
  const wanted = `0, or at least ${bytesText(MEMORY_SIZE_MIN)}. A number without a unit is bytes`;
  return [valueIssue(source, { path: ['memory', 'sizeMax'], wanted })];
}

function ldapIssues(source: ProfileSource): ProfileIssue[] {
  const values = parsed(source, ['ldap', 'amqp']);
  if (values === null) return [];
  const lacksPlain = values.ldap.servers.length > 0 && values.amqp.saslMechanisms === 'SCRAM-SHA-256';
  const warning = {
    path: ['amqp', 'saslMechanisms'],
    wanted: 'all or PLAIN, because directory accounts need PLAIN',
  };
  return withWarnings(source, checkLdap(values.ldap), lacksPlain ? [warning] : []);
}

function triggerIssues(source: ProfileSource): ProfileIssue[] {
  const values = parsed(source, ['triggers', 'mail']);
  if (values === null) return [];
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
  const { queues = {}, queueSettings = {} } = parsed(source, ['queues', 'queueSettings']) ?? {};
  // A pattern may raise the limit of a queue.
  const isLimitKnown = Object.values(queueSettings).every(
    ({ messagesMax }) => typeof messagesMax !== 'number',
  );
  const limits = { mqtt: parsed(source, ['mqtt'])?.mqtt, queues: isLimitKnown ? queues : {} };
  return checkTriggers(values.triggers, values.mail, names, limits).map((found) => valueIssue(source, found));
}

function serviceIssues(source: ProfileSource): ProfileIssue[] {
  const values = parsed(source, ['services', 'addresses', 'registry', 'timing']);
  if (values === null) return [];
  const given = source.values['repositories'];
  const repositories = isRecord(given) ? Object.keys(given) : [];
  return [
    ...checkServices(values.services, values.timing, repositories),
    ...checkAddresses(values.addresses),
    ...checkRegistry(values.registry),
  ].map((found) => valueIssue(source, found));
}

function valueIssue(
  source: ProfileSource,
  { path, found, wanted, isWarning = false }: ValueIssue,
): ProfileIssue {
  const shown = foundText(found ?? valueAt(source.values, path));
  const text = profileErrors.LS_PROFILE_VALUE(path.join('.'), shown, wanted);
  return {
    ...profileIssue(source.where(path, 'value'), 'LS_PROFILE_VALUE', text, path.join('.')),
    isWarning,
  };
}

type ValueIssue = Readonly<{ path: readonly string[]; found?: unknown; wanted: string; isWarning?: boolean }>;

function repositoryIssues(source: ProfileSource): ProfileIssue[] {
  const values = parsed(source, ['repositories', 'swaps']);
  if (values === null) return [];
  const own = ['store.path', 'lock.file', 'log.file'].map((key) => [
    key,
    valueAt(source.values, key.split('.')),
  ]);
  const issues = [
    ...checkRepositories(values.repositories, Object.fromEntries(own) as Record<string, unknown>),
    ...checkSwaps(values.swaps, values.repositories),
  ];
  return issues.map((found) => valueIssue(source, found));
}

function topicNamesIn(source: ProfileSource): string | undefined {
  const values = parsed(source, ['listeners', 'amqp']);
  return values === null ? undefined : topicStyleIn(values);
}

function forwardIssues(source: ProfileSource): ProfileIssue[] {
  const values = parsed(source, ['forwards']);
  if (values === null) return [];
  const isSet = (path: readonly string[]): boolean => valueAt(source.values, path) !== undefined;
  return withWarnings(
    source,
    checkForwards(values.forwards),
    forwardWarnings(
      values.forwards,
      isSet,
      topicNamesIn(source),
      Object.keys(valueAt(source.values, ['queues']) ?? {}),
    ),
  );
}

function accessIssues(source: ProfileSource): ProfileIssue[] {
  const values = parsed(source, ['access']);
  return values === null
    ? []
    : checkCertificateUsers(values.access).map((found) => valueIssue(source, found));
}

function virtualHostIssues(source: ProfileSource): ProfileIssue[] {
  const names = parsed(source, ['amqp'])?.amqp.virtualHosts ?? [];
  return names.flatMap((found, n) => {
    const wanted = virtualHostIssue(found, names.slice(0, n));
    return wanted === null ? [] : [valueIssue(source, { path: ['amqp', 'virtualHosts'], found, wanted })];
  });
}

function queueIssues(source: ProfileSource): ProfileIssue[] {
  const values = parsed(source, ['queues', 'queueSettings', 'virtualTopics']);
  if (values === null) return [];
  const automatic = parsed(source, ['autoQueues']);
  return withWarnings(
    source,
    [
      ...checkQueues(values.queues),
      ...checkPatterns(values.queueSettings),
      ...checkVirtualTopics(values.virtualTopics),
    ],
    [
      ...queueWarnings(
        withVirtualTopics(values),
        topicNamesIn(source),
        virtualTopicsFrom(values.virtualTopics),
        (name) => namesDeadLetterQueue(values, name),
      ),
      ...(automatic === null ? [] : limitWarnings(automatic.autoQueues)),
      ...patternWarnings(values.queueSettings),
      ...(automatic === null
        ? []
        : cancelledSettings(
            { ...values, ...automatic },
            (path) => valueAt(source.values, path) !== undefined,
          )),
    ],
  );
}

/** Omits the warnings for keys that have an error. */
const withWarnings = (
  source: ProfileSource,
  issues: readonly ValueIssue[],
  warnings: readonly ValueIssue[],
): ProfileIssue[] => [
  ...issues.map((found) => valueIssue(source, found)),
  ...warnings
    .filter(({ path }) => !issues.some((other) => other.path.join('.') === path.join('.')))
    .map(({ path, found = valueAt(source.values, path), wanted }) =>
      meaningWarning(source.where(path, 'value'), path.join('.'), foundText(found), wanted),
    ),
];
