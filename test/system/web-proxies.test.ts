/**
 * The web console behind nginx and HAProxy, with exactly the lines of the manual, and at IPv6 addresses: signing in,
 * settings, and failovers. Source: docs/operate/web-console.md.
 *
 * @module-tag long
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cp, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connectAsync } from 'mqtt';
import type { Page } from 'playwright-core';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { SERVERS, type ServerName } from '../../src/base/index.ts';
import { newAuthority, serverCertificate } from '../../src/io/certificates/index.ts';
import { listeningPorts } from '../../src/io/net/port-table.ts';
import { projectDirectory } from '../../src/profile/index.ts';
import { closeBrowser, emptyPage, signedIn } from '../support/browser/pages.ts';
import { freePort } from '../support/free-ports.ts';
import { needPrograms } from '../support/machines/tools.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { freshPair } from '../support/processes/traffic.ts';

afterAll(closeBrowser);

const MANUAL = await readFile(join(projectDirectory, 'docs/operate/web-console.md'), 'utf8');
const verdict = (page: Page, word: string): Promise<void> =>
  page.locator('.verdict:not(.old) h1', { hasText: word }).waitFor();
const open = (page: Page, name: string): Promise<void> =>
  page.getByRole('link', { name, exact: true }).click();

/** Starts a proxy with the manual's lines for it. Returns a function that stops it. */
async function startProxy(
  pair: PairUnderTest,
  name: 'nginx' | 'HAProxy',
  port: number,
): Promise<() => Promise<unknown>> {
  const { certificate, key } = serverCertificate(newAuthority('proxy'), 'proxy', ['localhost']);
  const [pem, file] = [join(pair.home, 'proxy.pem'), join(pair.home, `${name}.conf`)];
  const lines = (new RegExp(`^For ${name}.*\\n((?: {4}.*\\n|\\n)+)`, 'm').exec(MANUAL)?.[1] ?? '')
    .replaceAll('/etc/ssl/example.org.pem', pem)
    .replace('10.0.0.1:8380', `[::1]:${pair.ports.primary.web}`)
    .replace('10.0.0.2:8380', `[::1]:${pair.ports.secondary.web}`)
    .replace(/:?443/, `127.0.0.1:${port}`);
  const paths = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    (kind) => `${kind}_temp_path ${join(pair.home, kind)};`,
  );
  const nginx = `daemon off; master_process off; pid ${file}.pid; error_log stderr; events {}
    http { access_log off; ${paths.join(' ')} ${lines} }`;
  await writeFile(pem, `${certificate}\n${key}`);
  await writeFile(file, name === 'nginx' ? nginx : lines);
  const program = spawn(name.toLowerCase(), name === 'nginx' ? ['-c', file] : ['-db', '-f', file], {
    stdio: 'ignore',
  });
  const ended = once(program, 'close');
  const stop = (): Promise<unknown> => (program.kill('SIGKILL'), ended);
  onTestFinished(async () => void (await stop()));
  await pair.until(name, async () =>
    (await listeningPorts())?.some((one) => one.port === port) === true ? true : null,
  );
  return stop;
}

async function changeSettings(page: Page, files: string): Promise<void> {
  await open(page, 'Settings');
  const host = page.getByLabel('listeners.mqtt.host, secondary');
  await host.waitFor();
  expect((await page.getByRole('heading', { level: 2 }).allTextContents()).slice(0, 2)).toEqual([
    'Who may connect',
    'Where clients connect',
  ]);
  const expiry = page.getByLabel('mqtt.sessionExpiryMax, both servers');
  expect(await expiry.inputValue()).toBe('unlimited');

  await host.fill('192.0.2.7');
  await page.getByText(/secondary's machine.* does not have this address/).waitFor();
  expect(await page.getByRole('button', { name: 'Review and save' }).isDisabled()).toBe(true);
  await page.getByRole('button', { name: 'Discard' }).click();

  await page.getByLabel('mqtt.queueSizeMax, both servers').fill('1,500 TB');
  await page.locator('.under', { hasText: 'can mean' }).waitFor();
  await page.getByRole('button', { name: 'Review and save' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByText('can mean').waitFor();
  await dialog.getByRole('button', { name: 'Save 1 setting' }).click();
  await dialog.waitFor({ state: 'detached' });
  await page.locator('.note', { hasText: 'The saved settings have 1 warning' }).waitFor();
  expect(await readFile(join(files, 'secondary/peer.yaml'), 'utf8')).toContain('1,500 TB');
  await page.getByText('The secondary uses the new values now').waitFor();
  expect(await page.getByRole('button', { name: 'Restart the' }).count()).toBe(0);

  const file = join(files, 'primary/peer.yaml');
  const text = await readFile(file, 'utf8');
  await writeFile(file, text.replace('level: info', 'level: debug'));
  await page.getByText(/edited and not applied: log\.level.* lockstep apply/).waitFor();
  await page.getByText('Until the file is applied, the primary runs with info').waitFor();
  await writeFile(file, text);

  await host.fill('127.0.0.2');
  await page.getByRole('button', { name: 'Review and save' }).click();
  await dialog.getByText('It takes effect after a restart').waitFor();
  await dialog.getByRole('button', { name: 'Save 1 setting' }).click();
  await page.getByText('1 saved setting waits for a restart of the secondary').waitFor();

  await page.getByRole('searchbox').fill('failover timing');
  await page.getByText('timing.peerTimeout', { exact: true }).waitFor();
}

test('the console works behind both proxies and at IPv6 addresses, through failovers', async () => {
  needPrograms('haproxy', 'nginx');
  const port = await freePort();
  const address = `https://localhost:${port}/broker`;
  const pair = await freshPair(['web.host=::1', 'peer.clientHost=::1', 'access.anonymous=allow']);
  const files = join(pair.home, 'profiles');
  await cp(join(projectDirectory, 'profiles/haprofile1'), files, { recursive: true });
  // The page can't change what --set has set.
  const settings = pair.settings.bind(pair);
  pair.settings = (name) => settings(name).filter((set) => !set.startsWith('listeners.mqtt.host'));
  const start = (name: ServerName): unknown => pair.start(name, ['--profile', files]);
  const kill = (name: ServerName): Promise<unknown> => (
    pair.server(name).kill('SIGKILL'),
    pair.server(name).ended
  );
  for (const name of SERVERS) {
    pair.serverSettings[name].push(`web.address=${address}`, `peer.webAddress=${address}`);
    start(name);
  }
  const { active } = await pair.waitUntilProtected();

  // The proxy leads to the primary, which does not know this link.
  const stopNginx = await startProxy(pair, 'nginx', port);
  const page = await signedIn(pair, 'secondary');
  expect(page.url()).toBe(`${address}/#now`);
  await verdict(page, 'PROTECTED');
  await page.getByText(`mqtt://127.0.0.1:${pair.ports.primary.mqtt}`).waitFor();
  await changeSettings(page, files);
  await open(page, 'Access');
  await page.getByText('Anybody who reaches a listener may connect').waitFor();
  await open(page, 'Now');

  const client = await connectAsync(`mqtt://127.0.0.1:${pair.ports[active].mqtt}`, {
    clientId: 'scanner',
    clean: false,
    reconnectPeriod: 0,
  });
  onTestFinished(() => client.endAsync(true));
  client.on('error', () => undefined);
  await kill('primary');
  await verdict(page, 'ALONE');
  await page.close();
  await stopNginx();

  // Without the final slash, and with a password.
  const stopHaproxy = await startProxy(pair, 'HAProxy', port);
  start('primary');
  await pair.waitUntilProtected();
  await pair
    .client('secondary')
    .post('/operators', { type: 'person', name: 'ben', role: 'run', password: 'correct horse' });
  const second = await emptyPage();
  await second.goto(address);
  await second.getByLabel('Operator').fill('ben');
  await second.getByLabel('Password or token').fill('correct horse');
  await second.getByRole('button', { name: 'Sign in' }).click();
  await open(second, 'Clients');
  await second.getByText(/away since \d/).waitFor();
  await open(second, 'Now');
  await kill('primary');
  await verdict(second, 'ALONE');
  await second.close();
  await stopHaproxy();

  // Without a proxy, the page itself turns to the other server.
  pair.serverSettings.primary.length = 0;
  start('primary');
  await pair.waitUntilProtected();
  const third = await signedIn(pair, 'primary');
  expect(third.url()).toContain('http://[::1]:');
  await verdict(third, 'PROTECTED');
  await open(third, 'Alerts');
  await third.getByRole('button', { name: 'Run the doctor' }).click();
  await third.getByText(/repair.*, as of/).waitFor();
  await open(third, 'Now');
  await kill('primary');
  await verdict(third, 'ALONE');
});
