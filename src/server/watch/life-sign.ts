/**
 * Marks a crash in the event log: records when this server was last alive if it stopped unexpectedly, for example in a
 * power failure. The time comes from its event file, which is updated every ten seconds. Reports need it to calculate
 * outages.
 */
import type { Cancel, Clock } from '../../base/index.ts';
import { eventsIn, type PairEvent } from '../../core/events/index.ts';
import { keptEvents, lastSign, signOfLife } from '../../io/events/index.ts';
import type { Chronicle } from './chronicle.ts';

const EVERY_MS = 10_000;
/** Enough for the last few events. */
const END_BYTES = 16 * 1024;

export type LifeParts = Readonly<{
  /** Directory of the event file. */
  directory: string;
  version: string;
  clock: Clock;
  chronicle: Pick<Chronicle, 'tell'>;
}>;

/**
 * Records the last stop, if it was unexpected, and this start. Fulfils with a function that ends the regular updates.
 */
export async function beginLife({
  directory,
  version,
  clock,
  chronicle,
}: LifeParts): Promise<() => Promise<void>> {
  const endedAt = await suddenEnd(directory);
  if (endedAt !== null)
    chronicle.tell({ type: 'server', fields: { what: 'ended', version, why: 'unexpectedly' } }, endedAt);
  chronicle.tell({ type: 'server', fields: { what: 'started', version, why: '' } });
  let cancel: Cancel = () => undefined;
  const show = (): void => {
    signOfLife(directory);
    cancel = clock.after(EVERY_MS, show);
  };
  show();
  return () => Promise.resolve(cancel());
}

/** Returns null if the last stop was recorded, or if there was none. */
async function suddenEnd(directory: string): Promise<number | null> {
  try {
    const lastIn = async (bytesMax: number): Promise<PairEvent | undefined> =>
      eventsIn((await keptEvents(directory, bytesMax)).toString('utf8')).findLast(
        ({ type }) => type === 'server',
      );
    // Reads the whole file if necessary, because there may be many events since the last start.
    const last = (await lastIn(END_BYTES)) ?? (await lastIn(Infinity));
    const isTold = last?.type !== 'server' || last.fields.what === 'stopping';
    return isTold ? null : await lastSign(directory);
  } catch {
    // The time is unknown.
    return null;
  }
}
