/** Splits a file that arrives in pieces into lines: UTF-8, or UTF-16 with a byte-order mark, with any line ends. */
import { bytesText, encodingOf, isUtf8 } from '../../../base/index.ts';
import { LineError } from '../../../core/translation/index.ts';

export class FileLines {
  /** That of the line that is being read, from 1. */
  number = 1;
  readonly #bytesMax: number;
  /** The start of the file, until it shows the encoding. */
  #start: Buffer | null = Buffer.alloc(0);
  #decoder: InstanceType<typeof TextDecoder> | null = null;
  #parts: Buffer[] = [];
  #bytes = 0;
  #isAfterReturn = false;

  /** `bytesMax`: for one line. */
  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Returns the lines that end in this piece, without the spaces around them. Throws `LineError`. */
  *read(piece: Buffer, isLast: boolean): Generator<string, void> {
    const bytes = this.#inUtf8(piece, isLast);
    let from = 0;
    for (const { 0: end, index } of bytes.toString('latin1').matchAll(/\r\n?|\n/g)) {
      const line = bytes.subarray(from, index);
      from = index + end.length;
      if (index === 0 && end === '\n' && this.#isAfterReturn) continue;
      this.#add(line);
      yield this.#take();
      this.number += 1;
    }
    if (bytes.length > 0) this.#isAfterReturn = bytes.at(-1) === 0x0d;
    this.#add(bytes.subarray(from));
    if (isLast) yield this.#take();
  }

  #inUtf8(piece: Buffer, isLast: boolean): Buffer {
    const bytes = this.#start === null ? piece : Buffer.concat([this.#start, piece]);
    if (this.#start !== null) {
      this.#start = bytes.length < 2 && !isLast ? bytes : null;
      if (this.#start !== null) return Buffer.alloc(0);
      const name = encodingOf(bytes);
      this.#decoder = name === 'utf-8' ? null : new TextDecoder(name);
    }
    return this.#decoder === null ? bytes : Buffer.from(this.#decoder.decode(bytes, { stream: !isLast }));
  }

  #add(part: Buffer): void {
    if (part.length > 0) this.#parts.push(part);
    if ((this.#bytes += part.length) > this.#bytesMax)
      throw new LineError(`it has more than ${bytesText(this.#bytesMax)}, which is too much for one message`);
  }

  #take(): string {
    const line = Buffer.concat(this.#parts);
    [this.#parts, this.#bytes] = [[], 0];
    if (!isUtf8(line))
      throw new LineError('it is not UTF-8 text. Save the file as UTF-8, or unpack it if it is compressed');
    // This also removes byte-order marks, which joined files have in the middle. Windows may end those with Ctrl-Z.
    const text = line.toString().trim();
    return text === '\x1a' ? '' : text;
  }
}
