/**
 * Matches text against a pattern of LIKE, without backtracking. One bit for each position in the pattern records whether
 * the text so far can end there, so a character costs one step for every 32 positions.
 */

export type LikeMatcher = Readonly<{
  matches: (text: string) => boolean;
  stepsPerCharacter: number;
  /** Number of characters that it reads at most; Infinity if the pattern has a % before its end. */
  readMax: number;
}>;

/** The rows of a matcher's table. One for each different character of the pattern follows. */
const [FOR_ANY, STAYING, REACHED, FIRST_CODE] = [0, 1, 2, 3] as const;

/** While a text is matched, the row for each code point. It is much faster than a map, and all matchers share it. */
let rowsByCode: Uint16Array | null = null;

/** Returns null if the pattern ends with the escape character. `escape`: one character. */
export function likeMatcher(pattern: string, escape: string | null): LikeMatcher | null {
  /** The code point that each position needs; null: any. */
  const wanted: (number | null)[] = [];
  /** The positions before which there is a %. */
  const open: number[] = [];
  let isEscaped = false;
  for (const character of pattern) {
    const isEscape: boolean = !isEscaped && character === escape;
    if (isEscaped || (!isEscape && character !== '%' && character !== '_'))
      wanted.push(character.codePointAt(0) ?? 0);
    else if (!isEscape && character === '_') wanted.push(null);
    else if (!isEscape) open.push(wanted.length);
    isEscaped = isEscape;
  }
  return isEscaped ? null : matcherOf(wanted, open);
}

function matcherOf(wanted: readonly (number | null)[], open: readonly number[]): LikeMatcher {
  const { length } = wanted;
  const words = (length >> 5) + 1;
  const codes = [...new Set(wanted)].filter((code) => code !== null);
  const table = tableOf(wanted, open, codes);
  const isOpenEnded = open.includes(length);
  const [last, complete] = [(REACHED + 1) * words - 1, 1 << (length & 31)];
  const matches = (text: string): boolean => {
    const rows = (rowsByCode ??= new Uint16Array(0x11_0000));
    codes.forEach((code, n) => (rows[code] = FIRST_CODE + n));
    table.fill(0, REACHED * words, last + 1)[REACHED * words] = 1;
    for (let at = 0; at < text.length && !(isOpenEnded && ((table[last] ?? 0) & complete) !== 0);) {
      const code = text.codePointAt(at) ?? 0;
      at += code > 0xffff ? 2 : 1;
      if (!advance(table, rows[code] ?? FOR_ANY, words)) break;
    }
    for (const code of codes) rows[code] = FOR_ANY;
    return ((table[last] ?? 0) & complete) !== 0;
  };
  const readMax = open.every((position) => position === length) ? length + 1 : Infinity;
  return { matches, stepsPerCharacter: words, readMax };
}

/** Each row has one bit for each position. The row of a character has the positions that it fits. */
function tableOf(
  wanted: readonly (number | null)[],
  open: readonly number[],
  codes: readonly number[],
): Int32Array {
  const words = (wanted.length >> 5) + 1;
  const table = new Int32Array((FIRST_CODE + codes.length) * words);
  const setBit = (row: number, position: number): void => {
    const at = row * words + (position >> 5);
    table[at] = (table[at] ?? 0) | (1 << (position & 31));
  };
  for (const position of open) setBit(STAYING, position);
  for (const [position, code] of wanted.entries()) if (code === null) setBit(FOR_ANY, position);
  const rows = new Map<number | null, number>(codes.map((code, n) => [code, FIRST_CODE + n]));
  for (const row of rows.values()) table.copyWithin(row * words, 0, words);
  for (const [position, code] of wanted.entries()) setBit(rows.get(code) ?? FOR_ANY, position);
  return table;
}

/** Takes one character, which has this row. Returns false if no position is left. */
function advance(table: Int32Array, row: number, words: number): boolean {
  let carry = 0;
  let left = 0;
  for (let word = 0; word < words; word += 1) {
    const before = table[REACHED * words + word] ?? 0;
    const moving = before & (table[row * words + word] ?? 0);
    const after = (moving << 1) | carry | (before & (table[STAYING * words + word] ?? 0));
    table[REACHED * words + word] = after;
    left |= after;
    carry = moving >>> 31;
  }
  return left !== 0;
}
