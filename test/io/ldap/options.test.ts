import { expect, test } from 'vitest';
import { checkLdap, ldapOptions, type LdapOptions } from '../../../src/io/ldap/options.ts';

const defaults = Object.fromEntries(Object.entries(ldapOptions).map(([key, one]) => [key, one.default]));
const invalidKeys = (more: Partial<LdapOptions>): unknown[] =>
  checkLdap({
    ...defaults,
    roles: {},
    servers: ['ldaps://dc1'],
    base: 'DC=corp, DC=example',
    ...more,
  } as LdapOptions).map(({ path }) => path[1]);

test.each([
  ...['dc1', 'ldap://dc1:636', 'ldaps://dc1/dc=corp', 'ldaps://a ldaps://b', 'ldaps://me:pw@dc1'].map(
    (url) => ({ servers: [url] }),
  ),
  ...['uid=ann', '(a=1)(b=2)', '(&(a=1)', '(uid={0})'].map((userFilter) => ({ userFilter })),
  { base: 'corp.example' },
  { nameAttribute: 'uid, mail' },
])('%j is refused', (more) => expect(invalidKeys(more)).toEqual(Object.keys(more)));

test('usual values are accepted, but not a service account without a password', () => {
  const userFilter = '(&(memberOf:1.2.840.113556.1.4.1941:=CN=Order Desk,DC=corp)(!(a>=1)))';
  expect(invalidKeys({ servers: ['LDAP://dc1/', 'ldaps://[::1]:3269'], userFilter })).toEqual([]);
  expect(invalidKeys({ bindDn: 'lockstep@corp' })).toEqual(['passwordFile']);
});
