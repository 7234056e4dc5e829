/** Lists and changes operators: people with passwords and programs with tokens. */
import * as z from 'zod';
import { listOf, operatorChange, report, ROLES, time } from '../../admin/index.ts';
import { serves } from '../../core/pair/index.ts';
import { passwordRecord } from '../../io/passwords/index.ts';
import { order } from './order.ts';
import { recordOf } from './typed-password.ts';

export const operatorsPage = order({
  role: 'look',
  meaning: 'Lists the operators.',
  answers: z.object({
    isServing: z.boolean(),
    operators: listOf(
      z.object({
        name: z.string(),
        role: z.enum(ROLES),
        until: time.nullable().describe('Expiry of the token; null for an operator with a password.'),
      }),
    ),
  }),
  act: ({ pair, operators }) => ({ isServing: serves(pair.state), operators: operators.all }),
});

export const operatorOrder = order({
  role: 'decide',
  meaning: 'Adds, changes or removes an operator.',
  takes: operatorChange,
  wanted: 'a change to operators, whose names have up to 64 letters, digits, dots, dashes, _ and @',
  answers: report({}),
  needsActive: () => true,
  event: (change) => {
    const role = change.type === 'remove' ? '' : ` (${change.role})`;
    return { order: 'operators', why: `${change.type} ${change.name}${role}` };
  },
  act: async ({ operators }, change, from) => {
    if (change.type !== 'person') return operators.change(change);
    const password = await recordOf(change.password, from, (typed) => passwordRecord(typed, false));
    return operators.change({ ...change, password });
  },
});
