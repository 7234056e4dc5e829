/**
 * Operators from OpenLDAP, and the commands that check a directory, with two real servers. Source: docs/setup/ldap.md.
 *
 * @module-tag integration
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { SERVERS } from '../../src/base/index.ts';
import { closeBrowser, emptyPage } from '../support/browser/pages.ts';
import { basic, openRequest, outcomeOf, signIn } from '../support/processes/operator-requests.ts';
import { authority, certificateSettings } from '../support/processes/pair-certificate.ts';
import { protectedPair } from '../support/processes/traffic.ts';
import { groupDn, passwordOf, Slapd, userDn } from '../support/servers/slapd.ts';
import { scaledTimeout } from '../support/timeout-scale.ts';

afterAll(closeBrowser);

const ANN = basic('ann', passwordOf('ann'));

async function pairWithDirectory() {
  const slapd = await Slapd.create();
  const sets = [
    ...(await certificateSettings()),
    ...slapd.sets,
    'ldap.recheckWithin=2s',
    'ldap.roles.decide=[Staff]',
  ];
  return { slapd, ...(await protectedPair(sets)) };
}

test('an account is an operator on both servers until it leaves its group', async () => {
  const { slapd, pair, active, passive } = await pairWithDirectory();
  await slapd.addUser('ann lee');
  await slapd.set(groupDn('orders'), 'member', userDn('ann lee'));
  const login = ['CORP\\Ann Lee', passwordOf('ann lee')] as const;
  const session = await signIn(pair.ports[passive].web, ...login);
  const ways = SERVERS.flatMap(
    (name) =>
      [
        [pair.ports[name].web, session],
        [pair.ports[name].admin, basic(...login)],
      ] as const,
  );
  const closed: Promise<unknown>[] = [];
  for (const [port, header] of ways) {
    const stream = (await openRequest(port, '/watch', header)).on('error', () => undefined).resume();
    expect(stream.statusCode).toBe(200);
    closed.push(new Promise((resolve) => stream.once('close', resolve)));
  }
  expect(await outcomeOf(pair.ports[passive].web, '/reload?on=active', session, { why: 'a test' })).toBe(
    'ok',
  );
  expect((await pair.run('log --on', active, ['--orders'])).output).toContain(
    'reload from ldap:ann lee (a test)',
  );
  expect(await Promise.race([...closed, 'open'])).toBe('open');

  await slapd.set(groupDn('orders'), 'member', userDn('bob'));
  await Promise.all(closed);
  // The first server that sees the change ends the streams of both. The other one may not have checked yet.
  await expect
    .poll(() => Promise.all(ways.map(([port, header]) => outcomeOf(port, '/status', header))), {
      timeout: scaledTimeout(30_000),
      interval: 500,
    })
    .toEqual(['LS_ADMIN_TOKEN', 'LS_ADMIN_NO_ROLE', 'LS_ADMIN_TOKEN', 'LS_ADMIN_NO_ROLE']);
  expect(pair.transcript()).not.toContain(login[1]);
});

test(
  'operators get in while the directory is frozen, and while no server is active',
  { tags: ['long'] },
  async () => {
    const { slapd, pair, active, passive } = await pairWithDirectory();
    await pair.run(
      'operator add --on',
      active,
      ['rescue', '--role', 'run', '--password-stdin'],
      'a local password',
    );
    const [caFile, passwordFile] = [join(pair.home, 'ca.crt'), join(pair.home, 'password')];
    await Promise.all([writeFile(caFile, authority.certificate), writeFile(passwordFile, passwordOf('ann'))]);
    const servers = SERVERS.map((name) => `127.0.0.1:${pair.ports[name].admin}`).join();
    const remote = (user: string) =>
      pair.run('queue list --on', active, [
        '--servers',
        servers,
        '--user',
        user,
        '--password-file',
        passwordFile,
        '--ca-file',
        caFile,
      ]);
    expect(await remote('ann@corp')).toMatchObject({ code: 0 });
    const session = await signIn(pair.ports[active].web, 'ann', passwordOf('ann'));

    slapd.freeze();
    expect(await remote('bob')).toMatchObject({
      code: 5,
      output: expect.stringContaining('LS_ADMIN_DIRECTORY'),
    });
    expect(await remote('ann')).toMatchObject({ code: 0 });
    pair.server(active).kill('SIGTERM');
    await pair.server(active).ended;
    await pair.waitForState(passive, 'STANDALONE');
    const { admin, web } = pair.ports[passive];
    expect(await outcomeOf(admin, '/status', basic('rescue', 'a local password'))).toBe('ok');
    expect(await outcomeOf(admin, '/status', ANN)).toBe('ok');
    expect(await outcomeOf(web, '/status', session)).toBe('ok');

    slapd.thaw();
    pair.server(passive).kill('SIGKILL');
    await pair.server(passive).ended;
    pair.start(active);
    await pair.waitForState(active, 'WAITING');
    expect(await outcomeOf(pair.ports[active].web, '/status', session)).toBe('ok');
    expect(await outcomeOf(pair.ports[active].admin, '/status', ANN)).toBe('ok');
    const tried = await pair.run('directory test --on', active, ['ann', '--password-file', passwordFile]);
    expect(tried).toMatchObject({ code: 6, output: expect.stringContaining(`${passive}: not tried`) });
    expect(slapd.lines.join('\n')).not.toContain('rescue');
  },
);

test(
  'groups from the console, the terminal and a file show in lists, in a tried login and in doctor',
  { tags: ['long'] },
  async () => {
    const { pair, active, passive } = await pairWithDirectory();
    const run = async (command: string, ...args: string[]) =>
      (await pair.run(`${command} --on`, passive, args, passwordOf('ann'))).output;
    await run('user add', 'shop', '--no-password');
    expect(await run('group add', 'Sales', 'shop')).toContain('LS_CLI_ASK');

    const page = await emptyPage();
    await page.goto(`https://127.0.0.1:${pair.ports[passive].web}/#access`);
    await page.getByLabel('Operator').fill('ann');
    await page.getByLabel('Password or token').fill(passwordOf('ann'));
    await page.getByRole('button', { name: 'Sign in' }).click();
    await page.getByRole('button', { name: 'Groups' }).click();
    const dialog = page.getByRole('dialog');
    await dialog.getByLabel('Group', { exact: true }).fill('Ventes, Région');
    await dialog.getByRole('button', { name: 'Add to the group' }).click();
    await page.getByRole('button', { name: 'Add a group rule' }).click();
    await dialog.getByLabel('Group', { exact: true }).fill('ORDERS');
    await dialog.getByLabel('Topics or queues').fill('queues#ORDERS.*');
    await dialog.getByRole('button', { name: 'Add the rule' }).click();
    await page.getByText('the group ORDERS').waitFor();

    const file = join(pair.home, 'access.yaml');
    await writeFile(file, 'groups:\n  orders: [shop]\nrules:\n  - deny --group Trainee both a\n');
    expect(await run('access add', file)).toContain('1 group member and 1 rule');
    await run('rule add', 'allow', '--group', 'VENTES, RÉGION', 'both', 'b');
    await run('group remove', 'Orders', 'shop');
    expect(await run('rule list', '--for', 'shop')).toBe("allow --group 'VENTES, RÉGION' both b");
    expect(await run('group list')).toMatch(
      /^ORDERS .*no local users\n.*\n'VENTES, RÉGION' +\(1 rule\) +shop$/,
    );
    expect(await run('directory test', 'ann', '--password-stdin')).toMatch(
      /secondary: logged in.*staff.*role +decide\n +rules +allow --group ORDERS both 'queues#ORDERS\.\*'$/s,
    );
    expect(await run('directory test', 'Shop', '--password-stdin')).toContain('a local user has this name');
    const { findings } = await pair.client(active).post('/doctor', { isQuick: false });
    expect(findings.filter(({ text }) => text.startsWith('The group'))).toMatchObject([
      { on: 'each', text: expect.stringContaining('"Trainee" in a rule was not found') },
    ]);
  },
);
