/** Turns the errors of PostgreSQL into failures of a forward. Source: PostgreSQL's manual, appendix A (error codes). */
import { errorCode, errorText } from '../../../base/index.ts';
import type { ForwardFailure } from '../core/index.ts';
import { DestinationTimeoutError } from './timeouts.ts';
import {
  connectionFailure,
  temporaryFailure,
  throttledFailure,
  messageFailure,
  setupFailure,
  forwardFailure,
} from './failures.ts';

/** The database, for display. `redact`: returns the start of a text without the password. */
export type DatabaseLabel = Readonly<{ name: string; redact: (text: string) => string }>;

/** The first pattern that matches the code of an error counts. Its first two characters are a class. */
const KINDS: readonly (readonly [RegExp, ForwardFailure['kind']])[] = [
  // Data, constraints, limits, errors that the site's own triggers raise, check options of views.
  [/^(22|23|44|54|P0)/, 'message'],
  // statement_timeout, lock_timeout, transaction_timeout.
  [/^(57014|55P03|25P04)/, 'timeout'],
  // The process has ended or has no memory left; internal errors.
  [/^(08|57P01|57P02|53200|XX)/, 'unclear'],
  // Collisions, resources, locks, shutdown, disk.
  [/^(40|53|55|57|58)/, 'later'],
];

/** This server is a standby of the database. */
const READ_ONLY = '25006';

const REMEDIES: Readonly<Record<string, string>> = {
  '28': 'Correct `user` or `passwordFile`, or the permissions in pg_hba.conf',
  '3D': 'Create the database, or correct `to`',
  '3F': 'Correct `sql.table`, or create the schema',
  '42': 'Correct `sql.table` and `sql.columns`, or the table',
  '42501': 'Grant the missing permission',
};

/** `where`: the calls of functions in which it occurred. `routine`: the function of PostgreSQL that has raised it. */
type DatabaseError = Error & Readonly<{ where?: string; routine?: string }>;

/** Only errors from the database itself have a severity. */
export const isFromDatabase = (error: unknown): error is DatabaseError =>
  error instanceof Error && 'severity' in error;

/** For an error while no rows were on their way. */
export function sqlOpenFailure(database: DatabaseLabel, error: unknown): ForwardFailure {
  if (!isFromDatabase(error)) return withoutCode(database, error);
  const code = errorCode(error) ?? '';
  if (code === READ_ONLY)
    return temporaryFailure(
      `${database.name} is read-only`,
      'Check which server of the database is the primary',
    );
  const why = `${database.name}: ${database.redact(error.message)}`;
  if (KINDS.some(([codes]) => codes.test(code))) return temporaryFailure(why);
  return setupFailure(
    why,
    REMEDIES[code] ?? REMEDIES[code.slice(0, 2)] ?? 'Check the settings of the database',
  );
}

/** For an error of a statement with rows. The same statement has worked without rows. */
export function sqlInsertFailure(database: DatabaseLabel, error: unknown): ForwardFailure {
  const { name, redact } = database;
  if (error instanceof DestinationTimeoutError) return forwardFailure('timeout', `${name} ${error.message}`);
  const code = errorCode(error) ?? '';
  if (!isFromDatabase(error))
    return /^(ETIMEDOUT|E(HOST|NET)(UNREACH|DOWN))$/.test(code)
      ? connectionFailure(name, error)
      : forwardFailure(
          'unclear',
          `the connection to ${name} ended during an insert: ${redact(errorText(error))}`,
        );
  const kind = KINDS.find(([codes]) => codes.test(code))?.[1];
  // A policy for rows refuses with the code of a missing permission.
  if (kind === 'message' || error.routine === 'ExecWithCheckOptions')
    return messageFailure(redact(error.message));
  const failure = sqlOpenFailure(database, error);
  // A trigger can fail with any code, and perhaps only for some rows.
  const isOfTable = code === READ_ONLY || (/^(42|3F)/.test(code) && error.where === undefined);
  if (isOfTable) return failure;
  return kind === 'later' ? throttledFailure(failure.why) : { ...failure, kind: kind ?? 'unclear' };
}

/** Errors of the library that persist until an operator fixes the cause. */
const PERMANENT = /SASL|password|authentication/i;

function withoutCode({ name, redact }: DatabaseLabel, error: unknown): ForwardFailure {
  const code = errorCode(error);
  if (code !== null) {
    const failure = connectionFailure(name, error);
    const plain =
      '. To accept any certificate, write `sslmode=no-verify` in `to`, or `sslmode=disable` for no TLS';
    return /CERT|UNABLE_TO/.test(code) ? { ...failure, todo: failure.todo + plain } : failure;
  }
  const text = errorText(error);
  if (text.includes('does not support SSL'))
    return setupFailure(
      `${name} does not support SSL, and this forward never falls back to plain text, even with sslmode=prefer or allow`,
      'Turn on `ssl` in postgresql.conf. To connect without encryption, write `sslmode=disable` in `to`',
    );
  return PERMANENT.test(text)
    ? setupFailure(`${name}: ${redact(text)}`, 'Check `to`, `user` and `passwordFile`')
    : temporaryFailure(`the connection to ${name} failed: ${redact(text)}`);
}
