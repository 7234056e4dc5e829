/**
 * Rules from the terminal, a file and the web console: families of queues, and the first rules of a pair.
 *
 * @module-tag integration
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connectAsync } from 'mqtt';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { closeBrowser, signedIn } from '../support/browser/pages.ts';
import { protectedPair } from '../support/processes/traffic.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';

afterAll(closeBrowser);

test('each way to add a family works, and warns of a literal star', async () => {
  const { pair, active, passive } = await protectedPair();
  const file = join(await scratchDirectory('rules'), 'access.yaml');
  const rules = ['allow * both $queue/#', 'deny * both queues#B/*', 'deny * both $queue/D.*'];
  await writeFile(file, `rules:\n${rules.map((rule) => `  - ${rule}\n`).join('')}`);
  const byCommand = () => pair.run('rule add', passive, ['deny', '*', 'both', 'queues#A.*']);
  const byFile = () => pair.run('access add', passive, [file]);

  const page = await signedIn(pair, active);
  await page.getByRole('link', { name: 'Access', exact: true }).click();
  await page.getByRole('button', { name: 'Add a queue rule' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByLabel('User, or * for everybody').fill('*');
  await dialog.getByLabel('Effect').selectOption('deny');
  await dialog.getByLabel('Queues', { exact: true }).fill('C.*');
  await dialog.getByRole('button', { name: 'Add the rule' }).click();
  await page.getByText('queues#C.*').waitFor();

  expect((await byCommand()).code).toBe(0);
  for (const result of [await byFile(), await pair.run('rule list', passive)])
    expect(result).toMatchObject({ code: 0, output: expect.stringMatching(/Warning.*queues#D\.\*/) });
  await page.getByText('Check this rule.').waitFor();

  const client = await connectAsync(`mqtt://127.0.0.1:${pair.ports[active].mqtt}`, { reconnectPeriod: 0 });
  onTestFinished(() => client.endAsync(true));
  for (const name of ['A.1', 'DLQ.B/1', 'C.1', '#'])
    await expect(client.subscribeAsync(`$queue/${name}`)).rejects.toThrow('Subscribe error');
  await client.subscribeAsync('$queue/D.1');
});

test("a file's first rules take effect together, so a session keeps what the last of them allows", async () => {
  const { pair, active, passive } = await protectedPair();
  const url = `mqtt://127.0.0.1:${pair.ports[active].mqtt}`;
  const van = await connectAsync(url, { clientId: 'van', clean: false, reconnectPeriod: 0 });
  await van.subscribeAsync(['routes/#', 'secret/#'], { qos: 1 });
  await van.endAsync();
  const file = join(await scratchDirectory('rules'), 'access.yaml');
  const rules = [
    ...['allow --group Staff both a/#', 'allow --group staff both b/#', 'deny * both $queue/D.*'],
    ...Array.from({ length: 9_996 }, (_, n) => `allow * both plant/${n}/#`),
    ...['allow * both routes/#', 'allow * both late/#'],
  ];
  await writeFile(file, `rules:\n${rules.map((rule) => `  - ${rule}\n`).join('')}`);
  const { code, output } = await pair.run('access add', passive, [file]);
  expect([code, output]).toEqual([0, expect.stringContaining('Added: 0 users and 10001 rules.')]);
  expect(output).toContain('"van" ("secret/#")');
  expect(output).toMatch(/Warning.*queues#D\.\*/);
  const client = pair.client(active);
  const filters = async () =>
    (await client.get('/clients', { clientId: 'van' })).details?.filters.map(({ filter }) => filter);
  await expect.poll(filters).not.toContain('secret/#');
  expect(await filters()).toContain('routes/#');
  const stored = (await client.get('/access')).rules;
  expect([stored.length, stored.slice(0, 2).map(({ who }) => who)]).toEqual([10_001, ['Staff', 'Staff']]);
  expect((await pair.run('log --on', active, ['--orders'])).output).toContain('10001 rules from a file');
  // One wrong rule refuses all.
  const rule = { effect: 'allow', who: '*', action: 'both', filter: 'new', clientId: null } as const;
  expect(await client.post('/access-rules', { rules: [rule, { ...rule, filter: 'a/#/b' }] })).toMatchObject({
    kind: 'refused',
    why: expect.stringContaining('a/#/b'),
  });
  expect((await client.get('/access', { first: 0 })).counts.rules).toBe(10_001);
});
