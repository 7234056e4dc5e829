/** The syntax and meaning of selectors, which are part of journal format 4. Source: Jakarta Messaging 3.1 §3.8.1. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { OPAQUE, keyTextOf, parseSelector, type SelectorValue } from '../../../src/core/selector/index.ts';

const SEEDED = { seed: 48, numRuns: 1_000 };
type Fields = Readonly<Record<string, SelectorValue>>;

const FIELDS: Fields = {
  ...{ colour: 'red', weight: 2500n, ratio: 0.5, yes: true, no: false, blob: OPAQUE, nan: NaN },
  ...{ 'device-id': "it's", größe: 3n, big: 2n ** 62n + 1n, digits: '7', face: 'a😀b', lines: 'a\nb' },
};

function matches(text: string, fields: Fields, use?: 'revised'): boolean {
  const selector = parseSelector(text, use);
  if ('why' in selector) throw new Error(`${text}: ${selector.why}`);
  return selector.matches((name) => (Object.hasOwn(fields, name) ? (fields[name] ?? null) : null));
}

/** Null: unknown. */
const truthOf = (text: string, fields = FIELDS): boolean | null =>
  matches(text, fields) ? true : matches(`NOT (${text})`, fields) ? false : null;

const whyOf = (text: string): string | null => {
  const parsed = parseSelector(text);
  return 'why' in parsed ? `${parsed.code}: ${parsed.why}` : null;
};

test.each([
  [
    true,
    [
      ...["colour = 'red' and weight > 2000", 'yes', 'yes = TRUE', 'no <> true', 'NOT no', 'größe = 3'],
      ...[`"device-id" = 'it''s'`, `'red' = "colour"`, 'colour = ("colour")', 'weight\t=\r\n2500.0'],
      ...['1 + 2 * 3 = 7', '(1 + 2) * 3 = 9', '10 - 3 - 2 = 5', '7 / 2 = 3', '-7 / 2 = -3', '7 / 2. = 3.5'],
      ...['0x1F = 31', '017 = 15', '57L = 57', '7E3 = 7000', '.5 = ratio', '0.5f = ratio', '- -1 = +1'],
      ...['big = 4611686018427387905', '-9223372036854775808 < 0', '9223372036854775807 + 1 < 0'],
      ...['1.0 / 0 > big', 'nan <> nan', 'weight BETWEEN 2500 AND 2500', 'weight NOT BETWEEN 1 AND 2'],
      ...["colour IN ('blue', 'red')", "colour NOT IN ('Red')", 'missing IS NULL', 'blob IS NOT NULL'],
      ...[
        "colour LIKE 'r_d'",
        "face LIKE 'a_b'",
        "lines LIKE 'a%'",
        "lines LIKE 'a_b'",
        "colour NOT LIKE 'r.d'",
      ],
      ...["'_a' LIKE '\\_%' ESCAPE '\\'", "'5%' LIKE '5%%' ESCAPE '%'", 'yes OR no AND no', 'NOT yes OR yes'],
      ...['missing OR yes', 'weight BETWEEN 1 AND 3000 AND yes', 'Colour IS NULL', 'constructor IS NULL'],
    ],
  ],
  [
    false,
    [
      ...["colour = 'Red'", 'big = 4611686018427387904', 'nan = nan', 'nan < 1', 'missing AND no'],
      ...["colour LIKE 're'", "'ba' LIKE '\\_%' ESCAPE '\\'", 'weight BETWEEN missing AND 1', '1.1f = 1.1'],
    ],
  ],
  [
    null,
    [
      ...[
        "missing <> 'blue'",
        'missing = missing',
        'missing + 1 > 0',
        "missing IN ('a')",
        "missing NOT LIKE '%'",
      ],
      ...['digits = 7', 'digits > 3', "weight = '2500'", "weight LIKE '2%'", 'yes = 1', 'colour > colour'],
      ...['blob = blob', '1 / 0 = 1', 'weight', 'missing AND yes', 'missing OR no', 'colour AND colour'],
    ],
  ],
] as const)('conditions that are %s', (expected, texts) => {
  expect(texts.filter((text) => truthOf(text) !== expected)).toEqual([]);
});

test('an empty selector matches every message', () => {
  expect([matches('', {}), matches(' \n', {})]).toEqual([true, true]);
});

test.each([
  ['colour = ', 'its end: expected a name or a value'],
  ["colour = 'red", "character 10: the closing ' is missing"],
  ['colour = "red"', 'character 10: text needs single quotes'],
  ['colour = ‘red’', 'character 10: U+2018 is not allowed here. Put text in straight single quotes'],
  ['a\u00a0= 1', 'character 2: U+00A0 is not allowed'],
  ['a != 1', 'Write <> or NOT'],
  ['a == 1', 'Write a single ='],
  ['a && b', 'Write AND'],
  ['a.b = 1', 'in double quotes'],
  ['a = NULL', 'Write IS NULL'],
  ['a = 09', 'is octal'],
  ['a = 9223372036854775808', 'too large'],
  ['a = 1e999', 'too large'],
  ["a > '2026'", 'character 5: expected a number, but found text'],
  ["1 = 'a'", 'expected a number, but found text'],
  ['a + 1', 'expected a condition, but found a number'],
  ['a IN (1)', 'expected text in single quotes'],
  ['a IN ()', 'expected text in single quotes'],
  ["a LIKE 'x!' ESCAPE '!'", 'ends with its escape character'],
  ["a LIKE 'x' ESCAPE ''", 'exactly one character'],
  ['a NOT b', 'expected BETWEEN, IN or LIKE'],
  ['a IS 1', 'expected NULL'],
  ['(a = 1', 'its end: expected )'],
  ['a = 1 b = 2', 'character 7: expected AND, OR or another operator'],
  ['a = 1 = 2', 'character 7'],
  ['like = 1', 'character 1: expected a name or a value'],
])('%s is refused with its cause', (text, why) => {
  expect(whyOf(text)).toMatch(/^LS_SELECTOR_SYNTAX/);
  expect(whyOf(text)).toContain(why);
});

test('a selector at each limit works, and one past it is refused', () => {
  const forms: readonly (readonly [(n: number) => string, number, string])[] = [
    [(n) => `a = '${'x'.repeat(n - 6)}'`, 4096, '4096 bytes'],
    [(n) => Array.from({ length: n }, () => 'a').join(' OR '), 200, '200 names and values'],
    [(n) => Array.from({ length: n }, () => "a LIKE '%b'").join(' OR '), 64, '64 patterns'],
    [(n) => `${'('.repeat(n)}a${')'.repeat(n)}`, 200, '200 levels'],
    [(n) => `${'NOT '.repeat(n)}a`, 200, '200 levels'],
    [(n) => `${'-'.repeat(n)}a = 1`, 200, '200 levels'],
  ];
  for (const [form, max, why] of forms) {
    expect(whyOf(form(max))).toBeNull();
    expect(whyOf(form(max + 1))).toContain(`LS_SELECTOR_LIMIT: the selector has more than ${why}`);
  }
  expect(matches(`a IN (${Array.from({ length: 500 }, (_, n) => `'${n}'`).join()})`, { a: '499' })).toBe(
    true,
  );
});

test('LIKE ends for a pattern that makes backtracking explode, and is exact for any length', () => {
  const explosive = `a LIKE '${'%a'.repeat(1_000)}b'`;
  expect(truthOf(explosive, { a: 'a'.repeat(17_000) })).toBe(false);
  expect(truthOf(explosive, { a: `${'a'.repeat(17_000)}b` })).toBe(true);
  expect(truthOf("a LIKE '%c' OR a LIKE '%b'", { a: 'b'.repeat(2 ** 19 + 1) })).toBe(true);
});

test('a selector knows its work beforehand: only a search and a comparison of two fields depend on the length', () => {
  const stepsFor = (text: string, length: number): number => {
    const selector = parseSelector(text);
    return 'why' in selector ? NaN : selector.stepsFor((name) => (name === 'a' ? 'a'.repeat(length) : 'b'));
  };
  const texts = [
    "a = 'a'",
    "a LIKE 'a_%'",
    "b LIKE '%a'",
    'a = a',
    "a LIKE '%b%'",
    `a LIKE '%${'b'.repeat(70)}'`,
  ];
  expect(texts.map((text) => stepsFor(text, 3_200) - stepsFor(text, 0))).toEqual([
    0, 0, 0, 100, 3_200, 9_600,
  ]);
});

/** The definition of LIKE, as a table of which starts of the text match the pattern so far. */
function isLike(text: readonly string[], pattern: readonly string[]): boolean {
  let row = [true, ...text.map(() => false)];
  for (const part of pattern) {
    const before = row;
    row = before.map((_, n) =>
      part === '%'
        ? before.slice(0, n + 1).includes(true)
        : before[n - 1] === true && (part === '_' || part.replace('!', '') === text[n - 1]),
    );
  }
  return row.at(-1) === true;
}

test('LIKE agrees with its definition, also for patterns of several words', async () => {
  const character = fc.constantFrom('a', 'a', 'b', '%', '😀');
  const kept = fc.constantFrom('same', 'same', 'same', 'same', 'same', 'same', '_', '%');
  const results = new Set<boolean>();
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(character, kept), { maxLength: 80, size: 'max' }),
      fc.nat(90),
      fc.array(character, { maxLength: 2 }),
      (parts, at, put) => {
        const pattern = parts.map(([each, how]) => (how !== 'same' ? how : each === '%' ? '!%' : each));
        const text = parts.map(([each]) => each).toSpliced(at, 1, ...put);
        const expected = isLike(text, pattern);
        results.add(expected);
        expect(matches(`a LIKE '${pattern.join('')}' ESCAPE '!'`, { a: text.join('') })).toBe(expected);
      },
    ),
    SEEDED,
  );
  expect(results.size).toBe(2);
});

/** `rank`: its precedence. `value`: 0 false, 1 unknown, 2 true, so that AND is the minimum and OR the maximum. */
type Condition = Readonly<{ text: string; rank: number; value: number }>;

test('any condition with only the necessary parentheses has the value of three-valued logic', async () => {
  const within = ({ text, rank }: Condition, outer: number): string => (rank < outer ? `(${text})` : text);
  const { condition } = fc.letrec<{ condition: Condition }>((tie) => ({
    condition: fc.oneof(
      { maxDepth: 5 },
      fc.constantFrom(
        ...['no', 'weight < 1', 'missing', 'digits = 7', 'yes', 'ratio BETWEEN 0 AND 1'].map(
          (text, n): Condition => ({ text, rank: 3, value: n >> 1 }),
        ),
      ),
      tie('condition').map((a) => ({ text: `not ${within(a, 2)}`, rank: 2, value: 2 - a.value })),
      fc.tuple(tie('condition'), tie('condition'), fc.constantFrom(0, 1)).map(([a, b, rank]) => ({
        text: `${within(a, rank)} ${rank === 0 ? 'OR' : 'AND'} ${within(b, rank)}`,
        rank,
        value: rank === 0 ? Math.max(a.value, b.value) : Math.min(a.value, b.value),
      })),
    ),
  }));
  await fc.assert(
    fc.property(condition, ({ text, value }) => truthOf(text) === [false, null, true][value]),
    SEEDED,
  );
});

test('a long pattern costs little for a short text', () => {
  const selector = parseSelector(`a LIKE '${'b'.repeat(4_000)}'`);
  const stepsFor = (text: string) => ('why' in selector ? NaN : selector.stepsFor(() => text));
  expect(stepsFor('b')).toBeLessThan(5_000);
  expect(stepsFor('b'.repeat(9_000))).toBe(stepsFor('b'.repeat(4_001)));
});

test('a selector means the same for a queue, and matches only messages with one of its IDs', async () => {
  const name = fc.constantFrom('JMSCorrelationID', 'JMSCorrelationID', 'JMSMessageID', 'other');
  const form = fc.constantFrom(
    "$ = 'a'",
    "'b' = $",
    "$ = 'c'",
    '$ = 1.0',
    "$ IN ('a', 'c')",
    "$ <> 'a'",
    "$ NOT IN ('b')",
    '$',
  );
  const simple = fc.tuple(form, name).map(([text, field]) => text.replace('$', field));
  const joined = (part: fc.Arbitrary<string>): fc.Arbitrary<string> =>
    fc
      .tuple(
        fc.constantFrom(
          '$ OR $ OR $',
          '($ OR $) AND $',
          '$ OR ($ OR $)',
          'NOT ($ OR $)',
          '($) = FALSE',
          '($)',
        ),
        part,
        part,
        part,
      )
      .map(([text, ...parts]) => parts.reduce((all, one) => all.replace('$', one), text));
  const value = fc.constantFrom('a', 'b', 'c', 'd', null, 1n, true);
  const message = fc.record({ JMSCorrelationID: value, JMSMessageID: value, other: value });
  const property = fc.property(joined(fc.oneof(simple, joined(simple))), message, (text, fields: Fields) => {
    const selector = parseSelector(text, 'queue');
    if ('why' in selector) throw new Error(selector.why);
    const hasId = selector.keys.every((key) =>
      key.some((list) => list.texts.has(keyTextOf(fields[list.name]))),
    );
    const isSelected = selector.matches((field) => fields[field] ?? null);
    expect([isSelected, isSelected && hasId]).toEqual(Array(2).fill(matches(text, fields, 'revised')));
  });
  await fc.assert(property, SEEDED);
});

test('comparisons that are joined by OR count as one only for a queue', () => {
  const text = Array.from({ length: 100 }, (_, n) => `a = '${n}'`).join(' OR ');
  const parsed = [parseSelector(text), parseSelector(text, 'queue')];
  expect(parsed.map((one) => 'stepsFor' in one && one.stepsFor(() => null))).toEqual([3_200, 32]);
  expect(whyOf(`${text} OR a = 'x'`)).toContain('200 names and values');
  for (const long of [`a = '${'x'.repeat(128 * 1024)}'`, `a LIKE '${'x'.repeat(4_097)}'`])
    expect(parseSelector(long, 'queue')).toMatchObject({ code: 'LS_SELECTOR_LIMIT' });
});
