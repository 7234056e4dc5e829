/**
 * Two sites with a line that is cut, and planned moves that fail. Source: docs/operate/second-site.md.
 *
 * @module-tag long
 */
import { existsSync } from 'node:fs';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { readPromotion } from '../../src/archive/index.ts';
import { otherServer, SERVERS } from '../../src/base/index.ts';
import { connected, Publisher, Subscriber } from '../support/clients/mqtt-js.ts';
import { freePorts } from '../support/free-ports.ts';
import { machine, type Plugged } from '../support/machines/network-namespace.ts';
import { ownMachine } from '../support/machines/own-machine.ts';
import { forward } from '../support/machines/slow-line.ts';
import { ArchiveUnderTest } from '../support/processes/archive-process.ts';
import type { PairUnderTest } from '../support/processes/pair.ts';
import { LAST_RELEASE, LAST_VERSION, releasedProgram } from '../support/processes/releases.ts';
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
import { witnessSettings, WitnessUnderTest } from '../support/processes/witness-process.ts';
import { startRestored } from '../system/stores/open.ts';

const QUEUE = 'queues.orders.from=orders/#';
const isRoot = process.getuid?.() === 0;
const refused = (text: string) => ({ code: 5, output: expect.stringContaining(text) });

/** Both servers and their witness. The test's clients reach them without the line. */
async function siteOn(there: Plugged, sets: readonly string[]): Promise<PairUnderTest> {
  const port = await freePorts(1);
  const pair = await freshPair([...witnessSettings(port), QUEUE, 'admin.host=0.0.0.0', ...sets]);
  there.run('ip', 'link', 'set', 'lo', 'up');
  for (const name of SERVERS) {
    pair.hosts[name] = { ...pair.hosts[name], command: there.inside };
    await forward(there, [pair.ports[name].mqtt, pair.ports[name].admin], onTestFinished);
  }
  await forward(there, [port], onTestFinished);
  const witness = new WitnessUnderTest(pair, port);
  witness.inside = there.inside;
  onTestFinished(() => witness.end('SIGKILL'));
  await witness.startEmpty();
  return pair;
}

async function startLoad(pair: PairUnderTest, bytes = 0) {
  const publisher = new Publisher(pair, 'shop');
  onTestFinished(() => publisher.end());
  await connected(publisher.client);
  publisher.start(1_000, bytes, 500);
  const waitForAcks = (more: number, goal = publisher.acked.size + more) =>
    pair.until('acknowledgements', async () => (publisher.acked.size >= goal ? true : null), 120_000);
  await waitForAcks(100);
  const acknowledged = (): string[] => [...publisher.acked.keys()].map((number) => `shop:${number}`);
  return { publisher, waitForAcks, acknowledged };
}

const without = (all: readonly string[], ...found: (readonly string[])[]): string[] => {
  const known = new Set(found.flat());
  return all.filter((one) => !known.has(one));
};

test.runIf(isRoot).each([
  ['its journal', ['archives.north.atStart=require'], 0],
  ['its queues, after a gap', ['journal.segmentSize=1 MiB', 'journal.retain=0'], 5_000],
])(
  'what a site has acknowledged while it was cut off is recovered from %s',
  async (_, sets, bytes) => {
    const [here, there] = [await machine(), await machine()];
    here.run('ip', 'link', 'add', 'line', 'type', 'veth', 'peer', 'name', 'line', 'netns', String(there.pid));
    for (const [index, { run }] of [here, there].entries()) {
      run('ip', 'addr', 'add', `10.79.0.${index + 1}/24`, 'dev', 'line');
      run('ip', 'link', 'set', 'line', 'up');
    }
    const [first, second] = [await siteOn(here, [...SECOND_SITE, ...sets]), await siteOn(there, [])];
    // The second site was tested when it was installed.
    await Promise.all([first.startBoth(), second.startBoth()]);
    await clearSite(second);
    const archive = new ArchiveUnderTest(first);
    await archive.writeFile();
    const access = await readFile(archive.file, 'utf8');
    await writeFile(archive.file, access.replaceAll(/(?<=^servers:.*)[\w.-]+(?=:\d)/gm, '10.79.0.1'));
    archive.inside = there.inside;
    archive.serve();
    await archive.waitUntilCurrent();

    const consumer = new Subscriber(first, 'billing');
    onTestFinished(() => consumer.end());
    await consumer.granted(1, '$queue/orders');
    const { publisher, waitForAcks, acknowledged } = await startLoad(first, bytes);
    await waitForAcks(1_000);
    await consumer.end();
    await waitForAcks(2_000);
    here.run('ip', 'link', 'set', 'line', 'down');
    const beforeCut = acknowledged();
    await waitForAcks(bytes === 0 ? 500 : 15_000);
    await Promise.all(SERVERS.map((name) => stopServer(first, name)));
    await publisher.end();
    const consumed = (consumer.received.get('shop') ?? []).map((number) => `shop:${number}`);

    const file = join(second.home, 'north.backup');
    const flags = ['--output', file, '--why', 'fire', '--confirm', 'witnessed is off'];
    const promoted = await archive.run('promote', ...flags);
    expect(promoted).toMatchObject({ code: 0, output: expect.stringContaining('Neither server responds') });
    await startRestored(second, file);
    const promotedBodies = await bodiesIn(second, 'orders');
    const estimate = Number(/about ([\d,]+) may be missing/.exec(promoted.output)?.[1].replace(',', ''));
    const lostAtCut = without(beforeCut, consumed, promotedBodies).length;
    console.log(`lost at the cut: ${lostAtCut}; estimate: ${estimate}`);
    // On a busy machine, the archive asks less often than the estimate assumes.
    expect(lostAtCut).toBeLessThanOrEqual(2 * estimate);
    expect(without(acknowledged(), consumed, promotedBodies).length).toBeGreaterThanOrEqual(500);
    expect(await archive.run('retire', ...SECOND_SERVES)).toMatchObject({ code: 0 });
    const target = ['--on', 'primary', ...second.settings('primary').flatMap((set) => ['--set', set])];
    expect(await archive.run('replay', '--lost', '--yes', ...target)).toMatchObject(
      refused('more may be missing'),
    );

    for (const name of SERVERS) first.start(name);
    here.run('ip', 'link', 'set', 'line', 'up');
    await waitUntilRetired(first);
    const status = async () => JSON.parse((await archive.run('status', '--json')).output).promotion;
    await expect.poll(status, { timeout: 60_000 }).toMatchObject({ isFinal: true, hasGap: bytes > 0 });
    if (bytes === 0)
      expect(SERVERS.flatMap((name) => first.server(name).states())).toEqual(['WAITING', 'WAITING']);
    // The archive's machine reaches the second site.
    for (const output of [/were published again/, /nothing left to publish/])
      expect(await archive.run('replay', '--lost', '--yes', ...target)).toMatchObject({
        code: 0,
        output: expect.stringMatching(output),
      });
    const recovered = await bodiesIn(second, 'orders');
    expect(without(acknowledged(), consumed, recovered)).toEqual([]);
    expect(new Set(recovered).size).toBe(recovered.length);
  },
  600_000,
);

test('a planned move survives a kill of each process, and runs once at a time', async () => {
  const { pair, active, passive } = await protectedPair([...SECOND_SITE, QUEUE]);
  const archive = await ArchiveUnderTest.start(pair);
  const { publisher, waitForAcks, acknowledged } = await startLoad(pair);
  const file = join(pair.home, 'move.backup');
  const flags = ['--planned', '--output', file, '--why', 'a test', '--confirm', 'move haprofile1'];
  const begin = async () => {
    const command = archive.spawn(['archive', 'promote', '--directory', archive.directory, ...flags]);
    await expect
      .poll(() => readPromotion(archive.directory), { interval: 5 })
      .toMatchObject({ state: 'moving' });
    return command;
  };

  // The order outlives its command, and an operator goes back.
  (await begin()).kill('SIGKILL');
  await waitUntilRetired(pair);
  expect((await archive.run('status')).output).toMatch(/^PROMOTED[^]*the move is not finished/);
  expect(await archive.run('unretire', ...SECOND_IS_OFF)).toMatchObject({ code: 0 });
  expect(await pair.waitUntilProtected()).toMatchObject({ active });
  await waitForAcks(100);
  await archive.waitUntilCurrent();

  const command = await begin();
  archive.process.kill('SIGSTOP');
  expect(await archive.run('promote', ...flags)).toMatchObject(refused('LS_ARCHIVE_PROMOTING'));
  expect(await command.ended).toBe(5);
  expect(command.lines.join('\n')).toMatch(/The move is not finished[^]*LS_ARCHIVE_NOT_RUNNING/);
  expect(existsSync(file)).toBe(false);
  await archive.end('SIGKILL');
  await Promise.all([active, passive].map((name) => stopServer(pair, name)));
  await publisher.end();
  for (const name of SERVERS) pair.start(name);
  await archive.serve().line(/Connected to/);
  await expect.poll(async () => (await archive.run('status')).output).toMatch(/is retired/);
  expect(await archive.run('promote', ...flags)).toMatchObject({ code: 0 });
  const second = await freshPair([QUEUE]);
  await startRestored(second, file);
  expect(without(acknowledged(), await bodiesIn(second, 'orders'))).toEqual([]);
}, 600_000);

test.each(['killed', 'frozen'])(
  'a move has the last entries of an active server that is %s after its standby was retired',
  async (fault) => {
    const { pair, active, passive } = await protectedPair([...SECOND_SITE, QUEUE]);
    const archive = await ArchiveUnderTest.start(pair);
    const { publisher, acknowledged } = await startLoad(pair);
    const file = join(pair.home, 'move.backup');
    const flags = ['--planned', '--output', file, '--why', 'a test', '--confirm', 'move haprofile1'];
    const moved = archive.run('promote', ...flags);
    await pair.server(passive).line(/LS_PAIR_RETIRED/);
    pair.server(active).kill(fault === 'killed' ? 'SIGKILL' : 'SIGSTOP');
    await expect
      .poll(async () => (await archive.run('status')).output)
      .toContain('does not answer the archive');
    if (fault === 'killed') pair.start(active);
    else pair.server(active).kill('SIGCONT');
    expect(await moved).toMatchObject({ code: 0 });
    await publisher.end();
    const second = await freshPair([QUEUE]);
    await startRestored(second, file);
    expect(without(acknowledged(), await bodiesIn(second, 'orders'))).toEqual([]);
  },
  600_000,
);

test('a server that the archive cannot reach is retired by the other one', async () => {
  const { pair, active } = await protectedPair(SECOND_SITE);
  const archive = await ArchiveUnderTest.start(pair);
  await archive.end('SIGTERM');
  const file = join(pair.home, 'north.backup');
  const flags = ['--output', file, '--why', 'fire', '--confirm', 'haprofile1 is off'];
  expect(await archive.run('promote', ...flags)).toMatchObject(refused('LS_ARCHIVE_RESPONDS'));
  expect(await archive.run('promote', ...flags, '--anyway')).toMatchObject({ code: 0 });
  const written = await readFile(file);
  expect((await archive.run('promote', ...flags)).output).toContain('the same backup again');
  expect((await readFile(file)).equals(written)).toBe(true);
  expect(await archive.run('retire', ...SECOND_SERVES)).toMatchObject({ code: 6 });
  const closed = String(await freePorts(1));
  const access = await readFile(archive.file, 'utf8');
  await writeFile(archive.file, access.replace(`:${pair.ports[otherServer(active)].admin}`, `:${closed}`));
  archive.serve();
  await waitUntilRetired(pair);
  expect(pair.server(otherServer(active)).states().slice(-2)).toEqual(['PASSIVE', 'WAITING']);
}, 600_000);

test.runIf(isRoot)(
  'a move starts only with space for its file, and a server that cannot store its marker says so',
  async () => {
    const { pair, passive } = await protectedPair(SECOND_SITE);
    const archive = await ArchiveUnderTest.start(pair);
    const { inside, sh } = await ownMachine(await freshPair());
    const small = join(pair.home, 'small');
    await sh(
      `mkdir ${small}; mount -t tmpfs -o size=64k small ${small}; head -c 64k /dev/zero >${small}/full`,
    );
    archive.inside = inside;
    const move = (file: string) =>
      archive.run(
        'promote',
        '--planned',
        '--output',
        file,
        '--why',
        'a test',
        '--confirm',
        'move haprofile1',
      );
    expect(await move(join(small, 'move.backup'))).toMatchObject(refused('LS_ARCHIVE_FULL'));
    expect(await move(join(small, 'missing/move.backup'))).toMatchObject(refused('LS_CLI_FILE'));
    expect(await readPromotion(archive.directory)).toBeNull();

    const marker = join(pair.storePath(passive), 'retired.json');
    await mkdir(marker);
    const file = join(pair.home, 'move.backup');
    expect(await move(file)).toMatchObject(refused("can't write to"));
    expect((await readdir(pair.home)).filter((name) => name.includes('.new'))).toEqual([]);
    await rm(marker, { recursive: true });
    await expect.poll(async () => (await archive.run('status')).output).toMatch(/(is retired[^]*){2}/);
    expect(await move(file)).toMatchObject({ code: 0 });
  },
  600_000,
);

test('a pair with the last release is not retired until that server is stopped', async ({ skip }) => {
  const main = (await releasedProgram(LAST_RELEASE)) ?? skip();
  const pair = await freshPair();
  pair.hosts.secondary = { ...pair.hosts.secondary, main };
  pair.serverSettings.primary.push(...SECOND_SITE);
  expect(await pair.startBoth()).toMatchObject({ active: 'primary' });
  const archive = await ArchiveUnderTest.start(pair);
  const promote = (...more: string[]) =>
    archive.run('promote', '--output', join(pair.home, 'north.backup'), '--why', 'a test', ...more);
  const why = `the secondary runs release ${LAST_VERSION}, which can't be retired`;
  expect(await promote('--planned', '--rehearse')).toMatchObject(refused(why));
  expect(await promote('--anyway', '--confirm', 'haprofile1 is off')).toMatchObject({ code: 0 });
  expect(await archive.run('retire', ...SECOND_SERVES)).toMatchObject(refused(why));
  expect(await pair.waitUntilProtected()).toMatchObject({ active: 'primary' });
  await stopServer(pair, 'secondary');
  await waitUntilRetired(pair, ['primary']);
}, 600_000);
