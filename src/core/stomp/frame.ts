/** A frame of STOMP, and its encoding. Source: STOMP 1.2, "STOMP Frames". */
import { badFrame } from './errors.ts';

export const STOMP_VERSIONS = ['1.0', '1.1', '1.2'] as const;
export type StompVersion = (typeof STOMP_VERSIONS)[number];
export type Header = readonly [name: string, value: string];

const NO_BYTES: Buffer = Buffer.alloc(0);
/** ActiveMQ and RabbitMQ add the line feed, and PHP's extension loses frames without it. */
const END = Buffer.from('\0\n');

/** Of a header that is repeated, the first counts. The methods throw `WireError`. */
export class StompFrame {
  readonly command: string;
  readonly headers: readonly Header[];
  body = NO_BYTES;

  constructor(command: string, headers: readonly Header[]) {
    this.command = command;
    this.headers = headers;
  }

  /** Its size, in which each header counts more, because it is three objects in memory. */
  get bytes(): number {
    return this.headers.reduce(
      (sum, [name, value]) => sum + name.length + value.length + 40,
      this.body.length,
    );
  }

  /** `names`: the spellings of one header. */
  get(...names: readonly string[]): string | undefined {
    for (const name of names) for (const header of this.headers) if (header[0] === name) return header[1];
    return undefined;
  }

  need(...names: readonly string[]): string {
    const value = this.get(...names);
    if (value === undefined || value === '')
      throw badFrame(`${this.command} without the header ${names[0]}`, 'Add it');
    return value;
  }

  /** Python writes `True`, and PHP `1`. */
  flag(...names: readonly string[]): boolean | undefined {
    const value = this.get(...names);
    return value === undefined ? undefined : /^\s*(?:true|1)\s*$/i.test(value);
  }

  /** Scripts often calculate times with fractions, which are cut off. */
  integer(...names: readonly string[]): number | undefined {
    const value = this.get(...names)?.trim() ?? '';
    if (value === '') return undefined;
    if (/^[-+]?\d{1,19}(?:\.\d*)?$/.test(value)) return Math.trunc(Number(value));
    throw badFrame(
      `a header ${names.find((name) => this.get(name) !== undefined)} that is not a number`,
      'Use only digits',
    );
  }
}

/** A character that a version can't escape is replaced, so that no text can end its header or its frame. */
const ESCAPES: Readonly<Record<StompVersion, Readonly<Record<string, string>>>> = {
  '1.0': { '\0': ' ', '\r': ' ', '\n': ' ' },
  '1.1': { '\0': ' ', '\r': ' ', '\n': '\\n', ':': '\\c', '\\': '\\\\' },
  '1.2': { '\0': ' ', '\r': '\\r', '\n': '\\n', ':': '\\c', '\\': '\\\\' },
};

type Headers = Iterable<readonly [string, string | null | undefined]>;

/** A header without a value is left out. */
export const encodeStompFrame = (
  version: StompVersion,
  command: string,
  headers: Headers,
  body = NO_BYTES,
): Buffer => Buffer.concat(stompFramePieces(version, command, headers, body));

/** The same without a copy of the body. */
export function stompFramePieces(
  version: StompVersion,
  command: string,
  headers: Headers,
  body = NO_BYTES,
): readonly Buffer[] {
  const escapes = ESCAPES[command === 'CONNECTED' ? '1.0' : version];
  const escaped = (text: string): string => text.replace(/[\0\r\n:\\]/g, (found) => escapes[found] ?? found);
  let head = `${command}\n`;
  for (const [name, value] of headers)
    if (typeof value === 'string') head += `${escaped(name).replaceAll(':', '_')}:${escaped(value)}\n`;
  return [Buffer.from(`${head}\n`), body, END];
}
