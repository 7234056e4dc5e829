/**
 * Runs a pipeline of SQL statements as one transaction, in one round trip. The library would wait for each statement,
 * and copy large values in one turn of the event loop. Source: PostgreSQL's manual, "Pipelining" and "Message
 * Formats".
 */
import type { Client, Connection } from 'pg';
import { ForwardRequestBody } from './request-body.ts';

export type SqlStatement = Readonly<{ text: string; values?: readonly (string | ForwardRequestBody)[] }>;

/** `counts`: the number of rows of each statement that has succeeded. `error`: null if the transaction has too. */
export type PipelineResult = Readonly<{ counts: readonly number[]; error: Error | null }>;

/** Never rejects. */
export function runPipeline(client: Client, statements: readonly SqlStatement[]): Promise<PipelineResult> {
  return new Promise((settle) => {
    const counts: number[] = [];
    const ignore = (): void => undefined;
    const query = {
      // The library replaces this member if the address has a `query_timeout`.
      callback: (error: Error | null): void => settle({ counts, error }),
      submit: ({ stream }: Connection): void =>
        void messagesFor(statements).writeTo(stream).catch(query.callback),
      handleCommandComplete: ({ text }: Readonly<{ text: string }>): void =>
        void counts.push(Number(/\d+$/.exec(text)?.[0] ?? 0)),
      handleError: (error: Error | null): void => query.callback(error),
      handleReadyForQuery: (): void =>
        query.callback(counts.length === statements.length ? null : new Error('it has skipped a statement')),
      handleRowDescription: ignore,
      handleDataRow: ignore,
    };
    client.query(query);
  });
}

function integer(bytes: 2 | 4, value: number): [Buffer] {
  const buffer = Buffer.alloc(bytes);
  buffer.writeUIntBE(value, 0, bytes);
  return [buffer];
}

function messagesFor(statements: readonly SqlStatement[]): ForwardRequestBody {
  const all = new ForwardRequestBody();
  const add = (type: string, content: ForwardRequestBody): unknown =>
    all.add(type, integer(4, content.length + 4), content);
  for (const { text, values = [] } of statements) {
    // Statements and portals have no names, and values are text.
    add('P', new ForwardRequestBody().add(`\0${text}\0`, integer(2, 0)));
    const bind = new ForwardRequestBody().add('\0\0', integer(2, 0), integer(2, values.length));
    for (const value of values)
      bind.add(integer(4, typeof value === 'string' ? Buffer.byteLength(value) : value.length), value);
    add('B', bind.add(integer(2, 0)));
    add('E', new ForwardRequestBody().add('\0', integer(4, 0)));
  }
  // Commits, unless a statement has failed.
  add('S', new ForwardRequestBody());
  return all;
}
