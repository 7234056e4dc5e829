/**
 * Marks a crash in the event log: records when this server was last alive if it stopped unexpectedly, for example in a
 * power failure. The time comes from its event file, which is updated every ten seconds. Reports need it to calculate
 * outages.
 */
import type { Cancel, Clock } from '../../base/index.ts';
import { NEW_EVENT_LOG, parseEvents, type PairEvent } from '../../core/events/index.ts';
import { readEventFile, lastAliveAt, touchEventFile } from '../../io/events/index.ts';
import type { EventRecorder } from './event-recorder.ts';

const EVERY_MS = 10_000;
/** Enough for the last few events. */
const TAIL_BYTES = 16 * 1024;

export type CrashMarkerDeps = Readonly<{
  /** Directory of the event file. */
  directory: string;
  version: string;
  clock: Clock;
  recorder: Pick<EventRecorder, 'emit'>;
}>;

/**
 * Records the last stop, if it was unexpected, and this start. Fulfils with a function that ends the regular updates.
 */
export async function startCrashMarker({
  directory,
  version,
  clock,
  recorder,
}: CrashMarkerDeps): Promise<() => Promise<void>> {
  const endedAt = await crashTime(directory);
  if (endedAt !== null)
    recorder.emit({ type: 'server', fields: { what: 'ended', version, why: 'unexpectedly' } }, endedAt);
  const why = (await lastAliveAt(directory)) === null ? NEW_EVENT_LOG : '';
  recorder.emit({ type: 'server', fields: { what: 'started', version, why } });
  let cancel: Cancel = () => undefined;
  const touch = (): void => {
    touchEventFile(directory);
    cancel = clock.after(EVERY_MS, touch);
  };
  touch();
  return () => Promise.resolve(cancel());
}

/** Returns null if the last stop was recorded, or if there was none. */
async function crashTime(directory: string): Promise<number | null> {
  try {
    const lastIn = async (bytesMax: number): Promise<PairEvent | undefined> =>
      parseEvents((await readEventFile(directory, bytesMax)).toString('utf8')).findLast(
        ({ type }) => type === 'server',
      );
    // Reads the whole file if necessary, because there may be many events since the last start.
    const last = (await lastIn(TAIL_BYTES)) ?? (await lastIn(Infinity));
    const wasClean = last?.type !== 'server' || last.fields.what === 'stopping';
    return wasClean ? null : await lastAliveAt(directory);
  } catch {
    // The time is unknown.
    return null;
  }
}
