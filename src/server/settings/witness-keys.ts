/** Prepares the witness for the next step of a change of `pair.secret`. */
import type { PairSecrets } from '../../io/tls-port/index.ts';
import { setWitnessKeys, witnessKeys } from '../../io/witness-client/index.ts';
import { witnessAddress, type Profile } from '../../profile/index.ts';
import { applyError } from './apply-errors.ts';

const TIMEOUT_MS = 10_000;

/** Does nothing with a share. Rejects with `SaveError`. */
export async function giveWitnessKeys({ lock, pair }: Profile, next: PairSecrets): Promise<void> {
  if (lock.kind !== 'witness') return;
  const access = { ...witnessAddress(lock), pair: pair.name, ...witnessKeys(pair) };
  const why = await setWitnessKeys(access, witnessKeys(next), TIMEOUT_MS);
  if (why !== null)
    throw applyError(
      'LS_APPLY_SECRET',
      `the witness has not taken the new key (${why})`,
      'Start or upgrade it, then repeat the command',
    );
}
