import { expect, test } from 'vitest';
import { planApply, type Inspection } from '../../../src/server/settings/apply-plan.ts';

/** A server that runs without a directory, and has these values in its file. */
const edited = (values: Record<string, string>): Inspection => ({
  file: '',
  hash: '',
  keys: Object.fromEntries(
    Object.entries(values).map(([key, value]) => [
      `ldap.${key}`,
      { file: value, applied: '', isEdited: value !== '', leaves: [{ path: ['ldap', key], value }] },
    ]),
  ),
});
const mine = edited({ servers: 'ldaps://dc', caFile: '/a/ca', passwordFile: '/a/password' });

test('the other server gets the files of the directory, unless it has its own', () => {
  const { other } = planApply(
    'primary',
    mine,
    edited({ servers: '', caFile: '/b/ca', passwordFile: '' }),
    false,
  );
  expect(other?.keys).toEqual(['ldap.servers', 'ldap.caFile', 'ldap.passwordFile']);
  expect(Object.keys(other?.values ?? {})).toEqual(['ldap.servers', 'ldap.passwordFile']);
});
