/** Lists the settings of the servers and changes them in their profiles. Those that need no restart apply at once. */
import * as z from 'zod';
import {
  listOf,
  QUICK_MS_MAX,
  refusalSchema,
  resultSchema,
  serverNameSchema,
  type RequestContext,
} from '../../admin/index.ts';
import { otherServer } from '../../base/index.ts';
import { serves } from '../../core/pair/index.ts';
import type { ProfileChange, ProfileIssue } from '../../profile/index.ts';
import { peerAdminClient } from '../peer-client.ts';
import type { ServerContext } from '../context.ts';
import { SaveError } from '../settings/save-error.ts';
import { refusalFromError, savePair, type ProfileEditor } from '../settings/save-pair.ts';
import { doneResult, endpoint, recordCommand } from './admin-endpoint.ts';

const key = z.string().describe('As in docs/reference/options.md.');
const hash = z.string().describe('SHA-256 of the file.');
const value = z.string().describe('As it would be typed into the file, without quotes: `30 d`.');
const profileIssue = z.object({
  where: z.string().describe('File, line and column.'),
  code: z.string().describe('As in docs/reference/errors.md.'),
  text: z.string(),
  key: key.optional(),
  isWarning: z.boolean().optional().describe('The server starts despite this.'),
});

const setting = z.object({
  key,
  meaning: z.string(),
  wanted: z.string().describe('Description of the valid values.'),
  choices: listOf(z.string()).describe('The allowed values; empty if they are not a fixed list.'),
  usual: z.string().nullable().describe('The default; null: the profile must have a value.'),
  isUsual: z.boolean(),
  isShared: z.boolean().describe('Both profiles must have the same value.'),
  isLive: z.boolean().describe('A new value takes effect without a restart.'),
  writtenAs: z
    .string()
    .nullable()
    .describe("The key of the other server's profile that gets the same value."),
  value: z.string().describe('The value in the file. For a secret: `set`, or empty.'),
  running: z.string().nullable().describe('The value in use; null if it is the one in the file.'),
  whyFixed: z.string().nullable().describe("Why this setting can't be changed here; null if it can."),
});

export const profileEndpoint = endpoint({
  role: 'look',
  meaning: 'Lists the current settings in the profile of this server.',
  responseSchema: z.object({
    server: serverNameSchema,
    file: z.string().describe('Its path on the machine of this server.'),
    hash,
    faults: listOf(profileIssue),
    settings: listOf(setting),
  }),
  handle: async ({ profile, profileFile }) => ({
    server: profile.server,
    ...(await profileFile.settings(profile)),
  }),
});

export const profilePartEndpoint = endpoint({
  role: 'decide',
  meaning: "Applies one server's part of a settings change. The other server sends this request.",
  requestSchema: z.object({
    step: z
      .enum(['draft', 'save', 'takeBack', 'copy', 'activate'])
      .describe(
        "draft: only check. takeBack: undo the last change. copy: change this machine's copy of the other profile. activate: take the values of the last save into effect.",
      ),
    hash: hash.describe('SHA-256 of the file before the change; empty for draft, copy and activate.'),
    changes: listOf(z.object({ key, value, former: z.string().optional() })),
  }),
  responseSchema: resultSchema({
    hash,
    faults: listOf(profileIssue),
    former: listOf(z.object({ key, value })).describe('The values that the changes would replace.'),
    sayings: z.record(z.string(), z.unknown()).describe('All values, to compare the two profiles.'),
    canActivate: z.boolean().optional().describe('The server has the step activate.'),
    different: listOf(z.string()).describe(
      'Keys that were not changed, because they had a different value in the copy.',
    ),
  }),
  handle: async (server, { step, hash: read, changes }, context) => {
    const side = localProfile(server, context);
    try {
      if (step === 'save') await side.save(read, changes);
      if (step === 'takeBack') await side.takeBack(read);
      if (step === 'activate') await side.activate?.();
      const replaced = changes.map((change) => ({ ...change, former: change.former ?? '' }));
      const different = step === 'copy' ? await side.copy(replaced) : [];
      const { hash: now, faults, former, sayings } = await side.draft(step === 'draft' ? changes : []);
      return doneResult({ hash: now, faults, former, sayings, different, canActivate: true });
    } catch (error) {
      return refusalFromError(error);
    }
  },
});

const change = z.object({
  on: serverNameSchema.describe('The server to change. A value that must match is saved on both.'),
  key,
  value,
});

export const profileChangeEndpoint = endpoint({
  role: 'decide',
  meaning: 'Changes settings in the profiles of both servers. Those that need no restart apply at once.',
  requestSchema: z.object({
    changes: listOf(change).describe(
      'The key `triggers.<new name>` adds an alert for a queue. Its value is JSON with the texts `queue`, `field` (messages or age), `above`, and as the recipient `like` (a trigger) and `way`.',
    ),
    hashes: z
      .object({ primary: hash.optional(), secondary: hash.optional() })
      .describe('Hashes of the files as they were read. If a file has changed since, nothing is saved.'),
    isTrial: z.boolean().optional().describe('Only checks the changes.'),
  }),
  responseSchema: z.union([
    z.object({
      kind: z.literal('done'),
      faults: listOf(z.object({ on: serverNameSchema, fault: profileIssue })),
      notes: listOf(z.string()).describe('Remaining steps for the operator.'),
      isApplied: z.boolean().optional().describe('All changes are in effect. Otherwise some need a restart.'),
    }),
    refusalSchema.extend({
      present: listOf(change).optional().describe('Values that another operator has saved in the meantime.'),
    }),
  ]),
  handle: (server, { changes, hashes, isTrial = false }, context) => {
    const me = server.profile.server;
    const sides = { [me]: localProfile(server, context), [otherServer(me)]: peerProfile(server, context) };
    const active = serves(server.pair.state) ? me : otherServer(me);
    // Both server names are present.
    return savePair(sides as Record<typeof me, ProfileEditor>, active, { changes, hashes, isTrial });
  },
});

/** Records each change in the event log. */
function localProfile(server: ServerContext, { principal }: RequestContext): ProfileEditor {
  const { profileFile: file, settings } = server;
  const audit = (why: string): void =>
    recordCommand(server, { order: 'profile', why }, principal.name, { kind: 'done' });
  return {
    draft: async (changes) => ({ ...(await file.draft(changes, server.profile)), canActivate: true }),
    save: async (read, changes) => {
      settings.refuseIfBusy();
      const { former } = await file.save(read, changes, server.profile);
      audit(changes.map((one, n) => `${one.key}: ${former[n]?.value ?? ''} → ${one.value}`).join(', '));
    },
    takeBack: async (read) => {
      if (await file.takeBack(read))
        audit("rolled back, because the other server's profile could not be changed");
    },
    copy: (changes) => file.copy(changes),
    activate: () => settings.activateSaved(principal.name),
  };
}

/** Each step checks a whole profile several times. On a busy machine that takes seconds. */
const STEP_MS_MAX = 10_000;

function peerProfile({ profile, pair }: ServerContext, { principal }: RequestContext): ProfileEditor {
  const client = peerAdminClient<{ 'POST /profile-part': typeof profilePartEndpoint }>(
    { current: profile },
    principal.name,
  );
  const request = async (step: keyof ProfileEditor, read: string, changes: readonly ProfileChange[]) => {
    const found = await client.post(
      '/profile-part',
      { step, hash: read, changes },
      { timeoutMs: pair.peerState === 'DEAD' ? QUICK_MS_MAX : STEP_MS_MAX },
    );
    if (found.kind !== 'done') throw new SaveError(found.code, found.why);
    // A newer release may have other codes.
    return { ...found, faults: found.faults as readonly ProfileIssue[] };
  };
  return {
    draft: (changes) => request('draft', '', changes),
    save: (read, changes) => request('save', read, changes),
    takeBack: (read) => request('takeBack', read, []),
    copy: async (changes) => (await request('copy', '', changes)).different,
    activate: () => request('activate', '', []),
  };
}
