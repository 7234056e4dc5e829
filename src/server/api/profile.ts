/** Lists the settings of the servers and changes them in their profiles. Those that need no restart apply at once. */
import * as z from 'zod';
import { listOf, refusalSchema, serverNameSchema } from '../../admin/index.ts';
import { endpoint } from './admin-endpoint.ts';
import { changeReportShape } from './apply.ts';
import { editThroughLastRelease } from './profile-part.ts';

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
    isTrial: z.boolean().optional().describe('Only checks the changes, and shows their effects.'),
  }),
  responseSchema: z.union([
    z.object({
      kind: z.literal('done'),
      faults: listOf(z.object({ on: serverNameSchema, fault: profileIssue })),
      notes: listOf(z.string()).describe('Remaining steps for the operator.'),
      ...changeReportShape,
      isApplied: z.boolean().optional().describe('All changes are in effect. Otherwise some need a restart.'),
    }),
    refusalSchema.extend({
      present: listOf(change).optional().describe('Values that another operator has saved in the meantime.'),
    }),
  ]),
  handle: async (server, request, { principal }) =>
    (await editThroughLastRelease(server, request, principal.name)) ??
    server.settings.edit(request, principal.name),
});
