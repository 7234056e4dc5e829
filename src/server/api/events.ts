/** Returns the event log of this server. */
import { eventLine, type PairEvent } from '../../core/events/index.ts';
import { serves } from '../../core/pair/index.ts';
import { readEventFile, textOfLines } from '../../io/events/index.ts';
import type { ServerContext } from '../context.ts';
import { endpoint } from './admin-endpoint.ts';

export const eventsEndpoint = endpoint({
  role: 'look',
  meaning: 'Returns the event log of this server, with a JSON object per line.',
  query: {
    bytes: 'only this many bytes from the end',
    copies: 'yes: include its copies of the events of the other server, and of replaced machines',
  },
  responseSchema: 'application/x-ndjson',
  handle: async (server, _, { query }) => {
    const bytes = Number(query.get('bytes'));
    const own = await (bytes > 0 ? latestEvents(server, bytes) : readEventFile(server.profile.store.path));
    return query.get('copies') === 'yes' ? withCopies(server, own, bytes > 0 ? bytes : Infinity) : own;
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

/** Adds the last events of each server from the log of the pair, unless `own` has them. */
export async function withCopies(
  { pairLog }: Pick<ServerContext, 'pairLog'>,
  own: Buffer,
  bytes: number,
): Promise<Buffer> {
  const known = new Set(own.toString('utf8').split('\n'));
  const copies = (await pairLog.read()).lines(bytes).filter((line) => !known.has(line));
  return Buffer.concat([Buffer.from(textOfLines(copies)), own]);
}
