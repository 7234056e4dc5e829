/** Defines the endpoints that list and control repositories, which are directories that both servers keep in sync. */
import * as z from 'zod';
import {
  AdminError,
  adminErrors,
  listOf,
  resultSchema,
  serverNameSchema,
  timestamp,
} from '../../../admin/index.ts';
import { errorText, SERVERS } from '../../../base/index.ts';
import { doneResult, endpoint, refusedInThisState } from '../../../server/api/admin-endpoint.ts';
import { repositorySchema } from '../../../reports/index.ts';

export const repositoriesEndpoint = endpoint({
  role: 'look',
  meaning: 'Lists the repositories and their state on this server.',
  query: { aside: 'name of a repository: lists its files that were set aside on this server instead' },
  responseSchema: z.union([
    z.object({
      server: serverNameSchema,
      repositories: listOf(repositorySchema),
    }),
    z.object({
      server: serverNameSchema,
      files: listOf(
        z.object({
          path: z.string(),
          batch: z.string(),
          former: z.string(),
          at: timestamp,
          size: z.number(),
          rights: z.string(),
        }),
      ),
    }),
  ]),
  handle: async ({ profile: { server }, repositories }, _, { query }) => {
    const name = query.get('aside');
    if (name === null) return { server, repositories: repositories.views };
    const files = await repositories.get(name)?.aside();
    if (files === undefined)
      throw new AdminError('LS_ADMIN_BODY', adminErrors.LS_ADMIN_BODY('the name of a repository'));
    return { server, files };
  },
});

const from = z.enum(SERVERS);

export const repositoryCommandEndpoint = endpoint({
  role: 'decide',
  meaning: 'Synchronises a repository now, resumes it, or restores a file that was set aside.',
  requestSchema: z.discriminatedUnion('type', [
    // `isWhole`: reads every byte of both directories first. `from`: the server whose files are used if there is no
    // copy yet.
    z.object({
      type: z.literal('sync'),
      name: z.string(),
      isWhole: z.boolean(),
      from: from.optional(),
    }),
    // `newFolder`: the directory without a mark is a new one. `asItIs`: its files are used although some are missing.
    z.object({
      type: z.literal('resume'),
      name: z.string(),
      folder: z.enum(['known', 'newFolder', 'asItIs']),
    }),
    // Puts a file that was set aside on `from` back into the directory of the active server.
    z.object({
      type: z.literal('take'),
      name: z.string(),
      path: z.string(),
      batch: z.string(),
      rights: z.string(),
      from,
    }),
  ]),
  expectedBody: 'a command for a repository',
  // Time on this server's clock. A check that started later has seen the change.
  responseSchema: resultSchema({ at: timestamp }),
  needsActive: ({ type }) => type === 'take',
  event: (body) => {
    // A path that doesn't exist may be any text.
    const file = body.type === 'take' ? `: ${JSON.stringify(body.path)} (set aside on the ${body.from})` : '';
    return { order: 'repository', why: `${body.type} ${body.name}${file}` };
  },
  handle: async ({ profile, repositories, clock }, body) => {
    const repository = repositories.get(body.name);
    const at = clock.wall();
    if (repository === null)
      return refusedInThisState(`the profile of this server has no repository ${body.name}`);
    try {
      if (body.type === 'resume') await repository.resume(body.folder);
      else if (body.type === 'take') await repository.restore(body, body.from === profile.server);
      else {
        const why = repository.sync(body.isWhole, body.from ?? null);
        if (why !== null) return refusedInThisState(why);
      }
      return doneResult({ at });
    } catch (failure) {
      return refusedInThisState(errorText(failure));
    }
  },
});
