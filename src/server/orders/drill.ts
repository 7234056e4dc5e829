/** Records the result of a drill in the event log. */
import * as z from 'zod';
import { done, order } from './order.ts';

const whole = z.int().nonnegative();

export const drillOrder = order({
  role: 'run',
  meaning: 'Records the result of a drill.',
  takes: z.strictObject({
    kind: z.string(),
    outcome: z.enum(['passed', 'failed']),
    acknowledged: whole,
    delivered: whole,
    gap: whole,
    why: z.string(),
  }),
  wanted: 'the result of a drill',
  answers: z.object({ kind: z.literal('done') }),
  act: ({ chronicle }, result, { who }) => {
    chronicle.tell({ type: 'drill', fields: { ...result, by: who.name } });
    return done({});
  },
});
