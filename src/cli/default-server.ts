/**
 * Adds the default server to a command line that names none. Users can name the server first or after `--on`, or
 * leave it out if this machine knows which server it is, or if it makes no difference.
 */
import type { Command } from 'commander';
import { hasServersFlag } from './access/remote-flags.ts';
import { CliError, cliErrors } from './errors.ts';
import { exitCode } from './exit-codes.ts';
import { listInstances } from './server-env.ts';
import type { TargetOptions } from './target-options.ts';

const isServer = (arg: string | undefined): boolean => /^(primary|secondary)$/i.test(arg ?? '');

/** Turns `lockstep primary status`, the order of scripts/server.sh, into `lockstep status --on primary`. */
export function moveServerToFlag(args: readonly string[]): readonly string[] {
  const [first = '', ...rest] = args;
  return isServer(first) ? [...rest, '--on', first.toLowerCase()] : args;
}

const PROGRAM_FLAGS = ['-h', '--help', '-V', '--version'];

/**
 * Turns `lockstep` without a command into a short status. If this machine does not know which server it is, the
 * primary's profile is used, because either profile names both servers.
 */
export function withDefaultCommand(args: readonly string[], own: string | undefined): readonly string[] {
  const [first] = args;
  const hasNoCommand = first === undefined || (first.startsWith('-') && !PROGRAM_FLAGS.includes(first));
  if (!hasNoCommand) return args;
  const hasServer = own !== undefined || args.some((arg) => /^--on(=|$)/.test(arg));
  return ['status', ...(hasServer ? [] : ['primary']), '--short', ...args];
}

/** Returns the command that the arguments start with, and the number of words in its name. */
function commandIn(program: Command, args: readonly string[]): { command: Command; at: number } {
  let command = program;
  let at = 0;
  for (; at < args.length; at += 1) {
    const below = command.commands.find((one) => one.name() === args[at]);
    if (below === undefined) break;
    command = below;
  }
  return { command, at };
}

const hasHelpFlag = (args: readonly string[]): boolean => args.includes('--help') || args.includes('-h');

/** Commands about the pair. Those that stop, start or change one server always need its name. */
const PAIR_COMMANDS = [
  'apply',
  'problems',
  ...['retained', 'watch', 'group', 'directory', 'transaction', 'exchange', 'quarantine'],
  ...['status', 'web', 'doctor', 'log', 'report', 'switchover', 'wait', 'token', 'drill', 'backup', 'user'],
  ...['rule', 'operator', 'queue', 'trigger', 'service', 'forward', 'repository', 'access', 'clients'],
];

/** These also report that no server responds. */
const STATUS_COMMANDS = ['status', 'problems', 'wait'];

/** Adds `--on` to a command about the pair that names no server. `program`: must be new. */
export async function withEitherServer(
  program: Command,
  args: readonly string[],
): Promise<readonly string[]> {
  const { command, at } = commandIn(program, args);
  const hasOn = command.options.some(({ long }) => long === '--on');
  if (!PAIR_COMMANDS.includes(args[0] ?? '') || !hasOn || hasHelpFlag(args)) return args;
  const { operands } = command.parseOptions(args.slice(at));
  const options = command.opts<TargetOptions & { on?: string }>();
  const isPositional = command.registeredArguments[0]?.name() === 'server' && isServer(operands[0]);
  if (isPositional || options.on !== undefined) return args;
  const isStatus = STATUS_COMMANDS.includes(args[0] ?? '');
  // Without `--servers`, the command then asks for it.
  if (
    (options.servers ?? options.tokenFile ?? (args[0] === 'rule' ? undefined : options.user)) !== undefined
  ) {
    // Only the user knows on which machine the profile was edited.
    if (args[0] === 'apply') return args;
    const { remoteServers } = await import('./access/remote-servers.ts');
    return args.toSpliced(at, 0, '--on', isStatus ? 'primary' : (await remoteServers(options)).server);
  }
  const { lastEditedServer, respondingServer } = await import('./responding-server.ts');
  const server = await (args[0] === 'apply' ? lastEditedServer : respondingServer)(options);
  if (server === undefined && command.getOptionValueSource('profile') !== 'cli') {
    // The command then asks for `--pair`.
    if (listInstances().length > 0) return args;
    // A script may wait for a pair that is still starting.
    if (!isStatus && process.env['LOCKSTEP_PROFILE'] === undefined)
      throw new CliError('LS_CLI_NO_PAIR', cliErrors.LS_CLI_NO_PAIR(), exitCode('usage'));
  }
  return args.toSpliced(at, 0, '--on', server ?? 'primary');
}

/** `program`: must be new, because repeated options accumulate. `own`: the server on this machine. */
export function withDefaultServer(
  program: Command,
  args: readonly string[],
  own: string | undefined,
): string[] {
  const { command, at } = commandIn(program, args);
  const declared = command.registeredArguments;
  if (declared[0]?.name() !== 'server' || hasHelpFlag(args)) return [...args];
  const { operands } = command.parseOptions(args.slice(at));
  if (isServer(operands[0]) || operands.length >= declared.length) return [...args];
  const { on: server = own } = command.opts<{ on?: string }>();
  return server === undefined ? [...args] : [...args.slice(0, at), server, ...args.slice(at)];
}

/** Commands of a member that take a server as their first argument. */
const MEMBER_COMMANDS = ['serve', 'status', 'stop'];
/** Work the same everywhere, without a server. */
const SERVERLESS_COMMANDS = [
  '-V',
  '--version',
  'options',
  'registry',
  'init',
  'pairs',
  'witness',
  'archive',
  'container',
];

/** `args`: as typed. `own`: the role of this machine. */
export function isForMember(typed: readonly string[], own: string | undefined): boolean {
  const args = typed.includes('--') ? typed.slice(0, typed.indexOf('--')) : typed;
  if (hasServersFlag(args)) return false;
  const on = args.findIndex((arg) => /^--on(=|$)/.test(arg));
  const onValue = on === -1 ? null : args[on]?.slice('--on='.length) || args[on + 1];
  if (onValue !== null) return onValue === 'member';
  const [command = '', server] = args;
  // A member has the help of its own commands, and the same manual.
  if (command === 'help' && server !== undefined && ![...MEMBER_COMMANDS, 'service'].includes(server))
    return false;
  if (MEMBER_COMMANDS.includes(command) && server === 'member') return true;
  return (
    own === 'member' &&
    !SERVERLESS_COMMANDS.includes(command) &&
    server !== 'primary' &&
    server !== 'secondary'
  );
}
