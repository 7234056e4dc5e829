/**
 * Lists the commands of `lockstep`, and creates the program from them. A new command needs a file with a function
 * that adds it, and a line in `COMMANDS`. Errors reject; `run-command.ts` prints them and sets the exit code.
 */
import { Command, Help, type Option } from 'commander';
import { version } from '../profile/index.ts';
import { duration } from './terminal/duration.ts';

type Adds = (program: Command) => void;

/** In the order of the help page. */
const COMMANDS: Readonly<Record<string, () => Promise<Adds>>> = {
  init: async () => (await import('./setup/init.ts')).addInit,
  pair: async () => (await import('./running/pair.ts')).addPair,
  serve: async () => (await import('./running/serve.ts')).addServe,
  pub: async () => (await import('./messages/pub.ts')).addPub,
  sub: async () => (await import('./messages/sub.ts')).addSub,
  witness: async () => (await import('./witness/witness.ts')).addWitness,
  container: async () => (await import('./container/container.ts')).addContainer,
  status: async () => (await import('./status/status.ts')).addStatus,
  pairs: async () => (await import('./status/pairs.ts')).addPairs,
  web: async () => (await import('./status/web.ts')).addWeb,
  doctor: async () => (await import('./setup/doctor.ts')).addDoctor,
  log: async () => (await import('./status/log.ts')).addLog,
  report: async () => (await import('./status/report.ts')).addReport,
  switchover: async () => (await import('./running/switchover.ts')).addSwitchover,
  wait: async () => (await import('./running/wait.ts')).addWait,
  stop: async () => (await import('./running/stop.ts')).addStop,
  restart: async () => (await import('./running/restart.ts')).addRestart,
  certificates: async () => (await import('./setup/certificates.ts')).addCertificates,
  reload: async () => (await import('./running/reload.ts')).addReload,
  token: async () => (await import('./status/token.ts')).addToken,
  drill: async () => (await import('./drill/drill.ts')).addDrill,
  'force-active': async () => (await import('./rescue/force-active.ts')).addForceActive,
  salvage: async () => (await import('./rescue/salvage.ts')).addSalvage,
  backup: async () => (await import('./rescue/backup.ts')).addBackup,
  restore: async () => (await import('./rescue/restore.ts')).addRestore,
  user: async () => (await import('./access/user.ts')).addUser,
  rule: async () => (await import('./access/rule.ts')).addRule,
  operator: async () => (await import('./access/operator.ts')).addOperator,
  queue: async () => (await import('./queues/queue.ts')).addQueue,
  trigger: async () => (await import('./services/trigger.ts')).addTrigger,
  service: async () => (await import('./services/service.ts')).addService,
  forward: async () => (await import('./forwards/forward.ts')).addForward,
  repository: async () => (await import('./services/repository.ts')).addRepository,
  registry: async () => (await import('./services/registry.ts')).addRegistry,
  access: async () => (await import('./access/access-file.ts')).addAccess,
  import: async () => (await import('./setup/import.ts')).addImport,
  clients: async () => {
    const { addClients } = await import('./access/clients.ts');
    const { queuedElsewhere } = await import('./status/queued-elsewhere.ts');
    return (program) => addClients(program, queuedElsewhere);
  },
  profiles: async () => (await import('./setup/profiles.ts')).addProfiles,
  options: async () => (await import('./setup/options.ts')).addOptions,
  tails: async () => (await import('./rescue/tails.ts')).addTails,
  simulate: async () => (await import('./proof/simulate.ts')).addSimulate,
  explore: async () => (await import('./proof/explore.ts')).addExplore,
};

/** `asked`: the first word of the command line. Only the code that it needs is loaded. */
export async function lockstep(asked = ''): Promise<Command> {
  const program = new Command('lockstep')
    .description(
      'Run and manage an MQTT broker on two servers. The standby takes over if the active server fails.',
    )
    .version(version)
    .configureHelp({ optionDescription })
    .exitOverride()
    .showSuggestionAfterError();
  for (const add of await Promise.all(neededFor(asked).map((load) => load()))) add(program);
  return program;
}

/** The help page, and the suggestions for an unknown command, need all commands. */
function neededFor(asked: string): (() => Promise<Adds>)[] {
  if (asked === '--version' || asked === '-V') return [];
  const one = Object.hasOwn(COMMANDS, asked) ? COMMANDS[asked] : undefined;
  return one === undefined ? Object.values(COMMANDS) : [one];
}

/** Omits defaults that say nothing, and shows durations as users type them. */
function optionDescription(option: Option): string {
  const value: unknown = option.defaultValue;
  if (value === false || (Array.isArray(value) && value.length === 0)) return option.description;
  return option.parseArg === duration && typeof value === 'number'
    ? `${option.description} (default: ${value / 1_000}s)`
    : new Help().optionDescription(option);
}
