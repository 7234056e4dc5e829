/**
 * Lists the commands of `lockstep`, and creates the program from them. A new command needs a file with a function
 * that adds it, and a line in `COMMANDS`. Errors reject; `run-command.ts` prints them and sets the exit code.
 */
import { Command, Help, type Option } from 'commander';
import { version } from '../profile/index.ts';
import { parseDuration } from './terminal/duration.ts';

type AddCommand = (program: Command) => void;

/** In the order of the help page. */
const COMMANDS: Readonly<Record<string, () => Promise<AddCommand>>> = {
  init: async () => (await import('./setup/init.ts')).addInitCommand,
  pair: async () => (await import('./lifecycle/pair.ts')).addPairCommand,
  serve: async () => (await import('./lifecycle/serve.ts')).addServeCommand,
  pub: async () => (await import('./messages/pub.ts')).addPubCommand,
  sub: async () => (await import('./messages/sub.ts')).addSubCommand,
  witness: async () => (await import('./witness/witness.ts')).addWitnessCommand,
  container: async () => (await import('./container/container.ts')).addContainerCommand,
  status: async () => (await import('./status/status.ts')).addStatusCommand,
  pairs: async () => (await import('./status/pairs.ts')).addPairsCommand,
  web: async () => (await import('./status/web.ts')).addWebCommand,
  doctor: async () => (await import('./doctor/doctor.ts')).addDoctorCommand,
  log: async () => (await import('./status/log.ts')).addLogCommand,
  report: async () => (await import('./status/report.ts')).addReportCommand,
  switchover: async () => (await import('./lifecycle/switchover.ts')).addSwitchoverCommand,
  wait: async () => (await import('./lifecycle/wait.ts')).addWaitCommand,
  stop: async () => (await import('./lifecycle/stop.ts')).addStopCommand,
  restart: async () => (await import('./lifecycle/restart.ts')).addRestartCommand,
  certificates: async () => (await import('./setup/certificates.ts')).addCertificatesCommand,
  reload: async () => (await import('./lifecycle/reload.ts')).addReloadCommand,
  token: async () => (await import('./status/token.ts')).addTokenCommand,
  drill: async () => (await import('./drill/drill.ts')).addDrillCommand,
  'force-active': async () => (await import('./rescue/force-active.ts')).addForceActiveCommand,
  salvage: async () => (await import('./rescue/salvage.ts')).addSalvageCommand,
  backup: async () => (await import('./rescue/backup.ts')).addBackupCommand,
  restore: async () => (await import('./rescue/restore.ts')).addRestoreCommand,
  user: async () => (await import('./access/user.ts')).addUserCommand,
  rule: async () => (await import('./access/rule.ts')).addRuleCommand,
  operator: async () => (await import('./access/operator.ts')).addOperatorCommand,
  queue: async () => (await import('./queues/queue.ts')).addQueueCommand,
  trigger: async () => (await import('../features/alerts/cli/trigger.ts')).addTriggerCommand,
  service: async () => (await import('../features/services/cli/service.ts')).addServiceCommand,
  forward: async () => (await import('../features/forwards/cli/forward.ts')).addForwardCommand,
  repository: async () => (await import('../features/repositories/cli/repository.ts')).addRepositoryCommand,
  registry: async () => (await import('../features/services/cli/registry.ts')).addRegistryCommand,
  access: async () => (await import('./access/access-file.ts')).addAccessCommand,
  import: async () => (await import('./setup/import.ts')).addImportCommand,
  clients: async () => {
    const { addClientsCommand } = await import('./access/clients.ts');
    const { queueTotalLines } = await import('./status/queue-totals.ts');
    return (program) => addClientsCommand(program, queueTotalLines);
  },
  profiles: async () => (await import('./setup/profiles.ts')).addProfilesCommand,
  options: async () => (await import('./setup/options-command.ts')).addOptionsCommand,
  tails: async () => (await import('./rescue/tails.ts')).addTailsCommand,
  simulate: async () => (await import('./verify/simulate.ts')).addSimulateCommand,
  explore: async () => (await import('./verify/explore.ts')).addExploreCommand,
};

/** `commandName`: the first word of the command line. Only the code that it needs is loaded. */
export async function createProgram(commandName = ''): Promise<Command> {
  const program = new Command('lockstep')
    .description(
      'Run and manage an MQTT broker on two servers. The standby takes over if the active server fails.',
    )
    .version(version)
    .configureHelp({ optionDescription })
    .exitOverride()
    .showSuggestionAfterError();
  for (const add of await Promise.all(loadersFor(commandName).map((load) => load()))) add(program);
  return program;
}

/** The help page, and the suggestions for an unknown command, need all commands. */
function loadersFor(commandName: string): (() => Promise<AddCommand>)[] {
  if (commandName === '--version' || commandName === '-V') return [];
  const one = Object.hasOwn(COMMANDS, commandName) ? COMMANDS[commandName] : undefined;
  return one === undefined ? Object.values(COMMANDS) : [one];
}

/** Omits defaults that say nothing, and shows durations as users type them. */
function optionDescription(option: Option): string {
  const value: unknown = option.defaultValue;
  if (value === false || (Array.isArray(value) && value.length === 0)) return option.description;
  return option.parseArg === parseDuration && typeof value === 'number'
    ? `${option.description} (default: ${value / 1_000}s)`
    : new Help().optionDescription(option);
}
