/** Defines the endpoints that list and control repositories, which are directories that both servers keep in sync. */
import * as z from 'zod';
import { AdminFault, adminFaults, listOf, report, serverName, time } from '../../admin/index.ts';
import { errorText } from '../../base/index.ts';
import { done, order, refusedNow } from './order.ts';

export const brief = {
  name: z.string(),
  state: z.enum(['alike', 'copying', 'changed', 'waits', 'stopped', 'shared', 'empty']),
  text: z.string(),
  generation: z
    .number()
    .describe('Generation of the list of files that both servers have; 0 if there is none yet.'),
};

export const repositoriesPage = order({
  role: 'look',
  meaning: 'Lists the repositories and their state on this server.',
  query: { aside: 'name of a repository: lists its files that were set aside on this server instead' },
  answers: z.union([
    z.object({
      server: serverName,
      repositories: listOf(
        z.object({
          ...brief,
          path: z.string(),
          sync: z.string(),
          files: z.number(),
          bytes: z.number(),
          checkedAt: time,
          different: z.object({ count: z.number(), paths: listOf(z.string()) }),
          coming: z.object({ files: z.number(), bytes: z.number() }),
          leftOut: z.record(z.string(), z.string()).describe('Files that are not copied, with the reason.'),
        }),
      ),
    }),
    z.object({
      server: serverName,
      files: listOf(
        z.object({
          path: z.string(),
          batch: z.string(),
          former: z.string(),
          at: time,
          size: z.number(),
          rights: z.string(),
        }),
      ),
    }),
  ]),
  act: async ({ profile: { server }, repositories }, _, { query }) => {
    const name = query.get('aside');
    if (name === null) return { server, repositories: repositories.views };
    const files = await repositories.get(name)?.aside();
    if (files === undefined)
      throw new AdminFault('LS_ADMIN_BODY', adminFaults.LS_ADMIN_BODY('the name of a repository'));
    return { server, files };
  },
});

const from = z.enum(['primary', 'secondary']);

export const repositoryOrder = order({
  role: 'decide',
  meaning: 'Synchronises a repository now, resumes it, or restores a file that was set aside.',
  takes: z.discriminatedUnion('type', [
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
  wanted: 'a command for a repository',
  // Time on this server's clock. A check that started later has seen the change.
  answers: report({ at: time }),
  needsActive: ({ type }) => type === 'take',
  event: (asked) => {
    // A path that doesn't exist may be any text.
    const file =
      asked.type === 'take' ? `: ${JSON.stringify(asked.path)} (set aside on the ${asked.from})` : '';
    return { order: 'repository', why: `${asked.type} ${asked.name}${file}` };
  },
  act: async ({ profile, repositories, clock }, asked) => {
    const repository = repositories.get(asked.name);
    const at = clock.wall();
    if (repository === null) return refusedNow(`the profile of this server has no repository ${asked.name}`);
    try {
      if (asked.type === 'resume') await repository.resume(asked.folder);
      else if (asked.type === 'take') await repository.takeBack(asked, asked.from === profile.server);
      else {
        const why = repository.sync(asked.isWhole, asked.from ?? null);
        if (why !== null) return refusedNow(why);
      }
      return done({ at });
    } catch (failure) {
      return refusedNow(errorText(failure));
    }
  },
});
