/**
 * Matches text against a pattern of LIKE, without backtracking. One bit for each position in the pattern records whether
 * the text so far can end there, so a character costs one step for every 32 positions.
 */

/** Returns null if the pattern ends with the escape character. `escape`: one character. */
export function likeMatcher(pattern: string, escape: string | null): ((text: string) => boolean) | null {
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

function matcherOf(wanted: readonly (number | null)[], open: readonly number[]): (text: string) => boolean {
  const words = (wanted.length >> 5) + 1;
  const [staying, forAny] = [new Int32Array(words), new Int32Array(words)];
  for (const position of open) setBit(staying, position);
  for (const [position, code] of wanted.entries()) if (code === null) setBit(forAny, position);
  const forCode = new Map<number, Int32Array>();
  for (const [position, code] of wanted.entries()) {
    if (code === null) continue;
    const bits = forCode.get(code) ?? forAny.slice();
    setBit(bits, position);
    forCode.set(code, bits);
  }
  const reached = new Int32Array(words);
  const isOpenEnded = open.includes(wanted.length);
  const isComplete = (): boolean => ((reached[words - 1] ?? 0) & (1 << (wanted.length & 31))) !== 0;
  return (text) => {
    reached.fill(0)[0] = 1;
    for (let at = 0; at < text.length && !(isOpenEnded && isComplete());) {
      const code = text.codePointAt(at) ?? 0;
      at += code > 0xffff ? 2 : 1;
      if (!advance(reached, forCode.get(code) ?? forAny, staying)) return false;
    }
    return isComplete();
  };
}

function setBit(bits: Int32Array, position: number): void {
  bits[position >> 5] = (bits[position >> 5] ?? 0) | (1 << (position & 31));
}

/** Takes one character, which fits the positions in `fitting`. Returns false if no position is left. */
function advance(reached: Int32Array, fitting: Int32Array, staying: Int32Array): boolean {
  let carry = 0;
  let left = 0;
  for (let word = 0; word < reached.length; word += 1) {
    const before = reached[word] ?? 0;
    const moving = before & (fitting[word] ?? 0);
    const after = (moving << 1) | carry | (before & (staying[word] ?? 0));
    reached[word] = after;
    left |= after;
    carry = moving >>> 31;
  }
  return left !== 0;
}
