/** The dialect of MariaDB and MySQL. */
import { isIP } from 'node:net';
import type { SslOptions } from 'mysql2';
import { errorCode, isLoopbackHost } from '../../../../base/index.ts';
import { authoritiesIn, readPasswordFile as passwordIn } from '../../../../io/credentials/index.ts';
import {
  withTlsRemedy,
  type DatabaseConnection,
  type DatabaseConnectionSettings,
  type SqlDialect,
} from './dialect.ts';

/** Names that differ only in case or in an accent are different names. */
const FORM = 'engine = InnoDB character set utf8mb4 collate utf8mb4_bin';

const NOW_MS = 'floor(unix_timestamp(sysdate(6)) * 1000)';

export const mariadb: SqlDialect = {
  // There is no foreign key, because it would add an index, and locks between the entries of an index would
  // make members block each other.
  tables: [
    `create table if not exists server_registry (
  id          bigint auto_increment primary key,
  ip_address  varchar(255),
  port_number varchar(255),
  app_context varchar(255),
  is_active   smallint not null default 0,
  name        varchar(255) not null unique,
  run         varchar(64) not null,
  beats       bigint not null default 0,
  beat_at     datetime(6) not null
) ${FORM};
`,
    `create table if not exists service_status (
  id                 bigint auto_increment primary key,
  server_registry_id bigint,
  service_type       varchar(255) not null unique,
  token              bigint not null default 0,
  beats              bigint not null default 0,
  lease_until        datetime(6)
) ${FORM};
`,
  ],
  tablesExist: `select 1 from information_schema.tables
    where table_schema = database() and table_name in ('server_registry', 'service_status')
    having count(*) = 2`,
  now: 'sysdate(6)',
  milliseconds: 'interval ? * 1000 microsecond',
  nowMs: NOW_MS,
  register: `insert into server_registry (name, run, ip_address, port_number, app_context, is_active, beat_at)
    values (?, ?, ?, ?, ?, 1, sysdate(6))
    on duplicate key update run = values(run), ip_address = values(ip_address),
      port_number = values(port_number), app_context = values(app_context),
      is_active = 1, beats = beats + 1, beat_at = sysdate(6)`,
  addService: `insert into service_status (service_type, beats) values (?, ${NOW_MS})
    on duplicate key update service_type = service_type`,
  collisions: ['ER_LOCK_DEADLOCK', 'ER_CHECKREAD'],
  locked: 'ER_LOCK_WAIT_TIMEOUT',
  noColumn: 'ER_BAD_FIELD_ERROR',
  connect,
};

/**
 * Overrides settings that a site has made for all its programs. Without `autocommit`, no other server would
 * see anything that this one writes. With a local time zone, a lease could end more than an hour late when
 * the clocks go back. The wait for a locked row is as short as the database allows.
 */
const SESSION = `set autocommit = 1, time_zone = '+00:00', sql_mode = 'STRICT_ALL_TABLES', sql_safe_updates = 0,
  innodb_lock_wait_timeout = if(version() like '%MariaDB%', 0, 1)`;

async function connect({
  url,
  passwordFile,
  caFile,
  heartbeatMs,
  name,
}: DatabaseConnectionSettings): Promise<DatabaseConnection> {
  // Loaded here, because a server without a registry in MariaDB does not need the library.
  const { default: library } = await import('mysql2');
  const { hostname, port, username, password, pathname, searchParams } = new URL(url);
  const ssl = await tlsOf(hostname, searchParams, caFile);
  const client = library.createConnection({
    host: hostname.replace(/^\[(.*)\]$/, '$1'),
    port: port === '' ? 3306 : Number(port),
    user: decodeURIComponent(username),
    password: passwordFile === '' ? decodeURIComponent(password) : await passwordIn(passwordFile),
    database: decodeURIComponent(pathname.slice(1)),
    ...(ssl === null ? {} : { ssl }),
    // Without LOCAL_FILES, the library never sends a file that the database asks for.
    flags: ['FOUND_ROWS', '-LOCAL_FILES'],
    connectTimeout: heartbeatMs,
    connectAttributes: { program_name: `lockstep ${name}` },
  });
  let isLost = false;
  client.on('error', () => (isLost = true));
  const drop = (): void => {
    client.destroy();
    (client as unknown as { stream: { destroy: () => void } }).stream.destroy();
  };
  const query: DatabaseConnection['query'] = (text, values) =>
    new Promise((settle, reject) => {
      // The library's own limit does not start before the database has read the statement.
      const limit = setTimeout(() => reject(new Error(`no response for ${heartbeatMs} ms`)), heartbeatMs);
      client.execute(text, [...values], (failure, result) => {
        clearTimeout(limit);
        if (failure !== null) reject(failure);
        else if (Array.isArray(result)) settle({ rows: result as Rows, changed: 0 });
        else settle({ rows: [], changed: result.affectedRows });
      });
    });
  try {
    await new Promise<void>((settle, reject) =>
      client.connect((failure) => (failure === null ? settle() : reject(failure))),
    );
    await query(SESSION, []);
  } catch (failure) {
    drop();
    const code = errorCode(failure) ?? '';
    throw code in LOGINS
      ? new Error(LOGINS[code], { cause: failure })
      : withTlsRemedy(failure, 'ssl-mode=DISABLED');
  }
  return {
    isLost: () => isLost,
    query,
    drop,
    end: () => new Promise((settle) => client.end(() => settle())),
  };
}

const OTHER_LOGIN =
  'this user has an authentication plugin that Lockstep does not support. Change it to mysql_native_password or caching_sha2_password';

/** Replaces messages of the library that refer to its own options. */
const LOGINS: Readonly<Record<string, string>> = {
  PUBLIC_KEY_RETRIEVAL_NOT_ALLOWED:
    "the database accepts this user's password only over an encrypted connection. Add ?ssl-mode=REQUIRED to registry.url",
  AUTH_SWITCH_PLUGIN_ERROR: OTHER_LOGIN,
  MYSQL_CLEAR_PASSWORD_NOT_ENABLED: OTHER_LOGIN,
};

type Rows = readonly Readonly<Record<string, unknown>>[];

/** Reads these parameters as MySQL's own programs do. Without any, only a connection on this machine is unencrypted. */
async function tlsOf(host: string, parameters: URLSearchParams, caFile: string): Promise<SslOptions | null> {
  const file = parameters.get('ssl-ca');
  // The library can't find an IP address in a certificate.
  const verified =
    file === null && isIP(host.replace(/^\[|\]$/g, '')) === 0 ? 'VERIFY_IDENTITY' : 'VERIFY_CA';
  const mode =
    parameters.get('ssl-mode')?.toUpperCase() ??
    (file === null && isLoopbackHost(host) ? 'DISABLED' : verified);
  if (mode === 'DISABLED') return null;
  return {
    rejectUnauthorized: mode !== 'REQUIRED',
    verifyIdentity: mode === 'VERIFY_IDENTITY',
    ca: await authoritiesIn(file ?? caFile),
  };
}
