/** Runs the doctor. */
import * as z from 'zod';
import { doctorSchema } from '../../reports/index.ts';
import { endpoint } from './admin-endpoint.ts';

export const doctorEndpoint = endpoint({
  role: 'run',
  meaning: 'Checks the machines, the share or the witness, and the network between the servers.',
  requestSchema: z.object({
    isQuick: z.boolean().default(false).describe('Checks only this machine, without writing anything.'),
  }),
  responseSchema: doctorSchema,
  handle: ({ doctor }, { isQuick }) => doctor.examine(isQuick),
});
