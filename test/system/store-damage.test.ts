/**
 * Damage in the files of real servers that needs an operator. Source: PROTOCOL.md §2 Repair, §5.
 *
 * @module-tag slow
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdir, open, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { otherServer, SERVERS, type ServerName } from '../../src/base/index.ts';
import { segmentName } from '../../src/io/journal/index.ts';
import { connect, connected } from '../support/clients/mqtt-js.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { freshPair, protectedPair } from '../support/processes/traffic.ts';

const SETTINGS = ['journal.segmentSize=1 MiB', 'journal.retain=0', 'store.checkRate=1 GiB'];
const SESSION = { clientId: 'away', clean: false };
const BLOCK = 4096;
const textsOf = (count: number, sizeOf: (n: number) => number): string[] =>
  Array.from({ length: count }, (_, n) => ''.padEnd(sizeOf(n), `<message ${n}>`));

async function publish(pair: PairUnderTest, texts: readonly string[]): Promise<void> {
  const [reader, writer] = [connect(pair, SESSION), connect(pair)];
  await Promise.all([connected(reader), connected(writer)]);
  await reader.subscribeAsync('backlog', { qos: 1 });
  await reader.endAsync();
  await Promise.all(texts.map((text) => writer.publishAsync('backlog', text, { qos: 1 })));
  await writer.endAsync();
}

/** Returns the messages as they arrive. */
function receive(pair: PairUnderTest) {
  const received = new Set<string>();
  const client = connect(pair, SESSION).on('message', (_, payload) => received.add(String(payload)));
  client.on('error', () => undefined);
  onTestFinished(() => client.endAsync(true));
  return {
    client,
    async expect(texts: readonly string[]): Promise<void> {
      await expect.poll(() => received.size).toBe(texts.length);
      expect([...received].findIndex((text, n) => text !== texts[n])).toBe(-1);
    },
  };
}

async function stop(pair: PairUnderTest, name: ServerName): Promise<void> {
  pair.server(name).kill('SIGTERM');
  await pair.server(name).ended;
}

const storeOf = async (pair: PairUnderTest, name: ServerName): Promise<string> =>
  join(pair.storePath(name), (await readFile(join(pair.storePath(name), 'current'), 'utf8')).trim());

async function change(file: string, at: number, length: number, mask: () => number): Promise<void> {
  const handle = await open(file, 'r+');
  const { buffer } = await handle.read(Buffer.alloc(length), 0, length, at);
  await handle.write(
    buffer.map((byte) => byte ^ mask()),
    0,
    length,
    at,
  );
  await handle.close();
}

/** A backup makes a checkpoint first. */
async function checkpoint(pair: PairUnderTest, name: ServerName): Promise<void> {
  for await (const _ of await pair.client(name).backup());
}

test('a server that is alone waits at a damaged message until an operator gives it up, and reports the loss', async () => {
  const { pair, active } = await protectedPair(SETTINGS);
  const texts = textsOf(20, () => 70_000);
  await publish(pair, texts);
  await stop(pair, otherServer(active));
  await pair.waitForState(active, 'STANDALONE');
  await stop(pair, active);
  const file = join(await storeOf(pair, active), 'state/data.mdb');
  await change(file, (await readFile(file)).indexOf('<message 7>'), 1, () => 1);
  pair.start(active);
  const run = async (command: string, ...more: string[]) =>
    (await pair.run(`${command} --on`, active, more)).output.replaceAll(/\s+/g, ' ');
  const reader = receive(pair);
  await reader.expect(texts.slice(0, 7));
  const backup = () => run('backup', '--output', join(pair.home, 'backup'));
  expect(await backup()).toMatch(/its store is damaged.*LS_CLI_BACKUP/);
  expect(await run('store give-up')).toMatch(/removes 1 damaged message of session "away".*LS_CLI_ASK/);
  expect(await run('store give-up', '--yes')).toContain('has given up 1 damaged message');
  await reader.expect(texts.toSpliced(7, 1));
  expect(await backup()).toContain(`from the ${active}`);
  const summary = async () => (await pair.run('status', active, ['--short'])).output;
  expect(await summary()).toContain('The pair has lost 1 damaged message');
  const events = () => readFile(join(pair.storePath(active), 'events.log'), 'utf8');
  await expect.poll(events).toMatch(/"salvage".*"missing","messages":1/);
  expect(await run('store confirm-loss')).toContain('is confirmed');
  await expect.poll(events).toMatch(/"salvage".*"decided"/);
  expect(await summary()).not.toContain('confirm-loss');
});

test(
  'export and move name the damaged messages that they leave out, and the other store is not cleared unasked',
  { tags: ['long'] },
  async () => {
    const { pair, active, passive } = await protectedPair(SETTINGS);
    const queue = (words: string, input?: string) => pair.run(`queue ${words} --on`, active, [], input);
    for (const name of ['orders', 'later']) await queue(`create ${name} --yes`);
    await queue(
      'import orders -',
      textsOf(20, () => 70_000)
        .map((body) => JSON.stringify({ body }))
        .join('\n'),
    );
    await stop(pair, passive);
    await pair.waitForState(active, 'STANDALONE');
    await stop(pair, active);
    const file = join(await storeOf(pair, active), 'state/data.mdb');
    await change(file, (await readFile(file)).indexOf('<message 7>'), 1, () => 1);
    pair.start(active);
    await pair.waitForState(active, 'STANDALONE');
    for (const words of [`export orders --file ${pair.home}/export`, 'move orders --to later --all --yes'])
      expect(await queue(words)).toMatchObject({
        code: 5,
        output: expect.stringMatching(/^(?=.*ed 19 messages)(?=.*left out damaged messages, from number 7)/s),
      });
    const before = await storeOf(pair, passive);
    expect(await pair.run('clear', passive, [], 'yes\n')).toMatchObject({
      code: 5,
      output: expect.stringContaining('has a damaged store'),
    });
    expect(await storeOf(pair, passive)).toBe(before);
  },
);

test.runIf(process.getuid?.() === 0)(
  'a full synchronisation without space names the outdated store, which one command removes',
  { tags: ['integration'] },
  async () => {
    const pair = await freshPair([...SETTINGS, 'mqtt.packetSizeMax=128 KiB']);
    const disk = pair.storePath('secondary');
    await mkdir(disk, { recursive: true });
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=280m', 'small', disk]);
    onTestFinished(() => void spawnSync('umount', ['--lazy', disk]));
    await pair.startBoth();
    const texts = textsOf(1_400, () => 100_000);
    await publish(pair, texts);
    const remove = async () =>
      (await pair.run('store remove-outdated', 'secondary', ['--on', 'secondary'])).output;
    expect(await remove()).toContain('the record names this store');
    await stop(pair, 'secondary');
    const writer = connect(pair);
    await connected(writer);
    for (const text of texts.slice(0, 30)) await writer.publishAsync('unread', text, { qos: 1 });
    await writer.endAsync();
    await checkpoint(pair, 'primary');
    const server = pair.start('secondary');
    await expect
      .poll(
        async () => (await pair.status('primary'))?.peerLacks?.find(({ need }) => need === 'copy')?.remedy,
      )
      .toContain('lockstep store remove-outdated secondary');
    expect(server.lines.join()).not.toContain('from the other server begins');
    expect(await remove()).toContain('The outdated store is removed');
    await pair.waitUntilProtected();
    pair.server('primary').kill('SIGKILL');
    await receive(pair).expect(texts);
  },
);

test('if the only journal is damaged in a claim, each check says so, and the status offers the messages behind the damage', async () => {
  const { pair, active, passive } = await protectedPair();
  await publish(pair, []);
  await stop(pair, passive);
  await pair.waitForState(active, 'STANDALONE');
  const texts = textsOf(20, () => 100);
  await publish(pair, texts);
  pair.server(active).kill('SIGKILL');
  await pair.server(active).ended;
  await change(join(await storeOf(pair, active), 'journal', segmentName(1)), BLOCK + 20, 1, () => 1);
  await Promise.all(SERVERS.map((name) => pair.start(name).line(/switched to WAITING/)));
  const { output } = await pair.run('store check --on', passive);
  expect(output).toContain(`${active}: damaged`);
  expect(output).toContain(`${passive}: whole`);

  await stop(pair, active);
  await pair.run('force-active', passive, ['--why', 'damage'], `${active} is off\n`);
  pair.start(active);
  await pair.waitUntilProtected();
  await expect
    .poll(async () => (await pair.status(passive))?.salvage)
    .toMatchObject([{ messages: 20, isExact: true }]);
  expect((await pair.run('salvage send', active, ['1', '--yes'])).output).toContain(
    '20 messages were published',
  );
  await receive(pair).expect(texts);
});
