/** Converts a definitions.json to sections of a profile, users, rules, and the file for `lockstep exchange add`. */
import { typedTextIssue, virtualHostIssue, visibleText } from '../../base/index.ts';
import type { Profile } from '../../profile/index.ts';
import type { DeclarationLists } from '../../reports/index.ts';
import type { ImportedBroker, ImportNote } from '../imported.ts';
import { refusedKeys } from '../profile-values.ts';
import { declarationsOf } from './declarations.ts';
import { placeOf, readDefinitions, type Definitions, type Note } from './definitions.ts';
import { rulesOf } from './permissions.ts';
import { queueSettingsOf } from './policies.ts';
import { usersOf } from './users.ts';

type ImportedRabbitMq = ImportedBroker &
  Readonly<{ declarations: DeclarationLists; notes: readonly ImportNote[] }>;

/** `profile`: that to which the import adds its own values. */
export async function importRabbitMq(
  file: string,
  profile: Pick<Profile, 'access' | 'amqp' | 'listeners'>,
): Promise<ImportedRabbitMq> {
  const definitions = await readDefinitions(file);
  const notes: ImportNote[] = [];
  const note: Note = (where, text) => void notes.push({ where: visibleText(where), text: visibleText(text) });
  const virtualHosts = hostsOf(definitions, profile.amqp.virtualHosts, note);
  const hosts = ['/', ...virtualHosts];
  const declarations = declarationsOf(definitions, hosts, note);
  const users = usersOf(definitions, profile.access.anonymousName, note);
  const { rules, needsAdminRules } = rulesOf(
    definitions,
    users.map(({ name }) => name),
    { hosts, exchanges: declarations.exchanges, hasAdminRules: profile.access.queueAdmin === 'rule', note },
  );
  const settings = queueSettingsOf(definitions, { hosts, queues: declarations.queues, note });
  const queueSettings = Object.fromEntries(
    Object.entries(settings).map(([pattern, { messageTtl, ...rest }]) => [
      pattern,
      { ...rest, ...(messageTtl !== undefined && { messageTtl: `${messageTtl}ms` }) },
    ]),
  );
  const refused = await refusedKeys('queueSettings', queueSettings);
  if (refused.length > 0)
    note('policies', `all are left out, because a profile can't have ${refused.join(', ')}`);
  if (refused.length === 0 && '*' in queueSettings)
    note(
      'queueSettings',
      'the pattern * also applies to the queues and durable subscriptions of other protocols',
    );
  for (const parameter of definitions.parameters)
    note(placeOf(parameter.component, parameter), 'left out, because it has no equivalent');
  return {
    // A pair that has chosen TLS gets no port without it.
    listeners: { amqp: { enabled: profile.listeners.amqp.enabled || !profile.listeners.amqps.enabled } },
    further: {},
    sections: {
      ...(virtualHosts.length > 0 && { amqp: { virtualHosts } }),
      access: {
        ...{ anonymous: 'deny', passwordless: 'deny', withoutRules: 'deny' },
        ...(needsAdminRules && { queueAdmin: 'rule' }),
      },
      ...(refused.length === 0 && Object.keys(queueSettings).length > 0 && { queueSettings }),
    },
    access: { users, rules },
    declarations,
    notes,
  };
}

/** Returns those that the pair has already, and those of the file that it can have, without `/`. */
function hostsOf(definitions: Definitions, existing: readonly string[], note: Note): string[] {
  const { vhosts, exchanges, queues, permissions } = definitions;
  const named = [
    ...vhosts.map(({ name }) => name),
    ...[...exchanges, ...queues, ...permissions].map(({ vhost }) => vhost),
  ];
  const hosts = [...existing];
  for (const name of new Set(named)) {
    if (name === '/' || hosts.includes(name)) continue;
    const isOdd = /[*,>]/.test(name) || typedTextIssue(name) !== null || name !== name.trim();
    const wanted =
      virtualHostIssue(name, hosts) ?? (isOdd ? 'a name that rules and patterns can contain' : null);
    if (wanted === null) hosts.push(name);
    else note(`virtual host ${name}`, `left out with all that it has. It needs ${wanted}`);
  }
  return hosts;
}
