/** The keys of the profile section `ldap` that say where the directory is, and how accounts are found in it. */
import { choice, list, milliseconds, path, text, type Options } from '../../base/index.ts';

const same = { relation: 'same' } as const;
const optional = { isEmptyAllowed: true, ...same };

export const ldapOptions = {
  servers: list(
    'URLs',
    'Servers of one directory, such as ldaps://dc1.corp.example.com. If one fails, the next is asked. ldap:// uses StartTLS. Empty: no directory logins.',
    { countMax: 8, ...same },
  ),
  kind: choice(
    'ldap',
    ['ldap', 'activeDirectory'] as const,
    'Kind of directory. ldap: OpenLDAP and similar servers. activeDirectory: a domain of Windows or Samba.',
    same,
  ),
  caFile: path(
    '',
    "Certificates of the authorities that may sign the directory's certificates (PEM). Empty: the authorities that Node.js trusts.",
    { isEmptyAllowed: true },
  ),
  bindDn: text(
    '',
    'Service account that searches for accounts and groups: its DN, or name@domain in Active Directory. Empty: anonymous searches.',
    optional,
  ),
  passwordFile: path(
    '',
    "File with the password of the service account, readable only by this server's user. It is read for each new connection.",
    { isEmptyAllowed: true },
  ),
  base: text('', 'DN below which accounts are searched, such as dc=corp,dc=example,dc=com.', optional),
  nameAttribute: text(
    '',
    "Attribute with an account's name. Empty: uid, or sAMAccountName in Active Directory.",
    optional,
  ),
  userFilter: text(
    '',
    'LDAP filter that an account must also match, such as (!(employeeType=left)). Empty: every account below ldap.base can log in.',
    optional,
  ),
  domains: list(
    'names',
    'Names of the domain in CORP\\ann and ann@corp, besides the DNS name in ldap.base. Empty: the first part of that name.',
    { countMax: 16, ...same },
  ),
  groups: choice(
    'nested',
    ['nested', 'none'] as const,
    'Groups of an account. nested: its groups, and the groups that contain them. none: no groups are read, for a directory that has none.',
    same,
  ),
  groupBase: text('', 'DN below which groups are searched. Empty: the domain (dc=…) of ldap.base.', optional),
  timeout: milliseconds(
    2_000,
    'Timeout for connecting to a directory server, and for each request. The next server is then asked.',
    { min: 100, max: 60_000, ...same },
  ),
} as const;

export type LdapOptions = Options<typeof ldapOptions>;
