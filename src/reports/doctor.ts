/** What the doctor reports, and how long clients would wait after a power cut. */
import * as z from 'zod';
import { SERVERS, PAUSE_KINDS } from '../base/index.ts';
import { listOf, serverNameSchema, type Report } from './schema.ts';

const finding = z.object({
  check: z.string(),
  gravity: z.enum(['repair', 'think', 'fine']),
  text: z.string(),
  remedy: z.string(),
});
/** `repair`: the problem breaks a guarantee. `think`: it might, or could not be checked. `fine`: no problem, and no remedy. */
export type Finding = Report<typeof finding>;

const pauses = z.object({ watchedMs: z.number(), longestMs: z.record(z.enum(PAUSE_KINDS), z.number()) });
export type Pauses = Report<typeof pauses>;

export const doctorSchema = z.object({
  pair: z.string(),
  server: serverNameSchema,
  isWhole: z.boolean().describe('The other server has checked its machine too.'),
  isQuick: z.boolean(),
  findings: listOf(z.object({ on: z.enum([...SERVERS, 'each', 'pair']), ...finding.shape })),
  waits: listOf(z.object({ what: z.string(), ms: z.number().nullable() })).describe(
    'How long clients wait after each kind of failure. Estimates, not upper limits.',
  ),
  pauses: z
    .partialRecord(serverNameSchema, pauses)
    .optional()
    .describe('The longest pauses of each server within the last `watchedMs`.'),
});
export type DoctorReport = Report<typeof doctorSchema>;
/** `pair`: concerns the connection between the servers. `each`: applies to both machines. */
export type ServerFinding = DoctorReport['findings'][number];
export type FailoverEstimate = DoctorReport['waits'][number];

export const powerCutWait = z.object({
  cause: z
    .enum(['ownAddress', 'notReset', 'balancer', 'localBalancer', 'reset', 'local'])
    .describe('What determines the wait: see "Wait after a power cut" in docs/clients/devices.md.'),
  minMs: z.number(),
  maxMs: z.number().nullable().describe('Null: no limit.'),
  isSlow: z.boolean().describe('The keep-alive can make the client wait longer than the takeover and 10 s.'),
  text: z.string().describe('The wait in words, for example `60 to 120 s`.'),
});
export type ClientWait = Omit<Report<typeof powerCutWait>, 'text'>;

export const waitSummary = z.object({
  clients: z.number().describe('Number of connected clients.'),
  slow: z.number().describe('Number of clients that would notice a power cut late.'),
  findings: listOf(finding).describe('One for each group of clients, as `lockstep doctor` shows them.'),
});
export type WaitSummary = Report<typeof waitSummary>;
