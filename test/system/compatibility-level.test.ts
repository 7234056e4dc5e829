/**
 * A level and the format of the stores. Source: docs/operate/apply.md.
 *
 * @module-tag slow
 */
import { expect, test } from 'vitest';
import { SERVERS } from '../../src/base/index.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { formatsOf } from './stores/contents.ts';

test("an existing pair keeps its format, and its queues get the level's settings once an operator has raised it", async () => {
  const pair = await freshPair();
  const run = async (command: string, ...more: string[]) =>
    (await pair.run(`${command} --on`, 'primary', more)).output;
  const formats = () => Promise.all(SERVERS.map(async (name) => (await formatsOf(pair, name)).store));
  const hasBackoff = async () => {
    const { active } = await pair.waitUntilProtected();
    return JSON.stringify(await pair.client(active).get('/declared-queues', { name: 'orders' })).includes(
      '"redeliveryDelay":1000',
    );
  };
  await pair.startBoth();
  await run('queue create', 'orders', '--yes');
  for (const name of SERVERS) {
    pair.server(name).kill('SIGTERM');
    await pair.server(name).ended;
    pair.serverSettings[name].push('compatibilityLevel=1');
    pair.start(name);
    await pair.waitUntilProtected();
  }
  expect(await run('doctor --quick')).toContain('store upgrade');
  expect([await formats(), await hasBackoff()]).toEqual([[4, 4], false]);
  await run('store upgrade', '--yes');
  await pair.until('backoff', async () => ((await hasBackoff()) ? true : null));
});
