/** Turns the text of a selector into its test and its cost, or into the reason why it is refused. */
import { LIMITS, textSize } from '../../base/index.ts';
import { isIdKey, type SelectorFields, type SelectorKey } from './expressions.ts';
import { Parser, SelectorLimitError, TERM_STEPS, type Scan, type SelectorUse } from './parser.ts';
import { SelectorSyntaxError } from './tokens.ts';

const QUEUE_BYTES_MAX = 128 * 1024;
/** A term takes as much memory as this many bytes of a pattern. */
const TERM_SIZE = 10;

/** As in ActiveMQ, a selector that starts with this reads text as a number or a truth value where it needs one. */
export const CONVERT_PREFIX = 'convert_string_expressions:';

export type Selector = Readonly<{
  /** As it was written. Store this, and parse it again. */
  text: string;
  /** True only if the condition is true, and not if it is unknown. Never throws. */
  matches: (fields: SelectorFields) => boolean;
  /** The most work that `matches` does for these fields. A step takes a few nanoseconds. Returns an integer. */
  stepsFor: (fields: SelectorFields) => number;
  /** Proportional to its memory: its bytes, and ten for each term. */
  size: number;
  /** True if `CONVERT_PREFIX` would change its meaning. */
  mayConvert: boolean;
  /** See `Expression.keys`. */
  keys: readonly SelectorKey[];
  /** One of them that names only `ID_FIELDS`. */
  ids: SelectorKey | undefined;
  /** What its author probably did not intend. `isFatal`: it can never match because of that. */
  mistake: Readonly<{ why: string; isFatal: boolean }> | null;
}>;

/** `why`: a complete text for the client, with the position and the remedy. It quotes nothing of the selector's texts. */
export type SelectorRefusal = Readonly<{ code: 'LS_SELECTOR_SYNTAX' | 'LS_SELECTOR_LIMIT'; why: string }>;

/** The last result, because a selector is checked, admitted and used in turn. */
let last: Readonly<{ text: string; use: SelectorUse; result: Selector | SelectorRefusal }> | null = null;

/** Never throws; test the result with `'why' in`. An empty or blank selector matches every message. */
export function parseSelector(text: string, use: SelectorUse = 'subscription'): Selector | SelectorRefusal {
  if (last?.text !== text || last.use !== use) last = { text, use, result: parse(text, use) };
  return last.result;
}

/** Like `parseSelector`, but also refuses a selector that can never match. Not for one that is stored. */
export function checkSelector(text: string, use: SelectorUse): Selector | SelectorRefusal {
  const parsed = parseSelector(text, use);
  return 'why' in parsed || parsed.mistake?.isFatal !== true
    ? parsed
    : { code: 'LS_SELECTOR_SYNTAX', why: `the selector can never match: ${parsed.mistake.why}` };
}

function parse(text: string, use: SelectorUse): Selector | SelectorRefusal {
  const convertsText = text.startsWith(CONVERT_PREFIX);
  const condition = convertsText ? text.slice(CONVERT_PREFIX.length) : text;
  try {
    const bytesMax = use === 'queue' ? QUEUE_BYTES_MAX : LIMITS.selectorBytes;
    if (textSize(condition) > bytesMax) throw new SelectorLimitError(`${bytesMax} bytes`);
    const parser = new Parser(condition, use, convertsText);
    const { evaluate, keys = [] } = parser.selector();
    const { terms, patternSteps, scans, fatalMistake } = parser;
    const mistake = fatalMistake ?? parser.firstMistake;
    return {
      text,
      keys,
      ids: keys.find(isIdKey),
      mayConvert: parser.hasTypedField && !convertsText,
      mistake: mistake && {
        why: `at character ${mistake.at + 1}, ${mistake.why}`,
        isFatal: fatalMistake !== null,
      },
      matches: (fields) => evaluate(fields) === true,
      stepsFor: (fields) => terms * TERM_STEPS + patternSteps + stepsOf(scans, fields),
      size: textSize(text) + terms * TERM_SIZE,
    };
  } catch (error) {
    if (error instanceof SelectorLimitError)
      return { code: 'LS_SELECTOR_LIMIT', why: `the selector has more than ${error.message}. Shorten it` };
    if (!(error instanceof SelectorSyntaxError)) throw error;
    const where = error.at === condition.length ? 'its end' : `character ${error.at + 1}`;
    return { code: 'LS_SELECTOR_SYNTAX', why: `the selector is not valid at ${where}: ${error.message}` };
  }
}

function stepsOf(scans: readonly Scan[], fields: SelectorFields): number {
  let steps = 0;
  for (const { operand, stepsPerCharacter, readMax = Infinity } of scans) {
    const value = operand.evaluate(fields);
    if (typeof value === 'string') steps += Math.ceil(Math.min(value.length, readMax) * stepsPerCharacter);
  }
  return steps;
}
