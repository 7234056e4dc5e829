/**
 * A second site takes over from a real pair (rule Retire). The long forms are in test/long/two-sites.test.ts. Source:
 * docs/operate/second-site.md.
 *
 * @module-tag integration
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { SERVERS } from '../../src/base/index.ts';
import { readBackupHead } from '../../src/rescue/index.ts';
import { connected, Publisher } from '../support/clients/mqtt-js.ts';
import { XaClient, xidOf } from '../support/clients/xa-client.ts';
import { ArchiveUnderTest } from '../support/processes/archive-process.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { contents, directoryOf, pairWithRepository, save } from '../support/processes/repository-pair.ts';
import {
  bodiesIn,
  clearSite,
  SECOND_IS_OFF,
  SECOND_SERVES,
  SECOND_SITE,
  stopServer,
  waitUntilRetired,
} from '../support/processes/sites.ts';
import { freshPair, protectedPair } from '../support/processes/traffic.ts';
import { forwardsSetting } from './forwarding/operations.ts';
import { addListeners } from './stores/amqp-contents.ts';
import { startRestored } from './stores/open.ts';

const QUEUE = 'queues.orders.from=orders/#';
const refused = (text: string) => ({ code: 5, output: expect.stringContaining(text) });

test('the first site is retired only after a confirmation, stays so, and an operator there has the last word', async () => {
  const { pair } = await protectedPair([...SECOND_SITE, QUEUE, 'archives.north.atStart=require']);
  const archive = await ArchiveUnderTest.start(pair);
  const file = join(pair.home, 'north.backup');
  const promote = (...more: string[]) => archive.run('promote', '--output', file, '--why', 'fire', ...more);
  expect(await promote()).toMatchObject(refused('LS_ARCHIVE_RESPONDS'));
  expect(await promote('--anyway', '--confirm', 'yes')).toMatchObject(refused('LS_CLI_CONFIRM'));
  expect(await archive.run('retire', ...SECOND_SERVES)).toMatchObject(refused('LS_ARCHIVE_NOT_PROMOTED'));
  expect([existsSync(file), existsSync(`${file}.new`)]).toEqual([false, false]);

  expect(await promote('--anyway', '--confirm', 'haprofile1 is off')).toMatchObject({ code: 0 });
  const { active } = await pair.waitUntilProtected();
  const causes = async () =>
    (await pair.client(active).get('/problems')).problems.flatMap((one) => one.causes);
  await expect.poll(causes).toContain('archivePromoted');
  expect(await pair.state(active)).toBe('ACTIVE');
  const retired = await archive.run('retire', ...SECOND_SERVES);
  expect(retired).toMatchObject({ code: 0, output: expect.stringMatching(/is retired\.\n.* is retired\./) });

  await archive.end('SIGKILL');
  await stopServer(pair, 'primary');
  pair.start('primary');
  await waitUntilRetired(pair);
  const force = () => pair.run('force-active', 'primary', ['--why', 'a test'], 'secondary is off\n');
  expect(await force()).toMatchObject(refused('lockstep unretire'));
  await expect
    .poll(async () => (await pair.client('secondary').get('/problems')).problems[0].text)
    .toMatch(/^DOWN.*retired by the archive north.*\(fire\)/);
  expect(pair.server('primary').states()).toEqual(['WAITING']);

  expect(await pair.run('unretire --on', 'secondary', SECOND_IS_OFF)).toMatchObject({ code: 0 });
  await pair.waitUntilProtected();
  archive.serve();
  await expect
    .poll(async () => (await archive.run('status')).output)
    .toMatch(/(has ended that there[^]*){2}/);
  await pair.waitUntilProtected();
  const orders = (await pair.client('primary').events()).filter(({ type }) => type === 'order');
  expect(orders.map(({ fields }) => fields.order)).toEqual(['retire', 'force-active', 'unretire']);

  await archive.end('SIGKILL');
  await Promise.all(SERVERS.map((name) => stopServer(pair, name)));
  await pair.start('primary').line(/waits for the archive north/);
  expect(await force()).toMatchObject({ code: 0, output: expect.stringContaining('waits for the archive') });
}, 300_000);

test(
  'a move there and back under load loses nothing, with a prepared branch, a forward and a repository',
  { tags: ['long'] },
  async () => {
    const office = await freshPair([QUEUE]);
    const to = `amqp://127.0.0.1:${(await addListeners(office, 'amqp')).primary}`;
    office.start('primary', ['--new-pair']);
    const settings = [...SECOND_SITE, QUEUE, 'queues.sent.from=orders/#', 'queues.xa.from=xa'];
    const forward = forwardsSetting({ office: { from: '$queue/sent', to, amqp: { address: 'orders' } } });
    const [first, second] = [
      await pairWithRepository('', [...settings, forward]),
      await pairWithRepository('', [...settings, forward]),
    ];
    second.secretOfProfile = 'the-secret-of-the-second-site-0123456789';
    for (const name of SERVERS) second.serverSettings[name].push(`pair.secret=${second.secretOfProfile}`);
    const ports = new Map([
      [first, await addListeners(first, 'openwire')],
      [second, await addListeners(second, 'openwire')],
    ]);
    const xaAt = async (pair: PairUnderTest) =>
      XaClient.real(ports.get(pair)[(await pair.waitUntilProtected()).active]);
    const acknowledged: string[] = [];
    await save(first, 'primary', 'start.sh', 'first');
    await save(second, 'primary', 'start.sh', 'second');
    await first.startBoth();
    await expect.poll(() => contents(directoryOf(first, 'secondary'))).toEqual({ 'start.sh': 'first' });

    const move = async (from: PairUnderTest, name: string): Promise<string> => {
      const archive = await ArchiveUnderTest.start(from);
      const xa = await xaAt(from);
      expect(await xa.prepare(xidOf(name), { sends: [['queue://xa', name]] })).toBe('ok');
      const publisher = new Publisher(from, name);
      onTestFinished(() => publisher.end());
      await connected(publisher.client);
      publisher.start(50);
      const file = join(from.home, 'move.backup');
      const flags = ['--planned', '--output', file, '--why', name, '--confirm', 'move haprofile1'];
      const moved = await archive.run('promote', ...flags);
      expect(moved).toMatchObject({ code: 0, output: expect.stringContaining(xidOf(name)) });
      await publisher.end();
      expect(publisher.acked.size).toBeGreaterThan(0);
      acknowledged.push(...[...publisher.acked.keys()].map((number) => `${name}:${number}`));
      return file;
    };
    const there = await move(first, 'there');
    await startRestored(second, there);
    await expect.poll(() => contents(directoryOf(second, 'secondary'))).toEqual({ 'start.sh': 'second' });
    const back = await move(second, 'back');
    expect((await readBackupHead(back)).pairId).not.toBe((await readBackupHead(there)).pairId);
    await clearSite(first);
    await startRestored(first, back);
    expect(first.transcript()).not.toContain('would overwrite the record of another pair');
    await waitUntilRetired(second);

    const xa = await xaAt(first);
    for (const name of ['there', 'back']) expect(await xa.ask(xidOf(name), 'commit')).toBe('ok');
    await xa.consume('queue://xa', 2);
    expect(xa.texts).toEqual(['there', 'back']);
    // The last answers may not have reached the publisher.
    const bodies = await bodiesIn(first, 'orders');
    expect(bodies.filter((body) => acknowledged.includes(body))).toEqual(acknowledged);
    await expect.poll(async () => [...new Set(await bodiesIn(office, 'orders'))]).toEqual(bodies);
  },
);
