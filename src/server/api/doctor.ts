/** Runs the doctor. */
import * as z from 'zod';
import { listOf, serverNameSchema } from '../../admin/index.ts';
import { SERVERS } from '../../base/index.ts';
import { PAUSE_KINDS } from '../../core/doctor/index.ts';
import { endpoint } from './admin-endpoint.ts';

const pauses = z.object({ watchedMs: z.number(), longestMs: z.record(z.enum(PAUSE_KINDS), z.number()) });

export const doctorEndpoint = endpoint({
  role: 'run',
  meaning: 'Checks the machines, the share or the witness, and the network between the servers.',
  requestSchema: z.object({
    isQuick: z.boolean().default(false).describe('Checks only this machine, without writing anything.'),
  }),
  responseSchema: z.object({
    pair: z.string(),
    server: serverNameSchema,
    isWhole: z.boolean().describe('The other server has checked its machine too.'),
    isQuick: z.boolean(),
    findings: listOf(
      z.object({
        on: z.enum([...SERVERS, 'each', 'pair']),
        check: z.string(),
        gravity: z.enum(['repair', 'think', 'fine']),
        text: z.string(),
        remedy: z.string(),
      }),
    ),
    waits: listOf(z.object({ what: z.string(), ms: z.number().nullable() })).describe(
      'How long clients wait after each kind of failure. Estimates, not upper limits.',
    ),
    pauses: z
      .partialRecord(serverNameSchema, pauses)
      .optional()
      .describe('The longest pauses of each server within the last `watchedMs`.'),
  }),
  handle: ({ doctor }, { isQuick }) => doctor.examine(isQuick),
});
