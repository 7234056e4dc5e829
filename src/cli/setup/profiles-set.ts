/** Changes settings in the profiles of both servers, through a running server or in the files on this machine. */
import type { Command } from 'commander';
import { AdminError, LIST_MS_MAX } from '../../admin/index.ts';
import { otherServer, type ServerName } from '../../base/index.ts';
import { effectOfKey, homeDirectory, optionAt } from '../../profile/index.ts';
import { serversOf } from '../access/servers.ts';
import { refuseCopy } from '../copied-profile.ts';
import { CliError, cliErrors } from '../errors.ts';
import { exitCode } from '../exit-codes.ts';
import { dropPrivileges } from '../drop-privileges.ts';
import { outcomeLines, unpreviewedBy } from '../lifecycle/apply.ts';
import { confirmEffects, warningLines, YES_TO_EFFECTS } from '../terminal/confirm.ts';
import {
  requestFor,
  parseServerName,
  withProfiles,
  type ResponseOf,
  type BodyOf,
  type ServerClient,
  type TargetOptions,
} from '../target-options.ts';

type SetOptions = Pick<TargetOptions, 'profile' | 'kind'> & Readonly<{ on: ServerName; yes: boolean }>;
type Changes = BodyOf<'POST /profile'>['changes'];
type Saved = ResponseOf<'POST /profile'>;

export function addProfilesSetCommand(profiles: Command): void {
  withProfiles(
    profiles
      .command('set <key=value...>')
      .description(
        'change settings, on both servers if they must be the same; those that need no restart apply at once',
      )
      .option('--yes', YES_TO_EFFECTS, false)
      .option(
        '--on <server>',
        'server to change, if the servers can have different values; default: the server on this machine',
        parseServerName,
        process.env['LOCKSTEP_SERVER'] === 'secondary' ? 'secondary' : 'primary',
      ),
  ).action(async (args: readonly string[], { on, yes, ...rest }: SetOptions) => {
    const changes = args.map((arg) => ({ on, ...parseChange(arg) }));
    const options = { ...rest, set: [] };
    const { own, peer, profile } = await serversOf(on, options);
    const shown = new Set<string>();
    const saved = await saveThroughServer(on, { own, peer }, changes, async (trial) => {
      for (const text of trial.warnings) shown.add(text);
      await confirmEffects(trial, { yes });
    });
    if (saved === null) {
      if (profile === null) throw new AdminError('LS_ADMIN_SILENT', 'neither server is responding');
      refuseCopy(profile, 'profiles set, while neither server is responding');
    }
    const found = saved ?? (await saveLocally(options, changes));
    if (found.kind !== 'done') {
      console.error(`${found.why} [${found.code}]`);
      process.exit(exitCode('refused'));
    }
    for (const line of warningLines(warningsOf(found).filter((text) => !shown.has(text))))
      console.error(line);
    const keys = changes.map(({ key }) => key);
    console.log(scopeText(on, keys));
    for (const note of found.notes) console.log(note);
    console.log(
      found.isApplied === true
        ? 'Saved and applied.'
        : 'Saved. For the changes that need a restart, run `lockstep restart` for each server, the standby first.',
    );
    for (const line of outcomeLines(found)) console.log(line);
    process.exit(exitCode('done'));
  });
}

/** Says which servers have got the values of these keys. */
export function scopeText(on: ServerName, keys: readonly string[]): string {
  const shared = keys.filter((key) => optionAt(key)?.relation === 'same');
  const own = keys.filter((key) => !shared.includes(key));
  const other = otherServer(on);
  const advice = `To change the ${other} too, run the command with --on ${other}.`;
  return [
    ...(shared.length === 0 ? [] : [`Changed on both servers: ${shared.join(', ')}.`]),
    ...(own.length === 0 ? [] : [`Changed only on the ${on}: ${own.join(', ')}. ${advice}`]),
  ].join('\n');
}

function parseChange(arg: string): Readonly<{ key: string; value: string }> {
  const [, key, value] = /^([^=\s]+)=(.*)$/s.exec(arg) ?? [];
  if (key === undefined || value === undefined)
    throw new CliError('LS_CLI_SETTING', cliErrors.LS_CLI_SETTING(arg), exitCode('usage'));
  return { key, value };
}

type Done = Extract<Saved, { kind: 'done' }>;
type Preview = Pick<Done, 'warnings' | 'effects'>;

/** A server of the last release reports only the warnings of its file. */
const warningsOf = ({ faults, warnings }: Pick<Done, 'faults'> & Partial<Preview>): readonly string[] =>
  warnings ?? faults.map(({ on, fault }) => `${on}: ${fault.text}`);

/** Returns null if neither server is running. `confirm`: rejects if the change must not be made. */
async function saveThroughServer(
  on: ServerName,
  { own, peer }: Readonly<Record<'own' | 'peer', ServerClient>>,
  changes: Changes,
  confirm: (trial: Preview) => Promise<void>,
): Promise<Saved | null> {
  const [mine, theirs] = await Promise.all([hashOf(own), hashOf(peer)]);
  if (mine === undefined && theirs === undefined) return null;
  const hashes = { [on]: mine, [otherServer(on)]: theirs };
  const client = mine === undefined ? peer : own;
  // If the trial fails, the change itself reports why.
  const trial = await client.post('/profile', { changes, hashes, isTrial: true }).catch(() => null);
  const unknown = unpreviewedBy(mine === undefined ? otherServer(on) : on, trial, changes);
  if (trial?.kind === 'done') await confirm('effects' in trial ? trial : { warnings: unknown, effects: [] });
  return client.post('/profile', { changes, hashes });
}

async function hashOf(client: ServerClient): Promise<string | undefined> {
  try {
    // A busy server takes seconds to start the thread that reads its profile.
    return (await client.get('/profile', {}, { timeoutMs: LIST_MS_MAX })).hash;
  } catch (error) {
    if (error instanceof AdminError && error.code === 'LS_ADMIN_SILENT') return undefined;
    throw error;
  }
}

async function saveLocally(options: TargetOptions, changes: Changes): Promise<Saved> {
  const { ProfileThread, editStoppedPair } = await import('../../server/index.ts');
  dropPrivileges(homeDirectory(process.env), null);
  // The thread alone would not keep this process running.
  setInterval(() => undefined, 1_000);
  const files = {
    primary: new ProfileThread(requestFor('primary', options, 'run')),
    secondary: new ProfileThread(requestFor('secondary', options, 'run')),
  };
  const saved = await editStoppedPair(files, changes);
  const keys = changes.map(({ key }) => key).filter((key) => effectOfKey(key.split('.')) === 'stored');
  if (saved.kind !== 'done' || keys.length === 0) return saved;
  const unknown = `no server is running, so it is not known which messages ${keys.join(', ')} will remove after the start [LS_PREVIEW_FAILED]`;
  return { ...saved, warnings: [...warningsOf(saved), unknown] };
}
