/**
 * Rules for families of queues, from the terminal, a file and the web console.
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
