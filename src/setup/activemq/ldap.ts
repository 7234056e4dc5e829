/** Converts the options of ActiveMQ's LDAPLoginModule to the section `ldap`. */
import { refusedKeys } from '../profile-values.ts';
import type { ImportContext } from './context.ts';
import type { SourceLocation } from './report.ts';

/** `option`: returns one of the module, and counts it as used. Returns false if no account of the directory can log in. */
export async function importLdap(
  context: ImportContext,
  place: SourceLocation,
  option: (name: string) => string | undefined,
): Promise<boolean> {
  const { conf } = context;
  const note = (text: string): void => conf.report.add('rights', place, `LDAPLoginModule: ${text}`);
  const servers = (option('connectionURL') ?? '').split(/\s+/).filter((url) => url !== '');
  const search = (option('userSearchMatching') ?? '').trim().replace(/^(?!\().*/s, '($&)');
  const [match, ...more] = search.matchAll(/\(([\w-]+)=\{0\}\)/g);
  const [bindDn = '', base = '', groupBase = '', roleSearch = ''] = [
    'connectionUsername',
    'userBase',
    'roleBase',
    'roleSearchMatching',
  ].map(option);
  const password = conf.decrypted(
    option('connectionPassword') ?? '',
    'connectionPassword',
    place,
    conf.moduleEncryptor(option('algorithm')),
  );
  const isSsl = option('connectionProtocol') === 'ssl';
  const nameAttribute = match?.[1] ?? '';
  const isOn = (name: string): boolean => option(name)?.toLowerCase() === 'true';
  const hasGroups = groupBase !== '' || option('userRoleName') !== undefined;
  const findsSameGroups =
    /^(?:cn)?$/i.test(option('roleName') ?? '') &&
    option('userRoleName') === undefined &&
    /^\(?(?:(?:member|uniqueMember):?=\{0\}|memberUid=\{1\})\)?$/i.test(roleSearch);
  const groups = isOn('expandRoles') ? 'nested' : 'direct';
  const ldap = {
    servers: servers.map((url) => (isSsl ? url.replace(/^ldap:/, 'ldaps:') : url)),
    kind: /^(?:sAMAccountName|userPrincipalName)$/i.test(nameAttribute) ? 'activeDirectory' : 'ldap',
    base,
    scope: isOn('userSearchSubtree') ? 'sub' : 'one',
    nameAttribute,
    userFilter: search === match?.[0] ? '' : search.replace('{0}', '*'),
    groupBase,
    groups: hasGroups && findsSameGroups ? groups : 'none',
    groupScope: isOn('roleSearchSubtree') || groupBase === '' ? 'sub' : 'one',
    ...(bindDn === '' ? {} : { bindDn, passwordFile: 'ldap-password' }),
  };
  const refused = [
    ...(await refusedKeys('ldap', ldap)),
    ...(servers.length === 0 ? ['connectionURL'] : []),
    ...(match === undefined || more.length > 0 || search.includes('(|') ? ['userSearchMatching'] : []),
    ...(password === undefined ? ['connectionPassword'] : []),
    ...(/^(?:simple|none)$/i.test(option('authentication') ?? 'simple') ? [] : ['authentication']),
  ];
  if (refused.length > 0) {
    note(
      `its accounts can't log in, because these settings were not translated: ${[...new Set(refused)].join(', ')}. Write the section ldap by hand (docs/setup/ldap.md)`,
    );
    return false;
  }
  context.set('ldap', {
    ...ldap,
    ...(bindDn === '' ? {} : { passwordFile: context.addFile('ldap-password', `${password}\n`) }),
  });
  conf.report.add('translated', place, 'LDAPLoginModule: the section ldap');
  note(
    'the pair reaches the directory only over TLS, and uses StartTLS for ldap://. If this system does not trust its certificate, set ldap.caFile. Try an account with lockstep directory test',
  );
  if (hasGroups && !findsSameGroups)
    note(
      `accounts have no groups yet, because the pair can't use this roleName, userRoleName or roleSearchMatching. It finds groups by their members, and names them by their cn. If that gives the same groups, set ldap.groups to ${groups}`,
    );
  return true;
}
