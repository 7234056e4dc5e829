/**
 * Checks that the options of each trigger are consistent, so that errors show up when a server starts and not when
 * an alert is due.
 */
import { exposesCredential, isRetiredValue, type Condition } from '../../../base/index.ts';
import { eventTypes, type EventField } from '../../../core/events/index.ts';
import { meetsCondition } from './conditions.ts';
import { neverFiresIssues, type QueueLimits } from './never-fires.ts';
import type { MailOptions, Trigger, Triggers } from './trigger-options.ts';
import { COMMON_FIELDS, templateFieldNames } from './template.ts';

/** `path`: from the top of the profile. */
export type TriggerIssue = Readonly<{
  path: readonly string[];
  found?: unknown;
  wanted: string;
  /** Earlier releases accepted the value, although the trigger never fires. */
  isWarning?: boolean;
}>;

/** The names defined in the profile, keyed by the event field in which they appear. */
export type NamesByField = Readonly<Record<string, readonly string[]>>;

export const checkTriggers = (
  triggers: Triggers,
  mail: MailOptions,
  names: NamesByField,
  limits: QueueLimits,
): TriggerIssue[] => [
  ...hostIssues(mail),
  ...Object.entries(triggers).flatMap(([name, trigger]) =>
    [...methodIssues(trigger, mail), ...whenIssues(trigger, names, limits), ...templateIssues(trigger)].map(
      (issue) => ({
        ...issue,
        path: issue.path[0] === 'mail' ? issue.path : ['triggers', name, ...issue.path],
      }),
    ),
  ),
];

/** Warns if `mail.host` contains more than a host name. It could not be resolved, and every e-mail would be lost. */
function hostIssues({ host }: MailOptions): TriggerIssue[] {
  const [, name, port] = /^(?:\w+:\/+)?([^:/\s]+)(?::(\d+))?\/*$/.exec(host) ?? [];
  if (name === undefined || name === host) return [];
  const wanted = `only the host: ${name}${port === undefined ? '' : `, with the port in mail.port: ${port}`}`;
  return [{ path: ['mail', 'host'], found: host, wanted, isWarning: true }];
}

function methodIssues({ email, script, webhook, message }: Trigger, mail: MailOptions): TriggerIssue[] {
  const issues: TriggerIssue[] = [];
  const addIssue = (path: readonly string[], found: unknown, wanted: string): void =>
    void issues.push({ path, found, wanted });
  if (email.to.length === 0 && script.length === 0 && webhook.url === '' && message.topic === '')
    addIssue([], {}, 'at least one of email.to, script, webhook.url and message.topic');
  for (const address of email.to)
    if (!isAddress(address)) addIssue(['email', 'to'], address, 'addresses such as ops@example.org');
  if (email.to.length > 0 && mail.host === '')
    addIssue(['mail', 'host'], mail.host, 'a mail server, because triggers send e-mails');
  if (email.to.length > 0 && !isAddress(mail.from))
    addIssue(
      ['mail', 'from'],
      mail.from,
      'an address such as lockstep@example.org, because triggers send e-mails',
    );
  if (script[0] !== undefined && !script[0].startsWith('/'))
    addIssue(['script'], script[0], 'the full path of a program, then its arguments');
  if (webhook.url !== '' && !/^https?:\/\/[^\s{}]+$/.test(webhook.url))
    addIssue(
      ['webhook', 'url'],
      hostIn(webhook.url),
      'an address that starts with http:// or https:// and contains no event fields',
    );
  if (!webhook.passwordWithoutTls && exposesCredential(webhook.url))
    issues.push({
      path: ['webhook', 'url'],
      found: hostIn(webhook.url),
      wanted:
        'an address with https://, or webhook.passwordWithoutTls: true. Until then, no alert is sent there, because its password or token would cross the network unencrypted',
      isWarning: true,
    });
  if (message.topic !== '' && /^\$|[+#{}\u0000-\u001f]/.test(message.topic))
    addIssue(
      ['message', 'topic'],
      message.topic,
      'a topic that has no wildcards or event fields and does not start with $',
    );
  return issues;
}

/** Hides everything after the host, because that part may be a secret that allows sending messages. */
function hostIn(url: string): string {
  const [, start = '', host] = /^([a-z]*:?\/*)(?:[^/?#]*@)?([^/?#]+)[/?#]/i.exec(url) ?? [];
  return host === undefined ? '…' : `${start}${host}/…`;
}

/** True for a single plain address, without a display name or a comment. */
const isAddress = (text: string): boolean => /^[^\s@<>()[\]\\,;:"]{1,64}@[A-Za-z0-9.-]{1,255}$/.test(text);

function whenIssues(trigger: Trigger, names: NamesByField, limits: QueueLimits): TriggerIssue[] {
  const issues = conditionIssues(trigger, names);
  if (issues.length > 0) return issues;
  return neverFiresIssues(trigger, limits).map(({ field, ...issue }) => ({
    path: ['when', field],
    isWarning: true,
    ...issue,
  }));
}

function conditionIssues({ on, when, for: lasting }: Trigger, names: NamesByField): TriggerIssue[] {
  const { fields, isLasting } = eventTypes[on];
  const known: Readonly<Record<string, EventField>> = fields;
  const unknown = Object.entries(when).flatMap(([name, condition]) => {
    const path = ['when', name];
    const field = Object.hasOwn(known, name) ? known[name] : undefined;
    if (field === undefined)
      return [
        {
          path,

          wanted: `a field of the event ${on}: ${Object.keys(known).join(', ')}`,
        },
      ];
    const isNumeric = 'above' in condition || 'below' in condition;
    if (isNumeric && field.kind !== 'number')
      return [{ path, wanted: `one or more texts, because ${name} is not a number` }];
    const isCurrent = (value: string): boolean => !isRetiredValue(`triggers.<name>.when.${name}`, value);
    const current = 'anyOf' in condition ? { anyOf: condition.anyOf.filter(isCurrent) } : condition;
    const never = unsatisfiableIssue(field, current, names[name] ?? field.choices);
    return never === null ? [] : [{ path, ...never, isWarning: true }];
  });
  return lasting > 0 && !isLasting
    ? [...unknown, { path: ['for'], found: lasting, wanted: `0, because the event ${on} does not last` }]
    : unknown;
}

/** Returns an error if the field can never meet the condition; otherwise null. */
function unsatisfiableIssue(
  { kind, isExact, isOperator }: EventField,
  condition: Condition,
  choices: EventField['choices'],
): Pick<TriggerIssue, 'found' | 'wanted'> | null {
  const values = 'anyOf' in condition ? condition.anyOf : 'matches' in condition ? [condition.matches] : [];
  if (kind === 'number' && values.some((value) => isExact !== true || !/^[\d*]+$/.test(value))) {
    const [, sign, bound = values[0] ?? ''] = /^\s*([<>])?=?\s*(.*)$/.exec(values[0] ?? '') ?? [];
    const example = `{ ${sign === '<' ? 'below' : 'above'}: ${bound} }`;
    return { found: values[0], wanted: `above or below with a number, for example ${example}` };
  }
  const several = isOperator === true ? values.find((value) => value.includes(',')) : undefined;
  if (several !== undefined) {
    const names = several.split(',').map((name) => name.trim());
    return { found: several, wanted: `one name. Write several as a list: [${names.join(', ')}]` };
  }
  const invalid = values.find(
    (value) =>
      choices?.every(
        (one) => !meetsCondition('matches' in condition ? condition : { anyOf: [value] }, one),
      ) === true,
  );
  return invalid === undefined || choices === undefined
    ? null
    : {
        found: invalid,
        wanted:
          choices.length === 0
            ? 'a name from the profile, but it has none'
            : 'anyOf' in condition && invalid.includes('*')
              ? `one of ${choices.join(', ')}, or a pattern such as { matches: "${invalid}" }`
              : `one of ${choices.join(', ')}. Write several as a list: [${choices.slice(0, 2).join(', ')}]`,
      };
}

function templateIssues({ on, email, webhook, message }: Trigger): TriggerIssue[] {
  const known = [...Object.keys(eventTypes[on].fields), ...COMMON_FIELDS];
  const templates: readonly (readonly [path: readonly string[], template: string])[] = [
    [['email', 'subject'], email.subject],
    [['email', 'text'], email.text],
    [['webhook', 'text'], webhook.text],
    [['message', 'payload'], message.payload],
  ];
  return templates.flatMap(([path, template]) =>
    templateFieldNames(template)
      .filter((name) => !known.includes(name))
      .map((name) => ({
        path,
        found: `{{${name}}}`,
        wanted: `one of the fields ${known.join(', ')}`,
      })),
  );
}
