/**
 * Messages become rows of a real PostgreSQL, each once, and errors show who has to act. Source:
 * features/forwards/ports.ts.
 *
 * @module-tag integration
 */
import { execFileSync } from 'node:child_process';
import { chmodSync, copyFileSync } from 'node:fs';
import { join } from 'node:path';
import pg from 'pg';
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest';
import type { ForwardPosition, ForwardFailure } from '../../../../src/features/forwards/core/index.ts';
import { MARKS_TABLE, openForwarding } from '../../../../src/features/forwards/io/index.ts';
import type { BatchDestination, OutboundMessage } from '../../../../src/features/forwards/ports.ts';
import { targetAt } from '../../../support/samples/forward-options.ts';
import { freePort } from '../../../support/free-ports.ts';
import { TestAuthority, type IssuedCertificate } from '../../../support/test-authority.ts';
import { TcpRelay } from '../../../io/net/tcp-relay.ts';
import { startDatabase, type Database } from '../../../support/servers/database.ts';
import { messageWith } from './outbound.ts';

type Settings = Parameters<typeof targetAt>[1];

const COLUMNS = { time: 'time', machine: 'level.2', value: 'json.value' };
const MARK = 'claim/1/1.1.0';
const TABLE = 'create table readings (time timestamptz not null, machine text, value float8 not null)';

const value = (n: number, text = `{"value": ${n}}`): OutboundMessage => messageWith(n, text);
const values = (count: number): OutboundMessage[] => Array.from({ length: count }, (_, n) => value(n + 1));

const farAt = (url: string, more: Settings = {}): BatchDestination => {
  const sql = { table: 'readings', columns: COLUMNS, ...more.sql };
  const far = openForwarding({ pairId: () => 'pair' }).batchDestination(targetAt(url, { ...more, sql }));
  onTestFinished(() => far.close());
  return far;
};

/** Returns its position, and fails if it can't be opened. */
const opened = async (far: BatchDestination): Promise<ForwardPosition | null> => {
  const answer = await far.open();
  if (answer.kind !== 'open') throw new Error(answer.why);
  return answer.through;
};

const countIn = async (database: Database): Promise<number> =>
  Number((await database.run('select count(*) as n from readings'))[0]?.['n']);

const containing = (text: string): string => expect.stringContaining(text) as string;

test('a batch replaces a position that is ahead, and its mark', async () => {
  const database = await startDatabase();
  await database.run(TABLE);
  const [far, own, ofCopy] = [farAt(database.url), value(1), value(2)];
  await far.put([ofCopy], await opened(far), [], 'copy/2/1.2.0');
  expect(await far.put([own], ofCopy.position, [], MARK)).toEqual({ kind: 'taken' });
  expect(await far.open()).toEqual({ kind: 'open', through: own.position, refused: [], mark: MARK });
  expect(await countIn(database)).toBe(2);
});

test('two servers write at the same time, and their connections are killed: each message is one row', async () => {
  const database = await startDatabase();
  await database.run(TABLE);
  const all = values(4_000);
  let isStopped = false;
  const write = async (size: number): Promise<void> => {
    const far = farAt(database.url);
    while (true) {
      const state = await far.open();
      let at = state.kind === 'open' ? state.through : null;
      while (at !== null) {
        const batch = all.slice(at.seq, at.seq + size);
        if (batch.length === 0) return;
        const answer = await far.put(batch, at, [], MARK);
        at = answer.kind === 'taken' ? (batch.at(-1)?.position ?? null) : null;
      }
    }
  };
  const kill = async (): Promise<void> => {
    while (!isStopped) {
      await database.run(
        "select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'lockstep f'",
      );
      await new Promise((again) => setTimeout(again, 30));
    }
  };
  const killing = kill();
  await Promise.all([write(37), write(50)]);
  isStopped = true;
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
    database = await startDatabase();
  });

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
    expect(await far.put([message], await opened(far), [], MARK)).toEqual({ kind: 'taken' });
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
      ['{"value": null}', 'null value in column "value"'],
      ['warm', 'the payload is not JSON'],
      ['{"value": "warm"}', 'invalid input syntax for type double precision: "warm"'],
    ] as const) {
      batch[700] = value(701, payload);
      expect(await far.put(batch, at, [], MARK)).toEqual({ kind: 'message', why: containing(why), todo: '' });
    }
    expect(await countIn(database)).toBe(0);
    const bad = { epoch: 1, seq: 701, index: 0 };
    expect(await far.put(batch.slice(0, 700), at, [], MARK)).toEqual({ kind: 'taken' });
    expect(await far.put(batch.slice(701), { ...bad, seq: 700 }, [bad], MARK)).toEqual({ kind: 'taken' });
    expect(await countIn(database)).toBe(999);
    // The other server learns which message is missing.
    const through = { ...bad, seq: 1_000 };
    expect(await farAt(database.url).open()).toEqual({ kind: 'open', through, refused: [bad], mark: MARK });
  });

  test('a table, a column or a permission is missing: the answer tells what to do, and nothing is stored', async () => {
    const far = farAt(database.url);
    expect(await far.open()).toMatchObject({ kind: 'setUp', why: containing('"readings" does not exist') });
    await database.run(TABLE);
    const at = await opened(far);
    await database.run('alter table readings rename value to amount');
    expect(await far.put(values(5), at, [], MARK)).toMatchObject({
      kind: 'setUp',
      why: containing('column "value" of relation "readings" does not exist'),
    });
    await database.run('alter table readings rename amount to value');
    expect(await far.put(values(5), at, [], MARK)).toEqual({ kind: 'taken' });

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
    for (const _ of [1, 2]) expect(await far.put(values(5), null, [], MARK)).toEqual({ kind: 'taken' });
    expect(await countIn(database)).toBe(10);
    expect(await database.run("select to_regclass('lockstep_marks') as found")).toEqual([{ found: null }]);
  });

  test('a trigger stores the rows elsewhere: the mark shows that they are there', async () => {
    await database.run(`${TABLE}; create table part (like readings);
      create function part() returns trigger language plpgsql as $$
        begin insert into part select new.*; return null; end $$;
      create trigger part before insert on readings for each row execute function part()`);
    const far = farAt(database.url);
    expect(await far.put(values(5), await opened(far), [], MARK)).toEqual({ kind: 'taken' });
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
    expect(await far.put(values(5), at, [], MARK)).toMatchObject({
      kind: 'timeout',
      why: containing('did not respond within 1 s'),
    });
    await opened(far);
    await database.stop();
    await expect.poll(() => far.put(values(5), at, [], MARK)).toEqual({ kind: 'moved' });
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
    expect(await far.put(values(5), at, [], MARK)).toMatchObject({ kind: 'timeout' });
    await expect
      .poll(async () => {
        await far.open();
        return far.put(values(5), at, [], MARK);
      })
      .toEqual({ kind: 'taken' });
    expect(await countIn(database)).toBe(5);
  });
});

/** Sends each payload alone to a new table. Returns the column `v` as text, or why the message was refused. */
async function storing(url: string, type: string, source: string) {
  const table = `t${(tables.count += 1)}`;
  const far = farAt(url, { sql: { table, columns: { id: 'id', v: source }, marks: false } });
  const client = new pg.Client({ connectionString: url });
  client.on('error', () => undefined);
  await client.connect();
  await client.query(`set timezone = 'UTC'; create table ${table} (id text, v ${type})`);
  await opened(far);
  let count = 0;
  return async (payload: string | Buffer): Promise<unknown> => {
    const message = messageWith((count += 1), payload, { at: Date.UTC(2026, 11, 27) });
    const answer = await far.put([message], null, [], MARK);
    if ('why' in answer) return `${answer.kind}: ${answer.why}`;
    return (await client.query(`select v::text from ${table} where id = $1`, [message.id])).rows[0]?.v;
  };
}
const tables = { count: 0 };
const refused = (text: string): string => expect.stringMatching(new RegExp(`^message: .*${text}`)) as string;

test('values arrive as the device meant them, or are refused with the cause', async () => {
  const database = await startDatabase('postgres', ['-c', 'timezone=Europe/Berlin']);
  await database.run('create domain moment as timestamptz');
  const latin = (text: string): Buffer => Buffer.from(text, 'latin1');
  const time = '2026-12-27 08:28:21';
  const cases: [type: string, source: string, ...[payload: string | Buffer, stored: unknown][]][] = [
    [
      'moment',
      'json.t',
      ['{"t":1798360101}', `${time}+00`],
      ['{"t":"1798360101250"}', `${time}.25+00`],
      ['{"t":1798360101123456789}', `${time}.123457+00`],
      ['{"t":"2026-12-27T09:28:21+01:00"}', `${time}+00`],
      ['{"t":86400}', refused('neither a date nor a Unix time')],
      ['{"t":2026122708}', refused('could be a Unix time, or')],
    ],
    ['timestamp', 'text', ['1798360101.5\0', `${time}.5`]],
    ['date', 'json.t', ['{"t":20261227}', '2026-12-27'], ['{"t":1798360101}', '2026-12-27']],
    ['timestamp[]', 'json', ['[1798360101, null]', `{"${time}",NULL}`]],
    ['bigint', 'json.t', ['{"t":1798360101}', '1798360101']],
    [
      'float8',
      'json.value',
      ['\ufeff{"value":21.5}\0\0', '21.5'],
      [latin('{"value":21.5,"unit":"\xb0C"}'), '21.5'],
      ['{"a":"\\u0000\\ud800\0","value":21.5}', '21.5'],
      ['{"value":null}', null],
      ['21.5', refused('none of the values in sql.columns: json.value')],
      ['[{"value":21.5}]', refused('a list that has none')],
      ['{"Value":21.5}', refused('an object that has none')],
      ['', refused('empty')],
      ['['.repeat(600), refused('nested more than 512')],
    ],
    [
      'text',
      'json.a[0]',
      ['{"a":["x\\ud83d\\ude00"]}', 'x😀'],
      ['{"a":[1],"a[0]":2}', '2'],
      [`{"a":["${'é'.repeat(200_000)}"]}`, 'é'.repeat(200_000)],
      [latin('{"a":["\xb0C"]}'), refused('Latin-1')],
      ['{"a":["\\u0000"]}', refused('NUL')],
      ['{"a":["\\ud800"]}', refused('surrogate')],
    ],
    ['float8', 'text', ['\ufeff21.5\0', '21.5'], ['21\0.5', refused('NUL')]],
    ['text', 'text', ['\ufeffa', '\ufeffa'], [`${'"é'.repeat(99_999)}\0`, '"é'.repeat(99_999)]],
  ];
  for (const [type, source, ...payloads] of cases) {
    const stored = await storing(database.url, type, source);
    for (const [payload, expected] of payloads)
      expect(await stored(payload), `${type} ${String(payload).slice(0, 60)}`).toEqual(expected);
  }
  for (const [encoding, euro] of [
    ['SQL_ASCII', '€'],
    ['LATIN1', refused('no equivalent in encoding "LATIN1"')],
  ] as const) {
    await database.run(`create database "${encoding}" encoding '${encoding}' template template0`);
    const stored = await storing(database.url.replace(/postgres$/, encoding), 'text', 'json.u');
    expect(await stored('{"u":"\\u00b0C \\\\u00b0","other":"\\u20ac€"}')).toBe('°C \\u00b0');
    expect(await stored('{"u":"\\u20ac"}')).toEqual(euro);
  }
});

test('any table that takes an INSERT gets each row once, from a user who may only insert', async () => {
  const database = await startDatabase();
  const long = 'c'.repeat(64);
  await database.run(`${MARKS_TABLE}; create role other login; grant select, insert, update on lockstep_marks to other;
    create schema closed; create domain closed.site as text not null default 'Ulm';
    create domain closed.amount as int not null;
    create table line (v int); create table point (v int); create table record (v int);
    create table domains (gone int, site closed.site, v closed.amount); alter table domains drop gone;
    create table ruled (v int); create table copies (v int);
    create rule copy as on insert to ruled do also insert into copies values (new.v);
    create table shown (v int); create view shows as select * from shown;
    create table parts (v int) partition by range (v); create table part partition of parts default;
    create table long (${long} int, at timestamp);
    grant insert on all tables in schema public to other`);
  const url = `${database.url.replace('lockstep@', 'other@')}/`;
  for (const table of ['line', 'point', 'record', 'domains', 'ruled', 'shows', 'parts']) {
    await database.run('delete from lockstep_marks');
    const far = farAt(url, { sql: { table, columns: { v: 'json.value' } } });
    const at = await opened(far);
    expect(await far.put(values(3), at, [], MARK), table).toEqual({ kind: 'taken' });
    expect(await far.put(values(3), at, [], MARK), table).toEqual({ kind: 'moved' });
    expect(await database.run(`select sum(v)::int from ${table}`), table).toEqual([{ sum: 6 }]);
  }
  expect(await database.run('select sum(v)::int from copies')).toEqual([{ sum: 6 }]);
  const far = farAt(url, { sql: { table: 'long', columns: { [long]: 'json.value', at: 'time' } } });
  expect(await far.test()).toEqual({ kind: 'works', warnings: [containing('cuts'), containing('UTC')] });
  await far.put([value(7)], await opened(far), [], MARK);
  expect(await database.run(`select ${long} as v from long`)).toEqual([{ v: 7 }]);
});

test('a dry run stores nothing; errors of single rows and a changed type are told apart', async () => {
  const database = await startDatabase();
  await database.run(`create table readings (value bigint unique deferrable initially deferred);
    insert into readings values (1);
    create function trouble() returns trigger language plpgsql as $$ begin
      if new.value::text = '3' then raise exception 'slow' using errcode = '57014'; end if;
      if new.value::text = '4' then raise exception 'locked' using errcode = '55P03'; end if;
      if new.value::text = '5' then raise exception 'broken' using errcode = 'XX000'; end if;
      if new.value::text = '6' then perform pg_terminate_backend(pg_backend_pid()); end if;
      if new.value::text = '7' then insert into missing values (1); end if;
      return new; end $$;
    create trigger trouble before insert on readings for each row execute function trouble()`);
  const far = farAt(database.url, { sql: { columns: { value: 'json.value' } } });
  const at = await opened(far);
  for (const [n, kind] of [
    'message',
    'taken',
    'timeout',
    'timeout',
    'unclear',
    'unclear',
    'unclear',
  ].entries()) {
    expect(await far.dryRun?.(value(n + 1)), `${n + 1}`).toMatchObject({ kind });
    expect(await opened(far)).toEqual(at);
    if (kind !== 'taken') expect(await far.put([value(n + 1)], at, [], MARK)).toMatchObject({ kind });
    await opened(far);
  }
  expect(await countIn(database)).toBe(1);
  await database.run('alter table readings alter value type timestamptz using null');
  expect(await far.put([value(1798360101)], at, [], MARK)).toEqual({ kind: 'moved' });
  expect(await far.put([value(1798360101)], await opened(far), [], MARK)).toEqual({ kind: 'taken' });
  expect(await database.run('select max(value) from readings')).toEqual([{ max: new Date(1798360101000) }]);
});

test('with TLS, the certificate must be valid, for this name, and from an accepted authority', async () => {
  const authority = TestAuthority.create();
  const database = await startDatabase();
  await database.run(TABLE);
  const install = async ({ certificateFile, keyFile }: IssuedCertificate): Promise<void> => {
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
  const open = (caFile = authority.certificateFile): ReturnType<BatchDestination['open']> =>
    farAt(`${database.url}?sslmode=verify-full`, { caFile }).open();
  const whyNot = async (): Promise<string> => ((await open()) as ForwardFailure).why;

  expect(await open()).toMatchObject({ kind: 'setUp', why: containing('does not support SSL') });
  const warned = vi.spyOn(process, 'emitWarning');
  const preferring = (): BatchDestination =>
    farAt(`${database.url}?sslmode=prefer`, { caFile: authority.certificateFile });
  expect(await preferring().test()).toMatchObject({ kind: 'setUp', todo: containing('sslmode=disable') });
  await install(authority.issueLocal());
  await expect.poll(async () => open()).toMatchObject({ kind: 'open' });
  expect(await preferring().test()).toEqual({ kind: 'works', warnings: [containing('sslmode=verify-full')] });
  expect(await farAt(`${database.url}?sslmode=require`).open()).toMatchObject({
    todo: containing('`caFile`'),
  });
  expect(warned).not.toHaveBeenCalled();
  expect(await open('')).toMatchObject({ kind: 'setUp', todo: containing('`caFile`') });
  await install(authority.issueLocal('old', { days: -1 }));
  await expect.poll(whyNot).toContain('has expired');
  await install(authority.issue('elsewhere', { names: ['DNS:elsewhere.example.com'] }));
  await expect.poll(whyNot).toContain('is for another name');
});

test('a time with a zone is the same instant in both types of column, or is refused with the cause', async () => {
  const database = await startDatabase('postgres', ['-c', 'timezone=Asia/Tokyo', '-c', 'datestyle=iso,mdy']);
  const plain = await storing(database.url, 'timestamp', 'text');
  const zoned = await storing(database.url, 'timestamptz', 'text');
  const day = await storing(database.url, 'date', 'text');
  const time = '2026-12-27 23:30:00';
  for (const text of [
    ...[
      '2026-12-28T01:30:00+02:00',
      '2026-12-28 01:30+02',
      '2026-12-27t18:00:00-0530',
      '2026-12-27T23:30:00Z',
    ],
    ...[
      '20261228T013000+0200',
      '20261228T0130+02:00',
      '2026/12/28 1:30:00 AM +02:00',
      '2026-12-27 11:30 pm UTC',
    ],
    ...['2026-12-28T00:30:00 GMT+1', '2026-12-27 20:30:00 UTC-3', '2026-12-28 05:00:00 UTC+5:30'],
    ...[
      'Mon Dec 28 2026 00:30:00 GMT+0100',
      'Mon Dec 28 2026 00:30:00 GMT+0100 (Mitteleuropäische Normalzeit)',
    ],
    ...[
      'Mon, 28 Dec 2026 00:30:00 +0100',
      'Sun, 27 Dec 2026 23:30:00 GMT',
      'Mon Dec 28 00:30:00 GMT+01:00 2026',
    ],
    ...[
      '2026-12-28 00:30:00 +0100 CET',
      '2026-12-28T00:30+01:00[Europe/Berlin]',
      '28/Dec/2026:00:30:00 +0100',
    ],
    ...['12/27/2026 23:30:00 +00:00', 'Sun Dec 27 23:30:00 UTC 2026', ' 2026-12-28T01:30:00+02:00\r\n'],
  ])
    expect([await plain(text), await zoned(text)], text).toEqual([time, `${time}+00`]);
  expect(await plain('2026-12-28T01:30:00.123456+02:00')).toBe(`${time}.123456`);
  for (const text of ['2026-12-28 00:30 CET', '2026-12-28 00:30 Europe/Berlin', '12/28/2026 00:30 GMT+0100'])
    expect([await plain(text), await zoned(text)], text).toEqual([refused('would ignore'), `${time}+00`]);
  for (const text of [
    ...[
      '2026-12-28 00:30 CET+1',
      'Dec 28 2026 GMT+0100',
      '00:30 GMT+1 Dec 28 2026',
      '2026-12-28 00:30 GMT+99',
    ],
    ...['2026-02-30T00:30:00+01:00', '2026-12-28T25:30:00+01:00'],
  ])
    expect([await plain(text), await zoned(text)], text).toEqual([refused(''), refused('')]);
  for (const text of [
    time,
    '20261227T233000',
    '23:30 Dec 27 2026',
    '27-Dec-2026 23:30',
    'Sunday, December 27, 2026 11:30 PM',
  ])
    expect([await plain(text), await zoned(text)], text).toEqual([time, '2026-12-27 14:30:00+00']);
  for (const text of ['2026-12-28T01:30:00+02:00', 'Mon Dec 28 2026 00:30:00 GMT+0100 (CET)'])
    expect(await day(text), text).toBe('2026-12-28');
});

test('try finds a table that can take no row, and stores nothing', async () => {
  const database = await startDatabase();
  await database.run(`create domain needed as int not null; create domain given as int not null default 1;
    create function fill() returns trigger language plpgsql as $$ begin new.w = 1; return new; end $$;
    create table filled (v text, w int not null);
    create trigger fill before insert on filled for each row execute function fill()`);
  const tried = (table: string, v: string): ReturnType<BatchDestination['test']> =>
    farAt(database.url, { sql: { table, columns: { v } } }).test();
  const fails = (why: string): object => ({ kind: 'setUp', why: containing(why) });
  const works = { kind: 'works', warnings: [] };
  const cases: [columns: string, source: string, result: object][] = [
    ['v text, w int not null', 'text', fails('the column w is NOT NULL')],
    ['v text, w needed', 'text', fails('the column w is NOT NULL')],
    ['v bigint', 'time', fails("the column v can't take `time`")],
    ['v varchar(10)', 'time', fails('`time`')],
    ['v uuid', 'id', fails('`id`')],
    ['v float8', 'payload', fails('`payload`')],
    [
      'v text not null, a serial, b int generated always as identity, c given, d int not null default 1',
      'time',
      works,
    ],
    ['v jsonb, w int not null generated always as (1) stored', 'id', works],
    ['v bytea check (length(v) > 5)', 'payload', works],
    ['v int not null', 'level.2', works],
  ];
  for (const [n, [columns, source, result]] of cases.entries()) {
    await database.run(`create table t${n} (${columns})`);
    expect(await tried(`t${n}`, source), columns).toMatchObject(result);
    expect(await database.run(`select * from t${n}`)).toEqual([]);
  }
  expect(await tried('filled', 'text')).toEqual({ kind: 'works', warnings: [containing('a trigger')] });
});
