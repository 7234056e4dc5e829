/** A client has sent something that can't be used. The message continues the sentence "The client …". */
export class WireError extends Error {
  override name = 'WireError';
  readonly code: string;

  constructor(code: string, message: string) {
    super(message);
    this.code = code;
  }
}
