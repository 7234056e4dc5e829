/** Checks the LDAP directory from this machine. It uses connections of its own, so no server needs to be running. */
import { pluralText, LISTENER_KINDS } from '../../base/index.ts';
import { directoryGroupKeys, groupKey, shortGroupName, type AccessState } from '../../core/access/index.ts';
import { daysLeft, errorFinding, okFinding, toSentence, warningFinding } from '../../core/doctor/index.ts';
import { LdapDirectory } from '../../io/ldap/index.ts';
import { enabledListeners } from '../../io/net/index.ts';
import { SystemClock } from '../../io/system/index.ts';
import type { DirectoryFailure, DirectoryServerCheck } from '../../ports/index.ts';
import type { Profile } from '../../profile/index.ts';
import { operatorGroups } from '../operators/directory-operators.ts';
import type { Finding } from '../../reports/index.ts';

/** The other server waits for these checks. */
const TIMEOUT_MS_MAX = 10_000;
const EXPIRY_WARNING_DAYS = 30;
const GROUPS_MAX = 1_000;

/** A group that a rule or a role names. `where` says which. */
type NamedGroup = Readonly<{ name: string; where: string; hasLocalUsers: boolean }>;

/** Without `access`, the groups in rules are not checked. */
export async function checkDirectory(
  profile: Pick<Profile, 'ldap' | 'listeners'>,
  access?: AccessState,
): Promise<Finding[]> {
  const { ldap } = profile;
  if (ldap.servers.length === 0) return [];
  const directory = new LdapDirectory(
    { ...ldap, timeout: Math.min(ldap.timeout, TIMEOUT_MS_MAX) },
    new SystemClock(),
  );
  const checks = await directory.checkServers();
  const working = checks.find(({ failure }) => failure === null);
  const findings = [
    ...checks.map((check) => serverFinding(check, working !== undefined)),
    listenerFinding(profile),
  ];
  if (working !== undefined) {
    const named = operatorGroups(ldap).map(({ name, key }) => ({
      name,
      where: key,
      hasLocalUsers: false,
    }));
    for (const name of access?.groupsInRules() ?? []) {
      if (named.length === GROUPS_MAX) break;
      named.push({ name, where: 'a rule', hasLocalUsers: access?.memberships.hasMembers(name) === true });
    }
    const found = await directory.findGroups(named.map(({ name }) => shortGroupName(name)));
    findings.push(
      ...('step' in found ? [failureFinding(working.server, found, false)] : groupFindings(named, found.dns)),
    );
  }
  directory.close();
  return findings;
}

function failureFinding(server: string, { step, why }: DirectoryFailure, hasOther: boolean): Finding {
  const [what = '', ...todo] = why.replace(`${server}: `, '').split(/\. (?=Check )/);
  return (hasOther ? warningFinding : errorFinding)(
    'directory',
    `Logins at ${server} fail at the step "${step}": ${what}.`,
    toSentence(todo.join('. ') || 'Correct this, then run lockstep doctor again'),
  );
}

function serverFinding(
  { server, failure, certificateExpiresAt }: DirectoryServerCheck,
  hasOther: boolean,
): Finding {
  // A refusal is final, so another server does not help.
  if (failure !== null) return failureFinding(server, failure, hasOther && failure.type === 'unavailable');
  const until = certificateExpiresAt ?? 0;
  const day = new Date(until).toISOString().slice(0, 10);
  return daysLeft(until, Date.now()) < EXPIRY_WARNING_DAYS
    ? warningFinding(
        'directory',
        `The certificate of ${server} expires on ${day}. Logins there will then fail.`,
        "Ask the directory's administrator to renew it.",
      )
    : okFinding(
        'directory',
        `The directory at ${server} can be searched, and its certificate is valid until ${day}.`,
      );
}

function groupFindings(named: readonly NamedGroup[], dns: readonly string[]): Finding[] {
  const byKey = new Map<string, string[]>();
  for (const dn of dns)
    for (const key of directoryGroupKeys([dn])) byKey.set(key, [...(byKey.get(key) ?? []), dn]);
  const findings = named.flatMap((group) => groupFinding(group, byKey.get(groupKey(group.name)) ?? []) ?? []);
  return findings.length > 0 || named.length === 0
    ? findings
    : [okFinding('directory', `Found the ${pluralText(named.length, 'group')} that roles and rules name.`)];
}

function groupFinding(
  { name, where, hasLocalUsers }: NamedGroup,
  [first, second]: readonly string[],
): Finding | null {
  const subject = `The group "${name}" in ${where}`;
  if (second !== undefined)
    return warningFinding(
      'directory',
      `${subject} stands for both ${first} and ${second}.`,
      'Write the whole DN of the one that you mean, or narrow ldap.groupBase.',
    );
  if (first !== undefined || hasLocalUsers) return null;
  return warningFinding(
    'directory',
    `${subject} was not found in the directory, so it applies to no account.`,
    "Check its spelling, ldap.groups and ldap.groupBase. In Active Directory, it must be a security group. lockstep directory test shows an account's groups.",
  );
}

function listenerFinding({ ldap, listeners }: Pick<Profile, 'ldap' | 'listeners'>): Finding {
  const all = enabledListeners(listeners);
  const plain = all.filter(({ kind }) => ['tcp', 'ws'].includes(LISTENER_KINDS[kind].transport));
  if (plain.length === 0)
    return okFinding('directory', 'All listeners have TLS, as accounts of the directory need.');
  const subject = `Listeners without TLS (${plain.map(({ name }) => name).join(', ')})`;
  if (ldap.loginsWithoutTls === 'allow')
    return warningFinding(
      'directory',
      `${subject} accept accounts of the directory, so their passwords can be read on the network.`,
      'Unless a proxy ends TLS, move these clients to TLS and set ldap.loginsWithoutTls to deny.',
    );
  const text = `${subject} refuse accounts of the directory`;
  return plain.length < all.length
    ? okFinding('directory', `${text}.`)
    : warningFinding(
        'directory',
        `${text}, and there is no other listener.`,
        'Turn on listeners.mqtts or listeners.amqps.',
      );
}
