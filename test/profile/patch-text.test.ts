/** A patch changes the keys that it names, in every style of YAML, and leaves comments and other lines alone. */
import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { patchText, quoted, type Patch } from '../../src/profile/patch-text.ts';

type Changes = { readonly [name: string]: Changes | string | null };

const patchOf = (changes: Changes): Patch => ({
  keys: new Map(
    Object.entries(changes).map(([name, one]) => [
      name,
      typeof one === 'object' && one !== null ? patchOf(one) : one,
    ]),
  ),
});

test.each<readonly [string, string, Changes, string]>([
  ['a value', '# a\na:   1   # why\nb: 2\n', { a: '3' }, '# a\na:   3   # why\nb: 2\n'],
  [
    'a new section',
    'a: 1\n# end',
    { q: { x: { n: '1' }, y: {} } },
    'a: 1\nq:\n  x:\n    n: 1\n  y: {}\n# end',
  ],
  ['empty braces', 'q: {} # none\nb: 2\n', { q: { x: { n: '1' } } }, 'q: # none\n  x:\n    n: 1\nb: 2\n'],
  ['an empty section', 'q:\n  # x: {}\nb: 2\n', { q: { y: {} } }, 'q:\n  y: {}\n  # x: {}\nb: 2\n'],
  ['null', 'q: ~\n', { q: { y: {} } }, 'q:\n  y: {}\n'],
  ['wide steps', 'q:\n    x: {}\n', { q: { y: { n: '1' } } }, 'q:\n    x: {}\n    y:\n        n: 1\n'],
  [
    'a removal',
    'q:\n  # x\n  x:\n    n: 1\n  y: {}\nb: 2\n',
    { q: { x: null } },
    'q:\n  # x\n  # (removed by lockstep apply)\n  y: {}\nb: 2\n',
  ],
  ['the last name', 'q:\n  x: {}\nb: 2\n', { q: { x: null } }, 'q:\nb: 2\n'],
  ['a list in lines', 'f: # all\n- a\n- b\nc: 1\n', { f: '[c]' }, 'f: [c] # all\nc: 1\n'],
  ['a block of text', 't: |\n  a\n  b\nc: 1\n', { t: '"x"' }, 't: "x"\nc: 1\n'],
  ['a key after a block of text', 't: |\n  a\n', { c: '1' }, 't: |\n  a\nc: 1\n'],
  [
    'braces',
    'q: { x: { n: 1 }, y: {} }\n',
    { q: { x: null, y: { n: '2' }, z: {} } },
    'q: { y: { n: 2 }, z: {} }\n',
  ],
  ['JSON', '{"a":1,"q":{}}\n', { a: '2', q: { x: {} } }, '{"a":2,"q":{"x":{}}}\n'],
  ['Latin-1', '# K\ufffdche\na: 1\n', { a: quoted('ü') }, '# K\ufffdche\na: "\\U000000fc"\n'],
  [
    'a list with comments',
    'f: # all\n  - a # A\n  # B\n  - "b"\n  - c # C\n  # end\nx: 1\n',
    { f: '[b, a, d]' },
    'f: # all\n  # B\n  - "b"\n  - a # A\n  - d\n  # end\nx: 1\n',
  ],
  [
    'a list that becomes empty',
    'f:\n  # A\n  - a\nx: 1\n',
    { f: '[]' },
    'f: []\n  # A\n  # (removed by lockstep apply)\nx: 1\n',
  ],
  [
    'brackets with comments',
    'f: [ # all\n  a, # A\n  b # B\n] # end\n',
    { f: '[b, c]' },
    'f: [ # all\n  b, # B\n  c\n] # end\n',
  ],
  [
    'braces with comments',
    'q: {\n  a: 1, # A\n  # above B\n  b: 2, # B\n}\n',
    { q: { a: null, c: '3' } },
    'q: {\n  # above B\n  b: 2, # B\n  c: 3,\n}\n',
  ],
  [
    'a comment after the brace',
    'q: { a: 1, # A\n  b: 2 } # B\n',
    { q: { c: '3' } },
    'q: { a: 1, # A\n  b: 2, # B\n  c: 3\n  }\n',
  ],
  ['Windows line ends', 'a: 1\r\nq:\r\n', { q: { x: {} } }, 'a: 1\r\nq:\r\n  x: {}\r\n'],
  ['a name that needs quotes', 'q:\n', { q: { '0815': {} } }, 'q:\n  "0815": {}\n'],
])('%s', (_, text, changes, expected) => {
  expect(patchText(text, patchOf(changes))).toBe(expected);
});

test('names move with their comments', () => {
  const services = { ...patchOf({ c: {} }), order: ['c', 'b', 'a'] };
  expect(
    patchText('s:\n  # A\n  a: {}\n  # B\n  b: {} # b\nx: 1\n', { keys: new Map([['s', services]]) }),
  ).toBe('s:\n  c: {}\n  # B\n  b: {} # b\n  # A\n  a: {}\nx: 1\n');
});

test('every text is read back as it was', () => {
  const texts = [
    'plant/#',
    '#',
    '+49',
    '007',
    'true',
    'Null',
    '',
    'a: b',
    'a, b',
    '{{x}}\n',
    '*',
    'a\\n"',
    'ü',
    'a-',
  ];
  expect(parse(`[${texts.map(quoted).join(', ')}]`)).toEqual(texts);
});

test.each([
  's:\n  f:\n  - a # a\n\n  # above\n  - b # b\n  - c # c\n  x: 1\n',
  's:\n  f: [a, # a\n    b, # b\n    c] # c\n  x: 1\n',
  's:\n  f:\n    [ a # a\n    , b # b\n    # above\n    , c # c\n    ]\n  x: 1\n',
  's: { f: [\n  a, # a\n  b, # b\n  c, # c\n  ], x: 1 }\n',
])('each item keeps its comment, whatever happens to the others: %j', (text) => {
  for (const letters of ['', 'a', 'b', 'c', 'cba', 'dac', 'abcd', 'bdc', 'd']) {
    const f = letters.split('');
    const patched = patchText(text, patchOf({ s: { f: `[${f.join(', ')}]` } }));
    expect(parse(patched)).toEqual({ s: { f, x: 1 } });
    const comments = Array.from(
      patched.matchAll(/(\w)\W*# (\w)$/gm),
      ([, item, comment]) => `${item}${comment}`,
    );
    expect(comments).toEqual(f.filter((one) => one !== 'd').map((one) => one + one));
  }
});
