/** Adds the prefix with which the reader has to type a command: its path in a checkout, otherwise `lockstep` or npx. */
import { shellWord } from '../../base/index.ts';
import { places } from '../../profile/index.ts';

/** `words`: the command with its arguments. `target`: the profile and the kind of the servers. */
export type HowToType = (words: string, target: Readonly<{ profile: string; kind: string }>) => string;

export const howToType = (isCheckout: boolean, environment: NodeJS.ProcessEnv): HowToType => {
  const installed = environment['npm_command'] === 'exec' ? 'npx lockstep' : 'lockstep';
  const usual = environment['LOCKSTEP_PROFILE'] ?? 'haprofile1';
  return (words, { profile, kind }) =>
    [
      isCheckout ? 'bin/lockstep' : installed,
      words,
      ...(profile === usual ? [] : ['--profile', shellWord(profile)]),
      ...(kind === 'peer' ? [] : ['--kind', kind]),
    ].join(' ');
};

export const toType = howToType(places.isCheckout, process.env);
