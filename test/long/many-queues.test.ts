/**
 * A pair with more queues than the web console and the status show, in a real browser.
 *
 * @module-tag long
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { connectAsync } from 'mqtt';
import { expect, onTestFinished, test } from 'vitest';
import { closeBrowser, signedIn } from '../support/browser/pages.ts';
import { PairUnderTest } from '../support/processes/pair.ts';

test("the standby's console shows the worst of 500 queues, its search finds the others, and JSON has all", async () => {
  const queues = Array.from({ length: 500 }, (_, n) => `q${500 + n}: { messagesMax: 1 }`);
  const pair = await PairUnderTest.create([`queues={ ${queues.join(', ')} }`]);
  onTestFinished(() => pair.close());
  onTestFinished(closeBrowser);
  expect((await pair.startBoth()).active).toBe('primary');
  const stateOf = async () =>
    (await pair.client('primary').get('/declared-queues', { name: 'q999', only: 'yes' })).queues[0]?.state;
  await expect.poll(stateOf, { timeout: 30_000 }).toBe('ready');
  const plant = await connectAsync(`mqtt://127.0.0.1:${pair.ports.primary.mqtt}`, { reconnectPeriod: 0 });
  await plant.publishAsync('$queue/q999', 'fills it', { qos: 1 });
  await plant.endAsync();

  // Its output is read only at the end.
  const status = spawn(process.execPath, pair.arguments('status', 'primary', ['--json']), {
    env: pair.environment,
  });
  onTestFinished(() => void status.kill());
  await once(status.stdout, 'readable');

  const page = await signedIn(pair, 'secondary');
  await page.getByRole('link', { name: /\bq999$/ }).waitFor();
  await page.getByRole('link', { name: 'all 500 queues' }).click();
  await page.getByText('The first 100 of 500 queues').waitFor();
  expect(await page.getByRole('cell').first().textContent()).toBe('q999');
  await page.getByLabel('Search queues').fill('q888');
  await page.getByRole('link', { name: 'q888' }).click();
  await page.getByRole('heading', { name: 'q888' }).waitFor();
  await page.getByText('empty', { exact: true }).first().waitFor();
  expect(JSON.parse(await text(status.stdout))).toHaveProperty('secondary.status.queues.length', 500);
});
