/** Implements scripts/server.sh: starts one server, or passes a command on to it. */
import type { Command } from 'commander';
import { type ServerName } from '../../base/index.ts';
import { withProfile, type TargetOptions } from '../target-options.ts';
import { platform } from '../../io/platform/index.ts';
import { whenStopIsUnsafe } from '../stop-guard.ts';
import { startDaemon, stopServer } from './daemon/index.ts';
import { prepareTrial } from './trial.ts';

const ACTIONS = {
  start: 'run the server in the foreground (default); Ctrl-C stops it cleanly',
  stop: 'stop it cleanly and show which server is active',
  restart: 'restart it if it runs in the background, and wait until the pair is protected',
  status: 'show the status of both servers',
  web: 'print a link to the web console that signs you in',
  apply: 'apply the edits of its profile to both servers',
  switchover: 'make the other server active',
  reload: 'reload its certificates without a restart',
  clear: 'set its store aside while it is stopped; clear both servers to start afresh',
};

const HELP = `
Commands:
${Object.entries(ACTIONS)
  .map(([name, text]) => `  ${name.padEnd(12)} ${text}`)
  .join('\n')}

A command also takes the options that lockstep has for it, for example apply --yes.
After \`lockstep init\`, you can leave out the server: the default is the server on this machine.`;

/** Options of those commands whose value could be mistaken for a server or a command. */
const VALUE_FLAGS = ['--why', '--to', '--confirm'];

type ServerOptions = TargetOptions & Readonly<{ pair?: string; daemon: boolean; newPair: boolean }>;

/** `run`: runs another command of `lockstep`. */
export function addServerCommand(program: Command, run: (args: string[]) => Promise<void>): void {
  const command = program
    .command('server')
    .description('start one server, also in the background, or send it a command, as scripts/server.sh does');
  withProfile(command)
    .usage('[primary|secondary] [command] [options]')
    .argument('[words...]')
    .option('--daemon', 'start: in the background, with a pid file below LOCKSTEP_HOME', false)
    .option('--new-pair', 'start: start a new pair with this server alone, if it has never had one', false)
    .allowUnknownOption()
    .addHelpText('after', HELP)
    .showHelpAfterError()
    .action(async (words: readonly string[], options: ServerOptions) => {
      const { server, action, rest } = parseWords(words, command);
      // The programs of a server must not inherit it.
      const { LOCKSTEP_SCRIPT: script } = process.env;
      delete process.env['LOCKSTEP_SCRIPT'];
      const sets = options.set.flatMap((set) => ['--set', set]);
      const target = ['--profile', options.profile, '--kind', options.kind, ...sets];
      const send = () => run([action, ...(action === 'web' ? ['--on'] : []), server, ...target, ...rest]);
      const flags = { ifSafe: rest.includes('--if-safe'), anyway: rest.includes('--anyway') };
      if (action === 'stop') return stopServer(server, options, whenStopIsUnsafe(flags), send);
      if (action !== 'start') return send();

      await prepareTrial(server, options);
      const args = ['serve', server, ...target, ...(options.newPair ? ['--new-pair'] : [])];
      if (!options.daemon) return run(args);
      const self = script === undefined ? 'lockstep server' : platform.quoteProgram(script);
      const stop = [
        ...[server, 'stop'],
        ...(options.pair === undefined ? ['--profile', options.profile] : ['--pair', options.pair]),
        ...(options.kind === 'peer' ? [] : ['--kind', options.kind]),
        ...sets,
      ];
      const { pid, log } = await startDaemon(server, options, args);
      console.log(
        `${server} is running in the background as process ${pid}; log: ${log}; stop it with: ${self} ${platform.quoteArguments(stop)}`,
      );
    });
}

/** The server and the command may come in any order. `rest`: the arguments of that command. */
function parseWords(
  words: readonly string[],
  command: Command,
): Readonly<{ server: ServerName; action: string; rest: readonly string[] }> {
  let server = process.env['LOCKSTEP_SERVER'];
  const [actions, rest] = [new Array<string>(), new Array<string>()];
  for (const [at, word] of words.entries())
    if (VALUE_FLAGS.includes(words[at - 1] ?? '')) rest.push(word);
    else if (/^(primary|secondary)$/i.test(word)) server = word.toLowerCase();
    else (Object.hasOwn(ACTIONS, word) ? actions : rest).push(word);
  const [action = 'start'] = actions;
  if (actions.length > 1) command.error('error: give only one command at a time');
  if (action === 'start' && rest.length > 0) command.error(`error: unknown argument "${rest[0]}"`);
  if (server !== 'primary' && server !== 'secondary')
    command.error('error: specify which server: primary or secondary');
  return { server, action, rest };
}
