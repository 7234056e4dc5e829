/**
 * The stores that each release has left. Source: docs/operate/upgrade.md; PROTOCOL.md §2 Formats.
 *
 * @module-tag slow
 */
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { connectAsync } from 'mqtt';
import { describe, expect, test } from 'vitest';
import { RemoteSubscriber } from '../support/servers/remote-mosquitto.ts';
import {
  FIFTH,
  FIRST,
  FOURTH,
  RELEASE_0_4,
  RELEASE_0_5,
  RELEASE_0_6,
  RELEASE_0_7,
  RELEASE_0_8,
  journalOf,
  RELEASE_0_2,
  RELEASE_0_3,
  SECOND,
  SEVENTH,
  SIXTH,
  THIRD,
} from '../support/processes/releases.ts';
import { addListeners, AMQP_GETS, readAmqp } from './stores/amqp-contents.ts';
import { FAMILY_RULE, PAUSED, USER_GROUP } from './stores/backoff-contents.ts';
import {
  ABSENT,
  ADOPTED,
  clientOf,
  failOnce,
  FORWARD,
  MANAGED,
  messages,
  newClient,
  QUEUE,
  QUEUE_FORWARD,
  RETAINED,
  RULES,
  USER,
} from './stores/contents.ts';
import { everythingIn, pairOfStores, readFrom } from './stores/open.ts';
import { GRANTS, readStomp, STOMP_GETS } from './stores/stomp-contents.ts';
import { expectXa } from './stores/xa-contents.ts';
import { freshPair } from '../support/processes/traffic.ts';

/** These are no releases. Later stores have the same formats, and more in them. */
const BETWEEN_RELEASES = [SECOND, THIRD, FOURTH, FIFTH, SIXTH, SEVENTH];
const STORES = [
  FIRST,
  SECOND,
  RELEASE_0_2,
  THIRD,
  RELEASE_0_3,
  FOURTH,
  RELEASE_0_4,
  FIFTH,
  RELEASE_0_5,
  SIXTH,
  RELEASE_0_6,
  RELEASE_0_7,
  SEVENTH,
  RELEASE_0_8,
];

describe.each(STORES)('the stores of %s', (release) => {
  test(
    'open whole: sessions with their queues, a group, a retained message, a will, users and rules',
    { tags: BETWEEN_RELEASES.includes(release) ? ['long'] : [] },
    async () => {
      const pair = await pairOfStores(release);
      const amqp = journalOf(release) >= 4 && release !== FOURTH ? await addListeners(pair, 'amqp') : null;
      const stomp = journalOf(release) >= 6 && release !== SIXTH ? await addListeners(pair, 'stomp') : null;
      const openwire = journalOf(release) >= 7 ? await addListeners(pair, 'openwire') : null;
      const { active } = await pair.startBoth();
      for (const { clientId, gets } of ABSENT.filter((each) => each.gets.length > 0)) {
        const client = newClient(pair, active, clientId);
        const got = messages(client, gets.length);
        client.connect();
        expect((await got).map(({ payload }) => String(payload))).toEqual(gets);
        await client.endAsync();
      }

      const late = await clientOf(pair, active, 'late', { clean: true });
      const retained = messages(late, 1);
      await late.subscribeAsync('state/#', { qos: 1 });
      const [state] = await retained;
      expect(state).toMatchObject({ topic: RETAINED.topic, retain: true, properties: RETAINED.properties });
      expect(String(state?.payload)).toBe(RETAINED.payload);

      const rules = await pair.run('rule list', active);
      // Quoted for a shell if necessary.
      for (const rule of RULES) expect(rules.output.replaceAll("'", '')).toContain(rule);
      expect((await pair.run('user list', active)).output).toContain(USER.username);
      await late.endAsync();
      if (journalOf(release) >= 2) await (await clientOf(pair, active, 'adopted', ADOPTED)).endAsync();
      if (journalOf(release) >= 5) {
        expect(rules.output.replaceAll("'", '')).toContain(FAMILY_RULE);
        const ofMember = await pair.run('rule list', active, ['--for', USER_GROUP.member]);
        expect(ofMember.output).toContain(USER_GROUP.filter);
        const [api, { name, address, settings, gets }] = [pair.client(active), PAUSED];
        const { queues, details } = await api.get('/declared-queues', { name });
        expect(details).toMatchObject({ ...settings, sources: { failuresMax: 'queue create or set' } });
        const paused = queues.filter(({ isPaused }) => isPaused).map((one) => one.name);
        expect(paused).toEqual([name, 'prints']);
        await api.post('/declared-queues', { type: 'set', name, reset: ['redeliveryDelay'] });
        expect((await api.get('/declared-queues', { name })).details?.redeliveryDelay).toBe(1_000);
        for (const one of paused) await api.post('/declared-queues', { type: 'resume', name: one });
        const packer = await clientOf(pair, active, 'packer', { clean: true, properties: {} });
        expect(await readFrom(packer, address, gets.length)).toEqual(gets);
        await packer.endAsync();
      }
      if (journalOf(release) >= 3) {
        const printer = await clientOf(pair, active, 'printer', { clean: true, properties: {} });
        expect(await readFrom(printer, QUEUE.address, QUEUE.gets.length)).toEqual(QUEUE.gets);
        expect(await readFrom(printer, QUEUE.refusedAddress, 1)).toEqual([QUEUE.refused]);
        await printer.endAsync();
      }
      if (journalOf(release) >= 4) {
        expect((await pair.run('queue list --on', active)).output).toMatch(/labels .*created by an operator/);
        const [failed, ...others] = MANAGED.gets;
        expect(await failOnce(pair, active)).toBe(failed);
        const labeller = await clientOf(pair, active, 'next labeller', { clean: true, properties: {} });
        expect(await readFrom(labeller, MANAGED.refusedAddress, 1)).toEqual([failed]);
        expect(await readFrom(labeller, MANAGED.address, others.length)).toEqual(others);
        await labeller.endAsync();
      }
      if (amqp !== null) expect(await readAmqp(amqp[active])).toEqual(AMQP_GETS);
      if (openwire !== null) await expectXa(pair, active, openwire[active]);
      if (stomp !== null) {
        expect(await readStomp(stomp[active])).toEqual(STOMP_GETS);
        const { output } = await pair.run('operator list --on', active);
        for (const word of Object.values(GRANTS)) expect(output).toContain(word);
      }
    },
  );
});

for (const release of [RELEASE_0_3, RELEASE_0_4])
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
  `both kinds of forward in the stores of ${RELEASE_0_5} deliver their backlogs, in order`,
  { tags: ['integration'] },
  async () => {
    const office = await freshPair([`queues={ ${QUEUE_FORWARD.name}: {} }`]);
    const [{ mqtt }, amqp] = [office.ports.primary, await addListeners(office, 'amqp')];
    await office.start('primary', ['--new-pair']).line(/switched to STANDALONE/);
    const there = new RemoteSubscriber(mqtt, FORWARD.topic);
    await there.ready;
    const pair = await pairOfStores(RELEASE_0_5, [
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
  const pair = await pairOfStores(FIRST);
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
