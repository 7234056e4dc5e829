/**
 * Debian's ActiveMQ client, Spring and ActiveMQ's bridge against a real pair. Source: docs/clients/openwire.md.
 *
 * @module-tag integration
 */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { otherServer, type ServerName } from '../../src/base/index.ts';
import { projectDirectory } from '../../src/profile/index.ts';
import { forms } from '../support/forms.ts';
import { ARCHIVE_SETTING, ArchiveUnderTest } from '../support/processes/archive-process.ts';
import { ClientProcess } from '../support/processes/client-process.ts';
import { listeningPair } from '../support/processes/listening-pair.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';

const JARS = [
  ...'activemq-client activemq-broker geronimo-jms_1.1_spec geronimo-j2ee-management-1.1-spec hawtbuf slf4j-api slf4j-nop commons-logging'.split(
    ' ',
  ),
  ...['aop', 'beans', 'context', 'core', 'jms', 'transaction'].map((name) => `spring3-${name}`),
].map((name) => `/usr/share/java/${name}.jar`);
const PROGRAMS = 'test/support/clients/ActiveMqPrograms.java';

const java = (file: string, ...args: string[]): ClientProcess =>
  new ClientProcess([
    'java',
    '-XX:TieredStopAtLevel=1',
    '-XX:+UseSerialGC',
    '-cp',
    JARS.join(':'),
    join(projectDirectory, file),
    ...args,
  ]);

async function start(sets: readonly string[] = []) {
  const { urlsOf, ...rest } = await listeningPair(['openwire'], sets);
  return { ...rest, url: `failover:(${urlsOf('openwire').join()})` };
}

async function kill(pair: PairUnderTest, active: ServerName): Promise<void> {
  pair.server(active).kill('SIGKILL');
  await pair.waitForState(otherServer(active), 'STANDALONE');
}

/** The queues that have messages. */
const leftOn = async (pair: PairUnderTest, name: ServerName) =>
  (await pair.client(name).get('/declared-queues', {})).queues.filter(({ messages }) => messages > 0);

test("Spring's listeners pass on and answer each order once, through a switchover and kill -9", async () => {
  const { pair, active, passive, url } = await start();
  const program = java(PROGRAMS, 'spring', url, '2');
  await program.waitForLine('ready 0');
  expect((await pair.client(active).get('/clients', { all: 'yes' })).clients[0]?.protocol).toBe('openwire');
  expect((await pair.run('switchover', active)).code).toBe(0);
  await Promise.all([program.waitForLine('ready 1'), pair.waitUntilProtected()]);
  await kill(pair, passive);
  expect(await program.ended, program.stderr).toBe(0);
  expect(
    program.lines.filter((line) => !line.startsWith('ready')),
    pair.transcript(),
  ).toEqual(['dead letter bad', 'missing 0', 'missing 0', 'redelivered true']);
  expect(await leftOn(pair, active)).toEqual([]);
  const example = java('examples/activemq/Hello.java', url);
  expect([await example.ended, example.lines]).toEqual([0, ['three pumps']]);
});

test(
  'prefetchMax stops no consumer, however it acknowledges, although prefetched messages expire',
  { tags: ['long'] },
  async () => {
    const { url } = await start(['queueSettings={"*": {prefetchMax: 4}}']);
    const program = java('test/support/clients/LimitedConsumers.java', url);
    expect([await program.ended, program.lines], program.stderr).toEqual([0, ['unfinished []']]);
  },
);

test('with trackMessages, direct messages arrive once through a reconnection, a switchover and kill -9', async () => {
  const { pair, active, passive, url } = await start(['queueSettings={"*": {directDelivery: true}}']);
  const program = java(PROGRAMS, 'tracked', url, '3');
  await program.waitForLine('ready 1');
  expect((await pair.run('switchover', active)).code).toBe(0);
  await Promise.all([program.waitForLine('ready 2'), pair.waitUntilProtected()]);
  await kill(pair, passive);
  expect([await program.ended, program.lines.at(-1)], program.stderr).toEqual([0, 'unexpected []']);
});

for (const { count, tags } of forms(9_000, 100_000))
  test(
    `ActiveMQ's bridge hands over ${count} messages through two kills, each once and in order`,
    { tags },
    async () => {
      const { pair, active, passive, url } = await start();
      const program = java(PROGRAMS, 'bridge', url, String(count));
      for (const [third, name] of [active, passive].entries()) {
        program.writeLine('');
        await program.waitForLine(`ready ${third}`);
        await kill(pair, name);
        pair.start(name);
        await pair.waitUntilProtected();
      }
      program.writeLine('');
      expect([await program.ended, program.lines.at(-1)], program.stderr).toEqual([0, 'misplaced 0']);
      expect(await leftOn(pair, active)).toEqual([]);
    },
  );

test(
  'a running client gets the messages that it has consumed again, if a replay gives them new IDs',
  { tags: ['long'] },
  async () => {
    const { pair, active, url } = await start([ARCHIVE_SETTING]);
    const archive = await ArchiveUnderTest.start(pair);
    const program = java(PROGRAMS, 'replayed', url, '3');
    await program.waitForLine('sent');
    await expect.poll(() => leftOn(pair, active)).toEqual([]);
    await archive.waitUntilCurrent();
    const target = ['--on', active, ...pair.settings(active).flatMap((set) => ['--set', set])];
    const replay = (...more: string[]) =>
      archive.run('replay', 'orders', '--newer-than', '1h', '--yes', ...more, ...target);
    expect((await replay()).output).toContain('LS_CLI_REPLAY_IDS');
    expect(await replay('--new-ids')).toMatchObject({ code: 0 });
    expect(await program.ended, program.stderr).toBe(0);
    expect(program.lines).toEqual(['sent [0, 1, 2] with 3 IDs', 'replayed [0, 1, 2] with 3 IDs']);
    await expect.poll(() => leftOn(pair, active)).toEqual([]);
  },
);
