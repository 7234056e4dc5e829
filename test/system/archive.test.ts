/**
 * An archive follows real servers, and restores any moment. Source: docs/operate/archive.md.
 *
 * @module-tag integration
 */
import { execFile, spawn } from 'node:child_process';
import { readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { connectAsync } from 'mqtt';
import { expect, onTestFinished, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { AdminClient } from '../../src/admin/index.ts';
import { readProgress, readTimelines, sizeOf } from '../../src/archive/index.ts';
import { otherServer, SERVERS, zonedText, type ServerName } from '../../src/base/index.ts';
import { ARCHIVE_SETTING, ArchiveUnderTest } from '../support/processes/archive-process.ts';
import { ServerUnderTest, type PairUnderTest } from '../support/processes/pair.ts';
import { LAST_RELEASE, releasedProgram } from '../support/processes/releases.ts';
import { freshPair, protectedPair, Traffic } from '../support/processes/traffic.ts';
import { expectEqualStores, startRestored } from './stores/open.ts';

const MAIN = new URL('../../dist/cli/main.js', import.meta.url).pathname;
const QUEUE = 'queues.orders.from=orders';
const SHORT_JOURNAL = ['journal.segmentSize=1 MiB', 'journal.retain=0'];

async function send(pair: PairUnderTest, topic: string, count: number, bytes = 20): Promise<void> {
  const { active } = await pair.waitUntilProtected();
  const client = await connectAsync(`mqtt://127.0.0.1:${pair.ports[active].mqtt}`);
  for (let n = 0; n < count; n += 1)
    await client.publishAsync(topic, Buffer.alloc(bytes), { qos: 1, retain: topic !== 'orders' });
  await client.endAsync();
}

async function ordersOn(pair: PairUnderTest, name: ServerName): Promise<number | undefined> {
  const { queues } = await pair.client(name).get('/declared-queues');
  return queues.find((queue) => queue.name === 'orders')?.messages;
}

async function causesOn(pair: PairUnderTest): Promise<string[]> {
  const { active } = await pair.waitUntilProtected();
  const { problems } = await pair.client(active).get('/problems');
  return problems.filter(({ area }) => area === 'archive').flatMap(({ causes }) => causes);
}

test('follows through takeovers and its own kills, within its size, and each base backup equals the last one with its entries', async () => {
  const { pair } = await protectedPair([ARCHIVE_SETTING, QUEUE]);
  const flags = ['--size-max', '2MiB'];
  const archive = await ArchiveUnderTest.start(pair, ...flags);
  const traffic = await Traffic.start(pair, 200);
  expect(await archive.run('serve', archive.file)).toMatchObject({ code: 4 });
  for (const fault of ['kill', 'switchover', 'standby'] as const) {
    const { active, passive } = await pair.waitUntilProtected();
    const bulk = send(pair, 'bulk', 16, 50_000);
    await archive.end('SIGKILL');
    archive.serve(...flags);
    await bulk;
    if (fault === 'switchover') expect((await pair.run('switchover', active)).code).toBe(0);
    else {
      const victim = fault === 'kill' ? active : passive;
      pair.server(victim).kill('SIGKILL');
      await pair.waitForState(otherServer(victim), 'STANDALONE');
      await archive.waitUntilCurrent();
      pair.start(victim);
    }
    await archive.process.line(/Took a base backup/);
    await traffic.waitForAcks();
  }
  await traffic.expectNothingLost();
  await archive.waitUntilCurrent();
  await expect.poll(async () => sizeOf(await readTimelines(archive.directory))).toBeLessThan(2 * 1024 * 1024);
  await expect.poll(() => causesOn(pair)).toEqual(['archiveShortened']);
  const { timelines, failedChecks } = JSON.parse((await archive.run('status', '--json')).output);
  expect([timelines.length, failedChecks]).toEqual([1, []]);
  expect(await archive.end('SIGTERM')).toBe(0);
  expect(await archive.run('verify')).toMatchObject({
    code: 0,
    output: expect.stringMatching(/passed[^]*passed/),
  });
  expect(await archive.run('status')).toMatchObject({
    code: 6,
    output: expect.stringMatching(/^NOT RUNNING/),
  });
  const names = await readdir(archive.directory, { recursive: true });
  for (const name of names.filter((one) => !one.includes('.new')))
    expect((await stat(join(archive.directory, name))).mode & 0o077, name).toBe(0);
  const { key } = parse(await readFile(archive.file, 'utf8'));
  expect(pair.transcript()).not.toContain(key);
  expect(archive.transcript()).not.toContain(key);
}, 300_000);

test('restores the moment before a purge, and starts a new timeline when the pair continues from there', async () => {
  const { pair, active } = await protectedPair([ARCHIVE_SETTING, QUEUE]);
  const archive = await ArchiveUnderTest.start(pair);
  await send(pair, 'orders', 30);
  const beforePurge = Date.now() + 1;
  expect((await pair.run('queue purge orders --yes --on', active)).code).toBe(0);
  await send(pair, 'orders', 7);
  await archive.waitUntilCurrent();
  const file = join(pair.home, 'before.backup');
  const backup = (before: number) => archive.run('backup', '--before', zonedText(before), '--output', file);
  for (const outside of [beforePurge - 3_600_000, Date.now() + 3_600_000])
    expect(await backup(outside)).toMatchObject({
      code: 5,
      output: expect.stringContaining('nearest possible'),
    });
  expect(await backup(beforePurge)).toMatchObject({ code: 0 });

  for (const name of SERVERS) pair.server(name).kill('SIGKILL');
  await Promise.all(SERVERS.map((name) => pair.server(name).ended));
  await startRestored(pair, file);
  expect(await ordersOn(pair, 'primary')).toBe(30);
  await archive.process.line(/LS_ARCHIVE_GAP/);
  await expect.poll(() => causesOn(pair)).toEqual(['archiveGap']);

  // The history that the pair has left can still be restored, here to other machines.
  expect(await archive.run('backup', '--timeline', '1', '--output', file)).toMatchObject({ code: 0 });
  const other = await freshPair([QUEUE]);
  await startRestored(other, file);
  expect(await ordersOn(other, 'primary')).toBe(7);
}, 300_000);

test(
  'a running archive that loses its newest entries reports that, and takes a base backup at once',
  { tags: ['long'] },
  async () => {
    const { pair } = await protectedPair([ARCHIVE_SETTING, QUEUE]);
    const archive = await ArchiveUnderTest.start(pair);
    await archive.process.line(/test of a restore.*passed/);
    await send(pair, 'orders', 1);
    await archive.waitUntilCurrent();
    for (const { path } of (await readTimelines(archive.directory))[0].segments) await rm(path);
    await send(pair, 'orders', 1);
    await archive.process.line(/Took a base backup/);
    await expect.poll(() => causesOn(pair)).toEqual(['archiveCheckFailed']);
    expect(await archive.run('status')).toMatchObject({
      code: 12,
      output: expect.stringMatching(/failed.*is damaged/),
    });
    expect(await archive.run('backup', '--output', join(pair.home, 'all.backup'))).toMatchObject({ code: 0 });
  },
);

test(
  'a frozen archive holds nothing back, and then has a gap; another pair stops it',
  { tags: ['long'] },
  async () => {
    const { pair } = await protectedPair([ARCHIVE_SETTING, ...SHORT_JOURNAL]);
    const archive = await ArchiveUnderTest.start(pair);
    const [{ segments }] = await readTimelines(archive.directory);
    archive.process.kill('SIGSTOP');
    const { key } = parse(await readFile(archive.file, 'utf8'));
    const clientOf = (name: ServerName) =>
      new AdminClient({ host: '127.0.0.1', port: pair.ports[name].admin, secret: key, archive: 'north' });
    const report = { entry: 0, lagMs: 0, coversFrom: null, bytes: 0, stopped: null };
    const firstSeqOn = async (name: ServerName): Promise<number> =>
      (
        await pair
          .client(name)
          .post('/archive', { ...report, lastGap: null, lastCheck: null, shortenedAt: null })
      ).journal.firstSeq;
    // More than the sockets hold.
    await send(pair, 'bulk', 200, 200_000);
    const { stamp } = await pair.status('primary');
    await pair.until('both journals have dropped those entries', async () => {
      await send(pair, 'bulk', 20, 200_000);
      return Math.min(...(await Promise.all(SERVERS.map(firstSeqOn)))) > stamp.seq ? true : null;
    });
    archive.process.kill('SIGCONT');
    await archive.process.line(/LS_ARCHIVE_GAP.*no longer had|no longer had.*LS_ARCHIVE_GAP/);
    await archive.waitUntilCurrent();
    const timelines = await readTimelines(archive.directory);
    expect([timelines.length, timelines[0].segments[0].path]).toEqual([2, segments[0].path]);
    const { from, to } = timelines[1].facts.gap;
    const inGap = ['--before', zonedText((from + to) / 2), '--output', join(pair.home, 'gap.backup')];
    expect((await archive.run('backup', ...inGap)).output).toContain(`, or ${zonedText(to)}`);

    await expect(clientOf('primary').status()).rejects.toMatchObject({ code: 'LS_ADMIN_ROLE' });
    await expect(clientOf('primary').post('/stop', { why: 'a test' })).rejects.toMatchObject({
      code: 'LS_ADMIN_ROLE',
    });

    await archive.end('SIGTERM');
    await pair.end();
    const { pair: other } = await protectedPair([ARCHIVE_SETTING]);
    const second = await ArchiveUnderTest.start(other);
    await second.end('SIGTERM');
    second.directory = archive.directory;
    const { servers, heardAt } = await readProgress(archive.directory);
    await second.serve().line(/LS_ARCHIVE_OTHER_PAIR/);
    await expect.poll(() => causesOn(other)).toContain('archiveStopped');
    expect(await readTimelines(archive.directory)).toHaveLength(2);
    await expect
      .poll(() => readProgress(archive.directory))
      .toMatchObject({ servers, heardAt, stopped: expect.stringContaining('another pair') });
  },
);

test(
  'the archive of a temporary pair stays connected through a new pair.secret, and ends with its entry in the profile',
  { tags: ['long'] },
  async () => {
    const child = spawn(process.execPath, [MAIN, 'pair', '--temporary', '--archive', '--verbose']);
    const pair = new ServerUnderTest('primary', child);
    onTestFinished(async () => {
      pair.kill('SIGTERM');
      await pair.ended;
    });
    const { profile, archive } = JSON.parse(await pair.line(/^\{"urls"/));
    const env = {
      ...process.env,
      LOCKSTEP_PROFILE: profile,
      LOCKSTEP_HOME: profile,
      LOCKSTEP_ARCHIVE_DIRECTORY: archive,
    };
    const run = async (line: string) =>
      (await promisify(execFile)(process.execPath, [MAIN, ...line.split(' ')], { env })).stdout;
    const completeAt = async (): Promise<number> => (await readTimelines(archive))[0].facts.complete.at;

    await run('apply --on primary --yes --new-secret');
    await run('pub state on --retain --qos 1');
    await expect.poll(completeAt).toBeGreaterThan(Date.now());
    expect(pair.lines.join('\n')).not.toContain('does not accept');
    expect(await run(`archive backup --output ${profile}/all.backup`)).toContain('of timeline 1, from');

    const file = join(profile, 'primary/peer.yaml');
    const { archives, ...rest } = parse(await readFile(file, 'utf8'));
    expect(await run('profiles show primary')).not.toContain(archives.local.secret);
    await writeFile(file, stringify(rest));
    await run('apply --on primary --yes');
    await pair.line(/does not accept this archive's key/);
  },
);

test('a standby with the last release applies entries with a trail to the same state', async ({ skip }) => {
  const main = (await releasedProgram(LAST_RELEASE)) ?? skip();
  const pair = await freshPair([QUEUE]);
  pair.hosts.secondary = { ...pair.hosts.secondary, main };
  pair.serverSettings.primary.push(ARCHIVE_SETTING);
  expect(await pair.startBoth()).toMatchObject({ active: 'primary' });
  const archive = await ArchiveUnderTest.start(pair);
  await send(pair, 'orders', 5);
  await archive.waitUntilCurrent();
  const backup = await archive.run('backup', '--output', join(pair.home, 'all.backup'));
  expect(backup.output).toContain('of timeline 1, from');
  const reader = await connectAsync(`mqtt://127.0.0.1:${pair.ports.primary.mqtt}`, { clientId: 'reader' });
  await reader.subscribeAsync('$queue/orders', { qos: 1 });
  await expect.poll(() => ordersOn(pair, 'primary')).toBe(0);
  await reader.endAsync();
  await send(pair, 'orders', 5);
  await archive.waitUntilCurrent();
  expect((await archive.run('trace', '--newer-than', '1h')).output).toContain('acknowledged by "reader"');
  await expectEqualStores(pair, (broker) => expect(broker.queue('orders').messages.length).toBe(5));
});
