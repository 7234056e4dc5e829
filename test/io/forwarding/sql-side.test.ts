/**
 * Messages become rows of a real PostgreSQL, each once, and errors show who has to act. Source:
 * ports/forwarding.ts.
 *
 * @module-tag integration
 */
import { execFileSync } from 'node:child_process';
import { chmodSync, copyFileSync } from 'node:fs';
import { join } from 'node:path';
import pg from 'pg';
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import type { Position, Trouble } from '../../../src/core/forwards/index.ts';
import { openForwarding } from '../../../src/io/forwarding/index.ts';
import type { FarSide, Outbound } from '../../../src/ports/index.ts';
import { targetAt } from '../../forwards.ts';
import { freePort } from '../../ports.ts';
import { TestAuthority, type Issued } from '../certificates/test-authority.ts';
import { TcpRelay } from '../net/tcp-relay.ts';
import { ownDatabase, type Database } from '../registry/database.ts';
import { messageWith } from './outbound.ts';

type Settings = Parameters<typeof targetAt>[1];

const COLUMNS = { time: 'time', machine: 'level.2', value: 'json.value' };
const TABLE = 'create table readings (time timestamptz not null, machine text, value float8 not null)';

const value = (n: number, text = `{"value": ${n}}`): Outbound => messageWith(n, text);
const values = (count: number): Outbound[] => Array.from({ length: count }, (_, n) => value(n + 1));

const farAt = (url: string, more: Settings = {}): FarSide => {
  const sql = { table: 'readings', columns: COLUMNS, ...more.sql };
  const far = openForwarding({ pairId: () => 'pair' }).farSide(targetAt(url, { ...more, sql }));
  onTestFinished(() => far.close());
  return far;
};

/** Returns its position, and fails if it can't be opened. */
const opened = async (far: FarSide): Promise<Position | null> => {
  const answer = await far.open();
  if (answer.kind !== 'open') throw new Error(answer.why);
  return answer.through;
};

const countIn = async (database: Database): Promise<number> =>
  Number((await database.run('select count(*) as n from readings'))[0]?.['n']);

const containing = (text: string): string => expect.stringContaining(text) as string;

test('a message that was refused follows a later one: the position stays', async () => {
  const database = await ownDatabase();
  await database.run(TABLE);
  const [far, refused, later] = [farAt(database.url), value(1), value(2)];
  await far.put([later], await opened(far), [refused.position]);
  expect(await far.put([refused], later.position, [])).toEqual({ kind: 'taken' });
  expect(await far.open()).toEqual({ kind: 'open', through: later.position, refused: [] });
  expect(await countIn(database)).toBe(2);
});

test('two servers write at the same time, and their connections are killed: each message is one row', async () => {
  const database = await ownDatabase();
  await database.run(TABLE);
  const all = values(4_000);
  let isOver = false;
  const write = async (size: number): Promise<void> => {
    const far = farAt(database.url);
    while (true) {
      const state = await far.open();
      let at = state.kind === 'open' ? state.through : null;
      while (at !== null) {
        const batch = all.slice(at.seq, at.seq + size);
        if (batch.length === 0) return;
        const answer = await far.put(batch, at, []);
        at = answer.kind === 'taken' ? (batch.at(-1)?.position ?? null) : null;
      }
    }
  };
  const kill = async (): Promise<void> => {
    while (!isOver) {
      await database.run(
        "select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'lockstep f'",
      );
      await new Promise((again) => setTimeout(again, 30));
    }
  };
  const killing = kill();
  await Promise.all([write(37), write(50)]);
  isOver = true;
  await killing;
  const [counts] = await database.run(
    'select count(*)::int as rows, count(distinct value)::int as messages from readings',
  );
  expect(counts).toEqual({ rows: 4_000, messages: 4_000 });
});

describe('with a database', () => {
  let database: Database;
  // It ends with the test.
  beforeEach(async () => {
    database = await ownDatabase();
  }, 120_000);

  test('every kind of value is converted to the type of its column, and large numbers stay exact', async () => {
    await database.run(`create table "All" (at timestamptz, id text, topic varchar(20), machine text, none int,
      bytes bytea, words text, whole jsonb, big numeric, part text[], unit varchar(3), "a ""b'" int)`);
    const columns = {
      ...{ at: 'time', id: 'id', topic: 'topic', machine: 'level.2', none: 'level.9', bytes: 'payload' },
      ...{ words: 'text', whole: 'json', big: 'json.a.big', part: 'json.list', unit: 'property.unit' },
      'a "b\'': 'json.a.n',
    };
    const far = farAt(database.url, { sql: { table: 'public.All', columns } });
    const payload = '{"a": {"big": 12345678901234567890.10, "n": 5}, "list": ["x", "y"]}';
    const message = messageWith(1, payload, { properties: [['unit', 'bar']] });
    expect(await far.put([message], await opened(far), [])).toEqual({ kind: 'taken' });
    const [row] = await database.run('select *, big::text as exact from "All"');
    expect(row).toMatchObject({
      ...{ id: 'pair/1.1.0', topic: 'site/press', machine: 'press', none: null, words: payload },
      ...{ exact: '12345678901234567890.10', part: ['x', 'y'], unit: 'bar', 'a "b\'': 5 },
      ...{ at: new Date(message.at), bytes: Buffer.from(payload) },
    });
    expect(row?.['whole']).toMatchObject({ list: ['x', 'y'] });
  });

  test('one message of a thousand is refused: no row is stored, and the answer tells why', async () => {
    await database.run(TABLE);
    const far = farAt(database.url);
    const at = await opened(far);
    const batch = values(1_000);
    for (const [payload, why] of [
      ['{"other": 1}', 'null value in column "value"'],
      ['warm', 'the payload is not JSON'],
      ['{"value": "warm"}', 'invalid input syntax for type double precision: "warm"'],
    ] as const) {
      batch[700] = value(701, payload);
      expect(await far.put(batch, at, [])).toEqual({ kind: 'message', why: containing(why), todo: '' });
    }
    expect(await countIn(database)).toBe(0);
    const bad = { epoch: 1, seq: 701, index: 0 };
    expect(await far.put(batch.slice(0, 700), at, [])).toEqual({ kind: 'taken' });
    expect(await far.put(batch.slice(701), { ...bad, seq: 700 }, [bad])).toEqual({ kind: 'taken' });
    expect(await countIn(database)).toBe(999);
    // The other server learns which message is missing.
    const through = { ...bad, seq: 1_000 };
    expect(await farAt(database.url).open()).toEqual({ kind: 'open', through, refused: [bad] });
  });

  test('a table, a column or a permission is missing: the answer tells what to do, and nothing is stored', async () => {
    const far = farAt(database.url);
    expect(await far.open()).toMatchObject({ kind: 'setUp', why: containing('"readings" does not exist') });
    await database.run(TABLE);
    const at = await opened(far);
    await database.run('alter table readings rename value to amount');
    expect(await far.put(values(5), at, [])).toMatchObject({
      kind: 'setUp',
      why: containing('column "value" of relation "readings" does not exist'),
    });
    await database.run('alter table readings rename amount to value');
    expect(await far.put(values(5), at, [])).toEqual({ kind: 'taken' });

    await database.run('drop table lockstep_marks; create role other login');
    const other = farAt(database.url.replace('lockstep@', 'other@'));
    expect(await other.open()).toMatchObject({
      kind: 'setUp',
      todo: containing('create table if not exists lockstep_marks'),
    });
    await opened(far);
    await database.run('grant select, insert, update on lockstep_marks to other');
    expect(await other.open()).toMatchObject({
      kind: 'setUp',
      why: containing('permission denied for table readings'),
    });
    await database.run('grant insert on readings to other');
    expect(await other.open()).toMatchObject({ kind: 'open' });
  });

  test('a read-only server of the database is left for the next address', async () => {
    await database.run(TABLE);
    await opened(farAt(database.url));
    await database.run('alter role lockstep set default_transaction_read_only = on');
    expect(await farAt(database.url).open()).toMatchObject({
      kind: 'later',
      why: containing('is read-only'),
    });
  });

  test('without marks, messages are stored as often as they are sent', async () => {
    await database.run(TABLE);
    const far = farAt(database.url, { sql: { marks: false } });
    expect(await opened(far)).toBe(null);
    for (const _ of [1, 2]) expect(await far.put(values(5), null, [])).toEqual({ kind: 'taken' });
    expect(await countIn(database)).toBe(10);
    expect(await database.run("select to_regclass('lockstep_marks') as found")).toEqual([{ found: null }]);
  });

  test('a trigger stores the rows elsewhere: the mark shows that they are there', async () => {
    await database.run(`${TABLE}; create table part (like readings);
      create function part() returns trigger language plpgsql as $$
        begin insert into part select new.*; return null; end $$;
      create trigger part before insert on readings for each row execute function part()`);
    const far = farAt(database.url);
    expect(await far.put(values(5), await opened(far), [])).toEqual({ kind: 'moved' });
    expect(await opened(far)).toEqual(value(5).position);
    expect(await database.run('select count(*)::int as n from part')).toEqual([{ n: 5 }]);
  });

  test('the connection is lost, with or without notice, and opened again', async () => {
    await database.run(TABLE);
    const port = Number(new URL(database.url).port);
    const relay = await TcpRelay.open(await freePort(), port, () => undefined);
    onTestFinished(() => relay.close());
    const far = farAt(database.url.replace(String(port), String(relay.port)), { ackTimeout: 1_000 });
    const at = await opened(far);
    relay.mute();
    expect(await far.put(values(5), at, [])).toMatchObject({
      kind: 'later',
      why: containing('is not responding'),
    });
    await opened(far);
    await database.stop();
    await expect.poll(() => far.put(values(5), at, [])).toEqual({ kind: 'moved' });
    await relay.close();
    expect(await far.open()).toMatchObject({
      kind: 'later',
      why: `127.0.0.1:${relay.port} refuses connections`,
    });
  });

  test('a connection that was lost in the middle of a batch does not block the next one', async () => {
    await database.run(TABLE);
    const far = farAt(database.url, { ackTimeout: 1_000 });
    const at = await opened(far);
    const lost = new pg.Client({ connectionString: database.url, application_name: 'lockstep f' });
    lost.on('error', () => undefined);
    await lost.connect();
    await lost.query("begin; update lockstep_marks set position = 'lost'");
    expect(await far.put(values(5), at, [])).toMatchObject({ kind: 'later' });
    await expect
      .poll(async () => {
        await far.open();
        return far.put(values(5), at, []);
      })
      .toEqual({ kind: 'taken' });
    expect(await countIn(database)).toBe(5);
  });
});

test('with TLS, the certificate must be valid, for this name, and from an accepted authority', async () => {
  const authority = TestAuthority.create();
  const database = await ownDatabase();
  await database.run(TABLE);
  const install = async ({ certificateFile, keyFile }: Issued): Promise<void> => {
    for (const [from, name] of [
      [certificateFile, 'server.crt'],
      [keyFile, 'server.key'],
    ] as const) {
      const file = join(database.data, name);
      copyFileSync(from, file);
      chmodSync(file, 0o600);
      if (process.getuid?.() === 0) execFileSync('chown', ['nobody:nogroup', file]);
    }
    await database.run('alter system set ssl = on');
    await database.run('select pg_reload_conf()');
  };
  const open = (caFile = authority.certificateFile): ReturnType<FarSide['open']> =>
    farAt(`${database.url}?sslmode=verify-full`, { caFile }).open();
  const whyNot = async (): Promise<string> => ((await open()) as Trouble).why;

  expect(await open()).toMatchObject({ kind: 'setUp', why: containing('does not support SSL') });
  await install(authority.issueLocal());
  await expect.poll(async () => open()).toMatchObject({ kind: 'open' });
  expect(await open('')).toMatchObject({ kind: 'setUp', todo: containing('`caFile`') });
  await install(authority.issueLocal('old', { days: -1 }));
  await expect.poll(whyNot).toContain('has expired');
  await install(authority.issue('elsewhere', { names: ['DNS:elsewhere.example.com'] }));
  await expect.poll(whyNot).toContain('is for another name');
});
