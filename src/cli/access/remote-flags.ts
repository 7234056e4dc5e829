/** Defines the flags with which a command reaches a pair from another machine. */
import { InvalidArgumentError, Option, type Command } from 'commander';

export type RemoteFlags = Readonly<
  Partial<Record<'servers' | 'user' | 'passwordFile' | 'tokenFile' | 'caFile', string | undefined>> & {
    fingerprint?: readonly string[];
  }
>;

export function addRemoteFlags(command: Command): void {
  const options = [
    new Option('--servers <addresses>', 'admin ports of both servers, for example a:8301,b:8301').argParser(
      (typed, before?: string) => (before === undefined ? typed : `${before},${typed}`),
    ),
    new Option('--user <name>', 'operator to log in as; asks for the password'),
    new Option('--password-file <file>', 'with --user: file that contains the password'),
    new Option('--token-file <file>', "file with an operator's token, instead of --user").conflicts([
      'user',
      'passwordFile',
    ]),
    new Option('--ca-file <file>', "the pair's ca.crt; default: the CAs that this system trusts"),
    new Option('--fingerprint <sha256>', 'trust this certificate instead; repeatable')
      .argParser(collectFingerprints)
      .conflicts('caFile'),
  ];
  for (const option of options)
    if (!command.options.some(({ long }) => long === option.long))
      command.addOption(option.helpGroup('From another machine, without a profile:'));
}

/** Takes them as Lockstep, OpenSSL and browsers show them. */
function collectFingerprints(typed: string, before: readonly string[] = []): string[] {
  const added = typed.split(',').map((one) => {
    const digits = one
      .replace(/^\s*sha-?256( fingerprint)?\s*[=:]/i, '')
      .replace(/[\s:]/g, '')
      .toUpperCase();
    if (/^[\dA-F]{64}$/.test(digits)) return digits.replace(/..(?!$)/g, '$&:');
    throw new InvalidArgumentError(
      'Use the 64 hexadecimal digits that `lockstep certificates --fingerprint` shows on a server.',
    );
  });
  return [...before, ...added];
}

/** Commands that need nothing but the admin API, with all their subcommands. */
const API_COMMANDS = [
  ...['status', 'problems', 'web', 'log', 'rates', 'report', 'doctor', 'wait', 'backup', 'store'],
  ...[
    'queue',
    'exchange',
    'transaction',
    'move',
    'forward',
    'retained',
    'watch',
    'clients',
    'trigger',
    'service',
    'repository',
  ],
  ...['user', 'group', 'rule', 'access', 'operator', 'directory'],
  ...['apply', 'profiles set', 'switchover', 'stop', 'restart', 'reload', 'force-active', 'quarantine'],
  ...['unretire', 'archive replay'],
];

/** `words`: a command line, or the name of a command. */
export function isApiCommand(words: readonly string[]): boolean {
  const [first = '', both] = [words[0], words.slice(0, 2).join(' ')];
  return both !== 'forward sql' && (API_COMMANDS.includes(first) || API_COMMANDS.includes(both));
}

export const hasServersFlag = (args: readonly string[]): boolean =>
  (isApiCommand(args) || args[0]?.startsWith('-') === true) &&
  args.some((arg) => /^--servers(=|$)/.test(arg));
