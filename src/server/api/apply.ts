/**
 * Applies the edits of this server's profile to both servers. The request carries no values: each server reads its own
 * file, so that no operator can name a program, a file or a host through the API.
 */
import * as z from 'zod';
import { listOf, resultSchema, serverNameSchema } from '../../admin/index.ts';
import { outcomeSchema } from '../settings/outcomes.ts';
import { endpoint } from './admin-endpoint.ts';

const change = z.object({
  key: z.string().describe('As in docs/reference/options.md.'),
  kind: z.enum(['added', 'removed', 'changed']),
  before: z.string().describe('Without secrets.'),
  after: z.string().describe('Without secrets. For a name that was added: its values.'),
  needsRestart: z.boolean(),
  on: listOf(serverNameSchema),
});

const planId = {
  hash: z.string().describe('Identifies both files and the changes.'),
  servers: listOf(serverNameSchema).describe('The servers that take part.'),
};

/** What every change of settings reports. */
export const changeReportShape = {
  warnings: listOf(z.string()),
  effects: listOf(z.string()).describe(
    'Those of the warnings that say who is cut off, or which messages are removed.',
  ),
  outcomes: listOf(outcomeSchema).describe('For each server, whether it uses the change once that is made.'),
};

export const applyEndpoint = endpoint({
  role: 'decide',
  meaning: "Shows the edits of this server's profile, or applies them to both servers.",
  requestSchema: z.strictObject({
    shown: z
      .strictObject(planId)
      .optional()
      .describe(
        'From an earlier response: applies the changes that it has shown. Without it, nothing is changed.',
      ),
    isAlone: z.boolean().optional().describe('Changes only this server if the other one is not responding.'),
    hasNewSecret: z.boolean().optional().describe('Also changes pair.secret to a random one.'),
    overwrites: z
      .boolean()
      .optional()
      .describe("Replaces shared values in the other server's profile even if they may be newer."),
  }),
  expectedBody:
    'a JSON object with nothing but shown (with hash and servers), isAlone, hasNewSecret and overwrites',
  responseSchema: resultSchema({
    ...planId,
    file: z.string().describe('The profile on the machine of this server.'),
    changes: listOf(change),
    ...changeReportShape,
    restart: listOf(serverNameSchema).describe(
      'The servers that need a restart afterwards, the standby first.',
    ),
  }),
  handle: ({ settings }, body, { principal }) => settings.apply({ ...body, by: principal.name }),
});
