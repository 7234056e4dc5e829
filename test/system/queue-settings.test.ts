/**
 * Which pairs have backoff, and how one with a server of release 0.4.0 comes to use format 5. Source:
 * docs/operate/upgrade.md; PROTOCOL.md §2 Formats.
 *
 * @module-tag integration
 */
import { appendFile, cp, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { SERVERS, type ServerName } from '../../src/base/index.ts';
import { projectDirectory } from '../../src/profile/index.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { RELEASE_0_4, releasedProgram } from '../support/processes/releases.ts';
import { freshPair, protectedPair } from '../support/processes/traffic.ts';
import { formatsOf } from './stores/contents.ts';

const QUEUES = 'queues={ orders: { failuresMax: 20 } }';
const PATTERN = 'queueSettings: { "*": { redeliveryDelay: 2s, failuresMax: 5 } }\n';

const queue = (pair: PairUnderTest, command: string, ...words: string[]) =>
  pair.run(`queue ${command} --on`, 'primary', words);
const shown = async (pair: PairUnderTest, name: string) =>
  (await queue(pair, 'show', name)).output.replace(/ +/g, ' ');

test('a pair that is founded with queues has backoff, also for queues that come after a failover', async () => {
  const { pair, active, passive } = await protectedPair([QUEUES]);
  expect(await queue(pair, 'pause', 'orders')).toMatchObject({ code: 0 });
  pair.server(active).kill('SIGKILL');
  await pair.waitForState(passive, 'STANDALONE');
  expect(await queue(pair, 'create', 'later')).toMatchObject({ code: 0 });
  for (const name of ['orders', 'later'])
    expect(await shown(pair, name)).toContain('redeliveryDelay 1 s from the default of new pairs');
  expect((await pair.run('status', passive)).output.replace(/\s+/g, ' ')).toMatch(/orders: .*paused/i);
});

test('naming a queue with messages as a dead-letter queue gives a warning', async () => {
  const { pair } = await protectedPair([QUEUES]);
  await pair.run('pub --on', 'primary', ['$queue/orders', 'three pumps']);
  const created = await queue(pair, 'create', 'jobs', '--dead-letter-queue', 'orders', '--yes');
  expect(created.output).toContain('its 1 message counts as dead');
  const second = await queue(pair, 'create', 'more', '--dead-letter-queue', 'orders');
  expect(second).toMatchObject({ code: 0, output: expect.not.stringContaining('as dead') });
});

/** `released`: the program of release 0.4.0, for the secondary. */
async function mixedPair(released: string, primaryLines = '') {
  const pair = await freshPair([QUEUES]);
  const profile = ['--profile', join(pair.home, 'profiles')];
  await cp(join(projectDirectory, 'profiles/haprofile1'), join(pair.home, 'profiles'), {
    recursive: true,
  });
  const fileOf = (name: ServerName): string => join(pair.home, 'profiles', name, 'peer.yaml');
  await cp(join(released, '../../../profiles/haprofile1/secondary/peer.yaml'), fileOf('secondary'));
  await appendFile(fileOf('primary'), primaryLines);
  const today = pair.hosts.secondary;
  pair.hosts.secondary = { ...today, main: released };
  for (const name of SERVERS) pair.start(name, profile);
  expect(await pair.waitUntilProtected()).toMatchObject({ active: 'primary' });
  return {
    pair,
    fileOf,
    apply: (...flags: string[]) => pair.run('apply', 'primary', [...profile, ...flags]),
    formats: () => Promise.all(SERVERS.map(async (name) => (await formatsOf(pair, name)).store)),
    upgrade: async ({ isEmptied = false } = {}): Promise<void> => {
      pair.server('secondary').kill('SIGTERM');
      await pair.server('secondary').ended;
      await pair.waitForState('primary', 'STANDALONE');
      if (isEmptied) await rm(pair.storePath('secondary'), { recursive: true });
      pair.hosts.secondary = today;
      pair.start('secondary', profile);
      await pair.waitUntilProtected();
    },
  };
}

test(
  'format 5 is refused beside 0.4.0, and after the upgrade it needs consent',
  { tags: ['long'] },
  async ({ skip }) => {
    const released = (await releasedProgram(RELEASE_0_4)) ?? skip();
    const { pair, fileOf, apply, formats, upgrade } = await mixedPair(released);
    const refusal = {
      code: 5,
      output: expect.stringMatching(/release 0\.4\.0.* Upgrade it .*\[LS_QUEUE_RELEASES\]$/),
    };
    expect(await queue(pair, 'create', 'labels', '--when-expired', 'deadLetter', '--yes')).toMatchObject({
      code: 0,
    });
    expect(await queue(pair, 'pause', 'orders', '--yes')).toEqual(refusal);
    expect(await queue(pair, 'set', 'labels', '--redelivery-delay', '1s', '--yes')).toEqual(refusal);
    // Both releases take the section `queues` for the same.
    expect((await pair.status('primary'))?.profile).toBeUndefined();
    const before = await readFile(fileOf('primary'));
    const forward = `\nforwards: { office: { from: $queue/orders, to: 'amqp://127.0.0.1:${pair.ports.primary.mqtt}' } }\n`;
    for (const change of [PATTERN, forward]) {
      await appendFile(fileOf('primary'), change);
      expect(await apply('--yes')).toEqual(refusal);
      await writeFile(fileOf('primary'), before);
    }

    // A new store does not make a new pair.
    await upgrade({ isEmptied: true });
    expect(await shown(pair, 'orders')).toContain('redeliveryDelay 0 default');
    await appendFile(fileOf('primary'), PATTERN);
    for (const unconfirmed of [await apply(), await queue(pair, 'pause', 'orders')])
      expect(unconfirmed).toEqual({
        code: 5,
        output: expect.stringContaining('no longer go back to release 0.4.0'),
      });
    expect(await formats()).toEqual([4, 4]);
    expect(await apply('--yes')).toMatchObject({ code: 0 });
    expect(await formats()).toEqual([5, 5]);
    expect(await shown(pair, 'orders')).toMatch(
      /failuresMax 20 from queues.orders\n[^]*redeliveryDelay 2 s from queueSettings/,
    );
    expect(await shown(pair, 'labels')).toMatch(
      /deadLetter from queue create or set\n.*failuresMax 5 from queueSettings/,
    );
    expect(await queue(pair, 'pause', 'orders')).toMatchObject({ code: 0 });
  },
);

test(
  'patterns that a server starts with wait for the upgrade of the other one',
  { tags: ['long'] },
  async ({ skip }) => {
    const released = (await releasedProgram(RELEASE_0_4)) ?? skip();
    const { pair, fileOf, formats, upgrade } = await mixedPair(released, PATTERN);
    await pair.server('primary').line(/Upgrade it.*LS_QUEUE_SETTINGS_WAIT/);
    expect(await shown(pair, 'orders')).toMatch(
      /still has its previous settings[^]*redeliveryDelay 0 default/,
    );
    expect(await formats()).toEqual([3, 3]);
    await appendFile(fileOf('secondary'), PATTERN);
    await upgrade();
    await pair.server('primary').line(/settings of the queues now apply/);
    expect(await shown(pair, 'orders')).toContain('redeliveryDelay 2 s');
  },
);
