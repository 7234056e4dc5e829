/** The verdict on the pair and its open problems. Source: docs/operate/status.md. */
import * as z from 'zod';
import { PROBLEM_AREAS, PROBLEM_SEVERITIES } from '../base/index.ts';
import { statusSchema } from './status.ts';
import { listOf, serverNameSchema, timestamp, type Report } from './schema.ts';

const problem = z.object({
  subject: z.string().describe('Unique in the list.'),
  area: z.enum(PROBLEM_AREAS),
  name: z.string().describe('Of the queue, forward, service, address or repository; otherwise empty.'),
  server: serverNameSchema.nullable().describe('Null unless it concerns only this server.'),
  causes: listOf(z.string()).describe('Its causes, the main one first.'),
  severity: z.enum(PROBLEM_SEVERITIES),
  since: timestamp,
  text: z.string(),
  todo: z.string(),
  command: z.string().describe('Shows more, or takes the next step. May be empty.'),
  holdsMessages: z.boolean(),
});
export type Problem = Report<typeof problem>;

export const openProblemsSchema = z.object({
  flow: z.object({ word: z.enum(['MOVING', 'STUCK', 'STOPPED', 'UNKNOWN']), means: z.string() }),
  problems: listOf(problem).describe('The worst first, with up to 100 queues.'),
  more: z.number().describe('Number of further queues with a problem.'),
  info: listOf(
    problem.pick({ subject: true, area: true, causes: true, text: true, todo: true, command: true }),
  )
    .optional()
    .describe('The entries of the level `info`. Absent if there are none.'),
});
export type OpenProblems = Report<typeof openProblemsSchema>;
export type Info = NonNullable<OpenProblems['info']>[number];

const status = statusSchema.nullable().describe('Null: that server is not responding.');

export const pairSchema = z.object({
  at: timestamp,
  from: serverNameSchema,
  name: z.string(),
  verdict: z.object({
    word: z.enum(['PROTECTED', 'AT RISK', 'ALONE', 'CATCHING UP', 'DOWN', 'NO ANSWER']),
    means: z.string(),
    why: z.string(),
    todo: z.string(),
    since: timestamp,
  }),
  primary: status,
  secondary: status,
  otherPage: z.string().nullable().describe("Address of the other server's web console."),
  open: z
    .object({
      ...openProblemsSchema.shape,
      todo: z.string().describe('The next step if the pair is not protected.'),
    })
    .describe('The open problems.'),
});
export type PairReport = Report<typeof pairSchema>;
export type PairOverview = Omit<PairReport, 'open'>;
export type PairVerdict = Omit<PairReport['verdict'], 'since'>;
export type PairCondition = PairVerdict['word'];
