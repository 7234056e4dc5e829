/**
 * Writes commands so that cmd and PowerShell both read them, because a program can't tell which one its user has.
 * Sources: about_Parsing and about_Quoting_Rules of PowerShell; "Parsing C command-line arguments" by Microsoft.
 */
import { shellSplit, PAIR_COMMANDS } from '../../base/index.ts';

/** PowerShell passes the rest of the line on as cmd would read it. From cmd, Lockstep gets this word, and drops it. */
const VERBATIM = '--%';
const PLAIN = /^(?!@)[\w./\\:=+@-]+$/;
/**
 * Double quotes don't protect these from PowerShell. It also removes the quotes of a word without spaces before a batch
 * file gets it.
 */
const NEEDS_VERBATIM = /^"(?:|.*[$`"\u201c-\u201e].*|.*\\|\S*[&|<>^]\S*)"$/s;

function quote(word: string): string {
  if (PLAIN.test(word)) return word;
  // PowerShell sees no variable in $"queue/orders".
  const [start = '', ...parts] = word.split('$');
  const quoted = parts.map(inQuotes);
  const canSplit =
    word !== '' && (start === '' || PLAIN.test(start)) && !quoted.some((part) => NEEDS_VERBATIM.test(part));
  return canSplit ? [start, ...quoted].join('$') : inQuotes(word);
}

function inQuotes(word: string): string {
  const escaped = word.replaceAll(/\\+(?="|$)/g, '$&$&').replaceAll('"', '""');
  // cmd replaces %NAME% even within quotes, but not %"N"AME%.
  return `"${escaped.replaceAll(/%(\w)(?=\w+(?::[^%]*)?%)/g, '%"$1"')}"`;
}

/** Text in double quotes is JSON, or has been quoted for Windows. */
const DATA = String.raw`"(?:[^"\\\n]|\\.)*"`;
const SH_WORD = String.raw`'[^'\n]*'(?:\\''[^'\n]*')*`;
/** A command, or advice on how to write its arguments, with the rest of its line or of its backticks. */
const HINT = String.raw`(?<![\w/.-])(?:lockstep(?:\.cmd)? (?:--pair|${PAIR_COMMANDS}|witness|rebuild|init)|server\.bat|write(?= ['-]))(?= )(?: ${SH_WORD}|"[^"\n]*"|[^\x60\n])*`;
const WORD = new RegExp(
  String.raw`(?<= )(?:${SH_WORD}|[^\s"$]*(?:\$"[^"\n]*")+|(?:"[^"\n]*"(?:\w(?="))?)+|(?:@|[\w./-]*%)[\w./%-]*[\w%]|(?<=--[\w-]+ )[\w.:/-]+(?:,[\w.:/-]*\w)+)`,
  'g',
);

/** Advice for a Linux machine, such as `systemctl`, stays as it is. */
const PHRASES: readonly (readonly [RegExp, string])[] = [
  [/(?<![\w/])bin\/lockstep(?= )/g, 'bin\\lockstep.cmd'],
  [/(?<![\w/])scripts\/server\.sh/g, 'scripts\\server.bat'],
  [/\bkill -9 (?=\d)/g, 'taskkill /f /pid '],
  // PowerShell would run npm.ps1, which never sees the two hyphens.
  [/\bnpm start -- /g, 'npm.cmd start -- '],
  [/head -c 18 \/dev\/urandom \| base64/g, 'powershell -Command New-Guid'],
  [/single(?= quotes, for example: lockstep)/g, 'double'],
  [/Press Ctrl-D/g, 'Press Ctrl-C'],
];

function translateHints(text: string): string {
  const replace = (within: string, { source }: RegExp, by: (found: string) => string): string =>
    within.replaceAll(new RegExp(`(${DATA})|${source}`, 'g'), (found, data?: string) => data ?? by(found));
  const named = PHRASES.reduce((result, [phrase, instead]) => replace(result, phrase, () => instead), text);
  return replace(named, new RegExp(HINT), translateCommand);
}

const translateCommand = (command: string): string =>
  command.replaceAll(WORD, (found, at: number) => {
    const word = found.endsWith('"') ? found : quote(shellSplit(found)?.[0] ?? found);
    const needsMark = NEEDS_VERBATIM.test(word) && !command.endsWith(`${VERBATIM} `, at);
    return needsMark ? `${VERBATIM} ${word}` : word;
  });

/** What arrives of "C:\my files\", as Tab completes it: the backslash escapes the quote, which then ends nothing. */
const UNCLOSED_PATH = /^((?:--[\w-]+=)?(?:[a-z]:|\.{1,2}|\\)\\[^"]*)"([^"]*)$/i;

function typedArgument(arg: string): string {
  const [, path, rest] = UNCLOSED_PATH.exec(arg) ?? [];
  return rest?.trim() === '' ? `${path}\\` : arg;
}

function quotingWarning(args: readonly string[]): string | null {
  if (args.some((arg) => UNCLOSED_PATH.test(arg)))
    return 'a backslash before the closing quote adds the rest of the line to the path. Remove that backslash';
  // The manual and the web console write commands for sh.
  return args.some((arg) => /^(?:--[\w-]+=)?'/.test(arg))
    ? 'cmd passes single quotes on as part of the text. Use double quotes'
    : null;
}

export const windowsShell = {
  quote,
  quoteArguments: (words: readonly string[]): string =>
    translateCommand(` ${words.map(quote).join(' ')}`).slice(1),
  // PowerShell takes a line that starts with a quote for a text, not for a command.
  quoteProgram: (path: string): string =>
    PLAIN.test(path)
      ? path
      : path.replaceAll(/[^\\]+/g, (name, at: number) =>
          PLAIN.test(name) ? name : `${at === 0 ? '.\\' : ''}"${name}"`,
        ),
  translateHints,
  typedArguments: (args: readonly string[]): string[] =>
    args.filter((arg) => arg !== VERBATIM).map(typedArgument),
  // cmd's `set` keeps quotes, and the space before &&.
  typedPath: (value: string): string => value.replaceAll('"', '').trim(),
  quotingWarning,
};
