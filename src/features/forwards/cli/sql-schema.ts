/** Prints the SQL schema that a forward to a database needs, for sites where its user may not create tables. */
import { unescape } from 'node:querystring';
import { MARKS_TABLE, quoteIdentifier, quoteTableName } from '../io/index.ts';
import type { Profile } from '../../../profile/index.ts';

/** The types of columns by the start of their value. Everything else is text. */
const TYPES: Readonly<Record<string, string>> = {
  time: 'timestamptz',
  payload: 'bytea',
  json: 'double precision',
};

export function sqlSchemaFor({ to: [address = ''], user, sql }: Profile['forwards'][string]): string {
  const { table, columns, marks } = sql;
  const { username } = new URL(address);
  const role = quoteIdentifier(unescape(username) || user || 'lockstep');
  const tableName = quoteTableName(table);
  const rows = Object.entries(columns).map(([column, value]) => {
    const [kind = ''] = value.split('.');
    return `  ${quoteIdentifier(column)} ${value === 'json' ? 'jsonb' : (TYPES[kind] ?? 'text')}`;
  });
  const hasValues = Object.values(columns).some((value) => value.startsWith('json.'));
  return [
    '-- The table for the messages, if there is none yet.',
    ...(hasValues
      ? [
          '-- Change the type of columns whose values are not numbers, for example to text, or to timestamptz for Unix times.',
        ]
      : []),
    `create table if not exists ${tableName} (\n${rows.join(',\n')}\n);`,
    `grant insert on ${tableName} to ${role};`,
    ...(marks
      ? [
          '',
          '-- The positions of forwards, so that each message is stored once.',
          `${MARKS_TABLE};`,
          `grant select, insert, update on lockstep_marks to ${role};`,
        ]
      : []),
    '',
  ].join('\n');
}
