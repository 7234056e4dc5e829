/**
 * Runs both servers of a profile as two processes in one terminal, for `lockstep pair` and `npm start`. Ctrl-C
 * stops both cleanly, the standby first. If a server ends, this is reported and the other continues. temporary/ has the pair
 * for tests.
 */
import { mkdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Option, type Command } from 'commander';
import { required, SERVERS, type ServerName } from '../../base/index.ts';
import { isServing } from '../../admin/index.ts';
import { installPaths, type Profile } from '../../profile/index.ts';
import { exitCode } from '../exit-codes.ts';
import { commandText } from './command-prefix.ts';
import { refuseForeignStore } from './data-owner.ts';
import { pairHints } from './pair-hints.ts';
import { archiveSetting, prepareArchive } from './local-archive.ts';
import { isTrial, otherShippedProfile } from './trial.ts';
import { startChildServer, type ChildServer } from './child-server.ts';
import type { ServerChoice } from './temporary/index.ts';
import { STOP_SIGNALS, onSignals } from '../terminal/signals.ts';
import { clientsOf, collect, requestFor, savedProfileOf } from '../target-options.ts';
import { mkdirRecursive, platform } from '../../io/platform/index.ts';

const POLL_MS = 250;
/** Like the secret of the shipped profiles, it is public. */
const TRIAL_ARCHIVE = archiveSetting('only-for-a-trial-on-this-machine');

type PairServer = Readonly<{ profile: Profile; process: ChildServer }>;

type PairOptions = Readonly<{
  profile: string;
  kind: string;
  temporary?: true;
  archive?: true;
  set?: readonly string[];
  verbose?: true;
  keepLogs?: string;
  killActive?: true;
  leaveOff?: true;
  stop?: ServerChoice;
  start?: ServerName | true;
}>;

export function addPairCommand(program: Command): void {
  const command = program
    .command('pair')
    .description('run both servers of a profile in this terminal, or a temporary pair for a test')
    .usage('[options] [-- command...]')
    .argument(
      '[command...]',
      'with --temporary: run this with the URLs in its environment, and exit with its code',
    )
    .option('--profile <name>', 'directory in profiles/, or a path that contains a slash', 'haprofile1')
    .option('--kind <kind>', 'kind of servers: peer or enterprise', 'peer')
    .addOption(
      new Option(
        '--temporary',
        'use a fresh directory and free ports, print the URLs as JSON, and remove the pair afterwards',
      ).conflicts(['profile', 'kind', 'killActive', 'stop', 'start']),
    )
    .addOption(
      new Option('--archive', 'also run an archive of the pair').conflicts(['killActive', 'stop', 'start']),
    )
    .option('--set <key=value>', 'with --temporary: set an option on both servers; repeatable', collect)
    .option('--verbose', "with --temporary: print the servers' consoles to standard error")
    .option(
      '--keep-logs <directory>',
      "with --temporary: write the servers' logs to a file there, which stays",
    )
    .option(
      '--kill-active',
      'kill the active server of a temporary pair, which then comes back as the standby',
    )
    .option('--leave-off', 'with --kill-active: leave the server off until --start')
    .addOption(
      new Option('--stop <server>', 'stop a server of a temporary pair, and leave it off')
        .choices([...SERVERS, 'active', 'standby'])
        .conflicts(['killActive', 'start']),
    )
    .addOption(
      new Option('--start [server]', 'start a server that was left off; default: each one')
        .choices(SERVERS)
        .conflicts('killActive'),
    );
  command.action(async (words: readonly string[], options: PairOptions) => {
    const { set, verbose, keepLogs, killActive, leaveOff, stop, start } = options;
    if (leaveOff && !killActive) command.error('error: --leave-off needs --kill-active');
    if (options.temporary === true) {
      // Otherwise, a script with an empty variable would wait for ever.
      if (words[0] === '' || (words.length === 0 && process.argv.at(-1) === '--'))
        command.error('error: give a command after --');
      const { runTemporaryPair } = await import('./temporary/index.ts');
      process.exitCode = await runTemporaryPair({
        sets: set ?? [],
        command: words,
        isVerbose: verbose === true,
        hasArchive: options.archive === true,
        logDirectory: keepLogs,
      });
    } else if (words.length > 0 || (set ?? verbose ?? keepLogs) !== undefined) {
      command.error('error: --set, --verbose, --keep-logs and a command to run need --temporary');
    } else if ((killActive ?? stop ?? start) !== undefined) {
      const temporary = await import('./temporary/index.ts');
      const isNamed = command.getOptionValueSource('profile') === 'cli';
      const directory = isNamed ? options.profile : (process.env['LOCKSTEP_PROFILE'] ?? options.profile);
      if (stop !== undefined) await temporary.stopAndLeaveOff(directory, stop);
      else if (start !== undefined) await temporary.startAgain(directory, start === true ? SERVERS : [start]);
      else await temporary.killActive(directory, { leavesOff: leaveOff === true });
    } else {
      process.exitCode = await runPair(options);
    }
  });
}

async function runPair({ profile: name, kind, archive: hasArchive }: PairOptions): Promise<number> {
  const target = { profile: name, kind, set: [] };
  for (const server of SERVERS) await refuseForeignStore(requestFor(server, target, 'look'));
  const saved = await savedProfileOf('primary', target);
  const set = hasArchive && isTrial(saved) && Object.keys(saved.archives).length === 0 ? [TRIAL_ARCHIVE] : [];
  const setFlags = set.flatMap((one) => ['--set', one]);
  const profiles = await Promise.all(SERVERS.map((server) => savedProfileOf(server, { ...target, set })));
  const archive = hasArchive && (await startArchive(required(profiles[0], 'a profile')));
  for (const { lock } of profiles) if (lock.kind === 'share') await mkdirRecursive(dirname(lock.file), mkdir);
  const pair = profiles.map((profile) => ({
    profile,
    process: startChildServer(
      profile.server,
      ['--profile', name, ...(kind === 'peer' ? [] : ['--kind', kind]), ...setFlags],
      { print: (line) => console.log(line) },
    ),
  }));
  const shutdown = { isStopping: false };
  const removeHandlers = onSignals(
    STOP_SIGNALS,
    () => {
      shutdown.isStopping = true;
      print('stopping both servers, the standby first; press Ctrl-C again to kill them');
      void stopAll(pair);
    },
    () => {
      for (const running of pair) running.process.kill();
    },
  );
  for (const running of pair)
    void reportExit(running, { pair, name, setFlags, isStopping: () => shutdown.isStopping });
  void printHintsWhenReady(pair, name);
  const exits = await Promise.all(pair.map((running) => running.process.exited));
  await archive?.stop();
  removeHandlers();
  // The user may have started a server again in another terminal.
  print(shutdown.isStopping ? 'both servers have stopped' : 'both servers of this terminal have stopped');
  const bad = exits.find(({ code }) => code !== 0);
  return shutdown.isStopping && bad === undefined ? exitCode('done') : (bad?.code ?? exitCode('fault'));
}

async function startArchive(profile: Profile): Promise<ChildServer> {
  const directory = join(dirname(dirname(profile.store.path)), 'archive');
  const args = await prepareArchive(profile, directory);
  print(`To see what the archive covers: ${commandText(`archive --directory ${platform.quote(directory)}`)}`);
  return startChildServer('archive', args, { print: (line) => console.log(line) });
}

type PairRun = Readonly<{
  pair: readonly PairServer[];
  name: string;
  setFlags: readonly string[];
  isStopping: () => boolean;
}>;

async function reportExit(
  { process: ended, profile }: PairServer,
  { pair, name, setFlags, isStopping }: PairRun,
): Promise<void> {
  const { description, code } = await ended.exited;
  const other = pair.find((running) => running.profile.server !== profile.server);
  const again = `To start ${profile.server} again, run this in another terminal: ${commandText(['serve', profile.server, ...setFlags].join(' '), { profile: name, kind: profile.kind })}`;
  const survivorText = other?.process.isRunning() === true ? `; ${other.profile.server} continues` : '';
  const rest =
    !isStopping() && (survivorText !== '' || description.startsWith('was killed'))
      ? `${survivorText}. ${again}`
      : '';
  print(`${profile.server} ${description}${rest}`);
  // Many people who try the shipped profile have another broker on port 1883.
  const otherProfile = otherShippedProfile(name);
  if (code === exitCode('busy') && otherProfile !== null)
    print(
      `To use other ports, press Ctrl-C and run ${installPaths.isCheckout ? 'npm start --' : 'lockstep pair'} --profile ${otherProfile}`,
    );
}

/** Prints what to try once the pair is ready. Prints nothing if a server has ended before. */
async function printHintsWhenReady(pair: readonly PairServer[], name: string): Promise<void> {
  while (pair.every((running) => running.process.isRunning())) {
    const states = await Promise.all(pair.map(({ profile }) => stateOf(profile)));
    const active = pair[states.findIndex((state) => state === 'ACTIVE')];
    if (active !== undefined && states.includes('PASSIVE')) {
      const facts = {
        name,
        pid: active.process.pid,
        page: await signInLinkOf(active),
        profiles: pair.map(({ profile }) => profile),
      };
      for (const line of pairHints(active.profile, facts)) print(line);
      return;
    }
    await sleep(POLL_MS, null, { ref: false });
  }
}

/** Null if that server has no web console. */
const signInLinkOf = async ({ profile }: PairServer): Promise<string | null> =>
  (
    await clientsOf(profile)
      .own.post('/web-link', {})
      .catch(() => null)
  )?.url ?? null;

const stateOf = async (profile: Profile): Promise<string | null> =>
  (
    await clientsOf(profile)
      .own.status()
      .catch(() => null)
  )?.state ?? null;

/** Stops the standby first, so that it does not take over. */
async function stopAll(pair: readonly PairServer[]): Promise<void> {
  const known = await Promise.all(
    pair.map(async (running) => {
      const status = await clientsOf(running.profile)
        .own.status()
        .catch(() => null);
      return { running, serving: status !== null && isServing(status) };
    }),
  );
  for (const { running } of known.sort((a, b) => Number(a.serving) - Number(b.serving)))
    await running.process.stop();
}

const print = (text: string): void => console.log(`${'pair'.padEnd(9)} | ${text}`);
