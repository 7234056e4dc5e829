/**
 * The web console in a real browser, in all the situations that a pair can be in.
 *
 * @module-tag integration
 */
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { request } from 'node:http';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { connectAsync } from 'mqtt';
import type { Locator, Page } from 'playwright-core';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { WEB_PAGES } from '../../src/web/menu.ts';
import { axeViolations } from '../support/browser/axe.ts';
import { closeBrowser, emptyPage, pageAddress, picture, signedIn } from '../support/browser/pages.ts';
import { measureFirstLoad, fillEventLog } from '../support/browser/first-load.ts';
import { freshPair, protectedPair } from '../support/processes/traffic.ts';
import { writeFullProfiles } from '../support/shipped-profiles.ts';

afterAll(closeBrowser);

const WORD = '.verdict h1';

test('the word can be read before anybody signs in, and without scripts', async () => {
  const { pair, passive } = await protectedPair();
  const page = await emptyPage({ hasScripts: false });
  await page.goto(pageAddress(pair, passive));
  expect(await page.locator(WORD).textContent()).toBe('PROTECTED');
  expect(await page.locator('.verdict p').textContent()).toContain('Either server can fail now');
  expect(await page.title()).toContain('PROTECTED');

  // Behind a proxy, the page of another release may ask for its script. The browser must not keep this one for it.
  const cacheOf = async (path = ''): Promise<string | null> =>
    (await fetch(new URL(path, pageAddress(pair, passive)))).headers.get('cache-control');
  expect(await cacheOf(/\/app\.js\?\w+/.exec(await page.content())?.[0])).toContain('immutable');
  expect(await cacheOf('/app.js?0123456789ab')).toBe('no-store');
});

test('after a busy day, the first page takes 45 kB at most, and all files of the console take 100 kB, without the manual', async () => {
  const { pair, active, passive } = await protectedPair();
  // A new event would make the page ask for the history twice.
  await pair.until('the recorded verdict', async () => {
    const events = (await pair.client(active).events()) ?? [];
    return events.some(({ type, fields }) => type === 'verdict' && fields.word === 'PROTECTED') ? true : null;
  });
  for (const server of [active, passive]) fillEventLog(pair, server);
  const { url } = await pair.client(active, 'ann').post('/web-link', {});
  const { requests, bytes } = await measureFirstLoad(await emptyPage(), url ?? '');
  expect(requests).toBeLessThanOrEqual(8);
  expect(bytes).toBeLessThan(45_000);
  const built = fileURLToPath(new URL('../../dist/web', import.meta.url));
  const names = (await readdir(built)).filter((name) => !name.endsWith('.gz'));
  const sizeOf = async (isManual: boolean): Promise<number> => {
    const chosen = names.filter((name) => name.startsWith('manual-') === isManual);
    const files = await Promise.all(chosen.map((name) => readFile(join(built, name))));
    return files.reduce((sum, file) => sum + gzipSync(file).length, 0);
  };
  expect(await sizeOf(false)).toBeLessThan(100_000);
  expect(await sizeOf(true)).toBeLessThan(45_000);
});

test('through a killed server the page goes on with the other one, and nothing is empty meanwhile', async () => {
  const { pair, active, passive } = await protectedPair();
  const page = await signedIn(pair, active);
  await page.locator(WORD, { hasText: 'PROTECTED' }).waitFor();
  // The event is recorded a second later, and the history needs it below.
  await page.getByText('both servers are in sync').waitFor();
  // Checks every change of the page, to catch any moment in which the verdict is missing.
  await page.evaluate(() => {
    const seen: string[] = [];
    Reflect.set(window, 'seen', seen);
    new MutationObserver(() => {
      const word = document.querySelector('.verdict h1')?.textContent ?? 'nothing';
      if (seen.at(-1) !== word) seen.push(word);
    }).observe(document.body, { subtree: true, childList: true, characterData: true });
  });
  pair.server(active).kill('SIGKILL');
  await page.locator(WORD, { hasText: 'ALONE' }).waitFor();
  await page.getByRole('region', { name: passive }).getByText('Active alone').waitFor();
  await page.getByRole('region', { name: active }).getByText('Not responding').waitFor();
  const seen = await page.evaluate(() => Reflect.get(window, 'seen') as string[]);
  // DOWN is the truth if a busy machine needs about a second for the takeover.
  const { unservedMs } = await pair.until(
    'the takeover',
    async () => (await pair.status(passive))?.lastTakeover ?? null,
  );
  const right = ['PROTECTED', 'CHECKING', 'ALONE', ...(unservedMs > 800 ? ['DOWN'] : [])];
  expect(seen.filter((word) => !right.includes(word))).toEqual([]);

  pair.start(active);
  await page.locator(WORD, { hasText: 'PROTECTED' }).waitFor();
  expect(await page.getByRole('region', { name: active }).textContent()).toContain('Standby');
  await page.getByRole('link', { name: 'History', exact: true }).click();
  await page.getByText('both servers are in sync').nth(1).waitFor();
  await picture(page, 'history');
});

test(
  'while neither server answers, the old numbers stay and show their age; then the page goes on by itself',
  { tags: ['long'] },
  async () => {
    const { pair, active } = await protectedPair();
    const page = await signedIn(pair, active, { colours: 'dark' });
    await page.getByText('both servers are in sync').waitFor();
    for (const name of ['primary', 'secondary'] as const) pair.server(name).kill('SIGKILL');
    await page.locator('.verdict .age').waitFor();
    await page.locator(WORD, { hasText: 'NO ANSWER' }).waitFor();
    expect(await page.getByRole('region', { name: active }).textContent()).toContain('Active');
    expect(await page.locator('.sheet:not(.old)').count()).toBe(0);
    await picture(page, 'no-answer');
    await pair.startBoth();
    await page.locator(WORD, { hasText: 'PROTECTED' }).waitFor();
  },
);

test('a switchover from the page asks first, with the cost, and is done once the other server is active', async () => {
  const { pair, active, passive } = await protectedPair();
  const page = await signedIn(pair, passive, { width: 380 });
  await page.getByRole('button', { name: `Switch over to the ${passive}` }).click();
  const question = page.getByRole('dialog');
  await question.getByText('No client is connected').waitFor();
  // Enter must not send a command that the user hasn't read.
  expect(await page.evaluate(() => document.activeElement?.textContent)).toBe('Cancel');
  await picture(page, 'switchover-phone');
  await question.getByRole('button', { name: `Switch over to the ${passive}` }).click();
  await question.waitFor({ state: 'detached' });
  await page.getByRole('region', { name: passive }).getByText('Active', { exact: true }).waitFor();
  await pair.waitForState(active, 'PASSIVE');
});

test('a pass opens the orders of both servers, and only with the role; the secret of the pair opens none here', async () => {
  const { pair, active, passive } = await protectedPair();
  const page = await signedIn(pair, active);
  const pass = await page.evaluate(() => sessionStorage.getItem('lockstep pass'));
  const status = async (authorization: string, path = '/pair'): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      const url = new URL(path, pageAddress(pair, passive));
      request(url, { headers: { authorization } }, (response) => resolve(response.resume().statusCode))
        .on('error', reject)
        .end();
    });
  expect(await status(`Bearer ${pass ?? ''}`)).toBe(200);
  expect(await status(`Bearer ${pass ?? ''}x`)).toBe(401);
  expect(await status('')).toBe(401);
  expect(await status(`Basic ${Buffer.from('ann:secret').toString('base64')}`)).toBe(401);
});

test('while somebody scrolls and types, a hundred updates move and overwrite nothing; a client ID stays text', async () => {
  const { pair, active } = await protectedPair();
  const evil = '<img src=x onerror="document.title=1">';
  const client = await connectAsync(`mqtt://127.0.0.1:${pair.ports[active].mqtt}`, {
    clientId: evil,
    clean: false,
  });
  onTestFinished(() => client.endAsync(true));
  const page = await signedIn(pair, active, { height: 240 });
  const line = await page.evaluate(async () => {
    const authorization = `Bearer ${sessionStorage.getItem('lockstep pass') ?? ''}`;
    return (await fetch('/pair', { headers: { authorization } })).text();
  });
  await page.route('**/watch*', (route) =>
    route.fulfill({ contentType: 'application/x-ndjson', body: `{"pair":${line.trim()}}\n`.repeat(100) }),
  );
  // From now on, the page gets a hundred updates at a time, again and again.
  await page.reload();
  await page.getByRole('link', { name: 'Clients', exact: true }).click();
  await page.getByRole('link', { name: evil }).waitFor();
  expect(await page.locator('img').count()).toBe(0);
  const search = page.getByRole('searchbox');
  await search.pressSequentially('img src');
  await search.press('Shift+Home');
  const place = await page.evaluate(() => (scrollTo(0, 60), scrollY));
  expect(place).toBeGreaterThan(0);
  await page.waitForResponse('**/watch*');
  await page.getByRole('link', { name: evil }).waitFor();
  expect(await search.inputValue()).toBe('img src');
  expect(await search.evaluate((field) => field === document.activeElement)).toBe(true);
  expect(await page.evaluate(() => getSelection()?.toString())).toBe('img src');
  expect(await page.evaluate(() => scrollY)).toBe(place);
});

test(
  'of two people who save the same setting at once, the second one sees both values and decides',
  { tags: ['long'] },
  async () => {
    const pair = await freshPair();
    const profiles = join(pair.home, 'profiles');
    await writeFullProfiles(profiles);
    // As editors on Windows save them.
    const fileOf = (name: string): string => join(profiles, name, 'peer.yaml');
    const texts = {
      primary: (await readFile(fileOf('primary'), 'utf8')).replaceAll('\n', '\r\n'),
      secondary: `\ufeff${await readFile(fileOf('secondary'), 'utf8')}`,
    };
    for (const name of ['primary', 'secondary'] as const) {
      await writeFile(fileOf(name), texts[name]);
      pair.hosts[name] = { ...pair.hosts[name], environment: { LOCKSTEP_RESTARTS: 'yes' } };
      pair.start(name, ['--profile', profiles]);
    }
    const { active, passive } = await pair.waitUntilProtected();
    const [ann, bob] = [await signedIn(pair, active), await signedIn(pair, passive)];
    const field = (page: Page): Locator => page.getByLabel('timing.gatewayProbes, both servers');
    // The page asks again if it got no answer.
    await ann.route('**/profile?*', (route) => route.abort(), { times: 2 });
    for (const page of [ann, bob]) {
      await page.getByRole('link', { name: 'Settings' }).click();
      await page.getByRole('button', { name: 'Show all settings' }).click({ timeout: 120_000 });
      await field(page).waitFor();
      await page.getByRole('searchbox').fill('gateway probes');
    }
    await field(ann).fill('many');
    await ann.getByText('To correct').waitFor();
    expect(await ann.getByRole('button', { name: 'Review and save' }).isDisabled()).toBe(true);
    const save = async (page: Page, value: string): Promise<void> => {
      await field(page).fill(value);
      await page.getByRole('button', { name: 'Review and save' }).click();
      await page.getByRole('dialog').getByRole('button', { name: 'Save 1 setting' }).click();
    };
    // A page without edits would load the value that the other person has saved.
    await field(bob).fill('8');
    await save(ann, '7');
    await ann.getByText('1 saved setting waits for a restart of both servers').waitFor();
    await ann.getByRole('searchbox').fill('');
    await ann.getByLabel('Which settings').selectOption('everyday');
    await picture(ann, 'settings');
    await save(bob, '8');
    const question = bob.getByRole('dialog', { name: /somebody else has changed 1/ });
    await question.getByText('as it is saved now').waitFor();
    await picture(bob, 'settings-conflict');
    await question.getByLabel('8').check();
    await question.getByRole('button', { name: 'Save 1 setting' }).click();
    await question.waitFor({ state: 'detached' });
    const has = async (value: number): Promise<void> => {
      for (const name of ['primary', 'secondary'] as const)
        expect(await readFile(fileOf(name), 'utf8')).toBe(
          texts[name].replace(/(?<=^ {2}gatewayProbes: )\d+/m, String(value)),
        );
    };
    await has(8);

    // As if a server had failed between the two files.
    const file = fileOf(active);
    await writeFile(file, (await readFile(file, 'utf8')).replace('gatewayProbes: 8', 'gatewayProbes: 9'));
    await bob.reload();
    await bob.getByText('differ where they must match').waitFor();
    await bob.getByRole('button', { name: `9, as on the ${active}` }).click();
    await bob.getByRole('button', { name: 'Review and save' }).click();
    await bob.getByRole('dialog').getByRole('button', { name: 'Save 1 setting' }).click();
    await bob.getByText('differ where they must match').waitFor({ state: 'detached' });
    await bob.getByText('1 saved setting waits').waitFor();
    await has(9);

    const name = `Restart the ${passive}`;
    await bob.getByRole('button', { name }).click();
    await bob.getByRole('dialog').getByRole('button', { name }).click();
    await pair.server(passive).ended;
    expect(await bob.getByRole('dialog').count()).toBe(1);
    pair.start(passive, ['--profile', profiles]);
    await pair.waitUntilProtected();
    await bob.getByRole('dialog').waitFor({ state: 'detached' });
    await bob.getByRole('button', { name: `Restart the ${active}` }).waitFor();
  },
);

for (const colours of ['light', 'dark'] as const)
  test(
    `every ${colours} page can be used by keyboard and screen reader, as far as axe can tell`,
    { tags: colours === 'light' ? [] : ['long'] },
    async () => {
      const { pair, active } = await protectedPair();
      const page = await signedIn(pair, active, { colours });
      for (const { title } of WEB_PAGES) {
        await page.getByRole('link', { name: title, exact: true }).click();
        await page.getByRole('heading', { level: 1 }).first().waitFor();
        expect(await axeViolations(page), title).toEqual([]);
      }
    },
  );
