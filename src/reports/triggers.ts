/** What a server reports about a trigger and its alerts. */
import * as z from 'zod';
import { listOf, timestamp, type Report } from './schema.ts';

export const triggerSchema = z.object({
  name: z.string(),
  when: z.string().describe('The event and its conditions.'),
  ways: listOf(
    z.object({
      way: z.enum(['email', 'script', 'webhook', 'message']),
      to: z.string().describe('Addresses, a program, a host or a topic, without secrets.'),
      owed: z.number().describe('Number of alerts that are still to be sent.'),
      latest: z
        .object({
          is: z.enum(['sent', 'waits', 'lost']).describe('waits: will be retried. lost: will not.'),
          at: timestamp,
          why: z.string(),
          sentAt: timestamp.nullable().describe('When an alert was last sent; null if never.'),
        })
        .nullable(),
    }),
  ),
  open: listOf(z.object({ subject: z.string(), since: timestamp, queue: z.string().optional() })).describe(
    'The first subjects for which it is firing on this server.',
  ),
  openCount: z.number(),
  muted: z.object({ until: timestamp, by: z.string(), why: z.string() }).nullable(),
});
export type TriggerStatus = Report<typeof triggerSchema>;
export type AlertResult = NonNullable<TriggerStatus['ways'][number]['latest']>;
export type Mute = NonNullable<TriggerStatus['muted']>;
