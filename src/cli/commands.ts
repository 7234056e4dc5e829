/**
 * Lists the commands of `lockstep`, and creates the program from them. A new command needs a file with a function
 * that adds it, and a line in `GROUPS`. Errors reject; `run-command.ts` prints them and sets the exit code.
 */
import { Command } from 'commander';
import { version } from '../profile/index.ts';
import { platform } from '../io/platform/index.ts';
import { addRemoteFlags, isApiCommand } from './access/remote-flags.ts';
import { EXAMPLES } from './help/examples.ts';
import { HELP_STYLE } from './help/style.ts';

type AddCommand = (program: Command) => void;

type Loaders = Readonly<Record<string, () => Promise<AddCommand>>>;

/** By the headings of the help page, and in its order. */
const GROUPS: Readonly<Record<string, Loaders>> = {
  'Everyday work:': {
    status: async () => (await import('./status/status.ts')).addStatusCommand,
    problems: async () => (await import('./status/problems.ts')).addProblemsCommand,
    web: async () => (await import('./status/web.ts')).addWebCommand,
    log: async () => (await import('./status/log.ts')).addLogCommand,
    rates: async () => (await import('./status/rates.ts')).addRatesCommand,
    apply: async () => (await import('./lifecycle/apply.ts')).addApplyCommand,
    switchover: async () => (await import('./lifecycle/switchover.ts')).addSwitchoverCommand,
    doctor: async () => (await import('./doctor/doctor.ts')).addDoctorCommand,
  },
  'Messages and clients:': {
    queue: async () => (await import('./queues/queue.ts')).addQueueCommand,
    exchange: async () => (await import('./queues/exchange.ts')).addExchangeCommand,
    transaction: async () => (await import('./queues/transaction.ts')).addTransactionCommand,
    forward: async () => (await import('../features/forwards/cli/forward.ts')).addForwardCommand,
    retained: async () => (await import('./messages/retained.ts')).addRetainedCommand,
    watch: async () => (await import('./messages/watch.ts')).addWatchCommand,
    pub: async () => (await import('./messages/pub.ts')).addPubCommand,
    sub: async () => (await import('./messages/sub.ts')).addSubCommand,
    clients: async () => {
      const { addClientsCommand } = await import('./access/clients.ts');
      const { queueTotalLines } = await import('./status/queue-totals.ts');
      const { addClientsBrowseCommand } = await import('./messages/browse.ts');
      return (program) => addClientsBrowseCommand(addClientsCommand(program, queueTotalLines));
    },
  },
  'Users and permissions:': {
    user: async () => (await import('./access/user.ts')).addUserCommand,
    group: async () => (await import('./access/group.ts')).addGroupCommand,
    rule: async () => (await import('./access/rule.ts')).addRuleCommand,
    access: async () => (await import('./access/access-file.ts')).addAccessCommand,
    operator: async () => (await import('./access/operator.ts')).addOperatorCommand,
    directory: async () => (await import('./access/directory.ts')).addDirectoryCommand,
    token: async () => (await import('./status/token.ts')).addTokenCommand,
  },
  'Alerts, programs and files:': {
    trigger: async () => (await import('../features/alerts/cli/trigger.ts')).addTriggerCommand,
    service: async () => (await import('../features/services/cli/service.ts')).addServiceCommand,
    repository: async () => (await import('../features/repositories/cli/repository.ts')).addRepositoryCommand,
    registry: async () => (await import('../features/services/cli/registry.ts')).addRegistryCommand,
  },
  'Set up:': {
    pair: async () => (await import('./lifecycle/pair.ts')).addPairCommand,
    init: async () => (await import('./setup/init.ts')).addInitCommand,
    witness: async () => (await import('./witness/witness.ts')).addWitnessCommand,
    pairs: async () => (await import('./status/pairs.ts')).addPairsCommand,
    profiles: async () => (await import('./setup/profiles.ts')).addProfilesCommand,
    options: async () => (await import('./setup/options-command.ts')).addOptionsCommand,
    certificates: async () => (await import('./setup/certificates.ts')).addCertificatesCommand,
    import: async () => (await import('./setup/import.ts')).addImportCommand,
    move: async () => (await import('./move/move.ts')).addMoveCommand,
    container: async () => (await import('./container/container.ts')).addContainerCommand,
  },
  'Start and stop:': {
    serve: async () => (await import('./lifecycle/serve.ts')).addServeCommand,
    server: async () => {
      const { addServerCommand } = await import('./lifecycle/server.ts');
      const run = async (args: string[]): Promise<void> => {
        await (await createProgram(args[0])).parseAsync(args, { from: 'user' });
      };
      return (program) => addServerCommand(program, run);
    },
    stop: async () => (await import('./lifecycle/stop.ts')).addStopCommand,
    restart: async () => (await import('./lifecycle/restart.ts')).addRestartCommand,
    reload: async () => (await import('./lifecycle/reload.ts')).addReloadCommand,
    clear: async () => (await import('./lifecycle/clear.ts')).addClearCommand,
    wait: async () => (await import('./lifecycle/wait.ts')).addWaitCommand,
  },
  'Backups, audits and emergencies:': {
    backup: async () => (await import('./rescue/backup.ts')).addBackupCommand,
    restore: async () => (await import('./rescue/restore.ts')).addRestoreCommand,
    quarantine: async () => (await import('./rescue/quarantine.ts')).addQuarantineCommand,
    archive: async () => (await import('./archive/archive.ts')).addArchiveCommand,
    unretire: async () => (await import('./rescue/unretire.ts')).addUnretireCommand,
    rebuild: async () => (await import('./rescue/rebuild.ts')).addRebuildCommand,
    drill: async () => (await import('./drill/drill.ts')).addDrillCommand,
    report: async () => (await import('./status/report.ts')).addReportCommand,
    replace: async () => (await import('./setup/replace.ts')).addReplaceCommand,
    'force-active': async () => (await import('./rescue/force-active.ts')).addForceActiveCommand,
    store: async () => (await import('./rescue/store.ts')).addStoreCommand,
    salvage: async () => (await import('./rescue/salvage.ts')).addSalvageCommand,
  },
  'For developers:': {
    simulate: async () => (await import('./verify/simulate.ts')).addSimulateCommand,
    explore: async () => (await import('./verify/explore.ts')).addExploreCommand,
  },
};

/** Words that users of other brokers try, and that no similar spelling would lead to. */
const HINTS = new Map([
  ['start', 'To run a server, use lockstep serve, or systemctl start lockstep.'],
  [
    'config',
    'The configuration is in the profile. Edit it, then run lockstep apply. See also lockstep profiles.',
  ],
  ['version', 'Use lockstep --version.'],
]);

const isCommand = (word: string): boolean =>
  word === 'help' || Object.values(GROUPS).some((loaders) => Object.hasOwn(loaders, word));

/** `commandName`: the first word of the command line. Only the code that it needs is loaded. */
export async function createProgram(commandName = ''): Promise<Command> {
  const program = new Command('lockstep')
    .description(
      'Run and manage a broker for MQTT, AMQP, OpenWire and STOMP on two servers. The standby takes over if the active server fails.\n\n' +
        'Run lockstep without a command to see whether the pair is protected, and what to do.\n\n' +
        'The manual is included: lockstep help manual lists its pages. If no server is active, read lockstep help emergency.',
    )
    .version(version)
    .configureHelp(HELP_STYLE)
    .configureOutput({
      writeOut: (text) => void process.stdout.write(platform.translateHints(text)),
      writeErr: (text) => void process.stderr.write(platform.translateHints(text)),
    })
    .exitOverride()
    .showSuggestionAfterError(!HINTS.has(commandName))
    .showHelpAfterError(HINTS.get(commandName) ?? false);
  if (commandName === '--version' || commandName === '-V') return program;
  // The help page, and the suggestions for an unknown command, need all commands.
  const isKnown = isCommand(commandName);
  for (const [heading, loaders] of Object.entries(GROUPS)) {
    const wanted = Object.entries(loaders).filter(([name]) => !isKnown || name === commandName);
    program.commandsGroup(heading);
    for (const add of await Promise.all(wanted.map(([, load]) => load()))) add(program);
  }
  program
    .commandsGroup('Help:')
    .command('help')
    .description('explain a command, subject, error code or profile key, or search the manual')
    .argument('[words...]', 'what to explain or search for; "manual" lists all pages')
    .allowUnknownOption()
    .action(async (words: readonly string[]) => {
      const [first = ''] = words;
      const commands = first === '' || isCommand(first) ? await createProgram(first) : program;
      await (await import('./help/help.ts')).showHelp(commands, words);
    });
  addCommonParts(program, []);
  return program;
}

/** Gives the commands below this one the login flags and their example. */
function addCommonParts(command: Command, words: readonly string[]): void {
  for (const below of command.commands) addCommonParts(below, [...words, below.name()]);
  if (command.commands.length > 0) return;
  if (isApiCommand(words)) addRemoteFlags(command);
  const name = words.join(' ');
  command.addHelpText('after', `\nExample:\n  lockstep ${name} ${EXAMPLES[name] ?? ''}`.trimEnd());
}
