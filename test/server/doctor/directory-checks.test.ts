/**
 * What `doctor` finds in a directory, with OpenLDAP.
 *
 * @module-tag integration
 */
import { expect, test } from 'vitest';
import { checkLdap } from '../../../src/io/ldap/options.ts';
import { defaultsOf } from '../../../src/verify/simulator/pair/sim-pair.ts';
import { profileOptions } from '../../../src/profile/index.ts';
import { checkDirectory } from '../../../src/server/doctor/directory-checks.ts';
import { BASE, groupDn, Slapd, userDn } from '../../support/servers/slapd.ts';
import { TestAuthority } from '../../support/test-authority.ts';

test('each mistake is one finding, which names it', async () => {
  const slapd = await Slapd.create({ certificate: { days: 90 } });
  const expiring = await Slapd.create({ authority: slapd.authority, certificate: { days: 3 } });
  await slapd.add(`cn=staff,${BASE}`, { objectClass: 'groupOfNames', member: userDn('bob') });
  const { ldap, listeners } = defaultsOf(profileOptions);
  const problems = async (change: object, hasTls = true): Promise<string> => {
    const findings = await checkDirectory(
      {
        ldap: { ...ldap, ...slapd.settings, ...change },
        listeners: { ...listeners, mqtts: { ...listeners.mqtts, enabled: hasTls } },
      },
      { groupsInRules: () => ['only here'], memberships: { hasMembers: () => true } },
    );
    return findings
      .filter(({ gravity }) => gravity !== 'fine')
      .map(({ gravity, text, remedy }) => `${gravity}: ${text} ${remedy}`)
      .join('\n');
  };
  const role = (...run: string[]) => ({ roles: { ...ldap.roles, run } });
  const both = { servers: [expiring.urls.ldap, slapd.urls.ldaps] };
  expect(await problems(role('ORDERS', groupDn('staff')))).toBe('');
  // The profile refuses a DN that YAML has split.
  expect(checkLdap({ ...ldap, ...slapd.settings, ...role('cn=staff', 'dc=corp') })).toMatchObject([
    { path: ['ldap', 'roles', 'run'] },
  ]);
  for (const [change, expected] of [
    [role('order'), /^think: .*"order" in ldap.roles.run was not found.*$/],
    [role('staff'), /^think: .*stands for both.*$/],
    [{ ...role('orders'), groups: 'none' }, /^think: .*was not found.*$/],
    [{ caFile: TestAuthority.create('other').certificateFile }, /^repair: .*"tls".*ldap.caFile.*$/],
    [{ bindDn: userDn('ann') }, /^repair: .*"bind".*$/],
    [{ base: `ou=nobody,${BASE}` }, /^repair: .*"search".*$/],
    [{ kind: 'activeDirectory' }, /^repair: .*no account.*ldap.kind.*$/],
    [{ groupBase: `ou=people,${BASE}` }, /^repair: .*"groups".*$/],
    [{ loginsWithoutTls: 'allow' }, /^think: .*\(mqtt\) accept.*$/],
    [both, /^think: The certificate of ldap:.* expires.*$/],
  ] as const)
    expect(await problems(change)).toMatch(expected);
  expect(await problems({}, false)).toMatch(/^think: .*no other listener.*$/);
  await expiring.stop();
  expect(await problems(both)).toMatch(/^think: .*"connect".*$/);
});
