/** Commands that are written for sh, as Windows prints them. */
import { expect, test } from 'vitest';
import { windowsShell } from '../../../src/io/platform/windows-shell.ts';

const { translateHints, quoteProgram, quoteArguments, typedArguments, typedPath, quotingWarning } =
  windowsShell;

test.each([
  ["bin/lockstep pub try/it 'hello {n}' --every 1s", 'bin\\lockstep.cmd pub try/it "hello {n}" --every 1s'],
  ["run `lockstep sub '#'`, where a = 'b c'", 'run `lockstep sub "#"`, where a = \'b c\''],
  ["For the queue, write '$queue/%u/#'.", 'For the queue, write $"queue/%u/#".'],
  ["lockstep queue resume 'Ann'\\''s'. It's paused", 'lockstep queue resume "Ann\'s". It\'s paused'],
  [
    'lockstep queue show @a --servers a:1,b:1, then 1,000',
    'lockstep queue show "@a" --servers "a:1,b:1", then 1,000',
  ],
  ["lockstep queue show 'a&&b'", 'lockstep queue show --% "a&&b"'],
  ["lockstep pub 'a$b' '{\"a\":1}'", 'lockstep pub a$"b" --% "{""a"":1}"'],
  ['lockstep queue show %PATH%', 'lockstep queue show --% "%"P"ATH%"'],
  ['kill -9 12', 'taskkill /f /pid 12'],
  ['run scripts/server.sh primary web', 'run scripts\\server.bat primary web'],
])('%s', (written, printed) => {
  expect(translateHints(written)).toBe(printed);
  expect(translateHints(printed)).toBe(printed);
});

test.each([
  JSON.stringify({ todo: "lockstep queue show 'a b', scripts/server.sh" }),
  "selector city = 'New York'",
  "run umount '/my share' && mount '/my share'",
  "- allow lockstep both 'a/#'",
])('data, and advice for a Linux machine, stay: %s', (text) => expect(translateHints(text)).toBe(text));

test('a program never starts with a quote', () => {
  expect(quoteProgram('C:\\My Files\\server.bat')).toBe('C:\\"My Files"\\server.bat');
  expect(quoteProgram('Büro\\server.bat')).toBe('.\\"Büro"\\server.bat');
});

test("PowerShell's mark is dropped when it comes from cmd", () => {
  expect(quoteArguments(['--group', 'R&D'])).toBe('--group --% "R&D"');
  expect(typedArguments(['--group', '--%', 'R&D'])).toEqual(['--group', 'R&D']);
});

test('a quoted path may end with a backslash, unless that has swallowed other arguments', () => {
  const typed = typedArguments(['.\\plant a"', '--profile=C:\\a b" ', 'a pipe of 3"']);
  expect(typed).toEqual(['.\\plant a\\', '--profile=C:\\a b\\', 'a pipe of 3"']);
  expect(quotingWarning(typed)).toBeNull();
  expect(quotingWarning(typedArguments(['C:\\plant a" --json']))).toContain('Remove that backslash');
  expect(quotingWarning(["--group='a'"])).toContain('Use double quotes');
});

test('a variable loses the quotes and spaces that cmd keeps', () =>
  expect(typedPath('"C:\\Ann\'s plant" ')).toBe("C:\\Ann's plant"));
