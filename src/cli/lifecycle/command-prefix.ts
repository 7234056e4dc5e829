/** Adds the prefix with which the reader has to type a command: its path in a checkout, otherwise `lockstep` or npx. */
import { installPaths } from '../../profile/index.ts';
import { platform } from '../../io/platform/index.ts';

/** `command`: the command with its arguments. `target`: the profile and the kind of the servers. */
export type CommandPrefix = (command: string, target?: Readonly<{ profile: string; kind: string }>) => string;

const commandPrefix = (isUnpacked: boolean, environment: NodeJS.ProcessEnv): CommandPrefix => {
  const installed = environment['npm_command'] === 'exec' ? 'npx lockstep' : 'lockstep';
  const defaultProfile = environment['LOCKSTEP_PROFILE'] ?? 'haprofile1';
  return (command, { profile, kind } = { profile: defaultProfile, kind: 'peer' }) =>
    [
      isUnpacked ? 'bin/lockstep' : installed,
      command,
      ...(profile === defaultProfile ? [] : ['--profile', platform.quote(profile)]),
      ...(kind === 'peer' ? [] : ['--kind', kind]),
    ].join(' ');
};

export const commandText = commandPrefix(installPaths.isUnpacked, process.env);
