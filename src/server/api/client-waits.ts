/** Reports how long the connected clients would wait after a power cut. */
import * as z from 'zod';
import { listOf } from '../../admin/index.ts';
import { WAIT_CAUSES } from '../../core/doctor/index.ts';
import { serves } from '../../core/pair/index.ts';
import { endpoint } from './admin-endpoint.ts';

export const powerCutWait = z.object({
  cause: z
    .enum(WAIT_CAUSES)
    .describe('What determines the wait: see "Wait after a power cut" in docs/clients/devices.md.'),
  minMs: z.number(),
  maxMs: z.number().nullable().describe('Null: no limit.'),
  isSlow: z.boolean().describe('The keep-alive can make the client wait longer than the takeover and 10 s.'),
  text: z.string().describe('The wait in words, for example `60 to 120 s`.'),
});

export const waitSummary = z.object({
  clients: z.number().describe('Number of connected clients.'),
  slow: z.number().describe('Number of clients that would notice a power cut late.'),
  findings: listOf(
    z.object({
      gravity: z.enum(['repair', 'think', 'fine']),
      check: z.string(),
      text: z.string(),
      remedy: z.string(),
    }),
  ).describe('One for each group of clients, as `lockstep doctor` shows them.'),
});

export const clientWaitsEndpoint = endpoint({
  role: 'look',
  meaning: "Sums up how long the connected clients would wait if the active server's machine lost power.",
  responseSchema: z.object({ isServing: z.boolean(), ...waitSummary.shape }),
  handle: async ({ clientWaits, pair }) => ({
    ...(await clientWaits.summary()),
    isServing: serves(pair.state),
  }),
});
