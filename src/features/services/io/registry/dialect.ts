/**
 * The statements and settings that differ between the kinds of database. Everything they share is in
 * database-registry.ts.
 */
import { errorText } from '../../../../base/index.ts';

/** One connection. After a failed statement it is dropped, and the next one opens another. */
export type DatabaseConnection = Readonly<{
  /** True if the connection has ended between two statements. */
  isLost: () => boolean;
  /** `text` has a `?` for each value. Rejects if there is no answer within a heartbeat interval. */
  query: (text: string, values: readonly SqlValue[]) => Promise<QueryResult>;
  /** Drops the connection with its socket, because a half-open one would never end on its own. */
  drop: () => void;
  end: () => Promise<void>;
}>;

export type SqlValue = string | number;

export type QueryResult = Readonly<{
  rows: readonly Readonly<Record<string, unknown>>[];
  /** Number of rows that the statement has changed. */
  changed: number;
}>;

export type DatabaseConnectionSettings = Readonly<{
  url: string;
  /** Empty if the URL contains the password, or if none is needed. */
  passwordFile: string;
  /** The authority that must have signed the database's certificate; empty for those that this system trusts. */
  caFile: string;
  name: string;
  heartbeatMs: number;
}>;

export type SqlDialect = Readonly<{
  /**
   * The statements that create the two tables, one each. They are run by this server, or printed for sites
   * where it may not create tables.
   */
  tables: readonly string[];
  /** Returns a row if both tables exist. */
  tablesExist: string;
  /**
   * The time when the expression is evaluated, not when the transaction or statement started, because the
   * statement may have waited for a lock since.
   */
  now: string;
  /** Like `now`, in whole milliseconds since 1970. */
  nowMs: string;
  /** The value as milliseconds, to be added to a time. */
  milliseconds: string;
  /** Registers this server under its name. Values: name, run, host, port, pair. */
  register: string;
  /**
   * Creates the row of a service if it is missing. Its beats start with the time, so that it differs from a
   * row that was lost.
   */
  addService: string;
  /**
   * Codes of errors that changed nothing, because another server was in the way at that moment. The same
   * statement may be repeated immediately.
   */
  collisions: readonly string[];
  /** The error code for a row that stays locked. A connection waits only a moment for that, and can still be used. */
  locked: string;
  /** The error code for a missing column. */
  noColumn: string;
  connect: (settings: DatabaseConnectionSettings) => Promise<DatabaseConnection>;
}>;

/** Adds what to write to an error of TLS. `plain`: the parameter of the URL that turns TLS off. */
export function withTlsRemedy(failure: unknown, plain: string): unknown {
  const why = errorText(failure).replace(/; if the root CA .*/, '');
  if (!/does not support (SSL|secure)|certificate/i.test(why)) return failure;
  const todo = `Give the database a certificate, and set registry.caFile. To connect without encryption, add ?${plain} to registry.url`;
  return new Error(`${why}. ${todo}`, { cause: failure });
}
