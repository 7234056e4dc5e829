/** A witness and its callers exchange JSON, one value per line. */

const LINE_BYTES_MAX = 16 * 1024;
const NEWLINE = 0x0a;

export const lineOf = (value: object): string => `${JSON.stringify(value)}\n`;

/** Null if the text is not JSON. */
export function jsonIn(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

export class LineReader {
  #rest: Buffer = Buffer.alloc(0);

  /** Yields the value of each complete line. Yields null for a line that is not JSON or is too long. */
  *values(chunk: Buffer): Generator {
    this.#rest = Buffer.concat([this.#rest, chunk]);
    for (let end = this.#rest.indexOf(NEWLINE); end >= 0; end = this.#rest.indexOf(NEWLINE)) {
      const line = this.#rest.subarray(0, end);
      this.#rest = this.#rest.subarray(end + 1);
      yield end > LINE_BYTES_MAX ? null : jsonIn(line.toString());
    }
    if (this.#rest.length > LINE_BYTES_MAX) yield null;
  }
}
