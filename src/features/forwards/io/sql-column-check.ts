/**
 * Checks for columns that would make the database refuse every message, for `lockstep forward try`. It inserts no row.
 */
import { errorCode } from '../../../base/index.ts';
import { rowsIn, type SqlQuery, type SqlTable } from './sql-table.ts';

/** `isCertain`: false if a trigger or a rule may correct the row. */
export type ColumnIssue = Readonly<{ why: string; todo: string; isCertain: boolean }>;

/** The columns of `$1` that need a value and are not in `$2`. A partition can have triggers of its own. */
const UNFILLED = `select a.attname as name, c.relkind <> 'r' or c.relhasrules or exists (
    select from pg_catalog.pg_trigger g where g.tgrelid = c.oid and g.tgtype & 7 = 7 and g.tgenabled <> 'D'
  ) as "mayBeFilled"
from pg_catalog.pg_class c
join pg_catalog.pg_attribute a on a.attrelid = c.oid and a.attnum > 0 and not a.attisdropped
join pg_catalog.pg_type t on t.oid = a.atttypid
where c.oid = $1::text::regclass and c.relkind in ('r', 'p') and a.attname::text <> all ($2::text[])
  and (a.attnotnull or t.typnotnull) and not a.atthasdef and a.attidentity = '' and t.typdefault is null
order by a.attnum`;

/** The values that have the same form in every message, with the type that suits them. */
const SAMPLES: Readonly<Record<string, readonly [sample: string, type: string]>> = {
  time: ['2026-12-18T08:20:47.983Z', 'timestamptz'],
  id: ['f/1.204.0', 'text'],
  payload: ['\\x31', 'bytea'],
};

/** The class of errors for values that can't be converted. Constraints may accept other values than the sample. */
const DATA_EXCEPTION = '22';
const CONSTRAINT = '23';

/** Rejects if the database fails for another reason. */
export async function columnIssuesOf(table: SqlTable, query: SqlQuery): Promise<ColumnIssue[]> {
  const unfilled = await query(UNFILLED, [table.name, table.columns.map(({ name }) => name)]);
  const issues = unfilled.map(({ name, mayBeFilled }): ColumnIssue => ({
    why: `the column ${String(name)} is NOT NULL and gets no value, so every message is refused${mayBeFilled === true ? ' unless a trigger fills it' : ''}`,
    todo: 'Add it to `sql.columns`, or give it a default',
    isCertain: mayBeFilled !== true,
  }));
  for (const { name, value, source } of table.columns) {
    const [sample, type] = SAMPLES[source.kind] ?? [];
    if (type === undefined) continue;
    try {
      await query(`select count(*) from ${rowsIn(table)}`, [JSON.stringify([{ [name]: sample }])]);
    } catch (error) {
      const code = errorCode(error) ?? '';
      if (code.startsWith(CONSTRAINT)) continue;
      if (!code.startsWith(DATA_EXCEPTION)) throw error;
      issues.push({
        why: `the column ${name} can't take \`${value}\`, so every message is refused`,
        todo: `Change its type to ${type}, or correct \`sql.columns\``,
        isCertain: true,
      });
    }
  }
  return issues;
}
