/** The file of users and rules, as people write it. Source: docs/setup/from-other-brokers.md. */
import { expect, test } from 'vitest';
import { required } from '../../src/base/index.ts';
import { parseAccessFile, checkAccessLimits, checkMembers, unknownNames } from '../../src/setup/index.ts';

/** Returns the errors of a file, line by line. */
function faultsIn(content: string): string[] {
  try {
    parseAccessFile('f', content);
    return [];
  } catch (error) {
    return String(error)
      .split('\n')
      .slice(1)
      .map((line) => line.trim());
  }
}

test('a file of users and rules that somebody wrote by hand is read as it was meant, or each fault has its place', () => {
  const good =
    "\ufeffusers:\n  ann: her password\n  press-3:\nrules:\n  - allow '*' both '#' --client-id 'a b*'\n";
  expect(parseAccessFile('f', good.slice(1))).toEqual({
    users: [
      { name: 'ann', password: 'her password' },
      { name: 'press-3', password: null },
    ],
    rules: [{ effect: 'allow', who: '*', action: 'both', filter: '#', clientId: 'a b*' }],
  });
  const bad =
    'users:\n  ann: 12345678\n  bob: “geheim”\n  e\u200bve: x\nrules:\n  - allow ann both #\n  - permit ann both a\nrule: 1\n';
  const refusal = (): string => {
    try {
      parseAccessFile('f', bad);
      return '';
    } catch (error) {
      return String(error);
    }
  };
  expect(
    refusal()
      .split('\n')
      .slice(1)
      .map((line) => line.trim()),
  ).toEqual([
    'f:2:8: found a number, expected a secret text: put it in quotes',
    expect.stringMatching(/^f:3:8: found the typographic quote “/),
    expect.stringMatching(/^f:4:4: found a zero-width space/),
    expect.stringMatching(/^f:6:5: a rule must end with a topic filter\. If the filter is only #/),
    'f:7:5: a rule must start with allow or deny',
    expect.stringMatching(/^f:8:1: expected `users:`/),
  ]);
  expect(refusal()).not.toContain('12345678');
});

test.each([
  ['an empty password', 'ann: ""', /^f:2:3: the password is empty/],
  ['a # in a password', 'ann: Winter #2026', /^f:2:3: .*put the password in quotes/],
  ['a # at its beginning', 'bob: #1winner', /^f:2:3: .*put the password in quotes/],
  ['an & at its beginning', 'cid: &Sommer26', /^f:2:3: .*put the password in quotes/],
  ['an ! at its beginning', 'dan: !geheim', /^f:2:\d+: .*in quotes/],
  ['a * at its beginning', 'eva: *stern', /^f:2:\d+: .*in quotes/],
  ['a # on the next line', 'ann:\n    Winter #2026', /^f:2:\d+: .*in quotes/],
  ['no space behind the colon', 'ann:secret', /^f:2:\d+: a space is missing after the colon of `ann`$/],
  [
    'a \\ in double quotes',
    'fay: "D:\\new\\tool"',
    /^f:2:3: the password contains a line end, .*'single quotes'$/,
  ],
  ['a dash before it', '- gil: secret', /^f:2:5: users are not a list; leave out the dashes$/],
  ['the name of everybody', '"*": x1', /^f:2:3: the name is \*, which stands for everybody$/],
])('a user with %s is refused with the place and the cause', (_, line, wanted) => {
  expect(faultsIn(`users:\n  ${line}\n`)).toEqual([expect.stringMatching(wanted)]);
});

test('comments stay comments, and a password in quotes may have any sign', () => {
  const content = `users:\n  ann: 'Winter #2026'  # hers\n  bob: "&1"\n  cid:   # by certificate\n  dan: a#b&c!\n  eva: |\n    of a line #1\n`;
  expect(parseAccessFile('f', content).users.map(({ password }) => password)).toEqual([
    'Winter #2026',
    '&1',
    null,
    'a#b&c!',
    'of a line #1',
  ]);
});

test('rules have the quotes of a shell', () => {
  const content = `rules:\n  - deny "cid" subscribe plant/secret/#\n  - allow 'two words' both "a b"/+ --client-id 'x*'\n`;
  expect(parseAccessFile('f', content).rules).toEqual([
    { effect: 'deny', who: 'cid', action: 'subscribe', filter: 'plant/secret/#', clientId: null },
    { effect: 'allow', who: 'two words', action: 'both', filter: 'a b/+', clientId: 'x*' },
  ]);
});

test.each([
  ['allow ann both a/#/b', /^f:3:5: the topic filter has a #/],
  ["allow ann both 'a", /^f:3:5: a quote is not closed$/],
  ['allow “ann” both a', /^f:3:5: found the typographic quote “/],
  [
    'deny ann subscribe secret/*',
    /^f:3:5: \* is not a wildcard in topic filters.* # for all following levels$/,
  ],
  ['allow ann both $share/g/a', /^f:3:5: the topic filter starts with \$share/],
])('the rule %s is refused with its line, before anything is added', (rule, wanted) => {
  expect(faultsIn(`rules:\n  - allow ann both a\n  - ${rule}\n`)).toEqual([expect.stringMatching(wanted)]);
});

test.each(['allow ann: both plant/#', 'allow: ann both plant/#', 'allow ann both plant/#'])(
  'rules without a dash, as "%s", are refused with the cause',
  (rule) => {
    expect(faultsIn(`rules:\n  ${rule}\n`)).toEqual([
      'f:2:3: rules are a list. Start each with a dash and a space, for example `- allow ann both plant/#`',
    ]);
  },
);

test('what a pair has no room for is refused before anything is added; what it has already takes none', () => {
  const rules = Array.from(
    { length: 100_000 },
    (_, place) =>
      ({ effect: 'allow', who: `u${place}`, action: 'both', filter: 'a', clientId: null }) as const,
  );
  const users = [{ name: 'ann', password: null }];
  expect(() => checkAccessLimits('f', { users, rules }, { users, rules })).not.toThrow();
  const [first] = rules;
  const more = { ...required(first, 'a rule'), filter: 'b' };
  expect(() => checkAccessLimits('f', { users, rules }, { users, rules: [more] })).toThrow(
    'f: the pair would have 100001 rules, but the maximum is 100000',
  );
});

const NAMES = { anonymousName: 'guest', certificateNames: 'known' } as const;
const THERE = { users: [{ name: 'Eve' }, { name: 'a,b' }], rules: [] };

test.each([
  ['cid,dan', 'a rule is for one user; write a rule for each'],
  ['cid;', 'a rule is for one user; write a rule for each'],
  ['eve', 'there is no user eve; did you mean Eve?'],
  ['CID', 'there is no user CID; did you mean cid?'],
])('a rule for %s, which is a name written wrong, is refused', (who, why) => {
  const file = parseAccessFile(
    'f',
    `users: { cid: "", dan: "" }\nrules:\n  - deny '${who}' both a\n`.replaceAll('""', ''),
  );
  expect(() => unknownNames('f', file, THERE, NAMES)).toThrow(`both a: ${why}`);
});

test('a rule may be for a user that is there or still to come, for anonymous clients, and for a certificate', () => {
  const names = ['*', 'guest', 'a,b', 'cid', 'Eve', 'zoe'];
  const rules = names.map((who) => `  - allow '${who}' both a\n`).join('');
  const file = parseAccessFile('f', `users:\n  cid:\nrules:\n${rules}  - deny zoe both b\n`);
  expect(unknownNames('f', file, THERE, NAMES)).toEqual(['zoe']);
  const certified = parseAccessFile('f', `rules:\n  - allow 'Site, Inc.' both a\n  - allow eve both a\n`);
  const any = { ...NAMES, certificateNames: 'any' } as const;
  expect(unknownNames('f', certified, THERE, any)).toEqual(['Site, Inc.', 'eve']);
});

test('a file can have groups, and rules for them', () => {
  const file = parseAccessFile(
    'f',
    "groups:\n  Sales, South: [ann]\nrules:\n  - deny --group 'Sales, South' both a\n",
  );
  expect(file).toMatchObject({
    members: [{ name: 'ann', group: 'Sales, South' }],
    rules: [{ who: 'Sales, South', isGroup: true }],
  });
  expect(() => checkMembers('f', file, { users: [{ name: 'bob' }], rules: [] })).toThrow('lists ann');
  expect(faultsIn('groups:\n  Sales: ann, bob\nrules:\n  - deny --group Order Desk both a\n')).toEqual([
    expect.stringMatching(/^f:2:3: expected a group with a list/),
    expect.stringMatching(/^f:4:5: .*put the name in 'quotes'/),
  ]);
});

test('the effect and the action of a rule may have any case, and its names keep theirs', () => {
  expect(parseAccessFile('a.yaml', 'rules:\n  - Allow Ann BOTH Plant/#\n').rules).toMatchObject([
    { effect: 'allow', who: 'Ann', action: 'both', filter: 'Plant/#' },
  ]);
});
