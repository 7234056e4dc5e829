/** Lists and changes operators: people with passwords and programs with tokens. */
import * as z from 'zod';
import {
  listOf,
  operatorChange,
  resultSchema,
  timestamp,
  permissionsShape,
  type Permissions,
} from '../../admin/index.ts';
import { grantPatternIssue, GRANTS, grantsText, LIMITS, operatorPasswordIssue } from '../../base/index.ts';
import { serves } from '../../core/pair/index.ts';
import { passwordRecord } from '../../io/passwords/index.ts';
import { operatorGroups } from '../operators/directory-operators.ts';
import { accessApiErrors } from '../errors.ts';
import { endpoint, refusedResult } from './admin-endpoint.ts';
import { hashIfPlain } from './hash-password.ts';

export const operatorsEndpoint = endpoint({
  role: 'look',
  meaning: 'Lists the operators.',
  responseSchema: z.object({
    isServing: z.boolean(),
    operators: listOf(
      z.object({
        name: z.string(),
        ...permissionsShape,
        until: timestamp.nullable().describe('Expiry of the token; null for an operator with a password.'),
      }),
    ),
    groups: listOf(z.object({ name: z.string(), ...permissionsShape }))
      .optional()
      .describe('The groups of `ldap.roles` and `ldap.queues`. Absent without a directory.'),
    previews: z.enum(['show', 'hide']).describe('`admin.previews`.'),
  }),
  handle: ({ pair, operators, profile: { ldap, admin } }) => ({
    isServing: serves(pair.state),
    operators: operators.all,
    groups: ldap.servers.length === 0 ? undefined : operatorGroups(ldap).map(({ key: _, ...group }) => group),
    previews: admin.previews,
  }),
});

export const operatorChangeEndpoint = endpoint({
  role: 'decide',
  meaning: 'Adds, changes or removes an operator.',
  requestSchema: operatorChange,
  expectedBody: 'a change to operators, whose names have up to 64 letters, digits, dots, dashes, _ and @',
  responseSchema: resultSchema({}),
  needsActive: () => true,
  event: (change) => {
    const role =
      change.type === 'remove'
        ? ''
        : ` (${[change.role, grantsText(change.grants)].filter(Boolean).join(', may ')})`;
    return { order: 'operators', why: `${change.type} ${change.name}${role}` };
  },
  handle: async (server, change, context) => {
    const { operators } = server;
    if (change.type === 'remove') return operators.change(change);
    const plain = change.type === 'person' && typeof change.password === 'string' ? change.password : null;
    const issue = grantsIssue(change) ?? (plain === null ? null : operatorPasswordIssue(plain));
    if (issue !== null) return refusedResult('LS_ACCESS_CHANGE', accessApiErrors.LS_ACCESS_CHANGE(issue));
    if (change.type !== 'person') return operators.change(change);
    const password = await hashIfPlain(change.password, context, (typed) => passwordRecord(typed, false));
    return operators.change({ ...change, password });
  },
});

function grantsIssue({ role, grants }: Permissions): string | null {
  const patterns = GRANTS.flatMap((grant) => grants?.[grant] ?? []);
  if (patterns.length === 0)
    return role === 'none' ? 'an operator needs a role, or a queue to read or manage' : null;
  if (role === 'decide')
    return 'the role decide may use all queues, and grants do not limit it. Leave out one of them';
  if (patterns.length > LIMITS.patternsPerOperator)
    return `an operator can have at most ${LIMITS.patternsPerOperator} patterns`;
  for (const pattern of patterns) {
    const wanted = grantPatternIssue(pattern);
    if (wanted !== null) return `instead of ${JSON.stringify(pattern.slice(0, 100))}, write ${wanted}`;
  }
  return null;
}
