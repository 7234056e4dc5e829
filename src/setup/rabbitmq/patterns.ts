/** Converts RabbitMQ's regular expressions to patterns in which `*` stands for any text, and compares such patterns. */
import { escapeName, matchesPattern, queuePatternIssue, typedTextIssue } from '../../base/index.ts';

/** `patterns` match only names that the expression matches. `isWhole`: they match all of those. */
export type Converted = Readonly<{ patterns: readonly string[]; isWhole: boolean }>;

/** One alternative without groups. A token is a character, or `^`, `$` or `.*` after a colon. Null: no pattern says it. */
type Tokens = readonly string[] | null;

const ALTERNATIVES_MAX = 100;
const [START, END, ANY] = [':^', ':$', ':.*'];
/** The kinds of tokens that no pattern can say, and that leave the meaning of the others as it is. */
const INEXACT = /^(?:\.|\\[dDwWsSbB]|\[.+\])$/u;
const REPEAT = /^(?:[*+?]|\{[\d,]+\})$/;

/** Returns null for an expression whose parts may depend on each other, as with flags and lookaheads. */
function alternativesOf(expression: string): Tokens[] | null {
  const tokens = expression.match(/\.\*|\(\?:|\\.|\[\^?\]?(?:\\.|[^\]\\])*\]|\{[\d,]+\}|./gsu) ?? [];
  let [at, isUnderstood] = [0, true];
  const atom = (token: string): Tokens[] => {
    if (token === '(' || token === '(?:') {
      const inner = choice();
      isUnderstood &&= tokens[at++] === ')';
      return inner;
    }
    if (['^', '$', '.*'].includes(token)) return [[`:${token}`]];
    if (INEXACT.test(token)) return [null];
    isUnderstood &&= !REPEAT.test(token) && !/^(?:\\[\p{L}\d]?|\[)$/u.test(token);
    return [[token.replace(/^\\/, '')]];
  };
  const choice = (): Tokens[] => {
    const done: Tokens[] = [];
    let open: Tokens[] = [[]];
    while (isUnderstood && at < tokens.length && tokens[at] !== ')') {
      const token = tokens[at++] ?? '';
      if (token === '|') {
        done.push(...open);
        open = [[]];
        continue;
      }
      let next = atom(token);
      if (REPEAT.test(tokens[at] ?? '')) next = tokens[at++] === '?' ? [...next, []] : [null];
      open = open.flatMap((before) => next.map((more) => before && more && [...before, ...more]));
      isUnderstood &&= done.length + open.length <= ALTERNATIVES_MAX;
    }
    return [...done, ...open];
  };
  const all = expression.length > 2_000 ? null : choice();
  return isUnderstood && at === tokens.length ? all : null;
}

/** After a star, these could match the end of an escape such as %2F. */
const END_OF_ESCAPE = /^(?:2$|2?[35BF]|4?4LQ)/;

/** Without anchors, RabbitMQ finds the expression anywhere in a name. Returns '' if it matches no name. */
function patternOf(tokens: Tokens): string | null {
  if (tokens === null) return null;
  const body = tokens[0] === START ? tokens.slice(1) : [ANY, ...tokens];
  const whole = body.at(-1) === END ? body.slice(0, -1) : [...body, ANY];
  if (whole.some((token) => [START, END, '*'].includes(token))) return null;
  const [first = '', ...rest] = whole
    .map((token) => (token === ANY ? '*' : token))
    .join('')
    .split(/\*+/);
  if (rest.some((piece) => END_OF_ESCAPE.test(piece))) return null;
  const pattern = [escapeName(first), ...rest.map((piece) => escapeName(`*${piece}`))].join('');
  return pattern === '' || (typedTextIssue(pattern) ?? queuePatternIssue(pattern)) === null ? pattern : null;
}

/** The patterns are for names without the prefix of their virtual host. */
export function convertExpression(expression: string): Converted {
  const found = expression === '' ? [] : (alternativesOf(expression) ?? [null]).map(patternOf);
  if (found.includes('*')) return { patterns: ['*'], isWhole: true };
  const patterns = found.filter((pattern): pattern is string => pattern !== null && pattern !== '');
  return { patterns: [...new Set(patterns)], isWhole: !found.includes(null) };
}

/** True only if one of `wide` matches every name that `narrow` matches. No pattern has a control character. */
export const covers = (wide: readonly string[], narrow: string): boolean =>
  wide.some((pattern) => matchesPattern(narrow.replaceAll('*', '\u0001'), pattern));

/** True if a name matches both. */
export function overlap(a: string, b: string): boolean {
  if (!a.includes('*') || !b.includes('*'))
    return a.includes('*') ? matchesPattern(b, a) : matchesPattern(a, b);
  const [[aStart = '', ...aRest], [bStart = '', ...bRest]] = [a.split('*'), b.split('*')];
  const [aEnd, bEnd] = [aRest.at(-1) ?? '', bRest.at(-1) ?? ''];
  return (
    (aStart.startsWith(bStart) || bStart.startsWith(aStart)) && (aEnd.endsWith(bEnd) || bEnd.endsWith(aEnd))
  );
}
