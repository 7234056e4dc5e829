/** Returns the event log of this server. */
import { eventLine, type PairEvent } from '../../core/events/index.ts';
import { serves } from '../../core/pair/index.ts';
import { readEventFile } from '../../io/events/index.ts';
import type { ServerContext } from '../context.ts';
import { endpoint } from './admin-endpoint.ts';

export const eventsEndpoint = endpoint({
  role: 'look',
  meaning: 'Returns the event log of this server, with a JSON object per line.',
  query: { bytes: 'only this many bytes from the end' },
  responseSchema: 'application/x-ndjson',
  handle: (server, _, { query }) => {
    const bytes = Number(query.get('bytes'));
    return bytes > 0 ? latestEvents(server, bytes) : readEventFile(server.profile.store.path);
  },
});

/** Returns the last events, after those that still apply, because these may be older. */
export async function latestEvents(
  { profile, recorder, pair }: Pick<ServerContext, 'profile' | 'recorder' | 'pair'>,
  bytes: number,
): Promise<Buffer> {
  // The active server reports the verdict for both.
  const isOwn = ({ type }: PairEvent): boolean => type !== 'verdict' || serves(pair.state);
  const conditions = recorder.conditions.filter(isOwn).map(eventLine).join('');
  return Buffer.concat([Buffer.from(conditions), await readEventFile(profile.store.path, bytes)]);
}
