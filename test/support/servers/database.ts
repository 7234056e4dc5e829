/** A database server for one test, with its own directory and port, and an unprivileged user. */
import { execFileSync, spawn, spawnSync, type ChildProcess } from 'node:child_process';
import {
  appendFileSync,
  chmodSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import mysql from 'mysql2/promise';
import pg from 'pg';
import { onTestFinished } from 'vitest';
import { freePort } from '../free-ports.ts';

const DEBIAN = '/usr/lib/postgresql';

export type DatabaseKind = 'postgres' | 'mariadb';
export const DATABASE_KINDS: readonly DatabaseKind[] = ['postgres', 'mariadb'];

type Rows = readonly Readonly<Record<string, unknown>>[];

export type Database = Readonly<{
  kind: DatabaseKind;
  url: string;
  /** Runs as the user of `url`, who may do everything there. */
  run: (text: string) => Promise<Rows>;
  /** All of its processes, to freeze it like a machine that hangs. */
  freeze: () => void;
  thaw: () => void;
  /** The directory with its files, to restore them while it is stopped. */
  data: string;
  /** Stops it as for a restart: new connections are refused. */
  stop: () => Promise<void>;
  /** Ends all of its processes without warning. */
  kill: () => Promise<void>;
  /** Resolves when it responds. */
  start: () => Promise<void>;
}>;

/**
 * On another machine of the test: the start of a command line there, and its address. Only for PostgreSQL.
 */
export type DatabaseLocation = Readonly<{
  inside: readonly string[];
  host: string;
  /** Only for its own processes, as NAME=value. */
  environment: readonly string[];
}>;
const HERE: DatabaseLocation = { inside: [], host: '127.0.0.1', environment: [] };

/** How to create, start and query such a server in `directory`. `more`: settings for all programs. */
type Server = Readonly<{
  make: readonly string[];
  start: readonly string[];
  url: string;
  query: (url: string, text: string) => Promise<Rows>;
}>;

function postgres(directory: string, port: number, more: readonly string[]): Server {
  const version = (existsSync(DEBIAN) ? readdirSync(DEBIAN).sort() : []).at(-1);
  const program = (name: string): string =>
    version === undefined ? name : join(DEBIAN, version, 'bin', name);
  const data = ['-D', join(directory, 'data')];
  const form = ['-A', 'trust', '-U', 'lockstep', '--no-sync', '-E', 'UTF8', '--locale=C'];
  const place = ['-k', directory, '-h', '127.0.0.1', '-p', String(port)];
  return {
    make: [program('initdb'), ...data, ...form],
    start: [program('postgres'), ...data, ...place, '-F', ...more],
    url: `postgres://lockstep@127.0.0.1:${port}/postgres`,
    query: queryPostgres,
  };
}

function mariadb(directory: string, port: number, more: readonly string[]): Server {
  const first = join(directory, 'first.sql');
  writeFileSync(first, 'create database if not exists site;\n');
  const data = ['--no-defaults', `--datadir=${join(directory, 'data')}`];
  const small = ['--innodb-log-file-size=4M', '--innodb-data-file-path=ibdata1:4M:autoextend'];
  const place = [
    `--socket=${join(directory, 'socket')}`,
    '--bind-address=127.0.0.1',
    `--port=${port}`,
    `--init-file=${first}`,
  ];
  return {
    make: [
      'mariadb-install-db',
      ...data,
      '--auth-root-authentication-method=normal',
      '--skip-test-db',
      ...small,
    ],
    start: ['mariadbd', ...data, ...place, '--innodb-flush-log-at-trx-commit=0', ...small, ...more],
    url: `mysql://root@127.0.0.1:${port}/site`,
    query: queryMariadb,
  };
}

export async function startDatabase(
  kind: DatabaseKind = 'postgres',
  more: readonly string[] = [],
  place: Partial<DatabaseLocation> = {},
): Promise<Database> {
  const { inside: machine, host, environment } = { ...HERE, ...place };
  const directory = mkdtempSync(join(tmpdir(), 'lockstep-database-'));
  const remove = (): void => rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
  const port = await freePort();
  const { make, start, url, query } = (kind === 'postgres' ? postgres : mariadb)(directory, port, more);
  const isRoot = process.getuid?.() === 0;
  // Neither of them runs as root.
  const as = isRoot ? ['setpriv', '--reuid', 'nobody', '--regid', 'nogroup', '--clear-groups'] : ['env'];
  if (isRoot) execFileSync('chown', ['-R', 'nobody:nogroup', directory]);
  chmodSync(directory, 0o700);
  const [begin = '', ...args] = as;
  const inside = { cwd: directory, env: { ...process.env, PATH: `${process.env['PATH'] ?? ''}:/usr/sbin` } };
  const made = spawnSync(begin, [...args, ...make], { ...inside, encoding: 'utf8' });
  if (made.status !== 0) {
    remove();
    throw new Error(`no database: ${made.stdout}${made.stderr}${String(made.error ?? '')}`);
  }
  const data = join(directory, 'data');
  const settings: string[] = [];
  if (host !== HERE.host) {
    appendFileSync(join(data, 'pg_hba.conf'), 'host all all samenet trust\n');
    settings.push('-h', host);
  }
  const begun = (): Readonly<{ server: ChildProcess; gone: Promise<unknown> }> => {
    const own = ['env', ...environment, ...start, ...settings];
    const [program = '', ...line] = [...machine, begin, ...args, ...own];
    const child = spawn(program, line, { ...inside, stdio: 'ignore', detached: true });
    return { server: child, gone: new Promise((settle) => child.once('exit', settle)) };
  };
  let { server, gone } = begun();
  const signal = (name: NodeJS.Signals): void => {
    const children = spawnSync('pgrep', ['-P', String(server.pid)], { encoding: 'utf8' }).stdout.split('\n');
    for (const pid of [server.pid, ...children.filter((line) => line !== '').map(Number)])
      if (pid !== undefined) killIfThere(pid, name);
  };
  onTestFinished(async () => {
    signal('SIGCONT');
    // Stops it immediately, because its data is no longer needed.
    server.kill(kind === 'postgres' ? 'SIGQUIT' : 'SIGKILL');
    await gone;
    remove();
  });
  // Its socket is a file, so it can also be used from here.
  const own = host === HERE.host ? url : `${url}?host=${encodeURIComponent(directory)}`;
  const run: Database['run'] = (text) => query(own, text);
  const answers = async (): Promise<void> => {
    while (
      !(await run('select 1').then(
        () => true,
        () => false,
      ))
    ) {
      const end = server.exitCode ?? server.signalCode;
      if (end !== null) throw new Error(`the database has ended with ${end}`);
      await new Promise((again) => setTimeout(again, 50));
    }
  };
  await answers();
  return {
    kind,
    url: url.replace(HERE.host, host),
    run,
    freeze: () => signal('SIGSTOP'),
    thaw: () => signal('SIGCONT'),
    data,
    stop: async () => {
      server.kill(kind === 'postgres' ? 'SIGINT' : 'SIGTERM');
      await gone;
    },
    kill: async () => {
      // Stopped first, so that it starts no more processes.
      server.kill('SIGSTOP');
      signal('SIGKILL');
      await gone;
      // Its processes may not have been collected yet, and would count as a running server.
      rmSync(join(data, 'postmaster.pid'), { force: true });
    },
    start: async () => {
      // PostgreSQL refuses to start while a killed process still has its shared memory.
      for (let attempt = 1; ; attempt += 1) {
        ({ server, gone } = begun());
        try {
          return await answers();
        } catch (failure) {
          if (attempt === 10) throw failure;
        }
      }
    },
  };
}

/** The process for one connection may have ended meanwhile. */
function killIfThere(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch (failure) {
    if (!(failure instanceof Error && 'code' in failure && failure.code === 'ESRCH')) throw failure;
  }
}

async function queryPostgres(url: string, text: string): Promise<Rows> {
  const client = new pg.Client({ connectionString: url });
  client.on('error', () => undefined);
  await client.connect();
  try {
    return (await client.query<Record<string, unknown>>(text)).rows;
  } finally {
    await client.end();
  }
}

async function queryMariadb(url: string, text: string): Promise<Rows> {
  const client = await mysql.createConnection({ uri: url, multipleStatements: true });
  try {
    const [rows] = await client.query(text);
    return Array.isArray(rows) ? (rows as Rows) : [];
  } finally {
    await client.end();
  }
}
