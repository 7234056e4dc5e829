/** Shows what changes of users, groups and rules would do, before `POST /access` makes them. */
import * as z from 'zod';
import { listOf, PREVIEW_BYTES_MAX, resultSchema } from '../../admin/index.ts';
import { ruleIssue } from '../../core/access/index.ts';
import { previewAccess } from '../preview/index.ts';
import { asStored, ruleSchema } from './access.ts';
import { doneResult, endpoint } from './admin-endpoint.ts';

const change = z.discriminatedUnion('type', [
  z.strictObject({ type: z.enum(['addUser', 'setPassword']), name: z.string() }),
  z.strictObject({ type: z.literal('removeUser'), name: z.string() }),
  z.strictObject({ type: z.literal('addRule'), rule: ruleSchema }),
  z.strictObject({ type: z.literal('removeRule'), rule: ruleSchema }),
  z.strictObject({ type: z.literal('joinGroup'), name: z.string(), group: z.string() }),
  z.strictObject({ type: z.literal('leaveGroup'), name: z.string(), group: z.string() }),
]);

export const accessPreviewEndpoint = endpoint({
  role: 'decide',
  meaning: 'Shows whom changes of users, groups and rules would cut off, and changes nothing.',
  query: { open: 'as for `POST /access`' },
  requestSchema: z.strictObject({
    changes: listOf(change).describe(
      'As for `POST /access`, but without passwords. The first rules of a pair count as added together, by `POST /access-rules`.',
    ),
  }),
  bodyBytesMax: () => PREVIEW_BYTES_MAX,
  responseSchema: resultSchema({
    effects: listOf(z.string()).describe('Who is cut off, and which messages are removed.'),
    warnings: listOf(z.string()).describe('Why the effects are not known, if the preview has failed.'),
  }),
  needsActive: () => true,
  handle: async (server, { changes }, { query }) => {
    // A rule that will be refused has no effect.
    const valid = changes.filter((one) => !('rule' in one) || ruleIssue(one.rule) === null);
    const stored = valid.map((one) => asStored(one, server));
    return doneResult(await previewAccess(server, stored, query.get('open') === 'yes'));
  },
});
