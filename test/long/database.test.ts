/**
 * What happens to services if their PostgreSQL is stopped, cut off, restored, or has the wrong time. Source:
 * docs/features/services.md.
 *
 * @module-tag long
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { cp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { startDatabase, type Database } from '../support/servers/database.ts';
import { freshPair } from '../support/processes/traffic.ts';
import { SwitchedNetwork } from './switched-network.ts';
import { databaseRegistry, ServiceSite } from './service-site.ts';

const SERVICES = ['scan', 'report', 'archive'];
const isRoot = process.getuid?.() === 0;
/** The default. */
const LEASE_MS = 15_000;
/** Additional time that another server waits for programs to stop. */
const REST_MS = 2_000;

const pause = (ms: number): Promise<void> => new Promise((settle) => setTimeout(settle, ms));

test('PostgreSQL is stopped for 8 s and nothing moves; for 40 s, and every service ends by its lease and runs once again afterwards', async () => {
  const database = await startDatabase();
  const site = await ServiceSite.of(
    await freshPair(),
    ['m1', 'm2', 'm3', 'm4', 'm5'],
    SERVICES,
    databaseRegistry(database),
  );
  const offFor = async (ms: number): Promise<number> => {
    const stoppedAt = Date.now();
    await database.stop();
    await pause(ms - (Date.now() - stoppedAt));
    await database.start();
    return stoppedAt;
  };
  await offFor(8_000);
  await pause(LEASE_MS + REST_MS);
  for (const service of SERVICES) expect(await site.runs(service)).toHaveLength(1);

  const stoppedAt = await offFor(40_000);
  for (const service of SERVICES) {
    const [first, second] = await site.until(`${service} again`, async () => {
      const turns = await site.runs(service);
      return turns.length > 1 ? turns : null;
    });
    // It has stopped before the database returned.
    expect(first?.to).toBeLessThan(stoppedAt + 40_000);
    expect(second?.from).toBeGreaterThan(stoppedAt + 40_000);
  }
  await pause(LEASE_MS + REST_MS);
  for (const service of SERVICES) expect(await site.runs(service)).toHaveLength(2);
  await site.expectNoOverlap();
});

test.runIf(isRoot)(
  'packets between an owner and PostgreSQL are lost: its services end, another has them, and it comes back by a new connection',
  async () => {
    const cables = await SwitchedNetwork.to(['m1', 'm2']);
    const { middle, address: host } = cables;
    const database = await startDatabase('postgres', [], { inside: middle.inside, host });
    const registry = `${databaseRegistry(database)}, heartbeat: 1000, lease: 5000`;
    const site = await ServiceSite.of(await freshPair(), ['m1', 'm2'], ['scan'], registry, cables.inside);
    const { server, token } = await site.owner('scan');
    const connections = async (): Promise<string[]> =>
      (
        await database.run(`select pid from pg_stat_activity where application_name = 'lockstep ${server}'`)
      ).map(({ pid }) => String(pid));

    const before = await connections();
    cables.cut(server);
    const next = await site.owner('scan', token);
    expect(next.server).not.toBe(server);
    // To the database, the old connection is still open.
    expect(await connections()).toEqual(expect.arrayContaining(before));
    cables.heal(server);
    await site.until('a new connection', async () =>
      (await connections()).some((pid) => !before.includes(pid)) ? true : null,
    );
    await site.until('it can be used', async () =>
      (await site.members.run(server, 'status')).output.includes('the registry (postgres) is responding')
        ? true
        : null,
    );
    expect((await site.members.run(next.server, 'service move scan')).code).toBe(0);
    expect((await site.owner('scan', next.token)).server).toBe(server);
    await site.expectNoOverlap();
  },
);

test('PostgreSQL is restored from an earlier day: whom its rows do not name ends, and each service runs once again with a token above all others', async () => {
  const database = await startDatabase();
  const saved = `${database.data}-saved`;
  const keep = { recursive: true, preserveTimestamps: true };
  const site = await ServiceSite.of(
    await freshPair(),
    ['m1', 'm2', 'm3'],
    SERVICES,
    databaseRegistry(database),
  );
  await database.stop();
  await cp(database.data, saved, keep);
  owned(saved);
  await database.start();

  // Since then, owners have died, and others have their services.
  const moving = ['scan', 'report'];
  for (const service of moving) {
    const { server, token } = await site.owner(service);
    site.members.signal(server, 'SIGKILL');
    await site.owner(service, token);
    site.members.start(server);
  }
  const before = await site.owners();

  await database.stop();
  await rm(database.data, { recursive: true });
  await cp(saved, database.data, keep);
  owned(database.data);
  const restoredAt = Date.now();
  await database.start();
  for (const service of moving) {
    const next = await site.owner(service, before.get(service)?.token);
    console.log(`${service} runs again ${next.from - restoredAt} ms after the database was restored`);
  }
  await pause(LEASE_MS + REST_MS);
  const after = await site.owners();
  for (const service of moving) {
    const since = (await site.runs(service)).filter(({ from }) => from > restoredAt);
    expect(since, site.members.lines.slice(-100).join('\n')).toHaveLength(1);
    expect(after.get(service)).toMatchObject({ token: since[0]?.token });
  }
  await site.expectNoOverlap();
});

/** Copied files belong to the user who copies, but PostgreSQL requires its own. */
function owned(directory: string): void {
  if (isRoot) execFileSync('chown', ['-R', 'nobody:nogroup', directory]);
}

const LIBRARIES = '/usr/lib';
const faketime = existsSync(LIBRARIES)
  ? readdirSync(LIBRARIES)
      .map((name) => join(LIBRARIES, name, 'faketime', 'libfaketime.so.1'))
      .find((file) => existsSync(file))
  : undefined;

test.runIf(faketime !== undefined)(
  "PostgreSQL's clock jumps an hour ahead and then back: no service moves, and an owner that is killed then is replaced",
  async () => {
    const pair = await freshPair();
    const clock = join(pair.home, 'clock');
    const isSet = async (database: Database, by: string): Promise<void> => {
      writeFileSync(clock, by);
      const wanted = by === '+0' ? 0 : 3_600;
      await pair.until(`a clock of ${by}`, async () => {
        const rows = await database.run('select extract(epoch from clock_timestamp())::float8 as now');
        return Math.abs(Number(rows[0]?.['now']) - Date.now() / 1_000 - wanted) < 60 ? true : null;
      });
    };
    writeFileSync(clock, '+0');
    execFileSync('chmod', ['755', pair.home]);
    const database = await startDatabase('postgres', [], {
      environment: [
        `LD_PRELOAD=${faketime}`,
        `FAKETIME_TIMESTAMP_FILE=${clock}`,
        'FAKETIME_NO_CACHE=1',
        'FAKETIME_DONT_FAKE_MONOTONIC=1',
      ],
    });
    const site = await ServiceSite.of(pair, ['m1', 'm2', 'm3'], SERVICES, databaseRegistry(database));
    for (const by of ['+3600', '+0']) {
      await isSet(database, by);
      await pause(2 * LEASE_MS);
      for (const service of SERVICES) expect(await site.runs(service)).toHaveLength(1);
    }
    const { server, token } = await site.owner('scan');
    site.members.signal(server, 'SIGKILL');
    const killedAt = Date.now();
    const next = await site.owner('scan', token);
    console.log(`replaced ${next.from - killedAt} ms after it was killed`);
    expect(next.server).not.toBe(server);
    await site.expectNoOverlap();
  },
);
