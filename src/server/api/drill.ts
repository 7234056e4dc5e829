/** Records the result of a drill in the event log. */
import * as z from 'zod';
import { doneResult, endpoint } from './admin-endpoint.ts';

const integer = z.int().nonnegative();

export const drillEndpoint = endpoint({
  role: 'run',
  meaning: 'Records the result of a drill.',
  requestSchema: z.strictObject({
    kind: z.string(),
    outcome: z.enum(['passed', 'failed']),
    acknowledged: integer,
    delivered: integer,
    gap: integer,
    why: z.string(),
  }),
  expectedBody: 'the result of a drill',
  responseSchema: z.object({ kind: z.literal('done') }),
  handle: ({ recorder }, result, { principal }) => {
    recorder.emit({ type: 'drill', fields: { ...result, by: principal.name } });
    return doneResult({});
  },
});
