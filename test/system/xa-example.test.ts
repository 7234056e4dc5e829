/**
 * Two copies of examples/xa book orders while the servers, the programs and PostgreSQL are killed. Source: docs/clients/xa.md.
 *
 * @module-tag integration
 */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFailed, test } from 'vitest';
import { SERVERS } from '../../src/base/index.ts';
import { projectDirectory } from '../../src/profile/index.ts';
import { SimRandom } from '../../src/verify/simulator/time/sim-random.ts';
import { XaClient, xidOf } from '../support/clients/xa-client.ts';
import { forms } from '../support/forms.ts';
import { ClientProcess } from '../support/processes/client-process.ts';
import { scratchDirectory } from '../support/scratch-directory.ts';
import { startDatabase } from '../support/servers/database.ts';
import { scaledTimeout } from '../support/timeout-scale.ts';
import { Site } from './limits/site.ts';

const EXAMPLE = join(projectDirectory, 'examples/xa');
const JVM = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC'];
/** As in a pair from `lockstep init`, every client must log in. */
const LOGIN = { userName: 'shop', password: 'only-for-this-test' };
/** The most orders for one round of faults. */
const PORTION_MAX = 200;
/** Each look at the database starts a process there. */
const POLL = { interval: 500, timeout: scaledTimeout(180_000) };
const FAULTS = ['server', 'program', 'database', 'switchover'] as const;

async function start() {
  const directory = await scratchDirectory('xa-example');
  const options = `@${join(EXAMPLE, 'debian.args')}`;
  const jars = readFileSync(options.slice(1), 'utf8').match(/\/usr\S+\.jar/g) ?? [];
  const path = ['-cp', [directory, ...jars].join(':')];
  const flags = [...JVM.map((flag) => `-J${flag}`), '-proc:none', '-d', directory];
  const [site, database] = await Promise.all([
    Site.start(['access.anonymous=deny']),
    startDatabase('postgres', ['-c', 'max_prepared_transactions=20']),
    promisify(execFile)('javac', [...flags, ...path, join(EXAMPLE, 'Orders.java')]),
  ]);
  await database.run('create table orders (item text)');
  await site.pair.run('user add', site.active, [LOGIN.userName, '--password-stdin'], LOGIN.password);
  const servers = SERVERS.map((name) => `tcp://127.0.0.1:${site.port('openwire', name)}`);
  const urls = [
    `failover:(${servers.join()})?maxReconnectDelay=200&startupMaxReconnectAttempts=10`,
    `jdbc:postgresql://${new URL(database.url).host}/postgres?user=lockstep`,
  ];
  const all: ClientProcess[] = [];
  onTestFailed(() => console.log(all.map(({ stderr }) => stderr.replace(/^\t.*\n/gm, '')).join('---\n')));
  const launch = async (n: number): Promise<ClientProcess> => {
    const program = new ClientProcess([
      ...['env', `PAIR_USER=${LOGIN.userName}`, `PAIR_PASSWORD=${LOGIN.password}`, 'java'],
      ...JVM,
      options,
      ...path,
      'Orders',
      `shop-${n}`,
      directory,
      ...urls,
    ]);
    all.push(program);
    await program.waitForLine('waiting for orders');
    return program;
  };
  const countOf = async (rows: string): Promise<number> =>
    Number((await database.run(`select count(*) from ${rows}`))[0]?.['count']);
  return { site, database, launch, countOf };
}

/** Returns the texts that are missing, and those that are there too often. */
function mismatches(found: readonly unknown[], expected: readonly string[]) {
  const missing = new Set<unknown>(expected);
  const extra = found.filter((text) => !missing.delete(text));
  return { missing: [...missing], extra };
}

for (const { count, tags } of forms(200, 10_000))
  test(`each of ${count} orders gets one row and one reply, and no branch stays`, { tags }, async () => {
    const { site, database, launch, countOf } = await start();
    const random = new SimRandom(count);
    const orders = Array.from({ length: count }, (_, n) => `order ${n}`);
    const programs = await Promise.all([0, 1].map(launch));
    const totals = { server: 0, program: 0, database: 0, switchover: 0, leftPrepared: 0 };
    const branches = async () => (await site.api.get('/transactions', {})).branches;
    const size = Math.min(count / FAULTS.length, PORTION_MAX);

    for (let round = 0; round * size < count; round += 1) {
      const first = FAULTS[round % FAULTS.length];
      const faults = new Set([first, ...FAULTS.filter(() => random.chance(0.25))]);
      if (faults.has('server')) faults.delete(first === 'switchover' ? 'server' : 'switchover');
      // If the database fails while Bitronix 2.1.4 recovers a branch, that logs its commit as done, and rolls it back later.
      if (faults.has('database')) await expect.poll(() => countOf('orders'), POLL).toBe(round * size);
      const sender = await XaClient.real(site.port('openwire'), LOGIN);
      const xid = xidOf(`portion ${round}`);
      const portion = orders.slice(round * size, (round + 1) * size);
      await sender.work(xid, { sends: portion.map((order) => ['orders', order]) });
      expect(await sender.ask(xid, 'commit')).toBe('ok');
      sender.close();
      await site.pair.waitForEntries(site.active, 2 + random.below(size / 2));

      const victim = random.below(programs.length);
      if (faults.has('program')) programs[victim].kill();
      await Promise.all([
        faults.has('database') && database.kill().then(database.start),
        faults.has('server') && site.failOver(),
        faults.has('switchover') && site.api.post('/switchover', { why: 'a test' }).then(() => site.start()),
      ]);
      if (faults.has('program')) {
        const name = Buffer.from(`shop-${victim}`).toString('hex');
        totals.leftPrepared += (await branches()).filter(({ xid }) => xid.includes(name)).length;
        programs[victim] = await launch(victim);
      }
      for (const fault of faults) totals[fault] += 1;
    }

    const left = async () => [
      await site.lengthOf('orders'),
      await branches(),
      await countOf('pg_prepared_xacts'),
    ];
    await expect.poll(left, POLL).toEqual([0, [], 0]);
    console.log(`faults: ${JSON.stringify(totals)}`);
    const reader = await XaClient.real(site.port('openwire'), LOGIN);
    await reader.consume('replies', await site.lengthOf('replies'), 2 * count);
    const rows = await database.run('select item from orders');
    const none = { missing: [], extra: [] };
    expect({
      rows: mismatches(
        rows.map(({ item }) => item),
        orders,
      ),
      replies: mismatches(
        reader.texts,
        orders.map((order) => `booked ${order}`),
      ),
    }).toEqual({ rows: none, replies: none });
  });
