/**
 * What operators see of full queues and of forwards that drop messages, with a real pair and a browser.
 * Source: docs/operate/status.md, docs/operate/alerts.md.
 *
 * @module-tag integration
 */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { closeBrowser, signedIn } from '../support/browser/pages.ts';
import { forwardsSetting, waitForReport, switchOver, until } from './forwarding/operations.ts';
import { protectedPair } from '../support/processes/traffic.ts';

afterAll(closeBrowser);

test('drops are shown by reason after a switchover, and a full queue is a warning in a protected pair', async () => {
  const busy = createServer((_, response) => response.writeHead(503).end()).listen(0, '127.0.0.1');
  onTestFinished(() => void busy.close());
  await once(busy, 'listening');
  const to = `http://127.0.0.1:${(busy.address() as AddressInfo).port}/`;
  const { pair, active, passive } = await protectedPair([
    'queues={ orders: { from: plant, messagesMax: 2, whenFull: dropOldest } }',
    forwardsSetting({ rest: { from: 'plant', to, limits: { messagesMax: 4, full: 'dropNewest' } } }),
  ]);
  const typo = await pair.run('pub $queue/order pumps --on', active);
  expect(typo).toEqual({
    code: 5,
    output: expect.stringMatching(/refused the message to \$queue\/order: .*queue list/) as string,
  });
  expect((await pair.run('pub plant pumps --count 5 --on', active)).code).toBe(0);
  await switchOver(pair);
  await pair.waitUntilProtected();

  const [queue, forward] = [
    /3 messages dropped \(the queue was full\)/,
    /1 message dropped \(the queue was full\)/,
  ];
  expect((await pair.run('queue list --on', passive)).output).toMatch(queue);
  expect((await pair.run('forward list --on', passive)).output).toMatch(forward);
  expect(await pair.run('status', passive, ['--nagios'])).toEqual({
    code: 1,
    output: expect.stringMatching(
      /^LOCKSTEP WARNING - PROTECTED: .*Forward rest: .*Queue orders: /,
    ) as string,
  });
  expect((await pair.run('status', passive, ['--short'])).code).toBe(0);

  const page = await signedIn(pair, passive);
  await page.locator('.problems').getByRole('link', { name: 'Queue orders' }).waitFor();
  await page.locator('.problems').getByText(forward).waitFor();

  await until(pair, 'the event of the forward', async () =>
    (await waitForReport(pair, 'rest')).some(({ dropped }) => dropped === 1),
  );
  expect((await pair.run('log --on', passive)).output).toContain('dropped 3 messages from queue "orders"');
});
