/**
 * The stores that each release has left. Source: docs/operate/upgrade.md; PROTOCOL.md §2 Formats.
 *
 * @module-tag slow
 */
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connectAsync } from 'mqtt';
import { describe, expect, test } from 'vitest';
import { SERVERS } from '../../src/base/index.ts';
import { CURRENT_FORMATS } from '../../src/core/pair/index.ts';
import { LAST_RELEASE, LAST_VERSION, releasedProgram } from '../support/processes/releases.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { RemoteSubscriber } from '../support/servers/remote-mosquitto.ts';
import { addListeners } from './stores/amqp-contents.ts';
import { archiveOf, ARCHIVES } from './stores/archives.ts';
import { FORWARD, messages, QUEUE, QUEUE_FORWARD, SETTINGS, WAITING } from './stores/contents.ts';
import { expectWhole } from './stores/expect-whole.ts';
import { everythingIn, pairOfStores, readFrom, readKilledStore, startByForce } from './stores/open.ts';

test('the last release and the current format have their archives', () => {
  expect(archiveOf(LAST_VERSION).name).toBe(LAST_RELEASE);
  expect(ARCHIVES.at(-1)?.format).toBe(CURRENT_FORMATS.store);
});

for (const archive of ARCHIVES)
  describe(`the stores of ${archive.release ?? archive.name}`, () => {
    const { name, release, format } = archive;
    const isShort = archive === ARCHIVES.findLast((one) => one.format === format);

    // The killed server replays its journal here too, and must end with the same state.
    test('open whole, and reach the current format', { tags: isShort ? [] : ['long'] }, async () => {
      const pair = await pairOfStores(name);
      await expectWhole(pair, archive, () => pair.startBoth());
    });

    test(
      'the killed one has everything on its own, with the entries that no checkpoint has',
      { tags: [release === LAST_VERSION ? 'integration' : 'long'] },
      async () => {
        const { checkpointSeq, lastSeq } = await readKilledStore(name);
        expect(lastSeq).toBeGreaterThan(checkpointSeq);
        const pair = await pairOfStores(name);
        await rm(pair.storePath('secondary'), { recursive: true });
        await expectWhole(pair, archive, () => startByForce(pair, 'primary'));
      },
    );
  });

test(
  'a backup of the last release is restored whole, and reaches the current format',
  { tags: ['integration'] },
  async ({ skip }) => {
    const main = (await releasedProgram(LAST_RELEASE)) ?? skip();
    const old = await pairOfStores(LAST_VERSION);
    for (const name of SERVERS) old.hosts[name] = { ...old.hosts[name], main };
    const file = join(old.home, 'pair.backup');
    const { active } = await old.startBoth();
    expect(await old.run('backup --on', active, ['--output', file])).toMatchObject({ code: 0 });
    await old.end();

    const pair = await freshPair(SETTINGS);
    expect(await pair.run('restore', 'primary', [file])).toMatchObject({ code: 0 });
    await expectWhole(pair, archiveOf(LAST_VERSION), () => startByForce(pair, 'primary'));
  },
);

for (const release of ['0.1.0', '0.4.0'])
  test(
    `salvage reads the stores of ${release} once they are set aside, and a new pair publishes their messages again`,
    { tags: release === '0.1.0' ? ['integration'] : ['long'] },
    async () => {
      const pair = await pairOfStores(release);
      for (const name of SERVERS) {
        expect(await pair.run('server clear', name, [], `clear ${name}\n`)).toMatchObject({ code: 0 });
        const { output } = await pair.run('salvage show', name, ['1', '--topic', 'orders/#', '--all']);
        expect(output.match(/order \d+/g), output).toEqual(WAITING);
      }
      const { active } = await pair.startBoth();
      const reader = await connectAsync(`mqtt://127.0.0.1:${pair.ports[active].mqtt}`);
      const got = messages(reader, WAITING.length);
      await reader.subscribeAsync('orders/#', { qos: 1 });
      expect(await pair.run('salvage send', 'primary', ['1', '--yes'])).toMatchObject({ code: 0 });
      expect((await got).map(({ payload }) => String(payload))).toEqual(WAITING);
      await reader.endAsync();
    },
  );

for (const release of ['0.3.0', '0.4.0'])
  test(
    `a forward's backlog in the stores of ${release} reaches its destination, in order`,
    { tags: ['long'] },
    async () => {
      const office = await freshPair();
      await office.start('primary', ['--new-pair']).line(/switched to STANDALONE/);
      const there = new RemoteSubscriber(office.ports.primary.mqtt, 'meter/#');
      await there.ready;
      const pair = await pairOfStores(release, [QUEUE.setting, FORWARD.setting(office.ports.primary.mqtt)]);
      await pair.startBoth();
      await expect
        .poll(() => there.received)
        .toEqual(FORWARD.gets.map((payload) => `${FORWARD.topic}=${payload}`));
    },
  );

test(
  'both kinds of forward in the stores of 0.5.0 deliver their backlogs, in order',
  { tags: ['integration'] },
  async () => {
    const office = await freshPair([`queues={ ${QUEUE_FORWARD.name}: {} }`]);
    const [{ mqtt }, amqp] = [office.ports.primary, await addListeners(office, 'amqp')];
    await office.start('primary', ['--new-pair']).line(/switched to STANDALONE/);
    const there = new RemoteSubscriber(mqtt, FORWARD.topic);
    await there.ready;
    const pair = await pairOfStores('0.5.0', [
      QUEUE.setting,
      FORWARD.setting(mqtt),
      QUEUE_FORWARD.setting(amqp.primary),
    ]);
    await pair.startBoth();
    await expect
      .poll(() => there.received)
      .toEqual(FORWARD.gets.map((payload) => `${FORWARD.topic}=${payload}`));
    const reader = await connectAsync(`mqtt://127.0.0.1:${mqtt}`);
    expect(await readFrom(reader, QUEUE_FORWARD.address, QUEUE_FORWARD.gets.length)).toEqual(
      QUEUE_FORWARD.gets,
    );
    await reader.endAsync();
  },
);

test('a store that is newer than the program is refused with a sentence, and nothing of it is changed', async () => {
  const pair = await pairOfStores('0.1.0');
  const store = pair.storePath('secondary');
  const directory = join(store, (await readFile(join(store, 'current'), 'utf8')).trim());
  await writeFile(
    join(directory, 'version.json'),
    JSON.stringify({ program: '9.1.0', uses: { journal: 1, store: 9 }, later: 'a key of its own' }),
  );
  const before = await everythingIn(store);
  const server = pair.start('secondary');
  expect(await server.ended).not.toBe(0);
  expect(server.lines.join('\n')).toMatch(/written by release 9\.1\.0\. Nothing was changed.*LS_STORE_NEWER/);
  expect(await everythingIn(store)).toEqual(before);
});
