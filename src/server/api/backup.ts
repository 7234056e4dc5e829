/** Returns a consistent copy of the store with everything acknowledged so far, without interrupting clients. */
import { paced } from '../../io/backchannel/index.ts';
import { version } from '../../profile/index.ts';
import { backupOf } from '../../rescue/index.ts';
import { endpoint } from './admin-endpoint.ts';

export const backupEndpoint = endpoint({
  // The copy contains the messages of all clients.
  role: 'decide',
  isForArchives: true,
  meaning: 'Returns a copy of the store, for `lockstep restore`.',
  responseSchema: 'application/octet-stream',
  handle: async ({ profile, replication, pair, openLineProbe, clock, log }, _, { isLocal }) => {
    const { pairId, uses, origin, chunks, close } = await replication.copy();
    log.write({ level: 'info', text: `Creating a backup as of entry ${origin.last.seq}` });
    const head = {
      at: clock.wall(),
      pair: profile.pair.name,
      server: profile.server,
      program: version,
      uses,
      pairId,
      origin: { ...origin, epochs: [...origin.epochs] },
    };
    const bytes = backupOf(head, chunks);
    // On its way to another machine, the copy may share the line with the backchannel.
    return { bytes: isLocal || pair.peerHello === null ? bytes : paced(bytes, openLineProbe()), close };
  },
});
