/**
 * PostgreSQL as the destination of a forward. It stores each message once. The table `lockstep_marks` has the position
 * of the last message that was stored. The transaction that inserts rows moves it too, and only from the expected
 * position. So after a lost answer or a takeover, the position shows what is there, and of two servers only one can
 * store a message.
 */
import { errorCode } from '../../../base/index.ts';
import {
  secretRedactor,
  parsePosition,
  positionText,
  type ForwardPosition,
  type ForwardFailure,
} from '../core/index.ts';
import type {
  DestinationPosition,
  BatchDestination,
  OutboundMessage,
  PutResult,
  ForwardTarget,
  ConnectionTestResult,
} from '../ports.ts';
import { postgresClient, type PostgresClient } from '../../../io/postgres/index.ts';
import type { ForwardRequestBody } from './request-body.ts';
import { connectToDestination, hostPortOf, readForwardTlsFiles } from './connect.ts';
import { withRequestTimeout, requestTimeoutMs } from './timeouts.ts';
import type { PayloadEncoder } from './payload-encoder.ts';
import { columnIssuesOf } from './sql-column-check.ts';
import { runPipeline, type PipelineResult, type SqlStatement } from './sql-pipeline.ts';
import { BadMessageError, RowEncoder } from './sql-rows.ts';
import {
  columnWarnings,
  describeTable,
  insertStatement,
  sameTypesStatement,
  type SqlQuery,
  type SqlTable,
} from './sql-table.ts';
import { sqlInsertFailure, isFromDatabase, sqlOpenFailure, type DatabaseLabel } from './sql-failures.ts';
import { fileFailure, temporaryFailure, messageFailure, setupFailure } from './failures.ts';

/**
 * `refused`: positions of earlier messages that were refused and may still be in the pair's queue, and then the mark.
 * There, the mark needs no change of an existing table. Release 0.8.0 ignores it, and removes it with its next batch.
 */
export const MARKS_TABLE = `create table if not exists lockstep_marks (
  pair     text not null,
  forward  text not null,
  position text not null,
  refused  text not null default '',
  primary key (pair, forward)
)`;

/** Before any message. */
const START: ForwardPosition = { epoch: 0, seq: 0, index: 0 };

const NO_POSITION: DestinationPosition = { kind: 'open', through: null, refused: [] };

const READ = 'select position, refused from lockstep_marks where pair = $1 and forward = $2';
const BEGIN =
  'insert into lockstep_marks (pair, forward, position) values ($1, $2, $3) on conflict do nothing';

/** Lets the rest of the transaction know whether the mark was at the expected position. */
const MOVE = `update lockstep_marks set position = $1, refused = $2
where pair = $3 and forward = $4 and position = $5
returning set_config('lockstep.moved', 'yes', true)`;
const HAS_MOVED = "current_setting('lockstep.moved', true) = 'yes'";

/**
 * A forward gives up a batch after `ackTimeout`. An older transaction belongs to a connection that was lost in the
 * middle of a statement, and it would block the mark until the database notices.
 */
const END_LOST = `select pg_terminate_backend(pid) from pg_stat_activity
where application_name = $1 and usename = current_user and pid <> pg_backend_pid()
  and xact_start < clock_timestamp() - $2 * interval '1 millisecond'`;

const CLOSE_TIMEOUT_MS = 1_000;

/** PostgreSQL cuts longer names. */
const NAME_MAX = 63;

const [NO_TABLE, NO_PERMISSION, DIVISION_BY_ZERO] = ['42P01', '42501', '22012'];

/** A connection whose table has been checked. */
type Ready = Readonly<{ opened: PostgresClient; table: SqlTable; rows: RowEncoder }>;

export class PostgresDestination implements BatchDestination {
  readonly #target: ForwardTarget;
  readonly #payloads: PayloadEncoder;
  readonly #pairId: () => string;
  #database: DatabaseLabel;
  #opened: PostgresClient | null = null;
  #ready: Ready | null = null;
  /** Changes when the connection is dropped, even while it is being opened. */
  #connection = 0;

  constructor(target: ForwardTarget, payloads: PayloadEncoder, pairId: () => string) {
    this.#target = target;
    this.#payloads = payloads;
    this.#pairId = pairId;
    this.#database = { name: hostPortOf(target.address).name, redact: secretRedactor([]) };
  }

  open(): Promise<DestinationPosition | ForwardFailure> {
    return this.#open({ endsLost: true });
  }

  async put(
    batch: readonly OutboundMessage[],
    after: ForwardPosition | null,
    refused: readonly ForwardPosition[],
    mark: string,
  ): Promise<PutResult> {
    const last = batch.at(-1)?.position;
    if (last === undefined) return { kind: this.#ready === null ? 'moved' : 'taken' };
    const move = this.#move(
      after === null ? '' : positionText(after),
      positionText(last),
      [...refused.map(positionText), mark].join(' '),
    );
    return this.#insert(batch, async ({ opened, table }, rows) => {
      const statements = [...move, this.#insertion(table, rows), { text: sameTypesStatement(table) }];
      const { counts, error } = await runPipeline(opened.client, statements);
      if (counts.length === statements.length - 1 && errorCode(error) === DIVISION_BY_ZERO) {
        this.#ready = null;
        return 'moved';
      }
      throwIfFailed({ counts, error });
      // The rows are not counted, because triggers and rules can redirect them.
      return move.length > 0 && counts[0] === 0 ? 'moved' : 'taken';
    });
  }

  dryRun(message: OutboundMessage): Promise<PutResult> {
    return this.#insert([message], async ({ opened, table }, rows) => {
      const outcome = await runPipeline(opened.client, [
        { text: 'begin' },
        { text: insertStatement(table, 'true'), values: [rows] },
        // Deferred constraints would be checked only by a commit.
        { text: 'set constraints all immediate' },
      ]);
      // Closing the connection also ends the transaction.
      await opened.client.query('rollback').catch(() => this.#drop(opened));
      throwIfFailed(outcome);
      return 'taken';
    });
  }

  async test(): Promise<ConnectionTestResult> {
    // The forward itself may be in the middle of a large message.
    const result = await this.#open({ endsLost: false });
    if (result.kind !== 'open') return result;
    if (this.#ready === null) return temporaryFailure(`${this.#database.name} closed the connection`);
    const { opened, table } = this.#ready;
    const { address, forward } = this.#target;
    try {
      const issues = await withRequestTimeout(forward.ackTimeout, columnIssuesOf(table, queryOf(opened)));
      const certain = issues.find(({ isCertain }) => isCertain);
      if (certain !== undefined) return setupFailure(`${this.#database.name}: ${certain.why}`, certain.todo);
      const doubts = issues.map(({ why, todo }) => `${why}. ${todo}`);
      return { kind: 'works', warnings: [...sslWarnings(address), ...columnWarnings(table), ...doubts] };
    } catch (error) {
      this.#drop(opened);
      return sqlOpenFailure(this.#database, error);
    }
  }

  async close(): Promise<void> {
    const opened = this.#opened;
    this.#forget();
    if (opened === null) return;
    // Closes the connection cleanly, because the database logs connections that end abruptly.
    await withRequestTimeout(CLOSE_TIMEOUT_MS, opened.client.end()).catch(() => undefined);
    opened.drop();
  }

  get #hasMarks(): boolean {
    return this.#target.forward.sql.marks;
  }

  async #open({ endsLost }: Readonly<{ endsLost: boolean }>): Promise<DestinationPosition | ForwardFailure> {
    const { name, forward } = this.#target;
    const open = async (): Promise<DestinationPosition | ForwardFailure> => {
      const opened = this.#opened ?? (await this.#connect());
      if ('kind' in opened) return opened;
      const query = queryOf(opened);
      if (this.#hasMarks && endsLost)
        await query(END_LOST, [`lockstep ${name}`.slice(0, NAME_MAX), forward.ackTimeout]);
      const position = this.#hasMarks ? await this.#readMark(query) : NO_POSITION;
      if (position.kind !== 'open') return position;
      const table = await describeTable(forward.sql, query);
      // Checks columns and permissions without a row.
      throwIfFailed(
        await runPipeline(opened.client, [...this.#move('none', '', ''), this.#insertion(table, '[]')]),
      );
      if (this.#opened === opened)
        this.#ready = { opened, table, rows: new RowEncoder(table, this.#payloads) };
      return position;
    };
    this.#ready = null;
    try {
      return await withRequestTimeout(forward.ackTimeout, open());
    } catch (error) {
      // Closes it cleanly if the database has answered.
      if (isFromDatabase(error)) void this.close();
      else this.#drop(this.#opened);
      return sqlOpenFailure(this.#database, error);
    }
  }

  async #connect(): Promise<PostgresClient | ForwardFailure> {
    const { name, forward, address } = this.#target;
    const connection = this.#connection;
    const url = new URL(address);
    if (url.username === '') url.username = encodeURIComponent(forward.user);
    url.pathname = url.pathname.replace(/(?<=[^/])\/+$/, '');
    let opened: PostgresClient;
    try {
      opened = await postgresClient({
        url: url.href,
        passwordFile: forward.passwordFile,
        tls: () => readForwardTlsFiles(forward),
        isSecured: forward.caFile !== '' || forward.certificateFile !== '',
        // The callers enforce the overall timeout.
        timeoutMs: 0,
        name,
      });
    } catch (error) {
      return fileFailure(error);
    }
    const { client } = opened;
    // The library reads a password from ~/.pgpass only when the database asks for it.
    this.#database = { ...this.#database, redact: (text) => secretRedactor([client.password ?? ''])(text) };
    client.on('error', () => this.#drop(opened));
    // A host that starts with a slash is the directory of a socket.
    if (!client.host.startsWith('/'))
      opened.use(await connectToDestination(client, { tls: null, timeoutMs: forward.ackTimeout }));
    if (connection !== this.#connection) {
      opened.drop();
      return temporaryFailure('the connection was closed');
    }
    this.#opened = opened;
    await client.connect();
    return opened;
  }

  async #readMark(query: SqlQuery): Promise<DestinationPosition | ForwardFailure> {
    const { name } = this.#target;
    const own = [this.#pairId(), name];
    let mark;
    try {
      [mark] = await query(READ, own);
    } catch (error) {
      if (errorCode(error) !== NO_TABLE) throw error;
      const failure = await this.#createTable(query);
      if (failure !== null) return failure;
    }
    if (mark === undefined) {
      await query(BEGIN, [...own, positionText(START)]);
      return { kind: 'open', through: START, refused: [] };
    }
    const through = parsePosition(String(mark['position']));
    const words = String(mark['refused']).split(' ');
    const refused = words.flatMap((text) => parsePosition(text) ?? []);
    if (through !== null)
      return { kind: 'open', through, refused, mark: words.find((text) => text.includes('/')) };
    return setupFailure(
      `${this.#database.name}: the position in lockstep_marks is damaged`,
      `Correct it, or delete the row of ${name}. Then all queued messages are stored`,
    );
  }

  async #createTable(query: SqlQuery): Promise<ForwardFailure | null> {
    try {
      await query(MARKS_TABLE, []);
      return null;
    } catch (error) {
      if (errorCode(error) !== NO_PERMISSION) throw error;
      return setupFailure(
        `${this.#database.name}: the table lockstep_marks is missing, and this user may not create it`,
        `Run this there, and grant the user select, insert and update: ${MARKS_TABLE.replaceAll(/\s+/g, ' ')}`,
      );
    }
  }

  /** Returns no statement for a forward without marks. */
  #move(from: string, to: string, refused: string): SqlStatement[] {
    return this.#hasMarks
      ? [{ text: MOVE, values: [to, refused, this.#pairId(), this.#target.name, from] }]
      : [];
  }

  #insertion(table: SqlTable, rows: ForwardRequestBody | string): SqlStatement {
    return { text: insertStatement(table, this.#hasMarks ? HAS_MOVED : 'true'), values: [rows] };
  }

  /** Makes the rows and calls `send`. Drops the connection after any error that may have ended it. */
  async #insert(
    batch: readonly OutboundMessage[],
    send: (ready: Ready, rows: ForwardRequestBody) => Promise<'taken' | 'moved'>,
  ): Promise<PutResult> {
    const ready = this.#ready;
    if (ready === null) return { kind: 'moved' };
    let rows: ForwardRequestBody;
    try {
      rows = await ready.rows.of(batch);
    } catch (error) {
      if (error instanceof BadMessageError) return messageFailure(error.message);
      throw error;
    }
    if (this.#ready !== ready) return { kind: 'moved' };
    try {
      const ms = requestTimeoutMs(this.#target.forward.ackTimeout, batch.length, rows.length);
      return { kind: await withRequestTimeout(ms, send(ready, rows)) };
    } catch (error) {
      const failure = sqlInsertFailure(this.#database, error);
      if (!isFromDatabase(error) || failure.kind === 'unclear') this.#drop(ready.opened);
      return failure;
    }
  }

  #drop(opened: PostgresClient | null): void {
    if (opened === this.#opened) this.#forget();
    opened?.drop();
  }

  #forget(): void {
    this.#connection += 1;
    this.#opened = null;
    this.#ready = null;
  }
}

const queryOf =
  ({ client }: PostgresClient): SqlQuery =>
  async (text, values) =>
    (await client.query<Record<string, unknown>>(text, [...values])).rows;

function throwIfFailed({ error }: PipelineResult): void {
  if (error !== null) throw error;
}

function sslWarnings(address: string): string[] {
  const { searchParams } = new URL(address);
  const mode = searchParams.getAll('sslmode').at(-1) ?? '';
  if (!['allow', 'prefer', 'require', 'verify-ca'].includes(mode) || searchParams.has('uselibpqcompat'))
    return [];
  return [
    `unlike in psql, sslmode=${mode} requires TLS and checks the certificate and its name. Write sslmode=verify-full, which means the same`,
  ];
}
