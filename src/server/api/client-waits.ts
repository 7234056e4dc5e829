/** Reports how long the connected clients would wait after a power cut. */
import * as z from 'zod';
import { serves } from '../../core/pair/index.ts';
import { waitSummary } from '../../reports/index.ts';
import { endpoint } from './admin-endpoint.ts';

export const clientWaitsEndpoint = endpoint({
  role: 'look',
  meaning: "Sums up how long the connected clients would wait if the active server's machine lost power.",
  responseSchema: z.object({ isServing: z.boolean(), ...waitSummary.shape }),
  handle: async ({ clientWaits, pair }) => ({
    ...(await clientWaits.summary()),
    isServing: serves(pair.state),
  }),
});
