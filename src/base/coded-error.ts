/**
 * An error with a code from docs/reference/errors.md. Its text says what happened, where, and what to do.
 * Each directory that throws such errors has its own subclass, so that callers can catch them.
 */
export class CodedError<Code extends string> extends Error {
  readonly code: Code;

  constructor(code: Code, text: string) {
    super(text);
    this.code = code;
  }
}
