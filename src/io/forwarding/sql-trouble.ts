/** Turns the errors of PostgreSQL into failures of a forward. Source: PostgreSQL's manual, appendix A (error codes). */
import { errorCode, errorText } from '../../base/index.ts';
import type { Trouble } from '../../core/forwards/index.ts';
import { TimedOut } from './in-time.ts';
import { connectionTrouble, later, pause, refusal, setUp, troubleOf } from './trouble.ts';

/** The database, for display. `redact`: returns the start of a text without the password. */
export type Database = Readonly<{ name: string; shown: (text: string) => string }>;

/** The first pattern that matches the code of an error counts. Its first two characters are a class. */
const KINDS: readonly (readonly [RegExp, Trouble['kind']])[] = [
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
export function openingTrouble(database: Database, error: unknown): Trouble {
  if (!isFromDatabase(error)) return withoutCode(database, error);
  const code = errorCode(error) ?? '';
  if (code === READ_ONLY)
    return later(`${database.name} is read-only`, 'Check which server of the database is the primary');
  const why = `${database.name}: ${database.shown(error.message)}`;
  if (KINDS.some(([codes]) => codes.test(code))) return later(why);
  return setUp(why, REMEDIES[code] ?? REMEDIES[code.slice(0, 2)] ?? 'Check the settings of the database');
}

/** For an error of a statement with rows. The same statement has worked without rows. */
export function insertTrouble(database: Database, error: unknown): Trouble {
  const { name, shown } = database;
  if (error instanceof TimedOut) return troubleOf('timeout', `${name} ${error.message}`);
  const code = errorCode(error) ?? '';
  if (!isFromDatabase(error))
    return /^(ETIMEDOUT|E(HOST|NET)(UNREACH|DOWN))$/.test(code)
      ? connectionTrouble(name, error)
      : troubleOf('unclear', `the connection to ${name} ended during an insert: ${shown(errorText(error))}`);
  const kind = KINDS.find(([codes]) => codes.test(code))?.[1];
  // A policy for rows refuses with the code of a missing permission.
  if (kind === 'message' || error.routine === 'ExecWithCheckOptions') return refusal(shown(error.message));
  const trouble = openingTrouble(database, error);
  // A trigger can fail with any code, and perhaps only for some rows.
  const isOfTable = code === READ_ONLY || (/^(42|3F)/.test(code) && error.where === undefined);
  if (isOfTable) return trouble;
  return kind === 'later' ? pause(trouble.why) : { ...trouble, kind: kind ?? 'unclear' };
}

/** Errors of the library that persist until an operator fixes the cause. */
const FOR_GOOD = /SASL|password|authentication/i;

function withoutCode({ name, shown }: Database, error: unknown): Trouble {
  if (errorCode(error) !== null) return connectionTrouble(name, error);
  const text = errorText(error);
  if (text.includes('does not support SSL'))
    return setUp(
      `${name} does not support SSL, and this forward never falls back to plain text, even with sslmode=prefer or allow`,
      'Turn on `ssl` in postgresql.conf. To connect without encryption, write `sslmode=disable` in `to`',
    );
  return FOR_GOOD.test(text)
    ? setUp(`${name}: ${shown(text)}`, 'Check `to`, `user` and `passwordFile`')
    : later(`the connection to ${name} failed: ${shown(text)}`);
}
