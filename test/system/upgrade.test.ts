/**
 * This release and the last one in one pair, and the upgrade under load. Source: docs/operate/upgrade.md; PROTOCOL.md §2 Formats.
 *
 * @module-tag integration
 */
import { watch } from 'node:fs';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { IClientOptions, MqttClient } from 'mqtt';
import { expect, test } from 'vitest';
import { SERVERS, type ServerName } from '../../src/base/index.ts';
import { CURRENT_FORMATS, LAST_RELEASE_FORMATS } from '../../src/core/pair/index.ts';
import { connect, connected } from '../support/clients/mqtt-js.ts';
import { freePort } from '../support/free-ports.ts';
import { LAST_VERSION } from '../support/processes/releases.ts';
import { formatsOf } from './stores/contents.ts';
import { everythingIn, expectEqualStores, expectFormats } from './stores/open.ts';
import { UpgradingPair } from './upgrading-pair.ts';

const HOLD = `store.keepCompatibleWith=${LAST_VERSION}`;

for (const old of SERVERS)
  test(
    `a new pair with the last release as its ${old} protects in both roles, and can't finish the upgrade`,
    { tags: ['long'] },
    async ({ skip }) => {
      const stage = (await UpgradingPair.create()) ?? skip();
      const { pair } = stage;
      await stage.addListeners();
      stage.install(old, 'last');
      await pair.startBoth();
      // Before the load starts, because its dead letters would be a problem too.
      for (const _ of SERVERS) {
        const { active, passive } = await pair.waitUntilProtected();
        const infos = async () =>
          (await pair.client(active).get('/problems')).info?.flatMap(({ causes }) => causes);
        if (active !== old) await expect.poll(infos).toContain('upgradeUnfinished');
        for (const name of SERVERS) {
          const refused = await stage.runAsCurrent('store upgrade --on', name, ['--yes']);
          expect(refused).toEqual({ code: 5, output: expect.stringContaining(`Upgrade the ${old}`) });
          const health = `http://127.0.0.1:${pair.ports[name].admin}/health/problems`;
          await expect.poll(async () => (await fetch(health)).status).toBe(200);
        }
        await stage.switchTo(passive);
      }
      await stage.startLoad();
      for (const _ of SERVERS) await stage.switchTo((await pair.waitUntilProtected()).passive);
      for (const _ of SERVERS) await stage.kill((await pair.waitUntilProtected()).active);
      await expectFormats(pair, LAST_RELEASE_FORMATS);
      await stage.expectNothingLost();
    },
  );

test('full sessions, forwards and dead letters leave equal stores, whichever release is active', async ({
  skip,
}) => {
  const forward = { from: 'office', to: `mqtt://127.0.0.1:${await freePort()}`, limits: { messagesMax: 3 } };
  const stage =
    (await UpgradingPair.create([
      'mqtt.queueMessagesMax=3',
      'queues={ orders: {}, latest: { messagesMax: 3, whenFull: dropOldest } }',
      'queueSettings={ "DLQ.*": { messagesMax: 3 } }',
      `forwards=${JSON.stringify({ office: forward })}`,
    ])) ?? skip();
  const { pair } = stage;
  stage.install('secondary', 'last');
  await pair.startBoth();
  const client = async (options: IClientOptions): Promise<MqttClient> => {
    const one = connect(pair, { protocolVersion: 5, ...options });
    await connected(one);
    return one;
  };
  const refusals: Record<ServerName, string[]> = { primary: [], secondary: [] };
  for (const name of ['secondary', 'primary', 'secondary'] as const) {
    if ((await pair.waitUntilProtected()).active !== name) await stage.switchTo(name);
    const device = await client({ clientId: `device of ${name}`, clean: false, protocolVersion: 4 });
    await device.subscribeAsync('plant', { qos: 1 });
    await device.endAsync();
    const worker = await client({ customHandleAcks: (_topic, _payload, _packet, answer) => answer(0x80) });
    await worker.subscribeAsync('$queue/orders', { qos: 1 });
    const publisher = await client({
      will: { topic: 'plant', payload: Buffer.from('gone'), qos: 1, retain: false },
    });
    for (const topic of ['plant', 'office', '$queue/orders', '$queue/latest'])
      for (const qos of [1, 1, 1, 1, 1, 0, 1] as const)
        await publisher.publishAsync(topic, 'x', { qos }).catch(() => refusals[name].push(topic));
    await Promise.all([publisher.endAsync(true), worker.endAsync()]);
  }
  expect(new Set(refusals.primary)).toEqual(new Set(['plant', 'office', '$queue/orders']));
  await expectFormats(pair, LAST_RELEASE_FORMATS);
  await expectEqualStores(pair);
});

test(
  'a shared DLQ.<name> and a shared subscription leave equal stores, whichever release is active',
  { tags: ['long'] },
  async ({ skip }) => {
    const stage =
      (await UpgradingPair.create([
        'queues={ orders: { from: plant }, refunds: { from: plant, deadLetterQueue: DLQ.orders } }',
        'queueSettings={ "*": { timeToLive: 1 h } }',
      ])) ?? skip();
    const { pair } = stage;
    stage.install('secondary', 'last');
    await pair.startBoth();
    for (const name of ['secondary', 'primary'] as const) {
      if ((await pair.waitUntilProtected()).active !== name) await stage.switchTo(name);
      const member = connect(pair, { clientId: 'member', clean: false, protocolVersion: 4 });
      await connected(member);
      await member.subscribeAsync('$share/workers/plant', { qos: 1 });
      await member.endAsync();
      const worker = connect(pair, {
        protocolVersion: 5,
        customHandleAcks: (_topic, _payload, _packet, answer) => answer(0x80),
      });
      await connected(worker);
      await worker.subscribeAsync(['$queue/orders', '$queue/refunds'], { qos: 1 });
      await worker.publishAsync('plant', name, { qos: 1 });
      const browse = async () => (await pair.run('queue browse refunds --dead-letters --on', name)).output;
      await expect.poll(browse, { timeout: 60_000 }).toContain(name);
      await worker.endAsync();
    }
    for (const queue of ['orders', 'refunds'])
      expect((await pair.run(`queue return ${queue} --yes --on`, 'primary')).output).toContain(
        '2 dead letters returned',
      );
    await expectEqualStores(pair);
  },
);

/** Kills these servers as soon as the active server has recorded the current format. */
async function killAtStep(
  { pair }: UpgradingPair,
  active: ServerName,
  victims: readonly ServerName[],
): Promise<void> {
  const store = pair.storePath(active);
  const directory = join(store, (await readFile(join(store, 'current'), 'utf8')).trim());
  await new Promise<void>((resolve) => {
    const watcher = watch(directory, (_, file) => {
      if (file !== 'version.json') return;
      for (const name of victims) pair.server(name).kill('SIGKILL');
      watcher.close();
      resolve();
    });
  });
  await Promise.all(victims.map((name) => pair.server(name).ended));
}

for (const format of [1, 7])
  for (const atStep of ['the active server', 'the standby', 'both servers'] as const)
    test(
      `a pair is upgraded from format ${format} under load, with a kill at each step, and of ${atStep} at the last`,
      { tags: format === 1 && atStep === 'the active server' ? [] : ['long'] },
      async ({ skip }) => {
        const stage = (await UpgradingPair.create([`compatibilityLevel=${format === 1 ? 0 : 1}`])) ?? skip();
        const { pair } = stage;
        for (const name of SERVERS) stage.install(name, 'last');
        // Only a pair without these listeners has format 1. Its servers get them with their next start.
        if (format === 7) await stage.addListeners();
        const { active: second, passive: first } = await pair.startBoth();
        await expectFormats(pair, { journal: format, store: format });
        if (format === 1) await stage.addListeners();
        await stage.startLoad();

        await stage.replace(first, 'current');
        await stage.kill(first);
        await stage.kill(second);
        await expectFormats(pair, LAST_RELEASE_FORMATS);
        await stage.kill(second);
        await stage.kill(first);
        await stage.switchTo(first);

        await stage.stop(second);
        await stage.kill(first, 'alone');
        await expectFormats(pair, LAST_RELEASE_FORMATS);
        stage.install(second, 'current');
        const victims = { 'the active server': [first], 'the standby': [second], 'both servers': SERVERS }[
          atStep
        ];
        const killed = killAtStep(stage, first, victims);
        pair.start(second);
        await killed;
        expect(await formatsOf(pair, first)).toEqual(CURRENT_FORMATS);
        // The other server continues alone, whichever format its store has reached.
        if (victims.length === 1) await stage.expectProgress();
        for (const name of victims) pair.start(name);
        const { active } = await pair.waitUntilProtected();
        await expectFormats(pair);
        await expect
          .poll(() => pair.status(active))
          .toSatisfy((status) => status !== null && !status.upgrade);

        await stage.kill(active);
        await stage.expectNothingLost();
      },
    );

for (const holder of SERVERS)
  test(
    `while the ${holder} holds the last step, the pair can go back under load. \`store upgrade\` ends that`,
    { tags: ['long'] },
    async ({ skip }) => {
      const stage = (await UpgradingPair.create()) ?? skip();
      const { pair } = stage;
      await stage.addListeners();
      for (const name of SERVERS) stage.install(name, 'last');
      await pair.startBoth();
      await stage.startLoad();
      const replaceBoth = async (release: 'current' | 'last'): Promise<void> => {
        const { active, passive } = await pair.waitUntilProtected();
        for (const name of [passive, active]) {
          if (name === active) await stage.switchTo(passive);
          await stage.replace(name, release, name === holder && release === 'current' ? [HOLD] : []);
        }
      };

      const expectHeld = async (): Promise<void> => {
        const { active } = await pair.waitUntilProtected();
        await expect
          .poll(() => pair.status(active))
          .toMatchObject({ upgrade: { waitsFor: 'hold', server: holder } });
        await expectFormats(pair, LAST_RELEASE_FORMATS);
      };

      await replaceBoth('current');
      await expectHeld();
      await stage.kill((await pair.waitUntilProtected()).active);
      await expectHeld();
      await replaceBoth('last');
      await replaceBoth('current');
      await expectHeld();

      const { passive } = await pair.waitUntilProtected();
      const taken = await pair.run('store upgrade --on', passive, ['--yes']);
      expect(taken, taken.output).toMatchObject({ code: 0 });
      for (const name of SERVERS) expect(await formatsOf(pair, name)).toEqual(CURRENT_FORMATS);

      await stage.stop(passive);
      stage.install(passive, 'last');
      const before = await everythingIn(pair.storePath(passive));
      const refused = pair.start(passive);
      expect(await refused.ended).not.toBe(0);
      expect(refused.lines.join('\n')).toContain('LS_STORE_NEWER');
      expect(await everythingIn(pair.storePath(passive))).toEqual(before);
      stage.install(passive, 'current');
      pair.start(passive);
      await stage.expectNothingLost();
    },
  );

for (const format of [1, 7])
  test(
    `an empty store joins the last release at format ${format}, and takes over from it`,
    { tags: format === 7 ? [] : ['long'] },
    async ({ skip }) => {
      const stage = (await UpgradingPair.create([`compatibilityLevel=${format === 1 ? 0 : 1}`])) ?? skip();
      const { pair } = stage;
      for (const name of SERVERS) stage.install(name, 'last');
      if (format === 7) await stage.addListeners();
      const { active, passive } = await pair.startBoth();
      await expectFormats(pair, { journal: format, store: format });
      if (format === 1) await stage.addListeners();
      await stage.startLoad();
      await stage.stop(passive);
      await rm(pair.storePath(passive), { recursive: true });
      stage.install(passive, 'current');
      pair.start(passive);
      await pair.waitUntilProtected();
      await stage.kill(active);
      await expectFormats(pair, LAST_RELEASE_FORMATS);
      await stage.expectNothingLost();
    },
  );

test(
  "the last release can't join a current pair with an empty store, and both servers name the remedy",
  { tags: ['long'] },
  async ({ skip }) => {
    const stage = (await UpgradingPair.create()) ?? skip();
    const { pair } = stage;
    const { active, passive } = await pair.startBoth();
    await expectFormats(pair);
    await stage.stop(passive);
    await rm(pair.storePath(passive), { recursive: true });
    stage.install(passive, 'last');
    pair.start(passive);
    for (const name of SERVERS)
      await pair.server(name).line(new RegExp(`upgrade the ${passive} to release .*LS_PAIR_RELEASES`));
    expect([await pair.state(active), await pair.state(passive)]).toEqual(['STANDALONE', 'WAITING']);
  },
);
