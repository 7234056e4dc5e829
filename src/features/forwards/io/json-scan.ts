/**
 * Scans JSON in one pass over its bytes, without building the value. It also reads what devices send in place of JSON,
 * and reports the difference. Source: RFC 8259.
 */
import { SLICE_BYTES, awaitCpuBudget } from './cpu-budget.ts';

/** Maximum depth of lists and objects. */
export const NESTING_MAX = 512;

export type JsonSpan = Readonly<{ start: number; end: number }>;

/** Something in a string that a database can't store as text. `control`: a control character without an escape. */
export type StringDefect = 'nul' | 'surrogate' | 'control';

/**
 * `isStrict`: there is no byte order mark, final NUL or control character in a string. Whether the bytes in strings
 * are UTF-8 is not checked. `at`: the offset at which the scan has ended.
 */
export type JsonScan = Readonly<
  | ({ kind: 'json'; isStrict: boolean; defect: StringDefect | null } & JsonSpan)
  | { kind: 'invalid' | 'deep'; at: number }
>;

/** Called for each member of the outermost value. `key` includes its quotes, and is null in a list. */
export type OnMember = (key: JsonSpan | null, value: JsonSpan) => void;

export async function scanJson(bytes: Uint8Array, onMember?: OnMember): Promise<JsonScan> {
  const scanner = new Scanner(bytes, onMember);
  for (let from = 0; ; from += SLICE_BYTES) {
    await awaitCpuBudget(Math.min(SLICE_BYTES, bytes.length - from));
    const scan = scanner.run(from + SLICE_BYTES);
    if (scan !== null) return scan;
  }
}

export const bomLength = (bytes: Uint8Array): number =>
  bytes[0] === 0xef && bytes[1] === 0xbb && bytes[2] === 0xbf ? 3 : 0;

// What is expected next. The first states skip white space.
const [VALUE, FIRST_VALUE, KEY, FIRST_KEY, COLON, SEPARATOR, NOTHING] = [0, 1, 2, 3, 4, 5, 6];
const [IN_KEY, IN_STRING, IN_INTEGER, AFTER_ZERO, IN_FRACTION, IN_EXPONENT] = [7, 8, 9, 10, 11, 12];
const [INVALID, DEEP, DONE] = [13, 14, 15];

const code = (character: string): number => character.charCodeAt(0);
const [QUOTE, BACKSLASH, COMMA, MINUS, PLUS] = [code('"'), code('\\'), code(','), code('-'), code('+')];
const [LIST, LIST_END, OBJECT, OBJECT_END] = [code('['), code(']'), code('{'), code('}')];
/** Follows the last byte. */
const END = -1;
const LITERALS = ['true', 'false', 'null'].map((literal) => Buffer.from(literal));
const ESCAPES = new Set(Buffer.from('"\\/bfnrt'));

const isDigit = (byte: number): boolean => byte >= 0x30 && byte <= 0x39;
const isSpace = (byte: number): boolean => byte === 0x20 || byte === 0x0a || byte === 0x0d || byte === 0x09;

/** Returns the UTF-16 unit of the escape `\uXXXX` at this offset; -1 if there is none. */
export function unitAt(bytes: Uint8Array, at: number): number {
  if (bytes[at] !== BACKSLASH || bytes[at + 1] !== code('u')) return -1;
  let unit = 0;
  for (let n = 2; n < 6; n++) {
    const byte = bytes[at + n] ?? 0;
    const letter = (byte | 0x20) - code('a');
    if (!isDigit(byte) && (letter < 0 || letter > 5)) return -1;
    unit = unit * 16 + (isDigit(byte) ? byte - 0x30 : letter + 10);
  }
  return unit;
}

export const isHighSurrogate = (unit: number): boolean => unit >= 0xd800 && unit < 0xdc00;
const isLowSurrogate = (unit: number): boolean => unit >= 0xdc00 && unit < 0xe000;

/** Each method reads from `#at` on and returns the next state. */
class Scanner {
  readonly #bytes: Uint8Array;
  readonly #onMember: OnMember | undefined;
  /** The closing brackets of the open lists and objects. */
  readonly #open: number[] = [];
  #state = VALUE;
  #at: number;
  #isStrict: boolean;
  #defect: StringDefect | null = null;
  #start = 0;
  #end = 0;
  #key: JsonSpan | null = null;
  /** Where the present key or member of the outermost value starts. */
  #memberStart = 0;

  constructor(bytes: Uint8Array, onMember: OnMember | undefined) {
    this.#bytes = bytes;
    this.#onMember = onMember;
    this.#at = bomLength(bytes);
    this.#isStrict = this.#at === 0;
  }

  /** Returns null if it has reached `until` without a result. */
  run(until: number): JsonScan | null {
    let state = this.#state;
    while (state < INVALID && this.#at < until) {
      const byte = this.#byte(0);
      if (state <= NOTHING && isSpace(byte)) this.#at += 1;
      else if (state <= NOTHING) state = this.#token(state, byte);
      else state = state <= IN_STRING ? this.#string(state, until) : this.#number(state, byte);
    }
    this.#state = state;
    if (state < INVALID) return null;
    if (state !== DONE) return { kind: state === DEEP ? 'deep' : 'invalid', at: this.#at };
    return {
      kind: 'json',
      isStrict: this.#isStrict,
      defect: this.#defect,
      start: this.#start,
      end: this.#end,
    };
  }

  #byte(ahead: number): number {
    const at = this.#at + ahead;
    return at < this.#bytes.length ? (this.#bytes[at] ?? END) : END;
  }

  #skip(count: number, state: number): number {
    this.#at += count;
    return state;
  }

  #token(state: number, byte: number): number {
    const open = this.#open;
    if (state === NOTHING) {
      if (byte !== 0) return byte === END ? DONE : INVALID;
      this.#isStrict = false;
      return this.#skip(1, NOTHING);
    }
    if (state === COLON) return byte === code(':') ? this.#skip(1, VALUE) : INVALID;
    const closer = open.at(-1);
    if (state !== VALUE && state !== KEY && byte === closer) {
      open.pop();
      return this.#ended(1);
    }
    if (state === SEPARATOR)
      return byte === COMMA ? this.#skip(1, closer === LIST_END ? VALUE : KEY) : INVALID;
    if (open.length === 0) this.#start = this.#at;
    if (open.length === 1) this.#memberStart = this.#at;
    if (state === KEY || state === FIRST_KEY) return byte === QUOTE ? this.#skip(1, IN_KEY) : INVALID;
    return this.#value(byte);
  }

  #value(byte: number): number {
    if (byte === QUOTE) return this.#skip(1, IN_STRING);
    if (byte === LIST || byte === OBJECT) {
      if (this.#open.push(byte === LIST ? LIST_END : OBJECT_END) > NESTING_MAX) return DEEP;
      return this.#skip(1, byte === LIST ? FIRST_VALUE : FIRST_KEY);
    }
    const sign = byte === MINUS ? 1 : 0;
    const first = this.#byte(sign);
    if (isDigit(first)) return this.#skip(sign + 1, first === code('0') ? AFTER_ZERO : IN_INTEGER);
    const literal = LITERALS.find((one) => one[0] === byte);
    return literal?.every((letter, n) => letter === this.#byte(n)) === true
      ? this.#ended(literal.length)
      : INVALID;
  }

  /** A value ends after `count` more bytes. */
  #ended(count: number): number {
    this.#at += count;
    const depth = this.#open.length;
    if (depth === 1) this.#onMember?.(this.#key, { start: this.#memberStart, end: this.#at });
    if (depth > 0) return SEPARATOR;
    this.#end = this.#at;
    return NOTHING;
  }

  #number(state: number, byte: number): number {
    if (isDigit(byte) && state !== AFTER_ZERO) return this.#skip(1, state);
    if (byte === code('.') && state < IN_FRACTION)
      return isDigit(this.#byte(1)) ? this.#skip(2, IN_FRACTION) : INVALID;
    if ((byte | 0x20) !== code('e') || state === IN_EXPONENT) return this.#ended(0);
    const sign = this.#byte(1) === PLUS || this.#byte(1) === MINUS ? 1 : 0;
    return isDigit(this.#byte(sign + 1)) ? this.#skip(sign + 2, IN_EXPONENT) : INVALID;
  }

  #string(state: number, until: number): number {
    let byte = this.#byte(0);
    while (byte >= 0x20 && byte !== QUOTE && byte !== BACKSLASH) {
      this.#at += 1;
      if (this.#at >= until) return state;
      byte = this.#byte(0);
    }
    if (byte === BACKSLASH) return this.#escape(state);
    if (byte === END) return INVALID;
    if (byte !== QUOTE) {
      this.#isStrict = false;
      this.#defect ??= byte === 0 ? 'nul' : 'control';
      return this.#skip(1, state);
    }
    if (state === IN_STRING) return this.#ended(1);
    if (this.#open.length === 1) this.#key = { start: this.#memberStart, end: this.#at + 1 };
    return this.#skip(1, COLON);
  }

  #escape(state: number): number {
    if (ESCAPES.has(this.#byte(1))) return this.#skip(2, state);
    const unit = unitAt(this.#bytes, this.#at);
    if (unit < 0) return INVALID;
    if (isHighSurrogate(unit) && isLowSurrogate(unitAt(this.#bytes, this.#at + 6)))
      return this.#skip(12, state);
    if (unit === 0) this.#defect ??= 'nul';
    if (isHighSurrogate(unit) || isLowSurrogate(unit)) this.#defect ??= 'surrogate';
    return this.#skip(6, state);
  }
}
