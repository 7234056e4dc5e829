/** The operator's table as the database describes it, and the statements that fill it. */
import { columnSource, type ColumnSource } from '../core/index.ts';
import type { Forward } from '../options.ts';

export type SqlColumn = Readonly<{
  /** The name in the profile, and in the database, which cuts long names. */
  written: string;
  name: string;
  /** As in the profile, for example `json.value`. */
  value: string;
  source: ColumnSource;
  /** Null if the table has no such column. */
  typeId: number | null;
  /** The type behind domains and arrays, if it needs care. */
  type: 'date' | 'timestamp' | 'timestamptz' | 'text' | 'other';
}>;

export type SqlTable = Readonly<{
  /** Quoted, with the schema. Without it, `line` and `point` would mean built-in types. */
  name: string;
  columns: readonly SqlColumn[];
  isUtf8: boolean;
}>;

type Rows = readonly Readonly<Record<string, unknown>>[];
export type SqlQuery = (text: string, values: readonly unknown[]) => Promise<Rows>;

export const quoteIdentifier = (name: string): string => `"${name.replaceAll('"', '""')}"`;
export const quoteTableName = (table: string): string => table.split('.').map(quoteIdentifier).join('.');

/** Returns a row for each name in `$2`, in that order. Every user may read these catalogues. */
const DESCRIBE = `select s.nspname as schema, c.relname as relation, w.name::name as name, a.atttypid as id,
  current_setting('server_encoding') as encoding,
  (with recursive chain as (
    select t.oid, t.typbasetype, t.typelem, t.typcategory from pg_catalog.pg_type t where t.oid = a.atttypid
    union all
    select t.oid, t.typbasetype, t.typelem, t.typcategory from pg_catalog.pg_type t, chain
    where t.oid in (chain.typbasetype, chain.typelem)
  ) select min(case when oid = 1082 then 'date' when oid = 1114 then 'timestamp' when oid = 1184 then 'timestamptz'
    when typcategory = 'S' or oid in (17, 114, 3802) then 'text' end) from chain) as type
from pg_catalog.pg_class c
join pg_catalog.pg_namespace s on s.oid = c.relnamespace
cross join unnest($2::text[]) with ordinality as w (name, n)
left join pg_catalog.pg_attribute a on a.attrelid = c.oid and a.attname = w.name::name and not a.attisdropped
where c.oid = $1::text::regclass
order by w.n`;

/** Rejects with the database's error if there is no such table. */
export async function describeTable({ table, columns }: Forward['sql'], query: SqlQuery): Promise<SqlTable> {
  const rows = await query(DESCRIBE, [quoteTableName(table), Object.keys(columns)]);
  const [first = {}] = rows;
  return {
    name: [first['schema'], first['relation']].map((name) => quoteIdentifier(String(name))).join('.'),
    isUtf8: first['encoding'] === 'UTF8',
    columns: Object.entries(columns).map(([written, value], n) => {
      const source = columnSource(value);
      if (source === null) throw new Error(`sql.columns.${written}: there is no value ${value}`);
      const { name, id, type } = rows[n] ?? {};
      const known = (['date', 'timestamp', 'timestamptz', 'text'] as const).find((one) => one === type);
      const typeId = typeof id === 'number' ? id : null;
      return { written, name: String(name), value, source, typeId, type: known ?? 'other' };
    }),
  };
}

/**
 * `$1` is a JSON list of rows, and the database converts each value to the type of its column. It starts each row from
 * one of NULLs. With NULL in place of that row, it would check the domains of unused columns.
 */
export const rowsIn = ({ name }: SqlTable): string =>
  `json_populate_recordset(row((null::${name}).*)::${name}, $1::json)`;

/** `$1`: as in `rowsIn`. */
export function insertStatement(table: SqlTable, condition: string): string {
  const names = table.columns.map((column) => quoteIdentifier(column.name));
  return `insert into ${table.name} (${names.join(', ')})
select ${names.map((one) => `r.${one}`).join(', ')}
from ${rowsIn(table)} as r
where ${condition}`;
}

/** Divides by zero if a column has another type by now, so that values for the old type are not stored. */
export function sameTypesStatement({ name, columns }: SqlTable): string {
  const same = columns.map(
    (one) => `pg_typeof((null::${name}).${quoteIdentifier(one.name)})::oid = ${one.typeId ?? 0}`,
  );
  return `select 1 / (${same.join(' and ')})::int`;
}

/** Returns sentences about columns that may not get what the operator expects. */
export const columnWarnings = ({ columns }: SqlTable): string[] =>
  columns.flatMap(({ written, name, type }) => [
    ...(written === name ? [] : [`PostgreSQL cuts the column name ${written} to ${name}. Use that name`]),
    ...(type === 'timestamp'
      ? [
          `the column ${name} has no time zone, so it gets times in UTC. Use the type timestamptz to see local times`,
        ]
      : []),
    ...(type === 'date'
      ? [`the column ${name} is a date, so it gets the day in UTC for \`time\` and Unix times`]
      : []),
  ]);
