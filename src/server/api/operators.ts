/** Lists and changes operators: people with passwords and programs with tokens. */
import * as z from 'zod';
import { listOf, operatorChange, resultSchema, ROLES, timestamp } from '../../admin/index.ts';
import { serves } from '../../core/pair/index.ts';
import { passwordRecord } from '../../io/passwords/index.ts';
import { groupsWithRoles } from '../operators/directory-operators.ts';
import { endpoint } from './admin-endpoint.ts';
import { hashIfPlain } from './hash-password.ts';

export const operatorsEndpoint = endpoint({
  role: 'look',
  meaning: 'Lists the operators.',
  responseSchema: z.object({
    isServing: z.boolean(),
    operators: listOf(
      z.object({
        name: z.string(),
        role: z.enum(ROLES),
        until: timestamp.nullable().describe('Expiry of the token; null for an operator with a password.'),
      }),
    ),
    groups: listOf(z.object({ name: z.string(), role: z.enum(ROLES) }))
      .optional()
      .describe('The groups of `ldap.roles`. Absent without a directory.'),
  }),
  handle: ({ pair, operators, profile: { ldap } }) => ({
    isServing: serves(pair.state),
    operators: operators.all,
    groups: ldap.servers.length === 0 ? undefined : groupsWithRoles(ldap.roles),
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
    const role = change.type === 'remove' ? '' : ` (${change.role})`;
    return { order: 'operators', why: `${change.type} ${change.name}${role}` };
  },
  handle: async ({ operators }, change, context) => {
    if (change.type !== 'person') return operators.change(change);
    const password = await hashIfPlain(change.password, context, (typed) => passwordRecord(typed, false));
    return operators.change({ ...change, password });
  },
});
