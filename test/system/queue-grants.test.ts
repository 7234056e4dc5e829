/**
 * Grants, previews and the audit trail, with two real servers and a browser. Source: docs/clients/access.md.
 *
 * @module-tag integration
 */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, expect, test } from 'vitest';
import { endpoints } from '../../src/server/api/endpoints.ts';
import { closeBrowser, emptyPage } from '../support/browser/pages.ts';
import { openRequest, outcomeOf } from '../support/processes/operator-requests.ts';
import { certificateSettings } from '../support/processes/pair-certificate.ts';
import { protectedPair } from '../support/processes/traffic.ts';

afterAll(closeBrowser);

test('grants and previews hold on every port, and the audit trail survives a kill', async () => {
  const { pair, active, passive } = await protectedPair([
    ...(await certificateSettings()),
    'admin.previews=hide',
  ]);
  const run = async (command: string, ...words: string[]): Promise<string> => {
    const { code, output } = await pair.run(`${command} --on`, passive, words);
    expect(code, output).toBe(0);
    return output;
  };
  const tokenFor = async (...words: string[]): Promise<string> =>
    `Bearer ${/^lst_\S+$/m.exec(await run('operator token', ...words, '--yes'))?.[0]}`;
  const ask = async (...args: Parameters<typeof openRequest>): Promise<string> =>
    text(await openRequest(...args));
  const file = join(pair.home, 'orders.jsonl');
  await writeFile(
    file,
    Array.from({ length: 60 }, (_, n) => `{"protocol":"mqtt","body":"salary \\"${n}\\""}\n`).join(''),
  );
  for (const name of ['ORDERS.IN', 'PAYROLL'])
    await pair.client(active).post('/declared-queues', { type: 'create', name });
  const desk = await tokenFor('desk', '--manage', 'ORDERS.*');
  const monitor = await tokenFor('monitor', '--role', 'look');
  await run('queue import', 'ORDERS.IN', file);
  await run('queue move', 'ORDERS.IN', '--to', 'DLQ.ORDERS.IN', '--text', 'salary "7"', '--yes');

  const { admin } = pair.ports[active];
  const { web } = pair.ports[passive];
  const paths = Object.keys(endpoints).flatMap((name) => /^GET (?!\/watch)(.*)/.exec(name)?.[1] ?? []);
  for (const port of [admin, web]) {
    for (const path of paths)
      expect(await ask(port, `${path}?on=active&name=ORDERS.IN&details=yes`, monitor), path).not.toContain(
        'salary',
      );
    expect(await ask(port, '/events?on=active', monitor)).toContain(', text (not shown)');
    expect(await ask(port, '/declared-queues?on=active&name=ORDERS.IN', desk)).toContain('salary');
    expect(JSON.parse(await ask(port, '/declared-queues?on=active&name=PAYROLL', desk))).toMatchObject({
      queues: [{ name: 'ORDERS.IN' }],
      details: null,
    });
    expect(await outcomeOf(port, '/browse', desk, { source: 'queue', name: 'PAYROLL' })).toBe(
      'LS_ADMIN_GRANT',
    );
  }

  const page = await emptyPage();
  await page.goto(`http://127.0.0.1:${web}`);
  await page.getByLabel('Password or token').fill(desk.replace('Bearer ', ''));
  await page.getByRole('button', { name: 'Sign in' }).click();
  await page.getByRole('link', { name: 'ORDERS.IN' }).click();
  await page.getByRole('button', { name: 'Return all' }).click();
  await page.getByRole('button', { name: 'Return 1 message' }).click();
  await page.getByText(/1 message.* returned/).waitFor();
  expect(await page.getByRole('navigation').textContent()).toBe('QueuesManual');

  const { task } = JSON.parse(
    await ask(web, '/queue-messages', desk, { type: 'delete', name: 'ORDERS.IN', all: true }),
  );
  const reader = await tokenFor('desk', '--read', 'ORDERS.*');
  expect(await outcomeOf(admin, '/queue-messages', reader, { type: 'continue', task })).toBe(
    'LS_ADMIN_GRANT',
  );
  await run('queue purge', 'ORDERS.IN', '--yes');
  pair.server(active).kill('SIGKILL');
  await pair.waitForState(passive, 'STANDALONE');
  const trail = await run('log', '--orders');
  expect(trail).toMatch(/text "salary \\"7\\"".*done: 1 message: "ID:\S+"/);
  expect(trail).toMatch(/from desk \(return ORDERS.IN\); done: 1 message: "ID:/);
  expect(trail).toMatch(/purge ORDERS.IN\); done: 60 messages, of which the first 50:( "ID:\S+"){50}/);
  expect(trail).not.toContain('interrupted');
});
