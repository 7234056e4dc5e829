/**
 * Converts RabbitMQ's policies to `queueSettings`. RabbitMQ applies only the policy with the highest priority, and Lockstep takes
 * each key from the longest pattern that has it. So a policy that wins repeats the defaults for the keys of those that it hides,
 * and a policy that it can't hide is left out.
 */
import {
  prefixIn,
  prefixOfHost,
  QUEUE_DEFAULTS,
  QUEUE_SETTING_KEYS,
  queueArgumentIssue,
  rejectsPublish,
  settingsOfArguments,
  shellQuote,
  type QueueSettingValues,
} from '../../base/index.ts';
import type { DeclarationLists } from '../../reports/index.ts';
import { argumentsIn } from './declarations.ts';
import { placeOf, type Definitions, type Note } from './definitions.ts';
import { convertExpression, covers, overlap } from './patterns.ts';

type Policy = Definitions['policies'][number];
type Settings = Partial<QueueSettingValues>;
/** `isWritten`: false if no entry can have the pattern, so that it can't hide another. */
type Entry = {
  readonly pattern: string;
  readonly name: string;
  readonly isWritten: boolean;
  settings: Settings;
};

const CONVERTED = [
  ...['message-ttl', 'dead-letter-exchange', 'dead-letter-routing-key'],
  ...['max-length', 'max-length-bytes', 'overflow'],
];
/** The pair keeps each queue on both servers and on disk anyway. */
const NOT_NEEDED =
  /^(?:ha-|queue-(?:mode|version|master-locator|leader-locator)$|max-in-memory-|target-group-size$)/;

/** `hosts`: the virtual hosts that are imported. */
export function queueSettingsOf(
  { policies }: Definitions,
  {
    hosts,
    queues,
    note,
  }: Readonly<{ hosts: readonly string[]; queues: DeclarationLists['queues']; note: Note }>,
): Record<string, Settings> {
  /** Those that win come first. */
  const entries: Entry[] = [];
  for (const host of [...hosts.filter((one) => one !== '/'), '/']) {
    const prefix = prefixOfHost(host);
    for (const policy of policies
      .filter(({ vhost }) => vhost === host)
      .sort((a, b) => b.priority - a.priority)) {
      const tell = (text: string): void => note(placeOf('policy', policy), text);
      if (policy['apply-to'] === 'exchanges' || policy['apply-to'] === 'streams') {
        tell('left out, because only queues have settings');
        continue;
      }
      const settings = settingsOf(policy, prefix, tell);
      const converted = convertExpression(policy.pattern);
      const patterns = converted.patterns.map((pattern) => prefix + pattern);
      const why = whyLeftOut(policy, converted.isWhole, patterns, settings, { entries, queues });
      if (why !== null && Object.keys(settings).length > 0)
        tell(`left out, because ${why}. Write its queueSettings by hand`);
      if (why === null) for (const pattern of patterns) hide(entries, pattern, settings);
      for (const pattern of converted.isWhole ? patterns : [`${prefix}*`])
        entries.push({
          pattern,
          name: policy.name,
          isWritten: why === null,
          settings: why === null ? settings : {},
        });
    }
    // A pattern for / must not reach into this virtual host.
    if (prefix !== '')
      entries.push({ pattern: `${prefix}*`, name: `of ${host}`, isWritten: true, settings: {} });
  }
  const result = new Map<string, Settings>();
  for (const { pattern, settings } of entries)
    if (Object.keys(settings).length > 0 && !result.has(pattern)) result.set(pattern, settings);
  return Object.fromEntries(result);
}

function whyLeftOut(
  policy: Policy,
  isWhole: boolean,
  patterns: readonly string[],
  settings: Settings,
  { entries, queues }: Readonly<{ entries: readonly Entry[]; queues: DeclarationLists['queues'] }>,
): string | null {
  if (!isWhole) return `no pattern says ${shellQuote(policy.pattern)} exactly`;
  if (!['all', 'queues'].includes(policy['apply-to'])) return "settings can't depend on the type of a queue";
  const prefix = prefixOfHost(policy.vhost);
  const rival = entries.find((entry) =>
    patterns.some((pattern) => {
      const hider = entry.isWritten ? entry.pattern : prefix === '' ? hostPatternOf(entry.pattern) : '';
      return overlap(entry.pattern, pattern) && hider.length <= pattern.length;
    }),
  );
  if (rival !== undefined) return `it would also apply to queues that have the policy ${rival.name}`;
  const refusing =
    (settings.readyMax ?? settings.readySizeMax) === undefined
      ? undefined
      : queues.find(({ name, arguments: all }) => rejectsPublish(all) && covers(patterns, name));
  return refusing === undefined
    ? null
    : `the queue ${refusing.name} would drop messages instead of refusing them`;
}

/** Returns the pattern for the whole virtual host of this one; empty for `/`. */
const hostPatternOf = (pattern: string): string => (pattern.includes('/') ? `${prefixIn(pattern)}*` : '');

/** Gives the entries that win over this pattern the defaults for its keys. */
function hide(entries: readonly Entry[], pattern: string, settings: Settings): void {
  const keys = QUEUE_SETTING_KEYS.filter((key) => settings[key] !== undefined);
  const defaults = Object.fromEntries(keys.map((key) => [key, QUEUE_DEFAULTS[key]]));
  for (const entry of entries)
    if (entry.isWritten && overlap(entry.pattern, pattern))
      entry.settings = { ...defaults, ...entry.settings };
}

function settingsOf({ definition }: Policy, prefix: string, tell: (text: string) => void): Settings {
  const given = Object.entries(definition);
  const others = given.map(([key]) => key).filter((key) => !CONVERTED.includes(key) && !NOT_NEEDED.test(key));
  if (others.length > 0) tell(`these keys are left out: ${others.join(', ')}`);
  const all = argumentsIn(
    Object.fromEntries(
      given.flatMap(([key, value]) => (CONVERTED.includes(key) ? [[`x-${key}`, value]] : [])),
    ),
  );
  const issue = typeof all === 'string' ? all : queueArgumentIssue(all);
  if (issue !== null) tell(`its settings are left out: ${issue}`);
  return typeof all === 'string' || issue !== null ? {} : settingsOfArguments(all, prefix);
}
