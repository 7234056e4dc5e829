/**
 * Runs both servers of a profile as two processes in one terminal, for `lockstep pair` and `npm start`. Ctrl-C
 * stops both cleanly, the standby first. If a server ends, this is reported and the other continues.
 */
import { mkdir } from 'node:fs/promises';
import { dirname } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Command } from 'commander';
import { madeDirectory } from '../../io/system/index.ts';
import { isServing } from '../../admin/index.ts';
import { places, type Profile } from '../../profile/index.ts';
import { exitCode } from '../exit-codes.ts';
import { toType } from './how-to-type.ts';
import { whatToTry } from './pair-hints.ts';
import { startServer, type ServerProcess } from './server-process.ts';
import { ENDING_SIGNALS, onSignals } from './signals.ts';
import { clientsOf, profileOf, type ServerName } from '../target.ts';

const SERVERS: readonly ServerName[] = ['primary', 'secondary'];
const LOOK_MS = 250;

type Running = Readonly<{ profile: Profile; process: ServerProcess }>;

export function addPair(program: Command): void {
  program
    .command('pair')
    .description('run both servers of a profile in this terminal')
    .option('--profile <name>', 'directory in profiles/, or a path that contains a slash', 'haprofile1')
    .option('--kind <kind>', 'kind of servers: peer or enterprise', 'peer')
    .action(async (options: { profile: string; kind: string }) => {
      process.exitCode = await runPair(options.profile, options.kind);
    });
}

async function runPair(name: string, kind: string): Promise<number> {
  const target = { profile: name, kind, set: [] };
  const profiles = await Promise.all(SERVERS.map((server) => profileOf(server, target, 'look')));
  for (const { lock } of profiles) if (lock.kind === 'share') await madeDirectory(dirname(lock.file), mkdir);
  const pair = profiles.map((profile) => ({
    profile,
    process: startServer(profile.server, ['--profile', name, ...(kind === 'peer' ? [] : ['--kind', kind])]),
  }));
  const wish = { isStopping: false };
  const forget = onSignals(
    ENDING_SIGNALS,
    () => {
      wish.isStopping = true;
      say('stopping both servers, the standby first; press Ctrl-C again to kill them');
      void stopAll(pair);
    },
    () => {
      for (const running of pair) running.process.kill();
    },
  );
  for (const running of pair) void report(running, { pair, name, isStopping: () => wish.isStopping });
  void explain(pair, name);
  const endings = await Promise.all(pair.map((running) => running.process.ended));
  forget();
  // The user may have started a server again in another terminal.
  say(wish.isStopping ? 'both servers have stopped' : 'both servers of this terminal have stopped');
  const bad = endings.find(({ code }) => code !== 0);
  return wish.isStopping && bad === undefined ? exitCode('done') : (bad?.code ?? exitCode('fault'));
}

type PairRun = Readonly<{ pair: readonly Running[]; name: string; isStopping: () => boolean }>;

async function report(
  { process: ended, profile }: Running,
  { pair, name, isStopping }: PairRun,
): Promise<void> {
  const { words, code } = await ended.ended;
  const other = pair.find((running) => running.profile.server !== profile.server);
  const again = `To start ${profile.server} again, run this in another terminal: ${toType(`serve ${profile.server}`, { profile: name, kind: profile.kind })}`;
  const goesOn = other?.process.isRunning() === true ? `; ${other.profile.server} continues` : '';
  const rest =
    !isStopping() && (goesOn !== '' || words.startsWith('was killed')) ? `${goesOn}. ${again}` : '';
  say(`${profile.server} ${words}${rest}`);
  // Many people who try the shipped profile have another broker on port 1883.
  if (code === exitCode('busy') && name === 'haprofile1')
    say(
      `To use other ports, press Ctrl-C and run ${places.isCheckout ? 'npm start --' : 'lockstep pair'} --profile haprofile2`,
    );
}

/** Prints what to try once the pair is ready. Prints nothing if a server has ended before. */
async function explain(pair: readonly Running[], name: string): Promise<void> {
  while (pair.every((running) => running.process.isRunning())) {
    const states = await Promise.all(pair.map(({ profile }) => stateOf(profile)));
    const active = pair[states.findIndex((state) => state === 'ACTIVE')];
    if (active !== undefined && states.includes('PASSIVE')) {
      const facts = { name, pid: active.process.pid, page: await pageOf(active) };
      for (const line of whatToTry(active.profile, facts)) say(line);
      return;
    }
    await sleep(LOOK_MS, null, { ref: false });
  }
}

/** Null if that server has no web console. */
const pageOf = async ({ profile }: Running): Promise<string | null> =>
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
async function stopAll(pair: readonly Running[]): Promise<void> {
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

const say = (text: string): void => console.log(`${'pair'.padEnd(9)} | ${text}`);
