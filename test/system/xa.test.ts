/**
 * XA with real servers: the operator's commands, force-active, and a pair with release 0.7.0. Source: docs/clients/xa.md.
 *
 * @module-tag slow
 */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { XaClient, xidOf } from '../support/clients/xa-client.ts';
import { Site } from './limits/site.ts';

const [X, Y] = [xidOf('shop-1\u0000\u001b first'), xidOf('shop-1 second')];

test('an operator lists, decides and forgets branches, and deletes no queue that one needs', async () => {
  const site = await Site.start([]);
  const run = (command: string, ...more: string[]) => site.pair.run(`${command} --on`, site.standby, more);
  const client = await XaClient.real(site.port('openwire'), { clientId: 'shop' });
  client.send(null, 'orders', 'order');
  await client.prepare(X, { receives: await client.consume('orders', 1), sends: [['replies', 'reply']] });
  await client.prepare(Y, { sends: [['replies', 'other']] });
  await site.failOver();

  expect((await run('transaction list')).output).toMatch(
    new RegExp(`${X}\\n  prepared, .* old, client shop, 1 from orders, 1 to replies\\n${Y}`),
  );
  expect((await run('transaction show', 'first')).output).toMatch(
    /as text +'shop-1. first'[^]*receives +1 message from orders: 0/,
  );
  expect((await run('queue list')).output).toMatch(/orders .* 1 in doubt/);
  expect(await site.api.proxy({ method: 'GET', path: '/metrics', query: {}, isText: true }, null)).toContain(
    'lockstep_xa_branches{state="prepared"} 2',
  );
  for (const [command, ...more] of [
    ['queue purge', 'orders', '--yes'],
    ['queue delete', 'replies', '--yes'],
  ])
    expect(await run(command, ...more)).toMatchObject({
      code: 5,
      output: expect.stringMatching(`${X}.*LS_XA_QUEUE`),
    });
  expect((await run('queue remove', 'orders', '--all', '--yes')).output).toContain('transaction list');
  expect(await site.lengthOf('orders')).toBe(1);

  for (const more of [
    ['shop-1', '--why', 'a test', '--yes'],
    [X, '--yes'],
    [X, '--why', ' ', '--yes'],
    [X, '--why', 'a test'],
  ])
    expect((await run('transaction commit', ...more)).code, more.join(' ')).not.toBe(0);
  expect((await run('transaction forget', X, '--why', 'a test', '--yes')).output).toContain('LS_XA_DECISION');
  expect((await run('transaction commit', 'first', '--why', 'the database has it', '--yes')).code).toBe(0);
  expect((await run('transaction rollback', X, '--why', 'a test', '--yes')).output).toContain(
    'committed by an operator',
  );
  expect([await site.lengthOf('orders'), await site.lengthOf('replies')]).toEqual([0, 1]);
  expect((await run('log', '--orders')).output).toContain('the database has it');
  expect((await run('transaction forget', X, '--why', 'its manager is gone', '--yes')).code).toBe(0);
  expect(await (await XaClient.real(site.port('openwire'))).recover()).toEqual([Y]);
});

test('a restore brings back a branch that was committed: force-active lists it, and its rollback keeps the reply', async () => {
  const site = await Site.start([]);
  const { pair, active, standby } = site;
  const file = join(pair.home, 'pair.backup');
  const client = await XaClient.real(site.port('openwire'));
  await client.prepare(X, { sends: [['replies', 'reply']] });
  await site.lockstep('backup', '--output', file);
  await client.ask(X, 'commitPrepared');
  for (const name of [standby, active]) await site.stop(name);
  await site.lockstep('restore', file, '--replace');
  await pair.start(active).line(/does not serve/);
  const forced = await pair.run(
    'force-active',
    active,
    ['--why', 'a test', '--end-quarantine'],
    `${standby} is off\n`,
  );
  expect(forced.output).toMatch(new RegExp(`${X}\\n.*from before force-active`));
  const manager = await XaClient.real(site.port('openwire'));
  await manager.prepare(Y, { sends: [['replies', 'new']] });
  for (const xid of [X, Y]) expect(await manager.ask(xid, 'rollback')).toBe('ok');
  expect([await site.lengthOf('replies'), await site.lengthOf('DLQ.replies')]).toEqual([0, 1]);
});
