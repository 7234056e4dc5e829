/** Applies the edits of a server's profile to the running pair, and offers the restarts that they need. */
import { Option, type Command } from 'commander';
import { noPreviewInLastRelease, countWithNoun, type ServerName } from '../../base/index.ts';
import { effectOfKey, type Profile } from '../../profile/index.ts';
import { serversOf } from '../access/servers.ts';
import { exitCode } from '../exit-codes.ts';
import { serverCommand, type ResponseOf, type TargetOptions } from '../target-options.ts';
import { notConfirmedError, readAnswer, warningLines } from '../terminal/confirm.ts';
import { jsonText } from '../terminal/json-text.ts';
import { isCopy } from '../copied-profile.ts';
import { RESTART_MS_MAX, restartServer } from './restart.ts';

type ApplyOptions = TargetOptions &
  Readonly<Record<'yes' | 'dryRun' | 'restart' | 'alone' | 'overwrite' | 'newSecret' | 'json', boolean>>;
type Report = Extract<ResponseOf<'POST /apply'>, { kind: 'done' }>;

export function addApplyCommand(program: Command): void {
  serverCommand(program, 'apply', 'apply the edits of the profile to both servers, without a restart')
    .option('--yes', 'do not ask before applying; this restarts no server', false)
    .option('--dry-run', 'only check and show the changes', false)
    .option('--restart', 'restart the servers if a setting needs it, the standby first', false)
    .option(
      '--new-secret',
      'also change pair.secret to a random one, with all keys and tokens derived from it',
      false,
    )
    .option('--alone', 'change only this server if the other one is away', false)
    .option(
      '--overwrite',
      "replace shared values in the other server's profile even if they may be newer",
      false,
    )
    .addOption(
      new Option('--json', 'like --dry-run, but print JSON').default(false).conflicts(['yes', 'restart']),
    )
    .action(async (server: ServerName, options: ApplyOptions) => {
      const { own, profile } = await serversOf(server, options);
      const request = async (shown?: Pick<Report, 'hash' | 'servers'>): Promise<Report | null> => {
        const body = {
          shown,
          isAlone: options.alone,
          overwrites: options.overwrite,
          ...(options.newSecret ? { hasNewSecret: true } : {}),
        };
        const found = await own.post('/apply', body);
        if (found.kind === 'done') return found;
        const isInvalid = found.code === 'LS_PROFILE_REFUSED';
        console.error(`${found.why}${isInvalid ? '' : ` [${found.code}]`}`);
        process.exitCode = exitCode(isInvalid ? 'profile' : 'refused');
        return null;
      };
      const plan = await request();
      if (plan === null) return;
      if (options.json) return console.log(jsonText(plan));
      if (profile === null || isCopy(profile))
        console.log(
          `This applies the profile on the ${server}'s machine${profile ? ', not the copy here' : ''}. To change a setting from here, use lockstep profiles set.`,
        );
      printLines([
        ...planLines(plan, profile),
        ...warningLines([...plan.warnings, ...unpreviewedBy(server, plan, plan.changes)]),
      ]);
      if (options.dryRun) return;
      const restarts = await confirm(plan, options);
      if (plan.changes.length > 0) {
        const result = await request({ hash: plan.hash, servers: plan.servers });
        if (result === null) return;
        const later = result.changes.some(({ needsRestart }) => needsRestart);
        printLines([
          ...warningLines(result.warnings.filter((text) => !plan.warnings.includes(text))),
          later ? 'Applied, except for the settings that need a restart.' : 'Applied.',
          ...outcomeLines(result),
          ...(plan.changes.some(({ key }) => key === 'pair.secret')
            ? [
                'Give monitors the new lockstep token, update copies of the profile, and sign in to the web console again.',
              ]
            : []),
        ]);
      }
      if (plan.restart.length > 0) await restartAll(server, plan.restart, { ...options, restart: restarts });
    });
}

/** Returns a warning if the report is that of a server of the last release, and the changes need a preview. */
export const unpreviewedBy = (
  server: ServerName,
  report: object | null,
  changes: readonly Readonly<{ key: string }>[],
): string[] =>
  report !== null && !('effects' in report) && changes.some(({ key }) => effectOfKey(key.split('.')) !== null)
    ? [noPreviewInLastRelease(`the ${server}`)]
    : [];

/** A server of the last release reports no outcomes. */
export const outcomeLines = ({ outcomes = [] }: Partial<Pick<Report, 'outcomes'>>): string[] =>
  outcomes.map(({ text }) => text);

const printLines = (lines: readonly string[]): void => console.log(lines.join('\n'));

function planLines({ file, changes }: Report, profile: Profile | null): string[] {
  return [
    changes.length === 0
      ? `Nothing to apply: ${file} has no new settings.`
      : `${countWithNoun(changes.length, 'change')} from ${file}:`,
    ...changes.map(changeLine),
    ...((profile?.enterprise.primaryUrl ?? '') === ''
      ? []
      : [
          'Changes on the enterprise server are loaded at a start: run lockstep restart for each server, the standby first.',
        ]),
  ];
}

function changeLine({ key, kind, before, after, needsRestart, on }: Report['changes'][number]): string {
  const notes = [
    ...(on.length === 1 ? [`only on the ${on.join()}`] : []),
    ...(needsRestart ? ['needs a restart'] : []),
  ];
  const values =
    before === after
      ? 'changed in a part that is not shown'
      : `${before || '(empty)'} → ${after || '(empty)'}`;
  const text = {
    added: `+ ${key}${after === '' ? '' : `  { ${after} }`}`,
    removed: `- ${key}`,
    changed: `~ ${key}: ${values}`,
  }[kind];
  const section = kind === 'removed' ? /^(queue|forward)s\./.exec(key)?.[1] : undefined;
  if (section !== undefined)
    notes.push(`its messages stay until lockstep ${section} ${section === 'queue' ? 'delete' : 'end'}`);
  return `  ${text}${notes.length === 0 ? '' : `  (${notes.join('; ')})`}`;
}

/** Returns true if the operator wants the servers restarted. Rejects if there are changes, and they are not confirmed. */
async function confirm({ changes, restart }: Report, options: ApplyOptions): Promise<boolean> {
  if (options.yes || changes.length + restart.length === 0) return options.restart;
  if (changes.length === 0 && options.restart) return true;
  const answers = [
    ...(changes.length > 0
      ? [`yes to apply${options.restart && restart.length > 0 ? ' and restart' : ''}`]
      : []),
    ...(restart.length > 0 && !options.restart
      ? [`restart to ${changes.length > 0 ? 'apply and ' : ''}restart ${namesOf(restart)}`]
      : []),
  ];
  if (process.stdin.isTTY && restart.length > 0)
    console.log('Clients must reconnect when the active server restarts.');
  const typed = await readAnswer(`Type ${answers.join(', or ')}: `);
  if (typed === 'restart') return true;
  if (typed === 'yes' || changes.length === 0) return options.restart;
  throw notConfirmedError('the change', '--yes');
}

const namesOf = (servers: readonly ServerName[]): string =>
  servers.map((server) => `the ${server}`).join(', then ');

/** Prints the steps instead if `options.restart` is false, or if this command can't restart the servers. */
async function restartAll(
  on: ServerName,
  servers: readonly ServerName[],
  options: ApplyOptions,
): Promise<void> {
  const names = namesOf(servers);
  const { own, peer } = await serversOf(on, options);
  const statuses = await Promise.all(servers.map((server) => (server === on ? own : peer).status()));
  if (!statuses.every((status) => status?.isStartedAgain === true)) {
    console.log(
      `Restart ${names}: run lockstep restart on its machine. If you started a server by hand, run lockstep stop and start it again.`,
    );
    if (options.restart) process.exitCode = exitCode('refused');
    return;
  }
  if (!options.restart) return console.log(`To restart ${names}, run lockstep apply --restart.`);
  for (const server of servers) {
    const restart = { ...options, why: 'to apply new settings', for: RESTART_MS_MAX, anyway: false };
    // The first restart may have changed the address of that server.
    process.exitCode = await restartServer(server, await serversOf(on, options), restart);
    if (process.exitCode !== exitCode('done')) return;
  }
}
