/**
 * The instance of this process: whether it belongs to a further pair of its machine. Commands without `--pair`
 * mean the first pair, so everything that such a process starts or suggests must name its pair. Source:
 * docs/setup/several-pairs.md.
 */
import { addInstanceToHints, addManualHints } from '../../base/index.ts';
import { platform } from '../platform/index.ts';

/** The variable with the name of a further pair. Trigger scripts already get `LOCKSTEP_PAIR`, for any pair. */
export const INSTANCE_VARIABLE = 'LOCKSTEP_INSTANCE';

/** Returns the name of this process's pair; undefined for the first pair. */
export const ownInstance = (): string | undefined => process.env[INSTANCE_VARIABLE];

/** Returns the variables with which a program's `lockstep` commands reach the pair of this process. */
export function instanceVariables(): Readonly<Record<string, string>> {
  const name = ownInstance();
  return name === undefined ? {} : { [INSTANCE_VARIABLE]: name };
}

/** Makes the commands and pages in a text fit the pair of this process and the shells of this machine. */
export const withLocalHints = (text: string): string =>
  platform.translateHints(addInstanceToHints(ownInstance(), addManualHints(text)));
