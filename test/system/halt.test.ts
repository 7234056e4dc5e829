/**
 * The steps of the emergency page for a bug that stops both servers, with real ones. Source: PROTOCOL.md §2 Halt, Cut.
 *
 * @module-tag slow
 */
import { cp, readdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SERVERS } from '../../src/base/index.ts';
import { projectDirectory } from '../../src/profile/index.ts';
import { connect, connected } from '../support/clients/mqtt-js.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { freshPair } from '../support/processes/traffic.ts';

/** Returns a copy of the program that throws when it has applied a message with the payload `poison`. */
async function programWithBug(directory: string): Promise<string> {
  const [files, line] = [join(directory, 'dist/cli'), 'if (routed === "refused") return REFUSED'];
  await cp(join(projectDirectory, 'dist'), join(directory, 'dist'), { recursive: true });
  for (const name of ['package.json', 'node_modules', 'profiles'])
    await symlink(join(projectDirectory, name), join(directory, name));
  const bug = 'if (Buffer.from(message.payload).toString() === "poison") null.planted;';
  let count = 0;
  for (const name of await readdir(files)) {
    // Child processes have their own files.
    const text =
      name.endsWith('.js') && !name.endsWith('-main.js') ? await readFile(join(files, name), 'utf8') : '';
    if (!text.includes(line)) continue;
    count += 1;
    await writeFile(join(files, name), text.replace(line, bug + line));
  }
  expect(count).toBe(1);
  return join(files, 'main.js');
}

/** Runs a command that takes no server as its argument. */
const cut = (pair: PairUnderTest, ...more: string[]) =>
  pair.run('store cut --on', 'primary', ['--why', 'a test', ...more]);

test('both servers wait and say why, an operator cuts the journal, and salvage holds the message back', async () => {
  const pair = await freshPair(['queues={ orders: {} }']);
  const [whole, main] = [pair.hosts.primary.main, await programWithBug(join(pair.home, 'program'))];
  for (const name of SERVERS) pair.hosts[name] = { ...pair.hosts[name], main };
  await pair.startBoth();
  expect(await cut(pair, '--yes')).toMatchObject({
    code: 5,
    output: expect.stringContaining('has not failed'),
  });
  const client = connect(pair, { clientId: 'press-7' });
  await connected(client);
  await client.publishAsync('$queue/orders', 'first', { qos: 1 });
  client.options.reconnectPeriod = 0;
  client.stream.cork();
  for (const text of ['poison', 'last']) client.publish('$queue/orders', text, { qos: 1 });
  process.nextTick(() => client.stream.uncork());
  await expect
    .poll(async () => (await pair.run('problems --on', 'primary')).output.replaceAll(/\s+/g, ' '))
    .toMatch(
      /primary: release \S+ can't apply entry \d+ \(operation publish, client "press-7", queue "orders"\).* secondary: release .* Try another release/,
    );
  client.end(true);
  expect(await pair.server('primary').line(/LS_STORE_BUG/)).toContain('src/core/broker/op-applier.ts');
  const forced = await pair.run('force-active', 'secondary', [
    '--why',
    'a test',
    '--confirm',
    'primary is off',
  ]);
  expect(forced).toMatchObject({ code: 5, output: expect.stringContaining("can't apply entry") });

  await expect.poll(async () => (await cut(pair)).output).toMatch(/ 2 {2}queue "orders"[^]*LS_CLI_ASK/);
  expect(await cut(pair, '--yes')).toMatchObject({
    code: 0,
    output: expect.stringContaining('secondary is now active'),
  });
  await pair.waitUntilProtected();
  const browse = async (): Promise<string[]> =>
    (await pair.run('queue browse orders --on', 'primary')).output.match(/first|poison|last/g) ?? [];
  expect(await browse()).toEqual(['first']);
  for (const name of SERVERS) {
    expect((await pair.run('salvage list', name)).output).toMatch(/2 messages +whole store, acknowledged/);
    expect(await pair.run('salvage send', name, ['1', '--yes'])).toMatchObject({
      code: 5,
      output: expect.stringContaining('1 message has met a bug'),
    });
  }
  expect(await browse()).toEqual(['first', 'last']);

  for (const name of SERVERS) {
    await pair.run('stop', name);
    pair.hosts[name] = { ...pair.hosts[name], main: whole };
    pair.start(name);
    await pair.waitUntilProtected();
  }
  expect(await pair.run('salvage send', 'secondary', ['1', '--yes', '--with-failed'])).toMatchObject({
    code: 0,
  });
  expect(await browse()).toEqual(['first', 'last', 'poison']);
  expect(pair.transcript()).not.toMatch(/Check the disk|LS_SERVER_STOPPED|LS_CLI_FAULT/i);
});
