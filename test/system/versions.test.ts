/**
 * Two releases in one pair. Source: docs/operate/upgrade.md; PROTOCOL.md §2 Formats.
 *
 * @module-tag integration
 */
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import type { ServerName } from '../../src/base/index.ts';
import { connect } from '../support/clients/mqtt-js.ts';
import type { PairUnderTest, HostOptions } from '../support/processes/pair.ts';
import {
  FIRST,
  LAST_RELEASE,
  RELEASE_0_2,
  releasedProgram,
  RELEASES,
} from '../support/processes/releases.ts';
import { formatsOf, QUEUE } from './stores/contents.ts';
import { everythingIn, pairOfStores, readFrom } from './stores/open.ts';
import { RemoteMosquitto, RemoteSubscriber } from '../support/servers/remote-mosquitto.ts';
import { forwardsSetting } from './forwarding/operations.ts';
import { freshPair, Traffic } from '../support/processes/traffic.ts';

const released = await releasedProgram(FIRST);

const SERVERS = ['primary', 'secondary'] as const;

/** From now on, this server runs a released program. */
function older(pair: PairUnderTest, name: ServerName, main: string): void {
  pair.hosts[name] = { ...pair.hosts[name], main };
}

describe.skipIf(released === null)('beside an older release', () => {
  const main = released ?? '';

  // Each server is active and standby in each test. So the short form has one name, for the first release and the last.
  const shortNames: Record<string, ServerName> = { [FIRST]: 'primary', [LAST_RELEASE]: 'secondary' };
  for (const [release, commit] of RELEASES)
    for (const name of SERVERS)
      test(
        `with release ${release} as the ${name} the pair protects in both roles, and nothing is lost`,
        { tags: name === shortNames[commit] ? [] : ['long'] },
        async ({ skip }) => {
          const program = (await releasedProgram(commit)) ?? skip();
          const pair = await freshPair();
          older(pair, name, program);
          const { active } = await pair.startBoth();
          const traffic = await Traffic.start(pair, 200);
          for (const from of [active, active === 'primary' ? 'secondary' : 'primary'] as const) {
            expect(await pair.run('switchover', from)).toMatchObject({ code: 0 });
            await pair.waitUntilProtected();
            await traffic.waitForAcks();
          }
          // Without any command, each takes over from the other.
          for (let n = 0; n < 2; n += 1) {
            const { active: victim, passive } = await pair.waitUntilProtected();
            pair.server(victim).kill('SIGKILL');
            await pair.server(victim).ended;
            await pair.waitForState(passive, 'STANDALONE');
            await traffic.waitForAcks();
            pair.start(victim);
          }
          await pair.waitUntilProtected();
          await traffic.expectNothingLost();
        },
      );

  test(
    'by the lines of the manual a pair is upgraded, goes back, and moves to another machine, under load, and nothing is lost',
    { tags: ['long'] },
    async () => {
      const pair = await freshPair();
      const today = pair.hosts.primary;
      for (const name of SERVERS) older(pair, name, main);
      const first = pair.hosts.primary;
      await pair.startBoth();
      const traffic = await Traffic.start(pair, 200);
      const waits = async (name: ServerName): Promise<void> => {
        // The first release has no such command, so its operators use the status.
        if (pair.hosts[name].main === main) await pair.waitUntilProtected();
        else expect(await pair.run('wait protected --on', name)).toMatchObject({ code: 0 });
      };
      /** First the standby, then the server that was active. */
      const replaced = async (
        place: HostOptions,
        between: (name: ServerName) => Promise<void>,
      ): Promise<void> => {
        const { active, passive } = await pair.waitUntilProtected();
        for (const name of [passive, active]) {
          if (name === active) expect(await pair.run('switchover', active)).toMatchObject({ code: 0 });
          await waits(active);
          expect(await pair.run('stop', name)).toMatchObject({ code: 0 });
          await traffic.waitForAcks();
          await between(name);
          pair.hosts[name] = place;
          pair.start(name);
          await waits(name);
        }
      };
      const asItIs = (): Promise<void> => Promise.resolve();
      await replaced(today, asItIs);
      await replaced(first, asItIs);
      await replaced(today, (name) => rm(pair.storePath(name), { recursive: true }));
      await traffic.waitForAcks();
      await traffic.expectNothingLost();
    },
  );

  test(
    'a declared queue and a forward wait until the other server is upgraded, and then keep earlier releases out of the pair',
    { tags: ['long'] },
    async ({ skip }) => {
      const previous = (await releasedProgram(RELEASE_0_2)) ?? skip();
      const pair = await freshPair();
      const today = pair.hosts.secondary;
      const far = await RemoteMosquitto.create();
      far.start();
      const office = new RemoteSubscriber(far.port);
      const settings = [QUEUE.setting, forwardsSetting({ office: { from: 'plant/#', to: far.address } })];
      pair.serverSettings.primary.push(...settings);
      older(pair, 'secondary', previous);
      expect(await pair.startBoth()).toMatchObject({ active: 'primary' });
      const primary = pair.server('primary');
      expect(await primary.line(/LS_QUEUES_WAIT/)).toMatch(
        /prints, forward\/office: .* release 0\.2\.0.* Upgrade it/,
      );
      const client = connect(pair);
      onTestFinished(() => client.endAsync(true));
      await Promise.all([office.ready, client.publishAsync('plant/1', 'early', { qos: 1 })]);
      expect((await pair.run('forward list --on', 'primary')).output).toMatch(
        /release 0\.2\.0.*nothing queued/,
      );
      expect(await formatsOf(pair, 'primary')).toEqual({ journal: 1, store: 1 });

      const ended = async (): Promise<void> => {
        pair.server('secondary').kill('SIGTERM');
        await pair.server('secondary').ended;
        await pair.waitForState('primary', 'STANDALONE');
      };
      await ended();
      pair.hosts.secondary = today;
      pair.serverSettings.secondary.push(...settings);
      pair.start('secondary');
      await primary.line(/Messages are now collected for prints, forward\/office/);
      await pair.waitUntilProtected();
      expect(await formatsOf(pair, 'secondary')).toEqual({ journal: 3, store: 3 });
      await client.publishAsync(QUEUE.topic, 'a print', { qos: 1 });
      await client.publishAsync('plant/1', 'late', { qos: 1 });
      await expect.poll(() => office.received).toEqual(['plant/1=late']);

      await ended();
      pair.serverSettings.secondary.length = 0;
      older(pair, 'secondary', previous);
      const store = pair.storePath('secondary');
      const before = await everythingIn(store);
      const refused = pair.start('secondary');
      expect(await refused.ended).not.toBe(0);
      expect(refused.lines.join('\n')).toMatch(/LS_STORE_NEWER/);
      expect(await everythingIn(store)).toEqual(before);

      await rm(store, { recursive: true });
      const from = primary.lines.length;
      const remedy = /upgrade the secondary to release 0\.9\.0.*LS_PAIR_RELEASES/;
      const empty = pair.start('secondary');
      await Promise.all([primary.line(remedy, from), empty.line(remedy)]);
      expect([await pair.state('primary'), await pair.state('secondary')]).toEqual(['STANDALONE', 'WAITING']);
      expect(await readFrom(client, QUEUE.address, 1)).toEqual(['a print']);
    },
  );

  test('a store that uses what the first release does not know is refused by it, untouched', async () => {
    const pair = await pairOfStores(FIRST);
    const store = pair.storePath('secondary');
    const directory = join(store, (await readFile(join(store, 'current'), 'utf8')).trim());
    const file = join(directory, 'identity.json');
    const text = await readFile(file, 'utf8');
    await writeFile(file, text.replace('"checksum": "', '"checksum": "needs a later release than 0.1.0, '));
    const before = await everythingIn(store);
    older(pair, 'secondary', main);
    const server = pair.start('secondary');
    expect(await server.ended).not.toBe(0);
    expect(server.lines.join('\n')).toContain('LS_STORE_IDENTITY');
    expect(await everythingIn(store)).toEqual(before);
  });
});
