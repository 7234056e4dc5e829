/**
 * The server's part in replacing the other one's machine. Neither endpoint accepts or returns a host, a file or a key.
 * Source: PROTOCOL.md §2 Replace.
 */
import * as z from 'zod';
import { resultSchema } from '../../admin/index.ts';
import { errorText, otherServer } from '../../base/index.ts';
import { replacementNote } from '../../runtime/metadata/index.ts';
import { replacementErrors } from '../errors.ts';
import { doneResult, endpoint, failedResult, reasonSchema, refusedResult } from './admin-endpoint.ts';

export const replaceEndpoint = endpoint({
  role: 'decide',
  meaning:
    "Refuses the other server's machine from now on, so that a new one can take its place. Only for a server in state STANDALONE.",
  requestSchema: reasonSchema,
  responseSchema: resultSchema({ generation: z.number().describe('The number of the new machine.') }),
  event: ({ why }) => ({ order: 'replace', why }),
  handle: async ({ profile, profileFile, pair, machines, metadata, changes, dropPeer, log }) => {
    const lost = otherServer(profile.server);
    const edited = await profileFile.read().catch(() => null);
    // Nothing is awaited from this check to the drop, so the old machine can't join in between.
    if (pair.state !== 'STANDALONE' || pair.peerHello !== null)
      return refusedResult(
        'LS_REPLACE_STATE',
        replacementErrors.LS_REPLACE_STATE(profile.server, pair.state),
      );
    const note = replacementNote(lost);
    // A store from a backup has only the note.
    const generation = Math.max(machines.peer, Number(metadata.read(note))) + 1;
    const saved = machines.refuseBelow(generation);
    dropPeer(`the machine of the ${lost} is being replaced`);
    machines.peerAddress.host = (edited?.snapshot.profile ?? profile).peer.host;
    const why =
      (await saved.then(() => null, errorText)) ?? (await changes.write(note, String(generation)))?.why;
    if (why !== undefined) return failedResult('LS_REPLACE_FAILED', replacementErrors.LS_REPLACE_FAILED(why));
    log.write({
      level: 'info',
      text: `The ${lost} is being replaced: this server accepts only its new machine (generation ${generation})`,
    });
    return doneResult({ generation });
  },
});

export const caKeyEndpoint = endpoint({
  role: 'decide',
  meaning: "Sends this server's ca.key to the other server, encrypted.",
  requestSchema: reasonSchema,
  responseSchema: resultSchema({}),
  event: ({ why }) => ({ order: 'certificates', why }),
  handle: async ({ caKey }) => (await caKey.send()) ?? doneResult({}),
});
