/**
 * Adds the default server to a command line that names none. Users can name the server first or after `--on`, or
 * leave it out if this machine knows which server it is, or runs both.
 */
import type { Command } from 'commander';
import type { TargetOptions } from './target.ts';

const isServer = (word: string | undefined): boolean => /^(primary|secondary)$/i.test(word ?? '');

/** Turns `lockstep primary status`, the order of scripts/server.sh, into `lockstep status --on primary`. */
export function turned(words: readonly string[]): readonly string[] {
  const [first = '', ...rest] = words;
  return isServer(first) ? [...rest, '--on', first.toLowerCase()] : words;
}

const ABOUT = ['-h', '--help', '-V', '--version'];

/**
 * Turns `lockstep` without a command into a short status. If this machine does not know which server it is, the
 * primary's profile is used, because either profile names both servers.
 */
export function firstLook(words: readonly string[], own: string | undefined): readonly string[] {
  const [first] = words;
  const isLook = first === undefined || (first.startsWith('-') && !ABOUT.includes(first));
  if (!isLook) return words;
  const hasServer = own !== undefined || words.some((word) => /^--on(=|$)/.test(word));
  return ['status', ...(hasServer ? [] : ['primary']), '--short', ...words];
}

/** Returns the command that the arguments start with, and the number of words in its name. */
function commandIn(program: Command, words: readonly string[]): { command: Command; at: number } {
  let command = program;
  let at = 0;
  for (; at < words.length; at += 1) {
    const below = command.commands.find((one) => one.name() === words[at]);
    if (below === undefined) break;
    command = below;
  }
  return { command, at };
}

const asksForHelp = (words: readonly string[]): boolean => words.includes('--help') || words.includes('-h');

/** Commands about the pair. Those that stop, start or change one server always need its name. */
const ABOUT_THE_PAIR = [
  ...['status', 'web', 'doctor', 'log', 'report', 'switchover', 'wait', 'token', 'drill', 'backup', 'user'],
  ...['rule', 'operator', 'queue', 'trigger', 'service', 'forward', 'repository', 'access', 'clients'],
];

/** Adds `--on` if no server is named, and both servers run on this machine. `program`: must be new. */
export async function withDemoServer(program: Command, words: readonly string[]): Promise<readonly string[]> {
  const { command, at } = commandIn(program, words);
  const hasOn = command.options.some(({ long }) => long === '--on');
  if (!ABOUT_THE_PAIR.includes(words[0] ?? '') || !hasOn || asksForHelp(words)) return words;
  const { operands } = command.parseOptions(words.slice(at));
  const options = command.opts<TargetOptions & { on?: string; servers?: string }>();
  const isPositional = command.registeredArguments[0]?.name() === 'server' && isServer(operands[0]);
  if (isPositional || options.on !== undefined || options.servers !== undefined) return words;
  const { demoServer } = await import('./demo-server.ts');
  // A script may wait for a pair that is still starting.
  const server = await demoServer(options, words[0] === 'wait' ? 'primary' : undefined);
  return server === undefined ? words : words.toSpliced(at, 0, '--on', server);
}

/** `program`: must be new, because repeated options accumulate. `own`: the server on this machine. */
export function completed(program: Command, words: readonly string[], own: string | undefined): string[] {
  const { command, at } = commandIn(program, words);
  const wanted = command.registeredArguments;
  if (wanted[0]?.name() !== 'server' || asksForHelp(words)) return [...words];
  const { operands } = command.parseOptions(words.slice(at));
  if (isServer(operands[0]) || operands.length >= wanted.length) return [...words];
  const { on, servers } = command.opts<{ on?: string; servers?: string }>();
  // With the addresses of both servers, either name works.
  const server = on ?? own ?? (servers === undefined ? undefined : 'primary');
  return server === undefined ? [...words] : [...words.slice(0, at), server, ...words.slice(at)];
}

/** Commands of a member that take a server as their first argument. */
const WITH_MEMBER = ['serve', 'status', 'stop'];
/** Work the same everywhere, without a server. */
const ABOUT_NONE = ['-V', '--version', 'options', 'registry', 'init', 'pairs', 'witness', 'container'];

/** `words`: as typed. `own`: the role of this machine. */
export function isForMember(words: readonly string[], own: string | undefined): boolean {
  const on = words.findIndex((word) => /^--on(=|$)/.test(word));
  const said = on === -1 ? null : words[on]?.slice('--on='.length) || words[on + 1];
  if (said !== null) return said === 'member';
  const [command = '', server] = words;
  if (WITH_MEMBER.includes(command) && server === 'member') return true;
  return own === 'member' && !ABOUT_NONE.includes(command) && server !== 'primary' && server !== 'secondary';
}
