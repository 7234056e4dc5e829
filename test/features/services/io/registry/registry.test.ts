/**
 * Services on one of many servers, with real PostgreSQL and MariaDB, and requirements for every registry.
 * Source: features/services/ports/registry.ts, docs/features/services.md.
 *
 * @module-tag integration
 */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import type { ResponseOf } from '../../../../../src/cli/target-options.ts';
import { DatabaseRegistry } from '../../../../../src/features/services/io/registry/index.ts';
import { mariadb } from '../../../../../src/features/services/io/registry/mariadb.ts';
import { postgres } from '../../../../../src/features/services/io/registry/postgres.ts';
import type { RegistryRow } from '../../../../../src/features/services/core/index.ts';
import type { RpcHandler } from '../../../../../src/ports/index.ts';
import type { ServiceRegistry } from '../../../../../src/features/services/ports/index.ts';
import { MemberRegistry } from '../../../../../src/features/services/server/member/member-registry.ts';
import {
  memberId,
  nameOfOwner,
  PairRegistry,
  type RegistryRequest,
} from '../../../../../src/features/services/runtime/index.ts';
import { RegisteredServices } from '../../../../../src/features/services/runtime/registered-services.ts';
import { SystemClock } from '../../../../../src/io/system/index.ts';
import { scaledTimeout } from '../../../../support/timeout-scale.ts';
import { freePort } from '../../../../support/free-ports.ts';
import {
  DATABASE_KINDS,
  startDatabase,
  type Database,
  type DatabaseKind,
} from '../../../../support/servers/database.ts';
import { TestAuthority } from '../../../../support/test-authority.ts';
import { TcpRelay } from '../../../../io/net/tcp-relay.ts';

const HEARTBEAT_MS = 450;
const LEASE_MS = 3_000;
const SERVICES = ['scan', 'report', 'archive'] as const;

type Turn = { service: string; owner: string; token: number };

/**
 * Members whose programs run as long as their wardens allow: until the lease expires, even if nobody renews
 * it.
 */
class Members {
  readonly turns: Turn[] = [];
  readonly overlaps: string[] = [];
  readonly complaints: string[] = [];
  readonly running = new Map<string, Turn>();
  readonly #members = new Map<string, { registered: RegisteredServices; isDead: boolean }>();
  readonly #database: Database;

  constructor(database: Database) {
    this.#database = database;
    const timer = setInterval(() => this.#look(), 5);
    onTestFinished(() => clearInterval(timer));
  }

  /** `url`: its connection to the database. */
  start(name: string, url = this.#database.url): void {
    const registered = new RegisteredServices({
      me: name,
      services: () => SERVICES,
      registry: registryOf({ ...this.#database, url }, name),
      heartbeatMs: HEARTBEAT_MS,
      leaseMs: LEASE_MS,
      now: () => performance.now(),
      clock: new SystemClock(),
      wants: () => true,
      runs: (service) => this.running.get(service)?.owner === name,
      changed: () => undefined,
      onAvailability: (why) => void this.complaints.push(`${name}: ${why}`),
    });
    registered.start();
    this.#members.set(name, { registered, isDead: false });
    onTestFinished(() => registered.close());
  }

  /** It no longer renews anything, but its programs run until the lease expires. */
  async freeze(name: string): Promise<void> {
    await this.#members.get(name)?.registered.close();
  }

  async until(what: string, isSo: () => boolean): Promise<void> {
    const end = performance.now() + scaledTimeout(20_000);
    while (!isSo()) {
      if (performance.now() > end)
        throw new Error(`not in time: ${what}; ${this.owners.join(', ')}; ${this.complaints.join('; ')}`);
      await new Promise((again) => setTimeout(again, 10));
    }
  }

  /** Never two at the same time, and each with a higher token than the one before. */
  checkTurns(): void {
    expect(this.overlaps).toEqual([]);
    for (const service of SERVICES) {
      const tokens = this.turns.filter((turn) => turn.service === service).map(({ token }) => token);
      expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
    }
  }

  /** Each has every service, or has read who has it. */
  get allKnow(): boolean {
    return [...this.#members.values()].every(({ registered }) =>
      SERVICES.every((service) => (registered.token(service) ?? registered.owner(service)) !== null),
    );
  }

  get owners(): (string | undefined)[] {
    return SERVICES.map((service) => this.running.get(service)?.owner);
  }

  #look(): void {
    for (const service of SERVICES)
      for (const [owner, { registered }] of this.#members) {
        const token = registered.token(service);
        const now = this.running.get(service);
        if (token === null && now?.owner === owner) this.running.delete(service);
        if (token === null || (now?.owner === owner && now.token === token)) continue;
        if (now !== undefined && now.owner !== owner)
          this.overlaps.push(`${service}: ${now.owner} and ${owner}`);
        const turn = { service, owner, token };
        this.running.set(service, turn);
        this.turns.push(turn);
      }
  }
}

const registryOf = (
  {
    kind,
    url,
    passwordFile = '',
    caFile = '',
  }: Pick<Database, 'kind' | 'url'> & Readonly<{ passwordFile?: string; caFile?: string }>,
  name: string,
  run = name,
  leaseMs = LEASE_MS,
): DatabaseRegistry =>
  new DatabaseRegistry({
    kind,
    url,
    passwordFile,
    caFile,
    name,
    run,
    location: { host: '127.0.0.1', port: 8301, pair: 'test' },
    heartbeatMs: 3_000,
    leaseMs,
  });

/** With one database of each kind at the same time, because the tests mostly wait. */
const overEach = async (isTrueOf: (database: Database) => Promise<void>): Promise<void> => {
  // Creating a database blocks this process.
  const databases = await Promise.all(DATABASE_KINDS.map((kind) => startDatabase(kind)));
  // Remove nothing while the other one is still running.
  const ended = await Promise.allSettled(databases.map(isTrueOf));
  for (const [place, one] of ended.entries())
    if (one.status === 'rejected') throw new Error(`over ${DATABASE_KINDS[place]}`, { cause: one.reason });
};

test(
  'each service runs on exactly one of five servers: through frozen owners, a silent database and one that is restored',
  { tags: ['long'] },
  () =>
    overEach(async (database) => {
      const members = new Members(database);
      for (const name of ['a', 'b', 'c', 'd', 'e']) members.start(name);
      await members.until('all run', () => members.running.size === SERVICES.length);

      // The first member keeps it. Then the owner of the first service freezes.
      const [owner = '', ...others] = members.owners;
      await members.freeze(owner);
      await members.until(
        'another owner',
        () => members.running.size === SERVICES.length && !members.owners.includes(owner),
      );
      expect(members.owners.slice(1)).toEqual(
        others.map((one) => (one === owner ? expect.any(String) : one)),
      );

      // If this lasts less than a lease, nothing moves.
      const before = members.owners;
      database.freeze();
      await new Promise((settle) => setTimeout(settle, LEASE_MS / 3));
      database.thaw();
      await new Promise((settle) => setTimeout(settle, LEASE_MS));
      expect(members.owners).toEqual(before);

      // If it lasts longer, all of them stop, because each could be the only one that is cut off. Then each
      // runs once again.
      database.freeze();
      await members.until('none runs', () => members.running.size === 0);
      database.thaw();
      await members.until('all run again', () => members.running.size === SERVICES.length);

      // A database from yesterday does not know today's owners and tokens.
      await database.run(
        'update service_status set token = 5, beats = 1, server_registry_id = null, lease_until = null',
      );
      const turns = members.turns.length;
      await members.until(
        'all were taken anew',
        () => members.turns.length >= turns + SERVICES.length && members.running.size === SERVICES.length,
      );

      members.checkTurns();
      const rows = await database.run('select name, is_active from server_registry order by name');
      expect(rows).toMatchObject([...'abcde'].map((name) => ({ name, is_active: name === owner ? 0 : 1 })));
    }),
);

test(
  'what an owner sends is lost, and its connection seems to stand: another takes what it had, and it comes back by a new connection',
  { tags: ['long'] },
  async () => {
    const database = await startDatabase();
    const { url } = database;
    const members = new Members(database);
    const relay = await TcpRelay.open(await freePort(), Number(new URL(url).port), () => undefined);
    onTestFinished(() => relay.close());
    members.start('a', url.replace(/:\d+\//, `:${relay.port}/`));
    await members.until('all run', () => members.running.size === SERVICES.length);
    members.start('b');
    relay.passes = false;
    relay.mute();
    await members.until('the other owner', () => members.owners.every((owner) => owner === 'b'));
    relay.passes = true;
    await members.until('an answer', () => members.complaints.at(-1) === 'a: null');
    members.checkTurns();
  },
);

/** Changes the database's clock for all later requests. */
const JUMPS: Readonly<
  Record<DatabaseKind, (database: Database) => Promise<(hours: number) => Promise<void>>>
> = {
  postgres: async (database) => {
    // All requests for the time get the result of this function.
    await database.run(`create table jumped (by interval); insert into jumped values ('0');
      create function public.clock_timestamp() returns timestamptz language sql volatile
        as 'select pg_catalog.clock_timestamp() + by from public.jumped';
      alter database postgres set search_path = public, pg_catalog`);
    return async (hours) => {
      await database.run(`update jumped set by = '${hours} hours'`);
      const rows = await database.run(
        `select abs(extract(epoch from clock_timestamp() - pg_catalog.clock_timestamp())) > 3500 as jumped`,
      );
      expect(rows).toEqual([{ jumped: true }]);
    };
  },
  // Its clock can't be replaced. If the clock jumps ahead, all earlier times are further in the past. So the
  // test changes those times instead.
  mariadb: async (database) => {
    let by = 0;
    return async (hours) => {
      const back = `interval ${hours - by} hour`;
      by = hours;
      await database.run(`update service_status set lease_until = lease_until - ${back};
        update server_registry set beat_at = beat_at - ${back}`);
    };
  },
};

test(
  'the clock of the database jumps an hour ahead, then two back: nothing moves, and an owner that dies then is replaced in time',
  { tags: ['long'] },
  () =>
    overEach(async (database) => {
      const jump = await JUMPS[database.kind](database);
      const members = new Members(database);
      for (const name of ['a', 'b', 'c']) members.start(name);
      await members.until('all run', () => members.running.size === SERVICES.length);
      const { turns, owners } = members;
      const count = turns.length;
      for (const hours of [1, -1]) {
        await jump(hours);
        await new Promise((settle) => setTimeout(settle, LEASE_MS * 2));
        expect([members.owners, turns.length]).toEqual([owners, count]);
      }

      const [owner = ''] = owners;
      await members.freeze(owner);
      await members.until(
        'another owner',
        () => members.running.size === SERVICES.length && !members.owners.includes(owner),
      );
      members.checkTurns();
    }),
);

type Opened = (name: string, run?: string) => ServiceRegistry;

/** The pair as members see it: they can ask either server, and one of them writes. */
function overPair(): Opened {
  const state = new Map<string, string>();
  const clock = new SystemClock();
  const answerers: RpcHandler[] = [];
  const [serving, other] = ['primary', 'secondary'].map(
    (me) =>
      new PairRegistry({
        me,
        clock,
        timeoutMs: 3_000,
        term: () => (me === 'primary' ? 7 : null),
        metadata: {
          read: (name) => state.get(name) ?? null,
          write: (name, text, _, done) =>
            setImmediate(() => {
              state.set(name, text);
              done();
            }),
        },
        rpc: {
          handle: (_, answerer) => void answerers.push(answerer),
          request: async (_, question) => ({ kind: 'answered', value: await answerers[0]?.(question) }),
          fetch: () => Promise.reject(new Error('not here')),
        },
      }),
  ) as [PairRegistry, PairRegistry];
  // A server that is not responding is treated like one that is off.
  const asked = (registry: PairRegistry) => ({
    post: async (_: string, question: RegistryRequest): Promise<ResponseOf<'POST /registry'>> => ({
      kind: 'done',
      ...(await registry.request(question)),
      words: {},
    }),
  });
  const off = { post: () => Promise.reject(new Error('no answer')) };
  return (name, run = 'one') =>
    new MemberRegistry({
      me: memberId(name, run),
      servers: name === 'a' ? [off, asked(serving)] : [asked(other)],
      heartbeatMs: 3_000,
      clock,
    });
}

const overDatabase = async (kind: DatabaseKind): Promise<Opened> => {
  const database = await startDatabase(kind);
  return (name, run) => registryOf(database, name, run);
};

test.each([
  ['postgres', () => overDatabase('postgres')],
  ['mariadb', () => overDatabase('mariadb')],
  ['pair', () => Promise.resolve(overPair())],
] as const)(
  '%s: of two that take the same row one has it; a second process of the same name is refused',
  async (_, open) => {
    const opened = await open();
    const [a, b] = [opened('a'), opened('b')];
    onTestFinished(() => Promise.all([a.close(), b.close()]).then(() => undefined));
    expect([await a.join(['scan']), await b.join(['scan'])]).toEqual([null, null]);
    const rowOf = async (registry: ServiceRegistry): Promise<RegistryRow> =>
      (await registry.read()).get('scan') ?? { owner: null, token: 0, beats: 0 };
    const row = await rowOf(a);
    const tokens = await Promise.all([a.acquire('scan', row), b.acquire('scan', row)]);
    expect(tokens.filter((token) => token === null)).toHaveLength(1);
    const [owner, other] = tokens[0] === null ? [b, a] : [a, b];
    const token = tokens[0] ?? tokens[1] ?? 0;
    expect(await owner.renew('scan', token)).toBe(true);
    expect(await other.renew('scan', token)).toBe(false);
    await other.release('scan', token);
    const held = await rowOf(other);
    expect(nameOfOwner(held.owner ?? '')).toBe(tokens[0] === null ? 'b' : 'a');
    expect(held.beats).toBeGreaterThan(row.beats);
    await owner.release('scan', token);
    const free = await rowOf(other);
    expect(free).toMatchObject({ owner: null });
    // Members that have read it before are too late.
    expect(await other.acquire('scan', row)).toBe(null);
    expect(await other.acquire('scan', free)).toBeGreaterThan(token);

    const second = opened('a', 'another');
    onTestFinished(() => second.close());
    const beats = setInterval(() => void a.read().catch(() => undefined), 50);
    onTestFinished(() => clearInterval(beats));
    expect(await second.join(['scan'])).toMatch(/another process is running with the name a/);
  },
);

test(
  'a process that takes the place of another of its name waits until programs of that one are over',
  { tags: ['long'] },
  () =>
    overEach(async (database) => {
      const leaseMs = 12_000;
      const [frozen, next] = [
        registryOf(database, 'a', 'one', leaseMs),
        registryOf(database, 'a', 'another', leaseMs),
      ];
      onTestFinished(() => Promise.all([frozen.close(), next.close()]).then(() => undefined));
      await frozen.join(['scan']);
      const row = (await frozen.read()).get('scan');
      expect(row && (await frozen.acquire('scan', row))).toBeGreaterThan(0);
      const over = performance.now() + leaseMs;
      expect(await next.join(['scan'])).toBe(null);
      expect(performance.now()).toBeGreaterThan(over);

      // After it wakes up, it has lost its name and all services that it had with it.
      const free = (await next.read()).get('scan') as RegistryRow;
      const token = (await next.acquire('scan', free)) ?? 0;
      expect(token).toBeGreaterThan(0);
      const taken = (await next.read()).get('scan') as RegistryRow;
      expect([await frozen.acquire('scan', taken), await next.renew('scan', token)]).toEqual([null, true]);
      await expect(frozen.read()).rejects.toThrow(/another process is running with the name a/);
    }),
);

test(
  'a server that a restored database does not know writes itself down again, and is not taken for another one',
  { tags: ['long'] },
  () =>
    overEach(async (database) => {
      const [early, late] = [registryOf(database, 'early'), registryOf(database, 'late')];
      onTestFinished(() => Promise.all([early.close(), late.close()]).then(() => undefined));
      await early.join(['scan']);
      // This was recorded before there were servers, so the next one gets the number of the first.
      await database.run(
        database.kind === 'postgres'
          ? 'truncate service_status, server_registry restart identity'
          : 'truncate table service_status; truncate table server_registry',
      );
      await late.join([]);
      const rows = await early.read();
      const row = rows.get('scan');
      expect(row).toMatchObject({ owner: null });
      expect(row && (await early.acquire('scan', row))).toBeGreaterThan(0);
      expect((await late.read()).get('scan')).toMatchObject({ owner: 'early' });
    }),
);

test(
  'a database that comes back empty gets its tables again, and each service runs again, once',
  { tags: ['long'] },
  () =>
    overEach(async (database) => {
      const members = new Members(database);
      for (const name of ['a', 'b']) members.start(name);
      // A server that has never read the registry can't know that it has returned empty.
      await members.until(
        'all run, and all know it',
        () => members.running.size === SERVICES.length && members.allKnow,
      );
      for (const loss of ['drop table service_status, server_registry', 'delete from service_status']) {
        const turns = members.turns.length;
        await database.run(loss);
        await members.until(
          `all run again after: ${loss}`,
          () => members.turns.length >= turns + SERVICES.length && members.running.size === SERVICES.length,
        );
      }
      members.checkTurns();
    }),
);

test('PostgreSQL gets the password of passwordFile; one in the address counts first', async () => {
  const database = await startDatabase();
  const word = 'se same:@/%41?';
  await database.run(`alter user lockstep password '${word}'`);
  const access = join(database.data, 'pg_hba.conf');
  writeFileSync(access, `host all all all scram-sha-256\n${readFileSync(access, 'utf8')}`);
  await database.run('select pg_reload_conf()');
  const passwordFile = join(mkdtempSync(join(tmpdir(), 'lockstep-password-')), 'registry');
  onTestFinished(() => rmSync(dirname(passwordFile), { recursive: true }));
  const joined = async (url: string, text: string, form: BufferEncoding = 'utf8'): Promise<string | null> => {
    writeFileSync(passwordFile, `${text}\n`, form);
    const registry = registryOf({ ...database, url, passwordFile }, 'a');
    try {
      return await registry.join(['scan']);
    } finally {
      await registry.close();
    }
  };
  await expect(joined(database.url, 'wrong')).rejects.toThrow(/password authentication failed/);
  expect(await joined(database.url, word)).toBe(null);
  // As saved by Windows.
  expect(await joined(database.url, `\uFEFF${word}\r`, 'utf16le')).toBe(null);
  expect(await joined(`${database.url}?sslmode=disable`, word)).toBe(null);
  expect(await joined(database.url.replace('@', `:${encodeURIComponent(word)}@`), 'wrong')).toBe(null);
});

test('a database shows a certificate that an authority of the site has signed: registry.caFile names it', async () => {
  const authority = TestAuthority.create();
  const { certificateFile, keyFile } = authority.issue('database', { names: ['IP:127.0.0.1'] });
  if (process.getuid?.() === 0) execFileSync('chown', ['-R', 'nobody:nogroup', dirname(certificateFile)]);
  for (const { kind, more, tls } of [
    {
      kind: 'postgres',
      more: ['-c', 'ssl=on', '-c', `ssl_cert_file=${certificateFile}`, '-c', `ssl_key_file=${keyFile}`],
      tls: 'sslmode=verify-full',
    },
    {
      kind: 'mariadb',
      more: [`--ssl-cert=${certificateFile}`, `--ssl-key=${keyFile}`],
      tls: 'ssl-mode=VERIFY_CA',
    },
  ] as const) {
    const database = await startDatabase(kind, more);
    const joined = async (file: string): Promise<string | null> => {
      const registry = registryOf({ kind, url: `${database.url}?${tls}`, caFile: file }, 'a');
      try {
        return await registry.join(['scan']);
      } finally {
        await registry.close();
      }
    };
    await expect(joined('')).rejects.toThrow(/certificate/);
    await expect(joined(keyFile)).rejects.toThrow(`there is no certificate in ${keyFile}`);
    for (const caFile of authority.savedFiles()) expect(await joined(caFile)).toBe(null);
  }
});

test('what a site has set for all programs of its MariaDB does not count, nor do names that differ in case alone', async () => {
  const database = await startDatabase('mariadb', [
    '--autocommit=0',
    '--sql-mode=ANSI,ORACLE,NO_BACKSLASH_ESCAPES',
    '--default-time-zone=-11:00',
    '--default-storage-engine=MyISAM',
    '--character-set-server=latin1',
    '--collation-server=latin1_swedish_ci',
    '--transaction-isolation=SERIALIZABLE',
  ]);
  const [lower, upper] = [registryOf(database, 'plant'), registryOf(database, 'Plant')];
  onTestFinished(() => Promise.all([lower.close(), upper.close()]).then(() => undefined));
  const names = ['scan', 'Scan', 'scän'];
  for (const one of [lower, upper]) expect(await one.join(names)).toBe(null);
  const rows = await lower.read();
  expect([...rows.keys()].sort()).toEqual(names.toSorted());
  const row = rows.get('scan') as RegistryRow;
  const token = (await lower.acquire('scan', row)) ?? 0;
  // The current time in the local time zone, whatever that is.
  expect(Math.abs(token - Date.now())).toBeLessThan(600_000);
  expect(await upper.acquire('scan', row)).toBe(null);
  expect([await upper.renew('scan', token), await lower.renew('scan', token)]).toEqual([false, true]);
  const seen = await upper.read();
  expect(names.map((name) => seen.get(name)?.owner)).toEqual(['plant', null, null]);
});

/** Every second change to a service is cancelled, as after a deadlock. */
const DEADLOCKS: Readonly<Record<DatabaseKind, string>> = {
  postgres: `create sequence updates;
    create function give_up() returns trigger language plpgsql as $$ begin
      if nextval('updates') % 2 = 1 then raise exception 'deadlock detected' using errcode = '40P01'; end if;
      return new;
    end $$;
    create trigger give_up before update on service_status for each row execute function give_up()`,
  mariadb: `create trigger give_up before update on service_status for each row begin
      set @updates = ifnull(@updates, 0) + 1;
      if @updates % 2 = 1 then signal sqlstate '40001' set mysql_errno = 1213, message_text = 'Deadlock found'; end if;
    end`,
};

test('what the database gives up for a deadlock is asked again: nobody takes a service for taken, or for lost', () =>
  overEach(async (database) => {
    const [one, other] = [registryOf(database, 'one'), registryOf(database, 'other')];
    onTestFinished(() => Promise.all([one.close(), other.close()]).then(() => undefined));
    for (const registry of [one, other]) await registry.join(['scan']);
    await database.run(DEADLOCKS[database.kind]);
    await expect(database.run('update service_status set beats = beats')).rejects.toThrow(/deadlock/i);
    const row = (await one.read()).get('scan') as RegistryRow;
    const token = (await one.acquire('scan', row)) ?? 0;
    expect(token).toBeGreaterThan(0);
    expect(await other.acquire('scan', row)).toBe(null);
    for (const _ of [1, 2, 3]) expect(await one.renew('scan', token)).toBe(true);
    await one.release('scan', token);
    expect((await other.read()).get('scan')).toMatchObject({ owner: null });
  }));

test('a locked row stops only its own service, also through a restart, and only while it is locked', () =>
  overEach(async (database) => {
    const members = new Members(database);
    members.start('one');
    await members.until('all run', () => members.owners.every((owner) => owner === 'one'));
    const dialect = database.kind === 'postgres' ? postgres : mariadb;
    const forgotten = await dialect.connect({
      url: database.url,
      passwordFile: '',
      caFile: '',
      name: 'x',
      heartbeatMs: 9_000,
    });
    onTestFinished(forgotten.drop);
    for (const statement of [
      'begin',
      "update service_status set beats = beats where service_type = 'scan'",
      "update server_registry set beats = beats where name = 'one'",
    ])
      await forgotten.query(statement, []);
    await members.until('scan stops', () => members.owners[0] === undefined);
    expect([members.owners, members.turns.length]).toEqual([[undefined, 'one', 'one'], 3]);
    expect(members.complaints).toEqual(['one: a transaction in its database has locked the row of scan']);
    await members.freeze('one');
    members.start('two');
    await members.until('the others move', () => members.owners.join() === ',two,two');
    forgotten.drop();
    await members.until('scan runs again', () => members.owners[0] === 'two');
    members.checkTurns();
  }));
