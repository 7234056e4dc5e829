/**
 * The directory client with Debian's slapd. Source: docs/setup/ldap.md.
 *
 * @module-tag integration
 */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { Client } from 'ldapts';
import { foldName } from '../../../src/core/access/index.ts';
import { LdapDirectory } from '../../../src/io/ldap/index.ts';
import { ldapOptions, type LdapOptions } from '../../../src/io/ldap/options.ts';
import { SystemClock } from '../../../src/io/system/index.ts';
import type { DirectoryAnswer } from '../../../src/ports/index.ts';
import { BASE, groupDn, hasSlapd, passwordOf, Slapd, userDn } from '../../support/servers/slapd.ts';
import { TestAuthority } from '../../support/test-authority.ts';

const DEFAULTS = Object.fromEntries(Object.entries(ldapOptions).map(([key, one]) => [key, one.default]));

function open(slapd: Slapd, more: Partial<LdapOptions> = {}, hasDenials = true): LdapDirectory {
  const directory = new LdapDirectory(
    { ...DEFAULTS, timeout: 20_000, ...slapd.settings, ...more } as LdapOptions,
    new SystemClock(),
    () => hasDenials,
  );
  onTestFinished(() => directory.close());
  return directory;
}

const outcome = (answer: DirectoryAnswer): string =>
  answer.type === 'found' ? answer.entry.name : `${answer.type} at ${answer.step}`;
const login = (directory: LdapDirectory, name = 'ann', password = passwordOf('ann')): Promise<string> =>
  directory.login(name, Buffer.from(password)).then(outcome);

describe.skipIf(!hasSlapd)('with slapd', () => {
  test.each(['ldap', 'ldaps'] as const)(
    '%s:// sends passwords only over TLS, even after a restart',
    async (scheme) => {
      const slapd = await Slapd.create();
      const directory = open(slapd, { servers: [slapd.urls[scheme]] });
      expect(await login(directory)).toBe('ann');
      await slapd.stop();
      expect(await login(directory)).toBe('unavailable at connect');
      await slapd.start();
      expect(await login(directory)).toBe('ann');
      await slapd.stop();
      const binds = slapd.lines.filter((line) => /BIND dn="(uid=ann|cn=lockstep).* ssf=/.test(line));
      expect(new Set(binds.map((line) => line.endsWith(' ssf=0')))).toEqual(new Set([false]));
    },
  );

  test.each(['ldap', 'ldaps'] as const)(
    '%s:// refuses a wrong certificate before any bind',
    async (scheme) => {
      const slapd = await Slapd.create();
      const servers = [slapd.urls[scheme]];
      const caFile = TestAuthority.create('another').certificateFile;
      expect(await login(open(slapd, { servers, caFile }))).toBe('unavailable at tls');
      for (const certificate of [{ names: ['DNS:localhost'] }, { days: -1 }]) {
        await slapd.stop();
        await slapd.start({ certificate });
        expect(await login(open(slapd, { servers }))).toBe('unavailable at tls');
      }
      expect(slapd.lines.join()).not.toContain('BIND dn="cn=lockstep');
    },
  );

  test('every spelling leads to one entry, and names stay text', async () => {
    const slapd = await Slapd.create();
    const directory = open(slapd);
    await slapd.set(userDn('ann'), 'uid', 'ann', 'a.smith');
    for (const name of ['ANN', ' ann ', 'ａｎｎ', 'CORP\\Ann', 'ann@corp', 'ann@Corp.Example', 'a.smith'])
      expect(await login(directory, name), name).toBe('ann');
    for (const name of ['*', 'an*', 'ann)(uid=*', '\\61nn', 'OTHER\\ann', 'ann@other', userDn('ann'), ''])
      expect(await login(directory, name), name).toBe('refused at name');
    for (const password of ['', 'wrong', '\0', `${passwordOf('ann')}\0`])
      expect(await login(directory, 'ann', password)).toBe('refused at password');
    const [odd, dn] = ['müller, j. (*)', userDn('müller\\, j. (*)')];
    await slapd.addUser(odd, {}, dn);
    await slapd.addGroup('odd', [dn]);
    expect(await directory.login(odd, Buffer.from(passwordOf(odd)))).toMatchObject({
      entry: { name: odd, groups: [groupDn('odd')] },
    });
    await slapd.addUser('ann', { uid: ['ann', 'twin'] }, `cn=ann,ou=people,${BASE}`);
    for (const name of ['ann', 'twin']) expect(await login(directory, name)).toBe('refused at name');
  });

  test('groups are nested, may form a cycle, and come in pages; referrals are not followed', async () => {
    const slapd = await Slapd.create({ lines: ['sizelimit size=100 size.prtotal=unlimited'] });
    const many = Array.from({ length: 110 }, (_, n) => `g${n}`);
    for (const name of many) await slapd.addGroup(name, [userDn('ann')]);
    await slapd.set(groupDn('orders'), 'member', userDn('ann'), groupDn('staff'));
    await slapd.set(userDn('ann'), 'gidNumber', '7');
    await slapd.add(groupDn('primary'), { objectClass: 'posixGroup', gidNumber: '7' });
    await slapd.add(groupDn('posix'), { objectClass: 'posixGroup', gidNumber: '8', memberUid: 'ann' });
    await slapd.add(groupDn('unique'), { objectClass: 'groupOfUniqueNames', uniqueMember: userDn('ann') });
    await slapd.add(`ou=far,ou=people,${BASE}`, {
      objectClass: ['referral', 'extensibleObject'],
      ref: `${slapd.urls.ldap}/${BASE}`,
    });
    const groups = [...many, 'orders', 'staff', 'primary', 'posix', 'unique'].map(groupDn).sort();
    expect(await open(slapd).find('ann')).toMatchObject({ entry: { groups } });
    expect(await open(slapd).find('bob')).toMatchObject({ entry: { groups: [] } });
    expect(await login(open(slapd, { base: `ou=far,ou=people,${BASE}` }))).toBe('unavailable at search');
  });

  test('deeper levels and nested groups can be left out', async () => {
    const slapd = await Slapd.create();
    const deeper = `cn=deeper,${groupDn('staff')}`;
    await slapd.add(deeper, { objectClass: 'groupOfNames', member: userDn('ann') });
    const narrow = open(slapd, {
      scope: 'one',
      groups: 'direct',
      groupScope: 'one',
      groupBase: `ou=groups,${BASE}`,
    });
    expect(await narrow.find('ann')).toMatchObject({
      entry: { groups: [groupDn('orders')], denyOnlyGroups: [deeper, groupDn('staff')] },
    });
    expect(await login(open(slapd, { base: BASE }))).toBe('ann');
    expect(await login(open(slapd, { base: BASE, scope: 'one' }))).toBe('refused at name');
  });

  test.each([
    ['a size limit', ['sizelimit 1']],
    ['hidden groups', [`access to dn.subtree="ou=groups,${BASE}" by * none`]],
    ['hidden members', ['access to attrs=member by * none']],
    ['one hidden group', [`access to dn.base="${groupDn('second')}" by * none`, 'overlay memberof']],
  ])('a login is refused with %s', async (_, lines) => {
    const slapd = await Slapd.create({ lines });
    await slapd.addGroup('second', [userDn('ann')]);
    expect(await login(open(slapd))).toBe('refused at groups');
    expect(await login(open(slapd, { groups: 'none' }))).toBe('ann');
  });

  test.each(['unlimited', 'size=2 size.prtotal=unlimited'])(
    'dynamic groups, and nesting outside groupBase, count for denials (limit: %s)',
    async (limit) => {
      const slapd = await Slapd.create({
        lines: [`sizelimit ${limit}`, 'overlay dynlist', 'dynlist-attrset groupOfURLs memberURL member'],
      });
      await slapd.addUser('eve', { employeeType: 'trainee' });
      await slapd.add(`cn=outside,${BASE}`, { objectClass: 'groupOfNames', member: userDn('eve') });
      await slapd.add(groupDn('dynamic'), {
        objectClass: 'groupOfURLs',
        memberURL: `ldap:///ou=people,${BASE}??sub?(employeeType=trainee)`,
      });
      await slapd.addGroup('above', [groupDn('dynamic')]);
      await slapd.addGroup('far', [`cn=outside,${BASE}`]);
      await slapd.addGroup('near', [userDn('eve')]);
      const [groupBase, further] = [`ou=groups,${BASE}`, ['above', 'dynamic', 'far'].map(groupDn)];
      expect(await open(slapd, { groupBase }).find('eve')).toMatchObject({
        entry: { groups: [groupDn('near')], denyOnlyGroups: further },
      });
      expect(await open(slapd, { groupBase, groups: 'all' }).find('eve')).toMatchObject({
        entry: { groups: [...further, groupDn('near')] },
      });
      expect(await open(slapd).findGroups(['dynamic'])).toMatchObject({ dns: [groupDn('dynamic')] });
    },
  );

  test('a dynamic group may have its URL in labeledURI, but an account with a home page is no group', async () => {
    const slapd = await Slapd.create({
      lines: ['overlay dynlist', 'dynlist-attrset organizationalRole labeledURI member'],
    });
    await slapd.addUser('eve', { gidNumber: '7', labeledURI: 'https://eve.example' });
    await slapd.add(groupDn('dynamic'), {
      objectClass: ['organizationalRole', 'labeledURIObject'],
      labeledURI: `ldap:///ou=people,${BASE}??sub?(uid=eve)`,
    });
    expect(await open(slapd).find('eve')).toMatchObject({
      entry: { groups: [], denyOnlyGroups: [groupDn('dynamic')] },
    });
  });

  test('a hidden group outside groupBase refuses the login only if a denial could apply', async () => {
    const slapd = await Slapd.create({
      lines: [`access to dn.base="cn=outside,${BASE}" by * none`, 'overlay memberof'],
    });
    await slapd.add(`cn=outside,${BASE}`, { objectClass: 'groupOfNames', member: userDn('ann') });
    expect(await login(open(slapd, { groupBase: `ou=groups,${BASE}` }))).toBe('refused at groups');
    expect(await open(slapd, { groupBase: `ou=groups,${BASE}` }, false).find('ann')).toMatchObject({
      entry: { denyOnlyGroups: ['*'] },
    });
  });

  test('paging continues after an empty page', async () => {
    const slapd = await Slapd.create({ lines: ['sizelimit size=100 size.prtotal=unlimited'] });
    for (let n = 0; n < 110; n += 1) await slapd.addGroup(`g${n}`, [userDn('bob')]);
    type Page = { searchEntries?: unknown[] };
    const client = Client.prototype as unknown as { _send: (request: unknown) => Promise<Page> };
    const { _send: send } = client;
    const spy = vi.spyOn(client, '_send').mockImplementation(async function (this: unknown, request) {
      const page = await send.call(this, request);
      if (page.searchEntries?.length === 100) page.searchEntries = [];
      return page;
    });
    onTestFinished(() => spy.mockRestore());
    expect(await open(slapd).find('bob')).toHaveProperty('entry.groups.length', 10);
  });

  test('names in any script log in, and are found again', async () => {
    const slapd = await Slapd.create();
    const directory = open(slapd);
    for (const name of ['İzmir', 'ΟΔΟΣ', 'IŞIKLI', 'İstraße', 'ᏣᎳᎩ', 'علی\u200cرضا', '田中', 'Жанна']) {
      await slapd.addUser(name);
      for (const typed of [name, `CORP\\${name}`, `${name}@corp`])
        expect(await login(directory, typed, passwordOf(name))).toBe(foldName(name));
      expect(outcome(await directory.find(foldName(name), name))).toBe(foldName(name));
    }
  });

  test('filters follow RFC 4515', async () => {
    const slapd = await Slapd.create();
    await slapd.set(userDn('ann'), 'employeeType', 'gekündigt (*)');
    for (const filter of [
      '(employeeType=gek\\c3\\BCndigt \\28\\2a\\29)',
      '(employeeType=g*\\c3\\bc*\\29)',
      '(employeeType:caseExactMatch:=gek\\c3\\bcndigt \\28\\2a\\29)',
      '(&(2.5.4.3=ann)(|(cn;lang-de=x)(ou:dn:=people))(createTimestamp>=20000101000000Z))',
    ]) {
      expect(await login(open(slapd, { userFilter: filter })), filter).toBe('ann');
      expect(await login(open(slapd, { userFilter: `(!${filter})` })), filter).toBe('refused at name');
    }
    expect(await open(slapd, { userFilter: '(cn=a\\,b)' }).find('ann')).toMatchObject({
      why: expect.stringContaining('\\5c'),
    });
  });

  test('locked, expired and filtered accounts are found out without their password', async () => {
    const slapd = await Slapd.create();
    const directory = open(slapd, { userFilter: '(!(employeeType=left))' });
    for (const [attribute, value, step] of [
      ['pwdAccountLockedTime', '000001010000Z', 'account'],
      ['pwdAccountLockedTime', '20200101000000Z', 'lockout'],
      ['pwdEndTime', '20200101000000Z', 'account'],
      ['pwdReset', 'TRUE', 'lockout'],
      ['shadowExpire', '1', 'account'],
      ['employeeType', 'left', 'name'],
    ] as const) {
      await slapd.set(userDn('ann'), attribute, value);
      expect(outcome(await directory.find('ann')), attribute).toBe(`refused at ${step}`);
      expect(await login(directory), attribute).toBe(`refused at ${step}`);
      await slapd.set(userDn('ann'), attribute);
      expect(await login(directory)).toBe('ann');
    }
  });

  test('a wrong setting is an outage, so that no account is logged out', async () => {
    const slapd = await Slapd.create();
    for (const [more, step] of [
      [{ bindDn: userDn('bob') }, 'bind'],
      [{ passwordFile: `${slapd.settings.passwordFile}.missing` }, 'bind'],
      [{ caFile: slapd.settings.passwordFile }, 'tls'],
      [{ base: `ou=typo,${BASE}` }, 'search'],
    ] as const) {
      expect(await login(open(slapd, more))).toBe(`unavailable at ${step}`);
      expect(await open(slapd, more).checkServers()).toMatchObject([{ failure: { step } }]);
    }
  });

  test('a base without accounts fails the check, but is no outage: the last one may have been deleted', async () => {
    const directory = open(await Slapd.create(), { base: `ou=groups,${BASE}` });
    expect(await login(directory)).toBe('refused at name');
    expect(await directory.checkServers()).toMatchObject([{ failure: { type: 'refused', step: 'search' } }]);
  });

  test('a frozen server is asked last until it has passed a check', async () => {
    const first = await Slapd.create();
    const second = await Slapd.create({ authority: first.authority });
    const directory = open(first, {
      servers: [first.urls.ldap, second.urls.ldaps],
      timeout: 2_100,
    });
    expect(await directory.find('ann')).toMatchObject({ server: first.urls.ldap });
    first.freeze();
    expect(await login(directory)).toBe('ann');
    first.thaw();
    expect(await directory.find('ann')).toMatchObject({ server: second.urls.ldaps });
    expect(await directory.checkServers()).toMatchObject([{ failure: null }, { failure: null }]);
    expect(await directory.find('ann')).toMatchObject({ server: first.urls.ldap });
  });
});
