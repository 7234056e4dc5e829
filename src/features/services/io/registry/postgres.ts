/** The dialect of PostgreSQL. */
import type pg from 'pg';
import { authoritiesIn } from '../../../../io/credentials/index.ts';
import {
  withTlsRemedy,
  type DatabaseConnection,
  type DatabaseConnectionSettings,
  type SqlDialect,
} from './dialect.ts';
import { postgresClient } from '../../../../io/postgres/index.ts';

const NOW_MS = '(extract(epoch from clock_timestamp()) * 1000)::bigint';

export const postgres: SqlDialect = {
  tables: [
    `create table if not exists server_registry (
  id          bigint generated always as identity primary key,
  ip_address  varchar(255),
  port_number varchar(255),
  app_context varchar(255),
  is_active   smallint not null default 0,
  name        varchar(255) not null unique,
  run         varchar(64) not null,
  beats       bigint not null default 0,
  beat_at     timestamptz not null default clock_timestamp()
);
`,
    `create table if not exists service_status (
  id                 bigint generated always as identity primary key,
  server_registry_id bigint references server_registry (id),
  service_type       varchar(255) not null unique,
  token              bigint not null default 0,
  beats              bigint not null default 0,
  lease_until        timestamptz
);
`,
  ],
  tablesExist: `select 1 where to_regclass('server_registry') is not null and to_regclass('service_status') is not null`,
  now: 'clock_timestamp()',
  milliseconds: `? * interval '1 millisecond'`,
  nowMs: NOW_MS,
  register: `insert into server_registry (name, run, ip_address, port_number, app_context, is_active)
    values (?, ?, ?, ?, ?, 1)
    on conflict (name) do update set run = excluded.run, ip_address = excluded.ip_address,
      port_number = excluded.port_number, app_context = excluded.app_context,
      is_active = 1, beats = server_registry.beats + 1, beat_at = clock_timestamp()`,
  addService: `insert into service_status (service_type, beats) values (?, ${NOW_MS}) on conflict do nothing`,
  // A deadlock, or a row that has changed in the meantime, if the site has set a stricter isolation level
  // than the usual one.
  collisions: ['40P01', '40001'],
  locked: '55P03',
  noColumn: '42703',
  connect,
};

async function connect({
  url,
  passwordFile,
  caFile,
  heartbeatMs,
  name,
}: DatabaseConnectionSettings): Promise<DatabaseConnection> {
  const { client, drop } = await postgresClient({
    url,
    passwordFile,
    tls: async () => ({ ca: await authoritiesIn(caFile) }),
    timeoutMs: heartbeatMs,
    name,
  });
  let isLost = false;
  client.on('error', () => (isLost = true));
  try {
    await client.connect();
    await client.query(`set lock_timeout = ${Math.ceil(heartbeatMs / 20)}`);
  } catch (failure) {
    drop();
    throw withTlsRemedy(failure, 'sslmode=disable');
  }
  return {
    isLost: () => isLost,
    query: async (text, values) => {
      const { rows, rowCount } = await client.query<pg.QueryResultRow>(numbered(text), [...values]);
      return { rows, changed: rowCount ?? 0 };
    },
    drop,
    end: () => client.end(),
  };
}

/** `$1`, `$2` and so on, which is how this database numbers its parameters. */
function numbered(text: string): string {
  let count = 0;
  return text.replaceAll('?', () => `$${(count += 1)}`);
}
