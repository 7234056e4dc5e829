/**
 * A real pair with Samba as its domain controller. Source: docs/setup/ldap.md.
 *
 * @module-tag long
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connectAsync } from 'mqtt';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { shortGroupName } from '../../src/core/access/index.ts';
import { basic, outcomeOf, signIn } from '../support/processes/operator-requests.ts';
import { authority, certificateSettings } from '../support/processes/pair-certificate.ts';
import { protectedPair } from '../support/processes/traffic.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';
import { SAMBA_BASE, startSamba, type Samba } from '../support/servers/samba.ts';

const PASSWORD = 'Pässword-of-2026';
const SALES = 'Ventes, Région Sud';
const SOON = { timeout: 30_000, interval: 250 };

describe.runIf(process.getuid?.() === 0)('Active Directory', () => {
  let samba: Samba;

  beforeAll(async () => {
    samba = await startSamba();
    const { tool } = samba;
    await tool('user', 'add', 'ann', PASSWORD, '--given-name=Ann', '--surname=Lee (Sales)');
    for (const name of ['lockstep', 'disabled', 'expired', 'moved'])
      await tool('user', 'add', name, PASSWORD);
    for (const name of ['sales', 'Broker Admins', 'Staff']) await tool('group', 'add', name);
    await tool('group', 'add', 'News', '--group-type=Distribution');
    await tool('group', 'addmembers', 'sales', 'ann,disabled,expired,moved');
    await tool('group', 'addmembers', 'News', 'ann');
    await tool('group', 'addmembers', 'Broker Admins', 'sales');
    await tool('group', 'addmembers', 'Staff', 'Domain Users');
    await tool('group', 'rename', 'sales', `--force-new-cn=${SALES.replace(',', '\\,')}`);
    return samba.stop;
  }, 600_000);

  async function pairAt(url: string) {
    const passwordFile = join(await scratchDirectory('samba'), 'password');
    await writeFile(passwordFile, PASSWORD, { mode: 0o600 });
    const ldap = {
      servers: url,
      kind: 'activeDirectory',
      caFile: samba.caFile,
      bindDn: 'lockstep@corp.example',
      passwordFile,
      base: SAMBA_BASE,
      recheckWithin: '3s',
      timeout: '10s',
      'roles.look': '[Staff]',
      'roles.run': '[broker admins]',
      'roles.decide': '[News]',
    };
    const sets = Object.entries(ldap).map(([key, value]) => `ldap.${key}=${value}`);
    const { pair, active, passive } = await protectedPair([...(await certificateSettings()), ...sets]);
    await pair.run('rule add', active, [
      'allow',
      '--group',
      SALES.toUpperCase(),
      'both',
      'sales/%u',
      '--yes',
    ]);
    const connect = async (username: string, password = PASSWORD) => {
      const options = {
        username,
        password,
        ca: authority.certificate,
        protocolVersion: 5,
        reconnectPeriod: 0,
      } as const;
      const client = await connectAsync(`mqtts://127.0.0.1:${pair.ports[active].mqtts}`, options);
      onTestFinished(() => client.endAsync(true));
      return client.on('error', () => undefined);
    };
    const tryLogin = async (name: string, password = PASSWORD) => {
      const { code, output } = await pair.run(
        'directory test --on',
        active,
        [name, '--password-stdin', '--json'],
        password,
      );
      const { primary, secondary } = JSON.parse(output);
      expect(secondary).toEqual(primary);
      return { code, ...primary };
    };
    return { pair, active, standby: pair.ports[passive], connect, tryLogin };
  }

  test.for(['ldaps', 'ldap'] as const)(
    'over %s://, every form of a name is one account, with nested and primary groups',
    async (scheme) => {
      const { pair, active, standby, connect, tryLogin } = await pairAt(samba.urls[scheme]);
      for (const name of ['ann', 'ANN', 'ann@corp', 'ann@corp.example', 'CORP\\ann']) {
        const client = await connect(name);
        await client.subscribeAsync('sales/ann');
        await expect(client.subscribeAsync('sales/bob')).rejects.toThrow('Not authorized');
        expect(await outcomeOf(standby.admin, '/reload', basic(name, PASSWORD), { why: name })).toBe('ok');
      }
      for (const name of ['OTHER\\ann', 'ann@other', 'ann@other.example', 'an*']) {
        await expect(connect(name)).rejects.toThrow('Bad User Name or Password');
        expect(await outcomeOf(standby.admin, '/status', basic(name, PASSWORD))).toBe('LS_ADMIN_LOGIN');
      }
      await expect(connect('ann', '')).rejects.toThrow('Bad User Name or Password');

      const tried = await tryLogin('CORP\\Ann');
      expect(tried).toMatchObject({ code: 0, user: 'ldap:ann', role: 'run' });
      expect(tried.groups.map(shortGroupName)).toEqual([
        'Broker Admins',
        'Domain Users',
        'Staff',
        'Users',
        SALES,
      ]);
      expect(await tryLogin('ann', 'wrong')).toMatchObject({ code: 5, step: 'password' });
      const { findings } = await pair.client(active).post('/doctor', { isQuick: false });
      expect(
        findings.filter(({ check, gravity }) => check === 'directory' && gravity !== 'fine'),
      ).toMatchObject([
        { on: 'each', text: expect.stringContaining('"News" in ldap.roles.decide was not found') },
      ]);
      expect(pair.transcript()).not.toContain(PASSWORD);
    },
  );

  test('a client with the previous password stays only while the domain accepts that', async () => {
    await samba.tool('user', 'add', 'reset', PASSWORD);
    const { connect } = await pairAt(samba.urls.ldaps);
    const before = await connect('reset');
    await samba.tool('user', 'setpassword', 'reset', '--newpassword=Another-of-2026');
    await expect.poll(() => before.connected, SOON).toBe(false);
    const old = await connect('reset');
    // Without a history, the domain refuses it before the hour is over. The account's entry stays as it is.
    await samba.tool('domain', 'passwordsettings', 'set', '--history-length=0');
    onTestFinished(
      async () => void (await samba.tool('domain', 'passwordsettings', 'set', '--history-length=default')),
    );
    await expect.poll(() => old.connected, SOON).toBe(false);
    await expect(connect('reset')).rejects.toThrow('Bad User Name or Password');
    await connect('reset', 'Another-of-2026');
  });

  test('a name with İ logs in, and a rule for its principal name gets a warning', async () => {
    await samba.tool('user', 'add', 'İzmir', PASSWORD);
    await samba.tool('user', 'rename', 'İzmir', '--upn=order.desk@corp.example');
    const { pair, active, connect } = await pairAt(samba.urls.ldaps);
    await connect('İzmir');
    const { output } = await pair.run('rule add', active, [
      'deny',
      'ldap:order.desk@corp.example',
      'both',
      '#',
    ]);
    const { findings } = await pair.client(active).post('/doctor', { isQuick: false });
    for (const text of [output, JSON.stringify(findings)])
      expect(text).toContain(`ldap:${'İzmir'.toLowerCase()}`);
  });

  test('disabled, expired and regrouped accounts lose their access', async () => {
    const { standby, connect, tryLogin } = await pairAt(samba.urls.ldaps);
    const changes = {
      disabled: ['user', 'disable', 'disabled'],
      expired: ['user', 'setexpiry', 'expired', '--days=0'],
    };
    for (const [name, change] of Object.entries(changes)) {
      const [client, session] = [await connect(name), await signIn(standby.web, name, PASSWORD)];
      await samba.tool(...change);
      await expect.poll(() => client.connected, SOON).toBe(false);
      await expect.poll(() => outcomeOf(standby.web, '/status', session), SOON).toBe('LS_ADMIN_TOKEN');
      await expect(connect(name)).rejects.toThrow('Connection refused');
      expect(await tryLogin(name)).toMatchObject({ code: 5, step: 'account' });
    }
    const client = await connect('moved');
    const publish = () => client.publishAsync('sales/moved', '', { qos: 1 }).then(() => 'ok', String);
    const reload = () => outcomeOf(standby.admin, '/reload', basic('moved', PASSWORD), { why: 'a test' });
    expect([await publish(), await reload()]).toEqual(['ok', 'ok']);
    await samba.tool('group', 'removemembers', 'sales', 'moved');
    await expect.poll(publish, SOON).toContain('Not authorized');
    await expect.poll(reload, SOON).toBe('LS_ADMIN_ROLE');
  });
});
