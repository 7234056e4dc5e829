/**
 * The log: messages for people, in terms that operators use. `code` identifies an error that the manual explains.
 * Never log a secret or the content of a message.
 */
export type LogLevel = 'error' | 'warn' | 'info' | 'debug';

export type LogLine = Readonly<{
  level: LogLevel;
  /** A sentence that an operator understands without the manual. */
  text: string;
  /** The code of an error or warning, `LS_…`, as in docs/reference/errors.md. */
  code?: string;
  /** The same data for programs. */
  fields?: Readonly<Record<string, string | number | boolean | null>>;
}>;

export interface Log {
  write(line: LogLine): void;
}
