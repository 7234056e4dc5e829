/** Clears a stopped server. Source: PROTOCOL.md §2 Clear. */
import { CodedError, type Log } from '../base/index.ts';
import type { PairId } from '../core/pair/index.ts';
import { clearStoreRoot } from '../io/store/index.ts';
import { SystemRandom } from '../io/system/index.ts';
import type { Profile } from '../profile/index.ts';
import { arbiterOf, storeDepsOf } from './adapters.ts';
import { Machines } from './replacement/machines.ts';

/** Includes the start of a lock keeper on a busy machine. */
const READ_MS_MAX = 15_000;

const ignore = (): void => undefined;
const log: Log = { write: ignore };

/** `file`: that of the profile. Returns true if a store was set aside. */
export const clearServer = (profile: Profile, file: string): Promise<boolean> =>
  clearStoreRoot(profile.store.path, storeDepsOf({ profile, random: new SystemRandom(), log }), () =>
    pairOfRecord(profile, file),
  );

async function pairOfRecord(profile: Profile, file: string): Promise<PairId | undefined> {
  const patient = { ...profile, timing: { ...profile.timing, keeperTimeout: READ_MS_MAX } };
  const arbiter = arbiterOf(patient, new Machines(profile, file).own, {
    events: { lockLost: ignore, lockMoved: ignore },
    log,
  });
  const outcome = await arbiter.read().finally(() => arbiter.close());
  if (outcome.kind === 'read')
    return outcome.reading.kind === 'record' ? outcome.reading.record.pairId : undefined;
  throw new CodedError(
    'LS_CLEAR_RECORD',
    `nothing was cleared, because the store does not name its pair, and the record can't be read: ${outcome.why}`,
  );
}
