/**
 * Changes typed settings in a pair with the last release, whose steps of an apply take no typed values. That server runs
 * each such change, and its requests become this server's steps.
 */
import * as z from 'zod';
import { listOf, resultSchema } from '../../admin/index.ts';
import { LAST_RELEASE, otherServer, SERVERS, type ServerName } from '../../base/index.ts';
import { serves } from '../../core/pair/index.ts';
import { isLivePath, keysChangedBy, type ProfileChange } from '../../profile/index.ts';
import type { ServerContext } from '../context.ts';
import { peerAdminClient } from '../peer-client.ts';
import { unpreviewed, type ApplySteps } from '../settings/apply-steps.ts';
import { editPart, editsOn, type EditRequest, type EditResult } from '../settings/edit-pair.ts';
import { outcomeOf } from '../settings/outcomes.ts';
import { refusalFromError } from '../settings/save-error.ts';
import { doneResult, endpoint, refusedInThisState, type AdminEndpoint } from './admin-endpoint.ts';

const change = z.object({ key: z.string(), value: z.string() });

export const profilePartEndpoint = endpoint({
  role: 'decide',
  meaning: "Takes this server's part of a settings change. Only a server of the last release sends this.",
  requestSchema: z.object({
    step: z.enum(['draft', 'save', 'takeBack', 'copy', 'activate']),
    hash: z.string(),
    changes: listOf(change),
  }),
  responseSchema: resultSchema({}),
  handle: async ({ settings, profile, profileFile }, { step, hash, changes }, { principal: { name } }) => {
    const steps = settings.stepsWithLastRelease();
    if (steps === null) return refusedInThisState(`no server of ${LAST_RELEASE} is connected to this one`);
    const [own, ticket] = [steps[profile.server], { id: `${LAST_RELEASE} ${name}`, by: name }];
    try {
      if (step === 'save') await own.prepare(ticket, editPart(hash, changes)).then(() => own.write(ticket));
      if (step === 'takeBack') await own.cancel(ticket);
      if (step === 'activate') await own.activate(ticket).finally(() => own.finish(ticket));
      if (step === 'copy')
        await profileFile.copyLeaves(await leavesOn(steps[otherServer(profile.server)], changes));
      const { copy: _, ...draft } = await own.draft(step === 'draft' ? changes : []);
      return doneResult({ ...draft, different: [], canActivate: true });
    } catch (error) {
      return refusalFromError(error);
    }
  },
});

async function leavesOn(steps: ApplySteps, changes: readonly ProfileChange[]) {
  const { keys } = await steps.inspect();
  return keysChangedBy(changes).flatMap(({ key }) => {
    const leaves = keys[key]?.leaves;
    return leaves === undefined ? [] : [{ key, leaves }];
  });
}

type LastReleaseApi = Readonly<{
  'POST /profile': AdminEndpoint<z.ZodType<EditRequest, EditRequest>, z.ZodType<EditResult>, never>;
}>;

/** Returns null unless the other server has the last release. Adds what that release does not report. */
export async function editThroughLastRelease(
  { settings, running, profile, pair }: ServerContext,
  request: EditRequest,
  by: string,
): Promise<EditResult | null> {
  const own = settings.stepsWithLastRelease()?.[profile.server];
  if (own === undefined) return null;
  const edits = editsOn(profile.server, request.changes);
  const preview = await own
    .draft(edits)
    .then(async ({ hash }) => (await own.check(editPart(hash, edits))).preview)
    .catch(() => undefined);
  const { effects = [], warnings = [], delays = [] } = preview ?? {};
  const result = await peerAdminClient<LastReleaseApi>(running, by)
    .post('/profile', request)
    .catch(refusalFromError);
  if (result.kind !== 'done') return result;
  const pathsOn = (server: ServerName): string[][] =>
    editsOn(server, request.changes).map(({ key }) => key.split('.'));
  const unknown = serves(pair.state) ? [] : unpreviewed(pathsOn(otherServer(profile.server)));
  const outcomes = (request.isTrial === true ? [] : SERVERS).map((server) => {
    const changes = pathsOn(server).map((path) => ({ path, needsRestart: !isLivePath(path) }));
    return outcomeOf(server, changes, server === profile.server ? delays : []);
  });
  const ofFiles = result.faults.map(({ on, fault }) => `${on}: ${fault.where}: ${fault.text}`);
  return { ...result, effects, warnings: [...ofFiles, ...unknown, ...warnings, ...effects], outcomes };
}
