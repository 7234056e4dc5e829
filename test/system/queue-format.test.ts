/**
 * When a pair begins to use formats 4 and 7, and what the previous release does before and after that. Source:
 * docs/operate/upgrade.md; PROTOCOL.md §2 Formats.
 *
 * @module-tag integration
 */
import { once } from 'node:events';
import { rm } from 'node:fs/promises';
import { connectAsync } from 'mqtt';
import rhea from 'rhea';
import { expect, test } from 'vitest';
import { freePorts } from '../support/free-ports.ts';
import { RELEASE_0_3, RELEASE_0_5, releasedProgram } from '../support/processes/releases.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { formatsOf, QUEUE } from './stores/contents.ts';
import { everythingIn, readFrom } from './stores/open.ts';

test(
  'AMQP waits for a server of 0.3.0, an upgrade leaves the way back to it open, and the first queue that an operator creates ends it',
  { tags: ['long'] },
  async ({ skip }) => {
    const released = (await releasedProgram(RELEASE_0_3)) ?? skip();
    const pair = await freshPair([QUEUE.setting]);
    const today = pair.hosts.secondary;
    const older = { ...today, main: released };
    const formats = (): Promise<number[]> =>
      Promise.all(
        (['primary', 'secondary'] as const).map(async (name) => (await formatsOf(pair, name)).store),
      );
    const stopSecondary = async (): Promise<void> => {
      pair.server('secondary').kill('SIGTERM');
      await pair.server('secondary').ended;
      await pair.waitForState('primary', 'STANDALONE');
    };
    const create = () => pair.run('queue create --on', 'primary', ['labels', '--yes']);

    const port = await freePorts(1);
    pair.serverSettings.primary.push('listeners.amqp.enabled=true', `listeners.amqp.port=${port}`);
    pair.hosts.secondary = older;
    expect(await pair.startBoth()).toMatchObject({ active: 'primary' });
    await pair.server('primary').line(/LS_AMQP_WAITS/);
    const mqtt = await connectAsync({ host: '127.0.0.1', port: pair.ports.primary.mqtt, reconnectPeriod: 0 });
    await mqtt.publishAsync(QUEUE.address, 'acknowledged', { qos: 1 });
    await mqtt.endAsync();
    const amqp = rhea.create_container().connect({ host: '127.0.0.1', port, reconnect: false });
    await once(amqp, 'disconnected');
    expect(amqp.is_remote_open()).toBe(false);
    const status = await pair.run('status', 'primary');
    expect(status.output.replace(/\s+/g, ' ')).toMatch(
      /verdict protected protected .* AMQP not served yet: the other server has release 0\.3\.0.* Upgrade it/,
    );
    expect((await pair.run('status', 'primary', ['--nagios'])).output).toMatch(
      /WARNING.*AMQP clients are not served yet by the primary: the other server has release 0\.3\.0/,
    );
    expect(await create()).toEqual({
      code: 5,
      output: expect.stringMatching(/release 0\.3\.0.* Upgrade it .*\[LS_QUEUE_RELEASES\]$/),
    });
    expect(await pair.run('switchover', 'primary')).toMatchObject({ code: 0 });
    expect(await pair.waitUntilProtected()).toMatchObject({ active: 'secondary' });
    expect((await create()).output).toMatch(/older release .* upgrade that server .*\[LS_ADMIN_OLD\]$/);

    // With the listener, the pair would take format 4 as soon as the secondary is upgraded.
    pair.server('primary').kill('SIGTERM');
    await pair.server('primary').ended;
    pair.serverSettings.primary = [];
    pair.start('primary');
    await pair.waitUntilProtected();
    await stopSecondary();
    pair.hosts.secondary = today;
    pair.start('secondary');
    await pair.waitUntilProtected();
    expect(await formats()).toEqual([3, 3]);
    expect(await create()).toMatchObject({ code: 0 });
    expect(await formats()).toEqual([4, 4]);

    await stopSecondary();
    pair.hosts.secondary = older;
    const store = pair.storePath('secondary');
    const before = await everythingIn(store);
    const refused = pair.start('secondary');
    expect(await refused.ended).not.toBe(0);
    expect(refused.lines.join('\n')).toMatch(/LS_STORE_NEWER/);
    expect(await everythingIn(store)).toEqual(before);

    await rm(store, { recursive: true });
    const primary = pair.server('primary');
    const from = primary.lines.length;
    const remedy = /upgrade the secondary to release 0\.9\.0.*LS_PAIR_RELEASES/;
    const empty = pair.start('secondary');
    await Promise.all([primary.line(remedy, from), empty.line(remedy)]);
    expect([await pair.state('primary'), await pair.state('secondary')]).toEqual(['STANDALONE', 'WAITING']);
  },
);

test('a pair with 0.5.0 keeps its format, also after the upgrade, until an operator confirms a newer one', async ({
  skip,
}) => {
  const withFormat5 = (await releasedProgram(RELEASE_0_5)) ?? skip();
  const pair = await freshPair([QUEUE.setting, 'queueSettings={ "*": { failuresMax: 5 } }']);
  const today = pair.hosts.secondary;
  const older = { ...today, main: withFormat5 };
  const upgrade = (...flags: string[]) => pair.run('store upgrade --on', 'primary', flags);
  const restartAs = async (host: typeof today) => {
    pair.server('secondary').kill('SIGTERM');
    await pair.server('secondary').ended;
    await pair.waitForState('primary', 'STANDALONE');
    pair.hosts.secondary = host;
    return pair.start('secondary');
  };
  pair.hosts.secondary = older;
  expect(await pair.startBoth()).toMatchObject({ active: 'primary' });
  await expect.poll(async () => (await formatsOf(pair, 'secondary')).store).toBe(5);
  const mqtt = await connectAsync({ host: '127.0.0.1', port: pair.ports.primary.mqtt, reconnectPeriod: 0 });
  await mqtt.publishAsync(QUEUE.address, 'before', { qos: 1 });
  expect((await upgrade('--yes')).output).toMatch(/release 0\.5\.0.* Upgrade it/);

  await restartAs(today);
  await pair.waitUntilProtected();
  expect((await upgrade()).code).not.toBe(0);
  expect((await formatsOf(pair, 'secondary')).store).toBe(5);
  expect(await upgrade('--yes')).toMatchObject({ code: 0 });
  expect((await formatsOf(pair, 'secondary')).store).toBe(7);
  expect(await readFrom(mqtt, QUEUE.address, 1)).toEqual(['before']);
  await mqtt.endAsync();
  await (await restartAs(older)).line(/LS_STORE_NEWER/);
});
