/** Defines the errors of the command line, and the exit code for each coded error. */
import { CodedError, pluralText } from '../base/index.ts';
import { taskStops } from '../tasks/index.ts';
import { exitCode } from './exit-codes.ts';

export const cliErrors = {
  LS_CLI_SETTING: (found: string) =>
    `can't read the setting ${found}; use key=value, for example mqtt.qosMax=1`,
  LS_CLI_HELP: (query: string) =>
    `no command and nothing in the manual matches ${JSON.stringify(query)}. Try fewer words. \`lockstep help manual\` lists all pages`,
  LS_CLI_MANUAL: (why: string) =>
    `the manual of this installation can't be read: ${why}. Install the package again`,
  LS_CLI_SERVER: (found: string) => `there is no server ${found}; use primary or secondary`,
  LS_CLI_WHICH: (command: string, hidden: string | null, isFirstMissing: boolean) =>
    hidden !== null
      ? `which server? ${hidden} names it, but you don't have permission to read that file. Run the command as root, for example \`sudo lockstep status\`. If this is a service, give its user the files: see docs/setup/install.md#systemd-without-a-package`
      : isFirstMissing
        ? 'which pair? This machine has no first pair, so each command needs --pair. `lockstep pairs` lists the names'
        : `which server? Name primary or secondary once, for example \`lockstep ${command} --on primary\`. If this machine does not belong to a pair yet, run \`lockstep init\`; commands then use the server on this machine. To try Lockstep on one machine, run \`lockstep pair\``,
  LS_CLI_NO_PAIR: () =>
    'this machine does not belong to a pair yet, and no server is running. For a pair with other profiles, add --profile. To set up a pair, run `lockstep init`. To try Lockstep on one machine, run `lockstep pair`',
  LS_CLI_PAIR: (found: string, names: readonly string[], hidden: string | null) =>
    hidden !== null
      ? `can't look up the pairs of this machine, because you don't have permission to read ${hidden}. Run the command with sudo`
      : `this machine has no pair ${JSON.stringify(found)}. ${names.length === 0 ? 'It has no pairs' : `Its pairs: ${names.join(', ')}`}. To create one, run lockstep init --name <name>`,
  LS_CLI_PAIR_FIRST: (name: string) =>
    `${name} is the first pair of this machine, so its unit is lockstep, not lockstep@${name}. Use that unit, and do not set LOCKSTEP_INSTANCE for this pair`,
  LS_CLI_PAIR_TWICE: () =>
    'nothing was done, because the command names more than one pair. Use --pair once, and without --profile',
  LS_CLI_REMOTE: (why: string) =>
    `no request was sent: ${why}. For example: \`lockstep queue list --servers a:8301,b:8301 --user ann --ca-file ca.crt\``,
  LS_CLI_MEMBER: (command: string) =>
    command === 'apply'
      ? 'a member reads its profile only at its start. Run lockstep stop, and start it again; its services then move to another server'
      : `\`lockstep ${command}\` is not available on a member, because a member has no broker. Use serve, status, stop, service list, service holds or service move, or run the command on a server of the pair`,
  LS_CLI_MEMBER_SILENT: (why: string) =>
    `can't connect to this member (${why}). Start it first, and run the command as root or as the user that runs the member`,
  LS_CLI_FORCE: (server: string, other: string) =>
    `the ${server} was not made active, because it is not responding. Start it first. If the ${server} is the server that is lost, make the ${other} active: lockstep force-active ${other} (see docs/EMERGENCY.md)`,
  LS_CLI_REPLACE: (why: string) => `nothing was changed, because ${why}`,
  LS_CLI_STOP: (why: string) => `the server did not stop cleanly: ${why}`,
  LS_CLI_RESTART: (cost: string) =>
    `the server was not restarted: ${cost}. Clients would be disconnected until the restart is complete. Add --anyway to restart regardless`,
  LS_CLI_UNSAFE: (cost: string) =>
    `the server was not stopped: ${cost}. Fix that first, or use --anyway in place of --if-safe`,
  LS_CLI_NOT_BACK: (server: string, seconds: number) =>
    `${server} has stopped, but is not responding again after ${seconds} s. Check its log`,
  LS_CLI_FAULT: (release: string, why: string) =>
    `the server, of release ${release}, stopped because of a bug: ${why}`,
  LS_CLI_RELOAD: (why: string) => `could not read the certificates: ${why}`,
  LS_CLI_CONFIRM: (expected: string, typed: string | null) =>
    `nothing was done, because the confirmation did not match. It must be exactly: ${expected}${typed === null ? `\nStandard input was empty. Type the confirmation in a terminal, or add --confirm "${expected}"` : ''}`,
  LS_CLI_ASK: (what: string, flag: string | null) =>
    `nothing was done, because ${what} was not confirmed${flag === null ? ' with yes' : `. Without a terminal, add ${flag}`}`,
  LS_CLI_KEPT: (found: string) =>
    `nothing is set aside here under ${found}; \`lockstep salvage list\` shows the numbers and IDs of this machine`,
  LS_CLI_DIRECTORY: (step: string, why: string) => `failed at the step "${step}": ${why}`,
  LS_CLI_DRILL: (why: string) => `the drill did not start: ${why}`,
  LS_CLI_DRILL_UNREACHED: (server: string, why: string) =>
    `the test client could not use the ${server} while it was active (${why}). Check its listener, its certificate, the firewall, and peer.clientHost and the client ports in the other profile [LS_CLI_DRILL_UNREACHED]`,
  LS_CLI_SERVICES_STUCK: (services: readonly string[]) =>
    `these services are not running, because they could not be stopped on the server that was active: ${services.join(', ')}. Run lockstep service list to see why [LS_CLI_SERVICES_STUCK]`,
  LS_CLI_BACKUP: (failures: readonly string[]) =>
    `no backup was written. ${failures.join('. ')}. Run lockstep to see what to do, and then try again`,
  LS_CLI_SALVAGE: (published: number, why: string) =>
    `publishing stopped after ${pluralText(published, 'message')}: ${why}. Run the same command again to continue`,
  LS_CLI_WITNESS_ROOT: (directory: string) =>
    `the witness of this machine is in ${directory}, which only root can use. Run the command with sudo. For a witness of your own, add --directory`,
  LS_CLI_WITNESS_HERE: (server: string, pair: string) =>
    `nothing was added, because this machine is the ${server} of the pair ${pair}. If it failed, the witness would fail too. Copy the file to a third machine, and run the command there`,
  LS_CLI_WITNESS_SERVICE: (what: string, why: string) =>
    `the service lockstep-witness was not ${what}: ${why}`,
  LS_CLI_WITNESS_PAIR: (pair: string) =>
    `this witness has no pair ${JSON.stringify(pair)}; \`lockstep witness\` lists its pairs`,
  LS_CLI_FILE: (file: string, why: string) => `can't write ${file}: ${why}`,
  LS_CLI_REPLAY: (why: string) => `${why}. See lockstep help archive replay`,
  LS_CLI_REPLAY_NONE: (why: string) => `there is nothing to replay: ${why}. Nothing was changed`,
  LS_CLI_REPLAY_SITE: (address: string) =>
    `nothing was sent, because ${address} does not belong to the pair that this archive has promoted. Name the servers of the second site with --servers`,
  LS_CLI_REPLAY_IDS: () =>
    "some of these messages come from ActiveMQ's client. If such a client has consumed them and is still running, it takes them for duplicates, and makes them dead letters. Add --new-ids, or --same-ids if the programs need the old IDs and were restarted",
  LS_CLI_IMPORT_FILE: (file: string, why: string) => `can't read ${file}: ${why}`,
  ...taskStops,
  LS_CLI_FILE_THERE: (file: string) =>
    `${file} was not written, because a file with that name exists and does not come from this command. Choose another name, or move the file`,
  LS_CLI_BACKUP_BEHIND: (server: string, file: string) =>
    `${file} may be missing acknowledged messages, because the ${server} is neither active nor in sync, and no other server was reached that is. Run lockstep to see what to do, and then make another backup`,
  LS_CLI_SERVICE_STATE: (name: string, done: string, states: readonly string[]) =>
    `the command was accepted, but ${name} has not ${done}: ${states.join('; ') || 'it is in no profile any more'}. The log of that server shows more`,
  LS_CLI_BACKUP_READ: (file: string, why: string) =>
    `no backup was made, because ${file} can't be added to it: ${why}. --with-profiles must run as a user who can read all files of the pair, for example root`,
  LS_CLI_BACKUP_ONE: (server: string, file: string) =>
    `The ${server} can't be rebuilt from this backup, because ${file} is missing or has errors. Copy it to this machine and run lockstep profiles check, or make a backup with --own-machine on each machine. [LS_CLI_BACKUP_ONE]`,
  LS_CLI_BACKUP_EDITED: (first: string) =>
    `The backup has the profiles as they are saved, and a pair would not start with them. Run lockstep profiles check, correct them, and make another backup. The first error is: ${first} [LS_CLI_BACKUP_EDITED]`,
  LS_CLI_BACKUP_MISSING: (server: string, files: readonly string[]) =>
    `The ${server} needs files that this machine does not have: ${files.join(', ')}. Provide them. If they are only on the other machine, make a backup with --own-machine on each. [LS_CLI_BACKUP_MISSING]`,
  LS_CLI_REBUILD: (why: string) => `nothing was changed: ${why}`,
  LS_CLI_RUNS: (server: string) =>
    `nothing was changed, because the ${server} is running. Stop both servers first: lockstep stop primary, lockstep stop secondary`,
  LS_CLI_CLEAR: (why: string) => `nothing was cleared, because ${why}`,
  LS_CLI_OWNER: (path: string, owner: string) =>
    `the server was not started: its data in ${path} belongs to another user (${owner}), and each user's files are private. Start it as that user, or as a service (systemctl start lockstep). To change its user, give it the data with chown -R`,
  LS_CLI_DAEMON: (server: string, why: string) => `${server} did not start (${why})`,
  LS_CLI_ALREADY_RUNNING: (server: string, pid: number | null, file: string) =>
    `${server} is already running${pid === null ? `, but ${file} does not name its process` : ` as process ${pid} (pid file ${file})`}`,
  LS_CLI_WAITING: (name: string, pid: number, why: string) =>
    `the ${name} is already running as process ${pid}, and is waiting to start: ${why}`,
  LS_CLI_SLOW_START: (server: string, pid: number | null, seconds: number, file: string) =>
    `${server}, process ${pid ?? 'unknown'}, has not responded for ${seconds} s; see ${file}`,
  LS_CLI_TEMPORARY: (what: string, lines: readonly string[]) =>
    `the temporary pair was removed, because ${what}. Its last lines were:\n${lines.join('\n')}\nCheck each --set, and the space in the temporary directory. --verbose shows all lines`,
  LS_CLI_NO_PORTS: (first: number, last: number, why: string) =>
    `no temporary pair was started, because it needs a block of free ports between ${first} and ${last}: ${why}. Stop other temporary pairs, and check that the loopback interface is up`,
  LS_CLI_COMMAND: (program: string, why: string) =>
    `can't run ${JSON.stringify(program)}: ${why}. Give the program and each argument as a word of its own, or use sh -c`,
  LS_CLI_NOT_TEMPORARY: (profile: string) =>
    `nothing was done, because ${profile} is not the directory of a running temporary pair. Use the "profile" that lockstep pair --temporary has printed, with --profile`,
  LS_CLI_BOTH_OFF: () =>
    'nothing was killed, because both servers are left off. Start them with `lockstep pair --start`',
  LS_CLI_KILL: (what: string, seconds: number) => `${what} after ${seconds} s. \`lockstep status\` shows why`,
  LS_CLI_LEFT_BEHIND: (directory: string, why: string) =>
    `the temporary pair has ended, but ${directory} could not be removed: ${why}. Remove it yourself`,
  LS_CLI_NOT_RUNNING: (server: string) => `${server} is not running`,
  LS_CLI_SIGNAL: (pid: number, why: string) => `process ${pid} ${why}`,
  LS_CLI_PROFILE_IGNORED: (first: string) =>
    `this command ignores the edits of the profile, because they have errors. The first is: ${first.replace(/ \[LS_\w+\]$/, '')}`,
  LS_CLI_NO_PROFILE: (directory: string) =>
    `the server was not started, because this container has no profile. Mount the files from \`lockstep init\` at ${directory}, or set LOCKSTEP_SERVER and the other variables in docs/setup/containers.md. To try a pair on one machine, run the image with the command \`compose\``,
  LS_CLI_VOLUME: (directory: string, why: string, user: number) =>
    `nothing was started, because the container's user can't use ${directory} (${why}). Mount a writable volume there. If it is a directory of the host, run there: chown -R ${user} <directory>`,
  LS_CLI_NODE: (wanted: number) =>
    `nothing was done, because Lockstep needs Node.js ${wanted}, and ${process.execPath} is ${process.versions.node}. Install Node.js ${wanted} and run \`npm rebuild fs-ext\`, or use a package, which includes it`,
  LS_CLI_OPEN_FILES: () =>
    'the limit for open files is too low to start; allow at least 256 (ulimit -n), and one more for each client',
  LS_CLI_PASSWORD: (why: string) => `password not accepted: ${why}`,
  LS_CLI_TEXT: (what: string, why: string) => `nothing was done, because of ${what}: ${why}`,
  LS_CLI_CONFIGURATION: (why: string) =>
    `the server was not started: no enterprise server provided a configuration, and none is saved from an earlier start. ${why}`,
  LS_CLI_CONFIGURATION_KEPT: (why: string) =>
    `No enterprise server provided a configuration, so this server uses the last one. ${why}`,
  LS_CLI_ARCHIVE: (name: string, others: readonly string[], secret: string) =>
    `the profile has no archive ${JSON.stringify(name)}${others.length === 0 ? '' : `, only ${others.join(', ')}`}. Add ${others.length === 0 ? 'these lines' : 'the second line'} to it, run lockstep apply, and repeat this command:\n\narchives:\n  ${/^[a-z][\w-]*$/i.test(name) ? name : 'north'}: { secret: s${secret} }\n`,
  LS_CLI_ASIDE: (path: string) =>
    `no file ${path} is set aside on a server that is responding; \`lockstep repository aside\` lists the files`,
  LS_CLI_FORWARD: (name: string, what = 'forward') =>
    `there is no ${what} ${name}; \`lockstep forward list\` shows all forwards`,
  LS_CLI_BRANCH: (typed: string, matches: number) =>
    `${matches === 0 ? 'no XA branch matches' : `${matches} XA branches match`} ${typed}. Copy the XID from \`lockstep transaction list\``,
  LS_CLI_RETAINED: (topic: string, hasSubtopics: boolean) =>
    `${topic} has no retained message; \`lockstep retained list${hasSubtopics ? ` ${topic}\` shows the topics below it` : '` shows all topics'}`,
  LS_CLI_STILL_RUNNING: (server: string, pid: number, seconds: number) =>
    `${server} accepted the command to stop, but its process ${pid} is still running after ${seconds} s. Check its log`,
} as const;

export class CliError extends CodedError<keyof typeof cliErrors> {
  override name = 'CliError';
  readonly exitCode: number;

  constructor(code: keyof typeof cliErrors, text: string, exit: number) {
    super(code, text);
    this.exitCode = exit;
  }
}

/** A server's refusal of a command, with the server's code. */
export class ServerRefusal extends CodedError<string> {
  override name = 'ServerRefusal';

  constructor({ code, why }: Readonly<{ code: string; why: string }>) {
    super(code, why);
  }
}

/** Returns the exit code for an error, from its `LS_…` code. */
export function exitCodeOf(error: unknown): number {
  if (error instanceof CliError) return error.exitCode;
  if (error instanceof ServerRefusal) return exitCode('refused');
  const code = lockstepCodeOf(error);
  if (code === null) return exitCode('fault');
  if (/^LS_(PROFILE|TLS|PLATFORM)_/.test(code)) return exitCode('profile');
  if (code === 'LS_SETUP_VARIABLES') return exitCode('profile');
  if (code === 'LS_SETUP_ANSWERS') return exitCode('usage');
  if (/^LS_(SETUP|BACKUP|RESTORE|CLEAR|MOVE|ARCHIVE)_/.test(code))
    return exitCode(code === 'LS_ARCHIVE_BUSY' ? 'busy' : 'refused');
  if (code === 'LS_WITNESS_RUNS') return exitCode('busy');
  if (/^LS_WITNESS_(PAIR|DIRECTORY)/.test(code)) return exitCode('refused');
  if (code === 'LS_ADMIN_SILENT' || code === 'LS_CLI_MQTT_TIMEOUT') return exitCode('silent');
  if (code === 'LS_CLI_MQTT_REFUSED' || code === 'LS_CLI_MQTT_CERTIFICATE') return exitCode('refused');
  if (code.startsWith('LS_ADMIN_') && code !== 'LS_ADMIN_PORT') return exitCode('refused');
  return /^LS_PORT_|_(PORT|BUSY)$/.test(code) ? exitCode('busy') : exitCode('fault');
}

/** Returns the `LS_…` code of an error; null if it has none. */
export const lockstepCodeOf = (error: unknown): string | null => {
  const code: unknown = typeof error === 'object' && error !== null ? Reflect.get(error, 'code') : null;
  return typeof code === 'string' && code.startsWith('LS_') ? code : null;
};

export const drillError = (why: string): CliError =>
  new CliError('LS_CLI_DRILL', cliErrors.LS_CLI_DRILL(why), exitCode('refused'));
